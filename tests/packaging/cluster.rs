//! The Kubernetes manifests and the release that builds their image. `packaging/test/kubernetes` checks the
//! manifests against a real API server.

use super::read;

const MANIFESTS: [&str; 3] = ["packaging/kubernetes.yaml", "packaging/keda.yaml", "packaging/keda-job.yaml"];

/// The values of a key in a YAML file, at any depth.
fn values(file: &str, key: &str) -> Vec<String> {
    let text = read(file);
    let lines = text.lines().map(|line| line.trim_start_matches([' ', '-']));
    lines.filter_map(|line| line.strip_prefix(key)?.strip_prefix(": ")).map(str::to_owned).collect()
}

#[test]
fn the_manifests_name_the_image_that_a_release_of_this_version_builds() {
    let workflow = ".github/workflows/release.yml";
    let released = format!("{}:{}", values(workflow, "IMAGE").concat(), env!("CARGO_PKG_VERSION"));
    let mut ours = MANIFESTS.map(|file| values(file, "image")).concat();
    ours.retain(|image| !image.contains("-handler:"));
    assert_eq!(ours, [released.as_str(); 2]);
    assert!(read("packaging/Containerfile").contains(&format!("-t {released} ")));
    let workflow = read(workflow);
    assert!(workflow.contains("/$IMAGE:${GITHUB_REF_NAME#v}"), "the tag is not the version");
    assert!(workflow.contains(r#"--tag "$NAME" "$NAME-amd64" "$NAME-arm64""#), "an architecture is missing");
}

#[test]
fn the_manifests_name_no_namespace() {
    for file in MANIFESTS {
        assert_eq!(values(file, "namespace"), [""; 0], "{file}");
    }
    let addresses = MANIFESTS.map(|file| values(file, "scalerAddress")).concat();
    assert_eq!(addresses, ["ssbroker-scaler.${NAMESPACE}.svc:9466"; 2]);
}

#[test]
fn every_pod_has_the_settings_that_the_restricted_level_requires() {
    for file in MANIFESTS {
        let containers = values(file, "image").len();
        for (key, value) in [
            ("runAsNonRoot", "true"),
            ("type", "RuntimeDefault"),
            ("allowPrivilegeEscalation", "false"),
            ("drop", "[ALL]"),
        ] {
            let count = values(file, key).iter().filter(|found| *found == value).count();
            assert_eq!(count, containers, "{key}: {value} in {file}");
        }
    }
}
