//! Records that are no offers: their pages, the rules about them, and their removal.

use std::{pin::pin, time::Duration};

use serde_json::{Value, json};
use symphony_store::HeavyPermit;
use symphony_test_support::until;
use tokio::time::timeout;

use crate::{
    Node, browser,
    fields::texts,
    own_items::{changes, entry, post},
    signed,
};

/// Returns a leader that has stored these states of the item `a`, at the times 1, 2 and so on.
async fn leader_with(states: &[Value]) -> Node {
    let leader = Node::start_leader(1).await;
    let entries: Vec<_> = (1..).zip(states).map(|(at_ms, fields)| entry("own", "a", at_ms, fields)).collect();
    assert_eq!(post(&leader, &entries).await.0, 200);
    leader
}

async fn put_rule(leader: &Node, rule: &Value) -> u16 {
    let request = signed(browser().put(format!("{}/v1/rules/mine", leader.url))).json(rule);
    request.send().await.unwrap().status().as_u16()
}

async fn remove(leader: &Node, path: &str) -> u16 {
    signed(browser().delete(format!("{}/v1/items/{path}", leader.url))).send().await.unwrap().status().as_u16()
}

async fn causes_about_rules(leader: &Node) -> Vec<String> {
    let status = leader.json("/v1/status").await;
    let entries = status["problems"]["entries"].as_array().unwrap().iter().filter(|entry| entry["kind"] == "rule");
    entries.map(|entry| entry["cause"].as_str().unwrap().to_owned()).collect()
}

#[tokio::test]
async fn the_numbers_of_a_record_have_charts_and_its_pages_have_no_words_of_a_shop() {
    let sensor = |heat: &str| json!({"air": {"heat": heat}, "available": heat != "9", "floor": 2});
    let euros = |amount: u32| json!({"amount": amount, "currency": "EUR"});
    let order = |total| json!({"total": euros(total), "discount": euros(5)});
    for (states, chart, values, other) in [
        (["21.5", "-3", "9"].map(sensor), "Air.heat", ["9", "-3", "21.5"], "floor"),
        ([120, 80, 90].map(order), "Total", ["€90", "€80", "€120"], "discount"),
    ] {
        let leader = leader_with(&states).await;
        let page = leader.html("/app/items/a").await;
        assert_eq!(texts(&page, "section:has(.chart) h2"), [chart]);
        assert_eq!(texts(&page, "section:has(.chart) dd"), values);
        let chosen = leader.html(&format!("/app/items/a?field={other}")).await;
        assert_eq!(texts(&chosen, "section:has(.chart) h2")[0].to_lowercase(), other);

        let lists = [leader.html("/app/items").await, leader.html("/app/changes").await];
        let shown = [texts(&page, "article"), texts(&lists[0], "table"), texts(&lists[1], "table")].concat().concat();
        for word in ["price", "stock", "offer", "product", "shop"] {
            assert!(!shown.to_lowercase().contains(word), "{word}: {shown}");
        }
    }
}

#[tokio::test]
async fn the_charts_of_a_long_history_reach_back_to_its_first_values() {
    // `a` never changes, and `b` only long before the latest changes.
    let state = |step: u32| json!({"a": 7, "b": step.min(1), "c": {"in": step}, "d": step, "e": step, "f": step});
    let leader = leader_with(&Vec::from_iter((0..450).map(state))).await;
    for (query, charts, lowest, highest) in [
        ("", &["B", "C.in", "D", "E"][..], &["0"; 4][..], &["1", "449", "449", "449"][..]),
        ("?field=f", &["F"], &["0"], &["449"]),
    ] {
        let page = leader.html(&format!("/app/items/a{query}")).await;
        assert_eq!(texts(&page, "section:has(.chart) h2"), charts);
        assert_eq!(texts(&page, "section:has(.chart) p > b:first-of-type"), lowest);
        assert_eq!(texts(&page, "section:has(.chart) p > b:last-of-type"), highest);
        assert_eq!(texts(&page, "#numbers > .action a").len(), 6 - charts.len());
    }

    let constant = leader.html("/app/items/a?field=a").await;
    assert_eq!(texts(&constant, "section:has(.chart) dd"), ["7"]);
}

#[tokio::test]
async fn the_chart_of_a_silent_sensor_ends_with_its_last_reading() {
    let leader = leader_with(&[20, 30, 30].map(|heat| json!({"heat": heat}))).await;
    assert!(leader.html("/app/items/a").await.contains("H50.0V"));
}

#[tokio::test]
async fn an_ambiguous_column_is_a_problem_until_the_setting_gives_charts_and_exports_its_numbers() {
    let leader = Node::start_leader(1).await;
    let put_feed = async |decimal: Option<&str>| {
        let feed = json!({"path": "*.csv", "columns": {"price": ""}, "decimal": decimal});
        let response = signed(browser().put(format!("{}/v1/feeds/tanks", leader.url))).json(&feed).send().await;
        assert!(response.unwrap().status().is_success());
    };
    let problems = async || leader.json("/v1/status").await["problems"]["entries"].to_string();

    put_feed(None).await;
    leader.store_file(1, "/a.csv", b"id;name;Level;Load\nT1;Tank;-1.250;2.500\n").await.unwrap();
    until("the problem", async || problems().await.contains("Level")).await;
    assert_eq!(problems().await.matches(r#""kind":"list""#).count(), 1);
    put_feed(Some(",")).await;
    until("the end of the problem", async || !problems().await.contains("Level")).await;

    let item = &leader.json("/v1/items").await["rows"][0];
    assert_eq!(item["fields"]["level"], "-1.250");
    assert!(leader.get("/v1/export/items.csv").await.text().await.unwrap().contains(",-1250,"));
    let page = leader.html(&format!("/app/items/{}", item["id"].as_str().unwrap())).await;
    assert_eq!(texts(&page, "section:has(.chart) dd")[0].replace(',', ""), "-1250");
}

#[tokio::test]
async fn a_rule_that_cannot_fire_is_refused_or_a_problem_until_it_can() {
    let leader = leader_with(&[json!({"air": {"mode": "auto"}})]).await;
    assert_eq!(put_rule(&leader, &json!({"limits": ["air.heat > 30"]})).await, 422);
    for (rule, lacking) in
        [(json!({"site": "own", "price_fell": 0}), "a price"), (json!({"changed": ["air.mood"]}), "air.mood")]
    {
        assert!(put_rule(&leader, &rule).await < 300, "{rule}");
        let causes = causes_about_rules(&leader).await;
        assert!(matches!(causes.as_slice(), [cause] if cause.contains(lacking)), "{causes:?}");
    }

    // The only item with the field is not among the latest.
    post(&leader, &[entry("own", "a", 2, &json!({"air": {"mood": "calm"}}))]).await;
    post(&leader, &Vec::from_iter((0..100).map(|id| entry("own", &format!("b{id}"), 1, &json!({}))))).await;
    assert_eq!(causes_about_rules(&leader).await, [""; 0]);
}

#[tokio::test]
async fn a_value_that_a_limit_cannot_judge_is_a_problem_until_it_is_replaced() {
    let leader = leader_with(&[json!({"heat": "ERR"})]).await;
    post(&leader, &[entry("own", "b", 1, &json!({"heat": 20}))]).await;
    put_rule(&leader, &json!({"site": "own", "limits": ["heat above 30"]})).await;
    until("the problem", async || causes_about_rules(&leader).await.concat().contains("ERR")).await;

    post(&leader, &[entry("own", "a", 2, &json!({"heat": "<5"}))]).await;
    until("the end of the problem", async || causes_about_rules(&leader).await.is_empty()).await;

    let token = leader.database.leader().await.unwrap().unwrap().token;
    let mails = leader.database.claim_mails(&token, 100, Duration::from_secs(3600)).await.unwrap();
    assert_eq!(mails.iter().filter(|claimed| claimed.mail.key.starts_with("muted-")).count(), 1);
}

#[tokio::test]
async fn a_source_that_renames_the_field_of_a_limit_is_a_problem_until_the_field_is_back() {
    let leader = leader_with(&[json!({"heat": 20})]).await;
    post(&leader, &[entry("other", "b", 1, &json!({"heat": 20})), entry("shop", "c", 1, &json!({}))]).await;
    put_rule(&leader, &json!({"limits": ["heat above 30"]})).await;

    post(&leader, &[entry("own", "a", 2, &json!({"temperature": 35}))]).await;
    until("the problem", async || !causes_about_rules(&leader).await.is_empty()).await;
    let causes = causes_about_rules(&leader).await;
    assert!(matches!(causes.as_slice(), [cause] if cause.contains("“own”")), "{causes:?}");

    let token = leader.database.leader().await.unwrap().unwrap().token;
    until("the notice", async || {
        let mails = leader.database.claim_mails(&token, 100, Duration::from_secs(3600)).await.unwrap();
        mails.iter().any(|claimed| claimed.mail.key.starts_with("muted-"))
    })
    .await;

    post(&leader, &[entry("own", "a", 3, &json!({"heat": 20}))]).await;
    until("the end of the problem", async || causes_about_rules(&leader).await.is_empty()).await;
}

#[tokio::test]
async fn a_removed_record_is_gone_until_a_later_state_comes() {
    let leader = leader_with(&[json!({"step": 1})]).await;
    put_rule(&leader, &json!({"site": "own", "gone": true})).await;
    let unsigned = browser().delete(format!("{}/v1/items/a", leader.url)).send().await.unwrap();
    assert_eq!(unsigned.status(), 401);
    for (path, status) in [("b", 404), ("a?at_ms=1", 409), ("a?at=9", 400), ("a?at_ms=9", 204), ("a?at_ms=9", 204)] {
        assert_eq!(remove(&leader, path).await, status, "{path}");
    }
    assert_eq!(leader.json("/v1/items/a").await["gone_at_ms"], 9);
    assert_eq!(causes_about_rules(&leader).await, [""; 0]);

    for at_ms in [5, 10] {
        post(&leader, &[entry("own", "a", at_ms, &json!({"step": at_ms}))]).await;
    }
    assert_eq!(remove(&leader, "a").await, 204);
    let kinds: Vec<_> = changes(&leader).await.into_iter().map(|change| change["kind"].clone()).collect();
    assert_eq!(kinds, ["new", "gone", "back", "gone"]);
}

#[tokio::test]
async fn a_rule_is_tried_on_large_records_only_with_the_heavy_permit() {
    let states = ["a", "b", "c"].map(|letter| json!({"values": vec![letter; 40_000]}));
    let leader = leader_with(&states).await;

    let permit = HeavyPermit::acquire().await;
    let mut response = pin!(leader.post("/v1/previews/rule").json(&json!({"changed": ["values"]})).send());
    assert!(timeout(Duration::from_secs(2), &mut response).await.is_err());
    drop(permit);
    assert_eq!(response.await.unwrap().status(), 200);
}
