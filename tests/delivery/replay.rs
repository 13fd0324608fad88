//! Records the runs on virtual time for `.ci/replay`, and tests that script.

use std::path::Path;

use tracing::subscriber::NoSubscriber;

use crate::support::Log;
use crate::support::recording::Recording;

/// Plays a seed. If `SSBROKER_SIM_RECORD` names a folder, the run is recorded there under the name of its test.
pub(super) async fn recorded<T>(seed: u64, run: impl Future<Output = T>) -> T {
    let Some(folder) = std::env::var_os("SSBROKER_SIM_RECORD") else { return run.await };
    let test = std::thread::current().name().unwrap().replace("::", ".");
    let _recording = Recording::start(Path::new(&folder).join(test).join(format!("seed-{seed:07}")));

    // Some simulations have a log already, and read it.
    let has_log = tracing::dispatcher::get_default(|log| !log.is::<NoSubscriber>());
    let _log = (!has_log).then(|| Log::without_driver(false));
    with_metrics(run).await
}

#[cfg(not(feature = "metrics"))]
async fn with_metrics<T>(run: impl Future<Output = T>) -> T {
    run.await
}

/// Adds the final value of each metric to the recording.
#[cfg(feature = "metrics")]
async fn with_metrics<T>(run: impl Future<Output = T>) -> T {
    use metrics_util::debugging::{DebugValue, DebuggingRecorder};

    let recorder = DebuggingRecorder::new();
    let _installed = metrics::set_default_local_recorder(&recorder);
    let outcome = run.await;

    let mut counters = std::collections::BTreeSet::new();
    for (key, _, _, value) in recorder.snapshotter().snapshot().into_vec() {
        let value = match value {
            DebugValue::Counter(count) => count.to_string(),
            DebugValue::Gauge(value) => value.to_string(),
            DebugValue::Histogram(values) => format!("{} values", values.len()),
        };
        counters.insert(format!("counter: {} is {value}", key.key()));
    }
    for counter in counters {
        crate::support::recording::note(counter);
    }
    outcome
}

#[test]
#[cfg(all(unix, feature = "metrics"))]
#[ignore = "slow"]
fn two_processes_record_the_same_and_the_script_names_a_difference() {
    use std::fs;

    const TEST: &str = "delivery::jobs::jobs_take_effect_once_and_wait_for_no_other_job";
    crate::support::set_deadline();
    let folder = tempfile::tempdir().unwrap();
    let replay = |arguments: &[&str]| {
        let mut script = std::process::Command::new(Path::new(env!("CARGO_MANIFEST_DIR")).join(".ci/replay"));
        script.env("SSBROKER_TEST_PROGRAM", std::env::current_exe().unwrap());
        let output = script.args(arguments).current_dir(&folder).output().unwrap();
        (
            output.status.success(),
            String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned(),
        )
    };
    let compare = || replay(&["--compare", "before", "after"]);

    for side in ["before", "after"] {
        let (has_passed, said) = replay(&["--record", side, TEST]);
        assert!(has_passed, "{said}");
    }
    assert_eq!(compare(), (true, "no difference in 1 runs\n".to_owned()));

    let file = folder.path().join("after").join(TEST.replace("::", ".")).join("seed-0000000");
    let recording = fs::read_to_string(&file).unwrap();
    for kind in [" transfer: ", " log: ", " counter: "] {
        let line = recording.lines().find(|line| line.contains(kind)).expect(kind);
        fs::write(&file, recording.replacen(line, "something else", 1)).unwrap();
        let (is_same, said) = compare();
        assert!(!is_same && said.contains(line) && said.contains("something else"), "{said}");
    }

    fs::remove_file(&file).unwrap();
    assert!(!compare().0, "a run is missing");
    assert!(!replay(&["--record", "empty", "no such test"]).0, "nothing was recorded");
}
