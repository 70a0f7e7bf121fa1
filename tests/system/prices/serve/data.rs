//! Backups, the data of `dev`, and the move to other servers.

use std::{fs, path::Path};

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::{Value, json};
use symphony_test_support::{until, wait_until};
use symphony_tests::{
    runtime::block_on,
    servers::{
        files::FileServer,
        postgres::{self, Postgres},
        rabbitmq,
        shared::VirtualHost,
        trial,
    },
    symphony::Symphony,
};

use super::{PASSWORD, PRODUCTS, Serve, cookie, run, shop};
use crate::PROGRAM;

pub(super) fn trials() -> Vec<Trial> {
    let servers = [postgres::PROGRAMS, rabbitmq::PROGRAMS].concat();
    vec![
        trial("serve::a_restore_overwrites_nothing_unasked", &[], || block_on(a_restore_overwrites_nothing_unasked())),
        trial("serve::it_opens_the_data_of_dev", &[], || block_on(it_opens_the_data_of_dev())),
        trial("serve::reports_need_no_ftp_server", &[], || block_on(reports_need_no_ftp_server())),
        trial("serve::it_moves_to_other_servers", &servers, || block_on(it_moves_to_other_servers())),
    ]
}

/// Fills a server with something of everything, and returns it.
async fn fill(serve: &Serve, shop: &str) -> Vec<Value> {
    cookie(&serve.choose_password(&serve.process.output(), PASSWORD).await);
    serve.send(Method::PUT, "/v1/sites/first", &json!({"start": [shop]})).await;
    serve.run_of("first").await;
    serve.send(Method::POST, "/v1/sites/first/pause", &Value::Null).await;
    serve.send(Method::PUT, "/v1/rules/falls", &json!({"price_fell": 5})).await;
    serve.send(Method::PUT, "/v1/settings/general", &json!({"time_zone": "Asia/Tokyo"})).await;
    serve.send(Method::POST, "/v1/tokens", &json!({"name": "script"})).await;
    contents(serve).await
}

async fn contents(serve: &Serve) -> Vec<Value> {
    cookie(&serve.log_in(PASSWORD).await);
    let mut contents = vec![serve.get("/v1/sites/first").await["settings"].take()];
    for path in ["items?site=first", "rules", "settings/general", "tokens"] {
        contents.push(serve.get(&format!("/v1/{path}")).await);
    }
    contents
}

pub(super) fn names(folder: &Path) -> Vec<String> {
    fs::read_dir(folder).unwrap().map(|file| file.unwrap().file_name().into_string().unwrap()).collect()
}

async fn a_restore_overwrites_nothing_unasked() {
    let folder = tempfile::tempdir().unwrap();
    let (folder, data) = (folder.path(), folder.path().join("symphony-data"));
    let refusal = |arguments: &[&str]| run(folder, arguments).unwrap_err();
    assert!(refusal(&["backup", "saved"]).contains("--data") && !data.exists());
    let ((_shop, shop), mut serve) = (shop(folder).await, Serve::start(folder, &[]));
    assert!(Serve::refusal(folder, &[]).contains("another process"));
    let before = fill(&serve, &shop).await;
    run(folder, &["backup", "saved"]).unwrap();
    assert!(refusal(&["backup", "saved"]).contains("--replace"));
    assert!(refusal(&["backup", "--replace", "symphony-data/symphony.db"]).contains("itself"));
    assert!(refusal(&["restore", "--replace", "saved"]).contains("stop it"));
    serve.send(Method::PUT, "/v1/rules/later", &json!({"new": true})).await;
    serve.process.kill();

    assert!(refusal(&["restore", "saved"]).contains("--replace"));
    let whole = fs::read(folder.join("saved")).unwrap();
    for damaged in [&whole[..whole.len() / 2], b"some text", b""] {
        fs::write(folder.join("damaged"), damaged).unwrap();
        assert!(refusal(&["restore", "--replace", "damaged"]).contains("no backup"));
    }
    run(folder, &["restore", "--replace", "saved"]).unwrap();
    let serve = Serve::start(folder, &[]);
    assert_eq!(contents(&serve).await, before);
    serve.stop();

    // What was replaced is whole, with the writes that were only in its log.
    let kept = names(&data).into_iter().filter(|name| name.contains(".before-")).min().unwrap();
    let serve = Serve::start(folder, &["--set", &format!("database.url=sqlite:symphony-data/{kept}")]);
    serve.get("/v1/rules/later").await;
    assert!(!names(&data).iter().chain(&names(folder)).any(|name| name.contains("part")));
}

async fn it_opens_the_data_of_dev() {
    let (own, demonstration) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let (_shop, shop) = shop(own.path()).await;
    let products = format!("shop.products={PRODUCTS}");
    let cases = [(own.path(), &[&*shop][..], "127.0.0.1", "active"), (demonstration.path(), &[], "shop", "paused")];
    for (folder, address, name, state) in cases {
        let mut dev = Symphony::start(PROGRAM, folder, "dev", ["dev", "--set", &products].iter().chain(address), &[]);
        // Until `dev` has written this file, a command would ask whichever program has the default port.
        assert!(wait_until(|| folder.join("symphony-data/api.token").exists()));
        let site = || serde_json::from_str::<Value>(&run(folder, &["site", "show", name, "--json"]).ok()?).ok();
        let has_run = || site().is_some_and(|site| site["last_run"].is_object());
        assert!(wait_until(has_run));
        assert!(Serve::refusal(folder, &[]).contains("another process"));
        dev.stop();

        // The second start finds what the first has made of the declarations.
        let first = Serve::start(folder, &[]);
        assert!(!first.process.log().contains("fence"), "{}", first.process.log());
        first.stop();
        let serve = Serve::start(folder, &[]);
        let (site, last_run) = (serve.get(&format!("/v1/sites/{name}")).await, serve.run_of(name).await);
        assert_eq!((&site["state"], &site["declared_by"]), (&json!(state), &json!([])), "{site}");
        if state == "active" {
            serve.send(Method::POST, &format!("/v1/sites/{name}/check"), &Value::Null).await;
            let next =
                until("another run", async || Some(serve.run_of(name).await).filter(|run| *run != last_run)).await;
            assert_eq!((&next["items_seen"], &next["items_new"]), (&json!(PRODUCTS), &json!(0)), "{next}");
        }
        assert_eq!(serve.get("/v1/changes?kind=gone").await["rows"], json!([]));
        serve.stop();
        assert!(run(folder, &["dev", "--once"]).unwrap_err().contains("symphony serve"));
    }
}

async fn reports_need_no_ftp_server() {
    let folder = tempfile::tempdir().unwrap();
    let (_shop, shop) = shop(folder.path()).await;
    let serve = Serve::start(folder.path(), &["--set", &format!("scraper.sites=[{{name='own',start=['{shop}']}}]")]);
    serve.expect_report(&serve.run_of("own").await).await;
}

async fn it_moves_to_other_servers() {
    let folders = [(); 3].map(|()| tempfile::tempdir().unwrap());
    let [folder, second, third] = folders.each_ref().map(tempfile::TempDir::path);
    let postgres = Postgres::start();
    let broker = VirtualHost::take();
    let ftp = FileServer::own(PROGRAM);
    let ((_shop, shop), serve) = (shop(folder).await, Serve::start(folder, &[]));
    let before = fill(&serve, &shop).await;
    let url = postgres.create_database();
    assert!(run(folder, &["move", "--to", &url]).unwrap_err().contains("stop it"));
    serve.stop();
    let in_postgres = ["--set", &format!("database.url={url}")];
    assert!(Serve::refusal(folder, &in_postgres).contains("symphony move"));
    run(folder, &["move", "--to", &url]).unwrap();
    assert!(Serve::refusal(folder, &[]).contains("database.url"));

    let account = ftp.settings();
    let servers = json!({
        "database": {"url": url},
        "broker": {"url": broker.url()},
        "ftp": {"address": account.address, "user": account.user, "password": account.password},
        "manager": {"ftp_every": "1s"},
        "scraper": {"sites": [{"name": "second", "start": [shop]}]},
    });
    fs::write(folder.join("symphony.toml"), toml::to_string(&servers).unwrap()).unwrap();
    fs::remove_file(folder.join("symphony-data/queue.db")).unwrap();
    let serve = Serve::start(folder, &[]);
    assert_eq!(contents(&serve).await, before);
    assert!(Serve::refusal(second, &in_postgres).contains("another `symphony serve`"));
    serve.expect_report(&serve.run_of("second").await).await;
    assert!(names(&ftp.home()).iter().any(|name| name.starts_with("second-")));
    assert!(!folder.join("symphony-data/queue.db").exists());

    // A backup of PostgreSQL opens in SQLite, and in another PostgreSQL.
    let (before, saved) = (contents(&serve).await, folder.join("saved").display().to_string());
    run(folder, &["backup", &saved]).unwrap();
    assert!(run(second, &[&["restore", &saved], &in_postgres[..]].concat()).unwrap_err().contains("has data"));
    let in_another = ["--set", &format!("database.url={}", postgres.create_database())];
    for (folder, options) in [(second, &in_another[..]), (third, &[])] {
        run(folder, &[&["restore", &saved], options].concat()).unwrap();
        assert_eq!(contents(&Serve::start(folder, options)).await, before);
    }
}
