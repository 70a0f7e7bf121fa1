//! In a cluster, a scraper reads the previews, so that they show what a run will see.

use std::{
    fs,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
};

use axum::{
    Router,
    response::{Html, IntoResponse as _, Redirect},
    routing::get,
};
use libtest_mimic::Trial;
use serde_json::{Value, json};
use symphony_test_support::{free_port, until};
use symphony_tests::{
    cluster::{Cluster, TOKEN, until_ready},
    fleet::shop::Shop,
    runtime::block_on,
    servers::{rabbitmq, shared::VirtualHost, trial},
    symphony::Visitor,
};
use tokio::{
    io::copy_bidirectional,
    net::{TcpListener, TcpStream},
    sync::watch,
};

use crate::PROGRAM;

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial("previews::a_scraper_reads_them_for_managers_alone", rabbitmq::PROGRAMS, || {
            let rabbitmq = VirtualHost::take();
            block_on(a_scraper_reads_them(&rabbitmq.url()));
        }),
        trial("previews::a_long_one_is_followed_at_every_node", rabbitmq::PROGRAMS, || {
            let rabbitmq = VirtualHost::take();
            block_on(a_long_one(&rabbitmq.url()));
        }),
    ]
}

async fn a_scraper_reads_them(broker: &str) {
    let shop = Shop::start(3).await;
    let no_ftp = format!("[ftp]\naddress = \"127.0.0.1:{}\"\n", free_port());
    let cluster = Cluster::new(PROGRAM, 1, broker, "sqlite:symphony.db", &no_ftp, symphony_shop::site(&shop.url));
    let shared = [
        ("SYMPHONY_API__PRIVATE_HOSTS", r#"["127.0.0.1", "shop.test"]"#.to_owned()),
        ("SYMPHONY_MANAGER__SCRAPERS", json!([cluster.scraper]).to_string()),
    ];
    let _web = cluster.start_node_by(PROGRAM, 1, &shared);
    let _manager = cluster.start_as("manager", "manager", &[], &shared);
    let operator = Visitor::bearing(TOKEN);
    until_ready(&operator, [&cluster.manager]).await;
    let preview = async |server: &str, start: &str| {
        let mut site = shop.site("list");
        site["start"] = json!([format!("{start}/list/1")]);
        let answer = operator.client().post(format!("{server}/v1/previews/site")).json(&site).send().await.unwrap();
        (answer.status().as_u16(), answer.json::<Value>().await.unwrap())
    };

    // Without a scraper, the manager reads the page, and a warning names the missing scraper.
    let (_, own) = preview(&cluster.manager, &shop.url).await;
    assert_eq!(own["items"].as_array().unwrap().len(), 3);
    assert!(own["warnings"].to_string().contains(&cluster.scraper), "{own}");
    let (status, failed) = preview(&cluster.manager, &format!("http://127.0.0.1:{}", free_port())).await;
    assert_eq!(status, 200);
    assert_eq!(failed["is_unreachable"], true);
    assert!(failed["failure"].to_string().contains(&cluster.scraper), "{failed}");

    // Only the scraper reaches shop.test: through a proxy, which is the shop itself.
    let of_scraper = [
        ("HTTP_PROXY", shop.url.clone()),
        ("NO_PROXY", "localhost,127.0.0.1".to_owned()),
        ("SYMPHONY_SCRAPER__SITES", "[]".to_owned()),
        ("SYMPHONY_SCRAPER__EVERY", "1h".to_owned()),
    ];
    let _scraper = cluster.start_as("scraper", "scraper", &[], &of_scraper);
    until_ready(&operator, [&cluster.scraper]).await;
    // It refuses everybody else as soon as it has its orders.
    until("the orders", async || (preview(&cluster.scraper, &shop.url).await.0 == 403).then_some(())).await;
    let (_, read) = preview(&cluster.manager, "http://shop.test").await;
    assert_eq!(read["items"].as_array().map(Vec::len), Some(3), "{read}");

    // A private host that is not listed stays closed, also behind a redirect.
    let closed = Shop::start(1).await;
    let unlisted = closed.url.replace("127.0.0.1", "localhost");
    assert_eq!(preview(&cluster.manager, &unlisted).await.0, 422);
    shop.lock().hook = Some(Box::new(move |_, request| {
        (request.path == "/list/1").then(|| Redirect::temporary(&format!("{unlisted}/list/1")).into_response())
    }));
    assert_eq!(preview(&cluster.manager, &shop.url).await.1["items"], json!([]));
    assert!(closed.lock().requests.is_empty());
}

async fn a_long_one(broker: &str) {
    let shop = SlowShop::start().await;

    let no_ftp = format!("[ftp]\naddress = \"127.0.0.1:{}\"\n", free_port());
    let cluster = Cluster::new(PROGRAM, 3, broker, "sqlite:symphony.db", &no_ftp, symphony_shop::site(&shop.url));
    name_urls(&cluster);
    let second = format!("127.0.0.1:{}", free_port());
    let scrapers = [cluster.scraper.clone(), format!("http://{second}")];
    let standby = format!("127.0.0.1:{}", free_port());
    let managers = [cluster.manager.clone(), format!("http://{standby}")];
    let any_scraper = in_turns(scrapers.clone()).await;
    let shared = [
        ("SYMPHONY_WEB__MANAGERS", json!([in_turns(managers.clone()).await]).to_string()),
        ("SYMPHONY_API__PRIVATE_HOSTS", r#"["127.0.0.1"]"#.to_owned()),
        ("SYMPHONY_MANAGER__SCRAPERS", json!([any_scraper]).to_string()),
        ("SYMPHONY_SCRAPER__SITES", "[]".to_owned()),
        ("SYMPHONY_SCRAPER__EVERY", "1h".to_owned()),
    ];
    let _nodes = [1, 2, 3].map(|id| cluster.start_node_by(PROGRAM, id, &shared));
    let _roles = ["manager", "scraper"].map(|role| cluster.start_as(role, role, &[], &shared));
    let own = [
        ("SYMPHONY_SCRAPER__OPERATIONS", second),
        ("SYMPHONY_SCRAPER__STATE", "second".to_owned()),
        ("SYMPHONY_MANAGER__LISTEN", standby),
    ];
    let variables = [&shared[..], &own].concat();
    let _more = ["manager", "scraper"].map(|role| cluster.start_as(&format!("{role}-2"), role, &[], &variables));

    let visitor = Visitor::new();
    let client = visitor.client();
    let nodes = cluster.urls();
    until_ready(&visitor, nodes.values().chain(&managers).chain(&scrapers)).await;
    for events in scrapers.map(|url| format!("{url}/v1/previews/site/events")) {
        until("the orders", async || (client.post(&events).send().await.ok()?.status() == 403).then_some(())).await;
    }

    let form =
        |path| client.post(format!("{}{path}", nodes[&1])).header("content-type", "application/x-www-form-urlencoded");
    let login = form("/app/login").body(format!("token={TOKEN}")).send().await.unwrap();
    let cookie = login.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap();
    let page = async |node: &str, path: &str| {
        client.get(format!("{node}{path}")).header("cookie", cookie).send().await.unwrap().text().await.unwrap()
    };
    let blank = page(&nodes[&1], "/app/add").await;
    let csrf = blank.split_once("name=\"csrf\"").unwrap().1.split('"').nth(1).unwrap();
    let fields = format!("csrf={csrf}&addresses={}/rug", shop.url);
    let begun = form("/app/add").header("cookie", cookie).body(fields).send().await.unwrap();
    let job = begun.headers()["location"].to_str().unwrap();

    until("the progress", async || page(&nodes[&2], job).await.contains(" sent, after").then_some(())).await;
    shop.may_answer.send_replace(true);
    for node in nodes.values() {
        let result = until("the preview", async || Some(page(node, job).await).filter(|it| it.contains("€80"))).await;
        assert!(!result.contains(&any_scraper), "the manager has read it: {result}");
    }
    assert_eq!(shop.answers.load(Ordering::SeqCst), 1);
}

/// Gives each member its URL. Without one, a node expects the others at its own port.
fn name_urls(cluster: &Cluster) {
    let path = cluster.folder().join("symphony.toml");
    let mut settings = fs::read_to_string(&path).unwrap();
    for (id, url) in cluster.urls() {
        settings = settings.replace(&format!("{{ id = {id},"), &format!("{{ id = {id}, url = {url:?},"));
    }
    fs::write(path, settings).unwrap();
}

/// A shop that asks for a long pause, and then holds its page back until the test lets it go.
struct SlowShop {
    url: String,
    may_answer: watch::Sender<bool>,
    answers: Arc<AtomicUsize>,
}

impl SlowShop {
    async fn start() -> Self {
        let (may_answer, mut gate) = watch::channel(false);
        let answers = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&answers);
        let rug = move || async move {
            gate.wait_for(|is_open| *is_open).await.unwrap();
            counter.fetch_add(1, Ordering::SeqCst);
            Html("<h1>Rug</h1><p class=price>€80</p><button>Add to cart</button>")
        };
        let routes = Router::new().route("/robots.txt", get("User-agent: *\nCrawl-delay: 20")).route("/rug", get(rug));

        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        tokio::spawn(async { axum::serve(listener, routes).await });
        Self { url, may_answer, answers }
    }
}

/// Returns a URL whose connections go to each server in turn, like the name of a scaled service under Compose.
async fn in_turns(servers: [String; 2]) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    tokio::spawn(async move {
        for server in servers.into_iter().cycle() {
            let (mut client, _) = listener.accept().await.unwrap();
            tokio::spawn(async move {
                copy_bidirectional(&mut client, &mut TcpStream::connect(server.trim_start_matches("http://")).await?)
                    .await
            });
        }
    });
    url
}
