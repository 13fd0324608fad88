//! SSPI: the server's part of integrated authentication (MS-TDS 2.2.7.22).

use bytes::{BufMut, BytesMut};

use super::put_with_length;

const TOKEN: u8 = 0xED;

/// Writes the token. Kerberos responses are a few hundred bytes long.
pub(crate) fn write_authentication(target: &mut BytesMut, answer: &[u8]) {
    put_with_length(target, TOKEN, |body| body.put_slice(answer));
}
