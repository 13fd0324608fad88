//! Runs the `main` of a copied block in a process of its own, which is this test program started again.

use ssbroker::Broker;

use super::code::{launching, logins, migration, other_database, readme, sending, workers};

/// Names the copy that the process runs.
const COPY: &str = "MANUAL_PROGRAM";

/// Shell code that becomes the program.
pub(super) fn start_script(copy: &str) -> String {
    let tests = std::env::current_exe().unwrap();
    format!("{COPY}={copy} exec {tests:?} --ignored --nocapture --exact manual::guide::programs::program\n")
}

/// This example takes over a signal, so it cannot run in the process of a test.
#[tokio::main]
async fn serve_until_sigterm() -> Result<(), Box<dyn std::error::Error>> {
    let broker = Broker::connect(&std::env::var("SSBROKER_CONNECTION")?).await?;
    workers::stopping::serve(broker, workers::service::ship).await
}

#[test]
#[ignore = "runs as a child process of another test"]
fn program() -> Result<(), Box<dyn std::error::Error>> {
    let Ok(copy) = std::env::var(COPY) else { return Ok(()) };
    match copy.as_str() {
        "readme::sender" => readme::sender::main(),
        "readme::worker" => Ok(readme::worker::main()?),
        "sending::bulk" => sending::bulk::main(),
        "workers::service" => workers::service::main(),
        "workers::stopping" => serve_until_sigterm(),
        "launching::packer" => Ok(launching::packer::main()?),
        "logins::booking" => logins::booking::main(),
        "logins::forwarder" => Ok(logins::forwarder::main()?),
        "logins::labeller" => Ok(logins::labeller::main()?),
        "logins::tracker" => logins::tracker::main(),
        "migration::order_worker" => Ok(migration::order_worker::main()?),
        "other_database::stock" => other_database::stock::main(),
        _ => panic!("there is no program {copy}"),
    }
}
