//! Logins with access tokens of Microsoft Entra ID.
//!
//! No test here may reach a real token endpoint. Credentials are used only in child processes, whose
//! environment is empty except for the variables that lead to a mock on 127.0.0.1.

#[cfg(feature = "entra")]
mod command_line;
mod emulator;
#[cfg(feature = "entra")]
mod endpoint;
mod server;
#[cfg(all(feature = "entra", unix))]
mod services;
mod token_files;
