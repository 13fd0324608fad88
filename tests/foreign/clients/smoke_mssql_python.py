"""mssql-python (Microsoft; its own copy of ODBC Driver 18)."""

import mssql_python
import smokelib


class C(smokelib.Client):
    name = "mssql-python"
    error_numbers = False  # only a text that depends on the SQLSTATE

    def connect(self, timeout=0):
        a = self.a
        password = a.password.replace("}", "}}")
        s = f"Server={a.host},{a.port};UID={a.user};PWD={{{password}}};Database={a.database};"
        if a.tls != "default":
            s += "Encrypt={};".format({"off": "no", "on": "yes", "strict": "strict"}[a.tls])
        if a.trust:
            s += "TrustServerCertificate=yes;"
        if a.ca:
            s += f"ServerCertificate={a.ca};"
        k = mssql_python.connect(s, autocommit=True)
        k.timeout = timeout  # of a query; the keyword of connect() is another one
        return k

    def set_autocommit(self, conn, on):
        conn.setautocommit(on)

    def error(self, e):
        return None, str(e)

    def cancel(self, conn, delay):
        k = self.connect(timeout=1)
        try:
            self.rows(k, "WAITFOR DELAY '00:00:20'")
        except mssql_python.Error as e:
            note = str(e)[:80]
        else:
            raise AssertionError("WAITFOR ran to its end")
        got = self.rows(k, "SELECT 1")
        smokelib.check(got == [(1,)], f"unusable after the cancel: {got!r}")
        k.close()
        return f"query timeout ({note})"

    def pool(self):
        k = self.connect()  # pooling is on by default
        k.setautocommit(False)
        self.rows(k, "BEGIN TRANSACTION")
        k.close()
        k = self.connect()
        n = smokelib.trancount(self, k)
        k.close()
        smokelib.check(n == 0, f"@@TRANCOUNT {n} on a pooled connection")


smokelib.main(C)
