//! The requests, bytes and connections of an idle activator with HTTP jobs. These are counts, so any build will do.

use std::fmt::Write as _;
use std::net::SocketAddr;
use std::process::ExitCode;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Result, ensure};
use ssbroker::client::Broker;
use ssbroker_emulator::Emulator;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::mpsc::unbounded_channel;
use tokio::time::sleep;

use super::{next, run_activator, start_endpoint};

const MANY: u64 = 50;
const WARM_UP: Duration = Duration::from_secs(25);
const MINUTE: Duration = Duration::from_secs(60);
const CONTRACT: &str = "http://schemas.microsoft.com/SQL/Notifications/PostEventNotification";

/// The cost of one minute.
struct Cost {
    requests: u64,
    bytes: u64,
    connections: u64,
}

pub(super) async fn run() -> Result<ExitCode> {
    println!("| Databases | Queues in each | Requests a minute | MB sent a minute | Connections |");
    let one = measure(1, 1).await?;
    let queues = measure(1, MANY).await?;
    let databases = measure(MANY, 1).await?;
    let targets = [
        (queues.requests <= 1_500, "50 queues send at most 1,500 requests a minute"),
        (queues.connections <= 65, "50 queues hold at most 65 connections"),
        (queues.bytes <= 7_000_000, "50 queues send at most 7 MB a minute"),
        (databases.requests <= MANY * one.requests, "50 databases need at most 50 times the requests of one"),
    ];
    for (is_met, target) in targets {
        println!("{} {target}", if is_met { "met:   " } else { "MISSED:" });
    }
    Ok(if targets.iter().all(|(is_met, _)| *is_met) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

async fn measure(databases: u64, queues: u64) -> Result<Cost> {
    let emulator = Emulator::start().await?;
    let (arrived, mut arrivals) = unbounded_channel();
    let url = start_endpoint(arrived).await?;
    let bytes = Arc::new(AtomicU64::new(0));
    let port = start_proxy(emulator.address(), Arc::clone(&bytes)).await?;
    let names: Vec<String> = (0..databases).map(|number| format!("tenant{number}")).collect();
    let mut config = "state.dir = 'state'\nlog.level = 'error'\n".to_owned();
    for name in &names {
        create_database(&emulator, name, queues).await?;
        let connection = emulator
            .connection_string(name)
            .replace(&format!(",{}", emulator.address().port()), &format!(",{port}"));
        writeln!(config, "[[notification]]\nname = '//{name}/events'\nconnection = '{connection}'")?;
        for queue in 0..queues {
            writeln!(config, "[[app]]\nname = '{name}-{queue}'\nkind = 'http'\njobs = true\nmax = 16")?;
            writeln!(config, "on = {{ database = '{name}', schema = 'dbo', queue = 'q{queue}' }}")?;
            writeln!(config, "http.url = '{url}'")?;
        }
    }
    let folder = TempDir::new()?;
    let _activator = run_activator(&config, &folder)?;
    sleep(WARM_UP).await;

    let counters = emulator.server_counters();
    let before = counters.requests.load(Ordering::Relaxed);
    ensure!(bytes.swap(0, Ordering::Relaxed) > 0, "the activator has not connected through the proxy");
    sleep(MINUTE).await;
    let cost = Cost {
        requests: counters.requests.load(Ordering::Relaxed) - before,
        bytes: bytes.load(Ordering::Relaxed),
        connections: counters.connections_open.load(Ordering::Relaxed),
    };

    // A queue without a reader would be cheap too.
    for name in &names {
        let broker = Broker::connect(&emulator.connection_string(name)).await?;
        for queue in 0..queues {
            broker.dialog("//web", format!("//q{queue}")).begin().await?.send("DEFAULT", "job").await?;
            next(&mut arrivals).await?;
        }
    }
    let megabytes = cost.bytes as f64 / 1e6;
    println!("| {databases} | {queues} | {} | {megabytes:.2} | {} |", cost.requests, cost.connections);
    Ok(cost)
}

async fn create_database(emulator: &Emulator, name: &str, queues: u64) -> Result<()> {
    let server = Broker::connect(&emulator.connection_string("master")).await?;
    server.batch(&format!("CREATE DATABASE {name}")).await?;
    let broker = Broker::connect(&emulator.connection_string(name)).await?;
    let mut objects = "CREATE QUEUE replies; CREATE SERVICE [//web] ON QUEUE replies;".to_owned();
    write!(objects, "CREATE QUEUE events; CREATE SERVICE [//{name}/events] ON QUEUE events ([{CONTRACT}]);")?;
    for queue in 0..queues {
        write!(objects, "CREATE QUEUE q{queue}; CREATE SERVICE [//q{queue}] ON QUEUE q{queue} ([DEFAULT]);")?;
    }
    broker.batch(&objects).await?;
    broker.install().await?.into_result()?;
    Ok(())
}

/// Counts the bytes that clients send to `server`, and returns the port for them.
async fn start_proxy(server: SocketAddr, bytes: Arc<AtomicU64>) -> Result<u16> {
    let listener = TcpListener::bind("127.0.0.1:0").await?;
    let port = listener.local_addr()?.port();
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(relay(client, server, Arc::clone(&bytes)));
        }
    });
    Ok(port)
}

async fn relay(mut client: TcpStream, server: SocketAddr, bytes: Arc<AtomicU64>) -> std::io::Result<()> {
    let mut server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    let requests = async {
        let mut buffer = vec![0; 32 << 10];
        while let length @ 1.. = from_client.read(&mut buffer).await? {
            bytes.fetch_add(length as u64, Ordering::Relaxed);
            to_server.write_all(&buffer[..length]).await?;
        }
        Ok(())
    };
    tokio::select! {
        ended = requests => ended,
        ended = tokio::io::copy(&mut from_server, &mut to_client) => ended.map(drop),
    }
}
