"""Follows the recipe for migration tools in docs/database/watch.md, with Alembic and in both capture modes."""

import json
import os
import shutil
import subprocess
import tempfile
from pathlib import Path

import sqlalchemy as sa
from alembic import command
from alembic.config import Config
from steps import PASSWORD, PORT, same

HERE = Path(__file__).parent
RECIPE = (HERE / "../../../docs/database/watch.md").read_text("utf-8").split("```python\n")[1].split("```")[0]
HEADER = 'from pathlib import Path\nfrom alembic import op\nrevision = "1"\ndown_revision = None\n'
RECEIVE = "WAITFOR (RECEIVE CAST(message_body AS nvarchar(max)) FROM ssbroker_watch.Orders), TIMEOUT 60000"


def connect(database: str) -> sa.Engine:
    return sa.create_engine(sa.URL.create("mssql+pymssql", "sa", PASSWORD, "127.0.0.1", PORT, database))


def create(database: str) -> sa.Engine:
    with connect("master").execution_options(isolation_level="AUTOCOMMIT").connect() as connection:
        connection.exec_driver_sql(f"CREATE DATABASE {database}")
    engine = connect(database)
    with engine.begin() as connection:
        connection.exec_driver_sql("CREATE TABLE dbo.Orders (id int PRIMARY KEY); INSERT INTO dbo.Orders VALUES (7)")
    return engine


def print_script(mode: str) -> bytes:
    login = f"server=tcp:127.0.0.1,{PORT};user id=sa;password={PASSWORD};encrypt=false;database=Development"
    arguments = [os.environ["STACK_PROGRAM"], "watch", "add", "dbo.Orders", "--capture", mode, "--backfill"]
    return subprocess.check_output(arguments, env={**os.environ, "SSBROKER_CONNECTION": login})


def migrate(mode: str) -> None:
    engine = create(f"Production_{mode}")
    with tempfile.TemporaryDirectory() as folder:
        shutil.copy(HERE / "alembic_migrations/env.py", folder)
        versions = Path(folder, "versions")
        versions.mkdir()
        (versions / "watch.py").write_text(HEADER + RECIPE, "utf-8")
        (versions / "watch.sql").write_bytes(print_script(mode))
        config = Config(attributes={"engine": engine})
        config.set_main_option("script_location", folder)
        command.upgrade(config, "head")
    with engine.begin() as connection:
        same(json.loads(connection.exec_driver_sql(RECEIVE).scalar_one())["after"], {"id": 7})


create("Development")
for capture in ("trigger", "tracking"):
    migrate(capture)
