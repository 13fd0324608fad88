//! Adds the meaning and the fix to the errors of the TLS library. Pure.

use crate::activator::text::errors::chain;
use std::error::Error;

/// The TLS library's error texts with their explanations. `{ca}` is a placeholder for the setting that names trusted
/// certificates.
const EXPLANATIONS: [(&str, &str); 10] = [
    (
        "UnknownIssuer",
        "its certificate is self-signed or from an unknown authority; name that certificate or its authority in \
         {ca}, and let the endpoint send its intermediate certificates",
    ),
    (
        "BadSignature",
        "its certificate is not from the trusted authority of that name; name the current one in {ca}",
    ),
    (
        "CaUsedAsEndEntity",
        "its certificate is that of an authority (CA:TRUE); give it one with CA:FALSE, for example with `openssl \
         req -x509 -addext basicConstraints=critical,CA:FALSE`",
    ),
    (
        "UnsupportedCertVersion",
        "its certificate is of version 1; give it one of version 3, with its host name in subjectAltName",
    ),
    (
        "not valid for name",
        "its certificate is for another host; use a name from its subjectAltName in the URL, or add the name there",
    ),
    ("certificate expired", "its certificate has expired; renew it, or set this machine's clock"),
    (
        "not valid yet",
        "its certificate is not valid yet; set the clock of this machine, or of the one that issued it",
    ),
    ("key usage", "its certificate is not for servers; give it one whose extended key usage has serverAuth"),
    ("InvalidContentType", "it does not use TLS on this port; use http:// or another port in the URL"),
    (
        "no native root CA",
        "this machine has no CA certificates; install ca-certificates, or name a file in {ca}",
    ),
];

/// The reason for a failed connection, followed by the library's own words if it has a known fix.
pub(crate) fn explain(error: &dyn Error, ca_setting: &str) -> String {
    let said = chain(error);
    match EXPLANATIONS.iter().find(|(word, _)| said.contains(word)) {
        Some((_, explanation)) => format!("{} ({said})", explanation.replace("{ca}", ca_setting)),
        None => said,
    }
}
