"""The disturbances, and the plan that a seed picks. Each is a context manager that begins on entry and ends on exit."""

from __future__ import annotations

import random
import re
import shutil
import signal
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from functools import partial

from .plan import Plan, Step
from .reader import CRASH_EVERY
from .system import kill, spawn, until, write
from .tds import SQL_ERRORS, Connection
from .verdicts import BROKEN, OVERSTEPPED
from .world import World

Disturbance = Callable[[World], AbstractContextManager[None]]
DROP_ORDERS = """BEGIN TRANSACTION; DROP SERVICE orders; DROP QUEUE dbo.Orders;
    DELETE dbo.Sent WHERE id NOT IN (SELECT number FROM dbo.Invoices); COMMIT"""
DROP_EVENTS = "BEGIN TRANSACTION; DROP SERVICE [//shop/notifications]; DROP QUEUE dbo.shop_notifications; COMMIT"
EVENTS_OFF = "ALTER QUEUE dbo.shop_notifications WITH STATUS = OFF"
DROP_NOTIFICATION = "DROP EVENT NOTIFICATION shop_activation ON QUEUE dbo.Orders"
ORDERS = "CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT])"
ENABLE = "ALTER QUEUE dbo.Orders WITH STATUS = ON"
IS_OFF = "SELECT 1 FROM sys.service_queues WITH (NOLOCK) WHERE name = 'Orders' AND is_receive_enabled = 0"
RECEIVE = "WAITFOR (RECEIVE TOP (1) @b = message_body FROM dbo.Orders), TIMEOUT 2000"
AWAY = """ALTER DATABASE Shop SET SINGLE_USER WITH ROLLBACK IMMEDIATE; ALTER DATABASE Shop MODIFY NAME = Away;
    ALTER DATABASE Away SET MULTI_USER"""
BACK = "ALTER DATABASE Away MODIFY NAME = Shop"
# The trigger shows the id of the worker's process, which is its application name, until that has been killed.
SLOW_DOWN = f"""CREATE TRIGGER dbo.slow ON dbo.Invoices AFTER INSERT AS
    IF EXISTS (SELECT 1 FROM inserted WHERE number % {CRASH_EVERY} = 0)
    BEGIN
        INSERT dbo.Crashing VALUES (APP_NAME()); WAITFOR DELAY '00:00:02'; THROW 50001, 'it was not killed', 1;
    END"""
SLOW_INSERTS = """DECLARE @pids nvarchar(max);
    SELECT @pids = STRING_AGG(process, N' ') FROM dbo.Crashing WITH (NOLOCK) WHERE process <> N'broken';
    PRINT ISNULL(@pids, N'0')"""


@contextmanager
def signalled(world: World, number: int) -> Iterator[None]:
    one = world.active()
    one.is_held_down = True
    one.process.send_signal(number)
    yield
    one.process.send_signal(signal.SIGCONT)
    one.is_held_down = False


@contextmanager
def rolling_restart(world: World) -> Iterator[None]:
    first = world.active()
    first.process.terminate()
    yield
    next((one for one in world.activators if one is not first), first).process.terminate()


@contextmanager
def edited(world: World, old: str, new: str) -> Iterator[None]:
    for one in world.activators:
        write(one.config, re.sub(old, new, one.text))
    yield
    for one in world.activators:
        write(one.config, one.text)


@contextmanager
def paused(world: World) -> Iterator[None]:
    told = [one for one in world.activators if one.ask("pause", "shop")]
    yield
    for one in told:
        assert until(partial(one.ask, "resume", "shop"), 40), "cannot resume"


@contextmanager
def released(world: World, release: str) -> Iterator[None]:
    world.release(release)
    kill(world.living_readers())
    yield
    world.release("good")
    kill(world.living_readers() if world.plan.kind == "resident" else set())


@contextmanager
def failing_release(world: World) -> Iterator[None]:
    """Its readers fail on every message and never exit, so only `activator restart` lets the repair run."""
    world.release("fails")
    kill(world.living_readers())
    yield
    world.release("good")
    for one in world.activators:
        assert until(partial(one.ask, "restart", "shop"), 70), "cannot restart"


@contextmanager
def crashing_messages(world: World) -> Iterator[None]:
    """Every third message ends its reader. A worker cannot be made to do that, so it is killed during its INSERT."""
    switch = world.folder / "crash"

    def kill_workers() -> None:
        while switch.exists():
            with suppress(*SQL_ERRORS):
                pids = " ".join(world.sql(SLOW_INSERTS, seconds=0)).split()
                kill({int(pid) for pid in pids} & world.living_readers())
            time.sleep(0.3)

    if world.plan.worker:
        world.sql(SLOW_DOWN, seconds=3)
    switch.touch()
    if world.plan.worker:
        spawn(kill_workers)
    yield
    switch.unlink()
    world.sql("DROP TRIGGER IF EXISTS dbo.slow")


@contextmanager
def unplugged(world: World, is_cut: bool, is_all: bool) -> Iterator[None]:
    wires = [world.wire, *(one.wire for one in world.activators)] if is_all else [world.active().wire]
    for wire in wires:
        wire.is_cut = is_cut
        if is_cut:
            wire.close(*wire.sockets.copy())
        else:
            wire.flows.clear()
    yield
    for wire in wires:
        wire.is_cut = False
        wire.flows.set()


@contextmanager
def transaction(world: World, statement: str) -> Iterator[None]:
    with closing(Connection(world.port, "Shop")) as session:
        session.sql(f"SET NOCOUNT ON; SET LOCK_TIMEOUT 8000; BEGIN TRANSACTION; DECLARE @b varbinary(4); {statement}")
        yield


@contextmanager
def hung_reader(world: World) -> Iterator[None]:
    """The next reader that gets a message sleeps until somebody stops it. Later readers are sound."""
    (world.folder / "hang").touch()
    yield
    (world.folder / "hang").unlink(missing_ok=True)


@contextmanager
def rollbacks(world: World) -> Iterator[None]:
    """Another reader rolls back until the server disables the queue."""
    with suppress(*SQL_ERRORS):
        for _ in range(10):
            world.sql(f"BEGIN TRANSACTION; DECLARE @b varbinary(4); {RECEIVE}; ROLLBACK", seconds=0)
    yield


@contextmanager
def queue_off(world: World) -> Iterator[None]:
    """The manual promises that a queue which a person has disabled stays so. One that is off already is left alone."""
    # The first ALTER only waits for the readers, whose rollbacks may still disable the queue before this person does.
    world.sql(
        "BEGIN TRANSACTION; ALTER QUEUE dbo.Orders WITH RETENTION = OFF; "
        f"IF EXISTS ({IS_OFF}) THROW 50000, 'it is off already', 1; {ENABLE.replace('= ON', '= OFF')}; COMMIT",
        seconds=3,
    )
    yield
    if world.sql(f"IF NOT EXISTS ({IS_OFF}) PRINT 'on'; {ENABLE}"):
        world.fault(OVERSTEPPED, "enabled a queue that a person had disabled")


@contextmanager
def runs_deleted(world: World) -> Iterator[None]:
    shutil.rmtree(world.active().folder / "state/runs", ignore_errors=True)
    yield


@contextmanager
def altered(world: World, change: str, *repair: str) -> Iterator[None]:
    """After a DROP or a REVOKE, the administrator also runs the script of `init` again."""
    world.sql(change, seconds=3)
    yield
    script = world.script() if "DROP" in change or "REVOKE" in change else []
    world.sql(*repair, *script)


def database(change: str, repair: str) -> Disturbance:
    statement = "ALTER DATABASE Shop SET {} WITH ROLLBACK IMMEDIATE"
    return lambda world: altered(world, statement.format(change), statement.format(repair))


# A plan has at most one of each group.
DISTURBANCES: dict[str, dict[str, Disturbance]] = {
    "activator": {
        "stop": partial(signalled, number=signal.SIGTERM),
        "kill": partial(signalled, number=signal.SIGKILL),
        "freeze": partial(signalled, number=signal.SIGSTOP),
        "rolling-restart": rolling_restart,
    },
    "configuration": {
        "reload-invalid": partial(edited, old="stop_grace", new="stop_grase"),
        "reload-renamed": partial(edited, old='name = "shop"', new='name = "store"'),
        "reload-disabled": partial(edited, old="stop_grace", new="enabled = false\nstop_grace"),
        "reload-smaller": partial(edited, old=r"min = \d+\nmax = \d+", new="min = 1\nmax = 1"),
        "pause": paused,
    },
    "release": {
        **{f"release-{r}": partial(released, release=r) for r in ("crashes", "quits", "rolls-back", "missing")},
        "release-fails": failing_release,
    },
    "poison": {"rollbacks": rollbacks, "crashing-messages": crashing_messages},
    "network": {
        "cut": partial(unplugged, is_cut=True, is_all=False),
        "cut-all": partial(unplugged, is_cut=True, is_all=True),
        "stall": partial(unplugged, is_cut=False, is_all=False),
        "stall-all": partial(unplugged, is_cut=False, is_all=True),
    },
    "locks": {
        "long-transaction": partial(transaction, statement=RECEIVE),
        "schema-lock": partial(transaction, statement="ALTER QUEUE dbo.Orders WITH RETENTION = OFF"),
        "hung-reader": hung_reader,
    },
    "objects": {
        "queue-dropped": lambda world: altered(world, DROP_ORDERS, ORDERS),
        "queue-off": queue_off,
        "notification-dropped": lambda world: altered(world, DROP_NOTIFICATION),
        "events-dropped": lambda world: altered(world, DROP_EVENTS),
        "events-off": lambda world: altered(world, EVENTS_OFF, EVENTS_OFF.replace("OFF", "ON")),
        "revoked": lambda world: altered(world, "REVOKE RECEIVE, SELECT, ALTER ON dbo.Orders FROM ea"),
    },
    "server": {
        "failover": lambda world: altered(world, "EXEC sp_emulator_fault 'failover,down=9s'", "PRINT 1"),
        "read-only": database("READ_ONLY", "READ_WRITE"),
        "broker-off": database("DISABLE_BROKER", "ENABLE_BROKER"),
        "restricted": database("RESTRICTED_USER", "MULTI_USER"),
        "database-away": lambda world: altered(world, AWAY, BACK),
        "runs-deleted": runs_deleted,
    },
}


def choose(seed: int) -> Plan:
    dice = random.Random(seed)
    kind, user = dice.choice(["launch", "launch", "resident", "legacy"]), dice.choice(["sa", "ea"])
    least, most = dice.choice([(1, 1), (1, 4), (2, 4), (6, 6)])
    pair, polite, ends_hangs, watched = (dice.random() < chance for chance in (0.4, 0.4, 0.5, 0.3))
    traffic, wait = dice.choice(["trickle", "burst", "burst", "stream"]), dice.choice([1, 5])

    steps = []
    for group in dice.sample(list(DISTURBANCES), dice.choice([2, 3, 3])):
        name = dice.choice([name for name in DISTURBANCES[group] if (name, user) != ("revoked", "sa")])
        # One in six outlasts the activator's own timeouts of 30 seconds.
        steps.append(Step(name, dice.randint(4, 20) / 2, dice.randint(22, 50) / 2 if dice.random() > 1 / 6 else 55))
    steps.sort(key=lambda step: step.begin)

    scale, wrapper = dice.choice(["notifications", "backlog"]), dice.choice([None, None, "script", "timeout"])
    return Plan(kind, least, most, pair, user, traffic, wait, polite, ends_hangs, watched, tuple(steps), scale, wrapper)


def disturb(world: World, name: str, begin: float, end: float) -> None:
    disturbance = next(group[name] for group in DISTURBANCES.values() if name in group)
    time.sleep(begin)
    world.facts |= {name, "disturbed"}
    has_begun = False
    try:
        with disturbance(world):
            has_begun = True
            world.tell(f"{name} begins")
            time.sleep(end - begin)
        world.tell(f"{name} has ended")
    except (*SQL_ERRORS, AssertionError) as error:
        world.tell(f"{name} has failed: {error}")
        if has_begun:
            world.fault(BROKEN, f"{name} did not end")
        else:
            world.missed.append(name)
