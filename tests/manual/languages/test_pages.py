"""Follows the tutorials for Python, Node.js and launching from top to bottom.

Only the ports and the source of the packages differ. test_frameworks.py has the sections for other web frameworks.
"""

import re
from pathlib import Path

import pytest
from conftest import Desk, Terminal

ROOT = Path(__file__).resolve().parents[3]
TOOLS = ROOT / "target/languages"

# Programs that add a job and then fail before their commit.
ROLLBACKS = {
    "python": """.venv/bin/python -c 'import contextlib, db
with contextlib.suppress(KeyError), db.transaction() as cursor:
    db.add_job(cursor, "undone", after_seconds=3600)
    raise KeyError'""",
    "node": """node --input-type=module -e 'import * as db from "./db.mjs";
await db.inTransaction(async (it) => { await db.addJob(it, "undone", 3600); throw 0; }).catch((it) => { if (it) throw it; });
await db.pool.close();'""",
}

# Programs around the page's call for a reminder. The time is 09:00 in Berlin.
REMINDERS = {
    "python": """import datetime, db
name, text, moment = "basket 7", "{}", datetime.datetime.fromisoformat("2100-01-31T09:00:00.000001+01:00")
with db.transaction() as cursor:
    CALL""",
    "node": """import { pool } from './db.mjs';
const [name, text, moment] = ['basket 7', '{}', new Date('2100-01-31T09:00:00+01:00')];
CALL;
await pool.close();""",
}


def read_page(name: str) -> str:
    return (ROOT / f"docs/{name}.md").read_text()


class Reader:
    def __init__(self, desk: Desk, language: str, page: str) -> None:
        self.desk = desk
        self.language = language
        self.ports = {port: desk.reserve_port() for port in ["14330", "8000", "8001"]}
        self.page = re.sub("|".join(self.ports), lambda port: self.ports[port[0]], page)
        self.blocks = re.findall(r"(?ms)^```(\w+)\n(.*?)^```", self.page)
        self.tasks = "tasks.py" if language == "python" else "tasks.mjs"
        desk.environment["SSBROKER_CONNECTION"] = re.search("SSBROKER_CONNECTION='(.*)'", self.page)[1]

    def next_commands(self, part: str) -> str:
        """Saves the files up to the next shell block, and returns that block, which must contain `part`."""
        while True:
            kind, code = self.blocks.pop(0)
            if kind == "sh":
                assert part in code
                return code
            self.desk.write(code.split()[1], code)

    def run(self, part: str) -> str:
        return self.desk.run(self.next_commands(part))

    def start(self, part: str, ready: str) -> Terminal:
        terminal = self.desk.start(self.next_commands(part))
        terminal.expect(ready)
        return terminal

    def set_up(self) -> None:
        self.starts_emulator = self.next_commands("emulator").strip()
        self.emulator = self.desk.start(self.starts_emulator)
        self.emulator.expect("listening on")
        self.next_commands("install")
        (self.desk.folder / ".venv").symlink_to(TOOLS / "python")
        (self.desk.folder / "node_modules").symlink_to(TOOLS / "node_modules")
        self.run("init mail")
        self.app = self.start("flask" if self.language == "python" else "--watch", "Running on")
        self.activator = self.start("activator run", "delivering the messages")

    def run_first_jobs(self) -> None:
        self.sign_up, self.report = self.next_commands("curl").splitlines()
        self.desk.run(f"{self.sign_up}\n{self.report}")
        self.app.expect("Welcome, ann@example.com", "Users: 1")
        assert self.desk.run(self.sign_up.replace("/users", "/jobs")) == "the signature is not valid"
        self.desk.run(ROLLBACKS[self.language])
        assert self.desk.run("ssbroker find undone") == ""

    def edit(self, old: str, new: str) -> None:
        self.app.clear()
        self.desk.edit(self.tasks, old, new)
        self.app.expect("Debugger is active" if self.language == "python" else "Running on")

    def fail_and_retry(self) -> None:
        self.run("touch")
        self.desk.expect(self.next_commands("jobs list"), "the mail server is down", "there is no user 999")
        self.activator.expect("moved to the dead letters")
        job = re.search(r"moved to the dead letters.* job=(\d+)", self.activator.text())[1]
        assert "there is no user 999" in self.desk.run(f"ssbroker jobs show {job}")
        self.run("jobs run")
        self.app.expect("Welcome, bob@example.com")

    def set_reminder(self) -> None:
        call = re.search(r"(?m)^(`+)(.*ssbroker\.schedule.*?) ?\1\.$", self.page)[2]
        interpreter = ".venv/bin/python" if self.language == "python" else "node --input-type=module"
        self.desk.run(interpreter, REMINDERS[self.language].replace("CALL", call))
        assert "2100-01-31T08:00:00" in self.desk.run("ssbroker schedule list --json")

    def debug(self) -> None:
        if self.language == "python":
            head, line, prompt, question = "def report(job):\n", "    breakpoint()\n", "(Pdb)", "p job"
        else:
            head, line, prompt, question = "function report(job) {\n", "  debugger;\n", "break in tasks", "exec job"
        assert f"`{line.strip()}`" in self.page and f"`{question}`" in self.page
        self.edit(head, head + line)
        if self.language == "node":
            self.app.stop()
            command = self.next_commands("inspect").replace("inspect", f"inspect --port={self.desk.reserve_port()}")
            self.app = self.desk.start(command)
            self.app.expect("Running on")

        self.desk.run(self.report)
        self.app.expect(prompt)
        self.app.type(question)
        self.app.expect(": 'report'")
        self.app.type("c")
        self.app.expect("Customers: 2")
        self.desk.expect("ssbroker jobs list 2>&1", "nothing is running")

        if self.language == "node":
            self.app.stop()
            self.app = self.desk.start("node --watch --watch-preserve-output app.mjs")
            self.app.expect("Running on")
        self.edit(line, "")

    def restart_emulator(self) -> None:
        """As docs/library/testing.md says."""
        self.emulator.stop()
        self.emulator = self.desk.start(f"{self.starts_emulator} --script setup.sql --script tables.sql")
        self.emulator.expect("listening on")
        self.desk.run(self.sign_up)
        self.app.expect("Welcome, ann@example.com")

    def add_feed(self) -> None:
        self.run("--add")
        if self.language == "python":
            self.desk.edit("activator.toml", *re.findall("`(command = .*?)`", self.page))
        self.run("jobs add batch")
        self.activator.expect("Customers: 1")

    def go_to_production(self) -> None:
        """A user can sign up while the instance for jobs answers nothing."""
        self.app.stop()
        for_jobs, for_users = self.next_commands(self.ports["8001"]).split("&\n")
        self.desk.start(for_users).expect(self.ports["8001"])
        assert '"user"' in self.desk.run(self.sign_up.replace(self.ports["8000"], self.ports["8001"]))
        self.desk.start(for_jobs).expect("Welcome, ann@example.com")


@pytest.mark.parametrize("language", ["python", "node"])
def test_every_block_works(desk: Desk, language: str) -> None:
    reader = Reader(desk, language, read_page(language).split("\n## Fast")[0])
    reader.set_up()
    reader.run_first_jobs()

    reader.edit("Users:", "Customers:")
    desk.run(reader.report)
    reader.app.expect("Customers: 1")

    reader.fail_and_retry()
    desk.run("""ssbroker schedule add nightly --queue mail '{"type": "report"}' --cron '0 2 * * *'""")
    desk.run("ssbroker schedule run nightly")
    reader.app.expect("Customers: 2")
    desk.expect("ssbroker jobs list 2>&1", "nothing is running")

    reader.set_reminder()
    reader.debug()
    assert re.search("2 passed|pass 2", reader.run("test"))
    reader.restart_emulator()
    reader.add_feed()
    reader.go_to_production()
    assert reader.blocks == []


def test_a_python_program_is_launched_for_an_existing_queue(desk: Desk) -> None:
    first_steps = read_page("getting-started").split("## 3.")[0]
    section = read_page("activator/launching").split("## A queue that you already have")[1].split("\n## ")[0]
    reader = Reader(desk, "python", first_steps + section)
    desk.start(reader.next_commands("emulator") + "cat emulator.out; wait").expect("listening on")
    reader.next_commands("install")
    (desk.folder / ".venv").symlink_to(TOOLS / "python")

    reader.run("--kind launch")
    reader.start("activator run", "handling invoice 7")

    desk.expect("ssbroker activator status --history invoices", "exit 0")
    assert desk.run("ssbroker peek dbo.InvoiceQueue") == ""
    assert reader.blocks == []
