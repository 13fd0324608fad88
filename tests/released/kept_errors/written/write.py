#!/usr/bin/env python3
"""Has the program of commit b841e8c2 write the files in this folder: write.py PROGRAM"""

import shutil
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2]))
from jobs_and_servers.written.write import write_scripts
from recording import options

HERE = Path(__file__).resolve().parent
PREVIOUS = HERE / "../../unread_errors/written"
VERSION_9 = HERE / "../../../../src/cli/verify/checks/version_9"

if __name__ == "__main__":
    if options([]) != (PREVIOUS / "options.txt").read_text().splitlines():
        sys.exit("the options differ from those of the previous release")

    shutil.copy(PREVIOUS / "objects.sql", HERE)
    write_scripts(HERE)
    (HERE / "objects.sql").unlink()

    for name in ("tables.sql", "watch-orders.sql", "subscribe-search.sql"):
        (HERE / "sql" / name).replace(VERSION_9 / name)
