//! Every command that a warning, a finding, an error or a tip suggests passes the command line's parser.
//!
//! The commands are taken from the source, so a new message is covered without a test of its own. Each inserted value is
//! `Orders (EU)`, in quotes only if the code quotes it.

use std::fs;
use std::ops::Range;

use clap::{Command, CommandFactory};

const NAME: &str = "Orders (EU)";
/// The functions that return one quoted word.
const QUOTING: [&str; 6] = ["shell_word(", "typed(", "quoted(", "short_name(", "path_word(", "file("];
/// The inserted values that are not names, each with an example.
const OTHER_VALUES: [(&str, &str); 12] = [
    ("CONFIGURATION", "activator.toml"),
    ("capture.word()", "trigger"),
    ("watch.capture.word()", "trigger"),
    ("conversation", "GUID"),
    ("self.conversation", "GUID"),
    ("id", "1"),
    ("letter.id", "1"),
    ("sequence", "1"),
    ("state", "error"),
    ("queue_word", "QUEUE"),
    ("options", ""),
    ("service.unwrap_or_default()", ""),
];
/// Texts that name a command without suggesting that the user run it. Warnings and findings have none.
const MENTIONS: &[(&str, &str)] = &[
    ("src/activator/monitoring/page.rs", "ssbroker activator"),
    ("src/cli/activator/init/objects.rs", "ssbroker activator init --add"),
    ("src/cli/console/pages/find.rs", "ssbroker find"),
    ("src/cli/doctor/report.rs", "activator check --live"),
    ("src/cli/doctor/report.rs", "activator status"),
    ("src/cli/short_name.rs", "ssbroker init"),
];

/// A Rust file without its tests.
struct Source {
    text: String,
    /// The same bytes, with spaces for comments, characters and the contents of strings.
    code: String,
    /// The contents of its string literals.
    strings: Vec<Range<usize>>,
}

impl Source {
    fn new(text: &str) -> Self {
        let text = text.split("#[cfg(test)]\nmod tests {").next().unwrap().to_owned();
        let (mut code, mut strings) = (String::new(), Vec::new());
        while let Some(first) = text[code.len()..].chars().next() {
            let rest = &text[code.len()..];
            let ordinary = rest.bytes().take_while(|byte| !b"\"'/r".contains(byte)).count();
            if ordinary > 0 {
                code += &rest[..ordinary];
                continue;
            }

            let blank = if let Some(content) = string_at(rest) {
                strings.push(code.len() + content.start..code.len() + content.end);
                content.end + if rest.starts_with("r#") { 2 } else { 1 }
            } else if rest.starts_with("//") {
                rest.find('\n').unwrap_or(rest.len())
            } else if rest.starts_with("'\\") {
                rest[3..].find('\'').unwrap() + 4
            } else if first == '\'' && rest.as_bytes().get(2) == Some(&b'\'') {
                3
            } else {
                code.push(first);
                continue;
            };
            code += &" ".repeat(blank);
        }
        Self { text, code, strings }
    }

    /// The expressions from `start` to the end of the enclosing call or statement, split at their commas.
    fn arguments(&self, mut start: usize) -> Vec<Range<usize>> {
        let (mut arguments, mut depth, offset) = (Vec::new(), 0, start);
        for (at, character) in self.code[offset..].char_indices() {
            match character {
                '(' | '[' | '{' => depth += 1,
                ')' | ']' | '}' if depth > 0 => depth -= 1,
                ',' | ';' | ')' | ']' | '}' if depth == 0 => {
                    arguments.push(start..offset + at);
                    start = offset + at + 1;
                    if character != ',' {
                        break;
                    }
                }
                _ => {}
            }
        }
        arguments.retain(|argument| !self.text[argument.clone()].trim().is_empty());
        arguments
    }

    /// The value of a variable, if the nearest `let` before this place binds only that name.
    fn binding(&self, name: &str, before: usize) -> Option<&str> {
        let start = self.code[..before].rfind(&format!("let {name} ="))?;
        Some(&self.text[self.arguments(start).first()?.clone()])
    }

    /// What a user sees in place of an expression.
    fn example(&self, expression: &str, at: usize) -> String {
        let expression = expression.trim().trim_start_matches('&');
        if let Some((_, example)) = OTHER_VALUES.iter().find(|(known, _)| *known == expression) {
            return (*example).to_owned();
        }

        let expression = self.binding(expression, at).unwrap_or(expression);
        match expression.split_once("shell_option(\"").and_then(|(_, rest)| rest.split_once('"')) {
            Some((option, _)) => format!("--{option} '{NAME}'"),
            None if QUOTING.iter().any(|function| expression.contains(function)) => format!("'{NAME}'"),
            None => NAME.to_owned(),
        }
    }

    /// A string as it is printed.
    fn printed(&self, string: &Range<usize>) -> String {
        let lines: Vec<&str> = self.text[string.clone()].split("\\\n").map(str::trim_start).collect();
        let text = lines.concat().replace("\\n", "\n").replace("{{", "").replace("}}", "");
        let mut positional = self.arguments(string.end + 1).into_iter().map(|range| &self.text[range]);

        let mut pieces = text.split('{');
        let mut printed = pieces.next().unwrap().to_owned();
        for piece in pieces {
            let (placeholder, after) = piece.split_once('}').unwrap_or(("?", piece));
            let expression = match placeholder.split(':').next().unwrap() {
                "" => positional.next().unwrap_or_default(),
                name => name,
            };
            printed += &self.example(expression, string.start);
            printed += after;
        }
        printed
    }

    /// The results of the calls of `shell_command`, which quotes each operand.
    fn built_commands(&self) -> Vec<String> {
        let calls = self.code.match_indices("shell_command(").map(|(at, call)| at + call.len());
        let command = |start: usize| {
            let [subcommand, operands, options]: [Range<usize>; 3] = self.arguments(start).try_into().ok()?;
            let subcommand = self.text[subcommand].trim().strip_prefix('"')?.trim_end_matches('"');
            let list = operands.start + self.code[operands].find('[')? + 1;
            let operands = format!("'{NAME}' ").repeat(self.arguments(list).len());
            let options = match self.strings.iter().find(|string| options.contains(&string.start)) {
                Some(string) if !self.code[options.clone()].contains("shell_option(") => self.printed(string),
                _ => self.example(&self.text[options], start),
            };
            Some(format!("ssbroker {subcommand} {operands}{options}"))
        };
        calls.filter_map(command).collect()
    }

    fn commands(&self, program: &Command) -> Vec<String> {
        let may_suggest = |text: &str| text.contains("ssbroker ") || text.contains('`');
        let strings = self.strings.iter().filter(|string| may_suggest(&self.text[(*string).clone()]));
        let messages = strings.map(|string| self.printed(string));
        // Other tests run the examples of the help.
        let is_help = |text: &String| text.contains("Example") || text.contains("[OPTIONS]");
        let written = messages.filter(|text| !is_help(text)).flat_map(|text| commands_in(&text, program));
        written.chain(self.built_commands()).collect()
    }
}

/// The position of the contents of a string literal at the start of `code`.
fn string_at(code: &str) -> Option<Range<usize>> {
    for (opening, closing) in [("r#\"", "\"#"), ("r\"", "\"")] {
        if let Some(rest) = code.strip_prefix(opening) {
            return Some(opening.len()..opening.len() + rest.find(closing)?);
        }
    }
    let mut characters = code.strip_prefix('"')?.char_indices();
    while let Some((at, character)) = characters.next() {
        match character {
            '"' => return Some(1..at + 1),
            '\\' => _ = characters.next(),
            _ => {}
        }
    }
    None
}

/// The commands of a message: in backticks, at the start of a line, or within a sentence.
fn commands_in(message: &str, program: &Command) -> Vec<String> {
    let is_subcommand = |text: &str| program.find_subcommand(text.split(' ').next().unwrap()).is_some();
    let mut commands = Vec::new();
    for line in message.lines().map(str::trim) {
        for (index, piece) in line.split('`').enumerate() {
            let is_code = index % 2 == 1;
            if piece.strip_prefix("ssbroker ").is_some_and(is_subcommand) && (is_code || piece == line) {
                commands.extend(piece.split(" | ").map(str::to_owned));
            } else if is_code && is_subcommand(piece) && piece.contains(' ') && !piece.contains(" = ") {
                commands.push(piece.to_owned());
            } else {
                let rests = piece.split("ssbroker ").skip(1).filter(|rest| is_subcommand(rest));
                commands.extend(rests.map(|rest| command_in_sentence(rest, program)));
            }
        }
    }
    commands
}

/// A command ends at a punctuation mark, or before the first ordinary word.
fn command_in_sentence(sentence: &str, mut command: &Command) -> String {
    let mut words = vec!["ssbroker"];
    let sentence = sentence.replace(NAME, "\0");
    for word in sentence.split(' ') {
        let bare = word.trim_end_matches(['.', ',', ';', ')']);
        let mut values = command.get_arguments().flat_map(clap::Arg::get_possible_values);
        let is_argument = bare.starts_with(['-', '\'', '\0'])
            || (bare.len() > 1 && bare == bare.to_uppercase())
            || words.last().is_some_and(|last| last.starts_with("--"))
            || values.any(|value| value.get_name() == bare);
        match command.find_subcommand(bare) {
            Some(subcommand) => command = subcommand,
            None if is_argument => {}
            None => break,
        }
        words.push(bare);
        if bare != word {
            break;
        }
    }
    words.join(" ").replace('\0', NAME)
}

/// The parser, with any text as a number, an id or a name.
fn accepting_examples(command: Command) -> Command {
    let accept = |argument: clap::Arg| match argument.get_action().takes_values()
        && argument.get_possible_values().is_empty()
    {
        true => argument.value_parser(clap::value_parser!(String)),
        false => argument,
    };
    command.mut_args(accept).mut_subcommands(accepting_examples)
}

fn check(command: &str, program: &Command) -> Result<(), String> {
    let words = shlex::split(command).ok_or("a quote is not closed")?;
    if words[0] != "ssbroker" {
        return Err("it lacks the name of the program".to_owned());
    }
    if words.iter().any(|word| word.starts_with("(EU)")) {
        return Err("a value is not quoted with shell_word, shell_option or shell_command".to_owned());
    }
    match program.clone().try_get_matches_from(words) {
        Err(error) if error.use_stderr() => Err(error.kind().to_string()),
        _ => Ok(()),
    }
}

fn failures(source: &str, program: &Command) -> Vec<(String, String)> {
    let commands = Source::new(source).commands(program).into_iter();
    commands.filter_map(|command| check(&command, program).err().map(|reason| (command, reason))).collect()
}

fn program() -> Command {
    accepting_examples(ssbroker::cli::Arguments::command())
}

#[test]
fn every_suggested_command_passes_the_parser() {
    let program = program();
    let mut problems = Vec::new();
    for file in super::rust_files(&super::root().join("src")) {
        let path = super::relative(&file).replace('\\', "/");
        // The descriptions of `verify` name the commands that it checks.
        if super::is_test(&path) || path.starts_with("src/cli/verify") {
            continue;
        }
        let found = failures(&fs::read_to_string(&file).unwrap().replace('\r', ""), &program);
        let found =
            found.into_iter().filter(|(command, _)| !MENTIONS.contains(&(path.as_str(), command.as_str())));
        problems.extend(found.map(|(command, reason)| format!("{path}: {command}: {reason}")));
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

/// Only a command from `diagnosis::fix::commands` gets the `--state` or `--config` of its activator.
#[test]
fn no_warning_or_finding_has_a_command_for_the_activator_as_text() {
    let folders = ["src/diagnosis", "src/activator/monitoring", "src/activator/notifications/polling"];
    let files = folders.into_iter().flat_map(|folder| super::rust_files(&super::root().join(folder)));
    for file in files.filter(|file| !super::is_test(&super::relative(file))) {
        let source = Source::new(&fs::read_to_string(&file).unwrap().replace('\r', ""));
        for text in source.strings.iter().map(|string| source.printed(string)) {
            assert!(!text.contains("`ssbroker activator "), "{}: {text}", file.display());
        }
    }
}

/// Only a part of a fix can be copied, and only one from `code` keeps a backtick in a name.
#[test]
fn every_command_in_a_fix_is_a_part_of_it() {
    // The constants of the first two pass `with_commands` where they are used. The others mention a command in a text that
    // is no fix.
    const TABLES: [&str; 2] = ["src/diagnosis/held_reasons.rs", "src/diagnosis/recipes.rs"];
    const NO_FIXES: [&str; 2] = ["src/diagnosis/hidden.rs", "src/diagnosis/rejections.rs"];
    let folders = [
        "src/diagnosis",
        "src/activator/monitoring/status",
        "src/activator/notifications/polling",
        "src/cli/console/problems",
    ];

    let program = program();
    let mut problems = Vec::new();
    for file in folders.into_iter().flat_map(|folder| super::rust_files(&super::root().join(folder))) {
        let path = super::relative(&file).replace('\\', "/");
        if super::is_test(&path) || NO_FIXES.contains(&path.as_str()) {
            continue;
        }

        let source = Source::new(&fs::read_to_string(&file).unwrap().replace('\r', ""));
        for string in &source.strings {
            let text = source.printed(string);
            let is_marked = TABLES.contains(&path.as_str())
                || source.code[..string.start].trim_end().ends_with("with_commands(");
            let is_part = |command: &String| match is_marked && text.contains('`') {
                true => text.contains(&format!("`{command}")) || text.contains(&format!("{command}`")),
                false => text.starts_with("ssbroker ") && text.split(" | ").any(|whole| whole == command),
            };
            let in_prose = commands_in(&text, &program).into_iter().filter(|command| !is_part(command));
            problems.extend(in_prose.map(|command| format!("{path}: {command}")));
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn wrong_commands_are_found_however_they_are_written() {
    let program = program();
    for (source, is_wrong) in [
        (r#"format!("run `ssbroker activator kick {name}`")"#, true),
        (r#"format!("run `ssbroker activator kick {}`", shell_word(name))"#, false),
        (r#"let app = shell_word(name); format!("{} `ssbroker activator kick {app}`", name)"#, false),
        (r#"let quote = '"'; "see `ssbroker activator status --history`""#, true),
        (r#""see `activator status`""#, true),
        (r#""then use ssbroker dlq requeue. It""#, true),
        (r#""then use ssbroker dlq requeue --all, which""#, false),
        (r#"shell_command("watch subscribe", &[watch], "--yes")"#, true),
        (r#"shell_command("watch subscribe", &[watch, name], "--yes")"#, false),
        (r#"shell_command("activator status", &[], &shell_option("story", name))"#, true),
    ] {
        assert_eq!(failures(source, &program).len(), usize::from(is_wrong), "{source}");
    }
}

/// The activator puts the time before each line of a handler. The manual's programs are tested through their copies.
#[test]
fn a_launched_example_logs_no_time_of_its_own() {
    let folders = ["samples", "tests/manual/guide/code"].map(|folder| super::root().join(folder));
    let mut launched = 0;
    for file in folders.iter().flat_map(|folder| super::rust_files(folder)) {
        let text = fs::read_to_string(&file).unwrap();
        if text.contains("Launch::connect") && text.contains("tracing_subscriber::fmt()") {
            assert!(text.contains(".without_time()"), "{}", file.display());
            launched += 1;
        }
    }
    assert!(launched > 0);
}
