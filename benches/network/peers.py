"""The work of `own.rs` with a Python driver alone. `statements.json` has the T-SQL, which tedious.js uses too.

    peers.py mssql-python CONNECTION WORK plain|batched|each CONNECTIONS SECONDS

Prints messages per second. The plain way has a request for each SEND, END and INSERT. Batched by hand, a request
carries as many as there are at that moment. `each` gives every message a transaction of its own, and commits it in
the request that receives the next. In the work `deferred`, that request has the INSERT too.
"""

import importlib
import json
import sys
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from string import Template
from typing import Any

STATEMENTS: dict[str, str] = json.loads(Path(__file__).with_name("statements.json").read_text(encoding="utf-8"))
BODY = "0x" + "07" * 100
CALLERS = {"send": 256, "request": 64}


def sql(name: str, **values: object) -> str:
    return Template(STATEMENTS[name]).substitute(body=BODY, **values)


class Client:
    """One connection. Each step does some work and returns the number of its messages."""

    def __init__(self, connection: str, work: str, style: str, connections: int) -> None:
        to = dict(part.split("=", 1) for part in connection.split(";"))
        text = (
            f"Server={to['server']};UID={to['user id']};PWD={{{to['password']}}};Database={to['database']};"
            "Encrypt=no;TrustServerCertificate=yes;"
        )
        self.connection = importlib.import_module("mssql_python").connect(text, autocommit=True)
        self.cursor = self.connection.cursor()
        self.run("SET NOCOUNT ON;")
        self.work, self.style, self.is_batched = work, style, style == "batched"
        self.callers = max(1, CALLERS.get(work, 0) // connections)
        self.handle = self.run(sql("begin"))[0][0]
        self.group = uuid.uuid4()
        self.deferred = ""

    def run(self, text: str) -> list[Any]:
        self.cursor.execute(text)
        rows = []
        while True:
            if self.cursor.description:
                rows = self.cursor.fetchall()
            if not self.cursor.nextset():
                return rows

    def commit_after(self, statements: list[str]) -> None:
        if self.is_batched:
            self.run(" ".join([*statements, "COMMIT;"]))
            return
        for statement in [*statements, "COMMIT;"]:
            self.run(statement)

    def send(self) -> int:
        send = sql("send", handle=self.handle)
        if self.is_batched:
            self.commit_after(["BEGIN TRANSACTION;", *[send] * self.callers])
            return self.callers
        self.run(send)
        return 1

    def request(self) -> int:
        if not self.is_batched:
            handle = self.run(sql("ask"))[0][0]
            self.run(sql("await", handle=handle))
            self.run(sql("end", handle=handle))
            return 1
        self.run(sql("askMany", count=self.callers, group=self.group))
        left = self.callers
        while left > 0:
            replies = [handle for handle, body in self.run(sql("awaitMany", group=self.group)) if body]
            self.commit_after([sql("end", handle=handle) for handle in replies])
            left -= len(replies)
        return self.callers

    def consume(self) -> int:
        most = 100 if self.work == "shared-insert" else 1000
        rows = self.run(sql("receiveMany" if self.is_batched else "receive", most=most))
        name = {"reply": "send", "end": "end", "shared-insert": "insert"}.get(self.work)
        self.commit_after([sql(name, handle=handle) for handle, _ in rows] if name else [])
        return len(rows)

    def consume_one(self) -> int:
        rows = self.run(self.deferred + sql("receiveNext"))
        self.deferred = sql("insert") if rows and self.work == "deferred" else ""
        if rows and self.work in ("insert", "insert-job"):
            self.run(sql("insert"))
        elif rows and self.work == "call-job":
            time.sleep(0.05)
        return len(rows)

    def work_until(self, deadline: float) -> int:
        consume = self.consume_one if self.style == "each" else self.consume
        step = {"send": self.send, "request": self.request}.get(self.work, consume)
        done = 0
        while time.perf_counter() < deadline and (count := step()):
            done += count
        return done


def main() -> None:
    _driver, connection, work, style, connections, seconds = sys.argv[1:]
    clients = [Client(connection, work, style, int(connections)) for _ in range(int(connections))]
    begun = time.perf_counter()
    with ThreadPoolExecutor(len(clients)) as threads:
        done = sum(threads.map(lambda client: client.work_until(begun + float(seconds)), clients))
    print(done / (time.perf_counter() - begun))


if __name__ == "__main__":
    main()
