//! The values of the keyword `Authentication`, and the identity that a login with Microsoft Entra ID names.

use super::keyword_table::normalized;
use super::login::Secret;

/// The supported methods, which an error suggests in place of an unsupported one.
pub(super) const SUPPORTED: &str = "Active Directory Managed Identity, Active Directory Workload Identity, \
                                    Active Directory Service Principal, Active Directory Default or Sql Password";

/// A value of `Authentication`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Authentication {
    /// The other keywords decide.
    #[default]
    SqlPassword,
    /// The caller supplies the token.
    AccessToken,
    Entra(EntraMethod),
}

/// How a token is obtained from Microsoft Entra ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EntraMethod {
    ManagedIdentity,
    WorkloadIdentity,
    ServicePrincipal,
    /// The first of the others that the environment provides, or the Azure CLI.
    Default,
}

/// The identity that logs in with Microsoft Entra ID.
#[derive(Debug, PartialEq, Eq)]
#[cfg_attr(
    not(feature = "entra"),
    allow(dead_code, reason = "without the feature nobody gets a token for it")
)]
pub(crate) struct Identity {
    pub(crate) method: EntraMethod,
    /// The value of `User ID`.
    pub(crate) client_id: Option<String>,
    /// The value of `Password`. Only a service principal has one.
    pub(crate) secret: Secret,
}

/// Why a value of `Authentication` cannot be used.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unusable {
    /// Another driver knows this method.
    Unsupported(&'static str),
    Unknown,
}

impl Authentication {
    /// Reads the names of SqlClient, and those of ODBC, JDBC and the driver for Go. Case and spaces do not count.
    pub(super) fn parse(value: &str) -> Result<Self, Unusable> {
        let value = normalized(value);
        let method = match (value.as_str(), value.strip_prefix("activedirectory").unwrap_or_default()) {
            ("sqlpassword" | "notspecified", _) => return Ok(Self::SqlPassword),
            ("accesstoken", _) => return Ok(Self::AccessToken),
            (_, "managedidentity" | "msi") => EntraMethod::ManagedIdentity,
            (_, "workloadidentity") => EntraMethod::WorkloadIdentity,
            (_, "serviceprincipal" | "application") => EntraMethod::ServicePrincipal,
            (_, "default") => EntraMethod::Default,
            (_, "password") => return Err(Unusable::Unsupported("Active Directory Password")),
            (_, "integrated") => return Err(Unusable::Unsupported("Active Directory Integrated")),
            (_, "interactive") => return Err(Unusable::Unsupported("Active Directory Interactive")),
            (_, "devicecodeflow" | "devicecode") => {
                return Err(Unusable::Unsupported("Active Directory Device Code Flow"));
            }
            _ => return Err(Unusable::Unknown),
        };
        Ok(Self::Entra(method))
    }
}
