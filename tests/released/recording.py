"""What the `write.py` scripts of the releases share. Their first argument is the released program."""

import contextlib
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Iterable, Iterator
from pathlib import Path

PROGRAM = str(Path(sys.argv[1]).resolve())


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
    path = Path(__file__).with_name("options.txt")
    commands: dict[str, list[str]] = {}
    for line in [*path.read_text().splitlines(), *options([])]:
        if line.startswith("ssbroker"):
            known = commands.setdefault(line, [])
        if line not in known:
            known.append(line)
    path.write_text("".join(f"{line}\n" for lines in commands.values() for line in lines))


def write_state(written: Path) -> None:
    """Copies the folder `state` of the current directory, without its socket and lock file."""
    shutil.rmtree(written / "state", ignore_errors=True)
    shutil.copytree("state", written / "state", ignore=shutil.ignore_patterns("*.sock", "*lock"))


def write_findings(written: Path) -> None:
    findings = run("doctor", "--json", "--save", str(written / "snapshot.json"), status=1)
    (written / "findings.json").write_text(findings)


def check_commands(written: Path) -> None:
    """Fails unless commands.txt has the exit codes of this program."""
    shutil.copy(written / "objects.sql", ".")
    conversation = sql("""DECLARE @h uniqueidentifier;
        BEGIN DIALOG @h FROM SERVICE [//Web] TO SERVICE '//Invoices' WITH ENCRYPTION = OFF; SELECT @h AS handle;""").split()[1]
    for line in (written / "commands.txt").read_text().splitlines():
        if not line.startswith("#"):
            status, *arguments = line.replace("CONVERSATION", conversation).split()
            run(*arguments, status=int(status))


@contextlib.contextmanager
def server(scripts: Iterable[Path]) -> Iterator[None]:
    """Runs an emulator with these scripts, and changes to an empty directory."""
    os.environ["SSBROKER_EMULATOR_PASSWORD"] = "Secret-1"
    arguments = [PROGRAM, "emulator", "--listen", "127.0.0.1:0", "--database", "Sales"]
    emulator = subprocess.Popen([*arguments, *(f"--script={path}" for path in scripts)], stdout=subprocess.PIPE, text=True)
    try:
        port = next(found[1] for line in emulator.stdout if (found := re.search(r"127\.0\.0\.1:(\d+)", line)))
        login = "database=Sales;user id=sa;password=Secret-1;encrypt=false"
        os.environ["SSBROKER_CONNECTION"] = f"server=tcp:127.0.0.1,{port};{login}"
        with tempfile.TemporaryDirectory() as folder, contextlib.chdir(folder):
            yield
    finally:
        emulator.terminate()
