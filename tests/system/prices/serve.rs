//! `symphony serve`: who gets in, and what becomes of its data. tests/browser/steering.py uses its pages.

mod access;
mod adding;
mod backup;
mod clock;
mod data;
mod dropped_requests;
mod mail;
mod ownership;
mod problems;
mod reports;
mod retention;
mod routine;
mod start;

use std::{fs, os::unix::fs::FileExt as _, path::Path};

use libtest_mimic::Trial;
use reqwest::{Method, RequestBuilder, Response};
use serde_json::Value;
use sqlx::{Connection as _, SqliteConnection};
use symphony_test_support::{free_port, until, wait_until};
use symphony_tests::symphony::{Symphony, Visitor};

use crate::PROGRAM;

const PASSWORD: &str = "a long password";

const DATABASE: &str = "symphony-data/symphony.db";

/// The products of the shop.
const PRODUCTS: usize = 8;

pub(crate) fn trials() -> Vec<Trial> {
    [
        access::trials(),
        adding::trials(),
        backup::trials(),
        clock::trials(),
        data::trials(),
        dropped_requests::trials(),
        mail::trials(),
        ownership::trials(),
        problems::trials(),
        reports::trials(),
        retention::trials(),
        routine::trials(),
        start::trials(),
    ]
    .into_iter()
    .flatten()
    .collect()
}

/// A running `symphony serve`.
struct Serve {
    process: Symphony,
    url: String,
    /// Has the token of the data folder.
    owner: Visitor,
}

impl Serve {
    /// Starts it in `folder`, and waits until it has printed its address.
    fn start(folder: &Path, options: &[&str]) -> Self {
        Self::start_with(folder, options, &[])
    }

    fn start_with(folder: &Path, options: &[&str], variables: &[(&str, String)]) -> Self {
        let mut process = Self::launch(folder, "serve", options, variables);
        let has_printed = wait_until(|| !process.is_running() || process.output().contains("Ctrl-C"));
        assert!(has_printed && process.is_running(), "{}", process.log());
        let url = word_with(&process.output(), "http").trim_end_matches('/').to_owned();
        let token = fs::read_to_string(folder.join("symphony-data/api.token")).unwrap();
        Self { process, url, owner: Visitor::bearing(&token) }
    }

    fn launch(folder: &Path, name: &str, options: &[&str], variables: &[(&str, String)]) -> Symphony {
        let listen = format!("127.0.0.1:{}", free_port());
        let usual = ["serve", "--listen", &listen, "--private-network", "--set", "manager.listen=127.0.0.1:0"];
        Symphony::start(PROGRAM, folder, name, usual.iter().chain(options), variables)
    }

    /// Returns why it does not start.
    fn refusal(folder: &Path, options: &[&str]) -> String {
        let mut process = Self::launch(folder, "refused", options, &[]);
        assert_eq!(process.wait(), Some(1), "{}", process.output());
        process.log().lines().last().unwrap().to_owned()
    }

    fn stop(mut self) {
        self.process.stop();
    }

    /// Returns a request without any proof.
    fn request(&self, method: Method, path: &str) -> RequestBuilder {
        Visitor::new().client().request(method, format!("{}{path}", self.url))
    }

    async fn get(&self, path: &str) -> Value {
        self.owner.json(&format!("{}{path}", self.url)).await
    }

    async fn send(&self, method: Method, path: &str, body: &Value) -> Response {
        let response =
            self.owner.client().request(method, format!("{}{path}", self.url)).json(body).send().await.unwrap();
        assert!(response.status().is_success(), "{path}: {}", response.text().await.unwrap());
        response
    }

    /// Sends a form whose values need no encoding but that of spaces.
    async fn form(&self, path: &str, cookie: &str, fields: &str) -> Response {
        let request = self.request(Method::POST, path).header("content-type", "application/x-www-form-urlencoded");
        request.header("cookie", cookie).body(fields.replace(' ', "+")).send().await.unwrap()
    }

    /// Uses the link in `printed` to set the password.
    async fn choose_password(&self, printed: &str, password: &str) -> Response {
        let code = word_with(printed, "code=").rsplit('=').next().unwrap();
        self.form("/app/password", "", &format!("code={code}&password={password}")).await
    }

    async fn log_in(&self, password: &str) -> Response {
        self.form("/app/login", "", &format!("password={password}")).await
    }

    /// Waits for the items of a site, and for the end of its run. Returns that run.
    async fn run_of(&self, site: &str) -> Value {
        until("a run", async || {
            let is_stored = self.get(&format!("/v1/items?site={site}")).await["rows"].as_array()?.len() == PRODUCTS;
            let mut site: Value = self.owner.try_json(&format!("{}/v1/sites/{site}", self.url)).await?;
            Some(site["last_run"].take()).filter(|run| is_stored && run.is_object())
        })
        .await
    }

    /// Waits until the report of a run is among the stored files.
    async fn expect_report(&self, run: &Value) {
        let name = run["reports"][0].as_str().unwrap();
        until(name, async || self.get("/v1/files").await.to_string().contains(name).then_some(())).await;
    }
}

/// Starts the demonstration shop, and returns its address.
async fn shop(folder: &Path) -> (Symphony, String) {
    let (address, products) = (format!("127.0.0.1:{}", free_port()), PRODUCTS.to_string());
    let arguments = ["shop", "--listen", &address, "--products", &products, "--set", "shop.price_change_every=1day"];
    let (process, url) = (Symphony::start(PROGRAM, folder, "shop", arguments, &[]), format!("http://{address}"));
    until("the shop", async || Visitor::new().try_get(&url).await).await;
    (process, url)
}

/// Runs a command. Returns what it prints, or its error.
fn run(folder: &Path, arguments: &[&str]) -> Result<String, String> {
    let mut process = Symphony::start(PROGRAM, folder, "command", arguments, &[]);
    match process.wait() {
        Some(0) => Ok(process.output()),
        _ => Err(process.log().lines().last().unwrap_or_default().to_owned()),
    }
}

/// Overwrites the first page of a table that an idle server does not read.
async fn damage(database: &Path) {
    let mut session = SqliteConnection::connect(&format!("sqlite:{}", database.display())).await.unwrap();
    let select = "SELECT (rootpage - 1) * page_size FROM sqlite_schema, pragma_page_size WHERE name = 'site_notes'";
    let offset = sqlx::query_scalar(select).fetch_one(&mut session).await.unwrap();
    session.close().await.unwrap();
    fs::File::options().write(true).open(database).unwrap().write_all_at(&[0; 512], offset).unwrap();
}

fn word_with<'a>(text: &'a str, part: &str) -> &'a str {
    text.split_whitespace().find(|word| word.contains(part)).unwrap_or_else(|| panic!("no {part} in {text}"))
}

fn cookie(response: &Response) -> String {
    assert_eq!(response.status(), 303);
    response.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned()
}
