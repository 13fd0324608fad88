#!/usr/bin/env python3
"""Has a released program write its recordings: record.py PROGRAM FOLDER [sql] [state] [snapshot] [report]

FOLDER is the release's folder `written`. The script always adds the program's options to options.txt. `report` needs the
example first_worker in the folder `examples` beside the program. The script needs Python 3.11 or later.
"""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

HERE = Path(__file__).resolve().parent
PROGRAM = str(Path(sys.argv[1]).resolve())
ACTIVATOR = [PROGRAM, "activator", "run", "--config", "activator.toml"]
WATCHES = {
    "watch-orders.sql": "watch add dbo.Orders --capture trigger --no-queue",
    "subscribe-search.sql": "watch subscribe Orders search",
    "watch-prices.sql": "watch add dbo.Prices --capture tracking",
}
# The second item is too long for the table.
TWO_ORDERS = """DECLARE @dialog uniqueidentifier;
BEGIN DIALOG @dialog FROM SERVICE [//orders/client] TO SERVICE '//orders/service' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog ('teapot');
SEND ON CONVERSATION @dialog ('grandfather clock');"""
second_attempt = threading.Event()


def run(*arguments: str, stdin: str = "", status: int = 0) -> str:
    ended = subprocess.run([PROGRAM, *arguments], input=stdin, capture_output=True, text=True, check=False)
    if ended.returncode != status:
        sys.exit(f"{arguments} exited with status {ended.returncode}: {ended.stdout}{ended.stderr}")
    return ended.stdout


def sql(batch: str) -> str:
    return run("setup", "run", "-", stdin=batch)


def options(command: list[str]) -> list[str]:
    """Returns a line for this command and for each of its options and subcommands, taken from the short help."""
    text = re.sub(r"\n {10,}", " ", run(*command, "-h"))
    # A line of an example can start with an option too.
    described = text.partition("\nExample")[0]
    name = " ".join(["ssbroker", *command])
    lines = [name]
    for short, long, value, rest in re.findall(r"^ +(?:(-\w), )?(--[\w-]+)( <.*?>)?(.*)", described, re.MULTILINE):
        if long not in ("--help", "--version"):
            words = [short, long, "VALUE" if value else ""]
            for label in ("default", "possible values"):
                found = re.search(rf"\[{label}: (.*?)\]", rest)
                stated = found[1].replace(", ", ",") if found else ""
                # A default that is described in several words may be reworded.
                words += [f"{label.split()[-1]}={stated}"] if stated and " " not in stated else []
            lines.append("  " + " ".join(filter(None, words)))
    listed = "".join(re.findall(r"[Cc]ommands:\n((?:  .*\n)+)", text))
    for subcommand in re.findall(r"^  (\S+)", listed, re.MULTILINE):
        lines += options([*command, subcommand]) if subcommand != "help" else []
    return lines


def write_options() -> None:
    """Adds this program's new commands and options to the list that all releases share."""
    path = HERE / "options.txt"
    commands: dict[str, list[str]] = {}
    for line in [*path.read_text().splitlines(), *options([])]:
        if line.startswith("ssbroker"):
            known = commands.setdefault(line, [])
        if line not in known:
            known.append(line)
    path.write_text("".join(f"{line}\n" for lines in commands.values() for line in lines))


@contextlib.contextmanager
def server() -> Iterator[None]:
    """Runs an emulator, and changes to an empty directory."""
    os.environ["SSBROKER_EMULATOR_PASSWORD"] = "Secret-1"
    arguments = [PROGRAM, "emulator", "--listen", "127.0.0.1:0", "--database", "Sales"]
    emulator = subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True)
    try:
        port = next(found[1] for line in emulator.stdout if (found := re.search(r"127\.0\.0\.1:(\d+)", line)))
        login = "database=Sales;user id=sa;password=Secret-1;encrypt=false"
        os.environ["SSBROKER_CONNECTION"] = f"server=tcp:127.0.0.1,{port};{login}"
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            yield
    finally:
        emulator.terminate()


def wait_until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        if time.monotonic() > deadline:
            sys.exit("the activator did not reach the expected state")
        time.sleep(0.1)


def install() -> None:
    sql((HERE / "objects.sql").read_text())
    sql(run("setup", "print", "tables"))


def write_sql(written: Path) -> None:
    (written / "sql").mkdir(exist_ok=True)
    tables = run("setup", "print", "tables")
    (written / "sql/tables.sql").write_text(tables)

    install()
    # A watch's script repeats the shared objects, which stand between the batches that take and release a lock.
    shared = "\nGO\n".join(tables.split("\nGO\n")[1:-2]) + "\nGO\n"
    for name, command in WATCHES.items():
        (written / "sql" / name).write_text(run(*command.split()).replace(shared, ""))
        run(*command.split(), "--yes")


class Endpoint(BaseHTTPRequestHandler):
    """Answers as activator.toml describes."""

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["content-length"]))
        if body == b"hook" and self.headers["ssbroker-attempt"] == "2":
            second_attempt.set()
            threading.Event().wait()
        self.send_error(500 if body == b"hook" else 410)


def state_has(name: str, text: str) -> bool:
    path = Path("state", name)
    return path.exists() and text in path.read_text()


def write_state(written: Path) -> None:
    endpoint = ThreadingHTTPServer(("127.0.0.1", 0), Endpoint)
    threading.Thread(target=endpoint.serve_forever, daemon=True).start()
    os.environ["HOOK_URL"] = f"http://127.0.0.1:{endpoint.server_port}/"

    install()
    shutil.copy(HERE / "activator.toml", ".")
    for service, body in (("//Invoices", "invoice"), ("//Hooks", "hook"), ("//Retired", "late")):
        run("send", "//Web", service, body)

    with subprocess.Popen(ACTIVATOR) as activator:
        try:
            wait_until(second_attempt.is_set)
            wait_until(lambda: state_has("paused.json", "retired") and state_has("history.jsonl", "no paper"))
        finally:
            activator.kill()

    shutil.rmtree(written / "state", ignore_errors=True)
    shutil.copytree("state", written / "state", ignore=shutil.ignore_patterns("*.sock", "*lock"))


def write_snapshot(written: Path) -> None:
    install()
    for command in WATCHES.values():
        run(*command.split(), "--yes")
    sql((HERE / "v0_8_0/written/errors.sql").read_text())
    sql("ALTER QUEUE dbo.Invoices WITH STATUS = OFF;")

    findings = run("doctor", "--json", "--save", str(written / "snapshot.json"), status=1)
    (written / "findings.json").write_text(findings)


def copy_report(written: Path) -> bool:
    """Copies the report once it has a success and a failure, without the zero bytes that reserve its space."""
    for path in Path().glob("**/reports/*"):
        report = path.read_bytes().partition(b"\0")[0]
        if b"\nhandled " in report and b"\nfailed " in report:
            (written / "report").write_bytes(report + b"\0")
            return True
    return False


def write_report(written: Path) -> None:
    worker = Path(PROGRAM).parent / "examples/first_worker"
    run("init", "orders", "--kind", "launch", "--max", "1", "--", str(worker))
    run("setup", "run", "setup.sql")
    sql("CREATE TABLE dbo.Shipments (item nvarchar(10));")
    sql(TWO_ORDERS)

    with subprocess.Popen(ACTIVATOR) as activator:
        try:
            wait_until(lambda: copy_report(written))
        finally:
            activator.terminate()


def main() -> None:
    writers = {"sql": write_sql, "state": write_state, "snapshot": write_snapshot, "report": write_report}
    written = Path(sys.argv[2]).resolve()
    written.mkdir(parents=True, exist_ok=True)

    write_options()
    for kind in sys.argv[3:]:
        with server():
            writers[kind](written)


if __name__ == "__main__":
    main()
