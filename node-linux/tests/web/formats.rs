//! Requests of a later manager.

use reqwest::{Response, multipart::Form};
use serde_json::json;
use sha2::{Digest as _, Sha256};
use symphony_adapters::http::Problem;
use symphony_model::records::Outcome;

use crate::{Node, item};

async fn post_file(leader: &Node, format: &str) -> Response {
    let form = Form::new().text("owner", "somebody").text("path", "/a").text("modified_at_ms", "1");
    let form = form.text("sha256", hex::encode(Sha256::digest("x"))).text("file", "x");
    leader.post("/v1/files").header("symphony-format", format).multipart(form).send().await.unwrap()
}

#[tokio::test]
async fn unknown_fields_are_accepted_and_change_no_hash() {
    let leader = Node::start_leader(1).await;
    let mut body = json!({"items": [item(1)], "batch": 7});
    body["items"][0]["priority"] = json!(1);
    body["items"][0]["item"]["colour"] = json!({"name": "red"});
    assert_eq!(leader.post("/v1/items").json(&body).send().await.unwrap().status(), 200);
    assert_eq!(leader.store(1, &[item(1)]).await.unwrap(), [Outcome::Duplicate]);
}

#[tokio::test]
async fn a_sender_that_names_its_format_may_add_parts_to_a_file() {
    let leader = Node::start_leader(1).await;
    assert_eq!(post_file(&leader, "1").await.status(), 201);
}

#[tokio::test]
async fn a_later_request_is_refused_as_later_and_nothing_is_stored() {
    let leader = Node::start_leader(1).await;
    let items = async |body| leader.post("/v1/items").header("symphony-format", 2).json(&body).send().await.unwrap();
    for response in [items(json!({"items": [item(1)]})).await, items(json!(5)).await, post_file(&leader, "2").await] {
        let problem: Problem = response.json().await.unwrap();
        assert_eq!((problem.status, problem.kind.as_str()), (400, "urn:symphony:problem:later-format"));
        assert_eq!(problem.extensions["format_max"], 1);
    }
    assert_eq!(leader.store(1, &[item(1)]).await.unwrap(), [Outcome::Stored]);
    assert_eq!(leader.store_file(1, "/a", b"x").await.unwrap(), Outcome::Stored);
}

#[tokio::test]
async fn a_format_that_is_no_number_is_malformed_and_not_later() {
    let leader = Node::start_leader(1).await;
    for format in ["0", "-1", "two", ""] {
        let problem: Problem = post_file(&leader, format).await.json().await.unwrap();
        assert_eq!((problem.status, problem.kind.as_str()), (400, "about:blank"), "{format:?}");
    }
}
