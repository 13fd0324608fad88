#!/usr/bin/env python3
"""Measures how the cost of four commands grows on the emulator when their data grows tenfold. Linux only.

For each command it prints the work and the peak memory of the emulator and of the command together, at a tenth of
the size and at the full size. The exit code is 1 if either grows more than 15 times.
"""

import argparse
import os
import re
import secrets
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

LARGEST_GROWTH = 15
SECONDS_FOR_THE_ACTIVATOR = 1800
SHOP = "CREATE QUEUE Replies; CREATE QUEUE Orders; CREATE SERVICE web ON QUEUE Replies; \
CREATE SERVICE orders ON QUEUE Orders ([DEFAULT]);\nGO\n"
BEGIN = "BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;"
SEND = "SEND ON CONVERSATION @h ('order');"


def loop(count: int, body: str, before: str = "") -> str:
    """Repeats the body, in batches that end within a script's time limit."""
    batch = "SET NOCOUNT ON; DECLARE @h uniqueidentifier, @n int = 0; {} WHILE @n < {} BEGIN {} SET @n += 1 END\nGO\n"
    return "".join(batch.format(before, min(1000, count - done), body) for done in range(0, count, 1000))


def watched_queues(count: int) -> str:
    """Queues with event notifications, and the queue Orders, whose one message only polling can find."""
    events = "CREATE QUEUE Events; CREATE SERVICE events ON QUEUE Events \
([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);\nGO\n"
    each = "CREATE QUEUE q{0}; CREATE SERVICE s{0} ON QUEUE q{0} ([DEFAULT]); \
CREATE EVENT NOTIFICATION n{0} ON QUEUE q{0} FOR QUEUE_ACTIVATION TO SERVICE 'events', 'current database';\nGO\n"
    return events + "".join(map(each.format, range(count - 1))) + loop(1, BEGIN + SEND)


@dataclass
class Case:
    unit: str
    size: int
    script: Callable[[int], str]
    command: list[str]


CASES = {
    "queues": Case("queues", 10_000, watched_queues, ["queues"]),
    "end": Case("conversations", 100_000, lambda n: loop(n, BEGIN + SEND), ["end", "--service", "web", "--yes"]),
    "peek": Case("messages", 1_000_000, lambda n: loop(n, SEND, before=BEGIN), ["peek", "dbo.Orders"]),
    "activator": Case("applications", 1_000, watched_queues, ["activator", "run", "--config", "activator.toml"]),
}


def write_configuration(folder: Path, connection: str, count: int) -> None:
    app = '[[app]]\nname = "{0}"\non = {{ database = "Shop", schema = "dbo", queue = "{0}" }}\n'
    app += f'command = "touch"\nargs = ["{folder}/launched"]\n'
    text = f'[state]\ndir = "state"\n[[notification]]\nname = "events"\nconnection = "{connection}"\n'
    (folder / "activator.toml").touch(mode=0o600)
    queues = [*(f"q{number}" for number in range(count - 1)), "Orders"]
    (folder / "activator.toml").write_text(text + "".join(map(app.format, queues)), "utf-8")


def stop_after_first_launch(activator: subprocess.Popen[bytes], folder: Path) -> None:
    deadline = time.monotonic() + SECONDS_FOR_THE_ACTIVATOR
    while not (folder / "launched").exists() and time.monotonic() < deadline:
        time.sleep(0.05)
    activator.terminate()
    if not (folder / "launched").exists():
        sys.exit("the activator launched no handler")


def processor_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text("utf-8").rpartition(")")[2].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def peak_mebibytes(pid: int) -> float:
    return int(re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text("utf-8"))[0]) / 1024


def measure(program: Path, case: Case, size: int, counts: bool, folder: Path) -> tuple[float, float, float]:
    """Returns the work (seconds, or millions of instructions), the peak memory and the emulator's memory before."""
    password = "Aa1" + secrets.token_hex(12)
    (folder / "objects.sql").write_text(SHOP + case.script(size), "utf-8")
    callgrind = ["valgrind", "-q", "--tool=callgrind", "--callgrind-out-file=callgrind.%p"] if counts else []
    server = [str(program), "emulator", "--listen", "127.0.0.1:0", "--database", "Shop", "--script", "objects.sql"]
    with subprocess.Popen(
        [*callgrind, "--instr-atstart=no", *server] if counts else server,
        cwd=folder,
        stdout=subprocess.PIPE,
        text=True,
        env={**os.environ, "SSBROKER_EMULATOR_PASSWORD": password},
    ) as emulator:
        try:
            port = next(line for line in emulator.stdout or [] if line.startswith("listening")).split(":")[1].strip()
            connection = f"Server=127.0.0.1,{port};Database=Shop;User ID=sa;Password={password};Encrypt=false"
            # valgrind slows a query down some fifty times.
            connection += ";Command Timeout=0" if counts else ""
            write_configuration(folder, connection, size if case.command[0] == "activator" else 1)
            if counts:
                subprocess.run(["callgrind_control", "-i", "on", str(emulator.pid)], check=True, capture_output=True)
            seconds, before = -processor_seconds(emulator.pid), peak_mebibytes(emulator.pid)
            environment = {**os.environ, "SSBROKER_CONNECTION": connection}
            with (folder / "output").open("wb") as output:
                words = [*callgrind, str(program), *case.command]
                command = subprocess.Popen(words, cwd=folder, env=environment, stdout=output, stderr=output)
            if case.command[0] == "activator":
                stop_after_first_launch(command, folder)
            _, status, usage = os.wait4(command.pid, 0)
            if status != 0:
                sys.exit(f"the command failed:\n{(folder / 'output').read_text('utf-8')[-2000:]}")
            seconds += processor_seconds(emulator.pid) + usage.ru_utime + usage.ru_stime
            peak = peak_mebibytes(emulator.pid) + usage.ru_maxrss / 1024
        finally:
            emulator.terminate()
    if not counts:
        return seconds, peak, before
    profiles = [(folder / f"callgrind.{process.pid}").read_text("utf-8") for process in (emulator, command)]
    return sum(int(re.findall(r"(?m)^totals: (\d+)", text)[0]) for text in profiles) / 1e6, peak, before


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=Path, help="the ssbroker program")
    parser.add_argument("--only", choices=CASES, help="measure one command")
    parser.add_argument("--instructions", action="store_true", help="count instructions with valgrind, not CPU time")
    parser.add_argument("--divide", type=int, default=1, metavar="N", help="divide all sizes by N")
    arguments = parser.parse_args()
    unit = "million instructions" if arguments.instructions else "CPU seconds"
    worst = 0.0
    for name in [arguments.only] if arguments.only else CASES:
        results = []
        for size in (CASES[name].size // arguments.divide // 10, CASES[name].size // arguments.divide):
            with tempfile.TemporaryDirectory() as folder:
                program = arguments.program.resolve()
                work, peak, before = measure(program, CASES[name], size, arguments.instructions, Path(folder))
            results.append((work, peak))
            memory = f"peak {peak:.0f} MiB; the emulator had {before:.0f} MiB before"
            print(f"{name}, {size:,} {CASES[name].unit}: {work:,.2f} {unit}, {memory}", flush=True)
        work_growth, memory_growth = (large / small for small, large in zip(*results))
        print(f"{name}: {work_growth:.1f} times the work, {memory_growth:.1f} times the memory", flush=True)
        worst = max(worst, work_growth, memory_growth)
    return 1 if worst > LARGEST_GROWTH else 0


if __name__ == "__main__":
    sys.exit(main())
