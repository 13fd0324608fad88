//! The messages of a login that asks the server where to get its access token (MS-TDS 2.2.6.3, 2.2.6.4, 2.2.7.12).
//!
//! No I/O: the functions take and return messages without packet headers.

use super::messages::{FEDERATED_AUTHENTICATION_OPTION, place_of};
use crate::client::error::{Error, ErrorKind, Result};

/// The position in LOGIN7 of a pointer to the field that holds the offset of the feature list.
const EXTENSION: usize = 56;
const FEATURE: u8 = 2;
const END_OF_FEATURES: u8 = 0xff;
const MSAL_LIBRARY: u8 = 2;
const INFO_TOKEN: u8 = 0xee;
const AUTHORITY_OPTION: u8 = 1;

/// Rewrites the driver's token LOGIN7 so that it asks the server where to get a token, instead of carrying one.
/// `workflow` is the kind of credentials. This inquiry has to echo a flag from the server's PRELOGIN.
pub(in super::super) fn with_inquiry(mut login: Vec<u8>, workflow: u8, greeting: &[u8]) -> Result<Vec<u8>> {
    let features = number_at(&login, EXTENSION).and_then(|entry| number_at(&login, entry & 0xffff));
    let features = features.filter(|start| login.get(*start) == Some(&FEATURE));
    login
        .truncate(features.ok_or_else(|| {
            Error::new(ErrorKind::Protocol, "the driver's login message is not understood")
        })?);
    let echo = place_of(greeting, FEDERATED_AUTHENTICATION_OPTION).is_some_and(|place| greeting[place] == 1);
    login.push(FEATURE);
    login.extend(with_length(&[(MSAL_LIBRARY << 1) | u8::from(echo), workflow]));
    login.push(END_OF_FEATURES);
    let length = login.len() as u32;
    login[..4].copy_from_slice(&length.to_le_bytes());
    Ok(login)
}

/// The URL of the authority if the server's answer contains FEDAUTHINFO; empty if that names none. `None` means
/// that the server has already decided, by an error or a redirect.
pub(in super::super) fn named_authority(mut answer: &[u8]) -> Option<String> {
    // ENVCHANGE and INFO may come first.
    while let [0xe3 | 0xab, low, high, rest @ ..] = answer {
        answer = rest.get(usize::from(u16::from_le_bytes([*low, *high]))..)?;
    }
    let [INFO_TOKEN, _, _, _, _, info @ ..] = answer else { return None };
    Some(authority_in(info).unwrap_or_default())
}

/// `info` has the number of options, then an id, a length and an offset for each, then their texts.
fn authority_in(info: &[u8]) -> Option<String> {
    let mut options = info.get(4..)?.chunks_exact(9).take(number_at(info, 0)?);
    let option = options.find(|option| option[0] == AUTHORITY_OPTION)?;
    let text = info.get(number_at(option, 5)?..)?.get(..number_at(option, 1)?)?;
    Some(encoding_rs::UTF_16LE.decode_without_bom_handling(text).0.into_owned())
}

/// The message that carries the token after an inquiry.
pub(in super::super) fn token_message(token: &str) -> Vec<u8> {
    with_length(&with_length(&utf16(token)))
}

fn number_at(bytes: &[u8], at: usize) -> Option<usize> {
    Some(u32::from_le_bytes(*bytes.get(at..)?.first_chunk()?) as usize)
}

fn with_length(bytes: &[u8]) -> Vec<u8> {
    [&(bytes.len() as u32).to_le_bytes(), bytes].concat()
}

fn utf16(text: &str) -> Vec<u8> {
    text.encode_utf16().flat_map(u16::to_le_bytes).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_inquiry_replaces_the_token_and_echoes_the_server() {
        let mut login = vec![0; 94];
        login[EXTENSION..EXTENSION + 4].copy_from_slice(&[94, 0, 4, 0]);
        login.extend([98, 0, 0, 0, FEATURE, 5, 0, 0, 0, 2, 0, 0, 0, 0, 0xff]);
        let requiring = [6, 0, 6, 0, 1, 0xff, 1];
        let echoing = with_inquiry(login.clone(), 1, &requiring).unwrap();
        assert_eq!(echoing[98..], [2, 2, 0, 0, 0, 5, 1, 0xff]);
        assert_eq!(number_at(&echoing, 0), Some(echoing.len()));
        assert_eq!(with_inquiry(login, 3, &[0xff]).unwrap()[98..], [2, 2, 0, 0, 0, 4, 3, 0xff]);
        assert!(with_inquiry(vec![0; 94], 3, &[]).is_err());
    }

    #[test]
    fn the_authority_is_found_among_the_options_and_a_cut_answer_names_none() {
        let options = [[2, 2, 0, 0, 0, 22, 0, 0, 0], [1, 4, 0, 0, 0, 24, 0, 0, 0]].concat();
        let info = [&[2, 0, 0, 0][..], &options, &utf16("rok")].concat();
        let answer = [&[0xab, 1, 0, 9, INFO_TOKEN][..], &with_length(&info)].concat();
        assert_eq!(named_authority(&answer).unwrap(), "ok");
        for cut in 0..answer.len() {
            assert_eq!(named_authority(&answer[..cut]).unwrap_or_default(), "", "cut at {cut}");
        }
        assert_eq!(named_authority(&[0xaa, 1, 0, 0, 0, 0, 0]), None);
    }
}
