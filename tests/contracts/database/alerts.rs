//! Alerts and summaries: each is written once, with its change or its run.

use std::{sync::Mutex, time::Duration};

use serde_json::json;
use symphony_model::{
    alert::{Envelope, Event, Limit, MoneyLimits, Recipients, Rule, Rules, Watch},
    change::ChangeKind,
    clock::ClockStep,
    item::Money,
    records::{MailText, Token},
    run::{RunFinding, RunResult},
};
use symphony_prices_store::Prices as _;
use symphony_store::{Bundle, Store};
use symphony_tests::database::Database;

use super::{
    assert_fenced,
    changes::{all, priced, run, state},
    incoming, item, leader, open_as_leader, promises,
};

promises! {
    quick: [
        an_alert_survives_its_leader_and_is_bundled_once,
        many_rules_and_long_bursts_are_bundled_in_steps_that_lose_nothing,
        rules_that_are_bundled_together_get_their_own_alerts,
        a_person_hears_once_of_an_event_that_several_rules_and_sites_report,
        a_watch_reports_its_item_until_it_is_removed,
        a_crossed_limit_and_a_removal_are_reported_and_the_mail_knows_the_limit,
        a_wobbling_number_is_mailed_once_but_hides_no_other_alert_and_no_webhook,
        new_lows_and_rises_are_reported_for_any_item,
        an_offer_that_passes_that_of_another_site_is_reported_once,
        a_digest_waits_for_its_time_and_keeps_its_changes,
        a_webhook_gets_all_alerts_in_order_and_no_mail_server_gets_them,
        the_alerts_of_a_first_run_wait_for_its_end,
        a_summary_of_a_run_waits_for_its_items_and_is_written_once,
        a_site_that_breaks_or_recovers_causes_one_mail,
        a_person_hears_of_a_price_again_only_after_it_was_clearly_higher,
    ],
}

const CLAIM: Duration = Duration::from_secs(600);

pub(super) fn rule(name: &str, events: &[Event]) -> Rule {
    Rule {
        recipients: Recipients { rule: name.into(), ..Recipients::default() },
        events: events.to_vec(),
        ..Rule::default()
    }
}

/// Returns a rule that reports new items to a recipient of its own.
fn personal_rule(number: usize) -> Rule {
    let mut rule = rule(&number.to_string(), &[Event::New]);
    rule.recipients.to = vec![format!("{number}@example.org")];
    rule
}

pub(super) fn text(subject: impl ToString) -> MailText {
    MailText { subject: subject.to_string(), body: String::new() }
}

/// Names the number of a mail's alerts, or the ids of the changes for a webhook.
fn word(channel: &Recipients, bundle: Bundle) -> (MailText, Envelope) {
    let envelope = Envelope { to: channel.to.clone(), html: None, webhook: channel.webhook.clone() };
    match bundle {
        Bundle::Mail(changes) => (text(changes.total()), envelope),
        Bundle::Webhook(alerts) => {
            let (first, last) = (&alerts[0], &alerts[alerts.len() - 1]);
            (text(format!("{:?} {} to {}", first.events, first.change.id, last.change.id)), envelope)
        }
    }
}

async fn bundle_all(database: &Database, token: &Token) {
    while let due @ [_, ..] = database.due_recipients().await.unwrap().as_slice() {
        database.bundle_alerts(token, due, word).await.unwrap();
    }
}

/// Bundles all due alerts, and returns the subjects of the mails that were not returned before.
pub(super) async fn mails(database: &Database, token: &Token) -> Vec<String> {
    bundle_all(database, token).await;
    let claimed = database.claim_mails(token, 100, CLAIM).await.unwrap().into_iter();
    claimed.filter(|row| !row.mail.key.starts_with("leader-")).map(|row| row.mail.subject).collect()
}

async fn close_summaries(database: &Database, token: &Token) {
    for summary in database.due_summaries().await.unwrap() {
        let mail =
            (summary.changes.total() > 0).then(|| (text(format!("{:?}", summary.changes.counts)), Envelope::default()));
        // The answer to the first attempt may be lost.
        database.close_summary(token, &summary, mail.clone()).await.unwrap();
        database.close_summary(token, &summary, mail).await.unwrap();
    }
    release(&database.clone().into(), token).await;
}

/// Releases the alerts whose first run has ended.
pub(super) async fn release(store: &Store, token: &Token) {
    let deferred = store.deferred().await.unwrap();
    store.release_after_first_runs(token, deferred.keys().map(String::as_str).collect()).await.unwrap();
}

async fn an_alert_survives_its_leader_and_is_bundled_once(url: String) {
    let (database, old) = open_as_leader(&url).await;
    let rules = Rules::from_iter([Rule {
        money: MoneyLimits { below: Limit::from_price(&"€200".parse().unwrap()), ..MoneyLimits::default() },
        ..rule("cheap", &[])
    }]);
    let batch = [priced(1, "€249"), priced(2, "€199"), priced(3, "€190"), priced(4, "€249"), priced(5, "€150")];
    Store::store_items(&database, &old, &batch, &rules).await.unwrap();
    let next = leader(2, 2);
    database.promote(&next).await.unwrap();
    Store::store_items(&database, &next.token, &batch, &rules).await.unwrap();
    let due = database.due_recipients().await.unwrap();
    assert_fenced(database.bundle_alerts(&old, &due, word).await, Some(&next));
    assert_eq!(mails(&database, &next.token).await, ["2"]);
    assert_eq!(database.bundle_alerts(&next.token, &due, word).await.unwrap(), [None]);
}

async fn new_lows_and_rises_are_reported_for_any_item(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let target = Limit::from_price(&"€90".parse().unwrap());
    let mut all = Rule {
        money: MoneyLimits { target, rose: Some(500), ..MoneyLimits::default() },
        ..rule("all", &[Event::AnyFall])
    };
    all.recipients.webhook = Some("http://127.0.0.1/".into());
    let batch: Vec<_> = (1..)
        .zip(["€100", "€89", "€54.99", "€55", "€54.99", "€70", "€60"])
        .map(|(at_ms, price)| priced(at_ms, price))
        .collect();
    Store::store_items(&database, &token, &batch, &Rules::from_iter([all])).await.unwrap();

    let check = |_: &Recipients, bundle| {
        let Bundle::Webhook(alerts) = bundle else { panic!("a mail") };
        (text(json!(alerts.iter().map(|alert| &alert.events).collect::<Vec<_>>())), Envelope::default())
    };
    database.bundle_alerts(&token, &database.due_recipients().await.unwrap(), check).await.unwrap();
    let expected = json!([["target", "any_fall"], ["target", "any_fall"], ["price_rose"], ["any_fall"]]);
    assert_eq!(mails(&database, &token).await, [expected.to_string()]);
}

async fn many_rules_and_long_bursts_are_bundled_in_steps_that_lose_nothing(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for (rules, items) in [(60, 0..1), (4, 1..601)] {
        let all: Rules = (0..rules).map(personal_rule).collect();
        let batch: Vec<_> = items.map(incoming).collect();
        Store::store_items(&database, &token, &batch, &all).await.unwrap();
        let due = database.due_recipients().await.unwrap();
        let step = database.bundle_alerts(&token, &due, word).await.unwrap();
        assert!((2..rules).contains(&step.len()), "{} of {rules}", step.len());
        assert_eq!(mails(&database, &token).await, vec![batch.len().to_string(); rules]);
    }
}

async fn rules_that_are_bundled_together_get_their_own_alerts(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut expected = Vec::new();
    // Short and long mails, and more alerts than one transaction takes.
    for len in [1, 99, 100, 101, 1_000, 2, 1_001, 3] {
        let rules = Rules::from_iter([personal_rule(len)]);
        let batch: Vec<_> = (0..len).map(|number| incoming(len * 10_000 + number)).collect();
        Store::store_items(&database, &token, &batch, &rules).await.unwrap();
        expected.push(len);
    }
    let mut found: Vec<usize> = mails(&database, &token).await.iter().map(|it| it.parse().unwrap()).collect();
    found.sort_unstable();
    expected.sort_unstable();
    assert_eq!(found, expected);
}

async fn a_person_hears_once_of_an_event_that_several_rules_and_sites_report(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let falls = |name: &str, to: &[&str]| {
        let mut rule = Rule { money: MoneyLimits { fell: Some(0), ..MoneyLimits::default() }, ..rule(name, &[]) };
        rule.recipients.to = to.iter().map(|name| format!("{name}@example.org")).collect();
        rule
    };
    let hook = Recipients { webhook: Some("http://127.0.0.1/hook".into()), ..Recipients::default() };
    let hook = Rule { recipients: hook, ..falls("hook", &[]) };
    let rules = Rules::from_iter([falls("one", &[]), falls("two", &[]), falls("team", &["Owner", "partner"]), hook]);
    let usual = ["owner@example.org".to_owned()];

    let steps = [
        ("product", "€249", &[][..]),
        ("shop", "€249", &[]),
        ("product", "€199", &["owner", "partner", "webhook"]),
        ("shop", "€199", &["webhook"]),
        ("product", "€249", &[]),
        ("shop", "€249", &[]),
        ("shop", "€199", &["owner", "partner", "webhook"]),
        ("product", "€199", &["webhook"]),
    ];
    for (at_ms, (site, price, expected)) in (1..).zip(steps) {
        let mut message = priced(at_ms, price);
        message.item.id = site.into();
        message.item.site = site.into();
        Store::store_items(&database, &token, &[message], &rules).await.unwrap();

        let told = Mutex::new(Vec::new());
        let note = |channel: &Recipients, bundle| {
            let names = channel.addresses(&usual).iter().map(|to| to.replace("@example.org", "").to_lowercase());
            told.lock().unwrap().extend(if channel.webhook.is_some() {
                vec!["webhook".to_owned()]
            } else {
                names.collect()
            });
            word(channel, bundle)
        };
        database.bundle_alerts_for(&token, &database.due_recipients().await.unwrap(), &usual, note).await.unwrap();
        let mut told = told.into_inner().unwrap();
        told.sort_unstable();
        assert_eq!(told, expected, "{site} at {at_ms}");
    }
}

async fn a_watch_reports_its_item_until_it_is_removed(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(1, "€249"), incoming(2)]).await.unwrap();
    let watch = |limit: &str| Watch {
        item_id: item(1).id,
        recipient: "a@example.org".into(),
        price_below: limit.parse().ok(),
        back_in_stock: true,
    };
    for watch in [watch(""), watch("€200")] {
        database.set_watch(&token, &watch).await.unwrap();
        assert_eq!(database.watches(&item(1).id).await.unwrap(), [watch]);
    }
    database.store_items(&token, &[priced(2, "€199"), priced(3, "€249")]).await.unwrap();
    database.remove_watch(&token, &item(1).id, "a@example.org").await.unwrap();
    database.store_items(&token, &[priced(4, "€199")]).await.unwrap();
    let due = database.due_recipients().await.unwrap();
    let (channel, count) = database.bundle_alerts(&token, &due, word).await.unwrap().remove(0).unwrap();
    assert_eq!((channel.to, count), (vec!["a@example.org".to_owned()], 1));
    assert_eq!(database.claim_digest(&token, 2, 100, CLAIM).await.unwrap(), None, "the recipients differ");
    let alert = database.claim_mails(&token, 100, CLAIM).await.unwrap().pop().unwrap();
    assert_eq!(database.mail_envelope(alert.id).await.unwrap().0.to, ["a@example.org"]);
}

async fn an_offer_that_passes_that_of_another_site_is_reported_once(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let rules = Rules::from_iter([Rule {
        money: MoneyLimits { compared_site: Some("mine".into()), ..MoneyLimits::default() },
        ..rule("undercut", &[])
    }]);
    let steps = [
        ("mine", "€10", false),
        ("acme", "€11", false),
        ("dollars", "$1", false),
        ("acme", "€10", false),
        ("acme", "€9", true),
        ("acme", "€8", false),
        ("mine", "€7", false),
        ("mine", "€9", true),
    ];
    for (at_ms, (site, price, is_reported)) in (1..).zip(steps) {
        // The same product, as a UPC and as an EAN.
        let gtin = if site == "mine" { "036000291452" } else { "0036000291452" };
        let mut message = state(at_ms, json!({"gtin": gtin, "price": price.parse::<Money>().unwrap()}));
        (message.item.id, message.item.site) = (site.into(), site.into());
        Store::store_items(&database, &token, &[message], &rules).await.unwrap();
        assert_eq!(mails(&database, &token).await.len(), usize::from(is_reported), "{site} {price}");
    }
    assert_eq!(database.prices().offers_of("mine").await.unwrap().0.len(), 3);
}

async fn a_digest_waits_for_its_time_and_keeps_its_changes(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let daily = Rule { digest: Duration::from_secs(86_400), ..rule("new", &[Event::New]) };
    Store::store_items(&database, &token, &[incoming(1), incoming(2)], &Rules::from_iter([daily])).await.unwrap();
    assert_eq!(mails(&database, &token).await, [""; 0]);
    assert_eq!(database.delete_changes(&token, i64::MAX).await.unwrap(), 0);
    // An urgent alert does not take the collected ones along.
    Store::store_items(&database, &token, &[incoming(3)], &Rules::from_iter([rule("new", &[Event::New])]))
        .await
        .unwrap();
    assert_eq!(mails(&database, &token).await, ["1"]);

    let now_ms = database.now_ms().await.unwrap();
    let step = ClockStep { from_ms: now_ms + 2 * 86_400_000, to_ms: now_ms };
    database.save_clock_reading(&token, now_ms, Some(step)).await.unwrap();
    // The step also ends the claim on the first mail, which was not sent.
    assert_eq!(mails(&database, &token).await, ["1", "2"]);
    assert_eq!(database.delete_changes(&token, i64::MAX).await.unwrap(), 3);
}

async fn a_webhook_gets_all_alerts_in_order_and_no_mail_server_gets_them(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut hook = rule("hook", &[Event::New]);
    hook.recipients.webhook = Some("http://127.0.0.1/hook".into());
    Store::store_items(&database, &token, &(1..=250).map(incoming).collect::<Vec<_>>(), &Rules::from_iter([hook]))
        .await
        .unwrap();
    bundle_all(&database, &token).await;
    assert_eq!(database.claim_digest(&token, 2, 100, CLAIM).await.unwrap(), None);
    assert_eq!(mails(&database, &token).await, [""; 0]);
    let requests = database.claim_webhooks(&token, 100, CLAIM).await.unwrap();
    let subjects: Vec<_> = requests.iter().map(|row| &row.mail.subject).collect();
    assert_eq!(subjects, ["[New] 1 to 100", "[New] 101 to 200", "[New] 201 to 250"]);
}

async fn the_alerts_of_a_first_run_wait_for_its_end(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let rules = Rules::from_iter([rule("new", &[Event::New])]);
    database.store_run(&token, &run(1, &[], None), &Rules::default(), None).await.unwrap();
    for first in [0, 400] {
        let batch: Vec<_> = (first..first + 400).map(incoming).collect();
        Store::store_items(&database, &token, &batch, &rules).await.unwrap();
        close_summaries(&database, &token).await;
        assert_eq!(mails(&database, &token).await, [""; 0]);
    }
    database.store_run(&token, &run(1, &[], Some(RunResult::default())), &Rules::default(), None).await.unwrap();
    close_summaries(&database, &token).await;
    assert_eq!(mails(&database, &token).await, ["{New: 800}", "800"]);

    database.store_run(&token, &run(2, &[], None), &Rules::default(), None).await.unwrap();
    Store::store_items(&database, &token, &[incoming(800)], &rules).await.unwrap();
    assert_eq!(mails(&database, &token).await, ["1"], "later runs hold nothing");
}

async fn a_summary_of_a_run_waits_for_its_items_and_is_written_once(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let result = |items_new, items_gone| Some(RunResult { items_new, items_gone, ..RunResult::default() });
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    let asked = std::time::Instant::now();
    database.store_run(&token, &run(500, &[], result(2, 0)), &Rules::default(), None).await.unwrap();
    // The database waits for ten seconds.
    assert!(database.due_summaries().await.unwrap().is_empty() || asked.elapsed() > Duration::from_secs(9));
    database.store_items(&token, &[incoming(2)]).await.unwrap();
    for message in [run(500, &[], result(2, 0)), run(2_000, &[], result(0, 0)), run(3_000, &[1], result(0, 1))] {
        for _ in 0..2 {
            database.store_run(&token, &message, &Rules::default(), None).await.unwrap();
            close_summaries(&database, &token).await;
        }
    }
    assert_eq!(mails(&database, &token).await, ["{New: 2}", "{Gone: 1}"]);
    assert_eq!(all(&database).await.last().unwrap().kind, ChangeKind::Gone);
}

async fn a_site_that_breaks_or_recovers_causes_one_mail(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store_runs = async |runs: &[(i64, bool)]| {
        for &(started_at_ms, broken) in runs {
            let findings = vec![RunFinding { broken, text: "a\0".into() }];
            let message = run(started_at_ms, &[], Some(RunResult { findings, ..RunResult::default() }));
            let notice = text(started_at_ms).into();
            database.store_run(&token, &message, &Rules::default(), Some(notice)).await.unwrap();
        }
        mails(&database, &token).await
    };

    // A message with an earlier start is a late repetition.
    assert_eq!(store_runs(&[(1, false), (2, true), (3, true), (1, false)]).await, ["2"]);
    assert_eq!(store_runs(&[(4, false), (3, true), (5, false)]).await, ["4"]);

    // The first problem ends before its mail has left.
    assert_eq!(store_runs(&[(6, true), (7, false), (8, true)]).await, ["8"]);
}

async fn a_person_hears_of_a_price_again_only_after_it_was_clearly_higher(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let rules = Rules::from_iter([rule("all", &[Event::AnyFall])]);
    let mut times = 1..;
    for (prices, count) in [(&["€60", "€54.99"][..], 1), (&["€56", "€54.99"], 0), (&["€70", "€56", "€55"], 1)]
    {
        let batch: Vec<_> = prices.iter().zip(&mut times).map(|(price, at_ms)| priced(at_ms, price)).collect();
        Store::store_items(&database, &token, &batch, &rules).await.unwrap();
        database.bundle_alerts(&token, &database.due_recipients().await.unwrap(), word).await.unwrap();
        assert_eq!(mails(&database, &token).await.len(), count, "{prices:?}");
    }
}

async fn a_wobbling_number_is_mailed_once_but_hides_no_other_alert_and_no_webhook(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let limited = |name, limit: &str| Rule { limits: vec![limit.parse().unwrap()], ..rule(name, &[]) };
    let mut posted = limited("posted", "heat above 30");
    posted.recipients.webhook = Some("http://127.0.0.1/hook".into());
    let door = Rule { changed: vec!["door".into()], ..rule("door", &[]) };
    let rules = Rules::from_iter([limited("warm", "heat above 30"), limited("hot", "heat above 50"), door, posted]);

    let heat = |degrees: f64| json!({"heat": degrees, "door": "shut"});
    let longer_than_a_page = |degrees: f64| (0..250).map(move |step| heat(degrees - f64::from(step % 2) / 10.0));
    let mut times = 1..;
    for (fields, mailed, posted) in [
        (vec![heat(31.0)], 1, 1),
        (longer_than_a_page(29.5).chain([heat(31.0)]).collect(), 0, 1),
        (vec![json!({"door": "shut"}), heat(31.0)], 0, 1),
        (longer_than_a_page(30.05).collect(), 0, 124),
        (vec![heat(29.5), heat(51.0)], 1, 1),
        ([heat(20.0)].into_iter().chain(longer_than_a_page(29.5)).chain([heat(31.0)]).collect(), 1, 1),
        (vec![heat(29.5), json!({"heat": 31, "door": "open"})], 1, 1),
    ] {
        let batch: Vec<_> = fields.iter().zip(&mut times).map(|(fields, at_ms)| state(at_ms, fields.clone())).collect();
        Store::store_items(&database, &token, &batch, &rules).await.unwrap();

        let counts = Mutex::new((0, 0));
        let counting = |channel: &Recipients, bundle: Bundle| {
            match &bundle {
                Bundle::Mail(changes) => counts.lock().unwrap().0 += changes.total(),
                Bundle::Webhook(alerts) => counts.lock().unwrap().1 += alerts.len(),
            }
            word(channel, bundle)
        };
        while let due @ [_, ..] = database.due_recipients().await.unwrap().as_slice() {
            database.bundle_alerts(&token, due, counting).await.unwrap();
        }
        assert_eq!(counts.into_inner().unwrap(), (mailed, posted), "{:?}", fields.first());
    }
}

async fn a_crossed_limit_and_a_removal_are_reported_and_the_mail_knows_the_limit(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let store = Store::from(database.clone());
    let heat = Rule { limits: vec!["air.heat above 30".parse().unwrap()], ..rule("heat", &[]) };
    let rules = Rules::from_iter([rule("all", &[Event::New, Event::Gone]), heat]);

    // The first state fires both rules, and only the last crosses the limit again.
    let states: Vec<_> =
        (1..).zip([31, 32, 20, 35]).map(|(at_ms, heat)| state(at_ms, json!({"air": {"heat": heat}}))).collect();
    store.store_items(&token, &states, &rules).await.unwrap();
    store.remove_item(&token, &item(1).id, None, &rules).await.unwrap();

    let with_limits = |channel: &Recipients, bundle| {
        let (count, envelope) = word(channel, bundle);
        (text(format!("{} {}", count.subject, json!(channel.limits))), envelope)
    };
    store.bundle_alerts(&token, &store.due_recipients().await.unwrap(), with_limits).await.unwrap();
    assert_eq!(mails(&database, &token).await, [r#"3 ["air.heat above 30"]"#]);
}
