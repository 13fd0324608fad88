//! The emulator as a separate process, with a keytab.

use std::io::{BufRead, BufReader};
use std::process::{Child, Stdio};

use super::domain::Domain;

/// Logins and a database that they may use; `stranger` has none.
const OBJECTS: &str = "CREATE LOGIN [CORP\\orders] FROM WINDOWS WITH DEFAULT_DATABASE = [Orders];
GO
USE master;
GRANT VIEW SERVER STATE TO [CORP\\orders];
GO
USE Orders;
CREATE USER [CORP\\orders] FOR LOGIN [CORP\\orders];
ALTER ROLE db_owner ADD MEMBER [CORP\\orders];
CREATE QUEUE dbo.Notifications;
CREATE SERVICE [//notify] ON QUEUE dbo.Notifications ([http://schemas.microsoft.com/SQL/Notifications/PostEventNotification]);
CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE Orders;
CREATE EVENT NOTIFICATION A ON QUEUE dbo.Orders FOR QUEUE_ACTIVATION TO SERVICE '//notify', 'current database';
CREATE EVENT NOTIFICATION D ON QUEUE dbo.Orders FOR BROKER_QUEUE_DISABLED TO SERVICE '//notify', 'current database';
";

pub(super) struct Server {
    process: Child,
    pub(super) port: u16,
}

impl Server {
    /// With a name in the domain, and the database `Orders`.
    pub(super) fn start(domain: &Domain) -> Self {
        let (script, certificate) = (domain.path("objects.sql"), domain.path("server.pem"));
        std::fs::write(&script, OBJECTS).unwrap();
        let mut command = domain.command(crate::support::PROGRAM);
        command.args(["emulator", "--listen", "127.0.0.1:0", "--database", "Orders", "--script"]).arg(script);
        command.arg("--keytab").arg(domain.path("server.keytab")).arg("--certificate").arg(certificate);
        let mut process =
            command.env("SSBROKER_EMULATOR_PASSWORD", "x").stdout(Stdio::piped()).spawn().unwrap();
        let mut lines = BufReader::new(process.stdout.take().unwrap()).lines();
        let first = lines.next().unwrap().unwrap();
        let port = first.rsplit(':').next().unwrap().parse().unwrap();
        domain.add_service(&format!("MSSQLSvc/localhost:{port}"));
        Self { process, port }
    }

    /// A connection string that logs in as the account of this process, without retries.
    pub(super) fn connection(&self, rest: &str) -> String {
        format!("Server=localhost,{};Integrated Security=true;Connect Retry Count=0;{rest}", self.port)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
