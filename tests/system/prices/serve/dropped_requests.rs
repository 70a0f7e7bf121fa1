//! Clients that close the connection before the response, as a browser does at the second click of a double click.

use std::fs;

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::{Value, json};
use symphony_test_support::until;
use symphony_tests::{fleet::shop::Shop, runtime::block_on, servers::trial};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::TcpStream,
};

use super::Serve;

const UPLOAD: &str = "POST /v1/uploads?feed=acme&name=prices.csv";

pub(super) fn trials() -> Vec<Trial> {
    vec![
        trial("serve::a_dropped_import_adds_the_site_with_its_rule", &[], || block_on(import())),
        trial("serve::a_dropped_edit_changes_all_values_of_the_product", &[], || block_on(edit())),
        trial("serve::a_dropped_upload_is_read_only_if_it_is_whole", &[], || block_on(upload())),
    ]
}

async fn import() {
    let client = Client::new().await;

    client.send_and_leave("POST /v1/imports", &client.import().to_string(), "").await;

    until("the site", async || client.find("/v1/sites/rug").await).await;
    assert_eq!(client.serve.get("/v1/rules/rug").await["settings"]["site"], "rug");
}

async fn edit() {
    let client = Client::new().await;
    client.serve.send(Method::POST, "/v1/imports", &client.import()).await;

    client.send_and_leave("PATCH /v1/watchlist/rug", r#"{"tags": ["hall"], "title": "Red rug"}"#, "").await;

    let is_edited = |product: &Value| product["tags"] == json!(["hall"]) && product["own_title"] == "Red rug";
    until("both values", async || client.find("/v1/watchlist/rug").await.filter(is_edited)).await;
}

async fn upload() {
    let client = Client::new().await;
    let serve = &client.serve;
    serve.send(Method::PUT, "/v1/feeds/acme", &json!({"upload": true})).await;

    client.send_and_leave(UPLOAD, "sku,name,price\nA,Axe,9 EUR\n", "B,Bolt,2 EUR\n").await;
    client.send_and_leave(UPLOAD, "sku,name,price\nC,Cup,4 EUR\n", "").await;

    let items = until("an item", async || Some(serve.owner.items(&serve.url).await).filter(|rows| !rows.is_empty()));
    assert_eq!(items.await.iter().map(|row| &row.item.fields["name"]).collect::<Vec<_>>(), ["Cup"]);
    assert_eq!(serve.get("/v1/files").await["rows"].as_array().unwrap().len(), 1);
}

/// A program with the token, and a shop.
struct Client {
    serve: Serve,
    shop: Shop,
    folder: TempDir,
}

impl Client {
    async fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        Self { serve: Serve::start(folder.path(), &[]), shop: Shop::start(0).await, folder }
    }

    fn import(&self) -> Value {
        let site = json!({"name": "rug", "start": [format!("{}/rug", self.shop.url)], "products_only": true});
        json!({"sites": [{"site": site, "rule": {"price_fell": 10}, "paused": true}]})
    }

    async fn find(&self, path: &str) -> Option<Value> {
        self.serve.owner.try_json(&format!("{}{path}", self.serve.url)).await
    }

    /// Announces a body that consists of `sent` and `withheld`. Sends `sent` once the handler asks for it, and leaves.
    async fn send_and_leave(&self, request: &str, sent: &str, withheld: &str) {
        const CONTINUE: &[u8] = b"HTTP/1.1 100 Continue\r\n\r\n";

        let address = self.serve.url.trim_start_matches("http://");
        let token = fs::read_to_string(self.folder.path().join("symphony-data/api.token")).unwrap();
        let head = format!(
            "{request} HTTP/1.1\r\nHost: {address}\r\nAuthorization: Bearer {}\r\nContent-Type: application/json\r\n\
             Content-Length: {}\r\nExpect: 100-continue\r\n\r\n",
            token.trim(),
            sent.len() + withheld.len(),
        );
        let mut stream = TcpStream::connect(address).await.unwrap();
        stream.write_all(head.as_bytes()).await.unwrap();

        let mut response = [0; CONTINUE.len()];
        stream.read_exact(&mut response).await.unwrap();
        assert_eq!(response, CONTINUE);

        stream.write_all(sent.as_bytes()).await.unwrap();
        stream.shutdown().await.unwrap();
        // Wait until the server has noticed that the client is gone.
        let _ = stream.read_to_end(&mut Vec::new()).await;
    }
}
