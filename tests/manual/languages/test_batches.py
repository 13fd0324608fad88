"""Each batch of the manual that changes a row and then sends, run in one call of each driver for Python."""

import re
from contextlib import closing
from pathlib import Path
from typing import Any

import mssql_python
import mssql_python_odbc
import pymssql
import pytest
from conftest import DOCS, PASSWORD, Desk

TABLES = """CREATE TABLE dbo.Orders (item nvarchar(50));
CREATE TABLE dbo.Customers (address nvarchar(200));
CREATE TABLE dbo.reports (id int PRIMARY KEY, job nvarchar(max) NOT NULL, parts_left int);
CREATE TABLE dbo.parts (report int, part int);
CREATE TABLE dbo.later (id int);"""
# The report 1 has one part left, and there is no report 2.
RESET = """SET NOCOUNT ON;
DELETE FROM dbo.Orders; DELETE FROM dbo.Customers; DELETE FROM dbo.reports; DELETE FROM dbo.parts; DELETE FROM dbo.later;
INSERT INTO dbo.reports VALUES (1, N'{}', 1); INSERT INTO dbo.parts VALUES (1, 1);"""
ROWS = """SELECT (SELECT COUNT(*) FROM dbo.Orders), (SELECT COUNT(*) FROM dbo.Customers),
    (SELECT COUNT(*) FROM dbo.reports), (SELECT COUNT(*) FROM dbo.parts)"""
QUEUED = "SELECT (SELECT COUNT(*) FROM dbo.mail_queue) + (SELECT COUNT(*) FROM dbo.orders_queue)"


def batches() -> list[str]:
    """Returns the batches, each with its parameters."""
    pages = [page.read_text() for page in [*DOCS.rglob("*.md"), DOCS.parent / "README.md"]]
    blocks = [block for page in pages for block in re.findall(r"(?ms)^```sql\n(.*?)^```", page)]
    sending = [it for it in blocks if re.search(r"(?s)\b(INSERT|UPDATE|DELETE)\b.*EXEC ssbroker\.(send|schedule)\b", it)]
    assert len(sending) >= 5

    def declarations(batch: str) -> str:
        values = f"@id int = {1 if '@part' in batch else 2}, @part int = 1, @job nvarchar(9) = N'job'"
        return f"DECLARE {values};\n" if "@id" in batch else ""

    return [declarations(batch) + batch for batch in sending]


def connect(driver: str, port: str, autocommit: bool) -> Any:
    if driver == "pymssql":
        return pymssql.connect("127.0.0.1", "sa", PASSWORD, "Shop", port=port, autocommit=autocommit)

    settings = f"Server=127.0.0.1,{port};UID=sa;PWD={PASSWORD};Database=Shop;TrustServerCertificate=yes"
    if driver == "mssql-python":
        mssql_python.pooling(enabled=False)
        return mssql_python.connect(settings, autocommit=autocommit)

    pyodbc = pytest.importorskip("pyodbc", reason="pyodbc needs unixODBC", exc_type=ImportError)
    pyodbc.pooling = False
    libraries = list(Path(mssql_python_odbc.__file__).parent.glob("libs/linux/debian_ubuntu/*/lib/libmsodbcsql*"))
    if not libraries:
        pytest.skip("mssql-python-odbc has no driver for this system")
    return pyodbc.connect(f"DRIVER={libraries[0]};{settings}", autocommit=autocommit)


def first_row(cursor: Any, query: str) -> tuple:
    cursor.execute(query)
    return tuple(cursor.fetchall()[0])


@pytest.mark.parametrize("driver", ["pymssql", "mssql-python", "pyodbc"])
def test_a_batch_sends_or_reports_its_failure_and_leaves_nothing_behind(desk: Desk, driver: str) -> None:
    port = desk.start_emulator()
    desk.run("ssbroker init mail --jobs --language shell; ssbroker init orders --language shell --add")
    desk.run("ssbroker setup run setup.sql; ssbroker setup run orders-setup.sql")
    desk.run("ssbroker setup run -", TABLES)
    owner = desk.cleanup.enter_context(connect("pymssql", port, autocommit=True)).cursor()

    for batch in batches():
        broken = batch.replace("N'mail'", "N'missing'").replace("//orders/client", "//missing/client")
        for autocommit in [False, True]:
            owner.execute(RESET)
            rows, (queued,) = first_row(owner, ROWS), first_row(owner, QUEUED)
            with closing(connect(driver, port, autocommit)) as connection:
                cursor = connection.cursor()
                options = first_row(cursor, "SELECT @@OPTIONS")

                with pytest.raises(Exception, match=r"missing.*does not exist"):
                    cursor.execute(broken)
                cursor.execute("INSERT INTO dbo.later VALUES (1)")
                assert (cursor.rowcount, first_row(cursor, "SELECT @@OPTIONS")) == (1, options), batch
                if first_row(cursor, "SELECT @@TRANCOUNT") != (0,):
                    assert not autocommit, batch
                    connection.commit()
                assert (first_row(owner, ROWS), first_row(owner, "SELECT COUNT(*) FROM dbo.later")) == (rows, (1,)), batch

            with closing(connect(driver, port, autocommit)) as connection:
                cursor = connection.cursor()
                cursor.execute(batch)
                assert first_row(cursor, "SELECT @@OPTIONS") == options, batch
                connection.commit()
            assert first_row(owner, ROWS) != rows and first_row(owner, QUEUED) == (queued + 1,), batch
