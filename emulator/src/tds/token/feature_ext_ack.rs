//! FEATUREEXTACK: which of the requested features the server supports (MS-TDS 2.2.7.11).

use bytes::{BufMut, BytesMut};

use crate::tds::login::Feature;

const TOKEN: u8 = 0xAE;
/// The features of the server, each with the data of its acknowledgement.
const SUPPORTED: [(u8, &[u8]); 2] = [(Feature::FEDERATED_AUTHENTICATION, &[]), (Feature::UTF8_SUPPORT, &[1])];

/// Writes the token, or nothing if nothing is acknowledged. Only FEDAUTH and UTF8_SUPPORT are ever acknowledged. A
/// feature that is not listed counts as unsupported, and all clients accept that.
pub(crate) fn write_feature_ext_ack(target: &mut BytesMut, asked: &[Feature]) {
    let is_asked = |(id, _): &&(u8, &[u8])| asked.iter().any(|feature| feature.id == *id);
    let mut acknowledged = SUPPORTED.iter().filter(is_asked).peekable();
    if acknowledged.peek().is_none() {
        return;
    }
    target.put_u8(TOKEN);
    for (id, data) in acknowledged {
        target.put_u8(*id);
        target.put_u32_le(data.len() as u32);
        target.put_slice(data);
    }
    target.put_u8(Feature::TERMINATOR);
}

/// Reads what follows the token's first byte.
#[cfg(test)]
pub(super) fn read(
    reader: &mut crate::tds::wire::WireReader,
) -> Result<Vec<Feature>, crate::tds::error::ProtocolError> {
    let mut features = Vec::new();
    loop {
        match reader.u8("feature")? {
            Feature::TERMINATOR => return Ok(features),
            id => {
                let length = reader.u32("length")? as usize;
                features.push(Feature { id, data: reader.take(length, "data")? });
            }
        }
    }
}
