//! Dialog pools: how they share, repair and close their dialogs, and how they confirm a delivery.

mod closing;
mod destination_checks;
mod dialog_pools;
mod flush_reports;
mod pool_table;
mod repair_rule;
mod repairs;
mod replicas;
mod resending;
mod resent_elsewhere;
mod unpolled_calls;
mod unsent;
