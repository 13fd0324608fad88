"""An endpoint for an application of kind "http" that verifies the signature of each request.

usage: WEBHOOK_SECRET=$(cat webhook.secret) python3 receiver.py [PORT]
"""

import os
import sys
from collections.abc import Callable
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from standardwebhooks import Webhook, WebhookVerificationError

LARGEST_BODY = 1 << 20

Handle = Callable[[dict[str, str], bytes], str]


def shout(headers: dict[str, str], body: bytes) -> str:
    """Handles one message. It can arrive more than once, always with the same webhook-id."""
    print(headers["webhook-id"], body.decode(), flush=True)
    return body.decode().upper()


def serve(handle: Handle) -> None:
    """Passes each verified request to `handle`, and responds with the text that it returns."""
    webhook = Webhook(os.environ["WEBHOOK_SECRET"].strip())

    class Receiver(BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"
        disable_nagle_algorithm = True

        def do_POST(self) -> None:
            length = int(self.headers.get("content-length", "0"))
            if not 0 <= length <= LARGEST_BODY:
                return self.send_error(413)
            body = self.rfile.read(length)
            headers = {name.lower(): value for name, value in self.headers.items()}
            if "ssbroker-binary" in headers:
                # 413 and 415 make an ordered message a dead letter. A job needs the header ssbroker-decision.
                return self.respond(415, "the body is not text")
            try:
                webhook.verify(body, headers, json_parse=False)
            except UnicodeDecodeError:
                return self.respond(415, "the body is not text")
            except (WebhookVerificationError, ValueError):
                # After 401, messages wait until both sides have the same secret.
                return self.respond(401, "the signature is not valid")
            return self.respond(200, handle(headers, body))

        def respond(self, status: int, text: str) -> None:
            body = text.encode()
            self.send_response(status)
            self.send_header("content-type", "text/plain; charset=utf-8")
            self.send_header("content-length", str(len(body)))
            self.end_headers()
            self.wfile.write(body)

    server = ThreadingHTTPServer(("127.0.0.1", int(sys.argv[1]) if len(sys.argv) > 1 else 8080), Receiver)
    print(f"listening on http://127.0.0.1:{server.server_port}/", flush=True)
    server.serve_forever()


if __name__ == "__main__":
    serve(shout)
