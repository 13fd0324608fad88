"""python-tds (pure Python).  TLS only when --ca is given (needs pyOpenSSL)."""

import pytds
import smokelib


class C(smokelib.Client):
    name = "python-tds"

    def connect(self, timeout=None, pooling=False):
        a = self.a
        kw = {}
        if a.tls in ("on", "default") and a.ca:
            kw = {"cafile": a.ca, "validate_host": not a.trust}
        elif a.tls == "on":
            raise smokelib.Skip("python-tds has no TLS without --ca")
        elif a.tls == "strict":
            raise smokelib.Skip("python-tds has no TDS 8.0")
        return pytds.connect(
            a.host,
            port=a.port,
            user=a.user,
            password=a.password,
            database=a.database,
            autocommit=True,
            login_timeout=10,
            timeout=timeout or None,
            appname="smoke-pytds",
            pooling=pooling,
            **kw,
        )

    def mark(self, i):
        return "%s"

    def binary(self, b):
        return pytds.Binary(b)

    def set_autocommit(self, conn, on):
        conn.autocommit = on

    def error(self, e):
        return getattr(e, "msg_no", None) or getattr(e, "number", None), str(e)

    def cancel(self, conn, delay):
        # a socket timeout inside the driver makes it send the attention signal
        k = self.connect(timeout=1)
        try:
            self.rows(k, "WAITFOR DELAY '00:00:20'")
        except pytds.TimeoutError:
            pass
        else:
            raise AssertionError("WAITFOR ran to its end")
        got = self.rows(k, "SELECT 1")
        smokelib.check(got == [(1,)], f"unusable after the cancel: {got!r}")
        k.close()
        return "query timeout; same connection went on"

    def pool(self):
        k = self.connect(pooling=True)
        k.autocommit = False
        self.rows(k, "SELECT 1")
        k.close()
        k = self.connect(pooling=True)  # sends sp_reset_connection
        k.autocommit = True  # the pool kept the old setting
        n = smokelib.trancount(self, k)
        k.close()
        smokelib.check(n == 0, f"@@TRANCOUNT {n} on a pooled connection")


smokelib.main(C)
