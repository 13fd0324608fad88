"""The manual's routes for FastAPI, Django and Fastify, behind an activator. `.ci/stacks` runs this with their packages."""

import json
import os
import signal
import socket
import sys
import time
from http.client import HTTPConnection

import pytest
from conftest import DEADLINE_SECONDS, Desk, Terminal, blocks_under, until

PYTHON_HANDLER = """
import json, os, sys, time
from pathlib import Path
from ssbroker_runtime import Reject, answer_request

SECRET = Path("webhook.secret").read_text()
Path("pid").write_text(str(os.getpid()))

def handle(message_id, text):
    name = json.loads(text)["name"]
    sys.stderr.write(f"handling {name}\\n")
    while name == "slow" and not Path("go-on").exists():
        time.sleep(0.05)
    if name == "failing":
        raise OSError("no paper")
    if name == "rejected":
        raise Reject("no such user")
"""

FASTAPI = """
import fastapi, uvicorn
app = fastapi.FastAPI()
ROUTE
uvicorn.run(app, host="127.0.0.1", port=PORT)
"""

# The handler and the route /echo share a connection, which works only on the event loop that has opened it.
ASYNC_FASTAPI = """
import asyncio, contextlib, fastapi, uvicorn

async def serve_echo(reader, writer):
    while line := await reader.readline():
        await asyncio.sleep(0.05)
        writer.write(line)

@contextlib.asynccontextmanager
async def lifespan(app):
    peer = await asyncio.start_server(serve_echo, "127.0.0.1", 0)
    app.state.client = await asyncio.open_connection(*peer.sockets[0].getsockname())
    app.state.turn = asyncio.Lock()
    yield
    app.state.client[1].close()

app = fastapi.FastAPI(lifespan=lifespan)

@app.get("/echo")
async def echo():
    reader, writer = app.state.client
    async with app.state.turn:
        writer.write(b"echo\\n")
        return (await reader.readline()).decode()

decide = handle

async def handle(message_id, text):
    await echo()
    if "exiting" in text:
        sys.exit("no more paper")
    await asyncio.to_thread(decide, message_id, text)
    await echo()

ROUTE
uvicorn.run(app, host="127.0.0.1", port=PORT)
"""

DJANGO = """
from django.conf import settings
from django.core.management import execute_from_command_line
from django.urls import path
settings.configure(ROOT_URLCONF=__name__, ALLOWED_HOSTS=["127.0.0.1"], SECRET_KEY="test",
    MIDDLEWARE=["django.middleware.common.CommonMiddleware", "django.middleware.csrf.CsrfViewMiddleware"])
ROUTE
urlpatterns = [path("jobs", jobs)]
execute_from_command_line(["app", "runserver", "--noreload", "127.0.0.1:PORT"])
"""

FASTIFY = """
import dns from 'node:dns';
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import fastify from 'fastify';
import { Reject, finishOnSigterm, requestListener } from './ssbroker_runtime.mjs';

// On many machines, localhost has two addresses.
const { lookup } = dns;
const addresses = [{ address: '::1', family: 6 }, { address: '127.0.0.1', family: 4 }];
dns.lookup = (host, options, done = options) => {
  if (host !== 'localhost') return lookup(host, options === done ? {} : options, done);
  process.nextTick(() => (options.all ? done(null, addresses) : done(null, '::1', 6)));
};

const peer = createServer((socket) => socket.pipe(socket)).listen(0, '127.0.0.1');
await once(peer, 'listening');
const client = connect(peer.address().port, '127.0.0.1');
const lines = createInterface({ input: client })[Symbol.asyncIterator]();
async function echo() {
  client.write('echo\\n');
  return (await lines.next()).value;
}

const secret = readFileSync('webhook.secret', 'utf8');
writeFileSync('pid', String(process.pid));
async function runJob(text) {
  const { name } = JSON.parse(text);
  console.log(`handling ${name}`);
  while (name === 'slow' && !existsSync('go-on')) await setTimeout(50);
  await echo();
  if (name === 'failing') throw new Error('no paper');
  if (name === 'rejected') throw new Reject('no such user');
}
const app = fastify();
app.get('/echo', echo);
app.addHook('onClose', async () => console.log(await setTimeout(200, 'has closed')));
ROUTE
console.log('listening on 127.0.0.1:PORT');
"""


def start_application(desk: Desk, framework: str, port: str) -> Terminal:
    if framework == "Fastify":
        language, program, file = "node", "node", "app.mjs"
        source, (route,) = FASTIFY, blocks_under("node", "Fastify")
        (desk.folder / "node_modules").symlink_to(os.environ["NODE_PATH"])
    else:
        language, program, file = "python", f"{sys.executable} -u", "app.py"
        fastapi, django = blocks_under("python", "FastAPI and Django")
        route = django if framework == "Django" else fastapi
        source = PYTHON_HANDLER + {"FastAPI": FASTAPI, "FastAPI-async": ASYNC_FASTAPI, "Django": DJANGO}[framework]

    desk.run(f"ssbroker init mail --jobs --language {language} --url http://127.0.0.1:{port}/jobs")
    desk.run("ssbroker setup run setup.sql")
    desk.write(file, source.replace("PORT", port).replace("\nROUTE\n", f"\n{route.replace('8000', port)}"))
    application = desk.start(f"{program} {file}")
    application.expect(f"127.0.0.1:{port}")
    return application


def add_job(desk: Desk, name: str) -> None:
    desk.run("ssbroker jobs add mail -", json.dumps({"name": name}))


def is_listening(port: str) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", int(port))) == 0


@pytest.mark.parametrize("framework", ["FastAPI", "FastAPI-async", "Django", "Fastify"])
def test_a_route_reports_each_outcome(desk: Desk, framework: str) -> None:
    desk.start_emulator()
    port = desk.reserve_port()
    application = start_application(desk, framework, port)
    desk.start("ssbroker activator run")

    # A slow job blocks no other request.
    add_job(desk, "slow")
    application.expect("handling slow")
    for name in ["good", "failing", "rejected"]:
        add_job(desk, name)
    desk.expect("ssbroker jobs list --state finished", "good")
    desk.expect("ssbroker jobs list --containing failing", "no paper")
    desk.expect("ssbroker jobs list --state dead", "no such user")

    forger = HTTPConnection("127.0.0.1", int(port), timeout=DEADLINE_SECONDS)
    headers = {"webhook-id": "msg_1", "webhook-timestamp": str(int(time.time())), "webhook-signature": "v1,AAAA"}
    forger.request("POST", "/jobs", json.dumps({"name": "forged"}), {**headers, "content-type": "application/json"})
    assert forger.getresponse().status == 401

    desk.write("go-on", "")
    desk.expect("ssbroker jobs list --state finished", "slow")
    runs = [application.text().count(f"handling {name}") for name in ["slow", "good", "rejected", "forged"]]
    assert runs == [1, 1, 1, 0]


def test_an_exit_in_an_async_handler_fails_only_its_job(desk: Desk) -> None:
    desk.start_emulator()
    start_application(desk, "FastAPI-async", desk.reserve_port())
    desk.start("ssbroker activator run")

    add_job(desk, "exiting")
    desk.expect("ssbroker jobs list", "SystemExit: no more paper")
    add_job(desk, "good")
    desk.expect("ssbroker jobs list --state finished", "good")


@pytest.mark.parametrize("framework", ["FastAPI-async", "Fastify"])
def test_a_handler_shares_a_client_with_another_route(desk: Desk, framework: str) -> None:
    desk.start_emulator()
    port = desk.reserve_port()
    application = start_application(desk, framework, port)
    desk.start("ssbroker activator run")

    names = [f"job-{number}" for number in range(10)]
    for name in names:
        add_job(desk, name)
        user = HTTPConnection("127.0.0.1", int(port), timeout=DEADLINE_SECONDS)
        user.request("GET", "/echo")
        assert user.getresponse().status == 200, application.text()

    until(lambda: all(f"handling {name}" in application.text() for name in names), application.text)
    desk.expect("ssbroker jobs list --state finished", *names)
    assert application.text().count("handling job-") == len(names)
    assert "Error" not in application.text()


@pytest.mark.parametrize("framework", ["FastAPI", "FastAPI-async", "Fastify"])
def test_a_running_job_finishes_at_a_stop(desk: Desk, framework: str) -> None:
    desk.start_emulator()
    port = desk.reserve_port()
    application = start_application(desk, framework, port)
    desk.start("ssbroker activator run")
    add_job(desk, "slow")
    application.expect("handling slow")

    os.kill(int((desk.folder / "pid").read_text()), signal.SIGTERM)
    until(lambda: not is_listening(port), application.text)
    desk.write("go-on", "")

    desk.expect("ssbroker jobs list --state finished", "slow")
    application.process.wait(DEADLINE_SECONDS)
    assert application.text().count("handling slow") == 1
    assert framework != "Fastify" or "has closed" in application.text()
