#!/usr/bin/env python3
"""A feed-mode handler for the activator (kind = "feed"). It needs no SQL driver.

usage: handler.py [REPLY_TYPE]

It logs each message. With a message type as its argument, it also replies.
"""

from __future__ import annotations

import json
import os
import sys
import traceback
from pathlib import Path
from typing import Any

# The protocol gets private copies of stdin and stdout. From here on, whatever this program, a library or a child
# process prints goes to stderr, and so to the activator's log. Import modules that print below these lines.
MESSAGES = os.fdopen(os.dup(0), "rb")
ANSWERS = os.fdopen(os.dup(1), "wb")
os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
os.dup2(2, 1)
sys.stdout.flush()
sys.stdout = sys.stderr


def handle(text: str, message: dict[str, Any]) -> str | None:
    """Does the work and returns the reply, if there is one. After an exception, the message is tried again.

    A message can arrive more than once, always with the same "conversation" and "sequence". Use both as an
    idempotency key. `message` also has "id", "attempt", "type" and the other fields of the feed protocol.
    """
    print(f"a receipt for {text[:100]} (message {message['id']}, attempt {message['attempt']})")
    return text.upper()


def text_of(body: dict[str, Any] | None) -> str | None:
    """Returns the text of a body, or None if it is binary. A large body arrives as a file."""
    if body is None:
        return ""
    if "file" in body and "encoding" in body:
        codec = "utf-16le" if body["encoding"] == "utf-16" else body["encoding"]
        text = Path(body["file"]).read_bytes().decode(codec)
        return text[1:] if body.get("bom") else text
    return body.get("text")


def decide(message: dict[str, Any], reply_type: str | None) -> dict[str, Any]:
    try:
        text = text_of(message["body"])
        if text is None:
            return {"dead": "an order has to be text"}
        reply = handle(text, message)
    except Exception as error:  # noqa: BLE001
        traceback.print_exc()
        return {"fail": f"{type(error).__name__}: {error}"[:2000]}
    if reply_type and reply is not None:
        return {"reply": {"type": reply_type, "body": {"text": reply}}, "done": True}
    return {"done": True}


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
        ANSWERS.write(answer.encode(errors="replace") + b"\n")
        ANSWERS.flush()


if __name__ == "__main__":
    main()
