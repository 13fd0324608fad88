//! One attempt to get a token from the sources of a plan, through `azure_identity`.
//!
//! Each attempt makes new credentials. So the library's own cache is never used, and a federated token file is
//! read again every time.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use azure_core::cloud::CloudConfiguration;
use azure_core::credentials::{AccessToken, TokenCredential};
use azure_core::http::{ClientOptions, RetryOptions, Transport};
use azure_identity::{
    ClientAssertionCredentialOptions, ClientSecretCredential, ClientSecretCredentialOptions,
    ManagedIdentityCredential, ManagedIdentityCredentialOptions, UserAssignedId, WorkloadIdentityCredential,
    WorkloadIdentityCredentialOptions,
};

use super::super::options::check_token;
use super::cache::Lease;
use super::child_process::ChildProcesses;
use super::developer_tools;
use super::failure::{Cause, Failure};
use super::http::{Endpoint, root_cause};
use super::plan::{Plan, Proof, Source};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Outside Azure, nothing responds at the address of the metadata service.
const PROBE_TIMEOUT: Duration = Duration::from_secs(1);
/// A request that takes longer is repeated.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);

/// Asks the plan's source, and its fallback if need be. After a success the plan holds only the source that
/// worked, so that the identity does not change later.
pub(super) async fn attempt(plan: &mut Plan) -> Result<Lease, Failure> {
    let connect_timeout = if plan.fallback.is_some() { PROBE_TIMEOUT } else { CONNECT_TIMEOUT };
    let lease = match (ask(&plan.source, &plan.scope, connect_timeout).await, &plan.fallback) {
        (Err(first), Some(fallback)) if first.cause.allows_fallback() => {
            let both =
                |second: Failure| Failure { text: format!("{}; {}", first.text, second.text), ..second };
            let lease = ask(fallback, &plan.scope, CONNECT_TIMEOUT).await.map_err(both)?;
            plan.source = fallback.clone();
            lease
        }
        (outcome, _) => outcome?,
    };
    plan.fallback = None;
    tracing::debug!(source = %plan.source, "got an access token");
    Ok(lease)
}

async fn ask(source: &Source, scope: &str, connect_timeout: Duration) -> Result<Lease, Failure> {
    let asking = tokio::time::timeout(REQUEST_TIMEOUT, token_of(source, scope, connect_timeout));
    let silence = |_| Err(Failure::new(Cause::Temporary, format!("no answer within {REQUEST_TIMEOUT:?}")));
    let lease = asking.await.unwrap_or_else(silence).and_then(|issued| {
        let token =
            check_token(issued.token.secret()).map_err(|problem| Failure::new(Cause::Temporary, problem))?;
        Ok(Lease::new(token, SystemTime::now(), issued.expires_on.into()))
    });
    lease.map_err(|failure| Failure { text: format!("{source}: {}", failure.text), ..failure })
}

async fn token_of(source: &Source, scope: &str, connect_timeout: Duration) -> Result<AccessToken, Failure> {
    let (endpoint, credential) = match source {
        Source::DeveloperTools { tenant } => {
            return developer_tools::token(tenant.as_deref(), scope, Arc::new(ChildProcesses)).await;
        }
        Source::ManagedIdentity { endpoint, client_id } => {
            let endpoint = Endpoint::new(endpoint.clone(), connect_timeout);
            let credential = managed_identity(client_id.clone(), through(&endpoint));
            (endpoint, credential?)
        }
        Source::Application { endpoint, tenant, client_id, proof } => {
            let endpoint = Endpoint::new(endpoint.clone(), connect_timeout);
            let credential = application(tenant, client_id.clone(), proof, through(&endpoint));
            (endpoint, credential?)
        }
    };
    // The library's own error can quote a response, and with it a token.
    let unreadable = || Failure::new(Cause::Temporary, "the response is not a valid token response");
    credential.get_token(&[scope], None).await.map_err(|_| endpoint.take_failure().unwrap_or_else(unreadable))
}

fn through(endpoint: &Arc<Endpoint>) -> ClientOptions {
    ClientOptions {
        transport: Some(Transport::new(endpoint.clone())),
        retry: RetryOptions::none(),
        // Keeps the library from reading the authority itself. The endpoint decides where requests go.
        cloud: Some(Arc::new(CloudConfiguration::AzurePublic)),
        ..ClientOptions::default()
    }
}

fn managed_identity(
    client_id: Option<String>,
    client_options: ClientOptions,
) -> Result<Arc<dyn TokenCredential>, Failure> {
    let user_assigned_id = client_id.map(UserAssignedId::ClientId);
    match ManagedIdentityCredential::new(Some(ManagedIdentityCredentialOptions {
        user_assigned_id,
        client_options,
    })) {
        Ok(credential) => Ok(credential),
        Err(error) => Err(Failure::new(Cause::Rejected, error.to_string())),
    }
}

fn application(
    tenant: &str,
    client_id: String,
    proof: &Proof,
    client_options: ClientOptions,
) -> Result<Arc<dyn TokenCredential>, Failure> {
    match proof {
        Proof::Secret(secret) => {
            let options = Some(ClientSecretCredentialOptions { client_options });
            let made =
                ClientSecretCredential::new(tenant, client_id, secret.expose().to_owned().into(), options);
            Ok(made.map_err(|error| Failure::new(Cause::Rejected, error.to_string()))?)
        }
        Proof::FederatedToken(file) => {
            let made = WorkloadIdentityCredential::new(Some(WorkloadIdentityCredentialOptions {
                credential_options: ClientAssertionCredentialOptions { client_options },
                client_id: Some(client_id),
                tenant_id: Some(tenant.to_owned()),
                token_file_path: Some(file.clone()),
            }));
            let unreadable = |error| format!("cannot read {}: {}", file.display(), root_cause(&error));
            Ok(made.map_err(|error| Failure::new(Cause::Temporary, unreadable(error)))?)
        }
    }
}
