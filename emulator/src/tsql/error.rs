//! Parse errors for invalid T-SQL, with SQL Server's error numbers and messages.

use std::error::Error;
use std::fmt;

/// A text that cannot be parsed. Nothing of its batch may run.
///
/// Numbers, states and texts match those that SQL Server returns, all at severity 15.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ParseError {
    /// The server's message number, e.g. 102.
    pub(crate) number: i32,
    /// The state.
    pub(crate) state: u8,
    /// Line within the batch, 1-based.
    pub(crate) line: u32,
    /// The text.
    pub(crate) message: String,
}

impl fmt::Display for ParseError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "error {} at line {}: {}", self.number, self.line, self.message)
    }
}

impl Error for ParseError {}

impl ParseError {
    /// 102: an unexpected token.
    pub(crate) fn near(token: &str, line: u32) -> ParseError {
        ParseError::new(102, 1, line, format!("Incorrect syntax near '{token}'."))
    }

    /// 156: an unexpected reserved word.
    pub(crate) fn near_keyword(keyword: &str, line: u32) -> ParseError {
        ParseError::new(156, 1, line, format!("Incorrect syntax near the keyword '{keyword}'."))
    }

    /// 105: an unterminated string or delimited name.
    pub(crate) fn unclosed_quotation(content: &str, line: u32) -> ParseError {
        let message = format!("Unclosed quotation mark after the character string '{content}'.");
        ParseError::new(105, 1, line, message)
    }

    /// 113: an unterminated comment.
    pub(crate) fn unclosed_comment(line: u32) -> ParseError {
        ParseError::new(113, 1, line, "Missing end comment mark '*/'.".to_owned())
    }

    /// 103: a name longer than 128 characters.
    pub(crate) fn name_too_long(name: &str, line: u32) -> ParseError {
        let start: String = name.chars().take(128).collect();
        let message =
            format!("The identifier that starts with '{start}' is too long. Maximum length is 128.");
        ParseError::new(103, 4, line, message)
    }

    /// 111: a definition that has to be first in its batch and is not.
    pub(crate) fn must_be_first(statement: &str, line: u32) -> ParseError {
        let message = format!("'{statement}' must be the first statement in a query batch.");
        ParseError::new(111, 1, line, message)
    }

    /// 33161: CREATE MASTER KEY without a password.
    pub(crate) fn master_key_without_password(line: u32) -> ParseError {
        let message = "A database master key needs ENCRYPTION BY PASSWORD.".to_owned();
        ParseError::new(33161, 1, line, message)
    }

    /// 117: a name with more parts than its kind of object takes.
    pub(crate) fn too_many_prefixes(name: &str, maximum: usize, line: u32) -> ParseError {
        let message = format!(
            "The object name '{name}' contains more than the maximum number of prefixes. The maximum is \
             {maximum}."
        );
        ParseError::new(117, 1, line, message)
    }

    /// 119: a positional argument after a named one.
    pub(crate) fn positional_after_named(position: usize, line: u32) -> ParseError {
        let message = format!(
            "Must pass parameter number {position} and subsequent parameters as '@name = value'. After the \
             form '@name = value' has been used, all subsequent parameters must be passed in the form '@name \
             = value'."
        );
        ParseError::new(119, 1, line, message)
    }

    /// 132: one label twice.
    pub(crate) fn duplicate_label(label: &str, line: u32) -> ParseError {
        let message = format!(
            "The label '{label}' has already been declared. Label names must be unique within a query batch \
             or stored procedure."
        );
        ParseError::new(132, 1, line, message)
    }

    /// 133: GOTO to an undeclared label.
    pub(crate) fn unknown_label(label: &str, line: u32) -> ParseError {
        let message =
            format!("A GOTO statement references the label '{label}' but the label has not been declared.");
        ParseError::new(133, 1, line, message)
    }

    /// 135 and 136: BREAK or CONTINUE outside a loop.
    pub(crate) fn outside_loop(number: i32, keyword: &str, line: u32) -> ParseError {
        let message = format!("Cannot use a {keyword} statement outside the scope of a WHILE statement.");
        ParseError::new(number, 1, line, message)
    }

    /// 179: OUTPUT on an argument that is not a variable.
    pub(crate) fn output_needs_variable(line: u32) -> ParseError {
        let message =
            "Cannot use the OUTPUT option when passing a constant to a stored procedure.".to_owned();
        ParseError::new(179, 1, line, message)
    }

    /// 140: UPDATE(column) outside of triggers.
    pub(crate) fn only_in_trigger(line: u32) -> ParseError {
        let message = "Can only use IF UPDATE within a CREATE TRIGGER statement.".to_owned();
        ParseError::new(140, 1, line, message)
    }

    /// 155: a retention unit other than days, hours or minutes.
    pub(crate) fn unknown_retention_unit(unit: &str, line: u32) -> ParseError {
        let message =
            format!("'{unit}' is not a recognized CHANGE_RETENTION option: DAYS, HOURS or MINUTES.");
        ParseError::new(155, 2, line, message)
    }

    /// 5091: an option of change tracking twice.
    pub(crate) fn tracking_option_twice(option: &str, line: u32) -> ParseError {
        ParseError::new(5091, 1, line, format!("The change tracking option '{option}' is given twice."))
    }

    /// 5092: a retention period of less than 1.
    pub(crate) fn retention_out_of_range(line: u32) -> ParseError {
        ParseError::new(5092, 1, line, "CHANGE_RETENTION must be 1 or more.".to_owned())
    }

    /// 22114: change tracking and another option in one statement.
    pub(crate) fn tracking_beside_options(line: u32) -> ParseError {
        let message = "CHANGE_TRACKING must be the only option of its ALTER DATABASE statement.".to_owned();
        ParseError::new(22114, 1, line, message)
    }

    /// 187: more readers than a queue may have (M016).
    pub(crate) fn too_many_readers(line: u32) -> ParseError {
        let message = "MAX_QUEUE_READERS must be from 0 to 32767.".to_owned();
        ParseError::new(187, 1, line, message)
    }

    /// 191: nesting exceeds the parser's depth limit.
    pub(crate) fn nested_too_deeply(line: u32) -> ParseError {
        let message = "Some part of your SQL statement is nested too deeply. Rewrite the query or break it \
         up into smaller queries.";
        ParseError::new(191, 1, line, message.to_owned())
    }

    /// 195: an unknown SET option.
    pub(crate) fn unknown_option(name: &str, kind: &str, line: u32) -> ParseError {
        ParseError::new(195, 5, line, format!("'{name}' is not a recognized {kind}."))
    }

    /// 319: WITH after a statement without a semicolon.
    pub(crate) fn with_needs_semicolon(line: u32) -> ParseError {
        let message = "Incorrect syntax near the keyword 'with'. If this statement is a common table \
         expression, an xmlnamespaces clause or a change tracking context clause, the previous statement \
         must be terminated with a semicolon.";
        ParseError::new(319, 1, line, message.to_owned())
    }

    /// 321: an unknown table hint.
    pub(crate) fn unknown_hint(name: &str, line: u32) -> ParseError {
        let message = format!(
            "\"{name}\" is not a recognized table hints option. If it is intended as a parameter to a \
             table-valued function or to the CHANGETABLE function, ensure that your database compatibility \
             mode is set to 90."
        );
        ParseError::new(321, 1, line, message)
    }

    /// 1047, 10746, 10747: two table hints that exclude each other. Only 1047 has SQL Server's text.
    pub(crate) fn conflicting_hints(number: i32, kind: &str, line: u32) -> ParseError {
        ParseError::new(number, 1, line, format!("Conflicting {kind} hints specified."))
    }

    /// 1065, 1069, 4102, 10724, 10745: a hint that a statement's target cannot have. The text is our own.
    pub(crate) fn hint_on_target(number: i32, hint: &str, line: u32) -> ParseError {
        ParseError::new(
            number,
            1,
            line,
            format!("The {hint} hint is not allowed on the target of this statement."),
        )
    }

    /// 1034: a trigger lists the same action twice.
    pub(crate) fn trigger_action_twice(action: &str, line: u32) -> ParseError {
        let message = format!(
            "Syntax error: Duplicate specification of the action \"{action}\" in the trigger declaration."
        );
        ParseError::new(1034, 1, line, message)
    }

    /// 1033: ORDER BY in a query where the order has no effect.
    pub(crate) fn order_by_not_allowed(line: u32) -> ParseError {
        let message = "The ORDER BY clause is invalid in views, inline functions, derived tables, \
         subqueries, and common table expressions, unless TOP, OFFSET or FOR XML is also specified.";
        ParseError::new(1033, 1, line, message.to_owned())
    }

    /// 1084: an event notification names an unknown event type or group.
    pub(crate) fn unknown_event(name: &str, line: u32) -> ParseError {
        ParseError::new(1084, 1, line, format!("'{name}' is neither an event type nor an event group."))
    }

    /// 1095: an event named twice, perhaps by way of a group.
    pub(crate) fn event_twice(name: &str, line: u32) -> ParseError {
        ParseError::new(
            1095,
            1,
            line,
            format!("The event '{name}' is named already, by itself or in a group."),
        )
    }

    /// 1098: an event that cannot occur in the event notification's scope.
    pub(crate) fn event_elsewhere(name: &str, line: u32) -> ParseError {
        let message =
            format!("The event '{name}' does not happen to what the event notification is created on.");
        ParseError::new(1098, 1, line, message)
    }

    /// 4145: a value where a condition is needed.
    pub(crate) fn condition_expected(token: &str, line: u32) -> ParseError {
        let message = format!(
            "An expression of non-boolean type specified in a context where a condition is expected, near \
             '{token}'."
        );
        ParseError::new(4145, 1, line, message)
    }

    /// 10705: a query inside an OUTPUT list.
    pub(crate) fn subquery_in_output(line: u32) -> ParseError {
        ParseError::new(10705, 1, line, "Subqueries are not allowed in the OUTPUT clause.".to_owned())
    }

    /// 10713: MERGE without its semicolon.
    pub(crate) fn merge_needs_semicolon(line: u32) -> ParseError {
        let message = "A MERGE statement must be terminated by a semi-colon (;).".to_owned();
        ParseError::new(10713, 1, line, message)
    }

    /// The same error with another state.
    pub(crate) fn state(self, state: u8) -> ParseError {
        ParseError { state, ..self }
    }

    fn new(number: i32, state: u8, line: u32, message: String) -> ParseError {
        ParseError { number, state, line, message }
    }
}
