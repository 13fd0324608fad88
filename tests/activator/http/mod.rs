//! Applications of kind `http`, and `activator init`.

mod blame;
mod configuration;
mod decisions;
mod deploying;
mod dotnet_package;
mod edited_starters;
mod failures;
mod hosting;
mod idle;
mod init;
mod jobs;
mod numbers;
mod operation;
mod requests;
mod samples;
mod schedule;
mod soak;
mod stage;
mod starters;
mod text;
mod trouble;
