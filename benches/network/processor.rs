//! The processor time of a client or of the emulator, as Linux reports it.

use std::fs;
use std::time::Duration;

/// The time of a process's threads whose names start with `prefix`. Returns `None` on other systems.
pub(super) fn time_of(process: u32, prefix: &str) -> Option<Duration> {
    let mut total = Duration::ZERO;
    for thread in fs::read_dir(format!("/proc/{process}/task")).ok()?.flatten() {
        let read = |file| fs::read_to_string(thread.path().join(file));
        // A thread may have ended meanwhile.
        if let (Ok(name), Ok(times)) = (read("comm"), read("schedstat"))
            && name.starts_with(prefix)
        {
            total += Duration::from_nanos(times.split(' ').next()?.parse().ok()?);
        }
    }
    (!total.is_zero()).then_some(total)
}
