//! The pages about prices: changes, sites, gone items and the chart.

use serde_json::{Value, json};
use symphony_adapters::unix_time::now_ms;
use symphony_model::records::Incoming;

use crate::{Node, fields::texts, item};

const HOUR_MS: i64 = 3_600_000;

/// Returns a state of an item. Its id is its number.
pub(crate) fn offer(number: u32, price: &str, availability: &str, hours_ago: i64) -> Incoming {
    let mut item = item(number).item;
    let (amount, currency) = price.split_once(' ').unwrap();
    let fields = json!({"price": {"amount": amount, "currency": currency}, "availability": availability});
    (item.id, item.fields) = (number.to_string(), serde_json::from_value(fields).unwrap());
    item.scraped_at_ms = now_ms() - hours_ago * HOUR_MS;
    Incoming::new(format!("{number} {hours_ago}"), item)
}

async fn report(leader: &Node, run: Value) {
    assert_eq!(leader.post("/v1/runs").json(&run).send().await.unwrap().status(), 200);
}

async fn leave(leader: &Node, id: &str, hours_ago: i64) {
    report(leader, json!({"site": "shop", "started_at_ms": now_ms() - hours_ago * HOUR_MS, "gone": [id]})).await;
}

#[tokio::test]
async fn changes_show_old_and_new_values_and_the_largest_falls() {
    let leader = Node::start_leader(1).await;
    leader.store(1, &[offer(1, "249 EUR", "in_stock", 99), offer(2, "10 EUR", "in_stock", 99)]).await.unwrap();
    leader.store(1, &[offer(2, "5 EUR", "in_stock", 50)]).await.unwrap();
    leader.store(1, &[offer(1, "199 EUR", "out_of_stock", 1)]).await.unwrap();
    let page = leader.html("/app/changes?site=&kind=changed").await;
    assert_eq!(texts(&page, "td.number"), ["€249 → €199 −20\u{a0}%", "€10 → €5 −50\u{a0}%"]);
    assert_eq!(texts(&page, ".differences li"), ["Availability: In stock → Out of stock"]);
    assert_eq!(texts(&page, "#day a"), ["Blend number 1"]);
    assert_eq!(texts(&page, "#week a"), ["Blend number 2", "Blend number 1"]);
    assert!(texts(&leader.html("/app/changes?site=other").await, "tr, .falls").is_empty());
    assert_eq!(leader.get("/app/changes?kind=odd").await.status(), 400);
}

#[tokio::test]
async fn a_gone_item_is_hidden_on_the_page_and_listed_by_the_api() {
    let leader = Node::start_leader(1).await;
    leader.store(1, &[offer(1, "1 EUR", "in_stock", 9), offer(2, "2 EUR", "in_stock", 9)]).await.unwrap();
    leave(&leader, "1", 1).await;
    assert_eq!(texts(&leader.html("/app/").await, "td.title a"), ["Blend number 2"]);
    assert_eq!(texts(&leader.html("/app/?gone=true&sort=title").await, "td.state"), ["Gone", "In stock"]);
    let rows = &leader.json("/v1/items?sort=title").await["rows"];
    assert!(rows[0]["gone_at_ms"].is_i64() && rows[1]["gone_at_ms"].is_null(), "{rows}");
}

#[tokio::test]
async fn the_chart_has_the_whole_history_and_no_line_while_the_item_is_gone() {
    let leader = Node::start_leader(1).await;
    // More changes than one query returns, of which only the first two are about the price.
    let stock = |hours| if hours % 2 == 0 { "in_stock" } else { "out_of_stock" };
    let mut states = vec![offer(1, "30 EUR", "in_stock", 1000), offer(1, "10 EUR", "in_stock", 900)];
    states.extend((501..=800).rev().map(|hours| offer(1, "20 EUR", stock(hours), hours)));
    leader.store(1, &states).await.unwrap();
    leave(&leader, "1", 500).await;
    let path = async || {
        leader.html("/app/items/1").await.split("<path d=\"").nth(1).unwrap().split('"').next().unwrap().to_owned()
    };
    assert_eq!(path().await, "M0.0 0.0H10.0V100.0H20.0V50.0H50.0");
    // It returns with its last message, as from a scraper that has lost its state.
    let back = Incoming { message_id: "1 501".into(), ..offer(1, "20 EUR", "out_of_stock", 300) };
    leader.store(1, &[back]).await.unwrap();
    // Only a later run shows that the price still holds.
    assert!(path().await.ends_with("M100.0 50.0H100.0"));
    let result = json!({"finished_at_ms": now_ms(), "complete": true, "items_seen": 1});
    report(&leader, json!({"site": "shop", "started_at_ms": now_ms() - 1, "result": result})).await;
    assert_eq!(path().await, "M0.0 0.0H10.0V100.0H20.0V50.0H50.0M70.0 50.0H100.0");
    assert_eq!(texts(&leader.html("/app/items/1").await, "#lowest b, circle.lowest"), ["€10", "€10"]);
    let month = leader.html("/app/items/1?range=month").await;
    assert_eq!(texts(&month, ".tabs [aria-current], #lowest b"), ["30 days", "€20"]);
    assert!(texts(&month, ".dates text").len() >= 4 && texts(&month, "circle.lowest").is_empty());
    leader.store(1, &[offer(1, "5 USD", "in_stock", 100)]).await.unwrap();
    assert_eq!(texts(&leader.html("/app/items/1").await, ".scale span"), ["$5.40", "$5.20", "$5.00", "$4.80", "$4.60"]);
}

#[tokio::test]
async fn a_broken_site_comes_first_with_its_remedy() {
    let leader = Node::start_leader(1).await;
    leader.store(1, &[item(1)]).await.unwrap();
    let finding = json!([{"broken": true, "text": "the selector `.price` finds nothing: correct it"}]);
    for (site, next_in_hours, findings) in [("a", 3, json!([])), ("b", -3, json!([])), ("c", 3, finding)] {
        let next_at_ms = now_ms() + next_in_hours * HOUR_MS + 60_000;
        let result = json!({"finished_at_ms": 2, "next_at_ms": next_at_ms, "complete": true, "findings": findings});
        report(&leader, json!({"site": site, "started_at_ms": 1, "result": result})).await;
    }
    report(&leader, json!({"site": "d", "started_at_ms": now_ms() - 30 * HOUR_MS})).await;
    let page = leader.html("/app/sites").await;
    assert_eq!(texts(&page, ".sites header"), ["cbroken", "boverdue", "doverdue", "aworks", "shopunknown"]);
    assert_eq!(texts(&page, ".bad .finding code"), [".price"]);
    assert_eq!(texts(&page, ".good dd")[1], "in 3 h");
}
