"""Runs each recipe of docs/recipes.md. The activator logs in as ea, and the application and its handlers as shop."""

import json
import runpy
import time
from collections import Counter
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Event, Thread
from typing import Any

import pymssql
import pytest
from conftest import DEADLINE_SECONDS, PASSWORD, Desk, blocks_under, until

Job = dict[str, Any]
SECRETS = {"/jobs": "webhook.secret", "/audit": "audit-webhook.secret", "/search": "search-webhook.secret"}
SEND = "EXEC ssbroker.send @queue = N'mail', @text = @job"


def recipe(heading: str) -> list[str]:
    return blocks_under("recipes", heading)


class Shop:
    """An application whose handler is `handle`. `done` has the path and the body of each job that has succeeded."""

    def __init__(self, desk: Desk) -> None:
        self.desk = desk
        self.port = desk.start_emulator()
        self.handle: Callable[[Job], object] = lambda _: None
        self.done: list[tuple[str, Job]] = []
        self.url = self.serve()

        self.as_owner("".join(f"CREATE LOGIN {name} WITH PASSWORD = '{PASSWORD}';" for name in ["ea", "shop"]))
        desk.run(f"ssbroker init mail --jobs --language python --url {self.url}/jobs --login ea")
        desk.run("ssbroker setup run setup.sql")
        self.as_owner("CREATE USER shop FOR LOGIN shop")
        self.as_owner("ALTER ROLE ssbroker_sender ADD MEMBER shop; GRANT RECEIVE ON dbo.mail_replies TO shop")
        self.runtime = runpy.run_path(str(desk.folder / "ssbroker_runtime.py"))

    def serve(self) -> str:
        shop = self

        class Route(BaseHTTPRequestHandler):
            def do_POST(self) -> None:
                def handle(_: str, text: str) -> None:
                    shop.handle(json.loads(text))
                    shop.done.append((self.path, json.loads(text)))

                body = self.rfile.read(int(self.headers["content-length"]))
                secret = (shop.desk.folder / SECRETS[self.path]).read_text()
                text, status, headers = shop.runtime["answer_request"](handle, self.headers, body, secret)
                self.send_response(status)
                for name, value in headers.items():
                    self.send_header(name, value)
                self.end_headers()
                self.wfile.write(text)

        ThreadingHTTPServer.request_queue_size = 256
        server = self.desk.cleanup.enter_context(ThreadingHTTPServer(("127.0.0.1", 0), Route))
        Thread(target=server.serve_forever, daemon=True).start()
        self.desk.cleanup.callback(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}"

    def start_activator(self) -> None:
        connection = self.desk.environment["SSBROKER_CONNECTION"].replace("User ID=sa", "User ID=ea")
        self.desk.start(f"SSBROKER_CONNECTION='{connection}' ssbroker activator run")

    def as_owner(self, script: str) -> None:
        self.desk.run("ssbroker setup run -", script)

    def create(self, script: str, name: str) -> None:
        self.as_owner(f"{script}\nGO\nGRANT SELECT, INSERT, UPDATE, DELETE ON {name} TO shop")

    @contextmanager
    def session(self) -> Iterator[Callable[..., list[Any]]]:
        """Yields a function that runs a batch with its parameters, and returns its rows."""
        with pymssql.connect("127.0.0.1", "shop", PASSWORD, "Shop", port=self.port, autocommit=True) as connection:

            def run(sql: str, **values: int | str | Job) -> list[Any]:
                declarations = "".join(
                    f"DECLARE @{name} {'int' if isinstance(value, int) else 'nvarchar(255)'} = %s;"
                    for name, value in values.items()
                )
                parameters = tuple(json.dumps(it) if isinstance(it, dict) else it for it in values.values())
                cursor = connection.cursor()
                cursor.execute(declarations + sql, parameters or None)
                return cursor.fetchall() if cursor.description else []

            yield run

    def sql(self, sql: str, **values: int | str | Job) -> list[Any]:
        with self.session() as run:
            return run(sql, **values)

    def wait_for(self, count: int) -> list[Job]:
        """Waits until so many jobs have succeeded and no other is left. Returns them."""
        until(lambda: len(self.done) >= count, lambda: str(self.done))
        until(lambda: not self.desk.run("ssbroker peek mail; ssbroker jobs list"), lambda: str(self.done))
        return [job for _, job in self.done]


@pytest.fixture
def shop(desk: Desk) -> Shop:
    return Shop(desk)


def test_an_urgent_job_overtakes_the_backlog(shop: Shop) -> None:
    objects, send = recipe("Urgent jobs")
    shop.as_owner(objects)
    with shop.session() as run:
        for number in range(100):
            run(SEND, job={"id": number})
        run(send, job={"id": "urgent"})

    shop.desk.edit("activator.toml", "max = 16", "max = 1")
    shop.start_activator()
    until(lambda: shop.done, lambda: "no job has run")
    assert shop.done[0][1] == {"id": "urgent"}


def test_concurrent_senders_add_a_unique_job_once(shop: Shop) -> None:
    table, add = recipe("A unique job")
    shop.create(table, "dbo.reports")

    def add_all(_: int) -> None:
        with shop.session() as run:
            for number in range(20):
                run(add, id=number, job={"id": number})

    with ThreadPoolExecutor(8) as senders:
        list(senders.map(add_all, range(8)))
    shop.start_activator()
    assert sorted(job["id"] for job in shop.wait_for(20)) == list(range(20))


def test_the_state_follows_a_job_through_a_dead_letter(shop: Shop) -> None:
    (table, add), (view,) = recipe("A unique job"), recipe("A job's state and result")
    shop.create(table, "dbo.reports")
    shop.create(view, "dbo.report_states")
    broken = {2}

    def handle(job: Job) -> None:
        if job["id"] in broken:
            raise shop.runtime["Reject"]("no data")
        shop.sql("UPDATE dbo.reports SET result = N'42' WHERE id = @id", id=job["id"])

    def expect(*states: tuple[str, str | None]) -> None:
        query = "SELECT state, result FROM dbo.report_states ORDER BY id"
        until(lambda: shop.sql(query) == list(states), lambda: str(shop.sql(query)))

    shop.handle = handle
    for number in [1, 2]:
        shop.sql(add, id=number, job={"id": number})
    expect(("pending", None), ("pending", None))
    shop.start_activator()
    expect(("finished", "42"), ("failed", None))

    broken.clear()
    dead = json.loads(shop.desk.run("ssbroker jobs list --state dead --json"))
    shop.desk.run(f"ssbroker jobs run {dead['id']}")
    expect(("finished", "42"), ("finished", "42"))


def test_the_final_job_runs_once_after_concurrent_and_repeated_parts(shop: Shop) -> None:
    table, finish_part = recipe("A job after several others")
    shop.create(recipe("A unique job")[0], "dbo.reports")
    shop.create(table, "dbo.parts")
    parts_left_at_the_end = []

    def handle(job: Job) -> None:
        if "part" in job:
            shop.sql(finish_part, id=1, part=job["part"])
        else:
            parts_left_at_the_end.append(shop.sql("SELECT part FROM dbo.parts"))

    shop.handle = handle
    with shop.session() as run:
        run("BEGIN TRANSACTION; INSERT INTO dbo.reports (id, job, parts_left) VALUES (1, N'{}', 20)")
        for part in range(20):
            run(f"INSERT INTO dbo.parts VALUES (1, @part); {SEND}; {SEND}", part=part, job={"part": part})
        run("COMMIT")
    shop.start_activator()
    shop.wait_for(41)
    assert parts_left_at_the_end == [[]]
    assert shop.sql("SELECT parts_left FROM dbo.reports") == [(0,)]


def test_the_jobs_of_a_key_never_overlap_and_hold_up_no_other_key(shop: Shop) -> None:
    (lock,) = recipe("One job at a time for a key")
    running: list[str] = []
    overlaps: list[str] = []
    postponed, other_key_has_run = Event(), Event()

    def handle(job: Job) -> None:
        key = job["key"]
        with shop.session() as run:
            run("BEGIN TRANSACTION")
            [(outcome,)] = run(lock, key=key)
            if outcome == -1:
                run("ROLLBACK")
                postponed.set()
                raise shop.runtime["Postpone"](seconds=0.1)
            assert outcome >= 0

            overlaps.extend(other for other in running if other == key)
            running.append(key)
            if key == "bob":
                other_key_has_run.set()
            assert postponed.wait(DEADLINE_SECONDS) and other_key_has_run.wait(DEADLINE_SECONDS)
            running.remove(key)
            run("COMMIT")

    shop.handle = handle
    for key in ["ann"] * 4 + ["bob"]:
        shop.sql(SEND, job={"key": key})
    shop.start_activator()
    assert Counter(job["key"] for job in shop.wait_for(5)) == {"ann": 4, "bob": 1}
    assert overlaps == []


def test_a_job_is_rejected_after_its_deadline(shop: Shop) -> None:
    (check,) = recipe("A deadline")
    shop.handle = lambda job: exec(check, {"time": time, "job": job, "Reject": shop.runtime["Reject"]})  # noqa: S102
    late, timely = {"deadline": time.time() - 1}, {"deadline": time.time() + 3600}
    for job in [late, timely]:
        shop.sql(SEND, job=job)

    shop.start_activator()
    shop.desk.expect("ssbroker jobs list --state dead", "the deadline has passed")
    assert shop.wait_for(1) == [timely]


def test_each_subscriber_gets_every_event(shop: Shop) -> None:
    (commands,) = recipe("Several subscribers")
    shop.create("CREATE TABLE dbo.events (id int PRIMARY KEY)", "dbo.events")
    shop.desk.run(commands.replace("http://127.0.0.1:8000", shop.url))
    shop.start_activator()

    with ThreadPoolExecutor(4) as writers:
        list(writers.map(lambda number: shop.sql("INSERT INTO dbo.events VALUES (@id)", id=number), range(20)))
    shop.wait_for(40)
    received = sorted((path, event["after"]["id"]) for path, event in shop.done)
    assert received == [(path, number) for path in ["/audit", "/search"] for number in range(20)]
