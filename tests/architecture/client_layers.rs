//! Imports run one way in the client, and only its top layers name `Broker`.

use std::fs;

use super::source::{code_lines, modules_named};
use super::{is_test, relative, root, rust_files};

/// From the bottom up. A module may name those of its own layer and of the layers below.
const LAYERS: &[&[&str]] = &[
    &["runtime"],
    &["values", "error"],
    &["telemetry", "report"],
    &["statements"],
    &["connect"],
    &["conversation"],
    &["inspect"],
    &["setup"],
    &["receive"],
    &["send"],
    &["engine"],
    &["work"],
    &["request"],
    &["limits"],
    &["broker", "on_demand"],
    &["launch"],
];

fn layer_of(module: &str) -> Option<usize> {
    LAYERS.iter().position(|layer| layer.contains(&module))
}

fn may_name(module: &str, named: &str) -> bool {
    match module {
        "statements" => matches!(named, "statements" | "values" | "error"),
        // A name that is in no layer is a re-export, which would hide where it comes from.
        _ => layer_of(named).is_some_and(|named| Some(named) <= layer_of(module)),
    }
}

#[test]
fn the_modules_of_the_client_name_only_those_below_them() {
    let (mut faults, mut seen) = (Vec::new(), 0);
    for entry in fs::read_dir(root().join("src/client")).unwrap() {
        let place = entry.unwrap().path();
        let module = place.file_stem().unwrap().to_str().unwrap();
        if module == "mod" {
            continue;
        }
        if layer_of(module).is_none() {
            faults.push(format!("{module} is in no layer"));
            continue;
        }
        for file in rust_files(&place).iter().filter(|file| !is_test(&relative(file))) {
            let mut fault = |number, named: &str| {
                faults.push(format!("{}:{number}: {module} names {named}", relative(file)));
            };
            for (number, named) in modules_named(file, "crate::client::") {
                seen += 1;
                if !may_name(module, &named) {
                    fault(number, &named);
                }
            }
            for (number, named) in
                modules_named(file, "crate::").iter().filter(|(_, named)| named != "client")
            {
                fault(*number, named);
            }
            if module != "broker" {
                let blocks =
                    code_lines(file).filter(|(_, line)| line.trim_start().starts_with("impl Broker "));
                blocks.for_each(|(number, _)| fault(number, "`impl Broker`"));
            }
        }
    }
    assert!(seen > 300, "only {seen} paths were seen");
    assert!(faults.is_empty(), "{}", faults.join("\n"));
}

/// Tokio picks at random among the ready branches of any other `select!`, so a seed would not replay its run.
#[test]
fn every_select_of_the_client_is_biased() {
    let mut seen = 0;
    for file in rust_files(&root().join("src/client")).iter().filter(|file| !is_test(&relative(file))) {
        let lines: Vec<_> = code_lines(file).filter(|(_, line)| !line.trim().is_empty()).collect();
        for pair in lines.windows(2).filter(|pair| pair[0].1.contains("select!")) {
            seen += 1;
            assert_eq!(pair[1].1.trim(), "biased;", "{}:{}", relative(file), pair[0].0);
        }
    }
    assert!(seen > 10, "only {seen} were seen");
}
