"""The program that the activator launches. It receives in a transaction, and notes its steps in the file `events`."""

from __future__ import annotations

import fcntl
import os
import signal
import sys
import time
from contextlib import suppress

from .tds import Connection

CRASH_EVERY = 3
RECEIVE = """SET NOCOUNT ON; BEGIN TRANSACTION; SAVE TRANSACTION untouched; DECLARE @b varbinary(20);
    WAITFOR (RECEIVE TOP (1) @b = message_body FROM dbo.Orders), TIMEOUT {};
    PRINT ISNULL(CAST(@b AS varchar(20)), '0')"""


def note(event: str) -> None:
    with open("events", "a") as events:
        events.write(f"{event} {os.getpid()}\n")


def takes_slot(most: int) -> bool:
    """Locks one of `most` files until the process ends. That counts the readers without a race."""
    with open("slots/turn", "w") as turn:
        fcntl.flock(turn, fcntl.LOCK_EX)
        for slot in range(most):
            with suppress(BlockingIOError):
                file = os.open(f"slots/{slot}", os.O_CREAT)
                fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
                os.set_inheritable(file, True)
                return True
    return False


def takes_order(name: str) -> bool:
    """Only one reader can delete the file."""
    with suppress(FileNotFoundError):
        os.remove(name)
        return True
    return False


def become_worker(program: str, most: int, release: str) -> None:
    """Replaces this process with the handler of the sample, which keeps the slot but notes no further steps."""
    note("started" if takes_slot(most) else "over")
    name = "broken" if release == "fails" else os.getpid()
    os.environ["SSBROKER_CONNECTION"] += f";Application Name={name}"
    os.execv(program, [program])


def main(release: str, most: int, port: int, user: str, wait: int, work: float, is_polite: bool, stays: bool) -> None:
    sys.excepthook = lambda kind, error, _: print(kind.__name__, error, file=sys.stderr)
    note("started" if takes_slot(most) else "over")
    if release in ("crashes", "quits"):
        sys.exit(int(release == "crashes"))

    signals: list[int] = []
    if is_polite:
        signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))

    server = Connection(port, "Shop", user, timeout=None)
    while not signals:
        number = int(server.sql(RECEIVE.format(wait * 1000))[-1])
        note("received")
        if number and release == "rolls-back":
            sys.exit(1)
        if number and release == "fails":
            server.sql("ROLLBACK TRANSACTION untouched; COMMIT")
            print(f"cannot handle {number}", file=sys.stderr)
            time.sleep(work)
            continue
        if number and number % CRASH_EVERY == 0 and os.path.exists("crash"):
            os.kill(os.getpid(), signal.SIGKILL)
        if number and takes_order("hang"):
            note("hung")
            time.sleep(600)
        if number and not takes_order("lose"):
            time.sleep(work)
            server.sql(f"INSERT dbo.Invoices (number) VALUES ({number}); COMMIT")
        else:
            server.sql("COMMIT")
        if not number and not stays:
            break
    note("finished")
