//! Messages to notification services, in the outbox.

use std::time::Duration;

use serde_json::json;
use symphony_model::{
    alert::{Event, Message, MoneyLimits, Notice, Recipients, Rule, Rules},
    item::Item,
    records::{MailOutcome, MailText},
};
use symphony_store::{Bundle, Store};

use super::{alerts::rule, item, message, open_as_leader, promises};

promises! {
    quick: [
        the_rules_of_a_channel_share_one_message_with_the_best_of_a_sale,
        a_busy_or_paused_receiver_delays_no_other,
    ],
}

const CLAIM: Duration = Duration::from_secs(600);

async fn the_rules_of_a_channel_share_one_message_with_the_best_of_a_sale(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let of_site = |site: &str| {
        let mut rule = Rule {
            site: Some(site.into()),
            money: MoneyLimits { fell: Some(0), ..MoneyLimits::default() },
            ..rule(site, &[Event::Gone])
        };
        rule.recipients.notify = vec!["ntfy://topic".into()];
        rule
    };
    let (store, rules) = (Store::from(database), Rules::from_iter(["0", "1"].map(of_site)));
    for at_ms in [1, 2] {
        let priced = |number: usize| {
            let amount = if at_ms == 1 { 1000 } else { 900 - 500 * usize::from(number == 987) };
            let fields = [("price".into(), json!({"amount": amount.to_string(), "currency": "EUR"}))].into();
            let item = Item { site: (number % 2).to_string(), fields, scraped_at_ms: at_ms, ..item(number) };
            message(&format!("{number} {at_ms}"), item)
        };
        store.store_items(&token, &(0..1000).map(priced).collect::<Vec<_>>(), &rules).await.unwrap();
    }
    let word = |channel: &Recipients, bundle| {
        let Bundle::Mail(changes) = bundle else { panic!("a service gets a summary") };
        assert!(changes.first.iter().any(|change| change.values.title == "Product 987"));
        Message::default().to(channel.destination.as_ref().unwrap())
    };
    let bundled = store.bundle_alerts(&token, &store.due_recipients().await.unwrap(), word).await.unwrap();
    assert_eq!(bundled.into_iter().flatten().map(|(_, count)| count).collect::<Vec<_>>(), [1000]);
}

async fn a_busy_or_paused_receiver_delays_no_other(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database);
    for (topic, number) in [("dead", 1), ("dead", 2), ("dead", 3), ("live", 1), ("live", 2)] {
        let key = format!("{topic}{number}");
        let notice = Notice::from(MailText { subject: key.clone(), body: String::new() });
        let channel = Recipients { notify: vec![format!("ntfy://{topic}")], ..Recipients::default() };
        store.report(&token, &key, &notice, &channel).await.unwrap();
    }
    let claim = async |expected: &[&str]| {
        let rows = store.claim_webhooks(&token, 100, CLAIM).await.unwrap();
        assert_eq!(rows.iter().map(|row| &row.mail.key[..5]).collect::<Vec<_>>(), expected);
        rows
    };
    let first = claim(&["dead1", "live1"]).await;
    claim(&[]).await;
    store.pause_receiver(first[0].id, CLAIM).await.unwrap();
    let retry = MailOutcome::Retry { delay: Duration::ZERO, error: "429".into(), fault: None };
    store.settle_mail(&first[0], &retry).await.unwrap();
    store.settle_mail(&first[1], &MailOutcome::Sent).await.unwrap();
    claim(&["live2"]).await;
    store.pause_receiver(first[0].id, Duration::ZERO).await.unwrap();
    assert_eq!(store.claim_webhooks(&token, 100, CLAIM).await.unwrap().len(), 1);
}
