"""pymssql (FreeTDS, DB-Library).  Parameters are put into the text by the client."""

import contextlib
import uuid

import pymssql
import smokelib


class C(smokelib.Client):
    name = "pymssql"

    def connect(self, timeout=0):
        a = self.a
        kw = {}
        if a.tls == "off":
            kw["encryption"] = "off"
        elif a.tls in ("on", "strict"):
            kw["encryption"] = "require" if a.tls == "on" else "strict"
        return pymssql.connect(
            server=a.host,
            port=str(a.port),
            user=a.user,
            password=a.password,
            database=a.database,
            autocommit=True,
            login_timeout=10,
            timeout=timeout,
            appname="smoke-pymssql",
            tds_version="7.4",
            **kw,
        )

    def mark(self, i):
        return "%s"

    def binary(self, b):
        return bytearray(b)  # plain bytes may become a '...' literal, bytearray is 0x...

    def rows(self, conn, sql, params=()):
        # uuid and bytes have no literal of their own here: spell them out
        def lit(v):
            return str(v) if isinstance(v, uuid.UUID) else v

        return super().rows(conn, sql, [lit(v) for v in params])

    def roundtrip(self, conn, values):
        # an empty or NULL value has no type in a bare literal, hence the casts
        return self.rows(
            conn,
            "SELECT CAST(%s AS int) AS i, CAST(%s AS nvarchar(4000)) AS s, "
            "CAST(%s AS varbinary(max)) AS b, CAST(%s AS uniqueidentifier) AS g",
            values,
        )[0]

    def set_autocommit(self, conn, on):
        conn.autocommit(on)

    def error(self, e):
        n, m = e.args[0] if isinstance(e.args[0], tuple) else e.args[:2]
        return int(n), m.decode() if isinstance(m, bytes) else str(m)

    def cancel(self, conn, delay):
        # no thread-safe cancel; its query timeout does not send Attention, it closes the socket
        k = self.connect(timeout=1)
        try:
            self.rows(k, "WAITFOR DELAY '00:00:20'")
        except pymssql.Error:
            with contextlib.suppress(Exception):
                k.close()
            return "reconnect"
        raise AssertionError("WAITFOR ran to its end")


smokelib.main(C)
