"""System.Data.SqlClient 4.6 (.NET), as Microsoft ships it in the mssql-cli wheel, under pythonnet.

Environment (set by ./run): SMOKE_DOTNET_ROOT, SMOKE_SQLCLIENT_DIR, LD_LIBRARY_PATH with an
OpenSSL 1.1, DOTNET_SYSTEM_GLOBALIZATION_INVARIANT=1.
"""

import json
import os
import tempfile
import time
import uuid

import smokelib
from clr_loader import get_coreclr
from pythonnet import set_runtime

_d = tempfile.mkdtemp()
_cfg = os.path.join(_d, "runtimeconfig.json")
with open(_cfg, "w") as _f:
    json.dump(
        {
            "runtimeOptions": {
                "tfm": "netcoreapp3.1",
                "framework": {"name": "Microsoft.NETCore.App", "version": "3.1.23"},
            }
        },
        _f,
    )
set_runtime(get_coreclr(runtime_config=_cfg, dotnet_root=os.environ["SMOKE_DOTNET_ROOT"]))
os.remove(_cfg)
os.rmdir(_d)

import clr

clr.AddReference(os.path.join(os.environ["SMOKE_SQLCLIENT_DIR"], "System.Data.SqlClient.dll"))
import System
from System import Array, Byte, DBNull, Guid
from System.Data import SqlClient, SqlDbType


class C(smokelib.Client):
    name = "System.Data.SqlClient"
    extra = ("transaction_scope", "sqldependency")

    def text(self, extra=""):
        a = self.a
        password = a.password.replace('"', '""')
        s = f'Data Source=tcp:{a.host},{a.port};User ID={a.user};Password="{password}";'
        s += f"Initial Catalog={a.database};Connect Timeout=10;"
        if a.tls == "strict":
            raise smokelib.Skip("System.Data.SqlClient has no TDS 8.0")
        if a.tls != "default":
            s += f"Encrypt={'true' if a.tls == 'on' else 'false'};"
        if a.trust:
            s += "TrustServerCertificate=true;"
        return s + "Application Name=smoke-sqlclient;" + extra

    def connect(self, timeout=0):
        k = SqlClient.SqlConnection(self.text("Pooling=false;"))
        k.Open()
        self.tx = None
        return k

    def close(self, conn):
        conn.Close()

    def mark(self, i):
        return f"@p{i}"

    def command(self, conn, sql, params=()):
        cm = conn.CreateCommand()
        cm.CommandText = sql
        cm.CommandTimeout = 30
        cm.Transaction = self.tx
        for i, v in enumerate(params):
            if isinstance(v, int):
                p = cm.Parameters.Add(f"@p{i}", SqlDbType.Int)
                p.Value = System.Int32(v)
            elif isinstance(v, str):
                p = cm.Parameters.Add(f"@p{i}", SqlDbType.NVarChar, 4000)
                p.Value = v
            elif isinstance(v, (bytes, bytearray)):
                p = cm.Parameters.Add(f"@p{i}", SqlDbType.VarBinary, -1)
                p.Value = Array[Byte](bytes(v))
            else:
                p = cm.Parameters.Add(f"@p{i}", SqlDbType.UniqueIdentifier)
                p.Value = DBNull.Value if v is None else Guid(str(v))
        return cm

    def back(self, v):
        if v is None or isinstance(v, DBNull):
            return None
        if isinstance(v, Guid):
            return uuid.UUID(v.ToString())
        if isinstance(v, Array[Byte]):
            return bytes(v)
        return v

    def results(self, conn, sql, params=()):
        cm = self.command(conn, sql, params)
        out = []
        rd = cm.ExecuteReader()
        try:
            while True:
                if rd.FieldCount:
                    rows = []
                    while rd.Read():
                        rows.append(tuple(self.back(rd.GetValue(i)) for i in range(rd.FieldCount)))
                    out.append(rows)
                if not rd.NextResult():
                    break
        finally:
            rd.Close()
            cm.Dispose()
        return out

    def rows(self, conn, sql, params=()):
        r = self.results(conn, sql, params)
        return r[-1] if r else []

    def set_autocommit(self, conn, on):
        if on:
            if self.tx is not None:
                self.tx.Rollback()
            self.tx = None
        else:
            self.tx = conn.BeginTransaction()

    def commit(self, conn):
        self.tx.Commit()
        self.tx = conn.BeginTransaction()

    def rollback(self, conn):
        self.tx.Rollback()
        self.tx = conn.BeginTransaction()

    def error(self, e):
        return getattr(e, "Number", None), str(getattr(e, "Message", e))

    def cancel(self, conn, delay):
        # Cancel() of this release cannot pass a synchronous read that waits: use the async call
        cm = self.command(conn, "WAITFOR DELAY '00:00:20'")
        task = cm.ExecuteNonQueryAsync()
        t = smokelib.in_background(delay, cm.Cancel)
        try:
            task.Wait()
        except System.AggregateException as e:
            inner = e
            while getattr(inner, "InnerException", None) is not None and not hasattr(inner, "Number"):
                inner = inner.InnerException
            note = "{} {}".format(getattr(inner, "Number", "?"), str(inner.Message).replace("\n", " ")[:70])
        else:
            raise AssertionError("WAITFOR ran to its end")
        t.join()
        # and by the command's own timeout
        cm = self.command(conn, "WAITFOR DELAY '00:00:20'")
        cm.CommandTimeout = 1
        try:
            cm.ExecuteNonQuery()
        except SqlClient.SqlException as e:
            return f"cancel: {note}; timeout: {e.Number}"
        raise AssertionError("WAITFOR ran to its end")

    def pool(self):
        s = self.text("Pooling=true;Max Pool Size=1;")
        k = SqlClient.SqlConnection(s)
        k.Open()
        self.tx = None
        self.rows(k, "BEGIN TRANSACTION")
        id1 = self.rows(k, "SELECT @@SPID")[0][0]
        k.Close()
        k = SqlClient.SqlConnection(s)
        k.Open()
        id2 = self.rows(k, "SELECT @@SPID")[0][0]
        n = smokelib.trancount(self, k)
        k.Close()
        SqlClient.SqlConnection.ClearAllPools()
        smokelib.check(n == 0, f"@@TRANCOUNT {n} on a pooled connection")
        return f"@@SPID {id1} then {id2}"

    def step_transaction_scope(self, conn):
        """An ambient System.Transactions transaction around a pooled connection."""
        clr.AddReference("System.Transactions.Local")
        from System.Transactions import TransactionScope

        s = self.text("Pooling=true;Max Pool Size=1;")
        self.tx = None
        scope = TransactionScope()
        k = SqlClient.SqlConnection(s)
        k.Open()
        n1 = smokelib.trancount(self, k)
        k.Close()
        scope.Complete()
        scope.Dispose()
        k = SqlClient.SqlConnection(s)
        k.Open()
        n2 = smokelib.trancount(self, k)
        k.Close()
        SqlClient.SqlConnection.ClearAllPools()
        smokelib.check((n1, n2) == (1, 0), f"@@TRANCOUNT inside {n1}, after {n2}")

    def step_sqldependency(self, conn):
        """SqlDependency.Start creates a queue with an activation procedure and a service, begins
        a dialog to itself, sets a conversation timer and waits in RECEIVE; Stop removes all."""
        s = self.text("Pooling=false;")
        count = "SELECT COUNT(*) FROM sys.services WHERE name LIKE 'SqlQueryNotificationService-%'"
        before = int(self.rows(conn(), count)[0][0])
        smokelib.check(SqlClient.SqlDependency.Start(s), "Start returned False")
        time.sleep(1)
        during = int(self.rows(conn(), count)[0][0])
        smokelib.check(SqlClient.SqlDependency.Stop(s), "Stop returned False")
        return f"services before {before}, during {during}"


smokelib.main(C)
