#!/usr/bin/env python3
"""Has the program of commit 2d4904c write the files in this folder: write.py PROGRAM"""

import contextlib
import os
import re
import shutil
import socket
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

HERE = Path(__file__).resolve().parent
FIRST_RELEASE = HERE.parent.parent / "written"
PROGRAM = str(Path(sys.argv[1]).resolve())
TABLES = ["attempts", "dead_letters", "retries", "runs", "leases"]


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
    name = " ".join(["ssbroker", *command])
    lines = [name]
    for short, long, value, rest in re.findall(r"^ +(?:(-\w), )?(--[\w-]+)( <.*?>)?(.*)", text, re.MULTILINE):
        if long not in ("--help", "--version"):
            words = [short, long, "VALUE" if value else ""]
            for label in ("default", "possible values"):
                found = re.search(rf"\[{label}: (.*?)\]", rest)
                words += [f"{label.split()[-1]}={found[1].replace(', ', ',')}"] if found else []
            lines.append("  " + " ".join(filter(None, words)))
    listed = re.search(r"Commands:\n((?:  .*\n)+)", text)
    for subcommand in re.findall(r"^  (\S+)", listed[1] if listed else "", re.MULTILINE):
        lines += options([*command, subcommand]) if subcommand != "help" else []
    return lines


def literal(value: str) -> str:
    is_plain = re.fullmatch(r"NULL|-?\d+(\.\d+)?|0x[0-9A-Fa-f]*", value)
    return value if is_plain else "N'" + value.replace("'", "''").replace(socket.gethostname(), "host-a") + "'"


def rows(table: str) -> str:
    head, *lines = sql(f"SELECT * FROM ssbroker.{table}").splitlines()
    columns = head.split("\t")
    text = "".join(
        f"INSERT INTO ssbroker.{table} ({', '.join(columns)})\n"
        f"    VALUES ({', '.join(map(literal, line.split(chr(9))))});\n"
        for line in lines
    )
    switch = f"SET IDENTITY_INSERT ssbroker.{table}"
    return f"{switch} ON;\n{text}{switch} OFF;\n" if columns[0] == "id" else text


def write_state_and_rows() -> None:
    shutil.copy(HERE / "activator.toml", ".")
    activator = subprocess.Popen([PROGRAM, "activator", "run", "--config", "activator.toml"])
    try:
        time.sleep(4)
        run("activator", "pause", "invoices", "--state", "state")
        for service in ("//Orders", "//Invoices", "//Mails", "//Returns"):
            run("send", "//Web", service, "first")
        run("send", "//Web", "//Returns", "second")
        time.sleep(6)
    finally:
        activator.kill()
        activator.wait()
    time.sleep(3)
    shutil.rmtree(HERE / "state", ignore_errors=True)
    shutil.copytree("state", HERE / "state", ignore=shutil.ignore_patterns("*.sock", "*lock"))
    run("dlq", "requeue", "2")
    (HERE / "rows.sql").write_text("".join(map(rows, TABLES)))


def write_snapshot() -> None:
    sql("ALTER QUEUE dbo.Orders WITH STATUS = OFF")
    sql("""DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE [//Web] TO SERVICE '//Orders' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);
        BEGIN DIALOG @h FROM SERVICE [//Web] TO SERVICE '//Nowhere' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);
        BEGIN DIALOG @h FROM SERVICE [//Mails] TO SERVICE '//Web' WITH ENCRYPTION = OFF; SEND ON CONVERSATION @h (0x01);""")
    findings = run("doctor", "--json", "--save", str(HERE / "snapshot.json"), status=1)
    (HERE / "findings.json").write_text(findings)


def check_commands() -> None:
    """Fails unless commands.txt has the exit codes of this program."""
    shutil.copy(HERE / "objects.sql", ".")
    run("setup", "run", str(HERE / "rows.sql"))
    conversation = sql("""DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE [//Web] TO SERVICE '//Invoices' WITH ENCRYPTION = OFF; SELECT @h AS handle;""").split()[1]
    for line in (HERE / "commands.txt").read_text().splitlines():
        if not line.startswith("#"):
            status, *arguments = line.replace("CONVERSATION", conversation).split()
            run(*arguments, status=int(status))


@contextlib.contextmanager
def server() -> Iterator[None]:
    """Runs an emulator with the objects and all tables, and changes to an empty directory."""
    tables = {path.name: path for path in sorted(FIRST_RELEASE.glob("sql/*.sql")) if "05" <= path.name < "14"}
    tables |= {path.name: path for path in HERE.glob("sql/*.sql")}
    scripts = [f"--script={path}" for path in [HERE / "objects.sql", *tables.values()]]
    os.environ["SSBROKER_EMULATOR_PASSWORD"] = "Secret-1"
    arguments = [PROGRAM, "emulator", "--listen", "127.0.0.1:0", "--database", "Sales", *scripts]
    emulator = subprocess.Popen(arguments, stdout=subprocess.PIPE, text=True)
    try:
        port = next(found[1] for line in emulator.stdout if (found := re.search(r"127\.0\.0\.1:(\d+)", line)))
        login = "database=Sales;user id=sa;password=Secret-1;encrypt=false"
        os.environ["SSBROKER_CONNECTION"] = f"server=tcp:127.0.0.1,{port};{login}"
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            yield
    finally:
        emulator.terminate()


def main() -> None:
    (HERE / "options.txt").write_text("\n".join(options([])) + "\n")
    with server():
        write_state_and_rows()
        write_snapshot()
    with server():
        check_commands()


if __name__ == "__main__":
    main()
