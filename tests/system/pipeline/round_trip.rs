//! Seeded numbers and texts come out of the manager as they went into the queue or the API.

use libtest_mimic::Trial;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use serde_json::{Value, json};
use symphony_adapters::broker::Message;
use symphony_config as config;
use symphony_shop as shop;
use symphony_test_support::until;
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    queue::ready,
    runtime::block_on,
    servers::{
        postgres::{self, Postgres},
        rabbitmq,
        shared::VirtualHost,
        trial,
    },
    symphony::Visitor,
};

use crate::PROGRAM;

const ITEMS: u64 = 100;

/// Pieces of texts that need care in JSON, SQL or CSV.
const PIECES: [&str; 14] =
    ["\"", "\\", "\\u0000", "'", ",", "\n", "\r", "\t", " ", "\u{1}", "\u{2028}", "e\u{301}", "007", "$1"];

pub(crate) fn trials() -> Vec<Trial> {
    vec![
        trial(
            "round_trip::through RabbitMQ and PostgreSQL",
            &[rabbitmq::PROGRAMS, postgres::PROGRAMS].concat(),
            || {
                let queue = VirtualHost::take();
                let server = Postgres::start();
                block_on(values_stay(&queue.url(), &server.create_database()));
            },
        ),
        trial("round_trip::through SQLite", &[], || {
            let folder = tempfile::tempdir().unwrap();
            let url = |name| format!("sqlite:{}", folder.path().join(name).display());
            block_on(values_stay(&url("queue.db"), &url("symphony.db")));
        }),
    ]
}

async fn values_stay(broker: &str, database: &str) {
    let items: Vec<_> = (0..ITEMS).map(item).collect();
    let (published, posted) = items.split_at(items.len() / 2);
    let queue = ready(broker, &config::Broker::default().queue).await;
    for item in published {
        let body = item.to_string().into();
        queue
            .publish(&Message { id: item["id"].to_string(), content_type: "application/json".into(), body })
            .await
            .unwrap();
    }
    // Only one process at a time can open the embedded queue.
    queue.close().await;
    drop(queue);

    let cluster = Cluster::new(PROGRAM, 1, broker, database, "", shop::site("http://127.0.0.1:1"));
    let _roles = [cluster.start_node(1), cluster.start("manager", &[])];
    let visitor = Visitor::bearing(TOKEN);
    let url = |path: &str| format!("{}/v1/{path}", cluster.manager);
    let entries: Vec<_> = posted.iter().map(|item| json!({"message_id": item["id"], "item": item})).collect();
    let post = async |visitor: &Visitor| {
        let response = visitor.client().post(url("items")).json(&json!({"items": entries})).send().await;
        Some(response.ok()?.status())
    };
    until("the request", async || post(&visitor).await.filter(|status| *status == 200)).await;
    until("the refusal", async || post(&Visitor::new()).await.filter(|status| *status == 401)).await;
    until("the files", async || visitor.try_json::<Value>(&url("files")).await).await;
    until("all items", async || {
        visitor.try_json::<Value>(&url("status")).await.filter(|it| it["counts"]["items"] == ITEMS)
    })
    .await;

    let text = async |path| visitor.get(&url(path)).await.text().await.unwrap();
    let exported: Vec<Value> = text("export/items.jsonl").await.lines().map(|line| line.parse().unwrap()).collect();
    let table = text("export/items.csv").await;
    let listed: Value = visitor.json(&url("items?limit=200")).await;
    let changes: Value = visitor.json(&url("changes?limit=200")).await;
    for sent in &items {
        let id = &sent["id"];
        for rows in [&exported, listed["rows"].as_array().unwrap()] {
            let read = rows.iter().find(|row| row["id"] == *id).unwrap();
            assert_eq!((&read["title"], &read["fields"]), (&sent["title"], &sent["fields"]), "{id}");
        }

        let change = changes["rows"].as_array().unwrap().iter().find(|row| row["item_id"] == *id).unwrap();
        assert_eq!(change["title"], sent["title"], "{id}");
        for (name, value) in sent["fields"].as_object().unwrap() {
            assert_eq!(change["fields"][name]["new"], *value, "{id}");
        }

        let fields = &sent["fields"];
        let quoted = fields["c"].as_str().unwrap().replace('"', "\"\"");
        let cells = format!(",{},{},EUR,\"{quoted}\",", fields["a"], fields["b"]["amount"]);
        assert!(table.contains(&cells), "{id}: {cells}");
    }
}

fn item(seed: u64) -> Value {
    let random = &mut StdRng::seed_from_u64(seed);
    let numbers: Vec<_> = (0..20).map(|_| number(random)).collect();
    let fields = json!({
        "a": number(random),
        "b": {"amount": number(random), "currency": "EUR"},
        "c": text(random) + ",",
        "d": {text(random): numbers},
    });
    let id = format!("seed-{seed}");
    json!({"id": id, "site": "own", "url": "", "title": text(random), "fields": fields, "scraped_at_ms": 1})
}

fn number(random: &mut StdRng) -> Value {
    match random.random_range(0..6) {
        0 => random.random::<i64>().into(),
        1 => random.random::<u64>().into(),
        2 => f64::from_bits(random.random_range(0..f64::INFINITY.to_bits())).into(),
        3 => f64::from(random.random::<i32>()).into(),
        _ => (random.random_range(-1.0..1.0) * 10_f64.powi(random.random_range(-8..22))).into(),
    }
}

fn text(random: &mut StdRng) -> String {
    let piece = |_| match PIECES.get(random.random_range(0..2 * PIECES.len())) {
        Some(piece) => (*piece).to_owned(),
        None => random.random_range('a'..=char::MAX).to_string(),
    };
    (0..12).map(piece).collect()
}
