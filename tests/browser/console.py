#!/usr/bin/env python3
"""Uses the console of `ssbroker demo --keep` in Chromium, as an operator would.

usage: console.py PROGRAM CHROMIUM [FOLDER]

With FOLDER, it also saves pictures of the pages there. docs/images/console.png is jobs-and-retries.png,
and docs/images/scaling.png is scaling.png.
`.ci/install browser` installs Playwright.
"""

import os
import re
import subprocess
import sys
import tempfile
from pathlib import Path

from playwright.sync_api import expect, sync_playwright

TIMEOUT_MS = 60_000
MARKUP = "<img src=x class=markup>"

MARKUP_OBJECTS = f"""
CREATE QUEUE [{MARKUP}]; CREATE SERVICE [s{MARKUP}] ON QUEUE [{MARKUP}] ([DEFAULT]);
GO
DECLARE @dialog uniqueidentifier;
BEGIN DIALOG @dialog FROM SERVICE [//shop/web] TO SERVICE N's{MARKUP}' WITH ENCRYPTION = OFF;
SEND ON CONVERSATION @dialog (N'</pre>{MARKUP}');
INSERT INTO ssbroker.dead_letters (parked, queue_name, service_name, service_contract_name, message_type_name,
    conversation_handle, conversation_group_id, message_sequence_number, attempts, cause, reason, message_body)
VALUES (SYSUTCDATETIME(), N'[dbo].[{MARKUP}]', N's{MARKUP}', N'DEFAULT', N'DEFAULT', NEWID(), NEWID(), 0, 1, N'refused',
    N'">{MARKUP}', CAST(N'</textarea>{MARKUP}' AS varbinary(max)));
ALTER QUEUE [{MARKUP}] WITH STATUS = OFF;
"""


class Demo:
    def __init__(self, program):
        self.program = program
        command = [program, "demo", "--messages", "1", "--keep"]
        self.process = subprocess.Popen(command, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE, text=True)
        self.printed = {}
        for line in self.process.stderr:
            label, _, value = line.strip().partition(" ")
            self.printed[label] = value.strip()
            if label == "console":
                return
        sys.exit(f"the demo printed no console: {self.printed}")

    def sql(self, script):
        server = self.printed["server"].replace(":", ",")
        login = ["-S", server, "-d", self.printed["database"], "-U", self.printed["user"], "-C"]
        environment = {**os.environ, "SQLCMDPASSWORD": self.printed["password"]}
        with tempfile.NamedTemporaryFile("w", suffix=".sql") as file:
            file.write(script)
            file.flush()
            command = [self.program, "setup", "run", file.name, *login]
            return subprocess.run(command, env=environment, check=True, stdout=subprocess.PIPE, text=True).stdout

    def stop(self):
        self.process.terminate()
        self.process.communicate()


def open_section(page, name):
    page.get_by_role("navigation", name="Pages").get_by_role("link", name=name).click()


def reload_until(page, text):
    for _ in range(TIMEOUT_MS // 500):
        if text in page.locator("main").inner_text():
            return
        page.wait_for_timeout(500)
        page.reload()
    raise AssertionError(f"{page.url} does not show {text!r}")


def the_pages_of_jobs_and_schedules_are_filled(page, _demo):
    open_section(page, "Schedules")
    for name in ("nightly sales report", "stock report"):
        expect(page.locator("main")).to_contain_text(name)
    assert page.locator(".table").first.evaluate("it => it.scrollWidth <= it.clientWidth"), "the buttons cover a column"
    for state, text in (("Running", "receipt"), ("Waiting", "the mailbox is full"), ("Finished", "ann@example.com")):
        open_section(page, "Jobs and retries")
        page.get_by_role("navigation", name="States").get_by_role("link", name=re.compile(f"^{state}")).click()
        page.wait_for_url(f"**state={state.lower()}**")
        reload_until(page, text)


def a_customers_failed_job_is_found_and_deleted(page, _demo):
    expect(page.get_by_role("navigation", name="Pages")).to_contain_text("Dead letters2")
    open_section(page, "Overview")
    page.get_by_role("searchbox", name="Text in the body").fill("heidi@example.org")
    page.keyboard.press("Enter")
    page.get_by_role("row", name="heidi@example.org").get_by_role("link", name="Dead letter").click()
    expect(page.locator("main")).to_contain_text("no such mailbox")
    page.get_by_role("link", name="Delete…").click()
    page.get_by_role("button", name="Delete 1 dead letter").click()
    expect(page.get_by_role("status")).to_contain_text("Deleted 1 dead letter.")


def a_dead_letter_is_found_edited_requeued_and_handled(page, demo):
    expect(page.get_by_role("navigation", name="Pages")).to_contain_text("Dead letters1")
    open_section(page, "Dead letters")
    page.get_by_role("searchbox").fill("QUANTITY")
    page.keyboard.press("Enter")
    page.wait_for_url("**/dead-letters?q=QUANTITY")
    group_and_letter = page.get_by_role("row", name="the quantity must be at least 1, but is 0")
    expect(group_and_letter).to_have_count(2)
    group_and_letter.last.get_by_role("link").first.click()
    page.get_by_label("Edit the body").fill('{"item": "Teekännchen", "quantity": 4711}')
    page.get_by_role("button", name="Save and requeue").click()
    expect(page.get_by_role("status")).to_contain_text("Requeued 1 dead letter.")
    page.get_by_role("link", name="Show all").click()
    expect(page.get_by_text("No dead letters")).to_be_visible()
    handled = "SELECT quantity FROM dbo.Orders WHERE item = N'Teekännchen';"
    for _ in range(TIMEOUT_MS // 500):
        if "4711" in demo.sql(handled):
            return
        page.wait_for_timeout(500)
    raise AssertionError("the worker did not store the edited order")


def an_update_keeps_a_half_filled_form_and_a_selection(page, demo):
    open_section(page, "Overview")
    # The selection lies in the part that changes.
    page.locator("#queues").get_by_role("link", name="Oldest").select_text()
    selected = page.evaluate("getSelection().toString()")
    demo.sql("CREATE QUEUE dbo.Arrived;")
    expect(page.get_by_role("link", name="dbo.Arrived")).to_be_visible()
    assert selected
    assert page.evaluate("getSelection().toString()") == selected

    page.get_by_role("searchbox", name="Filter by name").fill("half")
    demo.sql("DROP QUEUE dbo.Arrived;")
    expect(page.get_by_role("link", name="dbo.Arrived")).to_be_hidden()
    expect(page.get_by_role("searchbox", name="Filter by name")).to_have_value("half")
    expect(page.get_by_role("searchbox", name="Filter by name")).to_be_focused()


def an_application_is_paused_and_resumed(page, _demo):
    open_section(page, "Applications")
    row = page.get_by_role("row", name="shipping")
    row.get_by_role("button", name="Pause").click()
    expect(row).to_contain_text("Paused")
    row.get_by_role("button", name="Resume").click()
    expect(row.get_by_role("button", name="Pause")).to_be_visible()


def open_invoices(page):
    open_section(page, "Overview")
    page.get_by_role("link", name="invoices", exact=True).click()


def the_processes_rise_to_max_and_fall_to_none(page, _demo):
    # On a slow machine, the console's polls may miss the peak of one burst, or the pause after it.
    bursts_ms = 5 * 60_000
    open_invoices(page)
    chart = page.get_by_role("figure")
    rise_and_fall = re.compile(r"rose (from \d )?to 5, then fell to 0")
    expect(chart.get_by_role("img", name=rise_and_fall)).to_be_visible(timeout=bursts_ms)
    for text in ("Waiting messages peaked at", "min 2", "max 5"):
        expect(chart).to_contain_text(text)

    for label in ("Handled per minute", "Launches"):
        expect(page.locator(".tiles")).to_contain_text(label)

    chart.get_by_text("Show each change").click()
    expect(chart.get_by_role("row", name=re.compile(r" ago 5 \d+$")).first).to_be_visible()


def markup_stays_text_and_a_deletion_asks_first(page, demo):
    def shows_text(text):
        expect(page.locator("main")).to_contain_text(text)
        expect(page.locator(".markup")).to_have_count(0)

    demo.sql(MARKUP_OBJECTS)
    open_section(page, "Overview")
    shows_text(f"ALTER QUEUE [dbo].[{MARKUP}] WITH STATUS = ON")
    open_section(page, "Map")
    shows_text(f"s{MARKUP}")
    page.locator(".node.stuck").click()
    shows_text(f"</pre>{MARKUP}")
    open_section(page, "Dead letters")
    shows_text(f"</textarea>{MARKUP}")
    page.get_by_role("row", name=f"</textarea>{MARKUP}").get_by_role("link").first.click()
    shows_text(f'">{MARKUP}')
    expect(page.get_by_label("Edit the body")).to_have_value(f"</textarea>{MARKUP}")
    open_section(page, "Dead letters")
    page.get_by_role("link", name="Delete…").click()
    shows_text("Delete 1 dead letter?")
    shows_text(f"</textarea>{MARKUP}")
    page.get_by_role("button", name="Delete 1 dead letter").click()
    shows_text("Deleted 1 dead letter.")


def a_stopped_console_is_reported(page, demo):
    demo.stop()
    expect(page.get_by_role("alert")).to_contain_text("The console does not answer")


def save_pictures(page, folder):
    # The charts need some history. This ends after the demo's second burst.
    open_invoices(page)
    page.wait_for_timeout(93_000)
    page.screenshot(path=Path(folder, "scaling.png"), clip=page.get_by_role("figure").bounding_box())
    for name in ("Map", "Jobs and retries", "Schedules", "Dead letters", "Watches", "Applications", "Overview"):
        open_section(page, name)
        page.wait_for_load_state()
        page.screenshot(path=Path(folder, name.lower().replace(" ", "-") + ".png"))


def main(program, chromium, pictures=None):
    expect.set_options(timeout=TIMEOUT_MS)
    demo = Demo(program)
    try:
        with sync_playwright() as playwright:
            page = playwright.chromium.launch(executable_path=chromium).new_page(viewport={"width": 1280, "height": 860})
            page.set_default_timeout(TIMEOUT_MS)
            errors = []
            page.on("pageerror", lambda error: errors.append(error.message))
            page.on("console", lambda line: "Content Security Policy" in line.text and errors.append(line.text))
            page.goto(demo.printed["console"])
            assert "token" not in page.url
            if pictures:
                save_pictures(page, pictures)
            for test in (
                the_pages_of_jobs_and_schedules_are_filled,
                a_customers_failed_job_is_found_and_deleted,
                a_dead_letter_is_found_edited_requeued_and_handled,
                an_update_keeps_a_half_filled_form_and_a_selection,
                an_application_is_paused_and_resumed,
                markup_stays_text_and_a_deletion_asks_first,
                the_processes_rise_to_max_and_fall_to_none,
                a_stopped_console_is_reported,
            ):
                test(page, demo)
                assert not errors, errors
                print("passed:", test.__name__.replace("_", " "), flush=True)
    finally:
        if demo.process.returncode is None:
            demo.stop()


if __name__ == "__main__":
    main(*sys.argv[1:])
