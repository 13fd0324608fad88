//! Reading the pump's rule for a target, which is `destination_rule` in `sql/pump/04-targets.sql`.

use super::super::template::{Template, template};
use super::super::{Argument, DialogSpec, Statement};
use crate::client::error::Result;
use crate::client::values::{ConversationHandle, Row, SqlValue};

/// The `refused` value and the error number of a request that has done nothing, because its [`RuleCheck`] failed.
pub(crate) const SHARING_FORBIDDEN: i32 = 51_001;

pub(super) static READ_RULE: &Template = template!(
    "sql/read_rule.sql",
    shared = Rule::Shared as i32,
    unknown = Rule::Unknown as i32,
    separate = Rule::Separate as i32,
    set_separate = Rule::SetSeparate as i32,
);

/// What a target is. Each variant speaks more strongly against sharing a dialog than the one before.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Rule {
    /// Its reader keeps dialogs open, or no pump could close separate ones.
    #[default]
    Shared = 0,
    Unknown = 1,
    /// It has an activation procedure, or other code has ended one of its dialogs.
    Separate = 2,
    /// A user has said so with `ssbroker.set_target`.
    SetSeparate = 3,
}

impl Rule {
    pub(crate) fn is_in(row: &Row) -> bool {
        row.columns().iter().any(|column| column == "rule_kind")
    }

    pub(crate) fn from_row(row: &Row) -> Result<Self> {
        let kind: i32 = row.get("rule_kind")?;
        let weaker = [Self::Shared, Self::Unknown, Self::Separate];
        Ok(weaker.into_iter().find(|rule| *rule as i32 == kind).unwrap_or(Self::SetSeparate))
    }
}

/// Makes a request read the rule for its target first, and do nothing if that is above `limit`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RuleCheck<'a> {
    pub(crate) spec: &'a DialogSpec,
    pub(crate) limit: Rule,
}

impl Statement<'_> {
    /// Puts the check, if there is one, before this statement. `sql/check_rule.sql` describes its rows.
    pub(crate) fn after_check(self, check: Option<RuleCheck<'_>>) -> Self {
        let Some(RuleCheck { spec, limit }) = check else { return self };
        let check =
            template!("sql/check_rule.sql", read_rule = READ_RULE, sharing_forbidden = SHARING_FORBIDDEN);
        let text = format!("{check}\n{}", self.text);
        Self { text: text.into(), ..self }.bind_rule_of(spec).bind_int("@rule_limit", limit as i32)
    }

    pub(super) fn bind_rule_of(self, spec: &DialogSpec) -> Self {
        self.bind_rule(Some(spec.to.as_str()), spec.broker_instance.as_deref())
    }

    /// Adds the parameters of `sql/read_rule.sql`.
    pub(super) fn bind_rule(self, service: Option<&str>, instance: Option<&str>) -> Self {
        let text = |text: Option<&str>| Argument::Value(text.map_or(SqlValue::Null, SqlValue::from));
        self.bind("@rule_service", "nvarchar(256)", text(service)).bind(
            "@rule_instance",
            "nvarchar(128)",
            text(instance),
        )
    }
}

/// One row about a service: `target_rule`, `rule_kind` and `activation_procedure`.
pub(crate) fn reader_of_service(service: &str, instance: Option<&str>) -> Statement<'static> {
    Statement::look(template!("sql/reader_of_service.sql", read_rule = READ_RULE))
        .bind_rule(Some(service), instance)
}

/// A row for each `service` of a queue that is an unknown target. `queue` is quoted, and `received` is the service and the
/// conversation of one of its messages.
pub(crate) fn unknown_targets(queue: &str, received: Option<(String, ConversationHandle)>) -> Statement<'_> {
    let (service, handle) = match received {
        Some((service, handle)) => (SqlValue::from(service), SqlValue::Uuid(handle.as_uuid())),
        None => (SqlValue::Null, SqlValue::Null),
    };
    Statement::look(template!("sql/unknown_targets.sql"))
        .bind("@queue", "nvarchar(600)", Argument::Text(queue))
        .bind("@received_by", "nvarchar(256)", Argument::Value(service))
        .bind("@handle", "uniqueidentifier", Argument::Value(handle))
}
