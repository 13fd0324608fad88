//! CREATE, ALTER and DROP of everything but logins and users: one file for each kind of object.
//!
//! The effects of a change on conversations and sessions take place at the commit.

pub(super) mod broker_options;
pub(super) mod broker_priorities;
pub(super) mod database_options;
pub(super) mod databases;
mod foreign_keys;
pub(super) mod message_types;
pub(super) mod objects;
mod ownership;
pub(super) mod properties;
pub(super) mod queues;
mod renames;
pub(super) mod routes;
mod schema_binding;
mod schema_collections;
mod schemas;
mod security_policies;
mod sequences;
pub(super) mod services;
mod synonyms;
mod tables;
pub(super) mod tcp_endpoints;
pub(super) mod triggers;
mod types;
