"""Follows the manual with launched programs: the handler in Rust, a poison message and a requeued one."""

import json
import os
import re
from pathlib import Path

from conftest import DOCS, Desk, blocks_under, until

SAMPLE = Path(os.environ["SSBROKER"]).parent / "examples/activated_worker"
SEND = "ssbroker send //shop/sales //shop/invoices"


def create_queue(desk):
    """Returns the page's reader in Python."""
    desk.start_emulator()
    connection = desk.environment["SSBROKER_CONNECTION"]
    for old, new in [("User ID", "UID"), ("Password", "PWD"), ("true", "yes")]:
        connection = connection.replace(old, new)
    desk.environment["SSBROKER_CONNECTION"] = connection

    objects, reader, *_ = blocks_under("activator/launching", "A queue that you already have")
    desk.run("ssbroker setup run -", objects)
    return reader


def start_rust_handler(desk, options="--kind worker"):
    create_queue(desk)
    script, commands = blocks_under("activator/launching", "Replace the reader by a Rust worker")
    # The sample is built already.
    commands = commands.split("cargo build\n")[1].replace("../target/debug/invoice-handler", str(SAMPLE))

    desk.write("handler.sql", script)
    return desk.start(commands.replace("--kind worker", options))


def wait_until_idle(desk):
    def application():
        return json.loads(desk.run("ssbroker activator status --json"))["apps"][0]

    until(lambda: application()["running"] == 0, lambda: str(application()))


def test_the_rust_handler_keeps_a_failed_message_and_runs_it_again(desk: Desk):
    activator = start_rust_handler(desk)
    # No span appears between the level and the text.
    activator.expect("INFO activated_worker::handler: handled invoice 42")

    # The outage also shows that the handler has the restricted login.
    desk.run(f"ssbroker setup run -; {SEND} 43", "REVOKE INSERT ON dbo.Invoices FROM billing")
    # Its attempts count once a process that has failed it has handled another message.
    # `send` fails if the error for that one is back before it exits.
    desk.expect(f"{SEND} 00 || true; ssbroker dlq list", "permission denied")
    desk.expect("ssbroker peek dbo.SalesQueue", "invoice numbers begin at 1")
    wait_until_idle(desk)

    desk.run("ssbroker setup run -; ssbroker dlq requeue --all --yes", "GRANT INSERT ON dbo.Invoices TO billing")
    activator.expect("handled invoice 43")


def test_the_rust_handler_does_not_start_without_the_dead_letter_table(desk: Desk):
    start_rust_handler(desk, "--kind launch --minimal").expect("the worker has failed", "05-dead-letters.sql")

    desk.expect("ssbroker activator status --history invoices", "exit 1")
    desk.expect("ssbroker activator kick invoices; ssbroker activator status || true", "exits-with-error", "dlq add")
    assert '"42"' in desk.run("ssbroker peek dbo.InvoiceQueue")


def test_a_poison_message_is_removed_and_later_requeued(desk: Desk):
    reader = create_queue(desk)
    desk.write("reader.py", reader.replace("print(", "assert text != 'poison'; print("))
    python = DOCS.parent / "target/languages/python/bin/python"
    desk.run(f"ssbroker init invoices --queue dbo.InvoiceQueue --kind launch -- {python} reader.py")
    desk.edit("activator.toml", "reenable =", 'backoff = { first = "100ms", max = "1s" }\n# reenable =')
    desk.run(f"ssbroker setup run setup.sql; {SEND} poison")
    activator = desk.start("ssbroker activator run")
    activator.expect("disabled by the server")
    desk.run(f"{SEND} good")
    for command in ["ssbroker doctor || true", "ssbroker activator status || true"]:
        desk.expect(command, "activator pause", "only a suspect", "dlq add")

    # `init` has installed the table, so the first step is left out.
    recipe = (DOCS / "operations/troubleshooting.md").read_text().split("## Removing a poison message")[1]
    _, pause, _, peek, history, *rest = re.findall(r"`((?:ssbroker|echo) [^`]*)`", recipe.split("\n## ")[0])
    desk.run(pause)
    wait_until_idle(desk)
    message = json.loads(desk.run(peek))
    assert "exit 1" in desk.run(history)
    desk.environment.update(CONVERSATION=message["conversation"], SEQUENCE=str(message["sequence"]))
    desk.run("\n".join(rest))
    activator.expect("handling good")

    desk.write("reader.py", reader)
    assert "--from" in desk.run("ssbroker dlq requeue 1 2>&1")
    assert "requeued-1" in desk.run("ssbroker jobs list")
    desk.run("ssbroker jobs cancel requeued-1; ssbroker dlq requeue 1 --from //shop/sales")
    activator.expect("handling poison")
