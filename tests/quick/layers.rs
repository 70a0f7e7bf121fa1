//! The dependencies between our crates, as ARCHITECTURE.md draws them.

use std::{fs, path::Path};

use toml::Table;

/// The folder of each crate, and the crates that it may use.
const LAYERS: [(&str, &str); 24] = [
    ("core", ""),
    ("model", ""),
    ("node-linux/readers/extract", "model"),
    ("node-linux/readers/feed", "model extract"),
    ("adapters", "raft model"),
    ("adapters/client", "model adapters"),
    ("adapters/store", "raft model adapters"),
    ("node-linux/shared/config", "raft model extract adapters"),
    ("node-linux/shared/service", "raft model adapters client config"),
    ("node-linux/roles/cluster", "raft model adapters client config service"),
    ("node-linux/shared/notify", "model adapters client store config service"),
    ("node-linux/shared/faults", "model adapters store notify"),
    ("node-linux/shared/routes", "model adapters client store config service notify faults"),
    ("node-linux/roles/web", "raft model adapters client store config service cluster feed notify faults routes"),
    ("node-linux/roles/manager", "model adapters client store config service notify faults routes"),
    ("node-linux/roles/scraper", "model extract adapters client config service"),
    ("node-linux/shop", "adapters config service"),
    ("node-linux/prices/model", "model"),
    ("node-linux/prices/extract", "model extract"),
    ("node-linux/prices/feed", "model extract feed"),
    ("node-linux/prices/store", "model adapters store prices-model"),
    ("node-linux/prices/scraper", "model extract adapters config scraper prices-model prices-extract"),
    (
        "node-linux/prices/web",
        "model feed adapters store config service notify routes web prices-model prices-feed prices-store",
    ),
    (
        "node-linux",
        "raft model extract feed adapters client store config service cluster notify faults routes web manager scraper shop \
         prices-model prices-feed prices-scraper prices-web",
    ),
];

fn manifest(folder: &str) -> Table {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(folder).join("Cargo.toml");
    fs::read_to_string(path).unwrap().parse().unwrap()
}

#[test]
fn no_crate_depends_on_one_above_or_beside_it() {
    for (folder, allowed) in LAYERS {
        let manifest = manifest(folder);
        for name in manifest["dependencies"].as_table().unwrap().keys().filter(|name| name.starts_with("symphony")) {
            let is_allowed = allowed.split(' ').any(|part| *name == format!("symphony-{part}"));
            assert!(is_allowed, "{folder} depends on {name}");
        }
    }
}

/// This covers the tests of each crate too, so the pipeline is built and tested without the tracker.
#[test]
fn only_the_program_depends_on_the_price_tracker() {
    let is_pipeline = |folder: &&str| *folder != "node-linux" && !folder.starts_with("node-linux/prices/");
    for folder in LAYERS.map(|(folder, _)| folder).into_iter().filter(is_pipeline) {
        assert!(!manifest(folder).to_string().contains("symphony-prices"), "{folder} depends on the price tracker");
    }
}

#[test]
fn every_crate_of_the_program_has_a_layer() {
    let workspace = manifest(".");
    let members = workspace["workspace"]["members"].as_array().unwrap().iter().map(|member| member.as_str().unwrap());
    for member in members.filter(|member| !member.starts_with("tests")) {
        assert!(LAYERS.iter().any(|(folder, _)| *folder == member), "{member}");
    }
}

#[test]
fn every_test_that_cargo_test_leaves_out_is_a_timed_test_and_is_linted() {
    let settings = Path::new(env!("CARGO_MANIFEST_DIR")).join("../.cargo/config.toml");
    let settings: Table = fs::read_to_string(settings).unwrap().parse().unwrap();
    let alias = settings["alias"]["timed-tests"].as_array().unwrap();
    let mut left_out = 0;
    for member in manifest(".")["workspace"]["members"].as_array().unwrap() {
        let manifest = manifest(member.as_str().unwrap());
        let tests = manifest.get("test").and_then(|tests| tests.as_array()).into_iter().flatten();
        for test in tests.filter(|test| test.get("test") == Some(&false.into())) {
            for (flag, name) in [("package", &manifest["package"]["name"]), ("test", &test["name"])] {
                let flag = format!("--{flag}={}", name.as_str().unwrap());
                assert!(alias.contains(&flag.as_str().into()), "add {flag} to `timed-tests` in .cargo/config.toml");
            }
            assert_eq!(test.get("bench"), Some(&true.into()), "{member}: {test}");
            left_out += 1;
        }
    }
    assert!(left_out > 0);
}
