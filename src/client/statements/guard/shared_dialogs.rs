//! Recognises a dialog that many senders share. Its initiator belongs either to a slot of a pool or to the pump.

use super::super::quoted_text;
use super::super::slots::READ_OWNER;
use super::super::template::{Template, template};
use super::EndRule;
use crate::client::values::GroupMark;

static DECLARE_INITIATOR: &Template = template!("sql/declare_initiator.sql", read_owner = READ_OWNER);
static READ_INITIATOR: &Template =
    template!("sql/read_initiator.sql", pool_mark = GroupMark::PoolDialog.sql_prefix());

/// Saves the check of each dialog of a batch in the usual case.
pub(super) static CHECK_ALL_SHARED: &Template = template!(
    "sql/check_all_shared.sql",
    initiators = template!("sql/unpooled_initiators.sql", pool_mark = GroupMark::PoolDialog.sql_prefix())
);

/// The declarations, and the statements that keep a shared dialog open. Both are empty under a rule
/// that may end such a dialog.
pub(super) fn check_shared(rule: &EndRule) -> (&'static str, String) {
    let and_is_active = match rule {
        EndRule::Requested => "AND ISNULL(@own_state, 'CO') NOT IN ('DI', 'ER')",
        EndRule::WithError { .. } | EndRule::BeforeError { .. } => "",
        _ => return Default::default(),
    };
    let check = template!(
        "sql/check_shared.sql",
        read_initiator = READ_INITIATOR,
        read_far_initiator = quoted_text(&format!("{DECLARE_INITIATOR}\n{READ_INITIATOR}")),
    );
    let declarations = template!("sql/declare_shared.sql", declare_initiator = DECLARE_INITIATOR);
    (declarations.text(), check.fill(&[("and_is_active", and_is_active)]))
}
