"""TypeScript can import the runtime for Node.js."""

from pathlib import Path

from conftest import Desk

COMPILER = Path(__file__).resolve().parents[3] / "target/languages/node_modules/.bin/tsc"

HANDLER = """
runFeed((text, message) => {
  if (message.attempt > 3) throw new Reject(text);
  // @ts-expect-error: a delay is a number.
  throw new Postpone(text);
});
"""


def test_every_export_has_a_type(desk: Desk) -> None:
    desk.run("ssbroker init mail --jobs --language node")
    names = desk.run("""node -e 'import("./ssbroker_runtime.mjs").then((it) => console.log(Object.keys(it).join()))'""")
    desk.write("handler.mts", f"import {{ {names} }} from './ssbroker_runtime.mjs';{HANDLER}")

    desk.run(f"'{COMPILER}' --strict --noEmit --module nodenext --lib es2022 handler.mts")
