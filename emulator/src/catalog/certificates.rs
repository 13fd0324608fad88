//! `sys.certificates`.

use super::broker::rows_of;
use super::{View, ViewColumn, bit, datetime, fixed, name, optional, required, visible};
use crate::engine::{Certificate, DatabaseId, Op, PrivateKey, Securable, Tx};
use crate::value::{Length, SqlType, Value};

pub(super) const VIEWS: &[View] =
    &[View { schema: "sys", name: "certificates", columns: CERTIFICATES, rows: certificates }];

/// How many bytes of the serial number are shown.
const SERIAL_BYTES: usize = 16;
/// Length in bits that the server gives the keys it makes.
const KEY_LENGTH: i32 = 2048;
/// The prefix of every certificate's SID: `S-1-9-1`. The thumbprint follows it.
const SID_OF_CERTIFICATE: [u8; 12] = [1, 6, 0, 0, 0, 0, 0, 9, 1, 0, 0, 0];

const CERTIFICATES: &[ViewColumn] = &[
    required("name", SqlType::SYSNAME),
    required("certificate_id", SqlType::Int),
    optional("principal_id", SqlType::Int),
    required("pvt_key_encryption_type", SqlType::Char(2)),
    optional("pvt_key_encryption_type_desc", SqlType::nvarchar(60)),
    required("is_active_for_begin_dialog", SqlType::Bit),
    optional("issuer_name", SqlType::nvarchar(442)),
    optional("cert_serial_number", SqlType::nvarchar(64)),
    optional("sid", SqlType::VarBinary(Length::Limited(85))),
    optional("string_sid", SqlType::nvarchar(128)),
    optional("subject", SqlType::nvarchar(4000)),
    optional("expiry_date", SqlType::DateTime),
    optional("start_date", SqlType::DateTime),
    required("thumbprint", SqlType::VarBinary(Length::Limited(32))),
    optional("attested_by", SqlType::nvarchar(260)),
    optional("pvt_key_last_backup_date", SqlType::DateTime),
    optional("key_length", SqlType::Int),
];

fn certificates(tx: &Tx<'_>, database: DatabaseId) -> Op<Vec<Vec<Value>>> {
    Ok(rows_of(tx, database, |database| {
        let all = database.certificates.iter();
        all.filter(|it| visible(tx, Securable::Certificate(database.def.id, it.id))).map(|it| row(it))
    }))
}

fn row(it: &Certificate) -> Vec<Value> {
    let (key, protection) = match it.key {
        PrivateKey::Absent => ("NA", "NO_PRIVATE_KEY"),
        PrivateKey::ByMasterKey => ("MK", "ENCRYPTED_BY_MASTER_KEY"),
        PrivateKey::ByPassword(_) => ("PW", "ENCRYPTED_BY_PASSWORD"),
    };
    let x509 = &it.x509;
    let sid = [&SID_OF_CERTIFICATE, &*x509.thumbprint].concat();
    vec![
        name(&it.name),
        it.id.0.into(),
        it.owner.0.into(),
        fixed(key, 2),
        name(protection),
        bit(it.active),
        name(&x509.issuer),
        name(&serial_text(&x509.serial)),
        Value::Binary(sid.into()),
        name(&sid_text(&x509.thumbprint)),
        name(&x509.subject),
        datetime(x509.expires),
        datetime(x509.starts),
        Value::Binary(x509.thumbprint.to_vec().into()),
        Value::Null,
        it.key_backed_up.map_or(Value::Null, datetime),
        KEY_LENGTH.into(),
    ]
}

fn serial_text(serial: &[u8]) -> String {
    let shown: Vec<String> = serial.iter().take(SERIAL_BYTES).map(|byte| format!("{byte:02x}")).collect();
    shown.join(" ")
}

/// `S-1-9-1-` and the thumbprint as numbers of four bytes.
fn sid_text(thumbprint: &[u8]) -> String {
    let (words, _) = thumbprint.as_chunks::<4>();
    let numbers = words.iter().map(|word| format!("-{}", u32::from_le_bytes(*word)));
    format!("S-1-9-1{}", numbers.collect::<String>())
}
