//! Tracked products: a check, its alert and its notices are one transaction.

use std::{sync::Arc, time::Duration};

use serde_json::json;
use symphony_model::{
    alert::{Envelope, Event, Limit, MoneyLimits, Notice, Recipients, Rule, Rules, Scope, Watch},
    definition::{Definition, ManagedSites},
    erasure::Target,
    health::{Condition, Health},
    records::Token,
    run::{
        RunMessage, RunResult,
        check::{CheckResult, ProblemCause},
    },
};
use symphony_prices_model::watchlist::{HealthNotice, ProductAlert, ProductView, TrackedSite};
use symphony_prices_store::{
    MatchChoice, Prices as _, ProductEdit, ProductRun, ProductSet, ProductTexts, Products, TrackedSites,
};
use symphony_store::{Bundle, RunReport, Store};
use symphony_tests::database::Database;

use super::{
    alerts::{mails, rule, text},
    changes::{priced, run},
    definitions,
    erasure::{erase, tables_with},
    item, open_as_leader, promises,
};

promises! {
    quick: [
        a_price_without_a_result_is_in_the_history_also_after_retention,
        a_webhook_gets_the_alert_of_a_change_and_that_of_its_check,
        a_product_begins_with_the_history_of_its_item,
        the_rows_of_a_product_follow_its_site_until_that_is_erased,
        a_store_without_the_tracker_judges_a_product_by_its_runs,
        a_repeated_result_is_one_check,
        the_unsent_notice_of_a_removed_product_is_withdrawn,
        a_notice_about_the_connection_waits_only_after_a_failed_check,
        reaching_a_changed_target_is_no_repeat,
        a_reached_target_is_told_although_a_general_rule_has_told_a_lower_price,
        an_unsent_question_is_withdrawn_when_the_page_is_as_before,
        the_unsent_notice_about_the_currency_of_a_removed_product_is_withdrawn,
        the_unsent_notice_about_unread_items_is_withdrawn_after_a_good_run,
        the_list_has_the_latest_steps_of_a_history,
        the_text_of_a_row_changes_with_each_check,
        a_question_about_a_sale_waits_and_is_one_mail,
        a_product_that_is_unreadable_after_a_complete_run_is_no_current_offer,
        a_watch_and_the_alert_of_its_product_are_one_alert,
    ],
}

fn word(_: HealthNotice, product: &ProductView, _: &[ProductView]) -> Notice {
    text(format!("{:?}", product.health)).into()
}

struct Tracked {
    database: Database,
    store: Store,
    token: Token,
    site: TrackedSite,
    rules: Rules,
}

impl Tracked {
    /// Returns a product with a target of €90, whose item has cost €95 and then €100.
    async fn open(url: &str) -> Self {
        let (database, token) = open_as_leader(url).await;
        database.store_items(&token, &[priced(1, "€95"), priced(2, "€100")]).await.unwrap();
        let site =
            TrackedSite::from_settings("shop", &json!({"start": ["https://a.example/1"], "products_only": true}))
                .unwrap();
        let target = Limit::from_price(&"€90".parse().unwrap());
        let alert = Rule {
            site: Some("shop".into()),
            scope: Scope::WholeSite,
            money: MoneyLimits { target, ..MoneyLimits::default() },
            ..rule("shop", &[])
        };

        let store: Store = database.clone().into();
        assert!(store.prices().expected_products(&token, &[&site]).await.unwrap()[&site.name].identity.is_some());
        // This takes the mail about the new leader out of the way.
        assert_eq!(mails(&database, &token).await, [""; 0]);
        Self { database, store, token, site, rules: Rules::from_iter([alert]) }
    }

    /// Stores the result of a run twice, and returns the mails that it causes.
    async fn check(&self, at_ms: i64, cause: Option<ProblemCause>) -> Vec<String> {
        self.end_run(at_ms, cause).await;
        mails(&self.database, &self.token).await
    }

    /// Stores a check that finds this price, and returns the number of its mails.
    async fn sees(&self, at_ms: i64, price: &str) -> usize {
        self.store.store_items(&self.token, &[priced(at_ms + 1, price)], &self.rules).await.unwrap();
        self.check(at_ms, None).await.len()
    }

    fn rule_with_target(&self, target: &str) -> Rule {
        let rule = self.rules.owned_by("shop").unwrap().clone();
        Rule { money: MoneyLimits { target: Limit::from_price(&target.parse().unwrap()), ..rule.money }, ..rule }
    }

    /// Withdraws the stale notices, and returns whether one is left.
    async fn keeps_a_notice(&self, sites: &ManagedSites) -> bool {
        self.store.prices().withdraw_stale_notices(&self.token, TrackedSites(sites), Duration::ZERO).await.unwrap();
        self.database.has_due_mails().await.unwrap()
    }

    async fn end_run(&self, at_ms: i64, cause: Option<ProblemCause>) {
        self.end_run_with(at_ms, CheckResult { failure: cause.map(Into::into), ..CheckResult::default() }).await;
    }

    async fn end_run_with(&self, at_ms: i64, product: CheckResult) {
        self.store_result(at_ms, product).await;
        self.release().await;
    }

    async fn store_result(&self, at_ms: i64, product: CheckResult) {
        self.store_result_of(&self.site, &self.sites(), at_ms, product).await;
    }

    fn sites(&self) -> ManagedSites {
        [(self.site.name.clone(), Arc::new(self.site.clone()) as _)].into()
    }

    async fn store_result_of(&self, site: &TrackedSite, sites: &ManagedSites, at_ms: i64, product: CheckResult) {
        let Self { store, token, rules, .. } = self;
        let product = CheckResult { settings: site.hashes, ..product };
        let result = &RunResult { finished_at_ms: at_ms, complete: true, check: Some(product), ..RunResult::default() };
        let message = &RunMessage { site: site.name.clone(), ..run(at_ms, &[], Some(result.clone())) };
        for _ in 0..2 {
            let products = Products { sites: TrackedSites(sites), rules, word: Arc::new(word) };
            let report = RunReport::Managed(message, Box::new(ProductRun { message, result, site, products }));
            store.store_runs(token, &[report], rules).await.unwrap();
        }
    }

    async fn release(&self) {
        let Self { store, token, rules, .. } = self;
        let sites = &self.sites();
        let products = Products { sites: TrackedSites(sites), rules, word: Arc::new(word) };
        store.prices().release_ended_rounds(token, &store.deferred().await.unwrap(), &products).await.unwrap();
    }

    async fn view(&self, set: ProductSet<'_>) -> Option<ProductView> {
        let row = self.store.prices().product_rows(set).await.unwrap().pop()?;
        Some(ProductView::new(&self.site, row, ProductAlert::default(), 0))
    }
}

async fn a_product_begins_with_the_history_of_its_item(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { store, token, site, .. } = &tracked;
    store.prices().edit_products(token, &[(site, ProductEdit::Title(Some("Ours".into())))]).await.unwrap();
    store.prices().keep_product_picture(token, site, "source", Some("data:")).await.unwrap();

    let product = tracked.view(ProductSet::AtShop("a.example")).await.unwrap();
    assert_eq!((product.price, product.lowest), ("€100".parse().ok(), "€95".parse().ok()));
    assert_eq!(store.prices().product_histories(&["shop"]).await.unwrap()["shop"].steps.len(), 2);
    assert_eq!(store.prices().product_labels().await.unwrap()["shop"].own_title, Some(product.title));
    assert_eq!(store.prices().product_picture("shop").await.unwrap().as_deref(), Some("data:"));
}

async fn the_rows_of_a_product_follow_its_site_until_that_is_erased(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { store, token, site, .. } = &tracked;
    let declare = async |sites: &[_]| store.declare(token, &definitions::scraper(1, sites), &[]).await.unwrap();
    let own_tables = async |text| {
        let mut tables = tables_with(&url, text).await;
        tables.retain(|table| ["matches", "product_pictures", "tracked_products"].contains(&table.as_str()));
        tables.sort();
        tables
    };
    declare(&[definitions::site("shop", "a.example")]).await;
    store.prices().keep_product_picture(token, site, "source", Some("data:")).await.unwrap();
    assert!(store.prices().choose_match(token, &item(1).id, MatchChoice::Apart).await.unwrap());

    declare(&[definitions::site("quixotry", "a.example")]).await;
    assert_eq!(own_tables("quixotry").await, ["product_pictures", "tracked_products"]);
    declare(&[]).await;
    assert_eq!(own_tables("quixotry").await, ["tracked_products"]);

    while store.settle_definitions(token).await.unwrap() {}
    assert!(own_tables("").await.contains(&"matches".to_owned()));
    erase(store, token, Target::Site("quixotry".into()), false).await;
    assert_eq!(own_tables("").await, [""; 0]);
}

async fn a_store_without_the_tracker_judges_a_product_by_its_runs(url: String) {
    let tracked = Tracked::open(&url).await;
    tracked.check(10, Some(ProblemCause::PickLost)).await;
    let store = Store::open(&url, None).await.unwrap();
    let worst = store.worst_sites(&[], 0, (0, 9)).await.unwrap();
    assert_eq!(
        worst.iter().map(|site| (&*site.name, site.condition)).collect::<Vec<_>>(),
        [("shop", Some(Condition::Broken))]
    );
    assert!(store.suspect_sites(&["shop"], 0).await.unwrap()["shop"].checks.is_none());
}

async fn the_text_of_a_row_changes_with_each_check(url: String) {
    let tracked = Tracked::open(&url).await;
    for at_ms in [10, 11] {
        tracked.check(at_ms, None).await;
        let texts = tracked.store.prices().product_texts().await.unwrap();
        let rows: Vec<_> = texts.iter().map(|(name, text)| (name, ProductTexts::parse(text).unwrap())).collect();
        assert!(matches!(&rows[..], [("shop", row)] if row.last_check_at_ms == Some(at_ms)), "{rows:?}");
    }
}

async fn the_list_has_the_latest_steps_of_a_history(url: String) {
    let tracked = Tracked::open(&url).await;
    let steps = tracked.store.prices().latest_product_steps(&["shop", "other"], 1).await.unwrap();
    assert_eq!(steps.len(), 1);
    assert_eq!(steps["shop"], tracked.store.prices().product_histories(&["shop"]).await.unwrap()["shop"].steps[1..]);
}

async fn a_product_that_is_unreadable_after_a_complete_run_is_no_current_offer(url: String) {
    let tracked = Tracked::open(&url).await;
    for (at_ms, cause) in [(10, Some(ProblemCause::PickLost)), (11, None)] {
        tracked.check(at_ms, cause).await;
        let sources = tracked.store.prices().all_sources().await.unwrap();
        assert_eq!(sources.staleness("shop", &item(1).id).is_some(), cause.is_some());
        let site = tracked.store.with_runs(vec![Definition::undefined("shop")]).await.unwrap().remove(0);
        assert_eq!(site.condition, Some(if cause.is_some() { Condition::Broken } else { Condition::Works }));
    }
}

async fn a_repeated_result_is_one_check(url: String) {
    let tracked = Tracked::open(&url).await;
    let steps: [(_, &[&str], _); 5] = [
        (Some(ProblemCause::Blocked), &[], Some(Health::Unreadable)),
        (Some(ProblemCause::Blocked), &["Unreadable"], Some(Health::Unreadable)),
        (None, &["Current"], None),
        (Some(ProblemCause::Missing), &[], Some(Health::Unreadable)),
        (Some(ProblemCause::Missing), &["1"], Some(Health::Gone)),
    ];
    for (at_ms, (cause, mails, problem)) in (10..).zip(steps) {
        assert_eq!(tracked.check(at_ms, cause).await, mails, "{at_ms}");
        assert_eq!(tracked.view(ProductSet::Suspect(0)).await.map(|product| product.health), problem, "{at_ms}");
    }
    assert!(tracked.store.prices().product_variants("shop").await.unwrap().is_empty());
}

async fn the_unsent_notice_of_a_removed_product_is_withdrawn(url: String) {
    let tracked = Tracked::open(&url).await;
    assert_eq!(tracked.check(10, Some(ProblemCause::Blocked)).await, [""; 0]);
    tracked.end_run(11, Some(ProblemCause::Blocked)).await;

    assert!(tracked.keeps_a_notice(&tracked.sites()).await);
    assert!(!tracked.keeps_a_notice(&ManagedSites::new()).await);
}

async fn a_notice_about_the_connection_waits_only_after_a_failed_check(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { database, store, token, .. } = &tracked;
    let other = TrackedSite::from_settings("other", &json!({"start": ["https://b.example/1"], "products_only": true}));
    let mut sites = tracked.sites();
    sites.insert("other".into(), Arc::new(other.unwrap()));
    let all_fail = async |at_ms| {
        for site in TrackedSites(&sites).values() {
            let failure = Some(ProblemCause::Failed.into());
            tracked.store_result_of(site, &sites, at_ms, CheckResult { failure, ..CheckResult::default() }).await;
        }
    };
    all_fail(10).await;
    assert_eq!(mails(database, token).await, [""; 0]);
    all_fail(11).await;

    for (patience_s, is_waiting) in [(3600, true), (0, false)] {
        store
            .prices()
            .withdraw_stale_notices(token, TrackedSites(&sites), Duration::from_secs(patience_s))
            .await
            .unwrap();
        assert_eq!(database.has_due_mails().await.unwrap(), is_waiting);
    }
    all_fail(12).await;
    assert_eq!(mails(database, token).await, ["Unreadable"]);
}

fn sale_under_another_title(at_ms: i64, price: &str) -> CheckResult {
    let mut sale = priced(at_ms, price).item;
    sale.title = format!("Mellandagsrea: {}", sale.title);
    let other = Some(symphony_prices_model::identity::from_items([&sale]).into());
    let failure = Some(ProblemCause::OtherItem.into());
    CheckResult { failure, other, ..CheckResult::default() }
}

async fn an_unsent_question_is_withdrawn_when_the_page_is_as_before(url: String) {
    let tracked = Tracked::open(&url).await;
    tracked.end_run_with(10, sale_under_another_title(10, "€60")).await;
    assert!(tracked.keeps_a_notice(&tracked.sites()).await);

    tracked.end_run(11, None).await;
    assert!(!tracked.keeps_a_notice(&tracked.sites()).await);

    tracked.end_run_with(12, sale_under_another_title(12, "€60")).await;
    assert!(tracked.keeps_a_notice(&tracked.sites()).await, "the sale has returned");
}

async fn the_unsent_notice_about_the_currency_of_a_removed_product_is_withdrawn(url: String) {
    let mut tracked = Tracked::open(&url).await;
    tracked.rules = Rules::from_iter([tracked.rule_with_target("£90")]);
    tracked.end_run(10, None).await;
    assert!(tracked.keeps_a_notice(&tracked.sites()).await);
    assert!(!tracked.keeps_a_notice(&ManagedSites::new()).await);
}

async fn the_unsent_notice_about_unread_items_is_withdrawn_after_a_good_run(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { store, token, .. } = &tracked;
    tracked.end_run(10, None).await;
    for key in ["unread-shop-11-0", "unread-shop-11-0-to-1"] {
        store.report(token, key, &text("Unread").into(), &Recipients::default()).await.unwrap();
    }
    assert!(tracked.keeps_a_notice(&ManagedSites::new()).await);

    tracked.end_run(12, None).await;
    assert!(!tracked.keeps_a_notice(&ManagedSites::new()).await);
}

async fn a_question_about_a_sale_waits_and_is_one_mail(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { database, token, .. } = &tracked;
    for (at_ms, price) in [(10, "€60"), (11, "€50")] {
        tracked.store_result(at_ms, sale_under_another_title(at_ms, price)).await;
    }
    assert_eq!(mails(database, token).await, [""; 0]);

    tracked.release().await;
    assert_eq!(mails(database, token).await, ["Unreadable"]);
    assert!(!tracked.store.prices().has_waiting_questions().await.unwrap());
}

async fn reaching_a_changed_target_is_no_repeat(url: String) {
    let mut tracked = Tracked::open(&url).await;
    assert_eq!([tracked.sees(10, "€89").await, tracked.sees(20, "€93").await], [1, 0]);

    tracked.rules = Rules::from_iter([tracked.rule_with_target("€92")]);
    assert_eq!(tracked.sees(30, "€91").await, 1);
}

async fn a_reached_target_is_told_although_a_general_rule_has_told_a_lower_price(url: String) {
    let mut tracked = Tracked::open(&url).await;
    let general = rule("all", &[Event::AnyFall]);
    let own = tracked.rule_with_target("€81");
    tracked.rules = Rules::from_iter([
        general.clone(),
        Rule { money: MoneyLimits { target: None, ..own.money.clone() }, ..own.clone() },
    ]);
    assert_eq!([tracked.sees(10, "€80").await, tracked.sees(20, "€83").await], [1, 0]);

    tracked.rules = Rules::from_iter([general, own]);
    assert_eq!(tracked.sees(30, "€80.50").await, 1);
}

async fn a_watch_and_the_alert_of_its_product_are_one_alert(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { database, store, token, site, rules } = &tracked;
    let watch =
        Watch {
            item_id: item(1).id, recipient: String::new(), price_below: "€80".parse().ok(), back_in_stock: false
        };
    store.set_watch(token, &watch).await.unwrap();
    assert_eq!(store.prices().usual_watches().await.unwrap()["shop"], watch);

    database.store_run(token, &run(10, &[], None), &Rules::default(), None).await.unwrap();
    store.store_items(token, &[priced(11, "€70")], rules).await.unwrap();
    tracked.release().await;
    assert!(mails(database, token).await.is_empty(), "the check has not ended");
    assert_eq!(tracked.check(10, None).await, ["1"]);

    store.prices().edit_products(token, &[(site, ProductEdit::DropWatches)]).await.unwrap();
    assert!(store.prices().usual_watches().await.unwrap().is_empty());
}

async fn a_price_without_a_result_is_in_the_history_also_after_retention(url: String) {
    let tracked = Tracked::open(&url).await;
    let Tracked { store, token, site, rules, .. } = &tracked;
    store.store_items(token, &[priced(11, "€80"), priced(21, "€100")], rules).await.unwrap();
    assert_eq!(tracked.check(20, None).await, ["1"]);
    let stored = store.prices().product_histories(&["shop"]).await.unwrap();
    assert_eq!(stored["shop"].steps.len(), 4);

    for (before_ms, deleted) in [(0, 0), (i64::MAX, 4)] {
        assert_eq!(store.delete_changes(token, before_ms).await.unwrap(), deleted);
        store.prices().edit_products(token, &[(site, ProductEdit::Variant(None))]).await.unwrap();
        assert_eq!(store.prices().product_histories(&["shop"]).await.unwrap(), stored);
    }
}

async fn a_webhook_gets_the_alert_of_a_change_and_that_of_its_check(url: String) {
    let mut tracked = Tracked::open(&url).await;
    let mut rule = tracked.rules.owned_by("shop").unwrap().clone();
    rule.recipients.webhook = Some("https://hook.example/".into());
    tracked.rules = Rules::from_iter([Rule {
        changed: vec!["price".into()],
        money: MoneyLimits { fell: Some(1000), ..rule.money },
        ..rule
    }]);

    let Tracked { store, token, rules, .. } = &tracked;
    store.store_items(token, &[priced(11, "€70")], rules).await.unwrap();
    tracked.end_run(10, None).await;

    let word = |_: &_, bundle| {
        let Bundle::Webhook(alerts) = bundle else { panic!("{bundle:?}") };
        let events: Vec<_> = alerts.into_iter().map(|alert| alert.events).collect();
        assert!(events == [[Event::PriceFell, Event::Changed]] || events == [[Event::Target]], "{events:?}");
        (text(String::new()), Envelope::default())
    };
    assert_eq!(store.bundle_alerts(token, &store.due_recipients().await.unwrap(), word).await.unwrap().len(), 2);
}
