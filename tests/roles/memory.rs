//! Large requests fit into the memory that the deployments give a role. `serve` stands for a web node: it takes more,
//! because SQLite works in its process.

use std::fs;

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

struct Serve {
    process: Symphony,
    url: String,
    _folder: TempDir,
}

impl Serve {
    /// Returns when it has stored a small item, so that the code for storing is resident.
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
}

#[tokio::test]
async fn a_body_is_in_memory_once() {
    let serve = Serve::start().await;
    let before = serve.peak_mib();

    // Nothing parses or stores an item that is too large.
    let status = serve.post(1, &json!({"text": "a".repeat(4 * TEXT_SIZE)})).await;
    assert_eq!(status, Some(StatusCode::UNPROCESSABLE_ENTITY));
    let taken = serve.peak_mib() - before;
    assert!(taken < 16 + 8, "{taken} MiB");
}

#[tokio::test]
async fn an_item_with_the_longest_text_takes_at_most_64_mib() {
    let serve = Serve::start().await;
    let before = serve.peak_mib();

    for word in ["old ", "new "] {
        let status = serve.post(1, &json!({"text": word.repeat(TEXT_SIZE / word.len())})).await;
        assert_eq!(status, Some(StatusCode::OK));
    }
    let taken = serve.peak_mib() - before;
    assert!(taken <= 64, "{taken} MiB");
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
