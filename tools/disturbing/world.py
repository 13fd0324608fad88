"""One set-up on 127.0.0.1: the emulator, the activators behind their proxies, the sender and an administrator."""

from __future__ import annotations

import json
import os
import re
import subprocess
import sys
import time
from contextlib import ExitStack, closing, suppress
from functools import partial
from pathlib import Path

from .plan import Plan
from .system import kill, spawn, write
from .tds import PASSWORD, SQL_ERRORS, Connection
from .wire import Wire

TOOLS = Path(__file__).resolve().parent.parent
STALLED_AFTER = 20
SHOP = f"""CREATE QUEUE dbo.Replies; CREATE SERVICE web ON QUEUE dbo.Replies;
    CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE TABLE dbo.Sent (id int); CREATE TABLE dbo.Crashing (process nvarchar(128));
    CREATE TABLE dbo.Invoices (number int, process nvarchar(128) DEFAULT APP_NAME() CHECK (process <> N'broken'));
    CREATE LOGIN ea WITH PASSWORD = '{PASSWORD}';"""
GRANTS = "GRANT INSERT ON dbo.Invoices TO ea; GRANT SELECT, INSERT, UPDATE ON ssbroker.leases TO ea"

# What is added to the configuration that `init` or `convert` has written: the plan, and shorter timers.
APP = """[[app]]
kind = "{kind}"
min = {least}
max = {most}
scale = "{scale}"
work_dir = "{folder}"
stop_grace = "3s"
hang = {{ after = "12s", end = {ends_hangs} }}
backoff = {{ first = "500ms", max = "4s" }}"""
GLOBAL = """
[state]
dir = "state"
[alerts]
stalled_after = "{after}s"
command = ["sh", "-c", 'echo "$SSBROKER_ALERT_EVENT $SSBROKER_ALERT_ID $SSBROKER_ALERT_TEXT" >> "{folder}/alerts"']
"""
# Both scripts die of SIGTERM at once. `timeout` also puts the reader into another process group.
WRAPPERS = {"script": "#!/bin/sh\n./wrapped\nexit $?", "timeout": "#!/bin/sh\ntimeout 900 ./wrapped\nexit $?"}
PAIR = '[pair]\nlease = "//shop/notifications"\ntakeover = "8s"\n'
EA_SERVICE = """<Activator xmlns="http://schemas.microsoft.com/sqlserver/2008/10/servicebroker/externalactivator">
<NotificationServiceList><NotificationService name="//shop/notifications" id="1" enabled="true"><Description/>
<ConnectionString><Unencrypted>${{env:SSBROKER_CONNECTION}}</Unencrypted></ConnectionString></NotificationService>
</NotificationServiceList><ApplicationServiceList><ApplicationService name="shop" enabled="true"><OnNotification>
<ServerName/><DatabaseName>Shop</DatabaseName><SchemaName>dbo</SchemaName><QueueName>Orders</QueueName></OnNotification>
<LaunchInfo><ImagePath>{0}/reader</ImagePath><CmdLineArgs/><WorkDir>{0}</WorkDir></LaunchInfo>
<Concurrency min="1" max="4"/></ApplicationService></ApplicationServiceList><LogSettings><LogFilter/></LogSettings>
</Activator>"""


def batches(script: Path) -> list[str]:
    return [batch for batch in re.split(r"(?m)^GO\s*$", script.read_text()) if batch.strip()]


def connection_string(port: int, user: str) -> str:
    return f"Server=127.0.0.1,{port};Database=Shop;User ID={user};Password={PASSWORD};TrustServerCertificate=true"


class Activator:
    """One daemon with its own folder and wire."""

    def __init__(self, world: World, name: str, text: str) -> None:
        self.program, self.folder, self.text = world.program, world.folder / name, text
        self.wire = Wire(world.port)
        self.is_held_down = False
        connection = connection_string(self.wire.port, world.plan.user)
        self.environment = dict(os.environ, SSBROKER_CONNECTION=connection, TMPDIR=str(world.folder))

        self.folder.mkdir(0o700)
        self.config = self.folder / "activator.toml"
        write(self.config, text)
        self.start()

    def start(self) -> None:
        command = [self.program, "activator", "run", "--config", str(self.config)]
        with open(self.folder / "log", "a") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, env=self.environment
            )

    def kill(self) -> None:
        self.process.kill()
        self.process.wait()

    def ask(self, *words: str) -> str:
        command = [self.program, "activator", *words, "--config", str(self.config)]
        return subprocess.run(command, capture_output=True, text=True, env=self.environment, check=False).stdout

    def warnings(self) -> list[dict[str, str]]:
        """Those of `activator status`, with the error of a listener or of the pair."""
        status = json.loads(self.ask("status", "--json") or "{}")
        parts = [status, status.get("pair", {}), *status.get("apps", []), *status.get("listeners", [])]
        deaf = [{"id": "not-listening", "text": part["error"], "cure": ""} for part in parts if part.get("error")]
        return [warning for part in parts for warning in part.get("warnings", [])] + deaf


class World:
    """The emulator, the activators, the sender, and what has been seen of them."""

    def __init__(self, plan: Plan, program: str, folder: Path) -> None:
        self.plan, self.program, self.folder = plan, program, folder
        self.begun = time.monotonic()
        self.facts: set[str] = set()
        self.missed: list[str] = []
        self.faults: dict[str, list[str]] = {}
        self.activators: list[Activator] = []
        self.sent, self.is_over = 0, False
        self.cleanup = ExitStack()

    def start(self) -> None:
        """Starts all processes. `close` ends them, also if this fails."""
        self.port = self.start_emulator()
        self.sql(SHOP, *batches(TOOLS.parent / "sql/14-leases.sql"), seconds=0)
        self.wire = Wire(self.port)

        (self.folder / "slots").mkdir()
        (self.folder / "events").touch()
        self.cleanup.callback(lambda: kill(self.living_readers()))
        self.release("good")

        text = self.configuration()
        self.sql(*self.script(), seconds=0)
        for name in ("one", "two") if self.plan.is_pair else ("one",):
            self.activators.append(Activator(self, name, text))
            self.cleanup.callback(self.activators[-1].kill)
        self.cleanup.callback(spawn(self.keep_alive).join)

    def close(self) -> None:
        self.is_over = True
        self.cleanup.close()

    def start_emulator(self) -> int:
        """Returns its port."""
        emulator = subprocess.Popen(
            [self.program, "emulator", "--listen", "127.0.0.1:0", "--database", "Shop"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            env=dict(os.environ, SSBROKER_EMULATOR_PASSWORD=PASSWORD),
        )
        self.cleanup.enter_context(emulator)
        self.cleanup.callback(emulator.kill)
        line = emulator.stdout.readline() if emulator.stdout else b""
        assert b":" in line, "the emulator did not start"
        return int(line.rsplit(b":", 1)[1])

    def cli(self, *words: str) -> subprocess.CompletedProcess[str]:
        """Runs the program as an administrator."""
        environment = dict(os.environ, SSBROKER_CONNECTION=connection_string(self.port, "sa"))
        return subprocess.run(
            [self.program, *words], input="", capture_output=True, text=True, env=environment, check=False
        )

    def configuration(self) -> str:
        plan, folder = self.plan, self.folder
        init = ["init", "shop", "--queue", "dbo.Orders", "--kind", "launch", "--login", "ea", "--dir", str(folder)]
        self.cli(*init, "--", str(folder / "reader")).check_returncode()
        text = (folder / "activator.toml").read_text()
        if plan.kind == "legacy":
            write(folder / "EAService.config", EA_SERVICE.format(folder))
            text = self.cli("activator", "convert", str(folder / "EAService.config")).stdout

        text = re.sub(r"(?m)^(\[state\]|(dir|min|max|scale|kind|work_dir|enabled) = .*)\n", "", text)
        text = text.replace('"30s"', '"6s"')
        kind, ends_hangs = plan.kind.replace("legacy", "launch"), str(plan.ends_hangs).lower()
        app = APP.format(
            kind=kind, least=plan.least, most=plan.most, scale=plan.scale, folder=folder, ends_hangs=ends_hangs
        )
        return text.replace("[[app]]", app) + GLOBAL.format(folder=folder, after=STALLED_AFTER) + PAIR * plan.is_pair

    def script(self) -> list[str]:
        return [*batches(self.folder / "setup.sql"), GRANTS]

    def release(self, release: str) -> None:
        """Deploys a version of the reader: good, fails, crashes, quits, rolls-back or missing."""
        plan = self.plan
        work = 0.5 * plan.least if plan.traffic == "burst" else 0.5
        arguments = (
            release,
            plan.most,
            self.wire.port,
            plan.user,
            plan.wait,
            work,
            plan.is_polite,
            plan.kind == "resident",
        )
        is_worker = plan.worker and release in ("good", "fails")
        call = f"become_worker{plan.worker, plan.most, release}" if is_worker else f"main{arguments}"
        lines = [
            f"#!{sys.executable if release != 'missing' else self.folder / 'no-python'} -BS",
            f"import sys; sys.path.append({str(TOOLS)!r})",
            f"from disturbing import reader; reader.{call}",
        ]
        program = "\n".join(lines)
        if plan.wrapper and release != "missing":
            write(self.folder / "wrapped", program)
            program = WRAPPERS[plan.wrapper]
        write(self.folder / "reader", program)

    def tell(self, text: str) -> None:
        """Adds a line to the file `story`."""
        with open(self.folder / "story", "a") as story:
            print(f"{time.strftime('%T', time.gmtime())} {time.monotonic() - self.begun:5.1f} {text}", file=story)

    def fault(self, verdict: str, what: str, text: str = "") -> None:
        if what not in self.faults.setdefault(verdict, []):
            self.faults[verdict].append(what)
            self.tell(f"{verdict}: {what} {text}")

    def sql(self, *texts: str, seconds: float = 60) -> list[str]:
        """Runs each batch as an administrator, who tries again while the server is away or a lock is in the way."""
        end = time.monotonic() + seconds
        printed: list[str] = []
        for batch in texts:
            database = "master" if batch.startswith("ALTER DATABASE") else "Shop"
            while True:
                try:
                    with closing(Connection(self.port, database)) as session:
                        session.sql("SET NOCOUNT ON; SET XACT_ABORT ON; SET LOCK_TIMEOUT 3000")
                        printed = session.sql(batch)
                    break
                except SQL_ERRORS:
                    if time.monotonic() > end:
                        raise
                    time.sleep(0.5)
        return printed

    def send(self, count: int, seconds: float = 0) -> None:
        dialog = "BEGIN DIALOG @h FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;"
        first, self.sent = self.sent + 1, self.sent + count
        sends = "".join(
            f"{dialog * (n == first or self.plan.traffic != 'stream')} INSERT dbo.Sent VALUES ({n});"
            f"SEND ON CONVERSATION @h (CAST('{n}' AS varbinary(20)));"
            for n in range(first, first + count)
        )
        batch = f"DECLARE @h uniqueidentifier; BEGIN TRAN; IF OBJECT_ID('dbo.Orders') > 0 BEGIN {sends} END COMMIT"
        with suppress(*SQL_ERRORS):
            self.sql(batch, seconds=seconds)

    def readers(self, event: str) -> set[int]:
        """The process ids of the readers that have noted an event that matches."""
        return {int(pid) for pid in re.findall(rf"(?m)^(?:{event}) (\d+)$", (self.folder / "events").read_text())}

    def living_readers(self) -> set[int]:
        def is_ours(pid: int) -> bool:
            with suppress(OSError):
                return Path(f"/proc/{pid}/cwd").readlink() == self.folder
            return False

        return set(filter(is_ours, self.readers("started|over")))

    def keep_alive(self) -> None:
        """Starts an activator again that has ended, as a service manager would."""
        while not self.is_over:
            for one in self.activators:
                if not one.is_held_down and one.process.poll() is not None:
                    self.tell(f"{one.folder.name} has ended with {one.process.returncode}, and is started again")
                    one.start()
            time.sleep(1)

    def active(self) -> Activator:
        """The activator that has become the active one last."""
        times = partial(re.findall, r"(?m)^(\S+) .* is now the active one")
        return max(self.activators, key=lambda one: times((one.folder / "log").read_text())[-1:])
