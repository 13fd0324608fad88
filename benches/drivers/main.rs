//! Compares two drivers reading the same rows: tiberius, which the client library uses, and Microsoft's mssql-tds.
//!
//! `cargo run --release --manifest-path benches/drivers/Cargo.toml -- DRIVER CONNECTION ROWS`, with the connection
//! string that `ssbroker emulator` or the benchmark `messages` prints. Each row has the columns of a received message
//! with a body of 1,000 bytes. Prints rows per second and microseconds of CPU time per row.
//! Under `valgrind --tool=callgrind`, the difference between two runs with different row counts gives the instructions
//! for the rows alone.

use std::collections::HashMap;
use std::error::Error;
use std::time::Instant;

use cpu_time::ProcessTime;
use mssql_tds::connection::client_context::ClientContext;
use mssql_tds::connection::tds_client::ResultSet as _;
use mssql_tds::connection_provider::tds_connection_provider::TdsConnectionProvider;
use mssql_tds::core::EncryptionSetting;
use tokio_util::compat::TokioAsyncWriteCompatExt as _;

type Outcome<T = ()> = Result<T, Box<dyn Error>>;

/// Rows per response, as in a large receive.
const EACH: usize = 100;

/// A hundred rows like those of RECEIVE.
fn text() -> String {
    let row = "SELECT NEWID() AS conversation_group_id, NEWID() AS conversation_handle, CAST(7 AS bigint) AS \
               message_sequence_number, N'//shop/orders' AS service_name, N'//shop/order' AS service_contract_name, \
               N'//shop/new-order' AS message_type_name, N'N' AS validation, GETUTCDATE() AS message_enqueue_time, \
               CAST(5 AS tinyint) AS priority, CAST(REPLICATE('x', 1000) AS varbinary(max)) AS message_body";
    vec![row; EACH].join(" UNION ALL ")
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Outcome {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [driver, connection, rows] = arguments.as_slice() else {
        return Err("tiberius or mssql-tds, a connection string, a number of rows".into());
    };
    let parts = connection.split(';').filter_map(|part| part.split_once('='));
    let parts: HashMap<String, &str> =
        parts.map(|(name, value)| (name.trim().to_lowercase(), value)).collect();
    let answers = rows.parse::<usize>()?.div_ceil(EACH);
    match driver.as_str() {
        "tiberius" => with_tiberius(connection, &parts, answers).await,
        "mssql-tds" => with_mssql_tds(&parts, answers).await,
        other => Err(format!("no driver {other}").into()),
    }
}

async fn with_tiberius(connection: &str, _parts: &HashMap<String, &str>, answers: usize) -> Outcome {
    let config = tiberius::Config::from_ado_string(connection)?;
    let socket = tokio::net::TcpStream::connect(config.get_addr()).await?;
    socket.set_nodelay(true)?;
    let mut client = tiberius::Client::connect(config, socket.compat_write()).await?;
    let (text, meter) = (text(), Meter::start());
    let mut rows = 0;
    for _ in 0..answers {
        let answer = client.simple_query(text.as_str()).await?.into_first_result().await?;
        rows +=
            answer.into_iter().map(|row| row.into_iter().count()).filter(|columns| *columns == 10).count();
    }
    meter.report(rows);
    Ok(())
}

async fn with_mssql_tds(parts: &HashMap<String, &str>, answers: usize) -> Outcome {
    let part = |name: &str| parts.get(name).map(|value| (*value).to_owned()).ok_or(format!("no '{name}'"));
    let mut context = ClientContext::default();
    context.user_name = part("user id")?;
    context.password = part("password")?.into();
    context.database = part("database")?;
    context.encryption_options.mode = EncryptionSetting::PreferOff;
    context.encryption_options.trust_server_certificate = true;
    let mut client = TdsConnectionProvider {}.create_client(context, &part("server")?, None).await?;
    let (text, meter) = (text(), Meter::start());
    let mut rows = 0;
    for _ in 0..answers {
        client.execute(text.clone(), ()).await?;
        let mut answer = Vec::with_capacity(EACH);
        while let Some(row) = client.next_row().await? {
            answer.push(row);
        }
        client.close_query().await?;
        rows += answer.iter().filter(|row| row.len() == 10).count();
    }
    meter.report(rows);
    Ok(())
}

/// Time and processor time of this process.
struct Meter(Instant, ProcessTime);

impl Meter {
    fn start() -> Self {
        Self(Instant::now(), ProcessTime::now())
    }

    fn report(&self, rows: usize) {
        let each = self.1.elapsed().as_secs_f64() * 1e6 / rows as f64;
        println!(
            "{:.0} rows/s, {each:.2} us of processor time for each",
            rows as f64 / self.0.elapsed().as_secs_f64()
        );
    }
}
