//! Whether the messages to a service share dialogs, and why: the result of `rule_with_queue` in `sql/pump/04-targets.sql`.

/// The rule for a target, with its cause. The server returns it as a text, which snapshots store too.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(from = "String", into = "String"))]
pub(crate) enum TargetRule {
    /// A user has said so with `ssbroker.set_target`.
    SharedBySetting,
    /// One of ssbroker's consumers reads its queue.
    SharedByRecord,
    /// It was in use when an upgrade changed the default.
    SharedByUpgrade,
    /// A user has said so with `ssbroker.set_target`.
    SeparateBySetting,
    /// It is outside this database, and other code has ended its dialogs.
    SeparateByEnd,
    /// Its queue has an activation procedure.
    SeparateByProcedure,
    /// No consumer of ssbroker has read its queue since other code ended a dialog, or since the queue was created.
    SeparateForNow,
    /// Nothing is known about its reader.
    #[default]
    SeparateByDefault,
    /// Nothing is known about its reader, and it is outside this database.
    Undecided,
    /// The text of another schema version.
    Other(String),
}

impl TargetRule {
    const KNOWN: [Self; 9] = [
        Self::SharedBySetting,
        Self::SharedByRecord,
        Self::SharedByUpgrade,
        Self::SeparateBySetting,
        Self::SeparateByEnd,
        Self::SeparateByProcedure,
        Self::SeparateForNow,
        Self::SeparateByDefault,
        Self::Undecided,
    ];

    /// The server's text.
    pub(crate) fn as_str(&self) -> &str {
        match self {
            Self::SharedBySetting => "shared by setting",
            Self::SharedByRecord => "shared by record",
            Self::SharedByUpgrade => "shared by upgrade",
            Self::SeparateBySetting => "separate by setting",
            Self::SeparateByEnd => "separate by end",
            Self::SeparateByProcedure => "separate by procedure",
            Self::SeparateForNow => "separate for now",
            Self::SeparateByDefault => "unknown",
            Self::Undecided => "undecided",
            Self::Other(text) => text,
        }
    }
}

impl From<String> for TargetRule {
    fn from(text: String) -> Self {
        Self::KNOWN.into_iter().find(|rule| rule.as_str() == text).unwrap_or(Self::Other(text))
    }
}

impl From<TargetRule> for String {
    fn from(rule: TargetRule) -> Self {
        rule.as_str().to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_text_is_read_and_written_unchanged() {
        for rule in TargetRule::KNOWN {
            assert_eq!(TargetRule::from(String::from(rule.clone())), rule);
        }

        let later = TargetRule::from("shared by magic".to_owned());
        assert_eq!(later, TargetRule::Other("shared by magic".to_owned()));
        assert_eq!(later.as_str(), "shared by magic");
    }
}
