"""Disturbs an activator that launches programs in two or three ways at once, and judges what follows by the manual.

    cargo build --workspace && tools/disturb --seeds 1-40 --jobs 4

A seed picks a set-up and disturbances that overlap and then end; it fixes the plan, not the timing. The rules:

1. No committed message is lost.
2. No more than `max` readers run at once, also in a pair, and a queue that a person has disabled stays so.
3. Afterwards the queue drains by itself, or after following the advice of `activator status`. A later message too.
   During a long standstill, some alert is open.
4. No warning or alert appears without a cause, and none outlasts the next full poll once all is well.
5. An operator is needed only without `reenable` or `hang.end`, after `reenable.at_most`, after the notification service
   was dropped with its events, for a hung reader that `hang.end` must spare, or for the dead letters of --worker.

`activator status` makes the activator poll, which can hide a fault, so only "watched" seeds call it before they must.
An EAService.config has no key for the state folder, so it runs as `activator convert` writes it. Linux only.
"""

from __future__ import annotations

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from pathlib import Path

from .disturbances import choose
from .oracle import Oracle
from .system import kill, spawn, until, write
from .tds import SQL_ERRORS
from .verdicts import BROKEN, FAULTS, OPERATOR, RECOVERED
from .world import TOOLS, World

BUILT_PROGRAM = Path(os.environ.get("CARGO_TARGET_DIR", TOOLS.parent / "target"), "debug", "ssbroker")


def sabotage(world: World, how: str) -> None:
    """Breaks a rule behind the back of the oracle, to show that it notices."""
    until(lambda: world.sent > 1, 30)
    if how == "lose":
        (world.folder / "lose").touch()
    elif how == "overrun":
        for _ in range(world.plan.most + 1):
            subprocess.Popen([world.folder / "reader"], cwd=world.folder, env=world.activators[0].environment)
    elif how == "stick":
        for one in world.activators:
            one.ask("pause")
        kill(world.living_readers())
    else:
        for one in world.activators:
            write(one.config, one.text + "[nonsense]")


def judge(world: World, how_to_sabotage: str | None) -> str:
    threading.excepthook = lambda failure: world.fault(BROKEN, repr(failure.exc_value))
    try:
        world.start()
        if how_to_sabotage:
            spawn(sabotage, world, how_to_sabotage)
        return Oracle(world).judge()
    except (*SQL_ERRORS, AssertionError) as error:
        return f"{BROKEN} ({error})"
    finally:
        world.close()


def run_here(seed: int, options: argparse.Namespace) -> str:
    """Runs one seed in this process, and returns its line of the report."""
    plan = choose(seed)
    plan = replace(plan, steps=tuple(step for step in plan.steps if not re.fullmatch(options.without, step.name)))
    if options.worker:
        # The worker exits when it is idle, and needs the connection string, which a legacy handler does not get.
        plan = replace(plan, kind="launch", worker=os.path.abspath(options.worker))

    with tempfile.TemporaryDirectory(prefix="disturb-", ignore_cleanup_errors=True) as folder:
        world = World(plan, os.path.abspath(options.program), Path(folder).resolve())
        verdict = judge(world, options.sabotage)
        if options.keep and verdict != RECOVERED:
            name = "-".join([str(seed), *(step.name for step in plan.steps)])
            transient = shutil.ignore_patterns("*.sock", "*.tmp", "pipes", "runs")
            shutil.copytree(folder, options.keep / name, ignore=transient, dirs_exist_ok=True)

    missed = "".join(f" ({name} could not begin)" for name in world.missed)
    return f"{seed:3} {verdict} | {plan}{missed} | {time.monotonic() - world.begun:.0f} s"


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--seeds", default="1-40", help="such as 1-40 or 3,7,7")
    parser.add_argument("--jobs", type=int, default=4, help="how many seeds run at once; each mostly sleeps")
    parser.add_argument("--program", default=os.environ.get("SSBROKER", BUILT_PROGRAM), help="the ssbroker to test")
    parser.add_argument("--worker", help="the built sample activated_worker, to launch its handler as the reader")
    parser.add_argument(
        "--without", default="", help="leave out the disturbances that match, to reduce a seed; .* for all"
    )
    parser.add_argument(
        "--sabotage", choices=["lose", "overrun", "stick", "warn"], help="show that the oracle can fail"
    )
    parser.add_argument("--keep", type=Path, help="a folder for the logs of each seed that has not recovered by itself")
    parser.add_argument("--here", type=int, help=argparse.SUPPRESS)
    options = parser.parse_args()
    if not os.access(options.program, os.X_OK):
        parser.error(f"{options.program} is not a program; run `cargo build --workspace`, or use --program")
    if options.worker and not os.access(options.worker, os.X_OK):
        parser.error(f"{options.worker} is not a program; run `cargo build --workspace --examples`")
    if options.here is not None:
        print(run_here(options.here, options))
        return 0

    def run_apart(seed: int) -> str:
        command = [sys.executable, *sys.argv, "--here", str(seed)]
        done = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=False)
        line = done.stdout.rstrip() if done.returncode == 0 else f"{seed:3} {BROKEN} ({done.stdout.strip()})"
        print(line, flush=True)
        return line

    spans = [[int(number) for number in span.split("-")] for span in options.seeds.split(",")]
    with ThreadPoolExecutor(options.jobs) as pool:
        lines = list(pool.map(run_apart, [seed for span in spans for seed in range(span[0], span[-1] + 1)]))
    verdicts = (RECOVERED, OPERATOR, *FAULTS)
    totals = Counter(verdict for line in lines for verdict in verdicts if re.search(rf"(^ *\d+|\+) {verdict}", line))
    print(f"{len(lines)} seeds: " + "; ".join(f"{verdict} {totals[verdict]}" for verdict in verdicts))
    return int(any(totals[verdict] for verdict in FAULTS))
