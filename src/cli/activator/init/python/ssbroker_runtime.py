"""Connects your handlers to the activator. Written by ssbroker VERSION; `ssbroker init --update-runtime` replaces it.

Deploy it with your code. It needs no package, and importing it has no side effects.
"""

from __future__ import annotations

import asyncio
import base64
import datetime
import hmac
import inspect
import io
import json
import os
import signal
import sys
import threading
import time
import traceback
import warnings
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from concurrent.futures import Future
from contextlib import suppress
from decimal import Decimal
from pathlib import Path
from typing import Any, BinaryIO
from urllib.parse import urlsplit
from uuid import UUID

__all__ = ["Postpone", "Reject", "answer_request", "run_feed", "run_receiver"]

MAX_REQUEST_BYTES = 1 << 20
TOLERANCE_SECONDS = 300


class Reject(Exception):
    """`raise Reject("why")` makes the message a dead letter at once."""


class Postpone(Exception):
    """`raise Postpone(seconds=30)` has the message delivered again after that time, without counting a failure."""

    def __init__(self, seconds: float) -> None:
        super().__init__(f"{max(0, round(seconds * 1000))}ms")


# Running a handler


class SharedLoop:
    """One event loop serves all messages, so that an asynchronous client can be kept in a global variable."""

    def __init__(self) -> None:
        self.lock = threading.Lock()
        self.in_main_thread: asyncio.AbstractEventLoop | None = None
        self.in_background: asyncio.AbstractEventLoop | None = None

    def use_main_thread(self) -> None:
        """Keeps the loop to which a module may have bound a client while it was imported."""
        with warnings.catch_warnings():
            warnings.simplefilter("ignore", DeprecationWarning)
            try:
                self.in_main_thread = asyncio.get_event_loop()
            except RuntimeError:
                self.in_main_thread = asyncio.new_event_loop()
        asyncio.set_event_loop(self.in_main_thread)

    def wait_for(self, pending: Awaitable[Any]) -> Any:
        if self.in_main_thread:
            return self.in_main_thread.run_until_complete(pending)

        # A web server calls from several threads, so the loop needs a thread of its own.
        with self.lock:
            if not self.in_background:
                self.in_background = asyncio.new_event_loop()
                threading.Thread(target=keep_running, args=[self.in_background], daemon=True).start()
        return asyncio.run_coroutine_threadsafe(asyncio.wait_for(pending, None), self.in_background).result()


def keep_running(loop: asyncio.AbstractEventLoop) -> None:
    """`sys.exit` in a task fails that task, but also interrupts the loop, which the other messages still need."""
    while True:
        with suppress(SystemExit, KeyboardInterrupt):
            loop.run_forever()


LOOP = SharedLoop()


def result_of(returned: Any) -> Any:
    """An exception that `handle` returns counts as raised. One in a list does not, because `handle` has gone on after it."""
    result = finish(returned)
    if isinstance(result, BaseException) or (isinstance(result, type) and issubclass(result, BaseException)):
        raise result
    return result


def finish(result: Any) -> Any:
    """Returns the final result of `handle`. A coroutine or generator has done no work until it is run here."""
    if inspect.isawaitable(result):
        return finish(LOOP.wait_for(result))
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


# The feed protocol


def run_feed(handle: Callable[..., Any]) -> None:
    """Calls `handle(text, message)` for each message. With a message type as the program's argument, it also replies."""
    reply_type = sys.argv[1] if len(sys.argv) > 1 else None
    messages, answers = take_standard_streams()
    LOOP.use_main_thread()

    # Each line after the greeting is a message. The activator closes stdin when the handler is to exit.
    for line in messages:
        message = json.loads(line)
        if "hello" in message:
            if message["hello"] != 1:
                sys.exit(f"feed protocol {message['hello']} is not supported")
            continue
        answer = json.dumps({"id": message["id"], **decide(handle, message, reply_type)}, ensure_ascii=False)
        # The first line break ends any output that lacks its own.
        answers.write(b"\n" + answer.encode(errors="replace") + b"\n")
        answers.flush()


def take_standard_streams() -> tuple[BinaryIO, BinaryIO]:
    """Reserves stdin and stdout for the protocol. All other output, also of child processes, then goes to the log."""
    streams = os.fdopen(os.dup(0), "rb"), os.fdopen(os.dup(1), "wb")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    os.dup2(2, 1)

    # A logger may have kept this object, whose lines would otherwise wait in its buffer.
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    sys.stdout = sys.stderr
    return streams


def text_of(body: dict[str, Any] | None) -> str | None:
    """Returns the text of a body, or None if it is binary. A large body arrives as a file."""
    if body is None:
        return ""
    if "file" in body and "encoding" in body:
        codec = "utf-16le" if body["encoding"] == "utf-16" else body["encoding"]
        text = Path(body["file"]).read_bytes().decode(codec)
        return text[1:] if body.get("bom") else text
    return body.get("text")


def decide(handle: Callable[..., Any], message: dict[str, Any], reply_type: str | None) -> dict[str, Any]:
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


# HTTP delivery


def answer_request(
    handle: Callable[..., Any], headers: Any, body: bytes, secret: str, *, sends_responses: bool = False
) -> tuple[bytes, int, dict[str, str]]:
    """Checks a request's signature, and calls `handle(message_id, text)`. Returns the body, status and headers.

    With `sends_responses`, the result of `handle` becomes the response, which `ssbroker init --reply` sends as the reply.
    """
    if not is_signed(headers, body, secret):
        # After 401, messages wait until both sides have the same secret.
        return response(401, "the signature is not valid")

    # The bytes of a body that the activator cannot read can be valid UTF-8 by chance, so its header counts too.
    text = body.decode(errors="replace")
    if headers.get("ssbroker-binary") or text.encode() != body:
        return response(415, "the body is not text", "dead")

    try:
        result = result_of(handle(headers["webhook-id"], text))
        if result is None or not sends_responses:
            return response(204)
        return response(200, reply_text(result))
    except Reject as reason:
        return response(422, str(reason), "dead")
    except Postpone as delay:
        return response(503, decision=f"retry={delay}")
    except (Exception, SystemExit, asyncio.CancelledError) as error:  # noqa: BLE001
        traceback.print_exc()
        return response(500, describe(error))


def response(status: int, text: str = "", decision: str | None = None) -> tuple[bytes, int, dict[str, str]]:
    headers = {"content-type": "text/plain; charset=utf-8"}
    if decision:
        headers["ssbroker-decision"] = decision
    return text.encode(errors="replace"), status, headers


def is_signed(headers: Any, body: bytes, secret: str) -> bool:
    key = base64.b64decode(secret.strip().split("_")[-1])
    if not key:
        raise ValueError("the secret is empty; pass the text of webhook.secret")
    timestamp = headers.get("webhook-timestamp", "")
    if not timestamp.isdecimal() or abs(time.time() - float(timestamp)) > TOLERANCE_SECONDS:
        return False

    signed = f"{headers.get('webhook-id')}.{timestamp}.".encode() + body
    expected = b"v1," + base64.b64encode(hmac.digest(key, signed, "sha256"))
    signatures = headers.get("webhook-signature", "").encode().split()
    return any(hmac.compare_digest(signature, expected) for signature in signatures)


def run_receiver(handle: Callable[..., Any], *, sends_responses: bool = False) -> None:
    """Serves `answer_request` on this machine. The program's arguments are its URL and the file of its secret."""
    # Feed-mode handlers start often, and do not need this module.
    from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

    if len(sys.argv) < 3:
        sys.exit(f"usage: python3 {sys.argv[0]} URL SECRET_FILE")
    secret = Path(sys.argv[2]).read_text(encoding="utf-8-sig")
    stopping = threading.Event()
    running: set[object] = set()

    class Receiver(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_POST(self) -> None:
            running.add(self)
            try:
                self.respond(*self.answer())
            finally:
                running.discard(self)

        def respond(self, body: bytes, status: int, headers: dict[str, str]) -> None:
            self.send_response(status)
            for name, value in headers.items():
                self.send_header(name, value)
            self.send_header("content-length", str(len(body)))
            if stopping.is_set():
                self.send_header("connection", "close")
            self.end_headers()
            self.wfile.write(body)

        def answer(self) -> tuple[bytes, int, dict[str, str]]:
            length = int(self.headers.get("content-length", "0"))
            if not 0 <= length <= MAX_REQUEST_BYTES:
                # The activator sees the response only if it can finish its request.
                while length > 0 and (part := self.rfile.read(min(length, MAX_REQUEST_BYTES))):
                    length -= len(part)
                return response(413, "the body is too large", "dead")
            body = self.rfile.read(length)
            if stopping.is_set():
                return response(503, decision="retry=1s")
            return answer_request(handle, self.headers, body, secret, sends_responses=sends_responses)

    ThreadingHTTPServer.request_queue_size = 256
    server = ThreadingHTTPServer(("127.0.0.1", urlsplit(sys.argv[1]).port or 80), Receiver)
    if threading.current_thread() is threading.main_thread():
        signal.signal(signal.SIGTERM, lambda *_: threading.Thread(target=server.shutdown).start())
    print(f"listening on port {server.server_port}", flush=True)
    server.serve_forever(poll_interval=0.1)

    # After SIGTERM, the running jobs finish.
    stopping.set()
    server.server_close()
    while running:
        time.sleep(0.05)
