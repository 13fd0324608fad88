//! The integration tests, except the client's, which are in `client_main.rs`. Each folder covers one subject, and
//! `support` has the shared helpers.
//!
//! Tests that start shell scripts or create Unix sockets run only on Unix. Each folder's module marks those files. Tests
//! that read `/proc` run only on Linux.

#![allow(clippy::disallowed_methods, reason = "tests act as users, who may end any conversation")]
#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, unused_imports, reason = "what only tests for Linux need")
)]

#[cfg(test)]
mod activator;
#[cfg(test)]
#[cfg(unix)]
mod architecture;
#[cfg(test)]
mod cli;
/// The fixtures that this program shares with the client's tests.
#[cfg(test)]
#[allow(dead_code, reason = "the client's tests use the rest")]
mod client {
    pub(crate) mod fixtures {
        pub(crate) mod fake_server;
        pub(crate) mod objects;
    }
    #[path = "../../tools/soak/soaks/mod.rs"]
    pub(crate) mod soaks;
}
#[cfg(test)]
mod conformance;
#[cfg(test)]
mod delivery;
#[cfg(test)]
mod diagnosis;
#[cfg(test)]
mod entra;
#[cfg(test)]
#[cfg(unix)]
mod foreign;
#[cfg(test)]
#[cfg(unix)]
mod gate;
#[cfg(test)]
#[cfg(unix)]
mod manual;
#[cfg(test)]
#[cfg(unix)]
mod packaging;
#[cfg(test)]
mod pump;
#[cfg(test)]
mod released;
#[cfg(test)]
#[cfg(unix)]
mod samples;
#[cfg(test)]
mod servers;
#[cfg(test)]
mod support;
#[cfg(test)]
#[cfg(unix)]
mod windows_login;
