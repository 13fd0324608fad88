//! The methods of xml values, and FOR XML.

use crate::error::SqlError;

/// 493: a column of nodes() used other than through the methods.
pub(crate) fn nodes_column(name: &str) -> SqlError {
    let text = format!(
        "The column '{name}' that was returned from the nodes() method cannot be used directly. It can only \
         be used with one of the XML data type methods, exist(), nodes(), query(), and value(), or in IS \
         NULL and IS NOT NULL checks."
    );
    SqlError::new(493, text)
}

/// 8172: an argument of an xml method that is not a string literal.
pub(crate) fn xml_argument(method: &str, place: usize) -> SqlError {
    let text =
        format!("The argument {place} of the XML data type method \"{method}\" must be a string literal.");
    SqlError::new(8172, text)
}

/// 174: a method of xml values with too many or too few arguments.
pub(crate) fn xml_argument_count(method: &str, wanted: usize) -> SqlError {
    SqlError::with_severity(174, 15, format!("The {method} function requires {wanted} argument(s)."))
}

/// 227: a method that xml values do not have.
pub(crate) fn no_such_method(name: &str) -> SqlError {
    SqlError::with_severity(227, 15, format!("\"{name}\" is not a valid function, property, or field."))
}

/// 318: rows of nodes() without a name for their column.
pub(crate) fn nodes_unnamed() -> SqlError {
    SqlError::with_severity(318, 15, "The rows of nodes() need an alias for table and column: AS t(c).")
        .state(0)
}

/// 9500: a type that value() cannot yield.
pub(crate) fn no_value_type(name: &str) -> SqlError {
    SqlError::new(9500, format!("The data type '{name}' used in the VALUE method is invalid."))
}

/// 9501: `sql:variable` with an undeclared variable.
pub(crate) fn unknown_sql_variable(name: &str) -> SqlError {
    SqlError::new(9501, format!("XQuery: sql:variable('{name}') names no variable that is declared."))
}

/// 8137: modify() where a value is expected.
pub(crate) fn misplaced_modify() -> SqlError {
    let text = "modify() changes a value and has none of its own: use it in SET @x.modify(..) or UPDATE .. \
     SET x.modify(..)";
    SqlError::new(8137, text)
}

/// 8113: a method other than `modify()` in a statement that modifies a value.
pub(crate) fn modify_expected(method: &str) -> SqlError {
    SqlError::new(8113, format!("{method}() changes nothing: only modify() can stand here"))
}

/// 5302: `modify()` called on NULL.
pub(crate) fn modify_null(name: &str) -> SqlError {
    SqlError::new(5302, format!("Mutator 'modify()' on '{name}' cannot be called on a null value."))
}

/// 258: a method called on a value that is not xml.
pub(crate) fn no_methods_on(ty: &str) -> SqlError {
    SqlError::with_severity(258, 15, format!("Cannot call methods on {ty}."))
}

/// 6819: FOR XML or FOR JSON where rows are stored or assigned.
pub(crate) fn misplaced_for_clause(statement: &str) -> SqlError {
    SqlError::new(6819, format!("FOR XML and FOR JSON cannot stand in a {statement} statement"))
}

/// 6800: FOR XML AUTO without a table.
pub(crate) fn xml_auto_without_table() -> SqlError {
    SqlError::new(6800, "FOR XML AUTO needs at least one table in FROM")
}

/// 6809: a column without a name in FOR XML RAW or AUTO.
pub(crate) fn xml_without_name() -> SqlError {
    SqlError::new(6809, "a column without a name cannot be an attribute in FOR XML: give it an alias")
}

/// 6810: two columns for one attribute.
pub(crate) fn xml_attribute_twice(name: &str) -> SqlError {
    SqlError::new(6810, format!("FOR XML: the attribute '{name}' would stand twice on one element"))
}

/// 6829: a binary column in FOR XML RAW.
pub(crate) fn xml_binary(name: &str) -> SqlError {
    SqlError::new(6829, format!("FOR XML RAW needs the option BINARY BASE64 for the binary column '{name}'"))
}

/// 6846: a prefix that nothing declares.
pub(crate) fn undeclared_xml_prefix(prefix: &str, name: &str) -> SqlError {
    SqlError::new(
        6846,
        format!("FOR XML: the prefix '{prefix}' of '{name}' is not declared by WITH XMLNAMESPACES"),
    )
}

/// 6849: a path with nothing between its slashes.
pub(crate) fn empty_xml_step(name: &str) -> SqlError {
    SqlError::new(6849, format!("FOR XML PATH: '{name}' has an empty step: no '//', no '/' at either end"))
}

/// 6850: an invalid XML name.
pub(crate) fn bad_xml_name(what: &str, name: &str, c: char) -> SqlError {
    SqlError::new(
        6850,
        format!(
            "{what} name '{name}' contains an invalid XML identifier as required by FOR XML; '{c}'(0x{:04X}) \
             is the first character at fault.",
            u32::from(c)
        ),
    )
}

/// 6852: an attribute after content.
pub(crate) fn late_xml_attribute(name: &str) -> SqlError {
    SqlError::new(
        6852,
        format!("FOR XML PATH: the attribute '{name}' comes after something that is in its element already"),
    )
}

/// 6853: an xml column where text is wanted.
pub(crate) fn xml_as_text(name: &str) -> SqlError {
    SqlError::new(6853, format!("FOR XML PATH: '{name}' cannot take an xml column"))
}

/// 6854: a processing instruction without its target.
pub(crate) fn xml_instruction_without_target() -> SqlError {
    SqlError::new(6854, "FOR XML PATH: processing-instruction() needs a target")
}

/// 6861: ROOT with an empty name.
pub(crate) fn empty_xml_root() -> SqlError {
    SqlError::new(6861, "FOR XML: the name in ROOT is empty")
}

/// 6864: attributes of a row without an element.
pub(crate) fn xml_attribute_without_row() -> SqlError {
    SqlError::new(6864, "FOR XML: without a row element no column can be an attribute")
}

/// 6867: `xmlns` as a name.
pub(crate) fn xmlns_as_name() -> SqlError {
    SqlError::new(6867, "FOR XML: 'xmlns' cannot be a name; WITH XMLNAMESPACES declares namespaces")
}

/// 9322: two dashes in a comment.
pub(crate) fn dashes_in_comment() -> SqlError {
    SqlError::new(9322, "Two consecutive '-' can only appear in a comment where they close it")
}
