#!/usr/bin/env python3
"""A feed-mode handler that keeps a copy of a watched table in SQLite.

usage: keep_copy.py DATABASE_FILE KEY_COLUMN[:COLLATION]...

Give a text column its collation, such as email:Latin1_General_CI_AS, so that the copy compares keys as the table does.
For a datetimeoffset or varbinary column, give that type instead.

Each row is stored as JSON, so the copy needs no migration when the table gets one.
"""

import base64
import json
import re
import sqlite3
import sys
import unicodedata
from datetime import datetime
from pathlib import Path
from typing import Any

# `versions` has the `seq` of each key's last event, also for deleted rows. Its key RELOAD stands for the last `t`.
TABLES = """
    CREATE TABLE IF NOT EXISTS rows (key TEXT PRIMARY KEY, row TEXT NOT NULL);
    CREATE TABLE IF NOT EXISTS versions (key TEXT PRIMARY KEY, seq INTEGER NOT NULL);
"""
RELOAD = "t"
COLLATION = re.compile(r"\w+_(c[is]_a[is]|bin2?)(_\w+)?")


def comparable(value: str, comparison: str) -> str:
    """One spelling for all values that SQL Server treats as equal. It ignores the rules of single languages."""
    if comparison == "varbinary":
        return base64.b64decode(value).rstrip(b"\0").hex()
    if comparison == "datetimeoffset":
        seconds, fraction, offset = re.split(r"(?<=:\d\d)(\.\d+|)(?=Z|[+-])", value)
        moment = datetime.fromisoformat(seconds + offset.replace("Z", "+00:00"))
        return f"{moment.timestamp():.0f}{fraction.rstrip('.0')}"
    flags = comparison.split("_")
    value = value.rstrip(" ")
    if "ai" in flags:
        value = "".join(part for part in unicodedata.normalize("NFD", value) if not unicodedata.combining(part))
    return value.lower() if "ci" in flags else value


def key_part(row: dict[str, Any], column: str) -> object:
    if column in row or ":" not in column:
        return row[column]
    name, comparison = column.rsplit(":", 1)
    comparison = comparison.lower()
    if comparison not in ("varbinary", "datetimeoffset") and not COLLATION.fullmatch(comparison):
        raise ValueError(f"{column} does not end with a collation, varbinary or datetimeoffset")
    return comparable(row[name], comparison)


def is_outdated(copy: sqlite3.Connection, key: str, seq: int) -> bool:
    return copy.execute("SELECT 1 FROM versions WHERE key = ? AND seq >= ?", [key, seq]).fetchone() is not None


def apply(copy: sqlite3.Connection, event: dict[str, Any], key_columns: list[str]) -> None:
    """An event can arrive twice after a crash, and late after a retry or a requeue. Neither harms the copy."""
    seq = event["source"]["seq"]
    if is_outdated(copy, RELOAD, seq):
        return
    if event["op"] == "t":
        key = RELOAD
        copy.execute("DELETE FROM versions WHERE seq < ?", [seq])
        copy.execute("DELETE FROM rows WHERE key NOT IN (SELECT key FROM versions)")
    else:
        row = event["after"] or event["before"]
        key = json.dumps([key_part(row, column) for column in key_columns])
        if is_outdated(copy, key, seq):
            return
        if event["op"] == "d":
            copy.execute("DELETE FROM rows WHERE key = ?", [key])
        else:
            copy.execute("REPLACE INTO rows VALUES (?, ?)", [key, json.dumps(row)])
    copy.execute("REPLACE INTO versions VALUES (?, ?)", [key, seq])


def text_of(body: dict[str, str]) -> str:
    """A large event arrives as a file."""
    return body["text"] if "text" in body else Path(body["file"]).read_bytes().decode("utf-16-le")


def main() -> None:
    copy = sqlite3.connect(sys.argv[1], timeout=60)
    copy.executescript(TABLES)
    lines = iter(sys.stdin.buffer)
    next(lines)  # the activator's greeting
    for line in lines:
        message = json.loads(line)
        with copy:
            copy.execute("BEGIN IMMEDIATE")  # No other process writes between the comparison and the change.
            apply(copy, json.loads(text_of(message["body"])), sys.argv[2:])
        print(json.dumps({"id": message["id"], "done": True}), flush=True)


if __name__ == "__main__":
    main()
