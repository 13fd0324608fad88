"""The manual's routes for FastAPI, Django and Fastify, behind an activator. `.ci/stacks` runs this with their packages."""

import json
import os
import sys
import time
from http.client import HTTPConnection

import pytest
from conftest import DEADLINE_SECONDS, Desk, Terminal, blocks_under

PYTHON_HANDLER = """
import json, sys, time
from pathlib import Path
from ssbroker_runtime import Reject, answer_request

SECRET = Path("webhook.secret").read_text()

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
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout } from 'node:timers/promises';
import fastify from 'fastify';
import { Reject, finishOnSigterm, requestListener } from './ssbroker_runtime.mjs';

const secret = readFileSync('webhook.secret', 'utf8');
async function runJob(text) {
  const { name } = JSON.parse(text);
  console.log(`handling ${name}`);
  while (name === 'slow' && !existsSync('go-on')) await setTimeout(50);
  if (name === 'failing') throw new Error('no paper');
  if (name === 'rejected') throw new Reject('no such user');
}
const app = fastify();
ROUTE
await app.listen({ host: '127.0.0.1', port: PORT });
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
        frame, route = (FASTAPI, fastapi) if framework == "FastAPI" else (DJANGO, django)
        source = PYTHON_HANDLER + frame

    desk.run(f"ssbroker init mail --jobs --language {language} --url http://127.0.0.1:{port}/jobs")
    desk.run("ssbroker setup run setup.sql")
    desk.write(file, source.replace("PORT", port).replace("\nROUTE\n", f"\n{route}"))
    application = desk.start(f"{program} {file}")
    application.expect(f"127.0.0.1:{port}")
    return application


@pytest.mark.parametrize("framework", ["FastAPI", "Django", "Fastify"])
def test_a_route_reports_each_outcome(desk: Desk, framework: str) -> None:
    desk.start_emulator()
    port = desk.reserve_port()
    application = start_application(desk, framework, port)
    desk.start("ssbroker activator run")

    def add(name: str) -> None:
        desk.run("ssbroker jobs add mail -", json.dumps({"name": name}))

    # A slow job blocks no other request.
    add("slow")
    application.expect("handling slow")
    for name in ["good", "failing", "rejected"]:
        add(name)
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
