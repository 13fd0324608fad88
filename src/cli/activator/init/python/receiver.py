"""Your HTTP endpoint for the activator, for local development. Its arguments are its URL and the file of its secret.

"Jobs in Python" in ssbroker's manual shows the same as a route in Flask.
"""

from __future__ import annotations

from ssbroker_runtime import Postpone, Reject, run_receiver  # noqa: F401

# Without responses, every success is answered with 204, as `success = [204]` in activator.toml expects.
SENDS_RESPONSES = True


def handle(message_id: str, text: str) -> str | None:
    """Does the work. Its result is used only with `ssbroker init --reply`, as the reply.

    After an exception, the message is tried again.
    The function may also be `async def`. The message is done when it returns, so wait for every task or thread that it starts.
    `raise Reject("why")` makes it a dead letter, and `raise Postpone(seconds=30)` delays it.

    A message can arrive more than once, always with the same id.
    """
    print(message_id, ascii(text), flush=True)
    return text.upper()


if __name__ == "__main__":
    run_receiver(handle, sends_responses=SENDS_RESPONSES)
