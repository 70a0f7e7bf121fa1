//! A few runs of the real program, whose verdict does not depend on the speed of the machine.

use std::{collections::BTreeSet, fs};

use reqwest::StatusCode;
use serde_json::{Value, json};
use sqlx::{Connection as _, SqliteConnection};
use symphony_test_support::{CALM_ELECTIONS, free_port, until, wait_until};
use symphony_tests::{
    cluster::until_ready,
    nodes::{IDS, NodeCluster},
    symphony::{Symphony, Visitor},
};

use crate::PROGRAM;

/// The pass goes through every adapter: UDP, disk, queue, HTTP, SQL, FTP and mail.
#[tokio::test]
async fn one_command_takes_a_whole_shop_to_the_database_again_and_again() {
    let folder = tempfile::tempdir().unwrap();
    let mut terms = Vec::new();
    for round in 1..=2 {
        // `--once` must scrape only once, however short the interval is.
        let arguments =
            ["dev", "--data=data", "--once", "--json", "--set=scraper.every=1ms"].iter().chain(&CALM_ELECTIONS);
        let mut pass = Symphony::start(PROGRAM, folder.path(), "once", arguments, &[]);
        pass.succeed();
        let output = pass.output();
        let pass: Value = serde_json::from_str(&output).unwrap_or_else(|error| panic!("{error}: {output}"));
        let figure = |name: &str| pass[name].as_u64().unwrap_or_else(|| panic!("{name} of {pass}"));
        assert_eq!((figure("items_scraped"), figure("items_stored")), (240, 240), "round {round}");
        assert!((1..=3).contains(&figure("leader")), "{pass}");
        assert!(figure("files_delivered") >= 1 && figure("mails") >= 1, "{pass}");
        assert!(figure("elapsed_ms") >= 1 && figure("peak_rss_mb") >= 1, "{pass}");
        terms.push(figure("term"));
    }
    assert!(terms[0] >= 1 && terms[1] > terms[0], "terms only rise: {terms:?}");
    let mails = folder.path().join("data/mail").read_dir().unwrap().count();
    assert!(mails >= 2, "a mail for the first leader and one for the first run, not {mails}");
    let url = format!("sqlite:{}/data/symphony.db?mode=ro", folder.path().display());
    let mut database = SqliteConnection::connect(&url).await.unwrap();
    let others = sqlx::query_scalar("SELECT subject FROM mails WHERE key NOT LIKE 'leader-%' AND state = 'sent'");
    assert_eq!(others.fetch_all(&mut database).await.ok(), Some(vec!["240 new items (shop)".to_owned()]));
}

#[tokio::test(flavor = "multi_thread")]
async fn serve_stores_the_products_of_a_site_and_has_them_after_a_restart() {
    let folder = tempfile::tempdir().unwrap();
    let [shop, address] = [free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    let arguments = ["shop", "--listen", &shop, "--products=3", "--set=shop.price_change_every=1day"];
    let _shop = Symphony::start(PROGRAM, folder.path(), "shop", arguments, &[]);
    until_ready(&Visitor::new(), [format!("http://{shop}")]).await;
    let start = || {
        let arguments = ["serve", "--listen", &address, "--private-network", "--set=manager.listen=127.0.0.1:0"];
        let mut serve = Symphony::start(PROGRAM, folder.path(), "serve", arguments, &[]);
        assert!(wait_until(|| !serve.is_running() || serve.output().contains("Ctrl-C")));
        assert!(serve.is_running(), "{}", serve.log());
        serve
    };

    let mut serve = start();
    let owner = Visitor::bearing(&fs::read_to_string(folder.path().join("symphony-data/api.token")).unwrap());
    let site = json!({"start": [format!("http://{shop}/")], "delay": "0s"});
    let add = || owner.client().put(format!("http://{address}/v1/sites/shop")).json(&site).send();
    until("the new site", async || add().await.is_ok_and(|response| response.status().is_success())).await;
    let stored = async || {
        let page: Value = owner.try_json(&format!("http://{address}/v1/items")).await?;
        Some(page["rows"].as_array()?.iter().map(|row| row["id"].to_string()).collect::<BTreeSet<_>>())
    };
    let items = until("the products", async || stored().await.filter(|items| items.len() == 3)).await;
    serve.stop();

    let mut serve = start();
    assert_eq!(until("the items", stored).await, items);
    serve.stop();
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_tells_how_it_is_and_ends_in_good_order_when_asked() {
    let folder = tempfile::tempdir().unwrap();
    let visitor = Visitor::new();
    let [shop, file_server, operations] =
        [free_port(), free_port(), free_port()].map(|port| format!("127.0.0.1:{port}"));
    let password = [("SYMPHONY_FTP_SERVER__PASSWORD", "secret".to_owned())];
    let operations_key = format!("ftp_server.operations={operations}");
    let ftp = ["ftp", "--listen", &file_server, "--root", "ftp", "--set", &operations_key];
    let roles = [
        (Symphony::start(PROGRAM, folder.path(), "shop", ["shop", "--listen", &shop], &[]), &shop),
        (Symphony::start(PROGRAM, folder.path(), "ftp", ftp, &password), &operations),
    ];
    for (mut role, address) in roles {
        for path in ["healthz", "readyz", "metrics"] {
            let url = format!("http://{address}/{path}");
            assert_eq!(until(&url, || visitor.try_get(&url)).await.status(), StatusCode::OK, "{url}");
        }
        let metrics = visitor.get(&format!("http://{address}/metrics")).await.text().await.unwrap();
        assert!(metrics.contains("symphony_http_requests_total"), "{metrics}");
        assert_eq!(visitor.get(&format!("http://{address}/nowhere")).await.status(), StatusCode::NOT_FOUND);
        role.stop();
        assert!(visitor.try_get(&format!("http://{address}/healthz")).await.is_none());
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn nodes_elect_tell_their_hooks_and_hand_over_when_asked_to_end() {
    let mut cluster = NodeCluster::running(PROGRAM).await;
    let (term, old) = cluster.leader(&IDS).await;
    cluster.process(old).stop();
    let others: Vec<_> = IDS.into_iter().filter(|id| *id != old).collect();
    let (new_term, new) =
        until("another leader in the hooks", async || Some(cluster.leader(&others).await).filter(|(_, id)| *id != old))
            .await;
    assert!(new_term > term, "{new} in term {new_term} after {old} in term {term}");
    for id in &others {
        cluster.process(*id).stop();
    }
    // The hook of the remaining follower was called for both leaders.
    let third = 6 - old - new;
    let told = &cluster.told()[usize::from(third) - 1];
    for (term, leader) in [(term, old), (new_term, new)] {
        assert!(told.contains(&format!("follower {term} {leader}\n")), "{told}");
    }
}
