//! What is wrong with a server's certificate, in words for the server's administrator, and what to do
//! about it.

/// The end of every suggested fix: an option that always works, and where it must not be used.
const TRUST: &str = "or write 'TrustServerCertificate=true' on a network you trust (not with an access token or \
     strict encryption)";

/// The file holds a server's own certificate, and the server has presented another.
pub(super) const NOT_PINNED: &str = "the server's certificate is not the one in 'ServerCertificate': if it was \
     renewed, name the new certificate's file, or that of its authority";

/// The TLS library's error name, its meaning, and the fix.
const COMPLAINTS: [(&str, &str, &str); 7] = [
    (
        "UnknownIssuer",
        "is signed by an authority that this machine does not know, or by the server itself",
        "name its file, or that of its authority, in 'ServerCertificate'",
    ),
    (
        "UnsupportedCertVersion",
        "is the one that SQL Server makes for itself, which cannot be checked",
        "give the server a certificate with its name in subjectAltName, or name its file in 'ServerCertificate'",
    ),
    (
        "CaUsedAsEndEntity",
        "is that of an authority (CA:TRUE), which cannot be a server's own",
        "give the server one with CA:FALSE and its name in subjectAltName, or name its file in \
         'ServerCertificate'",
    ),
    (
        "not valid for name",
        "is for another host name",
        "connect by a name in its subjectAltName, or write that name in 'HostNameInCertificate'",
    ),
    ("certificate expired", "has expired", "have it renewed, or set this machine's clock"),
    ("not valid yet", "is not valid yet", "set the clock of this machine, or of the one that made it"),
    (
        "key usage",
        "is not made for servers",
        "give the server one whose extended key usage has 'server authentication'",
    ),
];

/// Turns the TLS library's certificate error into a sentence with a suggested fix.
pub(super) fn explain_complaint(complaint: &str) -> String {
    let known = COMPLAINTS.iter().find(|(word, ..)| complaint.contains(word));
    let Some((word, meaning, cure)) = known else {
        return format!("the server's certificate was rejected ({complaint}): have it replaced, {TRUST}");
    };
    // Include the library's text if it has details such as names and dates, but not if it is only the error name.
    let details = if *word == complaint { String::new() } else { format!(" ({complaint})") };
    format!("the server's certificate {meaning}{details}: {cure}, {TRUST}")
}

/// The error text for a machine without trusted authorities, such as a small container. No certificate can be checked
/// there.
pub(super) fn no_authorities() -> String {
    format!(
        "this machine has no list of trusted authorities, so the server's certificate cannot be checked: \
         install the package ca-certificates, name the certificate's file in 'ServerCertificate', {TRUST}"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_refused_certificate_is_told_with_its_cure() {
        for (complaint, meaning, cure) in [
            ("UnknownIssuer", "by the server itself: name its file", "'ServerCertificate'"),
            ("CaUsedAsEndEntity", "CA:TRUE", "CA:FALSE"),
            ("Other(OtherError(UnsupportedCertVersion))", "SQL Server makes for itself", "subjectAltName"),
            (
                "certificate not valid for name \"db\"; certificate is only valid for \
                 DnsName(\"db.corp.test\")",
                "db.corp.test",
                "'HostNameInCertificate'",
            ),
            ("certificate expired: verification time 9 (UNIX), but", "has expired", "renewed"),
            ("certificate not valid yet: verification time 9 (UNIX)", "not valid yet", "clock"),
            (
                "certificate does not allow extended key usage for x",
                "not made for servers",
                "extended key usage",
            ),
            ("BadSignature", "rejected (BadSignature)", "replaced"),
        ] {
            let text = explain_complaint(complaint);
            assert!(text.contains(meaning) && text.contains(cure), "{text}");
            assert!(text.contains("'TrustServerCertificate=true'"), "{text}");
            assert!(!text.contains("Config::") && !text.contains("rustls"), "{text}");
        }
    }
}
