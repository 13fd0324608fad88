//! How scripts are read: separators, variables, positions and errors.

use super::{Batch, Surroundings, read};

/// Two variables and three files.
struct FixedInputs;

impl Surroundings for FixedInputs {
    fn variable(&self, name: &str) -> Option<String> {
        match name {
            "Database" => Some("Sales".to_owned()),
            "Lines" => Some("1,\n2".to_owned()),
            _ => None,
        }
    }

    fn file(&self, name: &str, _named_in: &str) -> Result<(String, String), String> {
        match name {
            "more.sql" => Ok((name.to_owned(), "SELECT 2;\nGO\nSELECT $(Database)".to_owned())),
            "loop.sql" => Ok((name.to_owned(), ":r loop.sql".to_owned())),
            "my file.sql" => Ok((name.to_owned(), "SELECT 3".to_owned())),
            _ => Err(format!("cannot read {name}")),
        }
    }

    fn limit(&self) -> u64 {
        128 << 10
    }
}

fn texts(script: &str) -> Vec<(String, u32)> {
    let batches = read("a.sql", script, &FixedInputs).unwrap();
    batches.into_iter().map(|batch| (batch.text.trim().to_owned(), batch.times)).collect()
}

fn fault(script: &str) -> String {
    read("a.sql", script, &FixedInputs).unwrap_err().to_string()
}

#[test]
fn go_ends_a_batch_outside_texts_and_comments_and_repeats_it() {
    let found = texts(
        "SELECT 1\ngo 3 -- often\n\nGO\nSELECT '\nGO\n', [\ngo\n]\n/* /* */\nGO\n*/ -- 'GO\nGO\nSELECT 'it''s', [a]]'b]\nGO",
    );
    assert_eq!(found.len(), 3);
    assert_eq!(found[0], ("SELECT 1".to_owned(), 3));
    assert_eq!(found[1].0.lines().count(), 8);
    assert_eq!(found[2], ("SELECT 'it''s', [a]]'b]".to_owned(), 1));
}

#[test]
fn variables_are_those_of_the_script_then_of_the_surroundings() {
    let script =
        ":setvar Name \"a \"\"b\"\" $(database)\"\nSELECT '$(NAME)', $(Lines) -- $(None)\n/* $(None) */";
    assert_eq!(
        fault(":setvar x $(none)"),
        "a.sql:1: the variable none has no value: set it in the environment, or with :setvar or -v"
    );
    assert!(fault(script).contains("database"), "those of the environment compare with case");
    let script = script.replace("$(database)", "$(Database)");
    assert_eq!(texts(&script)[0].0, "SELECT 'a \"b\" Sales', 1,\n2 -- $(None)\n/* $(None) */");
    assert!(fault(":setvar a 1\n:setvar a\nSELECT $(a)").starts_with("a.sql:3: "));
    assert_eq!(texts("SELECT $(a b), '$', $(")[0].0, "SELECT $(a b), '$', $(");
}

#[test]
fn an_error_points_at_the_line_of_its_own_file() {
    let script = "SELECT 1;\nGO\n\n:r more.sql\nSELECT $(Lines),\n3";
    let batches: Vec<Batch> = read("a.sql", script, &FixedInputs).unwrap();
    let places = |batch: usize, lines: &[u32]| -> Vec<String> {
        lines.iter().map(|line| batches[batch].place(*line).to_string()).collect()
    };
    assert_eq!(places(0, &[0, 1, 9]), ["a.sql:1", "a.sql:1", "a.sql:1"]);
    assert_eq!(places(1, &[0, 2]), ["more.sql:1", "more.sql:1"]);
    assert_eq!(places(2, &[1, 2, 3, 4]), ["more.sql:3", "a.sql:5", "a.sql:5", "a.sql:6"]);
}

#[test]
fn errors_stop_a_script_unless_it_says_otherwise() {
    let batches = read("a.sql", "1\nGO\n:on error ignore\n2\nGO\n:On Error exit\n3", &FixedInputs).unwrap();
    assert_eq!(batches.iter().map(|batch| batch.stops_on_error).collect::<Vec<_>>(), [true, false, true]);
}

#[test]
fn what_sqlcmd_can_and_this_cannot_is_refused_by_name() {
    assert!(fault("SELECT 1\n:connect other").starts_with("a.sql:2: the command :connect is not supported"));
    assert!(fault("!! dir").contains("run a program"));
    assert!(fault(":on error retry").contains(":on takes"));
    assert!(fault("GO x").contains("not 'x'"));
    assert!(fault(":setvar a b c").contains("needs quotes"));
    assert!(fault(":setvar a \"b").contains("closing quote"));
    assert_eq!(fault("\n:r none.sql"), "a.sql:2: cannot read none.sql");
    assert_eq!(fault(":r loop.sql"), "loop.sql:1: :r is nested more than 16 deep");
}

#[test]
fn line_ends_inside_literals_are_kept() {
    for end in ["\n", "\r\n", "\r"] {
        let literal = format!("SELECT 'a{end}{end}GO{end}b'");
        assert_eq!(texts(&format!("{literal}{end}GO{end}2{end}")), [(literal, 1), ("2".to_owned(), 1)]);
    }
    assert_eq!(texts("-- comment\rSELECT 1\r")[0].0, "-- comment\r\nSELECT 1");
}

#[test]
fn a_comment_may_follow_every_command() {
    for comment in [" -- it's \"so\"", "\t--x", " /* a /* b */ */ -- c", " /* two\r\nGO\r\nlines */"] {
        let script = format!(
            ":on error exit{comment}\r\n:setvar A \"x -- y\"{comment}\r\n:setvar B b--c{comment}\r\n\
             :setvar N 2{comment}\r\n:r \"my file\".sql{comment}\r\n'$(A)' $(B)\r\nGO $(N){comment}\r\n4"
        );
        let found = texts(&script);
        assert!(found[0].0.contains("SELECT 3\n") && found[0].0.ends_with("'x -- y' b--c"), "{found:?}");
        assert!(found.len() == 2 && found[0].1 == 2 && found[1].0.ends_with('4'), "{found:?}");
    }
    assert_eq!(texts("1\nGO--a\n2\ngo/* b */\nGOTO c").len(), 3);
    assert_eq!(texts(":setvar Off --\n$(Off) 1")[0].0, "-- 1");
    assert!(fault("GO /* a */ SELECT 1").contains("only a comment may follow the command, not 'SELECT 1'"));
}

#[test]
fn variables_and_includes_cannot_grow_a_script_past_the_limit() {
    let doubling = format!(":setvar a x\n{}", ":setvar a $(a)$(a)\n".repeat(60));
    for script in [doubling, ":r more.sql\n".repeat(40)] {
        assert!(fault(&script).ends_with("is larger than 128KiB; raise the limit with --max-input"));
    }
}
