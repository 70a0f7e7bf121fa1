//! Walks the routes of every role with its default access: without a token, and with each kind of token.

use std::collections::BTreeSet;

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::{Value, json};
use symphony_adapters::http::Bearer;
use symphony_model::api::{SCRAPER_TOKEN_PURPOSE, published};
use symphony_shop as shop;
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, TOKEN, until_ready},
    nodes::NodeCluster,
    runtime::block_on,
    servers::trial,
    symphony::Visitor,
};

use crate::PROGRAM;

const METRICS_TOKEN: &str = "token-for-the-metrics";
const HEALTH_CHECKS: [&str; 5] = ["/healthz", "/readyz", "/leader", "/leader/events", "/follower"];
/// The sources that list the pages.
const PAGES: &str = concat!(
    include_str!("../../../node-linux/roles/web/src/ui.rs"),
    include_str!("../../../node-linux/prices/web/src/ui.rs")
);

type Route = (Method, String);

pub(crate) fn trials() -> Vec<Trial> {
    vec![trial("access::each_token_opens_only_its_routes_in_every_role", &[], || block_on(walk_all_roles()))]
}

async fn walk_all_roles() {
    let address = || format!("127.0.0.1:{}", free_port());
    let (ftp, shop) = (address(), address());
    let more = format!(
        "[ftp_server]\nlisten = \"{}\"\noperations = \"{ftp}\"\npassword = \"secret\"\n\n[shop]\nlisten = \"{shop}\"\n",
        address()
    );
    let cluster =
        Cluster::new(PROGRAM, 1, "sqlite:queue.db", "sqlite:symphony.db", &more, shop::site("http://127.0.0.1:1"));
    let metrics = [("SYMPHONY_API__METRICS_TOKEN", METRICS_TOKEN.to_owned())];
    let _node = cluster.start_node_by(PROGRAM, 1, &metrics);
    let _roles = ["manager", "ftp", "shop"].map(|role| cluster.start_as(role, role, &[], &metrics));
    let _scraper = cluster.start_as(
        "scraper",
        "scraper",
        &["--set", "broker.url=sqlite:scraper.db", "--set", "scraper.every=1h"],
        &metrics,
    );
    let web = cluster.urls()[&1].clone();
    let [ftp, shop] = [ftp, shop].map(|address| format!("http://{address}"));
    let owner = Visitor::new();
    until_ready(&owner, [&web, &cluster.manager, &cluster.scraper, &ftp, &shop]).await;
    until("the leader", async || owner.try_json::<Value>(&format!("{}/v1/status", cluster.manager)).await).await;

    let mut tokens = Vec::new();
    for scope in ["send", "read", "all"] {
        let request = owner.client().post(format!("{web}/v1/tokens")).json(&json!({"name": scope, "scope": scope}));
        let made: Value = request.bearer_auth(TOKEN).send().await.unwrap().json().await.unwrap();
        tokens.push((scope, made["token"].as_str().unwrap().to_owned()));
    }
    let scrapers_token = Bearer::new(TOKEN).unwrap().sign(SCRAPER_TOKEN_PURPOSE);
    let others: Vec<_> = tokens.iter().map(|(_, token)| token.as_str()).chain([scrapers_token.as_str()]).collect();

    let routes_of_web = documented(&web).await;
    for (server, routes) in [(&web, routes_of_web.clone()), (&cluster.manager, documented(&cluster.manager).await)] {
        walk_with_tokens_of_programs(server, &routes, &tokens).await;
        walk_without_rights(server, &routes, &[&scrapers_token]).await;
        walk_pages(server).await;
    }

    let get = |path: &str| (Method::GET, path.to_owned());
    let site = format!("{}/shop", published::PATH);
    let of_scraper = [
        get("/metrics"),
        get("/v1/pipeline"),
        get("/v1/trace"),
        get(published::PATH),
        get(&site),
        (Method::POST, site),
    ];
    walk_without_rights(&cluster.scraper, &of_scraper, &others[..3]).await;
    for route in &of_scraper {
        assert!(is_admitted(status(&cluster.scraper, route, Some(&scrapers_token)).await), "{route:?}");
    }
    for server in [&ftp, &shop] {
        walk_without_rights(server, &[get("/metrics")], &others).await;
    }
    for server in [&web, &cluster.manager, &cluster.scraper, &ftp, &shop] {
        assert_eq!(status(server, &get("/metrics"), Some(METRICS_TOKEN)).await, 200, "{server}");
    }

    walk_node(NodeCluster::new(PROGRAM), &routes_of_web, &others).await;
    if cfg!(target_os = "linux") {
        walk_node(NodeCluster::new(PROGRAM).with_command(&["exec", "--", "true"]), &routes_of_web, &others).await;
    }
}

/// Returns the routes in the OpenAPI document of a server, without the health checks.
async fn documented(server: &str) -> Vec<Route> {
    let document: Value = Visitor::new().json(&format!("{server}/openapi.json")).await;
    let mut routes = Vec::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        let methods = methods.as_object().unwrap().keys().filter(|_| !HEALTH_CHECKS.contains(&path.as_str()));
        routes.extend(methods.map(|method| {
            (method.to_uppercase().parse().unwrap(), path.replace("{format}", "csv").replace(['{', '}'], ""))
        }));
    }
    assert!(routes.len() > 50, "{routes:?}");
    routes
}

/// Checks that only health checks answer without a token, or with one of `foreign`.
async fn walk_without_rights(server: &str, routes: &[Route], foreign: &[&str]) {
    for route in routes {
        let metrics = (route.1 != "/metrics").then_some(METRICS_TOKEN);
        for token in foreign.iter().copied().chain(metrics).map(Some).chain([None]) {
            assert_eq!(status(server, route, token).await, 401, "{server} {route:?} {token:?}");
        }
        if route.0 == Method::GET {
            assert!(is_admitted(status(server, route, Some(TOKEN)).await), "{server} {route:?}");
        }
    }
    for path in HEALTH_CHECKS {
        assert!(is_admitted(status(server, &(Method::GET, path.to_owned()), None).await), "{server}{path}");
    }
}

async fn walk_with_tokens_of_programs(server: &str, routes: &[Route], tokens: &[(&str, String)]) {
    for (route @ (method, path), (scope, token)) in
        routes.iter().flat_map(|route| tokens.iter().map(move |it| (route, it)))
    {
        let is_allowed = match *scope {
            _ if path.starts_with("/v1/tokens") || path == "/v1/password" => false,
            "send" => method == Method::POST && path == "/v1/items",
            "read" => method == Method::GET,
            // These need no body, and would stop the only leader.
            _ if method == Method::POST && path.starts_with("/v1/election") => continue,
            _ => true,
        };
        let status = status(server, route, Some(token)).await;
        assert!(if is_allowed { is_admitted(status) } else { status == 403 }, "{server} {route:?} {scope}: {status}");
    }
}

async fn walk_pages(server: &str) {
    let paths: BTreeSet<_> = PAGES.split('"').filter(|text| text.starts_with("/app")).collect();
    assert!(paths.len() > 30, "{paths:?}");
    let live =
        ["/", "/app/cluster", "/app/cluster/events", "/app/pipeline", "/app/pipeline/events", "/app/export/items.csv"];
    for path in paths.into_iter().chain(live).filter(|path| !matches!(*path, "/app/login" | "/app/password")) {
        for method in [Method::GET, Method::POST] {
            let request = Visitor::new().client().request(method, format!("{server}{}", path.replace(['{', '}'], "")));
            let response = request.send().await.unwrap();
            assert!(response.headers()["location"].to_str().unwrap().starts_with("/app/login"), "{server}{path}");
        }
    }
}

/// A node has some of the routes of a web node.
async fn walk_node(mut nodes: NodeCluster, routes_of_web: &[Route], foreign: &[&str]) {
    nodes.start(1);
    let server = nodes.url(1);
    until("the node", async || Visitor::new().try_json::<Value>(&format!("{server}/v1/members")).await).await;
    let mut routes = Vec::new();
    for route in routes_of_web {
        if status(&server, route, None).await != 404 {
            routes.push(route.clone());
        }
    }
    assert!(routes.contains(&(Method::GET, "/v1/value".to_owned())) && routes.len() > 15, "{routes:?}");
    walk_without_rights(&server, &routes, foreign).await;
}

async fn status(server: &str, (method, path): &Route, token: Option<&str>) -> u16 {
    let request = Visitor::new().client().request(method.clone(), format!("{server}{path}"));
    let request = token.into_iter().fold(request, reqwest::RequestBuilder::bearer_auth);
    request.send().await.unwrap().status().as_u16()
}

fn is_admitted(status: u16) -> bool {
    !matches!(status, 401 | 403)
}
