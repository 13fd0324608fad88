//! Converts a configuration between `EAService.config` and `activator.toml`, and from the format of 2005.
//!
//! Values are copied as they were written, including references to secrets and relative paths. A setting that the
//! target format cannot express is reported with its line. A default that differs between the formats is written out.

mod to_toml;
mod to_xml;

#[cfg(all(feature = "cli", feature = "emulator"))]
pub(crate) use to_toml::quoted as toml_string;

use super::fault::{Fault, FaultReport, LoadError};
use super::model::Config;
use super::raw::{Format, RawConfig};
use super::reading::Reading;
use super::{certificate, read_raw, validate};
use std::path::Path;

/// A format to convert to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// `activator.toml`
    Toml,
    /// `EAService.config`
    EaService,
}

/// A converted configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct Converted {
    /// The content of the new file.
    pub text: String,
    /// Its format.
    pub target: Target,
    /// Warnings about omitted or questionable settings, with their lines in the source file; ordered by line.
    pub remarks: Vec<Fault>,
}

/// Converts the configuration in `bytes` to `target`. Without a target, TOML becomes XML and XML becomes TOML. `path`
/// names the file in errors and determines its format as for [`load`](super::load).
///
/// Secrets are neither needed nor resolved. The format of the 2005 sample program is also accepted.
///
/// # Errors
/// As for [`load`](super::load); also for a value that the target format cannot represent.
pub fn convert(
    path: &Path,
    bytes: &[u8],
    reading: Reading,
    target: Option<Target>,
) -> Result<Converted, LoadError> {
    let mut report = FaultReport::new(path);
    let mut raw = read_raw(path, bytes, reading.with_ancestor(), &mut report)?;
    let folder = Path::new("/");
    let judged = raw.clone().and_then(|raw| validate::validate(raw, folder, None, &mut report));

    if let (Some(raw), Some(config)) = (&mut raw, &judged) {
        let target = target.unwrap_or(match raw.format {
            Format::EaService | Format::Ancestor => Target::Toml,
            Format::Toml => Target::EaService,
        });
        report_comments(raw, &mut report);
        for connection in raw.notifications.iter_mut().filter_map(|service| service.connection.as_mut()) {
            certificate::convert(connection, raw.format, target, &mut report);
        }
        let text = write(raw, config, target, &mut report);
        return Ok(Converted { text, target, remarks: report.finish()? });
    }

    let faults = report.finish().expect_err("a configuration is only withheld together with a fault");
    Err(faults)
}

fn write(raw: &RawConfig, config: &Config, target: Target, report: &mut FaultReport) -> String {
    match target {
        Target::Toml => to_toml::write(raw, report),
        Target::EaService => to_xml::write(raw, config, report),
    }
}

fn report_comments(raw: &RawConfig, report: &mut FaultReport) {
    if raw.has_comments {
        report.warn(1, "comments are left out");
    }
}

#[cfg(test)]
mod tests;
