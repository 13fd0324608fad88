#!/usr/bin/env python3
"""Your handler. The activator starts this program and passes it one message at a time.

"Jobs in Python" in ssbroker's manual shows how to add jobs, use the database, debug and test.
"""

from __future__ import annotations

from typing import Any

from ssbroker_runtime import Postpone, Reject, run_feed  # noqa: F401


def handle(text: str, message: dict[str, Any]) -> str | None:
    """Does the work. Its result is used only with `ssbroker init --reply`, as the reply.

    After an exception, the message is tried again.
    The function may also be `async def`. The message is done when it returns, so wait for every task or thread that it starts.
    `raise Reject("why")` makes it a dead letter, and `raise Postpone(seconds=30)` delays it.

    A message can arrive more than once, always with the same "conversation" and "sequence". Use both as an
    idempotency key. `message` also has "attempt", "type" and the other fields of the feed protocol.
    """
    print(f"handling {text[:100]} (attempt {message['attempt']})")
    return text.upper()


if __name__ == "__main__":
    run_feed(handle)
