//! The integration tests of the client library. `cargo test-client` runs them without compiling the activator and the
//! command line, so a test that needs either belongs in `main.rs`.

#![allow(clippy::disallowed_methods, reason = "tests act as users, who may end any conversation")]
#![cfg_attr(
    not(target_os = "linux"),
    allow(dead_code, unused_imports, reason = "what only tests for Linux need")
)]

#[cfg(test)]
mod client;
#[cfg(test)]
mod support;
