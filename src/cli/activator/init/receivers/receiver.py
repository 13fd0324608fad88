"""An HTTP endpoint for the activator (kind = "http"), for local development. It needs no package.

usage: python3 receiver.py URL SECRET_FILE

In a web framework, verify requests with the package `standardwebhooks` instead.
"""

from __future__ import annotations

import asyncio
import base64
import hmac
import inspect
import json
import sys
import threading
import time
import traceback
from collections.abc import AsyncIterator, Awaitable, Iterator
from concurrent.futures import Future
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

# Without responses, every success is answered with 204, as `success = [204]` in activator.toml expects.
SENDS_RESPONSES = True
LARGEST_BODY = 1 << 20
TOLERANCE_SECONDS = 300
URL = urlsplit(sys.argv[1])
KEY = base64.b64decode(Path(sys.argv[2]).read_text(encoding="utf-8-sig").strip().split("_")[-1])
# One event loop serves all requests, so that an asynchronous client can be kept in a global variable.
LOOP = asyncio.new_event_loop()


class Reject(Exception):
    """`raise Reject("why")` makes the message a dead letter at once."""


class Postpone(Exception):
    """`raise Postpone(seconds=30)` has the message delivered again after that time, without counting a failure."""

    def __init__(self, seconds: float) -> None:
        super().__init__(f"{max(0, round(seconds * 1000))}ms")


def handle(message_id: str, text: str) -> str | None:
    """Does the work and returns the response, if there is one. After an exception, the message is tried again.

    It may also be `async def`. The message is done when it returns, so wait for every task or thread that it starts.
    A message can arrive more than once, always with the same id.
    """
    print(message_id, ascii(text), flush=True)
    return text.upper()


def finish(result: Any) -> Any:
    """Returns the final result of `handle`. A coroutine or generator has done no work until it is run here."""
    if inspect.isawaitable(result):
        return finish(asyncio.run_coroutine_threadsafe(wait_for(result), LOOP))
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
    yield (yield from parts)


async def wait_for(result: Awaitable[Any]) -> Any:
    return await result


def describe(error: BaseException) -> str:
    """Returns the exception and its stack trace. The innermost call comes first, because the end may be cut off."""
    lines = [f"{type(error).__name__}: {error}"[:1000], "\nStack trace:\n"]
    lines += reversed(traceback.format_tb(error.__traceback__))
    if cause := error.__cause__:
        lines += [f"Caused by {type(cause).__name__}: {cause}\n", *reversed(traceback.format_tb(cause.__traceback__))]
    return "".join(lines).rstrip()[:2000]


def decide(message_id: str, text: str) -> tuple[int, str, str | None]:
    """Returns the status, the body and the header ssbroker-decision."""
    try:
        response = finish(handle(message_id, text))
        if response is None or not SENDS_RESPONSES:
            return 204, "", None
        return 200, response if isinstance(response, str) else json.dumps(response, default=str), None
    except Reject as reason:
        return 422, str(reason), "dead"
    except Postpone as delay:
        return 503, "", f"retry={delay}"
    except Exception as error:  # noqa: BLE001
        traceback.print_exc()
        return 500, describe(error), None


class Receiver(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def do_POST(self) -> None:
        length = int(self.headers.get("content-length", "0"))
        if not 0 <= length <= LARGEST_BODY:
            # The activator sees the response only if it can finish its request.
            while length > 0 and (part := self.rfile.read(min(length, LARGEST_BODY))):
                length -= len(part)
            return self.respond(413, "the body is too large", "dead")
        body = self.rfile.read(length)
        if not self.is_signed(body):
            # After 401, messages wait until both sides have the same secret.
            return self.respond(401, "the signature is not valid")
        return self.respond(*decide(self.headers["webhook-id"], body.decode(errors="replace")))

    def is_signed(self, body: bytes) -> bool:
        timestamp = self.headers.get("webhook-timestamp", "")
        if not timestamp.isdecimal() or abs(time.time() - int(timestamp)) > TOLERANCE_SECONDS:
            return False
        signed = f"{self.headers['webhook-id']}.{timestamp}.".encode() + body
        expected = b"v1," + base64.b64encode(hmac.digest(KEY, signed, "sha256"))
        signatures = self.headers.get("webhook-signature", "").encode().split()
        return any(hmac.compare_digest(signature, expected) for signature in signatures)

    def respond(self, status: int, text: str, decision: str | None = None) -> None:
        body = text.encode(errors="replace")
        self.send_response(status)
        if decision:
            self.send_header("ssbroker-decision", decision)
        self.send_header("content-type", "text/plain; charset=utf-8")
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


if __name__ == "__main__":
    threading.Thread(target=LOOP.run_forever, daemon=True).start()
    ThreadingHTTPServer.request_queue_size = 256
    server = ThreadingHTTPServer(("127.0.0.1", URL.port or 80), Receiver)
    print(f"listening on port {server.server_port}", flush=True)
    server.serve_forever()
