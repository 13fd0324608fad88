"""A user's folder and terminals. The variable SSBROKER has the path of the program."""

import os
import re
import signal
import socket
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

DEADLINE_SECONDS = 120
PASSWORD = "Secret-1"
DOCS = Path(__file__).resolve().parents[3] / "docs"


def until(condition: Callable[[], object], explain: Callable[[], str]) -> None:
    deadline = time.monotonic() + DEADLINE_SECONDS
    while not condition():
        assert time.monotonic() < deadline, explain()
        time.sleep(0.1)


def blocks_under(page: str, heading: str) -> list[str]:
    """Returns the code blocks of one section of the manual."""
    section = (DOCS / f"{page}.md").read_text().split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return re.findall(r"(?ms)^```[\w,]+\n(.*?)^```", section)


class Terminal:
    """A command that keeps running."""

    def __init__(self, process: subprocess.Popen[bytes], log: Path) -> None:
        self.process = process
        self.log = log
        self.cleared = 0

    def text(self) -> str:
        return self.log.read_text(errors="replace")[self.cleared :]

    def clear(self) -> None:
        self.cleared += len(self.text())

    def expect(self, *texts: str) -> None:
        until(lambda: all(text in self.text() for text in texts), lambda: f"no {texts} in {self.text()}")

    def type(self, line: str) -> None:
        self.process.stdin.write(f"{line}\n".encode())
        self.process.stdin.flush()

    def stop(self) -> None:
        """Ends the shell and its children, and waits until none of them has its pipe open."""
        if self.process.returncode is None:
            with suppress(ProcessLookupError):
                os.killpg(self.process.pid, signal.SIGKILL)
            self.process.communicate()


class Desk:
    def __init__(self, folder: Path, cleanup: ExitStack) -> None:
        self.folder = folder
        self.cleanup = cleanup
        self.environment = {name: value for name, value in os.environ.items() if not name.startswith("DB_")}
        self.environment["PATH"] = f"{Path(os.environ['SSBROKER']).parent}:{os.environ['PATH']}"
        self.environment["no_proxy"] = "127.0.0.1"

    def reserve_port(self) -> str:
        """The system gives a bound port to no other test, but a server with SO_REUSEADDR can listen on it."""
        holder = self.cleanup.enter_context(socket.socket())
        holder.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        holder.bind(("127.0.0.1", 0))
        return str(holder.getsockname()[1])

    def start_emulator(self) -> str:
        """Returns its port. Later commands log in to the database Shop as sa."""
        port = self.reserve_port()
        self.environment["SSBROKER_EMULATOR_PASSWORD"] = PASSWORD
        self.environment["SSBROKER_CONNECTION"] = (
            f"Server=127.0.0.1,{port};Database=Shop;User ID=sa;Password={PASSWORD};TrustServerCertificate=true"
        )
        self.start(f"ssbroker emulator --listen 127.0.0.1:{port} --database Shop").expect("listening on")
        return port

    def write(self, name: str, text: str) -> None:
        (self.folder / name).write_text(text)

    def edit(self, name: str, old: str, new: str) -> None:
        text = (self.folder / name).read_text()
        assert old in text
        self.write(name, text.replace(old, new, 1))

    def run(self, script: str, stdin: str = "") -> str:
        done = subprocess.run(
            ["sh", "-ec", script],
            cwd=self.folder,
            env=self.environment,
            input=stdin,
            capture_output=True,
            text=True,
            timeout=DEADLINE_SECONDS,
            check=False,
        )
        assert done.returncode == 0, f"{script}\n{done.stdout}\n{done.stderr}"
        return done.stdout

    def expect(self, script: str, *texts: str) -> None:
        until(lambda: all(text in self.run(script) for text in texts), lambda: self.run(script))

    def start(self, script: str) -> Terminal:
        log = self.folder / f"terminal-{time.monotonic_ns()}.log"
        log.touch()
        process = subprocess.Popen(
            ["sh", "-ec", f"exec 9>&1 >{log.name} 2>&1\n{script}"],
            cwd=self.folder,
            env=self.environment,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )
        terminal = Terminal(process, log)
        self.cleanup.callback(terminal.stop)
        return terminal


@pytest.fixture
def desk(tmp_path: Path) -> Iterator[Desk]:
    with ExitStack() as cleanup:
        yield Desk(tmp_path, cleanup)
