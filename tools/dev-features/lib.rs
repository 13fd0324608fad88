//! This crate has no code, and nothing depends on it. Only its manifest matters.
//!
//! Cargo compiles a crate again, with everything above it, whenever its features differ. It also merges the features
//! of all packages that one command selects. This package is a default member of the workspace, so `cargo run`,
//! `cargo test` and `cargo test-client` all select it, and share their dependencies.
//!
//! `cargo install`, `cargo build --package ssbroker` and the library's users do not select it, and get none of these
//! features.
