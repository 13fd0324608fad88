//! The activator as a Linux service. The packages contain a systemd unit, so this module writes nothing and only
//! names the command to run.

use crate::activator::platform::{Service, ServiceReport};
use std::io;
use std::path::Path;

/// Where the packages install the unit file.
const UNIT: &str = "/usr/lib/systemd/system/ssbroker-activator.service";

pub(crate) fn install_service(_service: &Service) -> io::Result<()> {
    use_instead("enable --now")
}

pub(crate) fn start_service(_name: &str) -> io::Result<()> {
    use_instead("start")
}

pub(crate) fn stop_service(_name: &str) -> io::Result<()> {
    use_instead("stop")
}

pub(crate) fn remove_service(_name: &str) -> io::Result<()> {
    use_instead("disable --now")
}

pub(crate) fn service_report(_name: &str) -> io::Result<ServiceReport> {
    use_instead("status")
}

pub(crate) fn run_service(_name: &str, _work: impl FnOnce() -> u8 + Send + 'static) -> io::Result<()> {
    use_instead("start")
}

fn use_instead<T>(verb: &str) -> io::Result<T> {
    Err(io::Error::new(io::ErrorKind::Unsupported, answer(verb, Path::new(UNIT).exists())))
}

fn answer(verb: &str, has_unit: bool) -> String {
    let from = if has_unit { "it is" } else { "install the package of ssbroker, which puts it at" };
    format!("on Linux, use systemd: systemctl {verb} ssbroker-activator (the unit: {from} {UNIT})")
}

#[cfg(test)]
mod tests {
    use super::answer;

    #[test]
    fn the_answer_is_a_command_and_says_where_its_unit_comes_from() {
        let unit = "/usr/lib/systemd/system/ssbroker-activator.service";
        let command = "on Linux, use systemd: systemctl stop ssbroker-activator";
        assert_eq!(answer("stop", true), format!("{command} (the unit: it is {unit})"));
        let package = "install the package of ssbroker, which puts it at";
        assert_eq!(answer("stop", false), format!("{command} (the unit: {package} {unit})"));
    }
}
