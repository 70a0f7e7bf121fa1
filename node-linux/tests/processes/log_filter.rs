//! Settings, filters and clients that were written for release 0.0.

#![allow(clippy::indexing_slicing, clippy::unwrap_used, reason = "a test fails by panicking")]

use std::{fs, path::Path, process::Stdio};

use reqwest::{Client, Method, RequestBuilder};
use serde_json::{Value, json};
use symphony_test_support::{PATIENCE, in_time, until};
use tempfile::TempDir;
use tokio::{
    io::{AsyncBufReadExt as _, BufReader},
    process::{Child, Command},
};

/// Returns a command without variables. Spaces separate the arguments.
fn symphony(folder: &Path, arguments: &str) -> Command {
    crate::program::command(folder, &Vec::from_iter(arguments.split(' ')))
}

/// Asserts that a command succeeds, and returns its standard output and standard error.
async fn succeed(command: &mut Command) -> [String; 2] {
    let output = in_time(command.output()).await.unwrap().unwrap();
    let texts = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(output.status.success(), "{command:?}: {texts:?}");
    texts
}

/// Runs one pass of `dev`, and returns the lines of its log.
async fn log_of_a_pass(settings: &str) -> Vec<Value> {
    let folder = tempfile::tempdir().unwrap();
    let arguments = format!("dev --once --log-format json --set shop.products=2 {settings}");
    let [_, log] = succeed(&mut symphony(folder.path(), &arguments)).await;
    // `dev` also prints plain warnings about its sites.
    log.lines().filter(|line| line.starts_with('{')).map(|line| serde_json::from_str(line).unwrap()).collect()
}

fn client() -> Client {
    Client::builder().no_proxy().timeout(PATIENCE).build().unwrap()
}

/// A running `dev` whose manager knows a leader.
struct Dev {
    process: Child,
    folder: TempDir,
    manager: String,
}

impl Dev {
    async fn start() -> Self {
        symphony_adapters::tls::install_provider();
        let folder = tempfile::tempdir().unwrap();
        let arguments = "dev --data . --set shop.products=2";
        let process = symphony(folder.path(), arguments).stdout(Stdio::piped()).spawn().unwrap();
        let mut dev = Self { process, folder, manager: String::new() };
        let started = async {
            let mut table = BufReader::new(dev.process.stdout.as_mut().unwrap()).lines();
            while dev.manager.is_empty() {
                let line = table.next_line().await.unwrap().unwrap();
                if let ["start", url, ..] = line.split_whitespace().collect::<Vec<_>>()[..] {
                    dev.manager = url::Url::parse(url).unwrap().origin().ascii_serialization();
                }
            }
            // The token is written before the manager answers.
            client().get(format!("{}/healthz", dev.manager)).send().await.unwrap();
            let ask = || dev.request(Method::GET, "/v1/leader").send();
            until("a leader", async || ask().await.unwrap().status() == 200).await;
        };
        in_time(started).await.unwrap();
        dev
    }

    /// Returns a request to the manager with the token, under a host name that no setting mentions.
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        let token = fs::read_to_string(self.folder.path().join("api.token")).unwrap();
        client().request(method, format!("{}{path}", self.manager)).bearer_auth(token).header("host", "lb.example")
    }

    async fn json(&self, method: Method, path: &str) -> Value {
        self.request(method, path).send().await.unwrap().error_for_status().unwrap().json().await.unwrap()
    }
}

#[tokio::test]
async fn routes_and_commands_answer_with_the_old_fields_which_are_described_as_deprecated() {
    let dev = Dev::start().await;
    let document = dev.json(Method::GET, "/openapi.json").await;
    assert_eq!(document["paths"]["/v1/dead-letters/replay"]["post"]["deprecated"], true);
    for (command, path, field) in [
        ("dlq ls", "/v1/dead-letters", "letters"),
        ("mail ls", "/v1/dead-mails", "mails"),
        ("files ls", "/v1/dead-files", "files"),
        ("dlq replay --all", "/v1/dead-letters/replay", "replayed"),
        ("mail retry --all", "/v1/dead-mails/retry", "retried"),
        ("files retry --all", "/v1/dead-files/retry", "retried"),
    ] {
        let (method, query, expected) = match command.ends_with("ls") {
            true => (Method::GET, "", json!({ "total": 0, "entries": [], field: [] })),
            false => (Method::POST, "?all=true", json!({ "changed": 0, field: 0 })),
        };
        assert_eq!(dev.json(method.clone(), &format!("{path}{query}")).await, expected, "{path}");

        let arguments = format!("{command} --json --url {} --set api.token_file=api.token", dev.manager);
        let [printed, _] = succeed(&mut symphony(dev.folder.path(), &arguments)).await;
        assert_eq!(serde_json::from_str::<Value>(&printed).unwrap(), expected, "{command}");

        let response = &document["paths"][path][method.as_str().to_lowercase()]["responses"]["200"];
        let reference = response["content"]["application/json"]["schema"]["$ref"].as_str().unwrap();
        assert_eq!(document.pointer(&reference[1..]).unwrap()["properties"][field]["deprecated"], true, "{path}");
    }

    // `dlq retry` prints the fields of the other `retry` commands.
    let arguments = format!("dlq retry --all --json --url {} --set api.token_file=api.token", dev.manager);
    let [printed, _] = succeed(&mut symphony(dev.folder.path(), &arguments)).await;
    assert_eq!(serde_json::from_str::<Value>(&printed).unwrap(), json!({ "changed": 0, "retried": 0 }));
}

#[tokio::test]
async fn the_check_accepts_the_settings_of_batches_with_a_warning_for_each_source() {
    let folder = tempfile::tempdir().unwrap();
    fs::write(folder.path().join("symphony.toml"), "[manager]\nbatch_max = 100\nprefetch = 7").unwrap();
    let mut check = symphony(folder.path(), "config check --set manager.batch_age_max=1s --set manager.batch_max=");
    let [summary, warnings] = succeed(check.env("SYMPHONY_MANAGER__BATCH_MAX", "5")).await;
    assert!(summary.contains("manager.prefetch = 7"), "{summary}");
    assert_eq!(warnings.lines().count(), 3, "{warnings}");
    for (line, source) in warnings.lines().zip(["symphony.toml:2", "SYMPHONY_MANAGER__BATCH_MAX", "--set"]) {
        assert!(line.starts_with("warning: manager.batch_") && line.contains(source), "{line}");
    }
}

#[tokio::test]
async fn equal_election_timeouts_are_moved_apart_with_a_warning() {
    let folder = tempfile::tempdir().unwrap();
    for (given, used) in [("300ms", "350ms"), ("349ms", "350ms"), ("350ms", "350ms"), ("1s", "1s")] {
        let show = format!("config show --set node.election_timeout_min=300ms --set node.election_timeout_max={given}");
        let [shown, warning] = succeed(&mut symphony(folder.path(), &show)).await;
        assert_eq!(shown.parse::<toml::Table>().unwrap()["node"]["election_timeout_max"].as_str(), Some(used));
        assert_eq!(warning.is_empty(), given == used, "{given}: {warning}");
    }
}

#[tokio::test]
async fn a_role_starts_with_the_settings_of_batches_and_warns() {
    let log = log_of_a_pass("--set log.filter=warn --set manager.batch_max=5").await;
    assert!(log.iter().any(|line| line["message"].as_str().unwrap().contains("manager.batch_max")), "{log:?}");
}

#[tokio::test]
async fn old_names_of_modules_select_their_log_lines_and_new_names_win() {
    let filter = "off,*=info,symphony::scraper=info,symphony::web=info,symphony::roles::web=off,\
                  symphony_adapters::ftp_server::events";
    let log = log_of_a_pass(&format!("--set log.filter={filter}")).await;
    let modules = ["symphony_scraper", "symphony_adapters::ftp_server::session"];
    let count = |module| log.iter().filter(|line| line["target"].as_str().unwrap().starts_with(module)).count();
    assert!(!modules.map(count).contains(&0), "{log:?}");
    assert_eq!(modules.map(count).iter().sum::<usize>(), log.len(), "{log:?}");
}

#[tokio::test]
async fn spans_and_their_fields_select_log_lines() {
    let log = log_of_a_pass("--set log.filter=off,[request{method=POST}]=debug").await;
    assert!(!log.is_empty() && log.iter().all(|line| line["spans"][0]["method"] == "POST"), "{log:?}");
}
