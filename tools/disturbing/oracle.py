"""Runs a plan, and judges it by the rules that `disturb --help` lists."""

from __future__ import annotations

import json
import re
import time
from contextlib import suppress

from .disturbances import ENABLE, IS_OFF, disturb
from .system import kill, session_of, spawn, until
from .tds import SQL_ERRORS
from .verdicts import FALSE, HELPLESS, LOST, OPERATOR, OVERSTEPPED, RECOVERED, STUCK
from .world import STALLED_AFTER, Activator, World

PATIENCE, FULL_POLL = 45, 60
COUNTS = """DECLARE @done int = (SELECT COUNT(*) FROM dbo.Invoices WITH (NOLOCK));
    DECLARE @sent int = (SELECT COUNT(*) FROM dbo.Sent WITH (NOLOCK)); PRINT @sent - @done; PRINT @done"""
STORED = """IF NOT EXISTS (SELECT 1 FROM sys.transmission_queue WHERE to_service_name = 'orders')
    AND NOT EXISTS (SELECT 1 FROM ssbroker.dead_letters WITH (NOLOCK))
    AND NOT EXISTS (SELECT 1 FROM dbo.Orders WITH (NOLOCK)) PRINT 'none'"""
STATEMENTS = r"(?s)(/\*|USE \[|IF EXISTS|ALTER [A-Z]|CREATE [A-Z]|DROP [A-Z]|GRANT [A-Z]|KILL \d).*;"
# The manual excuses a standstill while the application is switched off, and restarts its clock with the activator.
EXCUSES = {"pause", "reload-disabled", "reload-renamed", "stop", "kill", "freeze", "rolling-restart"}
# These warnings speak of the last hour or the last ten minutes, so they outlast their cause.
ABOUT_THE_PAST = {"queue-reenabled", "exits-with-error"}

# A warning whose id matches is false unless one of these came first: a disturbance, or a fact from `Oracle.sample`.
HELD = "long-transaction|schema-lock|hung-reader|stall-all"
CAUSES = {
    "queue-disabled|queue-reenabled|reenable-(failed|given-up)": "disabled",
    "reenable-untold": "queue-off|events-.*|notification-dropped|queue-dropped|broker-off",
    "crash-loop|given-up|exits-with-error|messages-left": "reader-failed|release-missing|runs-deleted",
    "exits-without-receive": "reader-never-received",
    "consumer-failing": "release-fails|crashing-messages|schema-lock",
    "cannot-launch": "release-missing|runs-deleted",
    "handler-hangs": "schema-lock|hung-reader|stall-all",
    "message-held|receive-uncommitted|(reader|session)-blocked": HELD,
    "delivery-stalled": "standstill",
    "queue-missing": "queue-dropped",
    "notification-(missing|dead|held|stray)|disabled-unheard": ".*-dropped|events-.*|broker-off|read-only",
    "notification-lost": ".*-dropped|events-.*|broker-off|read-only|database-away",
    "config-rejected": "reload-invalid",
    "right-.*": "revoked|.*-dropped",
    ".*": "disturbed",
}


class Oracle:
    def __init__(self, world: World) -> None:
        self.world, self.waiting, self.done, self.progressed = world, 0, 0, time.monotonic()
        self.followed: set[str] = set()
        self.is_hang_spared = False

    def judge(self) -> str:
        """Runs the plan, and returns the verdicts with their reasons."""
        world, plan = self.world, self.world.plan
        world.send(1)
        assert self.drains(20), "the first message was not handled"
        threads = [spawn(disturb, world, *step) for step in plan.steps] or [spawn(time.sleep, 20)]
        spawn(self.observe)
        if plan.traffic != "trickle":
            world.send(30)
        while any(thread.is_alive() for thread in threads):
            if plan.traffic == "trickle":
                world.send(1)
            self.check_silence()
            time.sleep(2)

        is_well = self.recovers()
        if is_well:
            world.send(1, seconds=10)
            is_well = self.recovers()
        if is_well:
            self.check_leftovers()
        verdicts = [f"{verdict} ({'; '.join(reasons)})" for verdict, reasons in world.faults.items()]
        if is_well and self.followed:
            verdict = OPERATOR if self.may_need_operator() else HELPLESS
            verdicts.append(f"{verdict} ({', '.join(sorted(self.followed))})")
        return " + ".join(verdicts) or RECOVERED

    def may_need_operator(self) -> bool:
        """Rule 5."""
        world = self.world
        lacks_reenable = "disabled" in world.facts and not re.search(r"(?m)^reenable\b", world.activators[0].text)
        lacks_hang_end = bool(world.readers("hung")) and not world.plan.ends_hangs
        has_given_up = bool(self.followed & {"reenable-given-up", "dead-letters"})
        has_destroyed_event = "events-dropped" in world.facts
        return lacks_reenable or lacks_hang_end or has_given_up or has_destroyed_event or self.is_hang_spared

    def warnings(self) -> list[tuple[Activator, dict[str, str]]]:
        return [(one, warning) for one in self.world.activators for warning in one.warnings()]

    def alerts(self, event: str) -> list[tuple[str, str]]:
        """The id and text of each such call of the alert program so far."""
        with suppress(FileNotFoundError):
            return re.findall(rf"(?m)^{event} (\S+) (.*)", (self.world.folder / "alerts").read_text())
        return []

    def observe(self) -> None:
        """Checks rule 2, and that every warning and alert so far has a cause."""
        world = self.world
        while not world.is_over:
            seen = [(warning["id"], warning["text"]) for _, warning in self.warnings()] if world.plan.is_watched else []
            seen += self.alerts("begun")
            self.sample()
            for name, text in seen:
                causes = next(causes for names, causes in CAUSES.items() if re.fullmatch(names, name))
                if not any(re.fullmatch(causes, fact) for fact in world.facts.copy()):
                    world.fault(FALSE, f"{name} without a cause", text)
            if world.readers("over"):
                world.fault(OVERSTEPPED, f"more than {world.plan.most} readers")
            time.sleep(1)

    def sample(self) -> None:
        """Records the facts that can justify a warning."""
        world = self.world
        with suppress(*SQL_ERRORS):
            self.waiting, done = map(int, world.sql(COUNTS, seconds=0))
            if done != self.done or not self.waiting:
                self.done, self.progressed = done, time.monotonic()
            world.facts.update(world.sql(f"IF EXISTS ({IS_OFF}) PRINT 'disabled'", seconds=0))
        ended = world.readers("started") - world.living_readers()
        facts = {
            "reader-failed": ended - world.readers("finished"),
            "reader-never-received": ended - world.readers("received"),
            "standstill": time.monotonic() - self.progressed > STALLED_AFTER - 5,
        }
        world.facts.update(fact for fact, holds in facts.items() if holds)

    def check_silence(self) -> None:
        """Rule 3 during a long disturbance. The manual promises `delivery-stalled`, but any alert will do."""
        for pause in (5, 0):  # A second look, because the disturbance may just have ended.
            is_due = self.waiting and time.monotonic() - self.progressed > 2 * STALLED_AFTER
            if not is_due or self.world.facts & EXCUSES or len(self.alerts("begun")) > len(self.alerts("ended")):
                return
            time.sleep(pause)
        self.world.fault(STUCK, "no alert while it lasted")

    def drains(self, patience: float) -> bool:
        """Waits until every message is handled, or until none has been for this long."""
        since = time.monotonic()
        while time.monotonic() - max(since, self.progressed) < patience:
            if self.world.sql(COUNTS)[0] == "0":
                return True
            time.sleep(1)
        return False

    def recovers(self) -> bool:
        """Rule 3, and rule 1 if the queue does not drain."""
        world = self.world
        shown: set[str] = set()
        for patience in (PATIENCE, 20):
            if self.drains(patience):
                return True
            hangs = bool(world.readers("hung") & world.living_readers())
            if world.sql(STORED) and not hangs:
                world.fault(LOST, f"{self.waiting} of {world.sent}")
                return False

            # The manual: `hang.end` spares a reader with the last message, and all while the monitor shows one waiting.
            may_see_waiting_reader = world.plan.user == "sa" and world.plan.most > 1
            self.is_hang_spared |= hangs and (self.waiting == 1 or may_see_waiting_reader)
            for one, warning in self.warnings():
                shown.add(warning["id"])
                self.follow(one, warning)
        if self.drains(20):
            return True
        world.fault(STUCK, f"{self.waiting} waiting; warnings: {', '.join(sorted(shown)) or 'none'}")
        return False

    def check_leftovers(self) -> None:
        """Rule 4 once all is well."""
        for patience in (FULL_POLL + 5, 10):
            end = time.monotonic() + patience
            while left := [(one, warning) for one, warning in self.warnings() if warning["id"] not in ABOUT_THE_PAST]:
                if time.monotonic() > end:
                    break
                time.sleep(4)
            for one, warning in left:
                self.follow(one, warning)
        for _, warning in left:
            self.followed.discard(warning["id"])
            self.world.fault(FALSE, f"{warning['id']} stays", warning["text"])
        plan = self.world.plan
        if plan.kind == "resident" and not until(lambda: len(self.world.living_readers()) >= plan.least, 20):
            self.world.fault(STUCK, "fewer than `min` residents")

    def follow(self, one: Activator, warning: dict[str, str]) -> None:
        """Does what a warning advises, if that is a command or a statement."""
        world, cure = self.world, warning["cure"]
        world.tell(f"status of {one.folder.name}: {warning}")
        if re.search(r"(session .*|run )`ssbroker doctor`", cure) and self.kill_holding_sessions():
            self.followed.add(warning["id"])

        if statements := re.search(STATEMENTS, ENABLE + ";" if re.search("enable .* yourself", cure) else cure):
            with suppress(*SQL_ERRORS):
                world.sql(statements[0], seconds=0)
        elif warning["id"] == "dead-letters":
            world.cli("dlq", "requeue", "--all", "--yes")
        elif pid := re.search(r"`kill (\d+)`", cure):
            kill({reader for reader in world.living_readers() if session_of(reader) == int(pid[1])})
        elif command := re.search(r"`(?:ssbroker )?activator ((?:kick|resume|reload)(?! APP)[^`]*)`", cure):
            one.ask(*command[1].split(" --state ")[0].split())
        else:
            return
        self.followed.add(warning["id"])

    def kill_holding_sessions(self) -> bool:
        """Runs the KILL that `doctor` suggests for each holding or blocking session, and returns whether there was one."""
        findings = json.loads(self.world.cli("doctor", "--json").stdout or "{}").get("findings", [])
        cures = [finding["cure"] for finding in findings if re.search(r"KILL \d", finding["cure"])]
        with suppress(*SQL_ERRORS):
            self.world.sql(*cures, seconds=0)
        return bool(cures)
