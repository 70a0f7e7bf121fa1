//! Continues the pipeline of a release with today's roles, on SQLite or on PostgreSQL.

use std::{collections::BTreeMap, fs, path::Path};

use axum::{Router, response::Html, routing::get};
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use sqlx::{AnyConnection, AssertSqlSafe, Connection as _};
use symphony_adapters::ftp::FtpSettings;
use symphony_model::item::Item;
use symphony_test_support::free_port;
use symphony_tests::{
    cluster::TOKEN,
    servers::{files::FileServer, serve_router},
    symphony::{Symphony, Visitor},
};
use tokio_util::task::AbortOnDropHandle;

use super::fixture::{Fixture, assert_contains, proxy_variables, send, until_answered};
use crate::PROGRAM;

/// Tables whose rows no route shows, each with the columns that order it.
const TABLES: [(&str, &str); 3] = [("inbox", "message_id"), ("file_ledger", "path"), ("mails", "id")];

/// The only title that the shop changes after the upgrade.
const OLD_TITLE: &str = "Kännchen 7<";
const NEW_TITLE: &str = "Kanne 7<";

/// Asserts that the stored data are whole, that the scraper publishes no item again, and that the queue is delivered.
pub(super) async fn assert_goes_on(fixture: &Fixture, database: &str, ftp: &FileServer) {
    let release = &fixture.release;
    let url = write_settings(fixture, database, ftp);
    let start = |role: &str| Symphony::start(PROGRAM, &fixture.folder, role, [role], &[]);
    let visitor = Visitor::bearing(TOKEN);

    let released_rows = rows(database).await;
    let mut web = start("web");
    let leader = until_answered(&mut web, &visitor, &format!("{url}/leader"), |_| true).await;
    assert!(leader["term"].as_u64() > fixture.expected["term"].as_u64(), "{release}: {leader}");
    fixture.assert_answers(&visitor, &url).await;
    assert_files_are_whole(fixture, &visitor, &url).await;
    for (table, mut today) in rows(database).await {
        today.truncate(released_rows[table].len());
        assert!(!today.is_empty(), "release {release} has no {table}");
        assert_contains(&today.into(), &released_rows[table].clone().into(), &format!("release {release}: {table}"));
    }
    assert_message_stays_outdated(fixture, &visitor, &url).await;

    let waiting = waiting_items(&fixture.folder).await;
    let (proxy, _shop) = serve_shop(fixture).await;
    Symphony::start(PROGRAM, &fixture.folder, "scraper", ["scraper", "--once"], &proxy_variables(&proxy)).succeed();
    assert_eq!(waiting_items(&fixture.folder).await, waiting + 1, "the journal of release {release}");

    let has_waiting_price = |item: &Value| item["fields"]["price"]["amount"] == fixture.expected["waiting_price"];
    let are_delivered = |page: &Value| page["rows"].as_array().unwrap().iter().all(has_waiting_price);
    let items = format!("{url}/v1/items?site=shop&limit=200");
    let delivered = until_answered(&mut start("manager"), &visitor, &items, are_delivered).await;
    assert_eq!(delivered["rows"].as_array().unwrap().len(), waiting, "the queue of release {release}");
}

/// Writes the configuration of all roles, and returns the URL of the web node.
fn write_settings(fixture: &Fixture, database: &str, ftp: &FileServer) -> String {
    let [election, web, manager, scraper] = [(); 4].map(|()| format!("127.0.0.1:{}", free_port()));
    let FtpSettings { address, user, password, .. } = ftp.settings();
    let sources = fs::read_to_string(fixture.folder.join("sources.toml")).unwrap();
    let settings = format!(
        r#"
        api.token = "{TOKEN}"
        broker.url = "sqlite:queue.db"
        database.url = "{database}"
        ftp = {{ address = "{address}", user = "{user}", password = "{password}" }}
        mail = {{ url = "file:mails", to = ["operator@localhost"] }}
        manager = {{ listen = "{manager}", web = ["http://{web}"] }}
        retention = {{ files = "forever", history = "forever", dead = "forever" }}
        web.listen = "{web}"
        [node]
        id = 1
        keys = "cluster.keys"
        listen = "{election}"
        members = [{{ id = 1, address = "{election}" }}]
        state = "1.state"
        [scraper]
        operations = "{scraper}"
        state = "scraper"
        {sources}"#
    );
    fs::write(fixture.folder.join("symphony.toml"), settings).unwrap();
    format!("http://{web}")
}

/// Serves the page that the release has read last, with one other title. Returns the URL of this proxy.
async fn serve_shop(fixture: &Fixture) -> (String, AbortOnDropHandle<()>) {
    let page = fixture.expected["page"].as_str().unwrap().replace(OLD_TITLE, NEW_TITLE);
    serve_router(Router::new().route("/", get(Html(page)))).await
}

async fn assert_files_are_whole(fixture: &Fixture, visitor: &Visitor, url: &str) {
    let files = fixture.expected["answers"]["/v1/files"]["rows"].as_array().unwrap();
    assert!(!files.is_empty(), "release {} has no files", fixture.release);
    for hash in files.iter().map(|file| file["sha256"].as_str().unwrap()) {
        let content = send(visitor.client().get(format!("{url}/v1/files/{hash}/content"))).await.bytes().await.unwrap();
        assert_eq!(hex::encode(Sha256::digest(content)), hash, "a file of release {}", fixture.release);
    }
}

/// Repeats the message that the release has dropped as outdated. Releases before 0.2.4 have recorded none.
async fn assert_message_stays_outdated(fixture: &Fixture, visitor: &Visitor, url: &str) {
    let Some(outdated) = fixture.expected.get("outdated") else { return };
    let request = visitor.client().post(format!("{url}/v1/items")).json(&outdated["request"]);
    let today = send(request).await.json().await.unwrap();
    assert_contains(&today, &outdated["response"], &format!("release {}: the outdated message ", fixture.release));
}

/// Returns the rows of [`TABLES`] as JSON objects.
async fn rows(database: &str) -> BTreeMap<&'static str, Vec<Value>> {
    let mut connection = connect(database).await;
    let mut found = BTreeMap::new();
    for (table, order) in TABLES {
        let row = if database.starts_with("sqlite:") {
            let pairs = "SELECT group_concat(format('%Q, quote(%s)', name, name)) FROM pragma_table_info(?)";
            let pairs: String = sqlx::query_scalar(pairs).bind(table).fetch_one(&mut connection).await.unwrap();
            format!("json_object({pairs})")
        } else {
            format!("row_to_json({table})::text")
        };
        let query = AssertSqlSafe(format!("SELECT {row} FROM {table} ORDER BY {order}"));
        let rows: Vec<String> = sqlx::query_scalar(query).fetch_all(&mut connection).await.unwrap();
        found.insert(table, rows.iter().map(|row| serde_json::from_str(row).unwrap()).collect());
    }
    connection.close().await.unwrap();
    found
}

async fn waiting_items(folder: &Path) -> usize {
    let mut queue = connect(&format!("sqlite:{}/queue.db", folder.display())).await;
    let query = sqlx::query("SELECT id FROM broker_message WHERE content_type = ?").bind(Item::CONTENT_TYPE);
    let count = query.fetch_all(&mut queue).await.unwrap().len();
    queue.close().await.unwrap();
    count
}

async fn connect(url: &str) -> AnyConnection {
    sqlx::any::install_default_drivers();
    AnyConnection::connect(url).await.unwrap()
}
