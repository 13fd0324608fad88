//! The dialogs that all senders to a destination share: they lead only to that destination, no handler ends them, and no
//! frozen process keeps them locked.

mod closing;
mod commits;
mod denied_ends;
mod destinations;
mod ending;
mod flushing;
mod hidden_endpoints;
mod hidden_services;
mod repairing_workers;
mod searches;
mod slow_requests;
mod trial_dialogs;

use ssbroker::Broker;
use ssbroker::client::Table;

use crate::support::{AnyServer, Backend, Link, run_script, sharing};

const OBJECTS: &str = "
    CREATE QUEUE dbo.Web; CREATE SERVICE web ON QUEUE dbo.Web;
    CREATE QUEUE dbo.Orders; CREATE SERVICE orders ON QUEUE dbo.Orders ([DEFAULT]);
    CREATE QUEUE dbo.Shipping; CREATE SERVICE shipping ON QUEUE dbo.Shipping ([DEFAULT]);
    CREATE TABLE dbo.Done (id int IDENTITY PRIMARY KEY, body nvarchar(50) NOT NULL);";

/// The brokers of a `Shop` declare these services as shared.
const SERVICES: &[&str] = &["web", "orders", "shipping", "far", "//tenant/57539", "//tenant/61757"];

pub(super) const STORE: &str = "INSERT INTO dbo.Done (body) VALUES (@P1)";

/// The endpoints that either side has ended, or that have failed.
pub(super) const FINISHED: &str = "sys.conversation_endpoints WHERE state NOT IN ('SO', 'CO')";
const OPEN_DIALOGS: &str = "sys.conversation_endpoints WHERE is_initiator = 1 AND state IN ('SO', 'CO')";

pub(super) struct Shop {
    pub(super) server: AnyServer,
    pub(super) admin: Broker,
}

impl Shop {
    /// On the emulator.
    pub(super) async fn start(tables: &[Table]) -> Self {
        Self::on(AnyServer::emulated("Shop").await, tables).await
    }

    /// On the server that `SSBROKER_TEST_SERVER` names, or else on the emulator.
    pub(super) async fn on_any_server(tables: &[Table]) -> Self {
        Self::on(AnyServer::start("Shop").await, tables).await
    }

    async fn on(server: AnyServer, tables: &[Table]) -> Self {
        let admin = sharing(server.connect().await, SERVICES);
        admin.batch(OBJECTS).await.unwrap();
        if !tables.is_empty() {
            admin.ensure_tables(tables).await.unwrap().into_result().unwrap();
        }
        Self { server, admin }
    }

    pub(super) async fn run(&self, sql: &str) {
        self.admin.batch(sql).await.unwrap();
    }

    pub(super) async fn create_roles(&self) {
        run_script(&self.admin, include_str!("../../../sql/18-roles.sql")).await;
    }

    /// The broker of another process.
    pub(super) async fn replica(&self) -> Broker {
        sharing(self.server.connect().await, SERVICES)
    }

    pub(super) async fn replica_behind_link(&self) -> (Broker, Link) {
        let link = Link::to(&self.server.emulator).await;
        let connection = link.route(&self.server.emulator.connection_string("Shop"));
        let broker = Broker::connect(&format!("{connection};Encrypt=danger_plaintext")).await.unwrap();
        (sharing(broker, SERVICES), link)
    }

    /// Creates the user `app`, runs `grants`, and connects as that user.
    pub(super) async fn log_in(&self, grants: &str) -> Broker {
        self.run(&format!("{} {grants}", self.server.create_user("app", "Secret-1234"))).await;
        sharing(Broker::connect(&self.server.connection_of("app", "Secret-1234")).await.unwrap(), SERVICES)
    }

    pub(super) async fn count(&self, from: &str) -> i32 {
        let counted = self.admin.execute(&format!("SELECT COUNT(*) FROM {from}"), &[]).await.unwrap();
        counted.first_row().unwrap().get(0).unwrap()
    }

    pub(super) async fn texts(&self, sql: &str) -> Vec<String> {
        self.admin.execute(sql, &[]).await.unwrap().deserialize().unwrap()
    }

    /// The bodies of the application's messages on a queue, in the order of their arrival.
    pub(super) async fn queued(&self, queue: &str) -> Vec<String> {
        self.texts(&format!(
            "SELECT CAST(message_body AS varchar(50)) FROM {queue} WHERE message_type_name = N'DEFAULT' ORDER BY queuing_order"
        ))
        .await
    }

    /// Lets every open dialog exceed its lifetime.
    pub(super) async fn fail_dialogs(&self) {
        let open = self.admin.execute(&format!("SELECT conversation_handle FROM {OPEN_DIALOGS}"), &[]).await;
        for row in open.unwrap().into_rows() {
            self.server.emulator.fail_conversation(row.get(0).unwrap(), 8489, "the lifetime is over");
        }
    }
}
