//! The option `--encoding` of the commands that print or send message bodies.

use std::ffi::OsStr;

use clap::builder::{PossibleValue, TypedValueParser};
use clap::{Arg, Command};

use crate::activator::Decoding;
use crate::activator::config::BodyEncoding;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct EncodingArgument {
    /// Read bodies in this encoding: utf-16 for nvarchar, utf-8, or a code page such as windows-1252 for varchar. bytes
    /// prints base64, as is done for any body that cannot be read [default: utf-8 or utf-16, for each body]
    #[arg(long, value_name = "NAME", value_parser = EncodingParser::TextOrBytes, hide_possible_values = true)]
    encoding: Option<BodyEncoding>,
}

impl EncodingArgument {
    pub(in crate::cli) fn decoding(&self) -> Decoding {
        self.encoding.into()
    }
}

/// Accepts the name of any encoding, and offers the usual ones to a shell's completion.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum EncodingParser {
    Text,
    TextOrBytes,
}

impl TypedValueParser for EncodingParser {
    type Value = BodyEncoding;

    fn parse_ref(
        &self,
        command: &Command,
        option: Option<&Arg>,
        name: &OsStr,
    ) -> Result<BodyEncoding, clap::Error> {
        let text_only = |name: &str| name.parse().map(BodyEncoding::Text);
        match self {
            Self::Text => text_only.parse_ref(command, option, name),
            Self::TextOrBytes => BodyEncoding::parse.parse_ref(command, option, name),
        }
    }

    fn possible_values(&self) -> Option<Box<dyn Iterator<Item = PossibleValue> + '_>> {
        let bytes = (*self == Self::TextOrBytes).then_some("bytes");
        Some(Box::new(["utf-16", "utf-8", "windows-1252"].into_iter().chain(bytes).map(PossibleValue::new)))
    }
}
