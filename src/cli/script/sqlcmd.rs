//! Parses scripts as sqlcmd does: batches separated by `GO` lines, variables, and included files.
//!
//! Pure: the caller supplies variables and files. sqlcmd commands for the terminal, other servers or programs are
//! rejected by name. `GO` counts only outside comments and strings.

use std::collections::HashMap;
use std::fmt;
use std::rc::Rc;

use crate::activator::text::file::line_end;
use crate::cli::input::{excerpt, over_limit};

/// Deepest nesting of `:r`.
const DEEPEST: usize = 16;
/// An included file counts as at least this many bytes, so that the size limit also bounds the number of files.
const SMALLEST_FILE: usize = 4 << 10;

/// Supplies the variables, files and size limit that parsing a script needs.
pub(in crate::cli) trait Surroundings {
    /// The value of a variable that the script has not set.
    fn variable(&self, name: &str) -> Option<String>;

    /// Reads a file that `:r` names. Returns its display name and its text.
    fn file(&self, name: &str, named_in: &str) -> Result<(String, String), String>;

    /// The most bytes that the script, its included files and the values of its variables may add up to.
    fn limit(&self) -> u64;
}

/// A place in a script.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ScriptLocation {
    /// The file.
    pub(super) file: Rc<str>,
    /// The line, from 1.
    pub(super) line: usize,
}

impl fmt::Display for ScriptLocation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file, self.line)
    }
}

/// One batch, ready to be sent.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Batch {
    /// Its text, with variables substituted.
    pub(super) text: String,
    lines: Lines,
    /// `GO 3` sends it three times.
    pub(super) times: u32,
    /// Whether an error ends the script.
    pub(super) stops_on_error: bool,
}

impl Batch {
    /// The script location of this line of the batch. Line 0, or a line past the end, maps to the first non-blank line.
    pub(super) fn place(&self, line: u32) -> ScriptLocation {
        let named = (line as usize).checked_sub(1).filter(|index| *index < self.lines.count);
        let first = || self.text.lines().position(|line| !line.trim().is_empty()).unwrap_or_default();
        self.lines.place(named.unwrap_or_else(first))
    }
}

/// Where the lines of a batch come from.
#[derive(Debug, Default, PartialEq, Eq)]
struct Lines {
    count: usize,
    runs: Vec<Run>,
}

/// Lines of a batch that follow each other in one file, or that one line has expanded to.
#[derive(Debug, PartialEq, Eq)]
struct Run {
    /// The index of its first line in the batch.
    start: usize,
    place: ScriptLocation,
    is_one_line: bool,
}

impl Lines {
    /// Notes that the line at `place` has become the next `count` lines of the batch.
    fn push(&mut self, place: &ScriptLocation, count: usize) {
        let continues = self.runs.last().is_some_and(|run| {
            !run.is_one_line
                && Rc::ptr_eq(&run.place.file, &place.file)
                && run.place.line + (self.count - run.start) == place.line
        });
        // A line that ends in a bare CR adds no line to the batch.
        if self.runs.is_empty() || count > 1 || (count == 1 && !continues) {
            self.runs.push(Run { start: self.count, place: place.clone(), is_one_line: count > 1 });
        }
        self.count += count;
    }

    fn place(&self, index: usize) -> ScriptLocation {
        let run = &self.runs[self.runs.partition_point(|run| run.start <= index) - 1];
        let offset = if run.is_one_line { 0 } else { index - run.start };
        ScriptLocation { file: Rc::clone(&run.place.file), line: run.place.line + offset }
    }
}

/// Why a script cannot be run.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct ScriptError {
    place: ScriptLocation,
    text: String,
}

impl fmt::Display for ScriptError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.place, self.text)
    }
}

impl std::error::Error for ScriptError {}

/// Reads a whole script before any of it runs.
pub(super) fn read(
    name: &str,
    text: &str,
    surroundings: &dyn Surroundings,
) -> Result<Vec<Batch>, ScriptError> {
    let mut reader = Reader {
        surroundings,
        variables: HashMap::new(),
        batches: Vec::new(),
        text: String::new(),
        lines: Lines::default(),
        size: text.len() as u64,
        inside: Inside::Nothing,
        stops_on_error: true,
    };
    reader.file(name, text, 0)?;
    reader.end_batch(1);
    Ok(reader.batches)
}

struct Reader<'a> {
    surroundings: &'a dyn Surroundings,
    /// Keyed by upper-case name, because variable names are case-insensitive.
    variables: HashMap<String, String>,
    batches: Vec<Batch>,
    text: String,
    lines: Lines,
    /// The bytes of all files and of all values that were inserted so far.
    size: u64,
    inside: Inside,
    stops_on_error: bool,
}

/// The lexical context at the start of a line.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Inside {
    Nothing,
    /// A string or a quoted name that this character closes.
    Quotes(char),
    /// A block comment, with its nesting depth.
    Comment(usize),
}

impl Reader<'_> {
    fn file(&mut self, name: &str, text: &str, depth: usize) -> Result<(), ScriptError> {
        let file: Rc<str> = name.into();
        // DOS tools end a file with Ctrl-Z.
        let lines = text.trim_end_matches('\u{1a}').split_inclusive(line_end(text));
        for (index, line) in lines.enumerate() {
            let place = ScriptLocation { file: Rc::clone(&file), line: index + 1 };
            self.line(line, &place, depth).map_err(|fault| fault.at(place))?;
        }
        Ok(())
    }

    /// Reads a line, which includes its line end unless it is the last.
    fn line(&mut self, mut line: &str, place: &ScriptLocation, depth: usize) -> Result<(), Fault> {
        if self.inside == Inside::Nothing {
            // Files that were concatenated have byte order marks in the middle.
            line = line.trim_start_matches('\u{feff}');
            let words = line.trim();
            if let Some((count, comment)) = separator(words) {
                let times = repetitions(&self.filled_everywhere(count)?)?;
                self.end_batch(times);
                return self.trailing_comment(comment, place);
            }
            if let Some(command) = words.strip_prefix(':') {
                return self.command(command, place, depth);
            }
            if words.starts_with("!!") {
                return Err("!! (run a program) is not supported".to_owned().into());
            }
        }

        let mut filled = self.filled(line)?;
        // Line ends stay as they are, except that a bare CR would not end a `--` comment.
        let keeps_bare_cr = line.ends_with('\r') && matches!(self.inside, Inside::Quotes(_));
        if !line.ends_with('\n') && !keeps_bare_cr {
            filled.push('\n');
        }
        self.append(&filled, place);
        Ok(())
    }

    fn append(&mut self, text: &str, place: &ScriptLocation) {
        self.text.push_str(text);
        self.lines.push(place, text.matches('\n').count());
    }

    /// Skips the comments after a command. A block comment may continue on the next line.
    fn trailing_comment(&mut self, comment: &str, place: &ScriptLocation) -> Result<(), Fault> {
        let mut rest = comment;
        while let Some(next) = rest.chars().next() {
            if self.inside == Inside::Nothing {
                if rest.starts_with("--") {
                    break;
                }
                if !next.is_whitespace() && !rest.starts_with("/*") {
                    return Err(
                        format!("only a comment may follow the command, not '{}'", excerpt(rest)).into()
                    );
                }
            }
            rest = &rest[self.step(next, rest)..];
        }
        if !comment.is_empty() && self.inside != Inside::Nothing {
            self.append(&format!("{comment}\n"), place);
        }
        Ok(())
    }

    /// Counts text that an included file or a variable adds to the script.
    fn grow(&mut self, bytes: usize) -> Result<(), Fault> {
        self.size += bytes as u64;
        let limit = self.surroundings.limit();
        if self.size > limit {
            return Err(
                format!("with its :r files and variables, the script is {}", over_limit(limit)).into()
            );
        }
        Ok(())
    }

    fn end_batch(&mut self, times: u32) {
        let text = std::mem::take(&mut self.text);
        let mut lines = std::mem::take(&mut self.lines);
        if !text.trim().is_empty() {
            lines.runs.shrink_to_fit();
            self.batches.push(Batch { text, lines, times, stops_on_error: self.stops_on_error });
        }
    }

    /// A command of sqlcmd, without its colon.
    fn command(&mut self, command: &str, place: &ScriptLocation, depth: usize) -> Result<(), Fault> {
        let (name, rest) = command.split_once(char::is_whitespace).unwrap_or((command, ""));
        let name = name.to_ascii_lowercase();
        let (mut arguments, mut comment) = split_comment(rest.trim());
        // In `:setvar Disabled --` the comment mark is the value.
        let is_one_word = |text: &str| !text.contains(char::is_whitespace);
        if name == "setvar" && is_one_word(arguments) && is_one_word(comment) {
            arguments = rest.trim();
            comment = "";
        }
        self.run_command(&name, arguments, place, depth)?;
        self.trailing_comment(comment, place)
    }

    fn run_command(
        &mut self,
        name: &str,
        rest: &str,
        place: &ScriptLocation,
        depth: usize,
    ) -> Result<(), Fault> {
        match name {
            "setvar" => self.set_variable(rest),
            "r" => {
                if depth == DEEPEST {
                    return Err(format!(":r is nested more than {DEEPEST} deep").into());
                }
                // Any part of the path may be quoted, as in `$(Folder)"\my file.sql"`.
                let wanted = self.filled_everywhere(rest)?.replace('"', "");
                if wanted.is_empty() {
                    return Err(":r needs the name of a file".to_owned().into());
                }
                let (name, text) = self.surroundings.file(&wanted, &place.file)?;
                self.grow(text.len().max(SMALLEST_FILE))?;
                self.file(&name, &text, depth + 1).map_err(Fault::Placed)
            }
            "on" => {
                let words: Vec<String> = rest.split_whitespace().map(str::to_ascii_lowercase).collect();
                self.stops_on_error = match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
                    ["error", "exit"] => true,
                    ["error", "ignore"] => false,
                    _ => return Err(":on takes 'error exit' or 'error ignore'".to_owned().into()),
                };
                Ok(())
            }
            other => Err(format!(
                "the command :{} is not supported; use :setvar, :r or :on error exit or ignore",
                excerpt(other)
            )
            .into()),
        }
    }

    fn set_variable(&mut self, rest: &str) -> Result<(), Fault> {
        let (name, value) = rest.split_once(char::is_whitespace).unwrap_or((rest, ""));
        if name.is_empty() || !name.chars().all(is_name) {
            return Err(":setvar needs a name of letters, digits, - and _, and a value".to_owned().into());
        }
        let key = name.to_uppercase();
        if value.trim().is_empty() {
            self.variables.remove(&key);
        } else {
            let value = unquoted(&self.filled_everywhere(value.trim())?)?;
            self.variables.insert(key, value);
        }
        Ok(())
    }

    /// Substitutes the variables in a line of T-SQL. Comments are left unchanged.
    fn filled(&mut self, line: &str) -> Result<String, Fault> {
        let mut filled = String::with_capacity(line.len());
        let mut rest = line;
        while let Some(next) = rest.chars().next() {
            let in_comment = matches!(self.inside, Inside::Comment(_));
            if self.inside == Inside::Nothing && rest.starts_with("--") {
                filled.push_str(rest);
                break;
            }
            if !in_comment && let Some((name, after)) = variable(rest) {
                filled.push_str(&self.value(name)?);
                rest = after;
                continue;
            }
            let taken = self.step(next, rest);
            filled.push_str(&rest[..taken]);
            rest = &rest[taken..];
        }
        Ok(filled)
    }

    /// Updates the quote and comment state for the next character, or two-character token. Returns its length in bytes.
    fn step(&mut self, next: char, rest: &str) -> usize {
        self.inside = match self.inside {
            Inside::Nothing if rest.starts_with("/*") => Inside::Comment(1),
            Inside::Comment(depth) if rest.starts_with("/*") => Inside::Comment(depth + 1),
            Inside::Comment(1) if rest.starts_with("*/") => Inside::Nothing,
            Inside::Comment(depth) if rest.starts_with("*/") => Inside::Comment(depth - 1),
            Inside::Nothing => {
                self.inside = match next {
                    '\'' | '"' => Inside::Quotes(next),
                    '[' => Inside::Quotes(']'),
                    _ => Inside::Nothing,
                };
                return next.len_utf8();
            }
            Inside::Quotes(end) if next == end && rest[1..].starts_with(end) => self.inside,
            Inside::Quotes(end) if next == end => {
                self.inside = Inside::Nothing;
                return next.len_utf8();
            }
            _ => return next.len_utf8(),
        };
        2
    }

    fn filled_everywhere(&mut self, text: &str) -> Result<String, Fault> {
        let mut filled = String::new();
        let mut rest = text;
        while let Some(next) = rest.chars().next() {
            if let Some((name, after)) = variable(rest) {
                filled.push_str(&self.value(name)?);
                rest = after;
            } else {
                filled.push(next);
                rest = &rest[next.len_utf8()..];
            }
        }
        Ok(filled)
    }

    fn value(&mut self, name: &str) -> Result<String, Fault> {
        let own = self.variables.get(&name.to_uppercase()).cloned();
        let value = own.or_else(|| self.surroundings.variable(name)).ok_or_else(|| {
            let name = excerpt(name);
            format!("the variable {name} has no value: set it in the environment, or with :setvar or -v")
        })?;
        self.grow(value.len())?;
        Ok(value)
    }
}

/// An error in the current line, or in a file that it includes.
enum Fault {
    Here(String),
    Placed(ScriptError),
}

impl Fault {
    /// The error, with the place of the line that was being read.
    fn at(self, place: ScriptLocation) -> ScriptError {
        match self {
            Fault::Here(text) => ScriptError { place, text },
            Fault::Placed(error) => error,
        }
    }
}

impl From<String> for Fault {
    fn from(text: String) -> Self {
        Fault::Here(text)
    }
}

/// The count and the comment of a line that begins with `GO`.
fn separator(line: &str) -> Option<(&str, &str)> {
    let (word, rest) = line.split_at_checked(2)?;
    if !word.eq_ignore_ascii_case("go") {
        return None;
    }

    let comment = ["--", "/*"].iter().filter_map(|mark| rest.find(mark)).min().unwrap_or(rest.len());
    let (count, comment) = rest.split_at(comment);
    (count.is_empty() || count.starts_with(char::is_whitespace)).then_some((count.trim(), comment))
}

/// How often `GO` sends its batch.
fn repetitions(count: &str) -> Result<u32, String> {
    match count {
        "" => Ok(1),
        _ => count.parse().map_err(|_| format!("GO takes a number, not '{}'", excerpt(count))),
    }
}

/// Splits the arguments of a command from a comment, which begins outside quotes and not within a word.
fn split_comment(text: &str) -> (&str, &str) {
    let mut is_quoted = false;
    let mut is_in_word = false;
    for (at, character) in text.char_indices() {
        let rest = &text[at..];
        if !is_quoted && !is_in_word && (rest.starts_with("--") || rest.starts_with("/*")) {
            return (text[..at].trim_end(), rest);
        }
        is_quoted ^= character == '"';
        is_in_word = character != '"' && !character.is_whitespace();
    }
    (text, "")
}

/// Parses `$(name)` at the start of a text. Returns the name and the rest of the text.
fn variable(text: &str) -> Option<(&str, &str)> {
    let text = text.strip_prefix("$(")?;
    let (name, after) = text.split_at(text.find(|character| !is_name(character))?);
    Some((name, after.strip_prefix(')')?)).filter(|_| !name.is_empty())
}

fn is_name(character: char) -> bool {
    character.is_alphanumeric() || matches!(character, '_' | '-')
}

/// A value as `:setvar` takes it: a word, or anything in double quotes, which are doubled inside.
fn unquoted(text: &str) -> Result<String, String> {
    let Some(inner) = text.strip_prefix('"') else {
        return match text.contains(char::is_whitespace) {
            false => Ok(text.to_owned()),
            true => Err(format!("a value with spaces needs quotes: \"{}\"", excerpt(text))),
        };
    };
    let inner = inner.strip_suffix('"').ok_or_else(|| "the value has no closing quote".to_owned())?;
    Ok(inner.replace("\"\"", "\""))
}

#[cfg(test)]
#[path = "sqlcmd_tests.rs"]
mod tests;
