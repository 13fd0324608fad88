//! The reference configurations of the first release still load.

use std::path::Path;

use ssbroker::activator::config::{self, Config, LoadError, Reading, Target as Format};

use crate::released::common::configuration::{OneSecret, read};

const EA_SERVICE: &str = include_str!("written/config/EAService.config");
const NATIVE: &str = include_str!("written/config/activator.toml");

/// The reference files of that version, with every key it knew, mean the same in both formats.
#[test]
fn the_reference_configurations_are_read_and_convert_into_each_other() {
    let (old, new) = (read("EAService.config", EA_SERVICE), read("activator.toml", NATIVE));
    let names = |config: &Config| config.applications.iter().map(|app| app.name.clone()).collect::<Vec<_>>();
    assert_eq!(names(&new), ["orders", "invoices"]);
    assert_eq!(old.applications.len(), new.applications.len());
    assert_eq!((new.applications[0].min, new.applications[0].max), (1, 4));
    let file = Path::new("EAService.config");
    let converted =
        config::convert(file, EA_SERVICE.as_bytes(), Reading::default(), Some(Format::Toml)).unwrap();
    assert_eq!(read("activator.toml", &converted.text).applications, old.applications);
    let wrong = config::parse(file, Path::new("/"), b"<Activator>", &OneSecret).unwrap_err();
    assert!(matches!(wrong, LoadError::Invalid(_)) && !wrong.is_unreadable());
}
