//! Quotes arguments so that a Windows batch file receives them unchanged. Pure.

/// Builds the `cmd.exe` command line that runs a batch file with exactly these arguments.
///
/// `cmd.exe` parses the line by its own rules before the file gets its arguments. Inside quotes only `%` is special. To
/// stop it from starting a variable name, an empty substring of `%cd%`, which always exists, is inserted.
pub(crate) fn batch_line(script: &str, words: &[&str]) -> Result<String, String> {
    if script.contains('"') || script.contains('%') {
        return Err(format!("a batch file cannot be run by a path with quotes or percent signs: {script}"));
    }
    let mut line = format!("cmd.exe /e:ON /v:OFF /d /c \"\"{script}\"");
    for word in words {
        if word.contains(['\r', '\n']) {
            return Err("an argument of a batch file cannot contain a line break".to_owned());
        }
        line.push_str(" \"");
        let mut backslashes = 0;
        for c in word.chars() {
            match c {
                '"' => {
                    line.extend(std::iter::repeat_n('\\', backslashes));
                    line.push('"');
                }
                '%' => line.push_str("%%cd:~,"),
                _ => {}
            }
            backslashes = if c == '\\' { backslashes + 1 } else { 0 };
            line.push(c);
        }
        line.extend(std::iter::repeat_n('\\', backslashes));
        line.push('"');
    }
    line.push('"');
    Ok(line)
}

#[cfg(test)]
mod tests {
    use super::batch_line;

    #[test]
    fn a_batch_file_gets_what_its_interpreter_must_not_read() {
        let line = batch_line(r"C:\a b\run.cmd", &["x y", "%PATH%", r#"say "hi" & del"#, r"D:\"]).unwrap();
        let expected = concat!(
            r#"cmd.exe /e:ON /v:OFF /d /c ""C:\a b\run.cmd" "x y" "%%cd:~,%PATH%%cd:~,%""#,
            r#" "say ""hi"" & del" "D:\\"""#
        );
        assert_eq!(line, expected);
        assert!(batch_line("run.cmd", &["two\nlines"]).unwrap_err().contains("line break"));
        assert!(batch_line("100%.cmd", &[]).is_err());
    }
}
