#!/usr/bin/env python3
"""A feed-mode handler for the activator (kind = "feed"). It needs no SQL driver.

usage: handler.py [REPLY_TYPE]

It logs each message. With a message type as its argument, it also replies.
This file works alone. For an application, `ssbroker activator init` writes the protocol into a module of its own.
"""

from __future__ import annotations

import asyncio
import datetime
import inspect
import json
import os
import sys
import traceback
from collections.abc import AsyncIterator, Iterator
from concurrent.futures import Future
from decimal import Decimal
from pathlib import Path
from typing import Any
from uuid import UUID

# The protocol gets private copies of stdin and stdout. From here on, whatever this program, a library or a child
# process prints goes to stderr, and so to the activator's log. Import modules that print below these lines.
MESSAGES = os.fdopen(os.dup(0), "rb")
ANSWERS = os.fdopen(os.dup(1), "wb")
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
os.dup2(2, 1)
sys.stdout.flush()
sys.stdout = sys.stderr

# One event loop serves all messages, so that an asynchronous client can be kept in a global variable.
LOOP = asyncio.new_event_loop()
asyncio.set_event_loop(LOOP)


class Reject(Exception):
    """`raise Reject("why")` makes the message a dead letter at once."""


class Postpone(Exception):
    """`raise Postpone(seconds=30)` has the message delivered again after that time, without counting a failure."""

    def __init__(self, seconds: float) -> None:
        super().__init__(f"{max(0, round(seconds * 1000))}ms")


def handle(text: str, message: dict[str, Any]) -> str | None:
    """Does the work and returns the reply, if there is one. After an exception, the message is tried again.

    It may also be `async def`. The message is done when it returns, so wait for every task or thread that it starts.

    A message can arrive more than once, always with the same "conversation" and "sequence". Use both as an
    idempotency key. `message` also has "attempt", "type" and the other fields of the feed protocol.
    """
    print(f"handling {text[:100]} (attempt {message['attempt']})")
    return text.upper()


def result_of(returned: Any) -> Any:
    """An exception that `handle` returns counts as raised. One in a list does not, because `handle` has gone on after it."""
    result = finish(returned)
    if isinstance(result, BaseException) or (isinstance(result, type) and issubclass(result, BaseException)):
        raise result
    return result


def finish(result: Any) -> Any:
    """Returns the final result of `handle`. A coroutine or generator has done no work until it is run here."""
    if inspect.isawaitable(result):
        return finish(LOOP.run_until_complete(result))
    if isinstance(result, Future):
        return finish(result.result())
    if isinstance(result, (list, tuple)):
        return [finish(item) for item in result]
    if isinstance(result, AsyncIterator):
        result = iter(finish(collect(result)))
    if isinstance(result, Iterator):
        parts = [finish(part) for part in with_return_value(result)]
        return "".join(part for part in parts if isinstance(part, str)) or None
    return result


async def collect(parts: AsyncIterator[Any]) -> list[Any]:
    return [part async for part in parts]


def with_return_value(parts: Any) -> Iterator[Any]:
    yield result_of((yield from parts))


def reply_text(result: Any) -> str:
    return result if isinstance(result, str) else json.dumps(result, default=json_string)


def json_string(value: Any) -> str:
    """Converts the values whose usual text is exact. The text of any other object would be Python's own notation."""
    if isinstance(value, (Decimal, UUID, datetime.date, datetime.time)):
        return str(value)
    raise TypeError(f"a reply cannot contain {type(value).__name__}; return a string, or values that JSON has")


def text_of(body: dict[str, Any] | None) -> str | None:
    """Returns the text of a body, or None if it is binary. A large body arrives as a file."""
    if body is None:
        return ""
    if "file" in body and "encoding" in body:
        codec = "utf-16le" if body["encoding"] == "utf-16" else body["encoding"]
        text = Path(body["file"]).read_bytes().decode(codec)
        return text[1:] if body.get("bom") else text
    return body.get("text")


def innermost_cause(error: BaseException) -> BaseException:
    """Follows the first member of an exception group, `raise .. from`, and an exception raised while handling another."""
    seen = set()
    while id(error) not in seen:
        seen.add(id(error))
        members = getattr(error, "exceptions", None)
        first = members[0] if isinstance(members, tuple) and members else None
        causes = [first, error.__cause__, None if error.__suppress_context__ else error.__context__]
        error = next((cause for cause in causes if isinstance(cause, BaseException)), error)
    return error


def describe(error: BaseException) -> str:
    """Returns the exception, its innermost cause and the stack trace. The innermost call comes first."""
    cause = innermost_cause(error)
    summary = f"{type(error).__name__}: {error}"
    frames = traceback.format_tb(error.__traceback__)[::-1]
    if cause is not error:
        summary = f"{summary[:500]} ---> {type(cause).__name__}: {cause}"
        frames += [f"Caused by {type(cause).__name__}\n", *reversed(traceback.format_tb(cause.__traceback__))]
    return f"{summary[:1000]}\nStack trace:\n{''.join(frames)}".rstrip()[:2000]


def decide(message: dict[str, Any], reply_type: str | None) -> dict[str, Any]:
    try:
        text = text_of(message["body"])
        if text is None:
            return {"dead": "the body is not text"}
        reply = result_of(handle(text, message))
        if not reply_type or reply is None:
            return {"done": True}
        body = {"text": reply_text(reply)}
    except Reject as reason:
        return {"dead": str(reason)[:2000] or "the handler rejected the message"}
    except Postpone as delay:
        return {"retry": str(delay)}
    except Exception as error:  # noqa: BLE001
        traceback.print_exc()
        return {"fail": describe(error)}
    return {"reply": {"type": reply_type, "body": body}, "done": True}


def main() -> None:
    reply_type = sys.argv[1] if len(sys.argv) > 1 else None
    # Each line after the greeting is a message. The activator closes stdin when the handler is to exit.
    for line in MESSAGES:
        message = json.loads(line)
        if "hello" in message:
            if message["hello"] != 1:
                sys.exit(f"feed protocol {message['hello']} is not supported")
            continue
        answer = json.dumps({"id": message["id"], **decide(message, reply_type)}, ensure_ascii=False)
        # The first line break ends any output that lacks its own.
        ANSWERS.write(b"\n" + answer.encode(errors="replace") + b"\n")
        ANSWERS.flush()


if __name__ == "__main__":
    main()
