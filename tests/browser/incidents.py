#!/usr/bin/env python3
"""Causes incidents, and handles them in Chromium from the console's overview, as an operator on call would.

usage: incidents.py PROGRAM CHROMIUM [PART OF A TEST'S NAME]

If the variable PICTURES names a folder, some tests save pictures of their pages there.
"""

import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from playwright.sync_api import Locator, Page, expect, sync_playwright
from stage import PASSWORD, TIMEOUT_SECONDS, Stage, dead_letters, dialogs, until

GREEN = "Everything is flowing"
MAX_CLICKS = 3
STALL_SECONDS = 12
RECOVERY_SECONDS = 5

# Its processes run until the stage removes its folder.
RESIDENT = """
[[app]]
name = "billing"
kind = "resident"
on = {{ database = "Shop", schema = "dbo", queue = "Replies" }}
min = {count}
max = {count}
command = "sh"
args = ["-c", "while [ -d {folder} ]; do sleep 1; done"]
"""


def headline(page: Page) -> Locator:
    return page.get_by_role("heading", level=1)


def names_cause(page: Page, cause: str) -> Locator:
    """Waits until the overview is not green and has a finding with this text, which it returns."""
    finding = page.locator("#summary .finding", has_text=re.compile(cause, re.IGNORECASE))
    expect(finding.first).to_be_visible()
    expect(page.locator(".verdict")).to_have_class(re.compile("stuck|warning"))
    return finding


def solve(page: Page, outcome: str, *clicks: Locator) -> None:
    assert len(clicks) <= MAX_CLICKS
    for target in clicks:
        target.click()
    expect(page.get_by_role("status")).to_contain_text(outcome)


def tile(page: Page, label: str) -> Locator:
    return page.locator(".tiles div", has=page.get_by_text(label, exact=True)).locator("dd")


def save_picture(page: Page, name: str) -> None:
    if folder := os.environ.get("PICTURES"):
        page.screenshot(path=Path(folder, f"{name}.png"), full_page=True)


def turns_green(page: Page) -> None:
    page.get_by_role("link", name="Overview").click()
    expect(headline(page)).to_have_text(GREEN)


@contextmanager
def stalled(*processes: subprocess.Popen[str]) -> Iterator[None]:
    """Freezes processes for STALL_SECONDS. The block must end within that time."""
    end = time.monotonic() + STALL_SECONDS
    for process in processes:
        process.send_signal(signal.SIGSTOP)
    try:
        yield
        assert time.monotonic() < end, "the page has not reported the stall while it lasted"
        time.sleep(end - time.monotonic())
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


def a_disabled_queue_is_one_finding_and_is_enabled(page: Page, stage: Stage) -> None:
    stage.start_activator()
    page.goto(stage.start_console())
    expect(headline(page)).to_have_text(GREEN)
    stage.sql("ALTER QUEUE dbo.Orders WITH STATUS = OFF;", dialogs(4))
    finding = names_cause(page, "the queue is disabled.*web to orders")
    expect(page.locator("#summary .finding")).to_have_count(1)
    expect(finding.locator("pre")).to_have_text("USE [Shop]; ALTER QUEUE [dbo].[Orders] WITH STATUS = ON;")
    solve(page, "Enabled the queue", finding.get_by_role("button", name="Enable the queue"))
    until("the orders arrive", lambda: len(stage.delivered) == 4)
    turns_green(page)


def a_paused_application_is_resumed(page: Page, stage: Stage) -> None:
    stage.status_for = lambda _body: 410
    stage.start_activator()
    stage.sql(dialogs(25))
    page.goto(stage.start_console())
    finding = names_cause(page, "checkout is paused because")
    expect(finding.locator("pre")).to_have_count(0)
    expect(page.get_by_role("row", name="dbo.Orders")).to_contain_text("Stuck")
    stage.status_for = lambda _body: 204
    solve(page, "checkout", finding.get_by_role("button", name="Resume"))
    until("the orders arrive", lambda: len(stage.delivered) == 25)
    turns_green(page)
    page.get_by_role("link", name="Applications").click()
    expect(page.locator("[data-label='Handled/min']")).to_have_text(re.compile(r"^[1-9]"))


def a_blocked_queue_is_one_finding_and_is_freed(page: Page, stage: Stage) -> None:
    stage.status_for = lambda body: 503 if body == b"bad" else 204
    stage.start_activator()
    stage.sql("""
        DECLARE @dialog uniqueidentifier, @sent int = 0;
        WHILE @sent < 6 BEGIN
            BEGIN DIALOG @dialog FROM SERVICE web TO SERVICE 'orders' WITH ENCRYPTION = OFF;
            SEND ON CONVERSATION @dialog ('bad'); SEND ON CONVERSATION @dialog ('bad'); SEND ON CONVERSATION @dialog ('good');
            SET @sent += 1;
        END;""")
    page.goto(stage.start_console())
    finding = names_cause(page, "application checkout.*failed messages block.*503")
    expect(page.locator("#summary .finding")).to_have_count(1)
    free = finding.get_by_role("link", name="Free the queue")
    solve(page, "Moved 12 messages", free, page.get_by_role("button", name="Also move those that fail next"))
    until("the good orders arrive", lambda: len(stage.delivered) == 6)


def failing_jobs_are_one_finding_and_are_run_now(page: Page, stage: Stage) -> None:
    stage.status_for = lambda _body: 500
    stage.start_activator('jobs = true\nhttp.retry = "1h"')
    stage.sql(dialogs(5))
    until("all have failed", lambda: stage.count("ssbroker.work_items WHERE attempts = 1 AND lease IS NULL") == 5)
    page.goto(stage.start_console())
    names_cause(page, "pending for 5 failed messages.*500")
    stage.sql("UPDATE ssbroker.work_items SET attempts = 9, first_failed = DATEADD(hour, -2, first_failed);")
    finding = names_cause(page, "5 jobs have failed for more than an hour")
    expect(page.locator("#summary .finding")).to_have_count(1)
    stage.status_for = lambda _body: 204
    run = finding.get_by_role("link", name="Run now")
    solve(page, "Made 5 messages due now", run, page.get_by_role("button", name="Run 5 messages now"))
    until("the orders arrive", lambda: len(stage.delivered) == 5)
    turns_green(page)


def a_mailing_is_cancelled_and_the_search_is_kept_at_every_step(page: Page, stage: Stage) -> None:
    stage.start_activator("jobs = true")
    until("the consumer is seen", lambda: stage.count("ssbroker.job_queues WHERE consumer_seen IS NOT NULL"))
    page.goto(stage.start_console().replace("/?", "/retries?q=spring&"))
    solve(page, "Paused", page.get_by_role("button", name="Pause"))
    stage.sql(dialogs(3, "spring"), dialogs(2, "invoice"))
    settings = page.get_by_role("link", name="Settings")
    solve(page, "Turned 5 messages", settings, page.get_by_role("button", name="Turn into jobs"))
    cancel = page.get_by_role("link", name="Cancel all")
    solve(page, "Cancelled 3", cancel, page.get_by_role("button", name="Cancel 3 messages"))
    solve(page, "Resumed", page.get_by_role("button", name="Resume"))
    expect(page.get_by_role("searchbox")).to_have_value("spring")
    until("the invoices arrive", lambda: stage.delivered == [b"invoice"] * 2)
    turns_green(page)
    expect(tile(page, "Dead letters")).to_have_text("0")


def dead_letters_of_one_cause_among_three_are_requeued(page: Page, stage: Stage) -> None:
    traceback = (
        "N'Traceback (most recent call last):' + NCHAR(10) + N'  File \"a.py\"' + NCHAR(10) + N'KeyError: price'"
    )
    stage.sql(*(dead_letters(30, f"CONCAT(N'order ', @n, N' got code {code}')") for code in (4001, 5003)))
    stage.sql(dead_letters(20, traceback))
    stage.start_activator()
    page.goto(stage.start_console())
    letters = names_cause(page, "holds 80 failed messages").get_by_role("link", name="Open the dead letters")
    group = page.get_by_role("row", name="order # got code 5003").get_by_role("link", name="Requeue")
    solve(page, "Requeued 30 dead letters.", letters, group, page.get_by_role("button", name="Requeue 30 dead letters"))
    expect(page.get_by_role("link", name="KeyError: price")).to_be_visible()
    expect(page.get_by_text("code 5003")).to_have_count(0)
    until("they are handled", lambda: len(stage.delivered) == 30)
    assert "Requeue the dead letters with the ids 31-60." in (stage.folder / "console.log").read_text()


def ticked_rows_are_deleted_and_the_upper_button_keeps_an_edit(page: Page, stage: Stage) -> None:
    stage.sql(dead_letters(5, "N'no price'"))
    page.goto(stage.start_console().replace("/?", "/dead-letters?"))
    page.get_by_role("button", name="Delete…").click()
    expect(headline(page)).to_have_text("Nothing to do")
    page.go_back()
    for number in (2, 4):
        page.get_by_label(f"Select number {number}").check()
    solve(page, "Deleted 2", page.get_by_role("button", name="Delete…"), page.get_by_role("button", name="Delete 2"))
    assert stage.count("ssbroker.dead_letters WHERE id IN (1, 3, 5)") == stage.count("ssbroker.dead_letters") == 3

    page.get_by_role("link", name="3", exact=True).click()
    page.get_by_label("Edit the body").fill('{"order": "edited"')
    page.get_by_role("button", name="Requeue", exact=True).click()
    expect(page.get_by_role("alert")).to_contain_text("not valid JSON")
    page.get_by_label("Edit the body").press("End")
    page.keyboard.type("}")
    with page.expect_event("dialog") as asked:
        page.once("dialog", lambda dialog: dialog.dismiss())
        page.get_by_role("link", name="Delete…").click(no_wait_after=True)
    assert asked.value.type == "beforeunload"
    solve(page, "Requeued 1", page.get_by_role("button", name="Requeue", exact=True))
    assert '{\\"order\\": \\"edited\\"}' in stage.run("receive", "dbo.Orders", "--wait", "10s", "--max", "1")


def a_list_is_reloaded_when_a_slow_action_ends(page: Page, stage: Stage) -> None:
    stage.sql(dead_letters(3, "N'no price'"))
    stage.sql("CREATE TRIGGER slow ON ssbroker.dead_letters AFTER DELETE AS WAITFOR DELAY '00:00:01';")
    page.goto(stage.start_console().replace("/?", "/dead-letters?"))
    solve(page, "Deleted 3", page.get_by_role("link", name="Delete all"), page.get_by_role("button", name="Delete 3"))
    expect(page.get_by_text("No dead letters")).to_be_visible()


def undeliverable_messages_and_leaked_conversations_are_named(page: Page, stage: Stage) -> None:
    stage.sql(dialogs(3, to="ordres"), dialogs(2, encryption="ON"))
    page.goto(stage.start_console())
    names_cause(page, "ordres")
    names_cause(page, "master key")
    page.get_by_role("navigation", name="Pages").get_by_role("link", name="Unsent messages").click()
    expect(page.get_by_text("still trying to deliver 5 other messages")).to_be_visible()
    page.get_by_role("link", name="Overview").click()
    stage.sql(
        dialogs(1500).replace("SET @sent", "END CONVERSATION @dialog; SET @sent"),
        "DECLARE @body varbinary(max); WHILE 1 = 1 BEGIN RECEIVE @body = message_body FROM dbo.Orders; IF @@ROWCOUNT = 0 BREAK; END;",
    )
    names_cause(page, "1500 conversations")


def a_stale_watch_and_a_killed_activator_are_named(page: Page, stage: Stage) -> None:
    stage.sql("CREATE TABLE dbo.Prices (id int PRIMARY KEY, price money);")
    stage.run("watch", "add", "dbo.Prices", "--capture", "trigger", "--yes")
    activator = stage.start_activator()
    page.goto(stage.start_console())
    expect(headline(page)).to_have_text(GREEN)
    stage.sql("ALTER TABLE dbo.Prices ADD currency char(3);")
    expect(names_cause(page, "watch refresh Prices")).to_have_class(re.compile("stuck"))
    activator.kill()
    names_cause(page, "the activator does not answer")
    stage.emulator.kill()
    expect(headline(page)).to_have_text("The current state is unknown")


def an_open_page_follows_the_stop_and_the_return_of_the_activator(page: Page, stage: Stage) -> None:
    activator = stage.start_activator(other_applications=RESIDENT.format(count=4, folder=stage.folder))
    page.goto(stage.start_console().replace("/?", "/application?name=billing&"))
    expect(tile(page, "Running")).to_contain_text("4 of 4")
    page.evaluate("window.isFirstLoad = true")
    headline(page).select_text()
    save_picture(page, "activator-running")

    activator.terminate()
    activator.wait()
    expect(tile(page, "Running")).to_have_text("unknown")
    expect(page.locator("header.page")).to_contain_text("Activator does not answer")
    expect(page.get_by_role("figure")).to_contain_text("max 4")
    save_picture(page, "activator-stopped")

    stage.start_activator(other_applications=RESIDENT.format(count=2, folder=stage.folder))
    expect(tile(page, "Running")).to_contain_text("2 of 2")
    expect(page.get_by_role("figure")).to_contain_text("max 2")
    expect(page.locator("#application")).not_to_contain_text("does not answer")
    expect(page.locator(".runs tbody tr")).to_have_count(4)
    assert page.evaluate("window.isFirstLoad")
    save_picture(page, "activator-back")


def an_open_page_follows_a_dropped_queue_and_reports_a_failed_refresh(page: Page, stage: Stage) -> None:
    stage.sql("CREATE QUEUE dbo.Brief;")
    page.goto(stage.start_console().replace("/?", "/queue?name=%5Bdbo%5D.%5BBrief%5D&"))
    expect(page.locator("header.page")).to_contain_text("Healthy")
    stage.sql("DROP QUEUE dbo.Brief;")
    expect(headline(page)).to_have_text("No such queue")
    stage.sql("CREATE QUEUE dbo.Brief;")
    expect(page.get_by_text("No message is waiting")).to_be_visible()

    page.route("**/queue?*", lambda route: route.fulfill(status=502, body="<h1>Bad Gateway</h1>"))
    expect(page.get_by_role("alert")).to_contain_text("this page is out of date")
    expect(page.locator("#queue")).to_have_css("filter", "grayscale(1)")
    save_picture(page, "refresh-failed")
    page.unroute("**/queue?*")
    expect(page.get_by_role("alert")).to_be_hidden()


def another_database_is_named_and_its_queue_is_enabled(page: Page, stage: Stage) -> None:
    stage.sql(*(f"CREATE QUEUE dbo.Region{number:03};" for number in range(200)))
    stage.sql("ALTER QUEUE dbo.Region171 WITH STATUS = OFF;")
    page.goto(stage.start_console(connection=stage.connection("master")))
    database = names_cause(page, "database Shop.*Region171").get_by_role("link", name="Open the database")
    solve(page, "Enabled the queue", database, page.get_by_role("button", name="Enable the queue"))
    expect(headline(page)).to_have_text(GREEN)
    page.locator("summary", has_text="Shop").click()
    page.get_by_role("link", name="master").click()
    expect(page).to_have_title(re.compile("master"))


def a_backlog_without_a_consumer_is_named_and_is_seen_to_drain(page: Page, stage: Stage) -> None:
    """The backlog was sent when the first test began. The login lacks VIEW SERVER STATE."""
    page.goto(stage.start_console(connection=stage.connection(user="owner")))
    names_cause(page, "a backlog of 300 messages")
    row = page.get_by_role("row", name="dbo.Orders")
    expect(row).to_contain_text("not draining")
    stage.run("receive", "dbo.Orders", "--max", "100")
    expect(row).to_contain_text(re.compile(r"−[\d,]+\d+ (s|min)"))
    stage.run("receive", "dbo.Orders", "--max", "200")
    expect(headline(page)).to_have_text("Part of the state is unknown")


def a_stall_of_the_server_is_shown_and_the_page_is_live_soon_after(page: Page, stage: Stage) -> None:
    activator = stage.start_activator()
    page.goto(stage.start_console())
    page.get_by_role("link", name="Applications").click()
    page.get_by_role("link", name="checkout").click()
    line = page.locator("svg.running path.line")
    expect(line).to_have_attribute("d", re.compile(r"(H[^MH]*){3}$"))

    with stalled(stage.emulator, activator):
        expect(page.get_by_role("status")).to_contain_text(re.compile(r"The server is slow.*state of \d+ s ago"))
        save_picture(page, "stall")

    expect(page.locator(".notice.outdated")).to_have_count(0, timeout=RECOVERY_SECONDS * 1000)
    assert "does not answer" not in page.locator("main").inner_text()

    # The polls continue at their usual pace, on a new line.
    expect(line).to_have_attribute("d", re.compile(r"^M.*M[^M]*(H[^MH]*){3}$"), timeout=STALL_SECONDS * 1000)
    save_picture(page, "after-stall")
    page.get_by_role("link", name="dbo.Orders").click()
    expect(page.locator(".depth polyline").nth(1)).to_be_attached()
    save_picture(page, "depth-after-stall")


def a_stall_of_the_activator_and_a_lost_server_are_not_called_a_slow_server(page: Page, stage: Stage) -> None:
    activator = stage.start_activator()
    page.goto(stage.start_console())
    notices = page.get_by_role("status")

    activator.send_signal(signal.SIGSTOP)
    try:
        # The notice shows only in the last second of each poll, so a page that updates by itself could miss it.
        def has_notice() -> bool:
            page.reload()
            return "This page shows" in notices.inner_text()

        until("the page is late", has_notice)
        assert "The activator is slow" in notices.inner_text()
        save_picture(page, "stalled-activator")
    finally:
        activator.send_signal(signal.SIGCONT)

    expect(headline(page)).to_have_text(GREEN)
    expect(notices).to_be_empty()
    stage.emulator.kill()
    expect(notices).to_contain_text("This page shows")
    assert "The server cannot be reached" in notices.inner_text()
    save_picture(page, "lost-server")


def an_action_during_a_stall_is_shown_at_once(page: Page, stage: Stage) -> None:
    stage.sql("EXEC ssbroker.schedule N'web', N'orders', N'report', @cron = N'0 2 29 2 *';")
    page.goto(stage.start_console().replace("/?", "/schedules?"))
    # Playwright cannot look at a page while it waits for the next one, so the page reports the notice itself.
    signs: list[str] = []
    page.on("console", lambda line: signs.append(line.text))
    page.evaluate("""() => {
        const notice = document.getElementById("submitted");
        new MutationObserver(() => notice.hidden || console.log("shown")).observe(notice, { attributes: true });
    }""")

    with stalled(stage.emulator):
        page.get_by_role("button", name="Pause").click()
        expect(page.get_by_role("status")).to_contain_text("Working")
        save_picture(page, "action-during-stall")

    assert "shown" in signs
    expect(page.get_by_role("status")).to_contain_text("Paused the schedule")
    expect(page.get_by_role("button", name="Resume")).to_be_visible()


def a_command_within_a_sentence_is_copied_with_its_name(page: Page, stage: Stage) -> None:
    stage.sql("CREATE QUEUE dbo.[a`  b] WITH STATUS = OFF;")
    page.context.grant_permissions(["clipboard-read", "clipboard-write"])
    page.goto(stage.start_console())

    step = names_cause(page, "the queue is disabled").get_by_role("listitem").filter(has_text="Find the message")
    step.get_by_role("button", name="Copy").click()
    assert page.evaluate("navigator.clipboard.readText()") == "ssbroker peek '[dbo].[a`  b]'"
    save_picture(page, "copied-command")


def a_stall_of_the_console_is_shown_and_leaves_a_gap(page: Page, stage: Stage) -> None:
    console = stage.start("console")
    page.goto(stage.first_line(console).split()[-1])
    page.get_by_role("link", name="dbo.Orders").click()
    page.wait_for_url("**/queue?*")

    with stalled(console):
        expect(page.get_by_role("alert")).to_contain_text(re.compile(r"last updated \d+ s ago"))
        save_picture(page, "stalled-console")

    expect(page.get_by_role("alert")).to_be_hidden(timeout=RECOVERY_SECONDS * 1000)
    expect(page.locator(".depth polyline").nth(1)).to_be_attached()


def every_action_on_dead_letters_keeps_the_search(page: Page, stage: Stage) -> None:
    stage.sql(dead_letters(4, "N'no price'"), dead_letters(1, "N'the price must be 1, but is 0'"))
    stage.sql(dead_letters(2, "N'no address'"))
    page.goto(stage.start_console().replace("/?", "/dead-letters?q=price&"))

    def shows_search(messages: int) -> None:
        expect(page.get_by_role("searchbox")).to_have_value("price")
        expect(page.get_by_role("checkbox")).to_have_count(messages)

    group_of_one = page.get_by_role("row").filter(has=page.get_by_role("link", name="must be 1, but is 0"))
    solve(page, "Deleted 1", group_of_one.get_by_role("link", name="Delete"), page.get_by_role("button", name="Delete"))
    shows_search(4)
    expect(page.get_by_role("status")).to_contain_text(re.compile(r"At \d{4}-\d\d-\d\d \d\d:\d\d:\d\d UTC"))
    save_picture(page, "notice")

    page.get_by_label("Select number 1").check()
    solve(page, "Deleted 1", page.get_by_role("button", name="Delete…"), page.get_by_role("button", name="Delete 1"))
    shows_search(3)

    page.get_by_role("link", name="2", exact=True).click()
    solve(page, "Saved", page.get_by_role("button", name="Save", exact=True))
    solve(page, "Requeued 1", page.get_by_role("button", name="Requeue", exact=True))
    shows_search(2)

    page.get_by_role("link", name="Delete all").click()
    page.get_by_role("link", name="Go back").click()
    shows_search(2)


def a_double_click_runs_a_schedule_once_and_the_search_is_kept(page: Page, stage: Stage) -> None:
    schedule = "EXEC ssbroker.schedule N'web', N'orders', N'{}', @cron = N'0 2 29 2 *';"
    stage.sql(schedule.format("report"), schedule.format("backup"))
    page.goto(stage.start_console().replace("/?", "/schedules?q=report&"))

    page.get_by_role("button", name="Run now").dblclick(delay=10)
    expect(page.locator(".notice.good")).to_be_visible()
    expect(page.get_by_role("status")).not_to_contain_text("Skipped")
    expect(page.get_by_role("searchbox")).to_have_value("report")
    assert (stage.folder / "console.log").read_text().count("Request to run") == 1

    solve(page, "Removed", page.get_by_role("link", name="Remove"), page.get_by_role("button", name="Remove"))
    expect(page.get_by_text("No name matches")).to_be_visible()


def a_paused_application_has_one_number_of_waiting_messages(page: Page, stage: Stage) -> None:
    stage.start_activator()
    stage.run("activator", "pause", "checkout", "--config", str(stage.config))
    stage.sql(dialogs(36))
    stage.run("activator", "status", "--config", str(stage.config))
    stage.sql(dialogs(36))

    page.goto(stage.start_console().replace("/?", "/application?name=checkout&"))
    expect(tile(page, "Waiting")).to_have_text("72")
    assert "its queue holds 72 messages" in page.locator("#application").inner_text()
    save_picture(page, "paused")


TESTS = (
    a_disabled_queue_is_one_finding_and_is_enabled,
    a_paused_application_is_resumed,
    a_blocked_queue_is_one_finding_and_is_freed,
    failing_jobs_are_one_finding_and_are_run_now,
    a_mailing_is_cancelled_and_the_search_is_kept_at_every_step,
    dead_letters_of_one_cause_among_three_are_requeued,
    ticked_rows_are_deleted_and_the_upper_button_keeps_an_edit,
    a_list_is_reloaded_when_a_slow_action_ends,
    undeliverable_messages_and_leaked_conversations_are_named,
    a_stale_watch_and_a_killed_activator_are_named,
    an_open_page_follows_the_stop_and_the_return_of_the_activator,
    an_open_page_follows_a_dropped_queue_and_reports_a_failed_refresh,
    every_action_on_dead_letters_keeps_the_search,
    a_double_click_runs_a_schedule_once_and_the_search_is_kept,
    a_paused_application_has_one_number_of_waiting_messages,
    a_stall_of_the_server_is_shown_and_the_page_is_live_soon_after,
    a_stall_of_the_activator_and_a_lost_server_are_not_called_a_slow_server,
    an_action_during_a_stall_is_shown_at_once,
    a_command_within_a_sentence_is_copied_with_its_name,
    a_stall_of_the_console_is_shown_and_leaves_a_gap,
    another_database_is_named_and_its_queue_is_enabled,
    a_backlog_without_a_consumer_is_named_and_is_seen_to_drain,
)


def main(program: str, chromium: str, wanted: str = "") -> None:
    expect.set_options(timeout=TIMEOUT_SECONDS * 1000)
    with sync_playwright() as playwright, Stage(program) as aging:
        owner = (
            f"CREATE LOGIN owner WITH PASSWORD = '{PASSWORD}'; CREATE USER owner; ALTER ROLE db_owner ADD MEMBER owner;"
        )
        aging.sql(owner, dialogs(300))
        browser = playwright.chromium.launch(executable_path=chromium)
        for test in (test for test in TESTS if wanted in test.__name__):
            with browser.new_page() as page, aging if test is TESTS[-1] else Stage(program) as stage:
                page.set_default_timeout(TIMEOUT_SECONDS * 1000)
                try:
                    test(page, stage)
                except Exception:
                    print(page.locator("main").inner_text(), file=sys.stderr)
                    raise
            print("passed:", test.__name__.replace("_", " "), flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
