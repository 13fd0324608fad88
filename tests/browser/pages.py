#!/usr/bin/env python3
"""Opens every page of the console behind nginx, under a path prefix: light, dark and on a phone, each checked by axe.

usage: pages.py PROGRAM CHROMIUM AXE NGINX [FOLDER]

With FOLDER, it also saves pictures of the pages there. `.ci/install browser` installs the tools.
"""

import os
import socket
import subprocess
import sys
from pathlib import Path
from urllib.parse import quote, urlsplit

from playwright.sync_api import Browser, Page, expect, sync_playwright
from stage import TIMEOUT_SECONDS, Stage, dead_letters, dialogs, until

ORDERS = quote("[dbo].[Orders]")
PAGES = {
    "overview": "",
    "findings": "findings",
    "map": "map",
    "find": "find?q=e",
    "queue": f"queue?name={ORDERS}",
    "free": f"queue/free?name={ORDERS}",
    "retries": "retries",
    "failed-jobs": "retries?state=failed",
    "retries-confirm": "retries/confirm?action=dead-letter",
    "job": "retries/job?id=jobs-1",
    "job-settings": f"retries/settings?queue={ORDERS}",
    "schedules": "schedules",
    "schedules-confirm": "schedules/confirm?target=id%3Dsql-1",
    "dead-letters": "dead-letters",
    "dead-letters-confirm": "dead-letters/confirm?action=delete",
    "dead-letter": "dead-letters/message?id=9",
    "unsent": "unsent",
    "watches": "watches",
    "watch": "watch?name=Prices",
    "applications": "applications",
    "application": "application?name=checkout",
    "launched": "application?name=billing",
    "other-database": "?database=master",
    "missing": "nothing/here",
}
DESKTOP, PHONE = {"width": 1280, "height": 860}, {"width": 390, "height": 844}
LOOKS = {"light": ("light", DESKTOP), "dark": ("dark", DESKTOP), "phone": ("light", PHONE)}

# Its first process crashes. The others stay busy until the stage removes its folder.
LAUNCHED = """
[[app]]
name = "billing"
on = {{ database = "Shop", schema = "dbo", queue = "BillingNotificationsTargetQueue" }}
min = 2
max = 2
command = "sh"
args = ["-c", '''
if mkdir {folder}/crashed; then
    echo "Unhandled exception. System.InvalidOperationException: no price list" >&2
    echo "   at Billing.Main(String[] args)" >&2
    exit 1
fi
while [ -d {folder} ]; do sleep 1; done''']
"""

# The second location has nginx's default Host header, which names the console's own address.
NGINX = """
daemon off; master_process off; pid nginx.pid; error_log stderr;
events {{}}
http {{
    access_log off; log_not_found off;
    client_body_temp_path tmp; proxy_temp_path tmp; fastcgi_temp_path tmp; uwsgi_temp_path tmp; scgi_temp_path tmp;
    server {{
        listen 127.0.0.1:{port};
        location /ops/broker/ {{
            proxy_pass http://{console}/;
            proxy_set_header Host $http_host;
            proxy_cookie_path / /ops/broker/;
        }}
        location /careless/ {{ proxy_pass http://{console}/; }}
        location = /runbook {{ default_type text/html; return 200 '<title>Runbook</title>'; }}
    }}
}}
"""

OUT_OF_REACH = """() => [document.documentElement, ...document.querySelectorAll("main :is(button, .button, .tick input)")]
    .filter((it) => Math.max(it.getBoundingClientRect().right, it.scrollWidth) > innerWidth)
    .map((it) => it.outerHTML.slice(0, 200))"""


def cause_trouble(stage: Stage) -> None:
    """Gives every page something to show."""
    stage.sql("CREATE TABLE dbo.Prices (id int PRIMARY KEY, price money);")
    stage.run("watch", "add", "dbo.Prices", "--capture", "trigger", "--yes")
    for part in ("billing", "stock"):
        service = f"http://schemas.contoso.com/{part}/v2/TargetService"
        queue = f"dbo.{part.title()}NotificationsTargetQueue"
        stage.sql(
            f"CREATE QUEUE {queue}; CREATE SERVICE [{service}] ON QUEUE {queue} ([DEFAULT]);", dialogs(2, to=service)
        )
    stage.sql(
        "ALTER TABLE dbo.Prices ADD currency char(3); ALTER QUEUE dbo.StockNotificationsTargetQueue WITH STATUS = OFF;",
        dead_letters(6, "CONCAT(N'the partner rejected order ', @n, N' with code 4001')"),
        dead_letters(3, "N'KeyError: price'"),
        dialogs(3, to="ordres"),
        "EXEC ssbroker.send @from = N'web', @to = N'orders', @text = N'reminder', @after_seconds = 3600;",
        "EXEC ssbroker.schedule N'web', N'orders', N'report', @cron = N'0 2 29 2 *', @time_zone = N'Tokyo Standard Time';",
        """INSERT INTO ssbroker.retries (queue_name, due, attempts, retries, last_reason, conversation_group_id,
            conversation_handle, message_sequence_number, service_name, service_contract_name, message_type_name, validation, priority)
        SELECT N'[dbo].[Replies]', DATEADD(hour, hours, SYSUTCDATETIME()), 3, 1, N'the mail server answered 451', NEWID(),
            NEWID(), 0, N'web', N'DEFAULT', N'DEFAULT', N'N', 5 FROM (VALUES (0), (1)) AS due (hours);""",
        """INSERT INTO ssbroker.work_items (queue_name, stored, due, attempts, lease, leased_until, lost_leases,
            conversation_group_id, conversation_handle, message_sequence_number, service_name, service_contract_name,
            message_type_name, validation, priority)
        SELECT N'[dbo].[Replies]', SYSUTCDATETIME(), later, 0, NEWID(), later, 0, NEWID(), NEWID(), 0, N'web',
            N'DEFAULT', N'DEFAULT', N'N', 5 FROM (VALUES (DATEADD(hour, 1, SYSUTCDATETIME()))) AS lease (later);""",
        """EXEC ssbroker.set_target N'ordres', N'shared';
        EXEC ssbroker.schedule N'web', N'ordres', N'invoices', @cron = N'0 18 L * *';
        EXEC ssbroker_internal.change_schedule N'web', N'invoices', 'run';""",
        "EXEC ssbroker.set_jobs N'dbo.Replies', @paused = 1, @rate = N'100/m', @reason = N'migration';",
        """INSERT INTO ssbroker.unsent (noted, from_service_name, to_service_name, contract_name, message_type_name, error_code, reason)
        VALUES (SYSUTCDATETIME(), N'web', N'archive', N'DEFAULT', N'DEFAULT', 8408, N'the contract is not supported');""",
    )
    stage.status_for = lambda _body: 503
    stage.start_activator(other_applications=LAUNCHED.format(folder=stage.folder))
    stage.sql(dialogs(8))
    until("the endpoint has failed", lambda: stage.count("ssbroker.attempts WITH (NOLOCK)") >= 5)
    history = ("activator", "status", "--config", str(stage.config), "--history", "billing")
    until("the launched program has crashed", lambda: "no price list" in stage.run(*history))


def start_nginx(stage: Stage, nginx: str, console: str) -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        port = free.getsockname()[1]
    (stage.folder / "nginx.conf").write_text(NGINX.format(port=port, console=console))
    process = subprocess.Popen([os.path.abspath(nginx), "-p", stage.folder, "-c", "nginx.conf", "-e", "stderr"])
    stage.callback(process.wait)
    stage.callback(process.terminate)

    def is_listening() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    until("nginx listens", is_listening)
    return port


def follow_link_from_another_site(page: Page, port: int, address: str) -> None:
    # To a browser, localhost and 127.0.0.1 are different sites.
    page.goto(f"http://localhost:{port}/runbook")
    page.set_content(f"<a href='{address}'>console</a>")
    page.get_by_role("link").click()


def links_and_actions_work_under_a_prefix(browser: Browser, port: int, token: str) -> None:
    root = f"http://127.0.0.1:{port}/ops/broker/"
    with browser.new_page() as page:
        # The second link has only the cookie that the first one set.
        for number, query in ((1, f"&{token}"), (2, "")):
            follow_link_from_another_site(page, port, f"{root}dead-letters/message?id={number}{query}")
            expect(page.get_by_role("heading", level=1)).to_have_text(f"Dead letter {number}")
            assert page.url == f"{root}dead-letters/message?id={number}"
        page.get_by_role("link", name="Delete…").click()
        page.get_by_role("button", name="Delete 1 dead letter").click()
        expect(page.get_by_role("status")).to_contain_text("Deleted 1 dead letter.")
        assert page.url.startswith(f"{root}dead-letters?")

        page.goto(f"http://127.0.0.1:{port}/careless/applications?{token}")
        page.get_by_role("button", name="Pause").first.click()
        expect(page.locator("body")).to_contain_text("proxy_set_header Host $http_host")


def faults_of_pages(page: Page, root: str, axe: str, pictures: str | None) -> list[str]:
    faults = []
    for name, address in PAGES.items():
        page.goto(root + address)
        assert "Not available" not in page.content() and "Nothing to do" not in page.content(), name
        addresses = page.evaluate("[...document.links].map((it) => new URL(it.getAttribute('href'), location).href)")
        faults += [f"{name}: leaves the prefix: {it}" for it in addresses if not it.startswith(root)]
        page.evaluate("document.querySelector('figure details')?.toggleAttribute('open')")
        page.evaluate(axe)
        for look, (scheme, size) in LOOKS.items():
            page.emulate_media(color_scheme=scheme)
            page.set_viewport_size(size)
            for violation in page.evaluate("axe.run({ resultTypes: ['violations'] })")["violations"]:
                faults.append(f"{name}, {look}: {violation['id']}: {violation['nodes'][0]['html'][:200]}")
            faults += [f"{name}, {look}: out of reach: {it}" for it in page.evaluate(OUT_OF_REACH)]
            if pictures:
                page.screenshot(path=Path(pictures, f"{name}-{look}.png"), full_page=True)
    return faults


def main(program: str, chromium: str, axe: str, nginx: str, pictures: str | None = None) -> None:
    expect.set_options(timeout=TIMEOUT_SECONDS * 1000)
    with sync_playwright() as playwright, Stage(program) as stage:
        cause_trouble(stage)
        console = urlsplit(stage.start_console())
        port = start_nginx(stage, nginx, console.netloc)
        browser = playwright.chromium.launch(executable_path=chromium)
        links_and_actions_work_under_a_prefix(browser, port, console.query)
        print("passed: links and actions work under a prefix", flush=True)

        page, root = browser.new_page(), f"http://127.0.0.1:{port}/ops/broker/"
        page.goto(f"{root}?{console.query}")
        page.goto(root + PAGES["queue"])
        expect(page.get_by_role("heading", name="Blocked conversations")).to_be_visible()
        faults = faults_of_pages(page, root, Path(axe).read_text(encoding="utf-8"), pictures)
        assert not faults, "\n".join(faults)
        print(f"passed: {len(PAGES)} pages are accessible in light, in dark and on a phone", flush=True)


if __name__ == "__main__":
    main(*sys.argv[1:])
