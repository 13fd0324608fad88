//! How strictly a file is read.
//!
//! Plain values.

/// How strictly a file is read. The default is strict: an unknown setting is an error.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Reading {
    lenient: bool,
    ancestor: bool,
}

impl Reading {
    /// Sets whether deviations from the format are ignored with a warning. Deviations are unknown elements, attributes
    /// and keys, and elements out of order. In `EAService.config` they also include several enabled notification
    /// services, and missing elements that may be empty.
    ///
    /// A file can also request lenient mode itself: `lenient = true` in `activator.toml`, or `<?ssbroker lenient?>` in
    /// `EAService.config`.
    #[must_use]
    pub fn lenient(mut self, lenient: bool) -> Self {
        self.lenient = lenient;
        self
    }

    /// Also accepts the format of the 2005 sample program. For conversion only, because that format lacks required
    /// settings.
    pub(super) fn with_ancestor(mut self) -> Self {
        self.ancestor = true;
        self
    }

    pub(super) fn is_lenient(self) -> bool {
        self.lenient
    }

    pub(super) fn reads_ancestor(self) -> bool {
        self.ancestor
    }
}
