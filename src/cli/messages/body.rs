//! The body of a message to send: an argument, a file, or standard input, in one of several forms.

use std::path::{Path, PathBuf};

use clap::ValueEnum;

use super::body_forms::{check_json, check_xml, from_base64, from_hex};
use super::encoding::EncodingParser;
use super::parse_line::LineFormat;
use crate::activator::config::BodyEncoding;
use crate::activator::text::file;
use crate::cli::exit::CliError;
use crate::cli::input::{self, InputArguments};
use crate::client::{Body, Charset, MessageTypeName, SentAs, declared_charset};

/// The default limit for a body from a file or stdin.
const BODY_LIMIT: u64 = 256 << 20;
/// The longest body that a server takes.
const LONGEST: usize = i32::MAX as usize;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct BodyArguments {
    /// Read the body from this file
    #[arg(long, value_name = "FILE")]
    pub(super) file: Option<PathBuf>,
    /// Format of the body. By default an argument is text, and a file or stdin is sent byte for byte unless
    /// --encoding or --code-page is given
    #[arg(long = "as", value_name = "FORM")]
    form: Option<Form>,
    /// Encoding in which text and JSON are sent: utf-16, which N'..' gives in T-SQL, utf-8, or a code page such as
    /// windows-1252 [default: utf-16]
    #[arg(long, value_name = "NAME", value_parser = EncodingParser::Text, hide_possible_values = true)]
    pub(super) encoding: Option<BodyEncoding>,
    #[command(flatten)]
    pub(super) input: InputArguments,
    /// Maximum nesting depth of a JSON or XML body
    #[arg(long, value_name = "LEVELS", default_value_t = 1_000)]
    max_depth: usize,
}

/// What a body is given as.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Form {
    /// Any text
    Text,
    /// Text that must be valid JSON
    Json,
    /// Text that must be an XML document; it is sent in the encoding that it declares
    Xml,
    /// Bytes as hexadecimal digits, with or without 0x
    Hex,
    /// Bytes in base64
    Base64,
    /// Raw bytes
    Bytes,
}

impl BodyArguments {
    /// The body to send, built from `argument` if there is one. `-` is standard input, which is read to its end.
    pub(in crate::cli) fn read(&self, argument: Option<&str>) -> Result<Body, CliError> {
        let body = self.read_request(argument)?;
        let Some(charset) = self.named_charset() else { return Ok(body) };
        let reason = match self.form {
            Some(Form::Hex | Form::Base64 | Form::Bytes) => "bytes are sent unchanged",
            Some(Form::Xml)
                if body
                    .to_xml_text()
                    .is_ok_and(|xml| charset.read(body.as_bytes()).is_none_or(|it| it.text != xml)) =>
            {
                "XML is sent in the encoding that it declares, or else in UTF-8"
            }
            _ => return Ok(body),
        };
        Err(CliError::usage(format!(
            "--encoding {charset} cannot be applied, because {reason}; remove it or use --as text"
        )))
    }

    /// Like `read`, for a request. There `--encoding` also names the encoding of the reply, so it is accepted with
    /// every form.
    pub(super) fn read_request(&self, argument: Option<&str>) -> Result<Body, CliError> {
        let body = match (argument, self.file.as_deref()) {
            (Some(_), Some(_)) => {
                return Err(CliError::usage("give the body as an argument or with --file, not both"));
            }
            (Some("-"), None) => self.read_file(Path::new("-"))?,
            (Some(text), None) => {
                let form = self.form.unwrap_or(Form::Text);
                let text = if form == Form::Bytes { text } else { text.trim_start_matches('\u{feff}') };
                self.convert(text.to_owned(), form).map_err(CliError::usage)?
            }
            (None, Some(file)) => self.read_file(file)?,
            (None, None) => Body::empty(),
        };
        if body.len() > LONGEST {
            return Err(CliError::usage(format!(
                "the body is larger than the message limit of {LONGEST} bytes"
            )));
        }
        Ok(body)
    }

    /// How `send --lines` reads its lines.
    pub(super) fn line_format(&self, message_type: MessageTypeName) -> LineFormat {
        LineFormat { message_type, encoding: self.sent_as(), max_depth: self.max_depth }
    }

    fn sent_as(&self) -> SentAs {
        self.named_charset().map_or(SentAs::DEFAULT, SentAs::Named)
    }

    fn named_charset(&self) -> Option<Charset> {
        match self.encoding {
            Some(BodyEncoding::Text(charset)) => Some(charset),
            Some(BodyEncoding::Bytes) | None => None,
        }
    }

    fn read_file(&self, path: &Path) -> Result<Body, CliError> {
        let bytes = input::read_bytes(path, self.input.limit.or(BODY_LIMIT))?;
        let is_text = self.input.code_page.is_some() || self.named_charset().is_some();
        let form = self.form.unwrap_or(if is_text { Form::Text } else { Form::Bytes });
        if form == Form::Bytes {
            return Ok(Body::bytes(bytes));
        }
        let decoded = file::decode(&bytes, self.input.code_page).map_err(|error| {
            let reason = input::suggest_code_page(error);
            input::cannot_read(path).because(format!("{reason}; --as bytes sends it unchanged"))
        })?;
        let is_as_declared = !decoded.has_mark && declared_charset(&bytes) == Some(decoded.charset);
        if form == Form::Xml && is_as_declared {
            check_xml(&decoded.text, self.max_depth).map_err(CliError::usage)?;
            return Ok(Body::bytes(bytes));
        }
        drop(bytes);
        self.convert(decoded.text, form).map_err(CliError::usage)
    }

    fn convert(&self, text: String, form: Form) -> Result<Body, String> {
        let encode = |text: String| {
            self.sent_as().encode(&text).map(Body::into_bytes).map_err(|error| error.to_string())
        };
        let bytes = match form {
            Form::Bytes => text.into_bytes(),
            Form::Text => encode(text)?,
            Form::Json => {
                check_json(&text, self.max_depth)?;
                encode(text)?
            }
            Form::Xml => {
                check_xml(&text, self.max_depth)?;
                return Body::xml(&text).map_err(|error| error.to_string());
            }
            Form::Hex => from_hex(&text)?,
            Form::Base64 => from_base64(&text)?,
        };
        Ok(Body::bytes(bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::{Body, BodyArguments, Form, InputArguments};

    fn convert(body: &str, form: Form) -> Result<Vec<u8>, String> {
        let input = InputArguments::default();
        let arguments = BodyArguments { file: None, form: None, encoding: None, input, max_depth: 2 };
        arguments.convert(body.to_owned(), form).map(Body::into_bytes)
    }

    #[test]
    fn a_body_is_what_its_form_says() {
        for (body, form, bytes) in [
            ("ä", Form::Text, &b"\xe4\0"[..]),
            ("歯", Form::Text, b"\xff\xfeok"),
            ("ä", Form::Bytes, b"\xc3\xa4"),
            ("[]", Form::Json, b"[\0]\0"),
            ("<a>ä<b/></a>", Form::Xml, "<a>ä<b/></a>".as_bytes()),
            ("0x00ff\n", Form::Hex, b"\0\xff"),
            ("0X00\r\n  FF 0x01", Form::Hex, b"\0\xff\x01"),
            ("AP\r\n8=\n", Form::Base64, b"\0\xff"),
        ] {
            assert_eq!(convert(body, form).unwrap(), bytes, "{body}");
        }
    }

    #[test]
    fn an_invalid_body_is_rejected_with_the_reason() {
        for (body, form, reason) in [
            ("{", Form::Json, "not valid JSON: EOF"),
            ("[{\"a\":[]}]", Form::Json, "more than 2 levels deep; raise the limit with --max-depth"),
            ("<a>", Form::Xml, "not closed"),
            ("<a>\n</b>", Form::Xml, "line 2, column 1"),
            ("text", Form::Xml, "no element"),
            ("<a><b><c/></b></a>", Form::Xml, "--max-depth"),
            ("0x1", Form::Hex, "hexadecimal"),
            ("?", Form::Base64, "base64"),
        ] {
            let error = convert(body, form).unwrap_err();
            assert!(error.contains(reason), "{error}");
        }
    }
}
