//! Checks ARCHITECTURE.md: every path that it names exists, and every import follows the direction of its layers. Each
//! invariant is the absence of a word in the code of a folder.

mod citations;
mod client_layers;
mod scripts;
mod source;
mod sql_rules;
pub(crate) mod statements;
mod suggestions;

use std::fs;
use std::path::{Path, PathBuf};

use source::{code_lines, imports, modules_named};

/// Words that must not appear in the code (excluding comments) of the files below the given paths.
struct Absence {
    below: &'static [&'static str],
    except: &'static [&'static str],
    words: &'static [&'static str],
    why: &'static str,
}

const ABSENCES: &[Absence] = &[
    Absence {
        below: &["src/client"],
        except: &[],
        words: &["crate::activator", "crate::admin", "crate::cli::", "crate::logging", "ssbroker_emulator"],
        why: "the client knows neither activator, command line nor emulator",
    },
    Absence {
        below: &["src/client"],
        // The output of a batch needs a dependency of the command line.
        except: &["src/client/mod.rs", "src/client/connect/mod.rs", "src/client/connect/session/mod.rs"],
        words: &["feature = \"cli\"", "feature = \"console\"", "feature = \"scaler\""],
        why: "code that only an operator's tools need belongs in src/admin",
    },
    Absence {
        below: &["src/admin"],
        except: &[],
        words: &["crate::activator", "crate::cli::", "tiberius", "bb8", "ssbroker_emulator", "cfg(feature"],
        why: "admin builds on the client, and does not know its callers",
    },
    Absence {
        below: &["src/client"],
        except: &[
            "src/client/connect/session",
            "src/client/connect/session_pool.rs",
            "src/client/connect/pooled_session.rs",
            "src/client/send/outbox",
        ],
        words: &["tiberius", "bb8"],
        why: "only session, pool and outbox name the driver",
    },
    Absence {
        below: &["src/client"],
        except: &[],
        words: &["WITH CLEANUP"],
        why: "cleaning a conversation away tells nobody, so it is left to the command line (case C050)",
    },
    Absence {
        below: &["src/client"],
        except: &["src/client/engine/failure"],
        words: &[
            "CrashedBatches",
            "Deferrals",
            "FailedKinds",
            "FailedMessages",
            "LastAttempts",
            "LostTransactions",
            "Outage",
            "Rollbacks",
            "Slowdown",
            "Tries",
            "YoungFailures",
        ],
        why: "the trackers of failures are the private state of `FailureState`",
    },
    Absence {
        below: &["src/client/engine/failure"],
        except: &[],
        words: &["random_fraction", "known_age"],
        why: "`FailureState` gets its jitter and the age of a message as arguments",
    },
    Absence {
        below: &["src/activator"],
        except: &[],
        words: &["crate::cli::", "tiberius", "bb8", "ssbroker_emulator"],
        why: "the activator knows no command line, and reaches a server only through the client",
    },
    Absence {
        below: &["src/cli"],
        except: &["src/cli/verify"],
        words: &["client::send::", "client::send;", "statements::slots", "conversation::send"],
        why: "only the library and the pump choose between shared and separate dialogs",
    },
    Absence {
        below: &["src/diagnosis"],
        except: &[],
        words: &["crate::activator", "crate::cli::", "ssbroker_emulator", "Broker::", "async fn"],
        why: "a snapshot is judged anywhere, also far from its server",
    },
    Absence {
        below: &["src/client"],
        // Access tokens expire in real time.
        except: &["src/client/runtime", "src/client/connect/entra", "src/client/connect/session/log_in.rs"],
        words: &["SystemTime::now", "new_v4"],
        why: "the client gets time and randomness from `runtime`, which tests can control",
    },
    Absence {
        below: &["src/activator"],
        // The system and its files keep real time.
        except: &["src/activator/tasks/clock.rs", "src/activator/platform", "src/activator/config/watch.rs"],
        words: &["Instant::now", "SystemTime::now", ".elapsed()", "::elapsed", "new_v4"],
        why: "the activator gets time from `tasks::clock` and randomness from the client, which a simulation controls",
    },
    Absence {
        below: &["src/activator"],
        except: &["src/activator/platform", "src/activator/config", "src/activator/scaler"],
        words: &["collections::HashMap", "collections::HashSet"],
        why: "a simulation can replay only the order of the maps in `client::runtime`",
    },
    Absence {
        below: &["src/activator"],
        except: &["src/activator/tasks/blocking.rs"],
        words: &["spawn_blocking"],
        why: "blocking work passes `tasks::blocking`, which keeps a simulation on its thread",
    },
    Absence {
        below: &["emulator/src"],
        except: &[],
        words: &["ssbroker::", "tiberius"],
        why: "the emulator knows nothing of the client",
    },
    Absence {
        below: &["emulator/src/engine"],
        except: &[],
        words: &[
            "crate::tsql",
            "crate::tds",
            "crate::interpreter",
            "crate::relational",
            "crate::catalog",
            "tokio",
            "SystemTime",
            "Instant",
            "async fn",
            "crate::clock",
        ],
        why: "the engine holds no SQL text, tokens, sockets, clock or async code",
    },
    Absence {
        below: &["emulator/src/engine/state"],
        except: &[],
        words: &[
            "engine::instance",
            "engine::broker",
            "engine::ddl",
            "engine::security",
            "engine::tables",
            "engine::faults",
        ],
        why: "what is kept knows nothing of what is done to it",
    },
    Absence {
        below: &["emulator/src/engine/tables", "emulator/src/engine/security"],
        except: &[],
        words: &["engine::broker", "engine::ddl", "engine::faults"],
        why: "rows and permissions serve definitions and the broker, not the other way round",
    },
    Absence {
        below: &["emulator/src/engine/broker"],
        except: &[],
        words: &["engine::ddl", "engine::faults"],
        why: "the broker does not know how queues and services are defined",
    },
    Absence {
        below: &["emulator/src/engine/instance"],
        except: &[],
        words: &["engine::ddl", "engine::tables", "engine::faults"],
        why: "the instance runs statements and does not know what they do",
    },
    Absence {
        below: &["emulator/src/tds"],
        except: &[],
        words: &["crate::tsql", "crate::engine", "crate::interpreter", "crate::relational", "crate::catalog"],
        why: "the wire knows values but no SQL",
    },
    Absence {
        below: &["emulator/src/tsql"],
        except: &[],
        words: &[
            "crate::engine",
            "crate::value",
            "crate::tds",
            "crate::interpreter",
            "crate::relational",
            "tokio",
        ],
        why: "the parser knows no engine",
    },
    Absence {
        below: &[
            "src/activator/feed/body.rs",
            "src/activator/feed/breakdown.rs",
            "src/activator/feed/protocol.rs",
            "src/activator/feed/exchange",
            "src/activator/http/media_type.rs",
            "src/activator/http/request.rs",
            "src/activator/text/lines.rs",
            "src/activator/supervisor",
            "src/activator/notification.rs",
            "src/activator/alerts/outbox.rs",
            "src/activator/notifications/polling/hanging.rs",
            "src/activator/notifications/polling/undrained.rs",
            "src/activator/notifications/polling/stall/departures.rs",
            "src/activator/notifications/polling/stall/rule.rs",
            "src/activator/notifications/polling/missing_handler.rs",
            "src/activator/notifications/polling/findings.rs",
            "src/activator/notifications/polling/rights.rs",
            "src/activator/notifications/polling/taken_watch.rs",
            "src/activator/notifications/reenabling/guard.rs",
            "src/activator/notifications/roster.rs",
            "src/activator/pair/terms.rs",
            "src/activator/scaler/metadata.rs",
            "src/activator/monitoring/metrics.rs",
            "src/activator/monitoring/status/exits.rs",
            "src/activator/config/diff",
            "src/client/setup/inventory.rs",
            "src/client/setup/parts.rs",
            "src/client/setup/plan.rs",
            "src/client/setup/script.rs",
            "src/diagnosis",
            "src/client/connect/entra/failure.rs",
            "src/client/connect/entra/plan.rs",
            "src/client/engine/batch_size.rs",
            "src/client/conversation/denied_ends.rs",
            "src/client/engine/endings.rs",
            "src/client/engine/jobs/board.rs",
            "src/client/engine/jobs/prefetch.rs",
            "src/client/engine/jobs/held.rs",
            "src/client/engine/jobs/suspects.rs",
            "src/client/engine/parallelism.rs",
            "src/client/send/dialog_pool/queue/waiting_calls.rs",
            "src/client/engine/letters.rs",
            "src/client/engine/lifecycle.rs",
            "src/client/engine/state.rs",
            "src/client/engine/streak.rs",
            "src/client/engine/turns.rs",
            "src/client/engine/reader/listing.rs",
            "src/client/engine/reader/state.rs",
            "src/client/engine/failure/circuit.rs",
            "src/client/engine/failure/crashed_batches.rs",
            "src/client/engine/failure/decision.rs",
            "src/client/engine/failure/deferrals.rs",
            "src/client/engine/failure/failed_kinds.rs",
            "src/client/engine/failure/failed_messages.rs",
            "src/client/engine/failure/job_facts.rs",
            "src/client/engine/failure/last_attempt.rs",
            "src/client/engine/failure/lost_transactions.rs",
            "src/client/engine/failure/outage.rs",
            "src/client/engine/failure/rollbacks.rs",
            "src/client/engine/failure/slowdown.rs",
            "src/client/engine/failure/state",
            "src/client/engine/failure/young_failures.rs",
            "src/client/connect/login_pace.rs",
            "src/client/values/backoff.rs",
            "src/client/send/dialog_pool/slots/slot.rs",
            "src/client/send/dialog_pool/repair/cause.rs",
            "src/client/send/dialog_pool/state/cache.rs",
            "src/client/send/dialog_pool/state/rate_limit.rs",
            "src/client/send/dialog_pool/closing/undelivered.rs",
            "src/client/request/outcome.rs",
        ],
        except: &[],
        words: &["std::fs", "tokio", "SystemTime", "Instant::now", "clock::", "std::net", "std::process"],
        why: "decisions do no IO and read no clock",
    },
    Absence {
        below: &["src", "emulator/src", "kerberos/src"],
        except: &[
            "src/activator/platform",
            "src/client/connect/session/platform",
            "src/client/launch/stop_signal.rs",
            "kerberos/src/lib.rs",
            "kerberos/src/login.rs",
            "kerberos/src/sspi.rs",
        ],
        words: &[
            "cfg(unix",
            "(unix)",
            "cfg(windows",
            "(windows)",
            "attr(windows",
            "target_os",
            "target_family",
            "os::unix",
            "os::windows",
            "os::fd",
            "signal::unix",
            "signal::windows",
            "rustix",
            "nix::",
            "windows_sys",
            "sd_notify",
            "sysinfo",
        ],
        why: "what depends on the operating system is asked of the platform module",
    },
    Absence {
        below: &["src", "emulator/src"],
        except: &[
            "src/main.rs",
            "src/activator/platform",
            "src/client/connect/entra/variables.rs",
            "src/client/launch/variables.rs",
            "emulator/src/recording.rs",
        ],
        words: &["process::exit", "env::var", "env::vars"],
        why: "only main exits the process or reads the environment, which spawn hands on to new processes",
    },
];

#[test]
#[ignore = "slow, portable"]
fn nothing_names_what_it_must_not_know() {
    let mut faults = Vec::new();
    for absence in ABSENCES {
        let stale = absence.except.iter().filter(|place| !root().join(place).exists());
        faults.extend(stale.map(|place| format!("the exception {place} does not exist")));
        for file in absence.below.iter().flat_map(|place| rust_files(&root().join(place))) {
            faults.extend(violations(absence, &file));
        }
    }
    faults.sort();
    faults.dedup();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// The modules of the activator, each with the lower modules that it may use.
const ACTIVATOR_MODULES: &[(&str, &[&str])] = &[
    ("text", &[]),
    ("tasks", &[]),
    ("launch", &[]),
    ("platform", &["launch", "text"]),
    ("config", &["launch", "platform", "text"]),
    ("connections", &["config"]),
    ("notification", &["launch", "text"]),
    ("supervisor", &["config", "launch", "notification", "text"]),
    ("inbox", &["launch", "notification", "supervisor"]),
    ("state", &["config", "connections", "inbox", "launch", "platform", "tasks", "text"]),
    ("monitoring", &["config", "inbox", "launch", "platform", "state", "supervisor", "tasks", "text"]),
    ("feed", &["config", "connections", "launch", "platform", "monitoring", "tasks", "text"]),
    ("http_client", &["tasks", "text"]),
    (
        "http",
        &[
            "config",
            "connections",
            "feed",
            "http_client",
            "inbox",
            "launch",
            "monitoring",
            "supervisor",
            "tasks",
            "text",
        ],
    ),
    ("alerts", &["config", "http_client", "platform", "process", "monitoring", "tasks", "text"]),
    (
        "process",
        &[
            "config",
            "connections",
            "feed",
            "inbox",
            "launch",
            "platform",
            "monitoring",
            "supervisor",
            "tasks",
            "text",
        ],
    ),
    ("scaler", &["connections", "notification", "tasks", "text"]),
    (
        "pair",
        &["config", "connections", "launch", "platform", "process", "monitoring", "state", "tasks", "text"],
    ),
    (
        "notifications",
        &[
            "config",
            "connections",
            "http_client",
            "inbox",
            "launch",
            "notification",
            "monitoring",
            "state",
            "supervisor",
            "tasks",
            "text",
        ],
    ),
];

/// `daemon` puts the modules together, so it and its `test_hooks` may name all of them.
#[test]
fn the_modules_of_the_activator_use_only_those_below_them() {
    let mut faults = Vec::new();
    let mut seen = 0;
    for (module, below) in ACTIVATOR_MODULES {
        let place = root().join("src/activator").join(module);
        let place = if place.is_dir() { place } else { place.with_extension("rs") };
        for file in rust_files(&place).iter().filter(|file| !is_test(&relative(file))) {
            for (number, named) in modules_named(file, "crate::activator::") {
                seen += 1;
                if named != *module && !below.contains(&&*named) {
                    faults.push(format!("{}:{number}: {module} names {named}", relative(file)));
                }
            }
        }
    }
    assert!(seen > 100, "only {seen} paths were seen");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn every_module_of_the_activator_has_a_rule() {
    let folder = root().join("src/activator");
    for file in rust_files(&folder) {
        let first = file.strip_prefix(&folder).unwrap().iter().next().unwrap().to_str().unwrap();
        let module = first.trim_end_matches(".rs");
        let is_known = matches!(module, "mod" | "daemon" | "test_hooks")
            || ACTIVATOR_MODULES.iter().any(|(name, _)| *name == module);
        assert!(is_known || is_test(&relative(&file)), "add the module `{module}` to ACTIVATOR_MODULES");
    }
}

#[test]
fn t_sql_stands_in_statements_only() {
    let absence = Absence {
        below: &[],
        except: &["src/client/statements", "src/client/error/server_codes.rs"],
        words: &[
            "RECEIVE TOP",
            "BEGIN DIALOG CONVERSATION",
            "SEND ON CONVERSATION",
            "END CONVERSATION",
            "SELECT ",
        ],
        why: "only statements holds T-SQL",
    };
    let faults: Vec<String> =
        rust_files(&root().join("src/client")).iter().flat_map(|file| sql_literals(&absence, file)).collect();
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

#[test]
fn every_path_in_the_architecture_page_exists() {
    let page = fs::read_to_string(root().join("ARCHITECTURE.md")).expect("ARCHITECTURE.md is readable");
    let paths: Vec<&str> = page.split('`').skip(1).step_by(2).filter(|code| is_path(code)).collect();
    assert!(!paths.is_empty(), "the page names no path");
    let missing: Vec<&&str> = paths.iter().filter(|path| !root().join(path).exists()).collect();
    assert!(missing.is_empty(), "ARCHITECTURE.md names paths that do not exist: {missing:?}");
}

#[test]
fn every_source_file_says_what_it_is_for() {
    let silent: Vec<PathBuf> = ["src", "emulator/src", "kerberos/src", "tests"]
        .iter()
        .flat_map(|place| rust_files(&root().join(place)))
        .filter(|file| !fs::read_to_string(file).expect("source is readable").starts_with("//!"))
        .collect();
    assert!(silent.is_empty(), "files without an opening `//!`: {silent:?}");
}

fn is_path(code: &str) -> bool {
    let starts = ["src/", "emulator/", "sql/", "tests/", "samples/", "activator-config/", "benches/", ".ci/"];
    starts.iter().any(|start| code.starts_with(start)) && !code.contains([' ', '*', '{', '<'])
}

fn violations(absence: &Absence, file: &Path) -> Vec<String> {
    let name = relative(file);
    if absence.except.iter().any(|except| name.starts_with(except)) || is_test(&name) {
        return Vec::new();
    }
    code_lines(file)
        .chain(imports(file))
        .filter_map(|(number, line)| {
            let word = absence.words.iter().find(|word| line.contains(**word))?;
            Some(format!("{name}:{number}: names `{word}`, but {}", absence.why))
        })
        .collect()
}

fn sql_literals(absence: &Absence, file: &Path) -> Vec<String> {
    let name = relative(file);
    if absence.except.iter().any(|except| name.starts_with(except)) || is_test(&name) {
        return Vec::new();
    }
    code_lines(file)
        .filter(|(_, line)| line.contains('"') && absence.words.iter().any(|word| line.contains(word)))
        .map(|(number, _)| format!("{name}:{number}: holds T-SQL, but {}", absence.why))
        .collect()
}

/// Unit tests may name anything.
fn is_test(name: &str) -> bool {
    name.ends_with("tests.rs")
        || name.contains("/tests/")
        || name.contains("/testing")
        || name.contains("/conformance/")
}

fn rust_files(place: &Path) -> Vec<PathBuf> {
    files_ending_in(place, "rs")
}

fn files_ending_in(place: &Path, extension: &str) -> Vec<PathBuf> {
    if place.is_file() {
        return vec![place.to_owned()];
    }
    let entries = fs::read_dir(place).unwrap_or_else(|error| panic!("{}: {error}", place.display()));
    let mut files: Vec<PathBuf> = entries
        .map(|entry| entry.expect("folder is readable").path())
        .flat_map(|path| if path.is_dir() { files_ending_in(&path, extension) } else { vec![path] })
        .filter(|path| path.extension().is_some_and(|it| it == extension))
        .collect();
    files.sort();
    files
}

fn relative(file: &Path) -> String {
    file.strip_prefix(root()).expect("file lies in the project").to_string_lossy().into_owned()
}

fn root() -> &'static Path {
    Path::new(env!("CARGO_MANIFEST_DIR"))
}
