//! Large requests fit into the memory that the deployments give a role. `serve` stands for a web node: it takes more,
//! because SQLite works in its process.

use std::{fs, time::Duration};

use reqwest::StatusCode;
use serde_json::{Value, json};
use symphony_test_support::{free_port, until};
use symphony_tests::{
    servers::process::status_figure,
    symphony::{Symphony, TOKEN, Visitor},
};
use tempfile::TempDir;

use crate::PROGRAM;

/// With its record, a text of this size is just below the limit of an item.
const TEXT_SIZE: usize = 4_190_000;

/// A list of this length has nearly the most values of an item.
const LIST_LEN: usize = 499_000;

/// The heaviest item takes 33 MiB once it is parsed. A change needs the item, and its old and new values. The rest is for
/// their JSON.
const THREE_TREES_MIB: u64 = 3 * 33 + 21;

struct Serve {
    process: Symphony,
    url: String,
    _folder: TempDir,
}

impl Serve {
    /// Returns when it has stored a small item.
    async fn start() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let address = format!("127.0.0.1:{}", free_port());
        let arguments = ["serve", "--listen", &address, "--set=manager.listen=127.0.0.1:0"];
        let token = [("SYMPHONY_API__TOKEN", TOKEN.to_owned())];
        let process = Symphony::start(PROGRAM, folder.path(), "serve", arguments, &token);
        let serve = Self { process, url: format!("http://{address}/v1/items"), _folder: folder };
        until("the first item", async || serve.post(1, &json!({})).await.filter(StatusCode::is_success)).await;
        serve
    }

    /// Sends `count` items with the same fields.
    async fn post(&self, count: usize, fields: &Value) -> Option<StatusCode> {
        let item = |number| format!(r#"{{"id": "{number}", "site": "own", "fields": {fields}}}"#);
        let body = format!(r#"{{"items": [{}]}}"#, Vec::from_iter((0..count).map(item)).join(","));
        let request = Visitor::new().client().post(&self.url).bearer_auth(TOKEN);
        let response = request.header("content-type", "application/json").body(body).send().await;
        Some(response.ok()?.status())
    }

    fn peak_mib(&self) -> u64 {
        status_figure(self.process.id(), "VmHWM").unwrap() / 1024
    }

    /// Returns the peak without the program's code, which becomes resident whenever a task first needs it.
    fn data_peak_mib(&self) -> u64 {
        self.peak_mib() - status_figure(self.process.id(), "RssFile").unwrap() / 1024
    }
}

/// Returns the memory that an item takes at most while it is new, changed, and sent again.
async fn mib_for_versions(fields: impl Fn(u32) -> Value) -> u64 {
    let serve = Serve::start().await;
    let before = until("the end of the first tasks, which take 8 MiB", async || {
        let earlier = serve.peak_mib();
        tokio::time::sleep(Duration::from_secs(2)).await;
        (serve.peak_mib() == earlier).then(|| serve.data_peak_mib())
    })
    .await;

    for version in [1, 2, 2] {
        assert_eq!(serve.post(1, &fields(version)).await, Some(StatusCode::OK));
    }
    serve.data_peak_mib().saturating_sub(before)
}

#[tokio::test]
async fn a_body_is_in_memory_once() {
    let serve = Serve::start().await;
    let data_mib = || status_figure(serve.process.id(), "RssAnon").unwrap() / 1024;
    let before = data_mib();

    // Nothing parses or stores an item that is too large.
    let status = serve.post(1, &json!({"text": "a".repeat(4 * TEXT_SIZE)})).await;
    assert_eq!(status, Some(StatusCode::UNPROCESSABLE_ENTITY));

    // The body is freed by now. What the first tasks have taken meanwhile stays.
    let taken = serve.peak_mib().saturating_sub(status_figure(serve.process.id(), "VmRSS").unwrap() / 1024);
    assert!(taken < 16 + 8, "{taken} MiB");
    let kept = data_mib().saturating_sub(before);
    assert!(kept < 16, "{kept} MiB");
}

#[tokio::test]
async fn an_item_with_the_longest_text_takes_at_most_64_mib() {
    let taken = mib_for_versions(|version| json!({"text": format!("v{version:02} ").repeat(TEXT_SIZE / 4)})).await;
    assert!(taken <= 64, "{taken} MiB");
}

#[tokio::test]
async fn an_item_with_the_most_numbers_takes_at_most_64_mib() {
    let taken = mib_for_versions(|version| json!({"rows": vec![1_000_000 + version; LIST_LEN]})).await;
    assert!(taken <= 64, "{taken} MiB");
}

#[tokio::test]
async fn an_item_with_the_most_fields_takes_at_most_64_mib() {
    let fields = |version| (0..50_000).map(|number| (format!("f{number:05}"), format!("{version:070}"))).collect();
    let taken = mib_for_versions(fields).await;
    assert!(taken <= 64, "{taken} MiB");
}

#[tokio::test]
async fn an_item_with_the_most_texts_is_parsed_at_most_three_times_at_once() {
    let taken = mib_for_versions(|version| json!({"rows": vec![format!("{version:05}"); LIST_LEN]})).await;
    assert!(taken <= THREE_TREES_MIB, "{taken} MiB");
}

#[tokio::test]
async fn an_item_with_the_most_objects_is_parsed_at_most_three_times_at_once() {
    let taken = mib_for_versions(|version| json!({"rows": vec![json!({"t": version}); 49_000]})).await;
    assert!(taken <= THREE_TREES_MIB, "{taken} MiB");
}

#[tokio::test]
async fn items_with_the_most_values_fit_into_a_web_node() {
    let manifest = fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/kubernetes/web.yaml")).unwrap();
    let (_, limit) = manifest.split_once("limits: { memory: ").unwrap();
    let limit_mib: u64 = limit.split_once("Mi").unwrap().0.parse().unwrap();

    let serve = Serve::start().await;
    for version in 0..2 {
        let status = serve.post(4, &json!({"rows": vec![json!({"t": version}); 49_000]})).await;
        assert_eq!(status, Some(StatusCode::OK));
    }
    assert!(serve.peak_mib() < limit_mib, "{} MiB", serve.peak_mib());
}
