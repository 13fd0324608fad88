"""Shared part of the Python smoke scripts: arguments, steps, results.

Each smoke_*.py defines a class with the methods of `Client` below and calls
main(ThatClass).  Output: one JSON line a step, then 'N passed, N failed,
N skipped'.  Exit code 1 when a step failed.
"""

import argparse
import contextlib
import faulthandler
import json
import os
import statistics
import sys
import threading
import time
import uuid

TEXT = "Grüße, 世界 😀 'quoted' \"x\""
BLOB = bytes(range(256)) * 40  # 10,240 bytes: more than 8,000
GUID = uuid.UUID("6f9619ff-8b86-d011-b42d-00c04fc964ff")
NUMBER = -123456789
STEPS = [
    "connect",
    "select1",
    "params",
    "nulls",
    "txn_sql",
    "txn_api",
    "error",
    "error_object",
    "multi",
    "cancel",
    "pool",
    "broker",
    "broker_rollback",
]


class Skip(Exception):
    """A step this client cannot do."""


class Client:
    name = "?"
    error_numbers = True  # does the client report the server's error number?
    extra = ()  # names of further steps, methods step_NAME(conn) of the class

    def __init__(self, a):
        self.a = a

    def connect(self, timeout=0):
        raise NotImplementedError

    def close(self, conn):
        conn.close()

    def rows(self, conn, sql, params=()):
        """All rows of the last result set that has columns."""
        cur = conn.cursor()
        cur.execute(sql, tuple(params)) if params else cur.execute(sql)
        out = []
        while True:
            if cur.description:
                out = [tuple(r) for r in cur.fetchall()]
            if not cur.nextset():
                break
        cur.close()
        return out

    def run(self, conn, sql, params=()):
        self.rows(conn, sql, params)

    def results(self, conn, sql):
        """All result sets of one batch."""
        cur = conn.cursor()
        cur.execute(sql)
        out = []
        while True:
            if cur.description:
                out.append([tuple(r) for r in cur.fetchall()])
            if not cur.nextset():
                break
        cur.close()
        return out

    def mark(self, i):
        """Placeholder of parameter number i (0 based)."""
        return "?"

    def binary(self, b):
        return b

    def roundtrip(self, conn, values):
        sql = "SELECT {} AS i, {} AS s, {} AS b, {} AS g".format(*map(self.mark, range(4)))
        return self.rows(conn, sql, values)[0]

    def set_autocommit(self, conn, on):
        raise Skip("no transaction interface")

    def commit(self, conn):
        conn.commit()

    def rollback(self, conn):
        conn.rollback()

    def error(self, exc):
        """(number, message) of the server error behind a driver exception."""
        raise NotImplementedError

    def cancel(self, conn, delay):
        """Start WAITFOR DELAY of 20 s and cancel it after `delay` s.  Returns a note."""
        raise Skip("no way to cancel")

    def pool(self):
        raise Skip("no pool")


def same_guid(x):
    return x if isinstance(x, uuid.UUID) else uuid.UUID(str(x))


def in_background(delay, fn):
    t = threading.Timer(delay, fn)
    t.daemon = True
    t.start()
    return t


def arguments():
    p = argparse.ArgumentParser()
    p.add_argument("--host", default="127.0.0.1")
    p.add_argument("--port", type=int, required=True)
    p.add_argument("--user", default="sa")
    p.add_argument("--password", default=os.environ.get("SMOKE_PASSWORD", ""))
    p.add_argument("--database", default="master")
    p.add_argument(
        "--tls",
        choices=("default", "off", "on", "strict"),
        default="default",
        help="what the client is told; default = nothing said",
    )
    p.add_argument("--trust", action="store_true", help="accept any server certificate")
    p.add_argument("--ca", help="PEM file with the server's certificate or its issuer")
    p.add_argument("--from-service")
    p.add_argument("--to-service")
    p.add_argument("--contract", default="DEFAULT")
    p.add_argument("--message-type", default="DEFAULT")
    p.add_argument("--queue", help="queue of --to-service, as it stands in SQL: [dbo].[q]")
    p.add_argument("--reply-queue", help="queue of --from-service; drained at the end when given")
    p.add_argument("--only", help="comma separated steps")
    p.add_argument("--skip", default="", help="comma separated steps")
    p.add_argument(
        "--bench", type=int, default=0, metavar="N", help="only time N round trips of SELECT 1 after N/10 to warm up"
    )
    p.add_argument("--driver", help="smoke_pyodbc.py: freetds (default) or microsoft")
    return p.parse_args()


def main(cls):
    a = arguments()
    c = cls(a)
    if a.bench:
        return bench(c, a)
    only = a.only.split(",") if a.only else None
    skip = set(a.skip.split(","))
    count = {"ok": 0, "failed": 0, "skipped": 0}
    state = {}

    def conn():
        if state.get("conn") is None:
            state["conn"] = c.connect()
        return state["conn"]

    def drop():
        k, state["conn"] = state.get("conn"), None
        if k is not None:
            with contextlib.suppress(Exception):
                c.close(k)

    for step in [*STEPS, *c.extra]:
        if (only and step not in only) or step in skip:
            continue
        t0 = time.time()
        faulthandler.dump_traceback_later(60, exit=True)  # a hanging step ends in failure
        try:
            if step in c.extra:
                note = getattr(c, "step_" + step)(conn)
            else:
                note = globals()["step_" + step](c, conn, a)
            res = "ok"
        except Skip as e:
            res, note = "skipped", str(e)
        except Exception as e:  # noqa: BLE001 (any error fails the step)
            res, note = "failed", f"{type(e).__name__}: {str(e)[:500]}"
            drop()
        count[res] += 1
        print(
            json.dumps(
                {
                    "client": c.name,
                    "step": step,
                    "result": res,
                    "ms": round((time.time() - t0) * 1000, 1),
                    "note": note,
                },
                ensure_ascii=False,
                default=str,
            ),
            flush=True,
        )
        if step == "connect" and res == "failed":
            break
    faulthandler.cancel_dump_traceback_later()
    drop()
    print(f"{count['ok']} passed, {count['failed']} failed, {count['skipped']} skipped", flush=True)
    sys.stdout.flush()
    os._exit(1 if count["failed"] else 0)  # no driver clean-up can hang this


def check(cond, what):
    if not cond:
        raise AssertionError(what)


def step_connect(c, conn, a):
    conn()


def step_select1(c, conn, a):
    r = c.rows(conn(), "SELECT 1")
    check(r == [(1,)], f"got {r!r}")


def step_params(c, conn, a):
    i, s, b, g = c.roundtrip(conn(), [NUMBER, TEXT, c.binary(BLOB), GUID])
    check(int(i) == NUMBER, f"int: {i!r}")
    check(s == TEXT, f"nvarchar: {s!r}")
    check(bytes(b) == BLOB, f"varbinary(max): {len(b)} bytes")
    check(same_guid(g) == GUID, f"uniqueidentifier: {g!r}")


def step_nulls(c, conn, a):
    i, s, b, g = c.roundtrip(conn(), [0, "", c.binary(b""), None])
    check(int(i) == 0 and s == "" and bytes(b) == b"" and g is None, f"got {(i, s, b, g)!r}")


def trancount(c, k):
    return int(c.rows(k, "SELECT @@TRANCOUNT")[0][0])


def step_txn_sql(c, conn, a):
    k = conn()
    seen = []
    for end in ("COMMIT TRANSACTION", "ROLLBACK TRANSACTION"):
        c.run(k, "BEGIN TRANSACTION")
        seen.append(trancount(c, k))
        c.run(k, end)
        seen.append(trancount(c, k))
    check(seen == [1, 0, 1, 0], f"@@TRANCOUNT after each: {seen!r}")


def step_txn_api(c, conn, a):
    k = conn()
    c.set_autocommit(k, False)
    try:
        n1 = trancount(c, k)
        c.commit(k)
        n2 = trancount(c, k)
        c.rollback(k)
    finally:
        c.set_autocommit(k, True)
    n3 = trancount(c, k)
    check(n3 == 0, f"@@TRANCOUNT {n3} after autocommit is on again")
    return f"@@TRANCOUNT inside: {n1}, {n2}"


def expect_error(c, k, sql, number, text):
    try:
        c.run(k, sql)
    except Exception as e:  # noqa: BLE001 (each driver has its own exception types)
        n, m = c.error(e)
        check(text in m, f"surfaced as {n!r} {m!r}")
        if not c.error_numbers:
            return f"{type(e).__name__}: this client shows no error number"
        check(n == number, f"surfaced as {n!r} {m!r}")
        return f"{type(e).__name__}: {n}"
    raise AssertionError("no error was raised")


def step_error(c, conn, a):
    k = conn()
    note = expect_error(c, k, "THROW 51234, N'smoke error text', 1", 51234, "smoke error text")
    check(c.rows(k, "SELECT 1") == [(1,)], "the connection is unusable after an error")
    return note


def step_error_object(c, conn, a):
    return expect_error(c, conn(), "SELECT * FROM dbo.no_such_table_smoke", 208, "no_such_table_smoke")


def step_multi(c, conn, a):
    r = c.results(conn(), "SELECT 1; SELECT 2")
    check(r == [[(1,)], [(2,)]], f"got {r!r}")


def step_cancel(c, conn, a):
    k = conn()
    t0 = time.time()
    note = c.cancel(k, 0.5)
    took = time.time() - t0
    check(took < 6, f"took {took:.1f} s")
    if note != "reconnect":
        check(c.rows(k, "SELECT 1") == [(1,)], "the connection is unusable after the cancel")
    else:
        k2 = c.connect()
        check(c.rows(k2, "SELECT 1") == [(1,)], "no new connection")
        c.close(k2)
    return note


def step_pool(c, conn, a):
    return c.pool()


def need_broker(a):
    if not (a.from_service and a.to_service and a.queue):
        raise Skip("no services named")


def send(c, k, a, body):
    sql = (
        "DECLARE @h uniqueidentifier;\n"
        "BEGIN DIALOG CONVERSATION @h FROM SERVICE [{}] TO SERVICE N'{}' ON CONTRACT [{}] "
        "WITH ENCRYPTION = OFF;\n"
        "SEND ON CONVERSATION @h MESSAGE TYPE [{}] ({});\n"
        "SELECT @h AS handle;"
    ).format(a.from_service, a.to_service.replace("'", "''"), a.contract, a.message_type, c.mark(0))
    return same_guid(c.rows(k, sql, [c.binary(body)])[0][0])


def receive(c, k, queue, ms):
    sql = f"WAITFOR (RECEIVE TOP (1) conversation_handle, message_type_name, message_body FROM {queue}), TIMEOUT {ms}"
    return c.rows(k, sql)


def step_broker(c, conn, a):
    need_broker(a)
    k = conn()
    body = (f"smoke {c.name} {uuid.uuid4()}").encode("utf-16-le")
    c.run(k, "BEGIN TRANSACTION")
    h = send(c, k, a, body)
    c.run(k, "COMMIT TRANSACTION")
    r = receive(c, k, a.queue, 5000)
    check(len(r) == 1, f"received {len(r)} rows")
    th, mt, mb = r[0]
    check(mt == a.message_type, f"message type {mt!r}")
    check(bytes(mb) == body, f"body {mb!r}")
    c.run(k, f"END CONVERSATION {c.mark(0)}", [same_guid(th)])
    c.run(k, f"END CONVERSATION {c.mark(0)}", [h])
    if a.reply_queue:
        receive(c, k, a.reply_queue, 500)
    return f"handle {h}"


def step_broker_rollback(c, conn, a):
    need_broker(a)
    k = conn()
    c.run(k, "BEGIN TRANSACTION")
    send(c, k, a, b"must not arrive")
    c.run(k, "ROLLBACK TRANSACTION")
    r = receive(c, k, a.queue, 300)
    check(r == [], f"a rolled back message arrived: {r!r}")


def bench(c, a):
    k = c.connect()
    one = lambda: c.rows(k, "SELECT 1")
    for _ in range(max(1, a.bench // 10)):
        one()
    times = []
    t0 = time.perf_counter()
    for _ in range(a.bench):
        t = time.perf_counter()
        one()
        times.append(time.perf_counter() - t)
    total = time.perf_counter() - t0
    times.sort()
    print(
        json.dumps(
            {
                "client": c.name,
                "n": a.bench,
                "per_s": round(a.bench / total),
                "p50_us": round(statistics.median(times) * 1e6, 1),
                "p99_us": round(times[int(len(times) * 0.99)] * 1e6, 1),
            }
        ),
        flush=True,
    )
    os._exit(0)
