//! Every metric has a `# HELP` line, and a row in docs/metrics.md.

use std::{collections::BTreeSet, fs, path::Path};

use symphony_tests::{
    nodes::NodeCluster,
    sources::rust_below,
    symphony::{Symphony, Visitor, until},
};

use crate::PROGRAM;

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

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(target_os = "macos", ignore = "needs `symphony exec`")]
async fn the_program_serves_the_help_lines_of_every_crate() {
    let (folder, visitor) = (tempfile::tempdir().unwrap(), Visitor::new());
    let dev = Symphony::start(PROGRAM, folder.path(), "dev", ["dev", "--set", "shop.products=5"], &[]);
    let table = until("the addresses", async || dev.table()).await;
    let of_dev = reqwest::Url::parse(&table["start"]).unwrap().join("/metrics").unwrap().to_string();
    let mut exec = NodeCluster::new(PROGRAM).with_command(&["exec", "--", "true"]);
    exec.start(1);
    for (url, name) in [
        (&of_dev, "symphony_items"),
        (&of_dev, "symphony_scraper_pages_total"),
        (&format!("{}/metrics", exec.url(1)), "symphony_program_running"),
    ] {
        let has_it = |page: &String| page.contains(&format!("# TYPE {name} "));
        let page = until(name, async || visitor.try_get(url).await?.text().await.ok().filter(has_it)).await;
        for (name, _) in after(&page, "# TYPE ") {
            assert!(page.contains(&format!("# HELP {name} ")), "{name} has no help");
        }
    }
}

fn assert_same(recorded: &Metrics, listed: &Metrics) {
    assert!(!recorded.is_empty());
    let (missing, surplus): (Vec<_>, Vec<_>) =
        (recorded.difference(listed).collect(), listed.difference(recorded).collect());
    assert!(missing.is_empty() && surplus.is_empty(), "missing: {missing:?}; not in the source: {surplus:?}");
}

/// Returns the metrics that the source gives to a recorder, or writes by itself.
fn recorded(source: &str) -> Metrics {
    // The name of this metric is a constant.
    let source = source.replace("(RECORD_UNSAVED", "(\"symphony_record_unsaved\"");
    let in_macros = [" ", "(", "::"].into_iter().flat_map(|before| in_macros(&source, before));
    in_macros.chain(after(&source, "# TYPE ")).collect()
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
