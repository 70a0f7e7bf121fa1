//! The metrics that running roles serve.

use symphony_test_support::{CALM_ELECTIONS, until};
use symphony_tests::{
    nodes::NodeCluster,
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(target_os = "macos", ignore = "needs `symphony exec`")]
async fn the_program_serves_the_help_lines_of_every_crate() {
    let folder = tempfile::tempdir().unwrap();
    let visitor = Visitor::new();
    let dev = Symphony::start(
        PROGRAM,
        folder.path(),
        "dev",
        ["dev", "--set=shop.products=5"].iter().chain(&CALM_ELECTIONS),
        &[],
    );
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
        for name in page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()) {
            assert!(page.contains(&format!("# HELP {name} ")), "{name} has no help");
        }
    }
}
