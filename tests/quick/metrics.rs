//! Every metric has a `# HELP` line, and a row in docs/metrics.md.

use std::{collections::BTreeSet, fs, path::Path};

use symphony_tests::sources::rust_below;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");

/// Names and types.
type Metrics = BTreeSet<(String, String)>;

#[test]
fn every_metric_in_the_source_has_a_help_line() {
    let source = source();
    let mut described = in_macros(&source, " describe_");
    described.extend(after(&source, "# TYPE ").filter(|(name, _)| source.contains(&format!("# HELP {name} "))));
    assert_same(&recorded(&source), &described);
}

#[test]
fn every_metric_in_the_source_has_a_row_in_the_manual() {
    let page = fs::read_to_string(Path::new(ROOT).join("docs/metrics.md")).unwrap();
    assert_same(&recorded(&source()), &after(&page, "\n| `").collect());
}

fn assert_same(recorded: &Metrics, listed: &Metrics) {
    assert!(!recorded.is_empty());
    let (missing, surplus): (Vec<_>, Vec<_>) =
        (recorded.difference(listed).collect(), listed.difference(recorded).collect());
    assert!(missing.is_empty() && surplus.is_empty(), "missing: {missing:?}; not in the source: {surplus:?}");
}

/// Returns the metrics that the source gives to a recorder, or writes by itself.
fn recorded(source: &str) -> Metrics {
    let in_macros = [" ", "(", "::"].into_iter().flat_map(|before| in_macros(source, before));
    in_macros.chain(after(source, "# TYPE ")).collect()
}

/// Returns the metrics in the macros `counter!`, `gauge!` and `histogram!` that directly follow `before`.
fn in_macros(source: &str, before: &str) -> Metrics {
    let mut metrics = Metrics::new();
    for kind in ["counter", "gauge", "histogram"] {
        for arguments in source.split(&format!("{before}{kind}!(")).skip(1) {
            let literal = arguments.trim_start().strip_prefix('"').and_then(|rest| rest.split('"').next());
            let name = literal.unwrap_or_else(|| panic!("the name of a metric is no literal: {arguments:.60}"));
            metrics.extend(name.starts_with("symphony_").then(|| (name.to_owned(), kind.to_owned())));
        }
    }
    metrics
}

/// Returns the metrics whose name and type are the two words after `marker`.
fn after(text: &str, marker: &str) -> impl Iterator<Item = (String, String)> {
    text.split(marker).skip(1).filter(|rest| rest.starts_with("symphony_")).map(|rest| {
        let mut words = rest.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
        (words.next().unwrap().to_owned(), words.next().unwrap().to_owned())
    })
}

/// Returns the Rust source of all crates that may record metrics.
fn source() -> String {
    rust_below(&["adapters", "node-linux"], "tests")
}
