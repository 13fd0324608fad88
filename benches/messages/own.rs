//! The library's part of the comparison, and the loopback baseline. Each role prints numbers that `main.rs` reads.

use std::alloc::System;
use std::io::{Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Waker};
use std::time::{Duration, Instant};

use cpu_time::ProcessTime;
use ssbroker::Delivery;
use ssbroker::client::{Body, Broker, Error, MessageTypeName, PoolOptions, QueueName};
use stats_alloc::{INSTRUMENTED_SYSTEM, StatsAlloc};

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::task::JoinSet;

use super::Outcome;

#[global_allocator]
static ALLOCATOR: &StatsAlloc<System> = &INSTRUMENTED_SYSTEM;

/// Messages in a request.
const EACH: usize = 100;
const BODY: usize = 1_024;
/// The number of concurrent requests in bulk runs, so that one is written while another is being answered.
const ABREAST: usize = 4;
const PAUSE: Duration = Duration::from_millis(5);
const PATIENCE: Duration = Duration::from_millis(100);
const OBJECTS: &str = "CREATE MESSAGE TYPE [//b/m] VALIDATION = NONE; CREATE CONTRACT [//b/c] ([//b/m] SENT BY ANY);
    CREATE QUEUE bi; CREATE QUEUE bt; CREATE SERVICE [//b/i] ON QUEUE bi; CREATE SERVICE [//b/t] ON QUEUE bt ([//b/c]);";

/// Runs one of the roles.
pub(super) fn run(role: &str, rest: &[&str]) -> Outcome {
    let mut runtime = match role {
        "wake" => tokio::runtime::Builder::new_multi_thread(),
        _ => tokio::runtime::Builder::new_current_thread(),
    };
    let runtime = runtime.enable_all().build()?;
    match (role, rest) {
        ("set-up", [to]) => runtime.block_on(set_up(to)),
        ("one", [to, count]) => runtime.block_on(send(to, count.parse()?, 1, 1)),
        ("send", [to, count]) => runtime.block_on(send(to, count.parse()?, EACH, ABREAST)),
        ("fill", [to, count]) => runtime.block_on(send(to, count.parse()?, EACH, 1)),
        ("cycle", [to, count]) => runtime.block_on(cycle(to, count.parse()?)),
        ("drain", [to, count]) => runtime.block_on(drain(to, count.parse()?)),
        ("wake", [to, count]) => runtime.block_on(wake(to, count.parse()?)),
        ("waiting", [to, body]) => runtime.block_on(waiting(to, body.parse()?)),
        ("pong", []) => pong(),
        ("ping", [to, count]) => ping(to, count.parse()?),
        ("pong-async", []) => runtime.block_on(pong_async()),
        ("ping-async", [to, count]) => runtime.block_on(ping_async(to, count.parse()?)),
        ("ping-idle", [to, count]) => ping_idle(to, count.parse()?),
        _ => Err("a role of this program, as its head says".into()),
    }
}

async fn set_up(to: &str) -> Outcome {
    Broker::connect(to).await?.batch(OBJECTS).await?;
    Ok(())
}

async fn connect_to_send(to: &str) -> Outcome<Broker> {
    let broker = Broker::connect(to).await?;
    broker.share_dialogs("//b/t");
    Ok(broker)
}

/// Sends in requests of `each` messages, `abreast` of them at a time on one thread.
async fn send(to: &str, count: usize, each: usize, abreast: usize) -> Outcome {
    let broker = connect_to_send(to).await?;
    let pool = broker.dialog_pool(PoolOptions::default().width(abreast))?;
    let sender = pool.sender("//b/i", "//b/t").contract("//b/c");
    let message = (MessageTypeName::new("//b/m")?, Body::bytes(vec![7u8; BODY]));
    let (meter, mut senders) = (Meter::start(), JoinSet::new());
    for _ in 0..abreast {
        let (sender, messages) = (sender.clone(), vec![message.clone(); each]);
        senders.spawn(async move {
            for _ in 0..count / each / abreast {
                for outcome in sender.send_all(messages.clone()).await? {
                    outcome.into_result()?;
                }
            }
            Ok::<_, Error>(())
        });
    }
    while let Some(sent) = senders.join_next().await {
        sent??;
    }
    meter.report(count);
    Ok(())
}

/// Receives `count` messages, with as many receivers as there are dialogs.
async fn drain(from: &str, count: usize) -> Outcome {
    let broker = Broker::connect(from).await?;
    let received = Arc::new(AtomicUsize::new(0));
    let (meter, mut receivers) = (Meter::start(), JoinSet::new());
    for _ in 0..ABREAST {
        let mut receiver = broker.receive(QueueName::new("bt")?).max_messages(EACH as u32).open().await?;
        let received = Arc::clone(&received);
        receivers.spawn(async move {
            let mut batch = receiver.next_within(PATIENCE).await?;
            while let Some(current) = batch {
                let taken = current.messages().len();
                if received.fetch_add(taken, Ordering::Relaxed) + taken >= count {
                    return current.commit().await;
                }
                batch = current.commit_and_next().await?;
            }
            Ok(())
        });
    }
    while let Some(done) = receivers.join_next().await {
        done??;
    }
    match received.load(Ordering::Relaxed) {
        received if received < count => Err(format!("{received} messages arrived").into()),
        received => {
            meter.report(received);
            Ok(())
        }
    }
}

/// Alternately sends and receives a hundred messages, so that the queue's depth stays constant.
async fn cycle(to: &str, count: usize) -> Outcome {
    let broker = connect_to_send(to).await?;
    let pool = broker.dialog_pool(PoolOptions::default().width(1))?;
    let sender = pool.sender("//b/i", "//b/t").contract("//b/c");
    let messages = vec![(MessageTypeName::new("//b/m")?, Body::bytes(vec![7u8; BODY])); EACH];
    let mut receiver = broker.receive(QueueName::new("bt")?).max_messages(EACH as u32).open().await?;
    let (meter, mut received) = (Meter::start(), 0);
    while received < count {
        for outcome in sender.send_all(messages.clone()).await? {
            outcome.into_result()?;
        }
        let batch = receiver.next().await?;
        received += batch.messages().len();
        batch.commit().await?;
    }
    meter.report(received);
    Ok(())
}

/// Measures the time from the call of `send` to the handler of an idle worker, one message at a time.
async fn wake(to: &str, count: usize) -> Outcome {
    let broker = connect_to_send(to).await?;
    let sender = broker.sender("//b/i", "//b/t").contract("//b/c");
    let (told, mut heard) = tokio::sync::mpsc::unbounded_channel();
    let worker = broker.worker("bt", move |_delivery: Delivery| {
        let told = told.clone();
        async move {
            let _ = told.send(Instant::now());
            Ok(())
        }
    });
    let (handle, worker) = (worker.handle(), tokio::spawn(worker.run_forever()));
    let mut took = Vec::with_capacity(count);
    for _ in 0..count {
        tokio::time::sleep(PAUSE).await;
        let begun = Instant::now();
        sender.send("//b/m", Body::bytes(vec![7u8; BODY])).await?;
        took.push(heard.recv().await.ok_or("the worker has stopped")?.duration_since(begun));
    }

    handle.stop();
    worker.await??;
    report_median(took);
    Ok(())
}

/// The bytes that each of 10,000 calls holds while it waits to send a body of this size.
async fn waiting(to: &str, body: usize) -> Outcome {
    const SENDERS: usize = 10_000;
    let in_use = || ALLOCATOR.stats().bytes_allocated - ALLOCATOR.stats().bytes_deallocated;
    let sender = connect_to_send(to).await?.sender("//b/i", "//b/t").contract("//b/c");
    let (before, mut sends) = (in_use(), Vec::with_capacity(SENDERS));
    for _ in 0..SENDERS {
        let mut send = Box::pin(sender.send("//b/m", vec![7u8; body]));
        if send.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready() {
            return Err("a send did not wait".into());
        }
        sends.push(send);
    }
    println!("{}", (in_use() - before) / SENDERS);
    Ok(())
}

fn pong() -> Outcome {
    let listener = TcpListener::bind("127.0.0.1:0")?;
    println!("{}", listener.local_addr()?);
    std::io::stdout().flush()?;
    for stream in listener.incoming() {
        let mut stream = stream?;
        stream.set_nodelay(true)?;
        let mut message = [0; BODY];
        while stream.read_exact(&mut message).is_ok() {
            stream.write_all(&message[..64])?;
        }
    }
    Ok(())
}

fn ping(to: &str, count: usize) -> Outcome {
    let mut stream = TcpStream::connect(to)?;
    stream.set_nodelay(true)?;
    let (message, mut answer) = ([7; BODY], [0; 64]);
    let meter = Meter::start();
    for _ in 0..count {
        stream.write_all(&message)?;
        stream.read_exact(&mut answer)?;
    }
    meter.report(count);
    Ok(())
}

async fn pong_async() -> Outcome {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await?;
    println!("{}", listener.local_addr()?);
    loop {
        let (mut stream, _) = listener.accept().await?;
        stream.set_nodelay(true)?;
        // The buffer is larger than a message, so a short read tells tokio that no more data is waiting.
        let mut message = [0; 2 * BODY];
        while stream.read(&mut message).await? == BODY {
            stream.write_all(&message[..64]).await?;
        }
    }
}

/// A ping-pong between two programs that wait with tokio, as client and broker do, and do nothing else.
async fn ping_async(to: &str, count: usize) -> Outcome {
    let mut stream = tokio::net::TcpStream::connect(to).await?;
    stream.set_nodelay(true)?;
    let meter = Meter::start();
    for _ in 0..count {
        stream.write_all(&[7; BODY]).await?;
        if stream.read(&mut [0; 128]).await? != 64 {
            return Err("a message did not arrive in one piece".into());
        }
    }
    meter.report(count);
    Ok(())
}

/// One ping after each pause. This is the minimum time that two processes need to wake each other.
fn ping_idle(to: &str, count: usize) -> Outcome {
    let mut stream = TcpStream::connect(to)?;
    stream.set_nodelay(true)?;
    let mut took = Vec::with_capacity(count);
    for _ in 0..count {
        std::thread::sleep(PAUSE);
        let begun = Instant::now();
        stream.write_all(&[7; BODY])?;
        stream.read_exact(&mut [0; 64])?;
        took.push(begun.elapsed());
    }
    report_median(took);
    Ok(())
}

fn report_median(mut took: Vec<Duration>) {
    took.sort_unstable();
    println!("{}", took[took.len() / 2].as_secs_f64() * 1e6);
}

/// Time, processor time and allocations of this process.
struct Meter(Instant, ProcessTime, usize);

impl Meter {
    fn start() -> Self {
        Self(Instant::now(), ProcessTime::now(), allocations())
    }

    /// Messages per second; microseconds and allocations for each.
    fn report(&self, count: usize) {
        let each = |all: f64| all / count as f64;
        let (time, used) = (self.0.elapsed().as_secs_f64(), self.1.elapsed().as_secs_f64());
        println!("{} {} {}", 1.0 / each(time), each(used * 1e6), each((allocations() - self.2) as f64));
    }
}

fn allocations() -> usize {
    let counted = ALLOCATOR.stats();
    counted.allocations + counted.reallocations
}
