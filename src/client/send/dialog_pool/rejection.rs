//! The error of a send that neither shared nor separate dialogs can carry. Pure.
//!
//! It names the cause, and only the fixes that fit the caller and the target.

use crate::client::error::{CREATE_TABLES, Error};
use crate::client::statements::quoted_text;
use crate::client::statements::slots::rule::Rule;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Caller {
    /// A program that promises no order.
    Sender,
    /// `ssbroker send --lines`.
    Lines,
    /// A delayed message in a database without the pump, with or without a key.
    Delay,
    Key,
    Outbox,
    /// A pool of width 1, or with an end-of-stream message.
    OrderedPool,
}

pub(super) fn rejection(caller: Caller, to: &str, rule: Rule) -> Error {
    let need = match caller {
        Caller::Sender | Caller::Lines => "nothing could close a dialog for each message, and",
        Caller::Delay => "a delayed message needs the pump or a shared dialog, but",
        Caller::Key => "a key needs a shared dialog, but",
        Caller::Outbox => "the outbox needs a shared dialog, but",
        Caller::OrderedPool => "a pool of width 1 or with an end of stream needs a shared dialog, but",
    };
    Error::config(format!(
        "nothing was sent: {need} {to} is not shared, because {}. If its reader never ends a conversation first, {}. {}",
        cause(rule),
        way_to_share(caller, to, rule),
        other_way(caller, rule)
    ))
}

fn cause(rule: Rule) -> &'static str {
    match rule {
        Rule::WithoutPump => "this login finds no pump that could record its reader",
        Rule::Elsewhere => "it is outside this database or does not exist, so check its name",
        Rule::SeparateBySetting => "ssbroker.set_target has made it separate",
        Rule::SeparateByEnd => "other code has ended its dialogs",
        Rule::SeparateByProcedure => "its queue has an activation procedure",
        Rule::SeparateWithoutKeys => {
            "no consumer of ssbroker has read its queue lately, and this login cannot hand keys to the pump before \
             `ssbroker setup upgrade --yes` has run"
        }
        Rule::Shared | Rule::SeparateUntilRead => "no consumer of ssbroker has read its queue lately",
    }
}

fn way_to_share(caller: Caller, to: &str, rule: Rule) -> String {
    match (caller, rule) {
        (Caller::Lines, Rule::WithoutPump) => "add --share-dialog".to_owned(),
        (_, Rule::WithoutPump) => format!("call broker.share_dialogs({to:?})"),
        _ => format!("run EXEC ssbroker.set_target {}, N'shared'", quoted_text(to)),
    }
}

fn other_way(caller: Caller, rule: Rule) -> String {
    let has_pump = rule != Rule::WithoutPump;
    let way = match caller {
        Caller::Sender | Caller::Lines if has_pump => {
            return "Choose N'separate' instead only if it ends each conversation, because those dialogs would \
                    otherwise stay open"
                .to_owned();
        }
        Caller::Delay => return format!("Otherwise install the pump with {CREATE_TABLES}"),
        Caller::Sender => "use `dialog_per_message`",
        Caller::Lines => "add --dialog-per-message",
        Caller::Key if rule == Rule::Elsewhere => "send without a key",
        Caller::Key => {
            "send without a key, or within one database with the procedure ssbroker.send, which keeps the order"
        }
        Caller::Outbox => "send with a `Sender`",
        Caller::OrderedPool => "send with the default pool",
    };

    match caller {
        _ if has_pump => format!("Otherwise {way}"),
        Caller::Sender | Caller::Lines => {
            format!("Otherwise {way}, or install the pump with {CREATE_TABLES}")
        }
        _ => format!("Otherwise install the pump with {CREATE_TABLES}, and {way}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_fixes_that_fit_are_offered() {
        let fixes = [
            "share_dialogs",
            "--share-dialog",
            "N'shared'",
            "N'separate'",
            "ssbroker.send",
            "dialog_per_message",
            "print tables",
        ];
        let table: [(Caller, Rule, &[&str]); 8] = [
            (Caller::Sender, Rule::WithoutPump, &["share_dialogs", "dialog_per_message", "print tables"]),
            (Caller::Delay, Rule::WithoutPump, &["share_dialogs", "print tables"]),
            (Caller::Lines, Rule::WithoutPump, &["--share-dialog", "print tables"]),
            (Caller::Sender, Rule::Elsewhere, &["N'shared'", "N'separate'"]),
            (Caller::Key, Rule::Elsewhere, &["N'shared'"]),
            (Caller::Key, Rule::SeparateBySetting, &["N'shared'", "ssbroker.send"]),
            (Caller::Key, Rule::WithoutPump, &["share_dialogs", "ssbroker.send", "print tables"]),
            (Caller::Outbox, Rule::SeparateByEnd, &["N'shared'"]),
        ];
        for (caller, rule, expected) in table {
            let text = rejection(caller, "orders", rule).to_string();
            assert_eq!(
                Vec::from_iter(fixes.into_iter().filter(|fix| text.contains(fix))),
                expected,
                "{text}"
            );
        }
    }
}
