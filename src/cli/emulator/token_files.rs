//! `emulator --token-file`: keeps a valid access token in a file, as a sidecar in a cluster does.

use std::convert::Infallible;
use std::path::PathBuf;
use std::time::Duration;

use ssbroker_emulator::AccessTokens;

use crate::activator::config::parse_duration;
use crate::activator::replace_private_file;
use crate::cli::exit::CliError;

const SHORTEST_LIFETIME: Duration = Duration::from_secs(1);

#[derive(Debug, clap::Args)]
pub(super) struct TokenArguments {
    /// Keep an access token for this login in the file, for clients with 'Access Token=${file:FILE}'; can be
    /// repeated
    #[arg(long, value_name = "LOGIN=FILE", value_parser = parse_token_file)]
    token_file: Vec<TokenFile>,
    /// Let each token expire after this time; its file gets a new token after half of it
    #[arg(long, value_name = "TIME", default_value = "1h", value_parser = parse_lifetime)]
    token_lifetime: Duration,
}

#[derive(Clone, Debug)]
struct TokenFile {
    login: String,
    path: PathBuf,
}

fn parse_token_file(text: &str) -> Result<TokenFile, String> {
    match text.split_once('=') {
        Some((login, path)) if !login.is_empty() && !path.is_empty() => {
            let path = std::path::absolute(path).map_err(|error| error.to_string())?;
            Ok(TokenFile { login: login.to_owned(), path })
        }
        _ => Err("expected LOGIN=FILE, for example sa=token.txt".to_owned()),
    }
}

fn parse_lifetime(text: &str) -> Result<Duration, String> {
    match parse_duration(text).map_err(|error| error.to_string())? {
        lifetime if lifetime < SHORTEST_LIFETIME => Err("expected at least 1s".to_owned()),
        lifetime => Ok(lifetime),
    }
}

impl TokenArguments {
    /// Writes a new token into each file. All servers accept it.
    pub(super) fn write(&self, servers: &[AccessTokens]) -> Result<(), CliError> {
        let Some((first, others)) = servers.split_first() else { return Ok(()) };
        self.token_file.iter().try_for_each(|TokenFile { login, path }| {
            let token = first.issue(login, self.token_lifetime);
            others.iter().for_each(|other| other.accept(&token, login, self.token_lifetime));
            replace_private_file(path, token.as_bytes())
                .map_err(|error| CliError::usage(format!("cannot write {}", path.display())).because(error))
        })
    }

    /// Renews the tokens until a file cannot be written.
    pub(super) async fn renew(&self, servers: &[AccessTokens]) -> Result<Infallible, CliError> {
        loop {
            tokio::time::sleep(self.token_lifetime / 2).await;
            self.write(servers)?;
        }
    }
}
