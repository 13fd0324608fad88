//! Makes untrusted text safe in our output: escapes it for terminals and logs, and quotes it for suggested shell
//! commands.

#[cfg(feature = "activator")]
mod escape;
mod shell;

#[cfg(feature = "activator")]
pub(crate) use escape::{line, lines};
pub(crate) use shell::{shell_command, shell_option, shell_word};

/// C0 and C1 controls, DEL, the line and paragraph separators, and the characters that embed, override or
/// isolate a direction of writing.
fn is_control(character: char) -> bool {
    character.is_control() || matches!(character, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
}
