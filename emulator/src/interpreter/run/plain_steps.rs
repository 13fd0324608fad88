//! Steps that only compute with variables: they need no transaction, so they need not go through the engine.
//!
//! What is not as plain, or fails, is left to the operation that does the same in a transaction.

use super::execution::Execution;
use super::frame::Frame;
use crate::interpreter::program::{Action, Step};
use crate::interpreter::statements::name_of;
use crate::relational::{convert, plain_condition, plain_sum, plain_value};
use crate::tsql::ast::expr::{AssignOp, BinaryOp};
use crate::tsql::ast::name::VariableName;
use crate::tsql::ast::statement::{SetVariable, VariableChange};
use crate::tsql::ast::{Condition, Expr, StatementKind};

/// A step that was as plain as that.
pub(super) enum Plain {
    /// It led there, and no statement is to be told of.
    Led(usize),
    /// It was a SET, and is done.
    Assigned,
}

impl Execution<'_> {
    /// Runs a step if variables are all it takes.
    pub(super) fn run_plainly(&mut self, frame: &mut Frame, step: &Step) -> Option<Plain> {
        match &step.action {
            Action::Jump(target) => Some(Plain::Led(*target)),
            Action::Branch { condition, otherwise } => {
                let holds = self.holds_plainly(frame, condition)?;
                self.state.last_error = 0;
                self.state.row_count = 0;
                Some(Plain::Led(if holds { frame.at + 1 } else { *otherwise }))
            }
            Action::Run(statement @ StatementKind::SetVariable(it)) => {
                let SetVariable { variable, change } = &**it;
                let VariableChange::Assign { op, value } = change else { return None };
                if !self.set_plainly(frame, variable, *op, value) {
                    return None;
                }
                self.state.activity.run(name_of(statement));
                Some(Plain::Assigned)
            }
            Action::Run(_) => None,
        }
    }

    /// Whether a condition is true, if variables alone decide that.
    fn holds_plainly(&self, frame: &Frame, test: &Condition) -> Option<bool> {
        let holds = plain_condition(test, &|name| frame.variables.known(name, frame.at))?;
        self.may_go_on().then_some(holds)
    }

    /// Gives a variable the value of a number, another variable or a sum; whether it did. Where faults are planned,
    /// each statement is an occasion for one.
    fn set_plainly(&self, frame: &mut Frame, variable: &VariableName, op: AssignOp, value: &Expr) -> bool {
        let find = |name: &str| frame.variables.known(name, frame.at);
        let plain = match op {
            AssignOp::Set => plain_value(value, &find),
            AssignOp::Combine(BinaryOp::Add) => {
                find(variable.as_str()).and_then(|(ty, old)| plain_sum((*ty, old.clone()), value, &find))
            }
            AssignOp::Combine(_) => None,
        };
        let Some((_, value)) = plain else { return false };
        let slot = frame.variables.find(variable.as_str(), frame.at);
        let ty = slot.and_then(|slot| frame.variables.scalar(slot)).map(|(ty, _)| *ty);
        let may = !self.expects_faults() && self.may_go_on();
        let Some((slot, ty)) = slot.zip(ty).filter(|_| may) else { return false };
        let Ok(value) = convert(value, ty, None, false) else { return false };
        if frame.variables.validate(slot, &value).is_err() {
            return false;
        }
        frame.variables.set(slot, value);
        true
    }

    /// Whether nothing was decided about the session that its next statement has to answer.
    fn may_go_on(&self) -> bool {
        let session = self.state.id;
        self.state.instance.look(|core| !core.has_pending_abort(session))
    }
}
