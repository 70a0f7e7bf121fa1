//! Exports, by their routes and by `symphony export`. tests/browser reads workbooks with an independent reader.

use std::{collections::BTreeMap, fs, path::Path, process::Output};

use serde_json::{Value, json};
use symphony_test_support::until;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpListener,
    process::Command,
};

use crate::{
    Node, browser, item,
    offers::offer,
    own_items::{entry, post},
    signed,
};

async fn table(node: &Node, path: &str) -> Vec<BTreeMap<String, String>> {
    csv::Reader::from_reader(node.html(path).await.as_bytes()).deserialize().map(Result::unwrap).collect()
}

async fn export(folder: &Path, url: &str, arguments: &[&str]) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_symphony"));
    command.current_dir(folder).args(["export", "--url", url]).args(arguments).output().await.unwrap()
}

#[tokio::test]
async fn an_export_has_all_pages_of_its_list_in_their_order() {
    let leader = Node::start_leader(1).await;
    leader.store(1, &(0..450).map(item).collect::<Vec<_>>()).await.unwrap();
    let rows = table(&leader, "/app/export/items.csv?search=tea&sort=price_desc&site=").await;
    let expected: Vec<_> = (0..225).rev().map(|half| format!("{}.50", 2 * half)).collect();
    assert_eq!(rows.iter().map(|row| row["price"].clone()).collect::<Vec<_>>(), expected);
    let lines = leader.html("/v1/export/changes.jsonl?kind=new").await;
    let ids: Vec<_> = lines.lines().map(|line| serde_json::from_str::<Value>(line).unwrap()["id"].clone()).collect();
    assert_eq!(ids, (1..=450).rev().collect::<Vec<_>>());
    assert_eq!(table(&leader, "/v1/export/sites.csv").await[0]["name"], "shop");
    for wrong in ["items.pdf", "items.csv?value=1", "items.csv?cursor=1", "changes.csv?kind=odd"] {
        assert_eq!(leader.get(&format!("/v1/export/{wrong}")).await.status(), 400, "{wrong}");
    }
}

#[tokio::test]
async fn text_from_a_shop_stays_text_and_no_field_is_lost() {
    let leader = Node::start_leader(1).await;
    let mut hostile = offer(1, "=1+1 @EUR", "in_stock", 1);
    hostile.item.title = "=2+2".into();
    hostile.item.fields.extend([("=x".to_owned(), json!(-1.5)), ("id".to_owned(), json!({"a": 1}))]);
    hostile.item.fields.extend((0..200).map(|number| (format!("z{number:03}"), json!(number))));
    leader.store(1, &[hostile]).await.unwrap();
    let row = table(&leader, "/v1/export/items.csv").await.remove(0);
    let cells = ["title", "price", "price_currency", "'=x", "field_id", "z195", "other_fields"].map(|name| &row[name]);
    let others = r#"{"z196":196,"z197":197,"z198":198,"z199":199}"#;
    assert_eq!(cells, ["'=2+2", "'=1+1", "'@EUR", "-1.5", r#"{"a":1}"#, "195", others]);
}

#[tokio::test]
async fn a_field_that_is_money_only_in_a_later_row_has_a_column_for_the_currency() {
    let leader = Node::start_leader(1).await;
    let euros = json!({"amount": "5", "currency": "EUR"});
    let states = [
        ("a", 1, json!({"fee": "none", "tip": euros, "lost": 1})),
        ("a", 2, json!({"fee": "none", "tip": "none"})),
        ("b", 1, json!({"fee": euros})),
    ];
    post(&leader, &states.map(|(id, at_ms, fields)| entry("own", id, at_ms, &fields))).await;

    let items = table(&leader, "/v1/export/items.csv").await;
    assert!(items.iter().any(|row| row["fee_currency"] == "EUR"));
    let history = table(&leader, "/v1/export/history.csv?site=own").await;
    assert_eq!(["tip", "tip_currency", "lost"].map(|name| &history[1][name]), ["5", "EUR", "1"]);
}

#[tokio::test]
async fn a_named_column_is_exported_as_numbers_without_a_new_list() {
    let leader = Node::start_leader(1).await;
    leader.store_file(1, "/a.csv", b"sku;name;version\nA1;Cup;1,10\n").await.unwrap();
    for (named, cell) in [(json!([]), "1,10"), (json!(["Version"]), "1.10"), (json!([]), "1,10")] {
        let feed = json!({"path": "*.csv", "columns": {"price": ""}, "number_columns": named});
        let saved = signed(browser().put(format!("{}/v1/feeds/acme", leader.url))).json(&feed).send().await.unwrap();
        assert!(saved.status().is_success());
        until(cell, async || table(&leader, "/v1/export/items.csv").await.iter().any(|row| row["version"] == cell))
            .await;
    }
}

#[tokio::test]
async fn an_export_that_fails_midway_does_not_look_complete() {
    let leader = Node::start_leader(1).await;
    // More than the buffers between server and client hold.
    let large = |number| {
        let mut large = item(number);
        large.item.url = "x".repeat(100_000);
        large
    };
    for first in [0, 100] {
        leader.store(1, &(first..first + 100).map(large).collect::<Vec<_>>()).await.unwrap();
    }
    let mut response = leader.get("/v1/export/items.csv").await;
    let mut body = response.chunk().await.unwrap().unwrap().to_vec();
    leader.database.close().await;
    while let Ok(part) = response.chunk().await {
        body.extend(part.expect("the response must break off"));
    }
    assert!(body.ends_with(b"\nERROR: this export is incomplete\n"));
}

#[tokio::test]
async fn the_command_replaces_a_file_only_by_a_complete_export() {
    let files = tempfile::tempdir().unwrap();
    let leader = Node::start_leader(1).await;
    leader.store(1, &[item(1), item(2)]).await.unwrap();
    assert!(export(files.path(), &leader.url, &["--search", "tea", "-o", "tea.jsonl"]).await.status.success());
    let saved = || fs::read_to_string(files.path().join("tea.jsonl")).unwrap();
    let complete = saved();
    assert_eq!(serde_json::from_str::<Value>(&complete).unwrap()["title"], "Blend number 2");

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let dying = async {
        let (mut stream, _) = listener.accept().await.unwrap();
        assert!(stream.read(&mut [0; 4096]).await.unwrap() > 0);
        stream.write_all(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n3\r\n{}\n\r\n").await.unwrap();
    };
    let (output, ()) = tokio::join!(export(files.path(), &url, &["-o", "tea.jsonl"]), dying);
    assert_eq!((output.status.code(), saved(), files.path().read_dir().unwrap().count()), (Some(1), complete, 1));
    for wrong in [&["-o", "tea.xls"][..], &["changes", "--search", "tea"]] {
        assert_eq!(export(files.path(), &leader.url, wrong).await.status.code(), Some(2), "{wrong:?}");
    }
}
