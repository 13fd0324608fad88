"""Threads, files and processes."""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path


def spawn(work: Callable[..., object], *arguments: object) -> threading.Thread:
    thread = threading.Thread(target=work, args=arguments, daemon=True)
    thread.start()
    return thread


def until(condition: Callable[[], object], seconds: float) -> bool:
    """Whether the condition comes true within this time."""
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            return False
        time.sleep(0.2)
    return True


def write(path: Path, text: str) -> None:
    """Replaces a file in one step, and makes it private and executable."""
    draft = path.with_suffix(f".{threading.get_ident()}")
    draft.write_text(text)
    draft.chmod(0o700)
    draft.rename(path)


def kill(pids: set[int]) -> None:
    for pid in pids:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGKILL)


def session_of(pid: int) -> int | None:
    with suppress(ProcessLookupError):
        return os.getsid(pid)
    return None
