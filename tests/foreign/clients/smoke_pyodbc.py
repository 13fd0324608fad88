"""pyodbc with --driver freetds (Debian's tdsodbc) or microsoft (ODBC Driver 18, from the
mssql-python-odbc package)."""

import glob
import os
import re

import pyodbc
import smokelib


def microsoft_driver():
    import mssql_python_odbc

    found = glob.glob(
        os.path.join(
            os.path.dirname(mssql_python_odbc.__file__), "libs", "linux", "debian_ubuntu", "*", "lib", "libmsodbcsql*"
        )
    )
    if not found:
        raise smokelib.Skip("no Microsoft driver in mssql-python-odbc")
    return found[0]


class C(smokelib.Client):
    def __init__(self, a):
        super().__init__(a)
        self.ms = a.driver == "microsoft"
        self.name = "pyodbc-" + ("msodbc18" if self.ms else "freetds")

    def connect(self, timeout=0):
        a = self.a
        pw = "{{{}}}".format(a.password.replace("}", "}}")) if self.ms else a.password
        if self.ms:
            s = f"DRIVER={microsoft_driver()};Server={a.host},{a.port};UID={a.user};PWD={pw};Database={a.database};"
            if a.tls != "default":
                s += "Encrypt={};".format({"off": "no", "on": "yes", "strict": "strict"}[a.tls])
            if a.trust:
                s += "TrustServerCertificate=yes;"
            if a.ca:
                s += f"ServerCertificate={a.ca};"
        else:
            s = f"DRIVER=FreeTDS;SERVER={a.host};PORT={a.port};UID={a.user};PWD={pw};DATABASE={a.database};TDS_Version=7.4;ClientCharset=UTF-8;"
            if a.tls == "strict":
                raise smokelib.Skip("FreeTDS 1.3 has no TDS 8.0")
            if a.tls != "default":
                s += "Encryption={};".format({"off": "off", "on": "require"}[a.tls])
        pyodbc.pooling = False
        k = pyodbc.connect(s, autocommit=True, timeout=10)
        k.timeout = timeout
        return k

    def roundtrip(self, conn, values):
        # an untyped NULL goes out as varchar: say which type it is
        return self.rows(
            conn,
            "SELECT ? AS i, ? AS s, ? AS b, CAST(? AS uniqueidentifier) AS g",
            [values[0], values[1], values[2], None if values[3] is None else str(values[3])],
        )[0]

    def set_autocommit(self, conn, on):
        conn.autocommit = on

    def error(self, e):
        m = str(e.args[1]) if len(e.args) > 1 else str(e)
        n = re.search(r"\((-?\d+)\) \(SQL", m)
        return (int(n.group(1)) if n else None), m

    def cancel(self, conn, delay):
        cur = conn.cursor()
        t = smokelib.in_background(delay, cur.cancel)
        try:
            cur.execute("WAITFOR DELAY '00:00:20'")
        except pyodbc.Error as e:
            note = str(e)[:80]
        else:
            raise AssertionError("WAITFOR ran to its end")
        t.join()
        cur.close()
        return note


smokelib.main(C)
