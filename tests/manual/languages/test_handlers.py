"""The generated handlers in an application of several files, and the errors that they and the samples report."""

import base64
import hmac
import json
import shutil
import socket
import time
from dataclasses import dataclass
from http.client import HTTPConnection
from pathlib import Path

import pytest
from conftest import DEADLINE_SECONDS, Desk, until

SAMPLES = Path(__file__).resolve().parents[3] / "samples"


@dataclass
class Language:
    name: str
    program: str
    extension: str
    # The body of the generated `handle`, and one that runs its message as code.
    body: tuple[str, str]
    # Code that fails, and the text before its stack trace.
    errors: dict[str, str]
    # A module `work` that prints in every way and then rejects, and the code that calls it.
    work: tuple[str, str]
    # A program that imports both generated programs, and then prints a result and its own stdin.
    importer: str


PYTHON = Language(
    "python",
    "python3",
    "py",
    ("return text.upper()", "exec(text)"),
    {
        "raise OSError('a')": "OSError: a",
        "try: {}['c']\nexcept KeyError:\n try: raise OSError('b')\n finally: raise OSError('a')": (
            "OSError: a ---> KeyError: 'c'"
        ),
        "try: {}['c']\nexcept KeyError: raise OSError('a') from None": "OSError: a",
        "e = OSError('a'); e.exceptions = (KeyError('c'), OSError()); raise e": "OSError: a ---> KeyError: 'c'",
        "e = OSError('a'); raise e from e": "OSError: a",
        "raise OSError('a' * 3000) from OSError('c')": f"OSError: {'a' * 491} ---> OSError: c",
    },
    (
        """import importlib, os
print("loading", end="", flush=True)
def work():
    os.system('''echo '{"level":30,"msg":"mail sent"}'; printf 50''')
    raise importlib.import_module("mail-handler").Reject("no such user")
""",
        "import work; work.work()",
    ),
    """import importlib, threading
handler, receiver = map(importlib.import_module, ["mail-handler", "web-receiver"])
assert handler.Reject is receiver.Reject and threading.active_count() == 1
print(handler.handle("a", {"attempt": 1}), receiver.handle("id", "b"), input())
""",
)

NODE = Language(
    "node",
    "node",
    "mjs",
    ("return text.toUpperCase()", "await eval(text)"),
    {
        "throw new Error('a')": "Error: a",
        "throw new Error('a', {cause: new Error('b', {cause: 'c'})})": "Error: a ---> c",
        "throw new AggregateError([Object.assign(new Error('c'), {code: 'E1'})], 'a')": (
            "AggregateError: a ---> Error: c (E1)"
        ),
        "throw {code: 7, message: 'a'}": "{ code: 7, message: 'a' }",
        "throw null": "null",
        "const e = new Error('a'); e.cause = e; throw e": "Error: a",
        "throw new Error('a'.repeat(3000), {cause: new Error('c')})": f"Error: {'a' * 493} ---> Error: c",
    },
    (
        r"""import { writeSync } from 'node:fs';
import { Reject } from './mail-handler.mjs';
export function work() {
  writeSync(1, '{"level":30,"msg":"mail sent"}\n50');
  throw new Reject('no such user');
}
""",
        "import('./work.mjs').then((module) => module.work())",
    ),
    """import { readFileSync } from 'node:fs';
import * as handler from './mail-handler.mjs';
import * as receiver from './web-receiver.mjs';
console.log(await handler.handle('a', {}), await receiver.handle('id', 'b'), readFileSync(0, 'utf8'));
""",
)

pytestmark = pytest.mark.parametrize("language", [PYTHON, NODE], ids=lambda language: language.name)


def init(desk: Desk, language: Language) -> str:
    desk.run(f"ssbroker init mail --jobs --language {language.name}")
    return f"mail-handler.{language.extension}"


@pytest.mark.parametrize("is_sample", [False, True])
def test_an_error_names_its_innermost_cause(desk: Desk, language: Language, is_sample: bool) -> None:
    if is_sample:
        handler = shutil.copy(SAMPLES / language.name / f"handler.{language.extension}", desk.folder)
    else:
        handler = init(desk, language)
    desk.edit(handler, *language.body)
    # A deployment often starts its program through a link.
    (desk.folder / "current").symlink_to(desk.folder)

    lines = [json.dumps({"id": 1, "attempt": 1, "body": {"text": code}}) + "\n" for code in language.errors]
    output = desk.run(f"{language.program} current/{Path(handler).name}", "".join(lines)).splitlines()

    assert set(output[::2]) == {""}
    assert [json.loads(line)["fail"].split("\nStack trace:")[0] for line in output[1::2]] == [*language.errors.values()]


def test_a_crash_ends_stderr_with_its_error(desk: Desk, language: Language) -> None:
    handler = init(desk, language)
    desk.edit(handler, *language.body)
    crashes = ["raise SystemExit('Error: no paper')"]
    if language is NODE:
        error = "Object.assign(new Error('no paper'), {details: Array(99).fill('x'.repeat(99))})"
        causes = [
            f"setTimeout(() => {{ throw {error}; }})",
            f"Promise.reject({error})",
            f"setTimeout(() => process.stderr.emit('error', {error}))",
        ]
        crashes = [f"new Promise(() => {{ {cause}; }})" for cause in causes]

    for code in crashes:
        message = json.dumps({"id": 1, "attempt": 1, "body": {"text": code}}) + "\n"
        output = desk.run(f"{language.program} {handler} 2>&1 || echo exit $?", message)
        assert output.splitlines()[-2:] == ["Error: no paper", "exit 1"]


def test_a_handler_runs_as_the_main_module_of_its_folder(desk: Desk, language: Language) -> None:
    handler = desk.folder / init(desk, language)
    (desk.folder / "package.json").write_text(json.dumps({"main": handler.name}))
    shutil.copy(handler, desk.folder / "__main__.py")

    output = desk.run(f"{language.program} .", json.dumps({"id": 1, "attempt": 1, "body": {"text": "a"}}) + "\n")

    assert json.loads(output.splitlines()[-1]) == {"id": 1, "done": True}


def test_an_import_has_no_side_effects(desk: Desk, language: Language) -> None:
    init(desk, language)
    desk.run(f"ssbroker init web --add --kind http --language {language.name}")
    desk.write(f"importer.{language.extension}", language.importer)
    assert desk.run(f"{language.program} importer.{language.extension}", "typed").endswith("A B typed\n")


def test_another_module_can_log_and_reject(desk: Desk, language: Language) -> None:
    desk.start_emulator()
    desk.edit(init(desk, language), *language.body)
    module, call = language.work
    desk.write(f"work.{language.extension}", module)
    desk.run("ssbroker setup run setup.sql")

    desk.run("ssbroker jobs add mail -", call)
    desk.start("ssbroker activator run").expect("mail sent", "moved to the dead letters")

    letter = json.loads(desk.run("ssbroker dlq show 1"))
    assert (letter["attempts"], letter["reason"]) == (1, "no such user")


def is_listening(port: int) -> bool:
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


def test_a_receiver_finishes_its_job_on_sigterm(desk: Desk, language: Language) -> None:
    port = int(desk.reserve_port())
    url, program = f"http://127.0.0.1:{port}/", f"mail-receiver.{language.extension}"
    desk.run(f"ssbroker init mail --jobs --language {language.name} --url {url}")
    desk.edit(program, *language.body)
    receiver = desk.start(f"exec {language.program} {program} {url} webhook.secret")
    receiver.expect("listening")

    job = "input()" if language is PYTHON else "new Promise((typed) => process.stdin.once('data', typed))"
    key = base64.b64decode((desk.folder / "webhook.secret").read_text().removeprefix("whsec_"))
    now = str(int(time.time()))
    signature = base64.b64encode(hmac.digest(key, f"msg_1.{now}.{job}".encode(), "sha256")).decode()
    headers = {"webhook-id": "msg_1", "webhook-timestamp": now, "webhook-signature": f"v1,{signature}"}
    idle, busy = (HTTPConnection("127.0.0.1", port, timeout=DEADLINE_SECONDS) for _ in range(2))
    idle.connect()
    busy.request("POST", "/", job, headers)
    receiver.expect("msg_1")

    receiver.process.terminate()
    until(lambda: not is_listening(port), receiver.text)
    receiver.process.terminate()
    receiver.type("go on")

    response = busy.getresponse()
    assert (response.status, response.getheader("connection")) == (204, "close")
    assert receiver.process.wait(DEADLINE_SECONDS) == 0
