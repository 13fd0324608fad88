//! The setup scripts: their purposes, templates and required options.

use super::topology::Topology;

/// What to set up.
#[derive(Clone, Copy, Debug, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Topic {
    /// Enable Service Broker
    Enable,
    /// Message types, contract, queues and services
    Objects,
    /// All tables and procedures of ssbroker, such as the dead letters and ssbroker.send; also upgrades them
    Tables,
    /// Notifications for an external activator
    Activation,
    /// The minimum permissions for sender, receiver and activator
    Grants,
    /// Keys and certificates of a secured dialog; with --side only that side's, and its certificate is printed
    DialogSecurity,
    /// For two servers: import the other side's certificate, bind it and allow it to send
    DialogTrust,
    /// Endpoint of this server, with a certificate that is printed
    TransportSecurity,
    /// Let another server connect to the endpoint
    TransportTrust,
    /// Routes between servers: one address, several for load balancing, a mirror for availability
    Routes,
    /// Message forwarding on a server between the two services
    Forwarding,
    /// Remove everything that the other scripts created, except keys and logins; without services, ssbroker's own objects
    Teardown,
    /// After a restore or a failover with data loss: retire the pooled dialogs; with --copy, delete all messages
    Restored,
}

/// An option that a script requires.
pub(super) struct Need {
    /// Whether the topology has a value for it.
    is_met: fn(&Topology) -> bool,
    /// The command-line option that supplies it.
    pub(super) option: &'static str,
}

const FROM: Need = Need { is_met: |it| it.from.service.is_some(), option: "--from" };
const TO: Need = Need { is_met: |it| it.to.service.is_some(), option: "--to" };
const FROM_QUEUE: Need = Need { is_met: |it| it.from.queue.is_some(), option: "--from-queue" };
const TO_QUEUE: Need = Need { is_met: |it| it.to.queue.is_some(), option: "--to-queue" };
const FROM_USER: Need = Need { is_met: |it| it.from.user.is_some(), option: "--from-user" };
const TO_USER: Need = Need { is_met: |it| it.to.user.is_some(), option: "--to-user" };
const FROM_ADDRESS: Need = Need { is_met: |it| !it.from.brokers.is_empty(), option: "--from-address" };
const TO_ADDRESS: Need = Need { is_met: |it| !it.to.brokers.is_empty(), option: "--to-address" };
const SOMEBODY: Need = Need {
    is_met: |it| it.from.user.is_some() || it.to.user.is_some() || it.activator.login.is_some(),
    option: "--from-user, --to-user or --activator-login",
};

impl Topic {
    /// The template; `None` for the tables, whose script is the library's.
    pub(super) fn template(self) -> Option<&'static str> {
        Some(match self {
            Topic::Tables => return None,
            Topic::Enable => include_str!("templates/enable.sql"),
            Topic::Objects => include_str!("templates/objects.sql"),
            Topic::Activation => include_str!("templates/activation.sql"),
            Topic::Grants => include_str!("templates/grants.sql"),
            Topic::DialogSecurity => include_str!("templates/dialog-security.sql"),
            Topic::DialogTrust => include_str!("templates/dialog-trust.sql"),
            Topic::TransportSecurity => include_str!("templates/transport-security.sql"),
            Topic::TransportTrust => include_str!("templates/transport-trust.sql"),
            Topic::Routes => include_str!("templates/routes.sql"),
            Topic::Forwarding => include_str!("templates/forwarding.sql"),
            Topic::Teardown => include_str!("templates/teardown.sql"),
            Topic::Restored => include_str!("templates/restored.sql"),
        })
    }

    /// The options that are missing for this script.
    pub(super) fn missing(self, topology: &Topology) -> Vec<&'static str> {
        let needs: &[Need] = match self {
            Topic::Enable
            | Topic::Tables
            | Topic::Restored
            | Topic::TransportSecurity
            | Topic::TransportTrust => &[],
            Topic::Objects | Topic::Teardown => &[FROM, FROM_QUEUE, TO, TO_QUEUE],
            Topic::Activation => &[TO_QUEUE],
            Topic::Grants => &[SOMEBODY, FROM, FROM_QUEUE, TO, TO_QUEUE],
            Topic::DialogSecurity | Topic::DialogTrust => &[FROM, FROM_USER, TO, TO_USER],
            Topic::Routes => &[FROM, TO, TO_ADDRESS],
            Topic::Forwarding => &[FROM, FROM_ADDRESS, TO, TO_ADDRESS],
        };
        needs.iter().filter(|need| !(need.is_met)(topology)).map(|need| need.option).collect()
    }
}
