//! The Azure clouds, and which authority may receive a client secret.
//!
//! A server can name its tenant, but it cannot choose where credentials are sent or what a token is good for.

use std::net::IpAddr;

use azure_core::http::Url;

/// One of Microsoft's clouds.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cloud {
    /// The domain of its SQL servers, which is also the name of the resource that tokens are issued for.
    domain: &'static str,
    /// The host names of its authority. Requests go to the first.
    authorities: &'static [&'static str],
}

/// The public cloud comes first.
static CLOUDS: [Cloud; 3] = [
    Cloud {
        domain: "database.windows.net",
        authorities: &[
            "login.microsoftonline.com",
            "login.windows.net",
            "login.microsoft.com",
            "sts.windows.net",
        ],
    },
    Cloud {
        domain: "database.usgovcloudapi.net",
        authorities: &["login.microsoftonline.us", "login.usgovcloudapi.net"],
    },
    Cloud {
        domain: "database.chinacloudapi.cn",
        authorities: &["login.chinacloudapi.cn", "login.partner.microsoftonline.cn"],
    },
];

impl Cloud {
    /// The cloud that the server's name belongs to, or else that of the authority, or else the public one.
    pub(super) fn of(server: &str, authority: Option<&Url>) -> &'static Self {
        let server = server.trim_end_matches('.').to_ascii_lowercase();
        let by_name = CLOUDS.iter().find(|cloud| server.ends_with(&format!(".{}", cloud.domain)));
        by_name.or_else(|| authority.and_then(Self::of_authority)).unwrap_or(&CLOUDS[0])
    }

    /// The cloud of an authority that Microsoft runs.
    pub(super) fn of_authority(authority: &Url) -> Option<&'static Self> {
        CLOUDS.iter().find(|cloud| authority.host_str().is_some_and(|host| cloud.authorities.contains(&host)))
    }

    pub(super) fn authority(&self) -> String {
        format!("https://{}", self.authorities[0])
    }

    /// The name of the resource ends in a slash, so the scope has two, as in SqlClient.
    pub(super) fn scope(&self) -> String {
        format!("https://{}//.default", self.domain)
    }
}

/// Whether a secret may be sent to this URL: over TLS, or to this machine.
pub(super) fn is_confidential(url: &Url) -> bool {
    let host = url.host_str().unwrap_or_default().trim_matches(['[', ']']);
    let is_local = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|address| address.is_loopback());
    url.scheme() == "https" || (url.scheme() == "http" && is_local)
}

/// Whether the text can be a tenant: a GUID or a domain name.
pub(super) fn is_tenant(text: &str) -> bool {
    text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text.len() <= 255
        && text.chars().all(|character| character.is_ascii_alphanumeric() || ".-".contains(character))
}
