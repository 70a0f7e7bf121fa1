//! The mails about a file that comes again and again with the same fault.

use std::time::Duration;

use serde_json::json;
use sha2::{Digest as _, Sha256};
use symphony_test_support::until;

use crate::{Node, browser, signed};

const GOOD_ROWS: &str = "A1;Cup;4,50 €\nA2;Bowl;7,50 €\nA3;Plate;9,50 €\n";

async fn leader_with_feed() -> Node {
    let leader = Node::start_leader(1).await;
    let add_feed = signed(browser().put(format!("{}/v1/feeds/acme", leader.url))).json(&json!({"path": "*.csv"}));
    assert_eq!(add_feed.send().await.unwrap().status(), 201);
    leader
}

/// Delivers a file as a manager does, and returns the subjects of the mails about it.
async fn mails_after(leader: &Node, content: &str) -> Vec<String> {
    let database = &leader.database;
    leader.store_file(1, "/a.csv", content.as_bytes()).await.unwrap();
    let sha256 = hex::encode(Sha256::digest(content));
    until("the list is read", async || {
        let is_found = !database.received_lists_of_file(&sha256).await.unwrap().is_empty();
        is_found && database.next_received_list().await.unwrap().is_none()
    })
    .await;

    let token = database.leader().await.unwrap().unwrap().token;
    let mails = database.claim_mails(&token, 100, Duration::from_secs(3600)).await.unwrap();
    mails.into_iter().map(|claimed| claimed.mail.subject).filter(|subject| subject.starts_with("a.csv")).collect()
}

#[tokio::test]
async fn only_a_new_bad_row_is_mailed() {
    let leader = leader_with_feed().await;
    for (rows, count) in
        [("B1;Jug;soon\n", 1), ("A4;Pot;3,50 €\nB1;Jug;soon\n", 0), ("A4;Pot;3,50 €\nB1;Jug;soon\nB2;Pan;later\n", 1)]
    {
        let mails = mails_after(&leader, &format!("sku;name;price\n{GOOD_ROWS}{rows}")).await;
        assert_eq!(mails.len(), count, "{rows}: {mails:?}");
    }
}

#[tokio::test]
async fn a_file_that_is_refused_again_is_mailed_once() {
    let leader = leader_with_feed().await;
    assert_eq!(mails_after(&leader, "%PDF-1.7\nMonday").await.len(), 1);
    assert_eq!(mails_after(&leader, "%PDF-1.7\nTuesday").await, [""; 0]);
}
