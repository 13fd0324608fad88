//! Arguments of functions.

use crate::error::SqlError;

/// 155: not one of the recognised date parts.
pub(crate) fn unknown_date_part(part: &str, function: &str) -> SqlError {
    SqlError::with_severity(155, 15, format!("'{part}' is not a recognized {function} option."))
}

/// 174: a built-in function called with a wrong number of arguments.
pub(crate) fn argument_count(function: &str, wanted: usize) -> SqlError {
    let function = function.to_lowercase();
    SqlError::with_severity(174, 15, format!("The {function} function requires {wanted} argument(s)."))
}

/// 189: a built-in function called with a number of arguments outside its range.
pub(crate) fn argument_range(function: &str, least: usize, most: usize) -> SqlError {
    let function = function.to_lowercase();
    SqlError::with_severity(189, 15, format!("The {function} function requires {least} to {most} arguments."))
}

/// 1224, 1225, 1226: an invalid argument for an application lock.
pub(crate) fn invalid_application_lock(number: i32, what: &str, function: &str) -> SqlError {
    SqlError::new(number, format!("{function} got an application lock {what} that is not valid"))
}

/// 8116: a function argument of a type the function does not take.
pub(crate) fn invalid_argument_type(ty: &str, position: usize, function: &str) -> SqlError {
    let function = function.to_lowercase();
    SqlError::new(
        8116,
        format!("Argument data type {ty} is invalid for argument {position} of {function} function."),
    )
}

/// 537: a negative length for SUBSTRING, LEFT or RIGHT.
pub(crate) fn negative_length(function: &str) -> SqlError {
    SqlError::new(537, format!("Invalid length parameter passed to the {function} function.")).state(3)
}

/// 517: a date moved out of its type's range.
pub(crate) fn date_overflow(ty: &str) -> SqlError {
    SqlError::new(517, format!("Adding a value to a '{ty}' column caused an overflow."))
}

/// 535: a difference of dates that does not fit.
pub(crate) fn datediff_overflow() -> SqlError {
    SqlError::new(
        535,
        "The datediff function resulted in an overflow: too many dateparts separate the two values.",
    )
}

/// 3918: the function must be called inside a transaction.
pub(crate) fn needs_transaction() -> SqlError {
    SqlError::new(3918, "the function must be called inside a transaction").state(2)
}

/// 214: a separator of STRING_SPLIT that is not one character.
pub(crate) fn bad_separator() -> SqlError {
    SqlError::new(214, "STRING_SPLIT takes a separator of one character").state(11)
}

/// 4199: GENERATE_SERIES with a step of zero.
pub(crate) fn series_without_step() -> SqlError {
    SqlError::new(4199, "the step of GENERATE_SERIES may not be 0")
}

/// 5373: GENERATE_SERIES with numbers of several types.
pub(crate) fn series_types() -> SqlError {
    SqlError::new(5373, "the arguments of GENERATE_SERIES must all have the same type")
}

/// 8748: the third argument of STRING_SPLIT is not a constant.
pub(crate) fn ordinal_not_constant() -> SqlError {
    SqlError::new(8748, "the third argument of STRING_SPLIT must be a constant")
}

/// 1005-like 1023: an argument outside its range.
pub(crate) fn invalid_argument(position: usize, function: &str) -> SqlError {
    SqlError::with_severity(1023, 15, format!("Invalid parameter {position} specified for {function}."))
}

/// 310 and 506: an ESCAPE that is not one character.
pub(crate) fn bad_escape(escape: &str) -> SqlError {
    SqlError::new(
        506,
        format!("The invalid escape character \"{escape}\" was specified in a LIKE predicate."),
    )
}

/// 289: date parts that do not form a valid date.
pub(crate) fn bad_date_parts() -> SqlError {
    SqlError::new(
        289,
        "Cannot construct data type date, some of the arguments have values which are not valid.",
    )
}

/// 9812: an invalid UTC offset.
pub(crate) fn bad_time_zone_offset() -> SqlError {
    SqlError::new(9812, "the offset must lie between -14:00 and +14:00")
}

/// 9820: an unknown time zone.
pub(crate) fn unknown_time_zone(name: &str) -> SqlError {
    SqlError::new(9820, format!("'{name}' is no time zone"))
}
