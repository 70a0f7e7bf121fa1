//! What a node does with a history, a shared value, keys and requests of earlier and later versions.

use std::{fs, path::PathBuf};

use reqwest::Method;
use serde_json::{Value, json};
use symphony_adapters::{
    keys::{self, KeyFileError},
    store::{self, Store},
};
use symphony_test_support::{free_port, until};
use symphony_tests::symphony::{Symphony, Visitor};

use crate::PROGRAM;

const TOKEN: &str = "token-of-the-tests";
const LATER: &str = "urn:symphony:problem:later-format";

/// The shared value of release 0.1 with no address, the highest id 1, and the text `note`.
const RELEASED_VALUE: &[u8] = b"\x00\x01\x04note";

/// The only voter of a cluster. It has run once, and is stopped.
struct Node {
    folder: tempfile::TempDir,
    http: String,
}

impl Node {
    async fn new() -> Self {
        let http = format!("127.0.0.1:{}", free_port());
        let node = Self { folder: tempfile::tempdir().unwrap(), http };
        node.command("key", "key gen keys").succeed();
        node.start().await.stop();
        node
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn command(&self, name: &str, command: &str) -> Symphony {
        let (http, udp) = (&self.http, free_port());
        let settings = format!(
            "node.id=1 node.state=state node.keys=keys node.listen=127.0.0.1:{udp} node.operations={http} \
             api.token={TOKEN}"
        );
        let arguments = settings.split(' ').flat_map(|setting| ["--set", setting]).chain(command.split(' '));
        Symphony::start(PROGRAM, self.folder.path(), name, arguments, &[])
    }

    /// Starts the node, and waits until it leads.
    async fn start(&self) -> Symphony {
        let process = self.command("node", "node");
        let (visitor, url) = (Visitor::new(), format!("http://{}/leader", self.http));
        until("its lease", async || visitor.try_get(&url).await.filter(|answer| answer.status() == 200)).await;
        process
    }

    async fn ask(&self, method: Method, path: &str, body: Value) -> (u16, Value) {
        let request = Visitor::bearing(TOKEN).client().request(method, format!("http://{}{path}", self.http));
        let response = request.json(&body).send().await.unwrap();
        (response.status().as_u16(), response.json().await.unwrap())
    }

    async fn get(&self, path: &str) -> (u16, Value) {
        self.ask(Method::GET, path, Value::Null).await
    }

    async fn add_observer(&self) -> (u16, Value) {
        let address = format!("127.0.0.1:{}", free_port());
        self.ask(Method::POST, "/v1/members", json!({"kind": "observer", "address": address})).await
    }

    fn store_value(&self, value: &[u8]) {
        let (mut store, mut state) = Store::open(&self.path("state")).unwrap();
        state.recover(value).unwrap();
        store.save(&state).unwrap();
    }

    fn stored_value(&self) -> Vec<u8> {
        store::read(&self.path("state")).unwrap().document().value().to_vec()
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_value_without_a_format_is_read_and_gets_one_at_its_end() {
    let node = Node::new().await;
    node.store_value(RELEASED_VALUE);
    let mut process = node.start().await;
    assert_eq!(node.get("/v1/value").await, (200, json!("note")));
    assert_eq!(node.ask(Method::PUT, "/v1/value", json!("new")).await.0, 200);
    assert_eq!(node.get("/v1/value").await, (200, json!("new")));
    process.stop();
    assert!(node.stored_value().ends_with(b"\x03newV\x01"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_value_is_neither_read_nor_overwritten() {
    let (node, later) = (Node::new().await, [RELEASED_VALUE, b"V\x02more"].concat());
    node.store_value(&later);
    let mut process = node.start().await;
    let set = node.ask(Method::PUT, "/v1/value", json!("note")).await;
    for (status, problem) in [set, node.get("/v1/value").await, node.add_observer().await] {
        assert_eq!((status, &problem["type"]), (409, &json!(LATER)));
    }
    process.stop();
    let mut recovery = node.command("recover", "member recover --yes");
    assert!(recovery.wait() == Some(1) && recovery.log().contains("later version"), "{}", recovery.log());
    assert_eq!(node.stored_value(), later);
}

#[tokio::test(flavor = "multi_thread")]
#[cfg_attr(target_os = "macos", ignore = "needs `symphony exec`")]
async fn a_program_gets_no_value_that_the_node_cannot_read() {
    let node = Node::new().await;
    for (value, printed) in [(RELEASED_VALUE.to_vec(), true), ([RELEASED_VALUE, b"V\x02"].concat(), false)] {
        node.store_value(&value);
        let mut process = node.command("exec", "exec -- env");
        until("the program", async || process.output().find("SYMPHONY_TERM=")).await;
        process.kill();
        assert_eq!(process.output().contains("SYMPHONY_VALUE="), printed);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_value_is_called_damaged_and_replaced_only_on_request() {
    let node = Node::new().await;
    node.store_value(&RELEASED_VALUE[..5]);
    let _process = node.start().await;
    for (status, problem) in [node.add_observer().await, node.get("/v1/value").await] {
        assert!(status == 409 && problem["detail"].as_str().unwrap().contains("damaged"), "{problem}");
    }
    assert_eq!(node.ask(Method::PUT, "/v1/value", json!("")).await.0, 200);
    assert_eq!(node.add_observer().await.0, 200);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_history_without_a_format_is_read_and_gets_one() {
    let node = Node::new().await;
    let released = r#"[{"term":1,"leader":1,"began_ms":77,"takeover":null,"end":null}]"#;
    fs::write(node.path("state.history"), released).unwrap();
    node.start().await.stop();
    let saved: Value = serde_json::from_slice(&fs::read(node.path("state.history")).unwrap()).unwrap();
    assert_eq!((&saved[0]["began_ms"], &saved[0]["format"]), (&json!(77), &json!(1)), "{saved}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_later_history_stays_as_it_is_and_the_node_leads() {
    for later in [r#"[{"format":2,"term":1,"leader":1,"began_ms":77}]"#, r#"{"format":2,"tenures":[]}"#] {
        let node = Node::new().await;
        fs::write(node.path("state.history"), later).unwrap();
        let mut process = node.start().await;
        process.stop();
        assert_eq!(fs::read_to_string(node.path("state.history")).unwrap(), later);
        assert!(process.log().contains("later version"), "{}", process.log());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_damaged_history_is_set_aside() {
    let node = Node::new().await;
    fs::write(node.path("state.history"), "[{\"te").unwrap();
    node.start().await.stop();
    assert_eq!(fs::read_to_string(node.path("state.history.damaged")).unwrap(), "[{\"te");
    assert!(fs::read_to_string(node.path("state.history")).unwrap().contains(r#""end_code":"stopped""#));
}

#[tokio::test(flavor = "multi_thread")]
async fn later_keys_are_refused_as_later_and_not_rotated() {
    let node = Node::new().await;
    let (path, released) = (node.path("keys"), fs::read_to_string(node.path("keys")).unwrap());
    fs::write(&path, format!("format 1\n{released}")).unwrap();
    keys::load(&path).unwrap();
    fs::write(&path, format!("format one\n{released}")).unwrap();
    assert!(matches!(keys::load(&path), Err(KeyFileError::Malformed { line: 1, .. })));
    let later = format!("cipher other\nformat 2\n{released}");
    fs::write(&path, &later).unwrap();
    let rotation = keys::rotate(&path, &keys::RotationStep::Add { from: None });
    assert!(matches!(rotation, Err(KeyFileError::LaterFormat { format: 2, .. })));
    assert_eq!(fs::read_to_string(&path).unwrap(), later);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_unknown_field_gets_one_warning_and_their_number_is_limited() {
    let node = Node::new().await;
    let mut process = node.start().await;
    for number in 0..100 {
        let tenure = json!({"term": 1, "leader": 1, "began_ms": 1, "colour": 1, format!("field_{number}"): 1});
        assert_eq!(node.ask(Method::POST, "/v1/node/history", json!([tenure, tenure])).await.0, 200);
    }
    process.stop();
    let log = process.log();
    assert_eq!((log.matches("colour").count(), log.matches("field_").count()), (1, 63), "{log}");
}
