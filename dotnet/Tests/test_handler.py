"""A feed-mode handler that reads a job from C#, and replies with a job of its own."""

import json
import sys

for line in sys.stdin.buffer:
    message = json.loads(line)
    if "id" in message:
        job = json.loads(message["body"]["text"])
        text = json.dumps({"type": job["type"], "address": job["address"].upper(), "note": message["headers"]["message-id"]})
        print(json.dumps({"id": message["id"], "reply": {"type": "DEFAULT", "body": {"text": text}}, "done": True}), flush=True)
