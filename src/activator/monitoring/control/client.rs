//! The client of the control socket.

use super::protocol::{Answer, Call, Reply, Request, Versioned};
use super::socket_path;
use crate::activator::platform;
use std::error::Error;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, AsyncRead, AsyncWrite, AsyncWriteExt, BufReader};

/// The timeout for a response. It allows for a reload or a poll of every queue.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// Why a request to a daemon failed.
#[derive(Debug)]
#[non_exhaustive]
pub enum ControlError {
    /// No activator listens there, or access is denied.
    NotReached {
        /// The socket.
        socket: PathBuf,
        /// The system's reason.
        source: io::Error,
    },
    /// The activator closed the connection, or did not answer in time.
    NoAnswer(io::Error),
    /// The response is not valid, probably because the activator has another version.
    NotUnderstood(serde_json::Error),
}

impl fmt::Display for ControlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotReached { socket, .. } => {
                write!(
                    f,
                    "no activator answers at {}: it is not running, uses another state folder, or runs as \
                     another user",
                    socket.display()
                )
            }
            Self::NoAnswer(_) => f.write_str("the activator did not answer"),
            Self::NotUnderstood(_) => f.write_str("the activator's response is not valid"),
        }
    }
}

impl Error for ControlError {
    fn source(&self) -> Option<&(dyn Error + 'static)> {
        match self {
            Self::NotReached { source, .. } | Self::NoAnswer(source) => Some(source),
            Self::NotUnderstood(source) => Some(source),
        }
    }
}

/// Sends a request to the activator that uses this state folder. A rejected request returns an
/// [`Answer::Error`].
///
/// # Errors
/// [`ControlError`]. Dropping the future leaves it unknown whether it is done.
pub async fn ask(state_dir: &Path, request: Request) -> Result<Answer, ControlError> {
    Ok(send(state_dir, Call { request, last_known: false }).await?.into_answer())
}

/// Asks for the status without making the activator poll its queues. Also returns the age of its oldest inspection.
#[cfg(feature = "console")]
pub(crate) async fn ask_last_known_status(
    state_dir: &Path,
) -> Result<(Answer, Option<Duration>), ControlError> {
    let reply = send(state_dir, Call { request: Request::Status, last_known: true }).await?;
    let age = reply.age_seconds.map(Duration::from_secs);
    Ok((reply.into_answer(), age))
}

async fn send(state_dir: &Path, call: Call) -> Result<Reply, ControlError> {
    let socket = socket_path(state_dir);
    let connected = platform::call(&socket).await;
    let stream = connected.map_err(|source| ControlError::NotReached { socket, source })?;
    let exchange = tokio::time::timeout(RESPONSE_TIMEOUT, exchange(stream, call)).await;
    let line =
        exchange.unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into())).map_err(ControlError::NoAnswer)?;
    let answer: Versioned<Reply> = serde_json::from_str(&line).map_err(ControlError::NotUnderstood)?;
    Ok(answer.content)
}

async fn exchange(mut stream: impl AsyncRead + AsyncWrite + Unpin, call: Call) -> io::Result<String> {
    let line = serde_json::to_string(&Versioned::new(call))? + "\n";
    stream.write_all(line.as_bytes()).await?;
    let mut answer = String::new();
    if BufReader::new(stream).read_line(&mut answer).await? == 0 {
        return Err(io::ErrorKind::UnexpectedEof.into());
    }
    Ok(answer)
}
