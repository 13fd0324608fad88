//! Several emulated servers that trust each other by their Windows accounts, which takes the least set-up.

use ssbroker::Broker;
use ssbroker_emulator::EmulatorBuilder;

use super::Embedded;

/// Starts servers that may all connect to each other's port 4022.
pub(crate) async fn linked_servers<const N: usize>(
    builder: EmulatorBuilder,
    names: [&str; N],
) -> [Embedded; N] {
    let servers: Vec<Embedded> =
        builder.start_servers(&names).await.unwrap().into_iter().map(Embedded::of).collect();
    let mut script = "CREATE ENDPOINT Link STATE = STARTED AS TCP (LISTENER_PORT = 4022) FOR SERVICE_BROKER \
                      (AUTHENTICATION = WINDOWS);"
        .to_owned();
    for name in names {
        let login = format!("[CORP\\{name}$]");
        script += &format!("CREATE LOGIN {login} FROM WINDOWS; GRANT CONNECT ON ENDPOINT::Link TO {login};");
    }
    for server in &servers {
        // TLS would use random numbers that a seeded simulation cannot replay.
        let connection = server.emulator.connection_string("master") + ";Encrypt=danger_plaintext";
        Broker::connect(&connection).await.unwrap().batch(&script).await.unwrap();
    }
    servers.try_into().unwrap_or_else(|_| unreachable!("one server starts for each name"))
}
