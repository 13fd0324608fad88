//! Translates the IANA names of time zones into the Windows names that SQL Server takes.
//!
//! The list is a file, because the crates that have it would bring a whole time zone database into every build.

const NAMES: &str = include_str!("time_zones.txt");

/// The Windows name for an IANA name such as `Europe/Berlin`. Any other name is returned unchanged, for the server to
/// check.
pub(crate) fn windows_time_zone(name: &str) -> &str {
    let mut zones =
        NAMES.lines().filter(|line| !line.starts_with('#')).filter_map(|line| line.split_once(": "));
    let found = zones.find(|(_, iana)| iana.split(' ').any(|known| known.eq_ignore_ascii_case(name)));
    found.map_or(name, |(windows, _)| windows)
}
