//! The soft limit on the open files of this process.

use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};

/// The soft limit; `None` if there is no limit.
pub(crate) fn open_file_limit() -> Option<u64> {
    getrlimit(Resource::Nofile).current
}

/// Raises the soft limit towards `wanted`, as far as the system allows.
pub(crate) fn raise_open_file_limit(wanted: u64) {
    let Rlimit { current: Some(current), maximum } = getrlimit(Resource::Nofile) else { return };
    let mut wanted = wanted.min(maximum.unwrap_or(u64::MAX));
    // macOS has a ceiling that its hard limit does not show.
    while wanted > current && set_soft_limit(wanted).is_err() {
        wanted /= 2;
    }
}

pub(super) fn set_soft_limit(files: u64) -> rustix::io::Result<()> {
    setrlimit(Resource::Nofile, Rlimit { current: Some(files), ..getrlimit(Resource::Nofile) })
}
