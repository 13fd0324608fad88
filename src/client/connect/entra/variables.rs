//! The environment variables that Azure sets or that its SDKs read. The client reads no others.

use std::collections::BTreeMap;

use super::super::options::Secret;

pub(super) const AUTHORITY_HOST: &str = "AZURE_AUTHORITY_HOST";
pub(super) const TENANT_ID: &str = "AZURE_TENANT_ID";
pub(super) const CLIENT_ID: &str = "AZURE_CLIENT_ID";
pub(super) const CLIENT_SECRET: &str = "AZURE_CLIENT_SECRET";
pub(super) const CLIENT_CERTIFICATE: &str = "AZURE_CLIENT_CERTIFICATE_PATH";
pub(super) const FEDERATED_TOKEN_FILE: &str = "AZURE_FEDERATED_TOKEN_FILE";
pub(super) const POD_IDENTITY_HOST: &str = "AZURE_POD_IDENTITY_AUTHORITY_HOST";
pub(super) const IDENTITY_ENDPOINT: &str = "IDENTITY_ENDPOINT";
pub(super) const IDENTITY_HEADER: &str = "IDENTITY_HEADER";
pub(super) const MSI_ENDPOINT: &str = "MSI_ENDPOINT";

const NAMES: [&str; 10] = [
    AUTHORITY_HOST,
    TENANT_ID,
    CLIENT_ID,
    CLIENT_SECRET,
    CLIENT_CERTIFICATE,
    FEDERATED_TOKEN_FILE,
    POD_IDENTITY_HOST,
    IDENTITY_ENDPOINT,
    IDENTITY_HEADER,
    MSI_ENDPOINT,
];

/// The variables that are set and not empty. `Debug` hides their values.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Variables(BTreeMap<&'static str, Secret>);

impl Variables {
    pub(super) fn of_this_process() -> Self {
        Self::read(|name| std::env::var(name).ok())
    }

    pub(super) fn read(look_up: impl Fn(&str) -> Option<String>) -> Self {
        let entry = |name| Some((name, Secret::new(look_up(name).filter(|value| !value.is_empty())?)));
        Self(NAMES.into_iter().filter_map(entry).collect())
    }

    pub(super) fn get(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(Secret::expose)
    }
}
