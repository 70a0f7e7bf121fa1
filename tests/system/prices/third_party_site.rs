//! Scrapes a third-party site by configuration alone: the PostgreSQL manual, served unchanged by Python. The stored
//! items are compared with the results of Python's HTML parser.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Instant,
};

use libtest_mimic::Trial;
use serde_json::Value;
use symphony_config as config;
use symphony_model::{
    item::Item,
    records::{Page, StoredFile},
};
use symphony_test_support::{free_port, until, until_count};
use symphony_tests::{
    cluster::{Cluster, programs, until_ready},
    servers::{impossible, postgres::Postgres, process::Process, programs, shared::VirtualHost, trial},
    symphony::{Symphony, Visitor},
};
use tempfile::NamedTempFile;

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    let name = "third_party_site::every_page_is_stored_as_an_independent_parser_reads_it";
    vec![match manual() {
        Some(folder) => trial(name, &programs(&["python3"]), move || take_the_manual_to_the_database(&folder)),
        None => impossible(name, "postgresql-doc"),
    }]
}

/// Returns the folder of the manual from Debian's package, of any version.
fn manual() -> Option<PathBuf> {
    let packages = Path::new("/usr/share/doc").read_dir().ok()?.flatten();
    let mut folders: Vec<PathBuf> = packages
        .filter(|package| package.file_name().to_string_lossy().starts_with("postgresql-doc-"))
        .map(|package| package.path().join("html"))
        .filter(|folder| folder.join("index.html").is_file())
        .collect();
    folders.sort();
    folders.pop()
}

const SITE: &str = r#"
    name = "manual"
    start = ["URL/index.html"]
    follow = '\.html$'
    title = "title"
    concurrency = 8

    [fields]
    title = { selector = "title", required = true }
    heading = { selector = "h1.title, h2.title, h3.title" }
    chapter = { selector = ".navheader th[width]" }
    next = { selector = "a[accesskey=n]", type = "url" }
    previous = { selector = "a[accesskey=p]", type = "url" }
"#;

/// Runs scraper, queue, manager, three web nodes and the database, with our own FTP server for the processed data.
fn take_the_manual_to_the_database(folder: &Path) {
    let expected = read_independently(folder);
    let files = folder.read_dir().unwrap().flatten();
    let pages = files.filter(|file| file.path().extension().is_some_and(|extension| extension == "html")).count();
    assert!(pages > 1000 && expected.len() == pages, "{pages} files, {} reachable", expected.len());
    let server = ManualServer::start(folder);
    let broker = VirtualHost::take();
    let postgres = Postgres::start();
    let site: config::Site = toml::from_str(&SITE.replace("URL", &server.url)).unwrap();
    let (ftp, operations) = (free_port(), free_port());
    let more = format!(
        "[ftp_server]\nlisten = \"127.0.0.1:{ftp}\"\noperations = \"127.0.0.1:{operations}\"\nroot = \"ftp\"\n\
         password = \"manual\"\n\n[ftp]\naddress = \"127.0.0.1:{ftp}\"\npassword = \"manual\"\n"
    );
    let cluster = Cluster::new(PROGRAM, 3, &broker.url(), &postgres.create_database(), &more, site);
    let urls = cluster.urls();
    let mut roles = vec![cluster.start("ftp", &[]), cluster.start("manager", &[])];
    roles.extend(urls.keys().map(|id| cluster.start_node(*id)));

    let visitor = Visitor::new();
    tokio::runtime::Runtime::new().unwrap().block_on(async {
        let start = Instant::now();
        let mut scraper = cluster.start("scraper", &["--once"]);
        let ftp = format!("http://127.0.0.1:{operations}");
        until_ready(&visitor, urls.values().chain([&cluster.manager, &ftp])).await;
        finish(&mut scraper, &server, &[("pages_fetched", pages), ("items_new", pages), ("errors", 0)]);
        println!("{} pages scraped and published in {:?}", expected.len(), start.elapsed());
        let status = format!("{}/v1/status", urls[&1]);
        until_count("the pages", expected.len(), || async {
            let status: Value = visitor.try_json(&status).await.unwrap_or_default();
            status["counts"]["items"].as_u64().map_or(0, |items| usize::try_from(items).unwrap())
        })
        .await;
        println!("and stored in {:?}", start.elapsed());
        for url in urls.values() {
            let items = visitor.items(url).await;
            assert!(items.iter().all(|stored| stored.revision == 1), "each page is stored once");
            let count = items.len();
            let stored: BTreeMap<_, _> = items.iter().map(|stored| read_item(&server.url, &stored.item)).collect();
            assert_eq!(stored.len(), count, "each page has an item of its own");
            assert!(stored == expected, "{url}: {}", difference(&stored, &expected));
        }
        // The processed data arrive over FTP, and must contain the same items.
        let files = until("the files", || async {
            let page: Page<StoredFile> = visitor.try_json(&format!("{}/v1/files", urls[&1])).await?;
            (page.rows.len() == 2).then_some(page.rows)
        })
        .await;
        let json = files.iter().find(|file| file.path.ends_with(".json")).unwrap();
        let document: Value = visitor.json(&format!("{}/v1/files/{}/content", urls[&1], json.sha256)).await;
        let items: Vec<Item> = serde_json::from_value(document["items"].clone()).unwrap();
        let delivered: BTreeMap<_, _> = items.iter().map(|item| read_item(&server.url, item)).collect();
        assert!(delivered == expected, "{}", difference(&delivered, &expected));
    });
    let mut again = cluster.start("scraper", &["--once"]);
    finish(
        &mut again,
        &server,
        &[("pages_unchanged", pages), ("items_seen", pages), ("items_new", 0), ("items_changed", 0)],
    );
    for role in &mut roles {
        role.stop();
    }
}

/// Waits for the scraper to end, and checks the figures that it logged about its run.
fn finish(scraper: &mut Symphony, server: &ManualServer, figures: &[(&str, usize)]) {
    // The server logs each request.
    let code = scraper.wait_with_progress(|| server.process.log().len());
    let log = scraper.log();
    assert_eq!(code, Some(0), "{log}");
    let summary = log.lines().rfind(|line| line.contains("run over")).expect(&log);
    for (name, value) in figures {
        assert!(summary.contains(&format!(" {name}={value} ")), "{name} is not {value}: {summary}");
    }
}

/// Describes the first page that differs.
fn difference(found: &BTreeMap<String, ManualPage>, expected: &BTreeMap<String, ManualPage>) -> String {
    let first = expected.iter().find(|(name, page)| found.get(*name) != Some(page));
    format!("{} pages, not {}; {first:?} is {:?}", found.len(), expected.len(), first.map(|(name, _)| found.get(name)))
}

/// The fields extracted from a page.
#[derive(Debug, PartialEq, serde::Deserialize)]
struct ManualPage {
    title: String,
    heading: Option<String>,
    next: Option<String>,
    previous: Option<String>,
}

/// Returns the name of the file that an item was scraped from, and the item's fields.
fn read_item(base: &str, item: &Item) -> (String, ManualPage) {
    let name = |url: &str| url.strip_prefix(base).unwrap().trim_start_matches('/').to_owned();
    let text = |field: &str| item.fields.get(field).and_then(Value::as_str).map(str::to_owned);
    let link = |field: &str| text(field).map(|url| name(&url));
    let page = ManualPage {
        title: item.title.clone(),
        heading: text("heading"),
        next: link("next"),
        previous: link("previous"),
    };
    (name(&item.url), page)
}

fn read_independently(folder: &Path) -> BTreeMap<String, ManualPage> {
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/system/prices/third_party_site/manual.py");
    let output = programs::command("python3").arg(script).arg(folder).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    serde_json::from_slice(&output.stdout).unwrap()
}

/// Python's file server on a port of its choice, stopped when dropped.
struct ManualServer {
    process: Process,
    _log: NamedTempFile,
    url: String,
}

impl ManualServer {
    fn start(folder: &Path) -> Self {
        let (port, log) = (free_port(), NamedTempFile::new().unwrap());
        let mut command = programs::command("python3");
        command.args(["-m", "http.server", &port.to_string(), "--bind", "127.0.0.1", "--directory"]).arg(folder);
        let mut process = Process::start(&mut command, log.path().to_owned());
        process.wait_for(([127, 0, 0, 1], port).into());
        Self { process, _log: log, url: format!("http://127.0.0.1:{port}") }
    }
}
