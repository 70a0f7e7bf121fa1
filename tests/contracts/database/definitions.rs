//! Sites, feeds and rules, and what their removal or a new name does to items.

use serde_json::json;
use sqlx::{AnyConnection, Connection as _};
use symphony_model::{
    alert::{Event, MoneyLimits, Rule, Rules, Watch},
    change::{ChangeKind, ChangeQuery},
    definition::{DefinitionQuery, Entry, Expected, Kind, Source, State},
    item::Item,
    listing::{ItemSelection, ItemSort},
    records::{Incoming, Outcome, Token},
    run::{RunFinding, RunMessage, RunResult},
};
use symphony_store::{Attempt, Store};
use symphony_tests::database::Database;

use super::{
    alerts::rule,
    assert_fenced, assert_invalid,
    changes::{all, checked, priced, run},
    incoming, item, leader, message, open_as_leader, promises,
};

promises! {
    quick: [
        a_batch_is_not_stored_with_the_rules_of_an_earlier_head,
        only_the_leader_declares_and_only_a_change_is_written,
        a_source_that_was_overruled_while_it_was_silent_declares_again,
        scrapers_that_never_return_do_not_pile_up,
        a_retired_item_is_in_the_feed_but_in_no_alert_and_no_summary,
        a_renamed_site_keeps_its_items_its_history_and_its_late_messages,
        both_names_of_a_renamed_site_select_all_its_changes_at_every_step,
        the_id_of_another_site_is_refused_alone_until_that_site_is_removed,
        a_removed_site_has_no_item_on_sale_even_after_late_messages,
        a_site_of_another_publisher_is_listed_until_it_is_removed_and_returns_with_its_items,
        of_two_concurrent_edits_one_is_refused,
        sites_are_listed_by_name_and_the_worst_first,
        the_items_of_many_sites_are_listed_in_order,
    ],
}

pub(super) fn site(name: &str, host: &str) -> Entry {
    Entry {
        kind: Kind::Site,
        name: name.into(),
        settings: json!({"name": name, "start": [format!("https://{host}/")]}),
    }
}

pub(super) fn scraper(number: u8, entries: &[Entry]) -> Source {
    Source { id: format!("scraper-{number}"), label: format!("scraper {number}"), entries: entries.into() }
}

async fn declare(database: &Database, token: &Token, entries: &[Entry]) {
    database.declare(token, &scraper(1, entries), &[]).await.unwrap();
}

async fn settle(database: &Database, token: &Token) {
    while database.settle_definitions(token).await.unwrap() {}
}

async fn store_many(database: &Database, token: &Token, count: usize) {
    for batch in (1..=count).map(incoming).collect::<Vec<_>>().chunks(400) {
        database.store_items(token, batch).await.unwrap();
    }
}

async fn on_sale(database: &Database, site: &str) -> usize {
    let mut count = 0;
    database.visit_present_ids(site, |_| count += 1).await.unwrap();
    count
}

/// Returns name and state of all sites, read in small pages.
async fn listed(database: &Database) -> Vec<(String, State)> {
    let (mut query, mut sites) = (DefinitionQuery { limit: Some(2), ..DefinitionQuery::default() }, Vec::new());
    loop {
        let page = database.definitions(Kind::Site, &query).await.unwrap();
        sites.extend(page.rows.into_iter().map(|site| (site.name, site.state)));
        query.cursor = page.next;
        if query.cursor.is_none() {
            return sites;
        }
    }
}

fn of_site(site: &str, number: usize, scraped_at_ms: i64) -> Incoming {
    message(&format!("{site}-{number}-{scraped_at_ms}"), Item { site: site.into(), scraped_at_ms, ..item(number) })
}

async fn a_batch_is_not_stored_with_the_rules_of_an_earlier_head(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let rules = Rules::default();
    let earlier = database.definition_head().await.unwrap();
    declare(&database, &token, &[site("shop", "a")]).await;

    let attempt = database.store_batch_at(&token, earlier, checked([incoming(1)], &Default::default()), &rules).await;
    let Ok(Attempt::Outdated(batch)) = attempt else { panic!("the batch is not returned") };
    let head = database.definition_head().await.unwrap();
    let Ok(Attempt::Stored(receipts)) = database.store_batch_at(&token, head, batch, &rules).await else {
        panic!("the batch is not stored")
    };
    assert_eq!(receipts[0].outcome, Outcome::Stored);
}

async fn only_the_leader_declares_and_only_a_change_is_written(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let source = scraper(1, &[site("shop", "a")]);
    assert_fenced(database.declare(&leader(1, 2).token, &source, &[]).await, Some(&leader(1, 1)));
    assert_invalid(database.declare(&token, &scraper(1, &[Entry { kind: Kind::Rule, ..site("a", "a") }]), &[]).await);
    database.declare(&token, &source, &[]).await.unwrap();
    let before = database.definition_head().await.unwrap();
    for source in [source, scraper(2, &[])] {
        database.declare(&token, &source, &[]).await.unwrap();
    }
    assert_eq!(database.definition_head().await.unwrap(), before);
    declare(&database, &token, &[site("shop", "a"), site("more", "b")]).await;
    let head = database.definition_head().await.unwrap();
    let [new] = &database.revised_definitions(before.revision, head.revision).await.unwrap()[..] else { panic!() };
    assert_eq!((new.definition.id.as_str(), before.checksum ^ new.mark), ("more", head.checksum));
}

async fn a_source_that_was_overruled_while_it_was_silent_declares_again(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let away = scraper(2, &[site("shop", "a")]);
    database.declare(&token, &away, &[]).await.unwrap();
    declare(&database, &token, &away.entries).await;
    database.declare(&token, &scraper(1, &[]), std::slice::from_ref(&away.id)).await.unwrap();
    assert_eq!(listed(&database).await, []);
    database.declare(&token, &away, &[]).await.unwrap();
    assert_eq!(listed(&database).await, [("shop".into(), State::Active)]);
}

async fn scrapers_that_never_return_do_not_pile_up(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let mut silent = Vec::new();
    for number in 0..40 {
        let source = scraper(number, &[site("shop", "a")]);
        database.declare(&token, &source, &silent).await.unwrap();
        silent.push(source.id);
    }
    let mut connection = AnyConnection::connect(&url).await.unwrap();
    let sources = sqlx::query("SELECT id FROM definition_sources").fetch_all(&mut connection).await.unwrap();
    assert!(sources.len() <= 16, "{}", sources.len());
}

async fn a_retired_item_is_in_the_feed_but_in_no_alert_and_no_summary(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[priced(1_000, "10 EUR"), incoming(2), of_site("shop", 3, 9_000)]).await.unwrap();
    let watch = Watch { item_id: item(1).id, recipient: String::new(), price_below: None, back_in_stock: true };
    database.set_watch(&token, &watch).await.unwrap();
    let ids = [item(1).id, item(3).id];
    assert_eq!(database.retire_items(&token, "other", &ids, 2_000).await.unwrap(), 0);
    assert_eq!(database.retire_items(&token, "shop", &ids, 2_000).await.unwrap(), 1);
    let retired = all(&database).await.pop().unwrap();
    assert!(retired.kind == ChangeKind::Gone && retired.values.retired);

    database.store_run(&token, &run(2_000, &[2], Some(RunResult::default())), &Rules::default(), None).await.unwrap();
    let changes = database.due_summaries().await.unwrap().pop().unwrap().changes;
    let gone: Vec<_> = changes.first.iter().filter(|it| it.kind == ChangeKind::Gone).map(|it| &it.item_id).collect();
    assert_eq!((changes.counts[&ChangeKind::Gone], gone), (1, vec![&item(2).id]));

    let fall = Rule { money: MoneyLimits { fell: Some(1), ..MoneyLimits::default() }, ..rule("fall", &[]) };
    let mut back = rule("back", &[Event::BackInStock]);
    back.recipients.to = vec!["buyer@example.org".into()];
    let rules = Rules::from_iter([back, fall]);
    Store::store_items(&database, &token, &[priced(3_000, "5 EUR")], &rules).await.unwrap();
    assert_eq!(database.due_recipients().await.unwrap().len(), 1, "only the fall");
    Store::store_items(&database, &token, &[of_site("shop", 2, 3_000)], &rules).await.unwrap();
    assert_eq!(database.due_recipients().await.unwrap().len(), 2, "an item that had left is back");
}

async fn a_renamed_site_keeps_its_items_its_history_and_its_late_messages(url: String) {
    let (database, token) = open_as_leader(&url).await;
    declare(&database, &token, &[site("shop", "a")]).await;
    database.store_run(&token, &run(500, &[], None), &Rules::default(), None).await.unwrap();
    let rules = Rules::from_iter([rule("new", &[Event::New])]);
    Store::store_items(&database, &token, &[incoming(1)], &rules).await.unwrap();
    store_many(&database, &token, 1_200).await;
    declare(&database, &token, &[site("store", "a")]).await;
    assert_eq!(listed(&database).await, [("store".into(), State::Active)]);
    assert_eq!(
        database
            .store_run(&token, &run(2_000, &[7], Some(RunResult::default())), &Rules::default(), None)
            .await
            .unwrap(),
        1
    );
    assert!(database.due_summaries().await.unwrap().is_empty(), "its changes have the old name");
    settle(&database, &token).await;
    let outcomes = database.store_items(&token, &[incoming(1), incoming(1_201)]).await.unwrap();
    assert_eq!(outcomes, [Outcome::Duplicate, Outcome::Stored]);

    let sites = database.site_states().await.unwrap();
    assert_eq!(sites.iter().map(|site| &*site.name).collect::<Vec<_>>(), ["store"]);
    assert_eq!(on_sale(&database, "store").await, 1_200);
    let old = ChangeQuery { site: Some("shop".into()), ..ChangeQuery::default() };
    assert_eq!(database.latest_changes(&old).await.unwrap().rows, []);
    let summary = database.due_summaries().await.unwrap().pop().unwrap();
    assert_eq!((summary.changes.total(), database.due_recipients().await.unwrap().len()), (1_202, 0));
    database.close_summary(&token, &summary, None).await.unwrap();
    super::alerts::release(&database, &token).await;
    assert_eq!(database.due_recipients().await.unwrap().len(), 1, "the alert of the first run");
}

async fn both_names_of_a_renamed_site_select_all_its_changes_at_every_step(url: String) {
    let (database, token) = open_as_leader(&url).await;
    declare(&database, &token, &[site("shop", "a")]).await;
    for message in [priced(10, "€5"), priced(30, "€7"), priced(20, "€6"), of_site("other", 2, 1)] {
        database.store_items(&token, &[message]).await.unwrap();
    }
    declare(&database, &token, &[site("store", "a")]).await;
    database.store_items(&token, &[priced(40, "€8")]).await.unwrap();

    let times = async |name: &str| {
        let query = ChangeQuery { site: Some(name.into()), late: true, ..ChangeQuery::default() };
        let feed = database.marked_change_feed(&query).await.unwrap().unwrap().0.rows;
        let history = database.history(&query).await.unwrap().rows;
        [feed, history].map(|changes| changes.iter().map(|change| change.at_ms).collect::<Vec<_>>())
    };
    let mut is_moving = true;
    while is_moving {
        for name in ["shop", "store"] {
            assert_eq!(times(name).await, [[10, 30, 20, 40], [40, 30, 20, 10]], "{name}");
        }
        is_moving = database.settle_definitions(&token).await.unwrap();
    }
    let former = ItemSelection { site: Some("shop".into()), ..ItemSelection::default() };
    assert_eq!(database.items(&former).await.unwrap().rows.len(), 1);

    declare(&database, &token, &[site("store", "a"), site("shop", "b")]).await;
    assert!(times("shop").await.iter().all(Vec::is_empty), "another site has taken the name");
}

async fn the_id_of_another_site_is_refused_alone_until_that_site_is_removed(url: String) {
    use Outcome::{Conflict, Stored};
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[of_site("shop", 1, 5), of_site("shop", 2, 5)]).await.unwrap();
    database.remove_item(&token, &item(2).id, None, &Rules::default()).await.unwrap();

    let later_ms = database.now_ms().await.unwrap() + 3_000;
    let foreign = [of_site("rooms", 1, later_ms), of_site("rooms", 2, later_ms)];
    let others = [foreign[0].clone(), of_site("rooms", 1, 1), of_site("rooms", 3, 1), of_site("shop", 1, 6)];
    let outcomes = database.store_items(&token, &[&foreign[..], &others].concat()).await.unwrap();
    assert_eq!(outcomes, [Conflict, Conflict, Conflict, Conflict, Stored, Stored]);
    assert_eq!((on_sale(&database, "shop").await, on_sale(&database, "rooms").await), (1, 1));
    assert_eq!(database.history(&ChangeQuery::default()).await.unwrap().rows.len(), 4);

    let remove = database.edit_definitions(&token, Kind::Site, &["shop"], |catalog| {
        catalog.remove(Kind::Site, "shop", Expected::Anything, &[])
    });
    remove.await.unwrap().unwrap();
    settle(&database, &token).await;
    assert_eq!(database.store_items(&token, &foreign).await.unwrap(), [Stored; 2]);
    assert_eq!(database.item(&item(2).id).await.unwrap().unwrap().item.site, "rooms");
}

async fn a_removed_site_has_no_item_on_sale_even_after_late_messages(url: String) {
    let (database, token) = open_as_leader(&url).await;
    declare(&database, &token, &[site("shop", "a")]).await;
    store_many(&database, &token, 1_200).await;
    declare(&database, &token, &[]).await;
    settle(&database, &token).await;
    let later_ms = database.now_ms().await.unwrap() + 1_000;
    let rules = Rules::from_iter([rule("all", &[Event::New, Event::Gone, Event::BackInStock])]);
    let late = [of_site("shop", 1, later_ms), incoming(1_201)];
    assert_eq!(Store::store_items(&database, &token, &late, &rules).await.unwrap(), [Outcome::Stored; 2]);
    database.store_run(&token, &run(later_ms, &[], Some(RunResult::default())), &Rules::default(), None).await.unwrap();
    assert_eq!((on_sale(&database, "shop").await, database.counts().await.unwrap().items), (0, 1_201));
    assert!(database.due_recipients().await.unwrap().is_empty() && database.due_summaries().await.unwrap().is_empty());
    assert_eq!((listed(&database).await, database.worst_sites(&["shop"], 0, (0, 9)).await.unwrap()), (vec![], vec![]));

    declare(&database, &token, &[site("shop", "b")]).await;
    database.store_items(&token, &[of_site("shop", 2, later_ms)]).await.unwrap();
    assert_eq!(on_sale(&database, "shop").await, 1);
}

async fn a_site_of_another_publisher_is_listed_until_it_is_removed_and_returns_with_its_items(url: String) {
    let (database, token) = open_as_leader(&url).await;
    store_many(&database, &token, 2).await;
    let undefined = [("shop".to_owned(), State::Undefined)];
    assert_eq!(listed(&database).await, undefined);
    let remove = database.edit_definitions(&token, Kind::Site, &["shop"], |catalog| {
        catalog.remove(Kind::Site, "shop", Expected::Anything, &[])
    });
    remove.await.unwrap().unwrap();
    settle(&database, &token).await;
    database.store_items(&token, &[incoming(3)]).await.unwrap();
    assert_eq!((listed(&database).await, on_sale(&database, "shop").await), (vec![], 0));
    database.store_items(&token, &[of_site("shop", 1, database.now_ms().await.unwrap() + 1_000)]).await.unwrap();
    assert_eq!((listed(&database).await, on_sale(&database, "shop").await), (undefined.into(), 1));
}

async fn of_two_concurrent_edits_one_is_refused(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let put = async |host: String, expected| {
        let edit = database.edit_definitions(&token, Kind::Site, &["shop"], |catalog| {
            catalog.put(Kind::Site, "shop", site("shop", &host).settings, expected)
        });
        edit.await.unwrap()
    };
    let mut expected = Expected::Absent;
    for round in 0..10 {
        let (one, other) = tokio::join!(put(format!("a{round}"), expected), put(format!("b{round}"), expected));
        assert_ne!(one.is_ok(), other.is_ok());
        expected = Expected::Version(one.or(other).unwrap().version);
    }
}

async fn sites_are_listed_by_name_and_the_worst_first(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let defined = ["broken", "late", "new", "paused", "works"];
    declare(&database, &token, &defined.map(|name| site(name, name))).await;
    let with_items = ["a", "b", "c", "late", "works"].into_iter().enumerate();
    database.store_items(&token, &with_items.map(|(at, name)| of_site(name, at, 1)).collect::<Vec<_>>()).await.unwrap();
    let works = RunResult { complete: true, ..RunResult::default() };
    let broken = RunResult { findings: vec![RunFinding { broken: true, text: "no item".into() }], ..works.clone() };
    let late = RunResult { next_at_ms: Some(5), ..works.clone() };
    for (site, result) in [("broken", broken.clone()), ("late", late), ("paused", broken), ("works", works)] {
        database
            .store_run(&token, &RunMessage { site: site.into(), ..run(1, &[], Some(result)) }, &Rules::default(), None)
            .await
            .unwrap();
    }
    let pause =
        database.edit_definitions(&token, Kind::Site, &["paused"], |it| it.set_paused(Kind::Site, "paused", true));
    pause.await.unwrap().unwrap();
    let names: Vec<_> = listed(&database).await.into_iter().map(|(name, _)| name).collect();
    assert_eq!(names, ["a", "b", "broken", "c", "late", "new", "paused", "works"]);
    let worst = database.worst_sites(&["a"], 1_000_000, (1, 9)).await.unwrap();
    assert_eq!(worst.iter().map(|site| &*site.name).collect::<Vec<_>>(), ["late", "works", "a", "new", "paused"]);
    assert!(worst[0].last_run.is_some());
}

async fn the_items_of_many_sites_are_listed_in_order(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let batch: Vec<_> = (100..400).map(|number| of_site(&format!("site-{}", 400 - number), number, 1)).collect();
    database.store_items(&token, &batch).await.unwrap();
    database.retire_items(&token, "site-299", &[item(101).id], 2).await.unwrap();
    for (hide_gone, second) in [(false, 101), (true, 102)] {
        let selection = ItemSelection { sort: ItemSort::Title, hide_gone, ..ItemSelection::default() };
        let first = Store::items(&database, &selection, None, Some(1)).await.unwrap();
        let next = Store::items(&database, &selection, first.next.as_deref(), Some(1)).await.unwrap();
        assert_eq!([&first.rows[0].stored.item.id, &next.rows[0].stored.item.id], [&item(100).id, &item(second).id]);
    }
}
