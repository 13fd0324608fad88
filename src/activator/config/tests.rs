//! Tests the files in `activator-config/`. The reference files must load and be equivalent, and each invalid file must
//! produce its expected report.

use super::{
    Application, BackoffSettings, Config, Fault, FeedSettings, Hang, HistorySettings, HttpSettings, Kind,
    Limits, LoadError, Loaded, LogLevel, LogSettings, MetricsSettings, PairSettings, Reading, Reenable,
    Resolver, load, parse, parse_with,
};
use crate::activator::platform::{HAS_DRIVES, STATE_FOLDER};
use std::io;
use std::path::{Path, PathBuf};

/// Holds the one secret the reference files refer to.
struct TestResolver;

impl Resolver for TestResolver {
    fn environment(&self, name: &str) -> Option<String> {
        (name == "EA_PASSWORD").then(|| "hunter2;".to_owned())
    }

    fn file(&self, _path: &Path) -> io::Result<String> {
        Err(io::Error::from(io::ErrorKind::NotFound))
    }
}

fn folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("activator-config")
}

fn invalid_folder() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/configurations/invalid")
}

fn parse_named(name: &str, bytes: &[u8]) -> Result<Loaded, LoadError> {
    parse(Path::new(name), Path::new("/etc/ea"), bytes, &TestResolver)
}

fn report(faults: &[Fault]) -> String {
    faults.iter().map(|fault| format!("{fault}\n")).collect()
}

/// The configuration of an old file without `legacy`, which that format cannot turn off.
fn without_legacy(mut config: super::Config) -> super::Config {
    for app in &mut config.applications {
        assert!(std::sync::Arc::make_mut(app).legacy_line.take().is_some());
    }
    config
}

#[test]
fn both_reference_files_mean_the_same() {
    let read = |name| parse_named(name, &std::fs::read(folder().join(name)).unwrap()).unwrap();
    let mut old = read("EAService.config");
    old.config = without_legacy(old.config);
    let mut new = read("activator.toml");
    assert_eq!(new.config.state.dir, Path::new("/var/lib/ssbroker"));
    // The XML format cannot set the state folder, so it gets this platform's default.
    new.config.state.dir = STATE_FOLDER.into();
    assert_eq!(old, new);
    assert_eq!(report(&old.warnings), "");
    let orders = &old.config.applications[0];
    assert_eq!((orders.min, orders.max, orders.on.server.as_deref()), (1, 4, Some("DB1")));
    assert_eq!(orders.command, Path::new("/opt/orders/handler"));
    let invoices = &old.config.applications[1];
    assert_eq!((invoices.enabled, &invoices.on.server, &invoices.work_dir), (false, &None, &None));
    assert_eq!(old.config.log.level, LogLevel::Info);
    let connection = old.config.notifications[0].connection.expose();
    assert!(connection.contains("password=\"hunter2;\";encrypt"));
}

/// The TOML reference file with every key enabled, including the commented-out keys that have no default.
fn every_key() -> String {
    let text = std::fs::read_to_string(folder().join("activator.toml")).unwrap();
    let unmarked = |line: &str| match line.strip_prefix('#') {
        Some(rest) if !rest.starts_with(' ') => format!("{rest}\n"),
        _ => format!("{line}\n"),
    };
    text.lines().map(unmarked).collect()
}

#[test]
fn the_native_reference_shows_every_key() {
    let config = parse_named("a.toml", every_key().as_bytes()).unwrap().config;
    // List every field, so that a new field cannot be forgotten in the reference file.
    let Config {
        notifications,
        applications,
        log,
        state: _,
        history,
        metrics,
        alerts,
        pair,
        secret_variables,
    } = config;
    assert!(secret_variables.contains("EA_PASSWORD"));
    let LogSettings { level: _, format: _, file, rotation: _, keep: _ } = log;
    let (HistorySettings { table }, MetricsSettings { listen }) = (history, metrics);
    assert!(file.is_some() && listen.is_some() && table.is_some() && notifications.len() == 1);
    assert!(alerts.command.is_some() && alerts.url.is_some());
    assert_eq!(pair.map(|pair| pair.takeover), Some(PairSettings::TAKEOVER), "it is stated with its default");
    let [orders, _, mails, hooks] = &applications[..] else { panic!("four applications") };
    let Application { on, work_dir, user, group, umask, timeout, rate, limits, reenable, .. } = &**orders;
    let all_there =
        on.server.is_some() && work_dir.is_some() && user.is_some() && group.is_some() && umask.is_some();
    assert!(all_there && timeout.is_some() && rate.is_some());
    let Limits { memory, cpu, files } = limits;
    assert!(memory.is_some() && cpu.is_some() && files.is_some());
    // These are stated with their defaults.
    assert_eq!((orders.hang, &orders.backoff), (Hang::default(), &BackoffSettings::default()));
    assert_eq!(*reenable, Some(Reenable::default()));
    let Kind::Feed(feed) = &mails.kind else { panic!("the third application is in feed mode") };
    assert!(feed.encoding.is_some(), "it has no default, so the reference shows an example");
    assert_eq!(mails.kind, Kind::Feed(FeedSettings { encoding: feed.encoding, ..FeedSettings::default() }));
    let http = hooks.kind.http().unwrap();
    let default = HttpSettings::new(http.url.clone(), false);
    let expected = HttpSettings { keys: http.keys.clone(), reply: http.reply.clone(), ..default };
    assert_eq!(hooks.kind, Kind::Feed(expected.into_feed()), "the other keys are stated with their defaults");
    for key in every_key_known_to_the_reader() {
        let is_shown = every_key()
            .lines()
            .any(|line| line.contains(&format!("{key} = ")) || line.contains(&format!(".{key}]")));
        assert!(is_shown, "the reference lacks {key}");
    }
}

/// The reader suggests a valid key for a misspelt one, so the list of its keys is extracted from its source code.
fn every_key_known_to_the_reader() -> Vec<String> {
    let sources = [include_str!("toml/mod.rs"), include_str!("toml/process.rs")];
    let keys = sources.iter().flat_map(|source| source.split("report, \"").skip(1));
    let keys: Vec<String> =
        keys.filter_map(|rest| rest.split_once('"')).map(|(key, _)| key.to_owned()).collect();
    let tables = ["log", "state", "history", "metrics", "alerts", "pair", "notification", "app"];
    keys.into_iter().filter(|key| !tables.contains(&key.as_str())).collect()
}

#[test]
fn an_address_for_alerts_is_checked_and_never_prints() {
    let with = |url: &str| {
        let text = every_key().replace("https://hooks.example.com/ssbroker", url);
        parse_named("a.toml", text.as_bytes())
    };
    let config = with("https://chat.example.com/hook?token=s3cret").unwrap().config;
    assert!(!format!("{config:?}").contains("s3cret"));
    for (url, reason) in [
        ("ftp://x/s3cret", "must begin with http:// or https://"),
        ("/s3cret", "must begin with http:// or https://"),
        ("https://x/${env:EA_PASSWORD}", "must be the whole URL"),
        ("${env:NOT_SET}", "'NOT_SET' is not set"),
        ("https://a b/s3cret", "not a valid URL"),
    ] {
        let faults = with(url).unwrap_err().to_string();
        assert!(faults.contains(reason) && !faults.contains("s3cret"), "{url}: {faults}");
    }
}

#[test]
fn c065_a_password_may_come_from_anywhere_and_hold_any_character() {
    struct Odd;
    impl Resolver for Odd {
        fn environment(&self, _name: &str) -> Option<String> {
            Some("a;b'c{d}=\"e".to_owned())
        }
        fn file(&self, _path: &Path) -> io::Result<String> {
            Ok("a;b'c{d}=\"e\n".to_owned())
        }
        fn check_connection(&self, connection: &str) -> Result<Option<String>, String> {
            let options = crate::client::BrokerOptions::from_connection_string(connection);
            options.map(|_| None).map_err(|error| error.to_string())
        }
    }
    let old = std::fs::read_to_string(folder().join("EAService.config")).unwrap();
    let written = ["${env:PW}", "${file:/run/secrets/pw}", "&quot;a;b'c{d}=&quot;&quot;e&quot;"];
    let connections = written.map(|password| {
        let text = old.replace("${env:EA_PASSWORD}", password);
        let loaded =
            parse_with(Path::new("f.config"), Path::new("/"), text.as_bytes(), Reading::default(), &Odd);
        loaded.unwrap_or_else(|error| panic!("{:?}", error.faults())).config.notifications[0]
            .connection
            .clone()
    });
    assert!(connections.iter().all(|connection| *connection == connections[0]));
    assert!(connections[0].expose().contains("password=\"a;b'c{d}=\"\"e\";encrypt=true"));
}

#[test]
fn c067_names_are_compared_without_case_and_two_entries_for_one_queue_are_refused() {
    let app = |name: &str, schema: &str, queue: &str| {
        format!(
            "[[app]]\nname = \"{name}\"\ncommand = \"c\"\n\
             on = {{ database = \"ssb1\", schema = \"{schema}\", queue = \"{queue}\" }}\n"
        )
    };
    let head = "[[notification]]\nname = \"//t/N\"\nconnection = \"server=x\"\n";
    let parsed = |apps: &str| parse_named("a.toml", format!("{head}{apps}").as_bytes());
    let twice = parsed(&format!("{}{}", app("a", "dbo", "qt"), app("b", "DBO", "QT"))).unwrap_err();
    assert_eq!(twice.to_string(), "a.toml:11: queue 'ssb1.DBO.QT' is already used on line 7");
    assert!(parsed(&format!("{}{}", app("a", "dbo", "qt"), app("b", "sales", "qt"))).is_ok());
    let quoted = parsed(&app("a", "[dbo]", "[qt]")).unwrap().warnings;
    assert_eq!(quoted.len(), 2, "{quoted:?}");
    let blank = parsed(&app("a", "", "qt")).unwrap_err().to_string();
    assert!(blank.contains("the schema name is empty"), "{blank}");
}

/// Whether this error is expected on this platform. A relative Windows path is valid on Windows.
fn is_told_here(line: &str) -> bool {
    !(HAS_DRIVES && line.contains("is a relative Windows path"))
}

#[test]
fn every_broken_file_gets_its_whole_report() {
    let mut seen = 0;
    for entry in std::fs::read_dir(invalid_folder()).unwrap() {
        let path = entry.unwrap().path();
        if path.extension().is_some_and(|extension| extension == "config") {
            let name = path.file_name().unwrap().to_str().unwrap();
            let report_elsewhere = std::fs::read_to_string(path.with_extension("expected")).unwrap();
            let expected: String = report_elsewhere
                .lines()
                .filter(|line| is_told_here(line))
                .map(|line| format!("{line}\n"))
                .collect();
            let error = parse_named(name, &std::fs::read(&path).unwrap()).unwrap_err();
            assert_eq!(report(error.faults()), expected, "{name}");
            seen += 1;
        }
    }
    assert_eq!(seen, 15);
}

#[test]
fn a_lenient_reading_passes_over_what_the_format_does_not_know() {
    let lenient = Reading::default().lenient(true);
    let mut passed = Vec::new();
    for entry in std::fs::read_dir(invalid_folder()).unwrap() {
        let path = entry.unwrap().path();
        let name = path.file_name().unwrap().to_str().unwrap();
        let bytes = std::fs::read(&path).unwrap();
        if name.ends_with(".config")
            && let Ok(loaded) =
                parse_with(Path::new(name), Path::new("/etc/ea"), &bytes, lenient, &TestResolver)
        {
            let strict = std::fs::read_to_string(path.with_extension("expected")).unwrap();
            assert_eq!(report(&loaded.warnings), strict.replace('\n', "; ignored\n"), "{name}");
            passed.push(name.to_owned());
        }
    }
    passed.sort_unstable();
    let expected = [
        "bad-log-filter",
        "elements-out-of-order",
        "missing-elements",
        "two-notification-services",
        "unknown-element",
    ];
    assert_eq!(passed, expected.map(|name| format!("{name}.config")));
}

#[test]
fn a_file_can_ask_for_a_lenient_reading() {
    let old = std::fs::read_to_string(invalid_folder().join("unknown-element.config")).unwrap();
    assert!(parse_named("f.config", old.as_bytes()).is_err());
    let asking = old.replacen("<Activator", "<?ssbroker lenient?>\n<Activator", 1);
    assert_eq!(parse_named("f.config", asking.as_bytes()).unwrap().warnings.len(), 1);
    let new = std::fs::read_to_string(folder().join("activator.toml")).unwrap();
    let strange = format!("{new}\nfuture_key = 1\n");
    assert!(parse_named("f.toml", strange.as_bytes()).is_err());
    let warnings = parse_named("f.toml", format!("lenient = true\n{strange}").as_bytes()).unwrap().warnings;
    assert!(report(&warnings).contains("'future_key' is not a key of [[app]]; ignored"));
}

#[test]
fn utf_16_and_marks_are_accepted() {
    let text = std::fs::read_to_string(folder().join("EAService.config")).unwrap();
    let plain = parse_named("f.config", text.as_bytes()).unwrap();
    let marked = format!("\u{feff}{text}");
    let wide = |bytes: fn(u16) -> [u8; 2]| marked.encode_utf16().flat_map(bytes).collect::<Vec<u8>>();
    for bytes in [marked.clone().into_bytes(), wide(u16::to_le_bytes), wide(u16::to_be_bytes)] {
        assert_eq!(parse_named("f.config", &bytes).unwrap(), plain);
    }
}

#[test]
fn a_file_that_cannot_be_read_is_told_from_one_that_is_wrong() {
    let missing = load(&folder().join("no such file"), &TestResolver).unwrap_err();
    assert!(missing.is_unreadable());
    assert!(load(&folder(), &TestResolver).unwrap_err().is_unreadable());
    let binary = parse_named("f.config", b"\x7fELF\x02\x01\0\0").unwrap_err();
    assert!(binary.is_unreadable());
    assert_eq!(binary.to_string(), "the text of f.config cannot be read");
    let empty = parse_named("f.config", b"").unwrap_err();
    assert!(!empty.is_unreadable());
    assert_eq!(empty.to_string(), "f.config:1: not well-formed XML: the document has no root element");
}

#[test]
fn the_name_or_else_the_first_character_tells_the_format() {
    assert!(parse_named("f.toml", b"<x/>").unwrap_err().to_string().contains("not valid TOML"));
    assert!(parse_named("f.xml", b"a = 1").unwrap_err().to_string().contains("not well-formed XML"));
    assert!(parse_named("f", b" <x/>").unwrap_err().to_string().contains("root element"));
    assert!(parse_named("f", b"x = 1").unwrap_err().to_string().contains("'x' is not a key"));
}

#[test]
fn no_type_of_a_configuration_prints_a_secret() {
    let text = r#"
        [[notification]]
        name = "n"
        connection = "server=x;password=${env:EA_PASSWORD}"
        [[app]]
        name = "a"
        on = { database = "d", schema = "s", queue = "q" }
        command = "c"
        env = { TOKEN = "hunter2;" }
    "#;
    let loaded = parse_named("f.toml", text.as_bytes()).unwrap();
    let printed = format!("{loaded:?} {loaded:#?} {}", loaded.config.notifications[0].connection);
    assert!(!printed.contains("hunter2"), "{printed}");
    assert!(printed.contains("TOKEN"));
}

#[test]
fn the_resolver_judges_connection_strings_at_their_line() {
    struct Strict;
    impl Resolver for Strict {
        fn environment(&self, _name: &str) -> Option<String> {
            Some("x".to_owned())
        }
        fn file(&self, _path: &Path) -> io::Result<String> {
            Ok(String::new())
        }
        fn check_connection(&self, _connection: &str) -> Result<Option<String>, String> {
            Err("no server is named".to_owned())
        }
    }
    let bytes = std::fs::read(folder().join("activator.toml")).unwrap();
    let error = parse(Path::new("a.toml"), Path::new("/"), &bytes, &Strict).unwrap_err();
    assert_eq!(error.to_string(), "a.toml:44: no server is named");
}
