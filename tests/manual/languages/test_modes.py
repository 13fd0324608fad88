"""A generated handler gets the same body, and its result means the same, in feed mode and over HTTP."""

import json
import struct
from dataclasses import dataclass

import pymssql
import pytest
from conftest import PASSWORD, Desk, until

DONE, FAILED, POSTPONED = "done without a reply", "failed", "postponed"
NOT_TEXT, REJECTED = "dead: the body is not text", "dead: no such user"
DEAD_LETTERS = {"the body is not text": NOT_TEXT, "no such user": REJECTED}
NUMBERS = '{"z":9007199254740993,"a":12345678901234567.89,"a":1.10}'


def utf16(text: str) -> bytes:
    return text.encode("utf-16le")


def envelope(content_type: str, body: bytes) -> bytes:
    """As docs/reference/message-text.md describes it."""
    name, value = b"content-type", content_type.encode()
    header = struct.pack("<H", len(name)) + name + struct.pack("<I", len(value)) + value
    return b"\x89SSBE\r\n\x1a\x01\x00" + struct.pack("<HIQ", 1, len(header), len(body)) + header + body


@dataclass
class Row:
    """A message and its outcome. A reply is given as its text in brackets, or as its bytes.

    Without code, the handler replies with the text that it got. A row with code is only for the languages that have some.
    """

    body: bytes | str
    outcome: str | bytes
    python: str | None = None
    node: str | None = None
    csharp: str | None = None

    def applies_to(self, language: str) -> bool:
        return isinstance(self.body, bytes) or getattr(self, language) is not None


TABLE = [
    Row(b"", "[got ]"),
    Row(utf16("Köln 😀"), "[got Köln 😀]"),
    Row("Köln".encode(), "[got Köln]"),
    Row(b"plain varchar", "[got plain varchar]"),
    Row(utf16("\ufeff你好"), "[got 你好]"),
    Row(utf16("a\ufffd"), "[got a\ufffd]"),
    Row(utf16("8=FIX\x01\u2028 "), "[got 8=FIX\x01\u2028 ]"),
    Row(utf16(NUMBERS), f"[got {NUMBERS}]"),
    Row('{"name":"Müller"}'.encode("cp1252"), NOT_TEXT),
    # These bytes are valid UTF-8, with another text.
    Row(struct.pack(">i", 42), NOT_TEXT),
    Row(utf16("你好"), NOT_TEXT),
    Row(envelope("text/plain", utf16("你好")), NOT_TEXT),
    Row(envelope("application/x-protobuf", b"\x08\x01\x10\x00\x00\x00"), NOT_TEXT),
    Row(envelope("text/plain", b""), "[got ]"),
    Row(envelope("application/yaml", "city: Köln".encode()), "[got city: Köln]"),
    Row(envelope("application/yaml; charset=utf-16", utf16("city: Köln")), "[got city: Köln]"),
    Row(envelope("application/octet-stream", b"plain"), "[got plain]"),
    Row(envelope("text/plain; charset=iso-8859-2", "Łódź".encode("iso-8859-2")), "got Łódź".encode("iso-8859-2")),
    Row(envelope("text/plain; charset=utf-16", utf16("田中")), "[got 田中]"),
    Row("nothing", DONE, "None", "undefined", "null"),
    Row("empty text", "[]", "''", "''", '""'),
    Row("error", FAILED, "ConnectionError('down')", "new Error('down')", 'new IOException("down")'),
    Row("class of an error", FAILED, python="ConnectionError"),
    Row("rejection", REJECTED, "Reject('no such user')", "new Reject('no such user')", 'new Reject("no such user")'),
    Row("delay", POSTPONED, "Postpone(3600)", "new Postpone(3600)", "new Postpone(TimeSpan.FromHours(1))"),
    Row(
        "awaited error",
        FAILED,
        "asyncio.sleep(0, OSError())",
        "Promise.reject(new Error('down')).catch((error) => error)",
        "Task.FromResult(new IOException())",
    ),
    Row("generator's error", FAILED, "generator(OSError())", "(function* () { yield 'a'; return new Error(); })()"),
    Row("generator's text", "[ab]", "generator('b')", "(function* () { yield 'a'; return 'b'; })()", 'new[] { "a", "b" }'),
    Row("exit", FAILED, python="sys.exit(0)"),
    Row("async exit", FAILED, python="later(sys.exit)"),
    Row("exit in a task", FAILED, python="later(lambda: asyncio.ensure_future(later(sys.exit)))"),
    Row("cancelled", FAILED, python="later(lambda: asyncio.current_task().cancel() and asyncio.sleep(1))"),
    Row("async after an exit", "[on]", python="asyncio.sleep(0.01, 'on')"),
    Row("json", "[[9007199254740991]]", "[2**53 - 1]", "[2 ** 53 - 1]"),
    Row(
        "exact values",
        '[["1.10", "00000000-0000-0000-0000-000000000005", "2026-01-31", "09:00:00+00:00"]]',
        "[Decimal('1.10'), UUID(int=5), dt.date(2026, 1, 31), dt.time(9, tzinfo=dt.timezone.utc)]",
    ),
    Row("no JSON", FAILED, "{'order': object()}", "() => 7", "new object()"),
    Row("Python's bytes", FAILED, python="b'{}'"),
    Row("bytes of a text", "[Köln]", node="Buffer.from('Köln')"),
    Row("other bytes", b"\xff\xfe\xfd", node="new Uint8Array([255, 254, 253])"),
    Row("half an emoji", "[a\ufffd]", node="'a😀'.slice(0, 2)"),
    Row("tolerated error", '[["sent",{}]]', node="['sent', new Error('no such address')]"),
]

PYTHON_HELPERS = """import asyncio, datetime as dt, inspect, sys
from decimal import Decimal
from uuid import UUID

def generator(result):
    yield "a"
    return result

async def later(work):
    result = work()
    return await result if inspect.isawaitable(result) else result

def handle("""

# The file of each mode, the generated result of `handle`, and the code for one row and for all others.
LANGUAGES = {
    "python": (
        ("mail-handler.py", "web-receiver.py"),
        "return text.upper()",
        "if text == {body}: return {code}\n    ",
        "return 'got ' + text",
    ),
    "node": (
        ("mail-handler.mjs", "web-receiver.mjs"),
        "return text.toUpperCase();",
        "if (text === {body}) return {code};\n",
        "return `got ${text}`;",
    ),
    "csharp": (
        ("mail-handler/Handler.cs", "web-receiver/Receiver.cs"),
        "return text.ToUpperInvariant();",
        "if (text == {body}) return {code};\n",
        'return "got " + text;',
    ),
}


def start_programs(desk: Desk, language: str, rows: list[Row]) -> None:
    """Starts an activator with the feed `mail`, and with the receiver of `web`."""
    url = f"http://127.0.0.1:{desk.reserve_port()}/"
    desk.run(f"ssbroker init mail --jobs --reply --language {language}")
    desk.run(f"ssbroker init web --jobs --reply --language {language} --url {url} --add")
    desk.run("ssbroker setup run setup.sql; ssbroker setup run web-setup.sql")
    desk.edit("activator.toml", "max = 16", "max = 2")

    files, generated, branch, otherwise = LANGUAGES[language]
    coded = [row for row in rows if isinstance(row.body, str)]
    branches = "".join(branch.format(body=json.dumps(row.body), code=getattr(row, language)) for row in coded)
    for file in files:
        desk.edit(file, generated, branches + otherwise)
        if language == "python":
            desk.edit(file, "def handle(", PYTHON_HELPERS)
        if language == "csharp":
            desk.edit(file, "Task<string?> Handle(", "Task<object?> Handle(")
            project = file.split("/")[0]
            desk.run(f"dotnet build {project} --output {project}/bin --disable-build-servers")

    receiver = {"python": f"python3 {files[1]}", "node": f"node {files[1]}"}.get(language)
    receiver = receiver or "dotnet web-receiver/bin/Receiver.dll"
    desk.start(f"{receiver} {url} web-webhook.secret").expect("listening")
    desk.start("ssbroker activator run")


def send(cursor: pymssql.Cursor, queue: str, row: Row) -> str:
    """Sends as a trigger would, with a plain SEND. Returns the id of the new conversation."""
    body = utf16(row.body) if isinstance(row.body, str) else row.body
    cursor.execute(
        f"""DECLARE @dialog uniqueidentifier;
        BEGIN DIALOG @dialog FROM SERVICE [//{queue}/client] TO SERVICE '//{queue}/service' WITH ENCRYPTION = OFF;
        SEND ON CONVERSATION @dialog (0x{body.hex()});
        SELECT CAST(conversation_id AS nvarchar(36)) FROM sys.conversation_endpoints WHERE conversation_handle = @dialog"""
    )
    return cursor.fetchone()[0]


def reply_outcome(body: bytes | None) -> str | bytes:
    """A reply has the encoding of its message. Each expected text in UTF-16 has an ASCII character, and so a zero."""
    body = body or b""
    try:
        return "[{}]".format(body.decode("utf-16le" if b"\0" in body else "utf-8").removeprefix("\ufeff"))
    except UnicodeDecodeError:
        return body


def outcomes(cursor: pymssql.Cursor, queue: str) -> dict[str, str | bytes]:
    """Returns the outcome of each conversation that has one."""

    def rows(columns: str, table: str, condition: str = "1 = 1") -> list[tuple]:
        cursor.execute(
            f"""SELECT CAST(e.conversation_id AS nvarchar(36)), {columns} FROM {table} AS t
            JOIN sys.conversation_endpoints AS e ON e.conversation_handle = t.conversation_handle WHERE {condition}"""
        )
        return cursor.fetchall()

    # A reply commits with its finished job, so it is read after it.
    found: dict[str, str | bytes] = {dialog: DONE for dialog, _ in rows("0", "ssbroker.finished_jobs")}
    for dialog, body in rows("t.message_body", f"dbo.{queue}_replies", "t.message_type_name = N'DEFAULT'"):
        found[dialog] = reply_outcome(body)
    for dialog, minutes in rows("DATEDIFF(minute, t.stored, t.due)", "ssbroker.work_items", "t.last_reason IS NOT NULL"):
        found[dialog] = POSTPONED if minutes > 50 else FAILED
    for dialog, reason in rows("t.reason", "ssbroker.dead_letters"):
        found[dialog] = next((outcome for end, outcome in DEAD_LETTERS.items() if reason.endswith(end)), reason)
    return found


@pytest.mark.parametrize("language", LANGUAGES)
def test_each_row_has_its_outcome_in_both_modes(desk: Desk, language: str) -> None:
    port = desk.start_emulator()
    rows = [row for row in TABLE if row.applies_to(language)]
    start_programs(desk, language, rows)
    connection = desk.cleanup.enter_context(pymssql.connect("127.0.0.1", "sa", PASSWORD, "Shop", port=port, autocommit=True))
    cursor = connection.cursor()

    def check(queue: str) -> list[tuple]:
        dialogs = [send(cursor, queue, row) for row in rows]
        found: dict[str, str | bytes] = {}

        def has_all() -> bool:
            found.update(outcomes(cursor, queue))
            return found.keys() >= set(dialogs)

        until(has_all, lambda: f"{queue}: {[row.body for row, it in zip(rows, dialogs, strict=True) if it not in found]}")
        return [(queue, row.body, found[it]) for row, it in zip(rows, dialogs, strict=True) if found[it] != row.outcome]

    assert check("mail") + check("web") == []
