"""An emulator with a small shop, an activator that posts its orders to an endpoint, and a console for both."""

import json
import os
import subprocess
import sys
import tempfile
import threading
import time
from collections.abc import Callable
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

TIMEOUT_SECONDS = 90
PASSWORD = "Browser-test-1"

SHOP = """
CREATE QUEUE dbo.Replies; CREATE QUEUE dbo.Orders WITH POISON_MESSAGE_HANDLING (STATUS = OFF); CREATE QUEUE dbo.Events;
CREATE SERVICE web ON QUEUE dbo.Replies; CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
CREATE SERVICE events ON QUEUE dbo.Events ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
"""


def dialogs(count: int, body: str = "order", to: str = "orders", encryption: str = "OFF") -> str:
    """T-SQL that sends one message on each of `count` new dialogs."""
    return f"""
    DECLARE @dialog uniqueidentifier, @sent int = 0;
    WHILE @sent < {count} BEGIN
        BEGIN DIALOG @dialog FROM SERVICE web TO SERVICE '{to}' WITH ENCRYPTION = {encryption};
        SEND ON CONVERSATION @dialog ('{body}');
        SET @sent += 1;
    END;"""


def dead_letters(count: int, reason: str) -> str:
    """T-SQL that adds dead letters. `reason` is an expression, which can use the letter's number @n."""
    return f"""
    DECLARE @n int = 0;
    WHILE @n < {count} BEGIN
        INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
            conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
        VALUES (SYSUTCDATETIME(), N'[dbo].[Orders]', N'orders', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 3,
            N'attempts', {reason}, CAST(CONCAT('{{"order": ', @n, ', "item": "teapot"}}') AS varbinary(max)));
        SET @n += 1;
    END;"""


def until(what: str, condition: Callable[[], object]) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out waiting until {what}"
        time.sleep(0.2)


class Stage(ExitStack):
    """Everything that it starts ends with its `with` block."""

    def __init__(self, program: str) -> None:
        super().__init__()
        self.program = os.path.abspath(program)
        self.folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        self.config = self.folder / "activator.toml"
        self.status_for: Callable[[bytes], int] = lambda _body: 204
        self.delivered: list[bytes] = []
        self.environment = {**os.environ, "SSBROKER_EMULATOR_PASSWORD": PASSWORD}
        self.emulator = self.start("emulator", "--listen", "127.0.0.1:0", "--database", "Shop")
        self.server = self.first_line(self.emulator).split()[-1].replace(":", ",")
        self.environment["SSBROKER_CONNECTION"] = self.connection()
        self.sql(SHOP)
        self.sql(self.run("setup", "print", "tables"))

    def connection(self, database: str = "Shop", user: str = "sa") -> str:
        login = f"User ID={user};Password={PASSWORD};TrustServerCertificate=true"
        return f"Server={self.server};Database={database};{login}"

    def start(self, *arguments: str, connection: str | None = None) -> subprocess.Popen[str]:
        environment = {**self.environment, **({"SSBROKER_CONNECTION": connection} if connection else {})}
        log = self.enter_context((self.folder / f"{arguments[0]}.log").open("a"))
        command = [self.program, *arguments]
        process = subprocess.Popen(command, env=environment, stdout=subprocess.PIPE, stderr=log, text=True)
        self.callback(process.communicate)
        self.callback(process.kill)
        return process

    def first_line(self, process: subprocess.Popen[str]) -> str:
        line = process.stdout.readline() if process.stdout else ""
        return line or sys.exit("".join(log.read_text() for log in self.folder.glob("*.log")))

    def run(self, *arguments: str, text: str = "") -> str:
        command = [self.program, *arguments]
        done = subprocess.run(command, env=self.environment, input=text, capture_output=True, text=True, check=False)
        assert done.returncode == 0, f"{arguments}: {done.stderr}"
        return done.stdout

    def sql(self, *batches: str) -> str:
        return self.run("setup", "run", "-", text="\nGO\n".join(batches))

    def count(self, rows: str) -> int:
        """The number of rows that a FROM clause names."""
        printed = self.sql(f"SELECT CONCAT('count=', COUNT(*), ';') FROM {rows};")
        return int(printed.split("count=")[1].split(";")[0])

    def start_activator(self, settings: str = "", other_applications: str = "") -> subprocess.Popen[str]:
        """Runs the application `checkout`, whose endpoint answers as `status_for` says."""
        stage = self

        class Endpoint(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["content-length"]))
                status = stage.status_for(body)
                if status < 300:
                    stage.delivered.append(body)
                self.send_response(status)
                self.send_header("content-length", "0")
                self.end_headers()

            def log_message(self, *_arguments: object) -> None:
                pass

        endpoint = self.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Endpoint))
        threading.Thread(target=endpoint.serve_forever, daemon=True).start()
        self.callback(endpoint.shutdown)
        self.config.touch(mode=0o600)
        self.config.write_text(f"""
            [state]
            dir = "state"
            [[notification]]
            name = "events"
            connection = {json.dumps(self.connection())}
            [[app]]
            name = "checkout"
            kind = "http"
            max = 4
            on = {{ database = "Shop", schema = "dbo", queue = "Orders" }}
            {settings}
            http.url = "http://127.0.0.1:{endpoint.server_port}/"
            {other_applications}
        """)
        activator = self.start("activator", "run", "--config", str(self.config))
        status = [self.program, "activator", "status", "--config", str(self.config)]
        until(
            "the activator answers",
            lambda: b"checkout" in subprocess.run(status, capture_output=True, check=False).stdout,
        )
        return activator

    def start_console(self, *arguments: str, connection: str | None = None) -> str:
        """Returns the address that signs in."""
        config = ["--config", str(self.config)] if self.config.exists() else []
        return self.first_line(self.start("console", *config, *arguments, connection=connection)).split()[-1]
