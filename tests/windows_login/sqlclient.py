"""Microsoft's own client (System.Data.SqlClient, under pythonnet) logs in as the account of its ticket.

sqlclient.py CACHE CONNECTION_STRING: prints who the server says it is. CACHE is where `.ci/install clients` installs it.
"""
import glob
import json
import os
import sys
import tempfile

from clr_loader import get_coreclr
from pythonnet import set_runtime

cache, connection_string = sys.argv[1:]
with tempfile.TemporaryDirectory() as folder:
    config = os.path.join(folder, "runtimeconfig.json")
    with open(config, "w") as file:
        framework = {"name": "Microsoft.NETCore.App", "version": "3.1.23"}
        json.dump({"runtimeOptions": {"tfm": "netcoreapp3.1", "framework": framework}}, file)
    root = glob.glob(cache + "/sqlclient/venv/lib/python3*/site-packages/dotnetcore2/bin")[0]
    set_runtime(get_coreclr(runtime_config=config, dotnet_root=root))

import clr  # noqa: E402

clr.AddReference(cache + "/sqlclient/lib/System.Data.SqlClient.dll")
from System.Data import SqlClient  # noqa: E402

connection = SqlClient.SqlConnection(connection_string)
connection.Open()
command = connection.CreateCommand()
command.CommandText = "SELECT SUSER_SNAME()"
print(command.ExecuteScalar())
