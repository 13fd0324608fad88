//! Symmetric encryption of values, in the layout that `ENCRYPTBYKEY` returns: the key's guid, a version, the
//! initialisation vector, and then a header and the plaintext encrypted with AES-CBC.
//!
//! This module has no side effects.

use aws_lc_rs::cipher::{
    AES_128, AES_192, AES_256, Algorithm, DecryptionContext, EncryptionContext, PaddedBlockDecryptingKey,
    PaddedBlockEncryptingKey, UnboundCipherKey,
};
use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, SHA256, digest};
use aws_lc_rs::iv::FixedLength;
use uuid::Uuid;

/// Version 2: AES with SHA-2, since SQL Server 2017.
const VERSION: [u8; 4] = [2, 0, 0, 0];
/// Guid, version and initialisation vector.
const HEAD: usize = 36;
/// The magic number at the start of the decrypted data.
const MAGIC: [u8; 4] = [0x0D, 0xF0, 0xAD, 0xBA];

/// Derives the bytes of a key, or of its guid, from a text.
pub(crate) fn derived(text: &[u8]) -> [u8; 32] {
    let mut bytes = [0; 32];
    bytes.copy_from_slice(digest(&SHA256, text).as_ref());
    bytes
}

/// Encrypts a text. Returns `None` if it is too long.
pub(crate) fn encrypt(
    key: &[u8],
    guid: Uuid,
    vector: [u8; 16],
    text: &[u8],
    authenticator: Option<&[u8]>,
) -> Option<Vec<u8>> {
    let proof = proof(authenticator);
    let mut inner = MAGIC.to_vec();
    inner.extend(u16::try_from(proof.len()).ok()?.to_le_bytes());
    inner.extend(u16::try_from(text.len()).ok()?.to_le_bytes());
    inner.extend(&proof);
    inner.extend(text);
    let cipher = PaddedBlockEncryptingKey::cbc_pkcs7(unbound(key)?).ok()?;
    cipher.less_safe_encrypt(&mut inner, EncryptionContext::Iv128(FixedLength::from(vector))).ok()?;
    Some([&guid.to_bytes_le()[..], &VERSION, &vector, &inner].concat())
}

/// The guid of the key that a value was encrypted by.
pub(crate) fn key_of(encrypted: &[u8]) -> Option<Uuid> {
    let guid = encrypted.get(..16)?;
    (encrypted.len() > HEAD).then(|| Uuid::from_slice_le(guid).ok()).flatten()
}

/// Decrypts a value. Returns `None` if the key or the authenticator does not match.
pub(crate) fn decrypt(key: &[u8], encrypted: &[u8], authenticator: Option<&[u8]>) -> Option<Vec<u8>> {
    let vector: [u8; 16] = encrypted.get(20..HEAD)?.try_into().ok()?;
    let mut inner = encrypted.get(HEAD..)?.to_vec();
    let cipher = PaddedBlockDecryptingKey::cbc_pkcs7(unbound(key)?).ok()?;
    let plain = cipher.decrypt(&mut inner, DecryptionContext::Iv128(FixedLength::from(vector))).ok()?;
    let expected = proof(authenticator);
    let rest = plain.strip_prefix(&MAGIC)?;
    let (lengths, rest) = rest.split_at_checked(4)?;
    let proof_length = usize::from(u16::from_le_bytes([lengths[0], lengths[1]]));
    let (given, text) = rest.split_at_checked(proof_length)?;
    let fits = given == expected && text.len() == usize::from(u16::from_le_bytes([lengths[2], lengths[3]]));
    fits.then(|| text.to_vec())
}

/// The hash that binds a value to its authenticator.
fn proof(authenticator: Option<&[u8]>) -> Vec<u8> {
    authenticator.map_or_else(Vec::new, |it| digest(&SHA1_FOR_LEGACY_USE_ONLY, it).as_ref().to_vec())
}

fn unbound(key: &[u8]) -> Option<UnboundCipherKey> {
    let algorithm: &'static Algorithm = match key.len() {
        16 => &AES_128,
        24 => &AES_192,
        _ => &AES_256,
    };
    UnboundCipherKey::new(algorithm, key).ok()
}

#[cfg(test)]
mod tests {
    use uuid::Uuid;

    use super::{decrypt, derived, encrypt, key_of};

    #[test]
    fn what_was_encrypted_comes_back_with_the_same_key_and_authenticator_only() {
        let key = derived(b"source");
        for length in [16, 24, 32] {
            let key = &key[..length];
            let guid = Uuid::from_u128(7);
            let encrypted = encrypt(key, guid, [9; 16], b"text", Some(b"id")).unwrap();
            assert_eq!(key_of(&encrypted), Some(guid));
            assert_eq!(decrypt(key, &encrypted, Some(b"id")).as_deref(), Some(&b"text"[..]));
            assert_eq!(decrypt(key, &encrypted, None), None);
            assert_eq!(decrypt(&derived(b"other")[..length], &encrypted, Some(b"id")), None);
        }
        assert_eq!((key_of(b"short"), decrypt(&key, b"short", None)), (None, None));
    }
}
