//! Gets the access token of a client that logs in with Microsoft Entra ID.
//!
//! The login handler decides whether the token is valid.

use tokio::io::{AsyncRead, AsyncWrite};

use super::phase::Phase;
use crate::tds::buffer::OutputBuffer;
use crate::tds::federated::{TokenLogin, decode_token_message, write_info};
use crate::tds::packet::{MessageReader, MessageWriter, PacketType, ReadError};

/// The resource that tokens for Azure SQL are issued for.
const RESOURCE: &str = "https://database.windows.net/";

/// Returns the client's token, after sending `authority` to a client that asks. `None` if the client disconnected.
pub(super) async fn receive<S>(
    stream: &mut S,
    login: TokenLogin,
    authority: &str,
) -> Result<Option<String>, ReadError>
where
    S: AsyncRead + AsyncWrite + Unpin,
{
    if let TokenLogin::Token(token) = login {
        return Ok(Some(token));
    }
    let mut info = OutputBuffer::default();
    write_info(info.tail(), authority, RESOURCE);
    MessageWriter::new(&mut *stream).write_end(PacketType::TabularResult, &mut info).await?;
    let message = MessageReader::new(stream).read(Phase::AccessToken.max_message()).await?;
    let Some(message) = message else { return Ok(None) };
    Phase::AccessToken.check(message.kind)?;
    Ok(Some(decode_token_message(message.payload)?))
}
