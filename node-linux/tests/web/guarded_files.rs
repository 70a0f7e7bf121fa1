//! The files of a feed with a secret, which a supplier's answer may repeat. No manager runs here, so no link is fetched.

use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};
use symphony_test_support::until;

use crate::{Node, browser, signed};

/// A list without a readable row. Its refusal quotes the key.
const ANSWER: &str = "sku;name;price\nA1;Cup;hush 1 or 2\n";

async fn leader_with(feed: &Value, path: &str) -> Node {
    let leader = Node::start_leader(1).await;
    let add_feed = signed(browser().put(format!("{}/v1/feeds/acme", leader.url))).json(feed);
    assert_eq!(add_feed.send().await.unwrap().status(), 201);
    leader.store_file(1, path, ANSWER.as_bytes()).await.unwrap();
    leader
}

/// Returns the statuses of the download, of the pages' download and of the page with the rows.
async fn statuses(node: &Node, has_token: bool) -> Vec<u16> {
    let hash = hex::encode(Sha256::digest(ANSWER));
    let mut statuses = Vec::new();
    for path in [format!("v1/files/{hash}/content"), format!("app/files/{hash}"), format!("app/files/{hash}/rows")] {
        let request = browser().get(format!("{}/{path}", node.url));
        let request = if has_token { signed(request) } else { request };
        statuses.push(request.send().await.unwrap().status().as_u16());
    }
    statuses
}

#[tokio::test]
async fn only_a_file_that_may_repeat_a_secret_needs_the_token() {
    let url = "https://acme.example/list";
    let with_key = json!({"url": format!("{url}?key=hush")});
    for (feed, path, is_guarded) in [
        (with_key.clone(), "url:acme/list", true),
        (json!({"url": url, "user": "hush"}), "url:acme/list", true),
        (json!({"url": url, "headers": {"X-Key": "hush"}}), "url:acme/list", true),
        (json!({"url": url}), "url:acme/list", false),
        (json!({"url": url}), "url:removed/list", true),
        (json!({"upload": true}), "url:acme/list", true),
        (with_key.clone(), "upload:acme/list", true),
        (with_key.clone(), "upload:/list", true),
        (with_key.clone(), "upload:/other", false),
        (with_key, "/list", false),
    ] {
        let leader = leader_with(&feed, path).await;
        let expected = if is_guarded { [401, 303, 303] } else { [200; 3] };
        assert_eq!(statuses(&leader, false).await, expected, "{feed} {path}");
        assert_eq!(statuses(&leader, true).await, [200; 3], "{feed} {path}");
    }
}

#[tokio::test]
async fn removing_a_feed_opens_neither_its_files_nor_its_findings() {
    let leader = leader_with(&json!({"url": "https://acme.example/list?key=hush"}), "url:acme/list").await;
    until("the refusal", async || leader.private_json("/v1/held-lists").await != json!([])).await;
    let remove = signed(browser().delete(format!("{}/v1/feeds/acme", leader.url)));
    assert_eq!(remove.send().await.unwrap().status(), 200);

    assert_eq!(statuses(&leader, false).await[0], 401);
    assert!(!leader.html("/v1/export/sites.csv").await.contains("hush"));
}

#[tokio::test]
async fn a_content_is_guarded_under_all_its_paths() {
    let leader = leader_with(&json!({"url": "https://acme.example/list?key=hush"}), "/copy.csv").await;
    leader.store_file(1, "url:acme/list", ANSWER.as_bytes()).await.unwrap();
    assert_eq!(statuses(&leader, false).await[0], 401);
}

#[tokio::test]
async fn only_the_owner_sees_a_reason_that_quotes_a_guarded_file() {
    for (url, is_open) in [("https://acme.example/list?key=hush", false), ("https://acme.example/list", true)] {
        let leader = leader_with(&json!({"url": url}), "url:acme/list").await;
        until("the refusal", async || leader.private_json("/v1/held-lists").await != json!([])).await;

        for path in ["/v1/status", "/v1/feeds", "/v1/feeds/acme", "/v1/export/sites.csv"] {
            let response = signed(browser().get(format!("{}{path}", leader.url))).send().await.unwrap();
            assert!(response.text().await.unwrap().contains("hush"), "{url} {path}");
        }
        for path in ["/v1/status", "/app/sites", "/v1/feeds", "/v1/feeds/acme", "/v1/export/sites.csv"] {
            assert_eq!(leader.html(path).await.contains("hush"), is_open, "{url} {path}");
        }
    }
}
