mod cost;
mod orders;
mod same_product;
mod verdicts;

use std::collections::HashMap;

use serde_json::{Value, json};
use symphony_model::{
    alert::{Event, Limit, MoneyLimits, Rule, Rules, Scope},
    change::{Change, ChangeKind, ChangedValues, MessageKind},
    health::Health,
    item::{Item, Money},
    run::{
        RunResult,
        check::{CheckResult, ProblemCause},
    },
    update::Update,
};

use super::*;
use crate::{alerts::PriceObserver, identity};

const DAY_MS: i64 = 86_400_000;

fn money(text: &str) -> Money {
    text.parse().unwrap()
}

fn item(id: &str, url: &str, title: &str, fields: &Value) -> Item {
    let item = json!({"id": id, "site": "s", "url": url, "title": title, "fields": fields, "scraped_at_ms": 1});
    serde_json::from_value(item).unwrap()
}

/// A product that is checked once a day.
#[derive(Default)]
struct Tracked {
    site: TrackedSite,
    product: Product,
    rule: Rule,
    items: Vec<Item>,
    changes: Vec<Change>,
    now_ms: i64,
    is_correction: bool,
    offer_change: Option<Box<Change>>,
}

impl Tracked {
    fn with(rule: Rule) -> Self {
        Self { rule: Rule { scope: Scope::WholeSite, ..rule }, ..Self::default() }
    }

    fn with_target(target: &str) -> Self {
        Self::with(Rule {
            money: MoneyLimits { target: Limit::from_price(&money(target)), ..MoneyLimits::default() },
            ..Rule::default()
        })
    }

    /// Checks a page with a price for each variant. `!` marks one that is sold out.
    fn sees(&mut self, page: &str) -> Vec<Event> {
        self.store_page(page);
        self.check(&self.result(None))
    }

    /// Stores the items of a check whose result is lost.
    fn loses(&mut self, page: &str) {
        self.store_page(page);
        self.now_ms += DAY_MS;
    }

    fn facts(&self, deleted_change_id: i64) -> StoredFacts {
        let changes = self.changes.iter().filter(|change| change.id > deleted_change_id).cloned().collect();
        StoredFacts { items: self.items.clone(), changes, deleted_change_id }
    }

    fn prices(&self) -> Vec<&str> {
        self.product
            .history
            .steps
            .iter()
            .map(|step| step.price.as_ref().map_or("gone", |it| it.amount.trim_end_matches(".00")))
            .collect()
    }

    /// Requires the same product from a rebuild, however many changes retention has deleted.
    fn assert_rebuilds(&self) {
        for deleted_change_id in 0..=self.changes.last().unwrap().id {
            let mut rebuilt = self.product.clone();
            rebuilt.rebuild(&self.facts(deleted_change_id));
            assert_eq!(rebuilt, self.product, "without the changes up to {deleted_change_id}");
        }
    }

    fn store_page(&mut self, page: &str) {
        let variant = |(id, price): (usize, &str)| {
            let stock = u8::from(!price.starts_with('!'));
            let fields =
                json!({"price": money(price.trim_start_matches('!')), "stock": stock, "gtin": "4006381333931"});
            item(&id.to_string(), "u", "Rug", &fields)
        };
        self.store(page.split(' ').enumerate().map(variant).collect());
    }

    fn fails(&mut self, cause: ProblemCause) -> Vec<Event> {
        let result = self.result(Some(cause));
        if self.product.is_confirmed_missing_by(&self.site, self.now_ms + DAY_MS, &result) {
            self.store(Vec::new());
        }
        self.check(&result)
    }

    fn reported<'a>(&mut self, pages: &[&'a str]) -> Vec<&'a str> {
        pages.iter().copied().filter(|page| !self.sees(page).is_empty()).collect()
    }

    fn store(&mut self, items: Vec<Item>) {
        let kind = |item: &Item| {
            if self.items.iter().any(|old| old.id == item.id) { ChangeKind::Changed } else { ChangeKind::New }
        };
        let changed = items.iter().filter(|item| !self.items.contains(item)).map(|item| (kind(item), item));
        for (kind, item) in changed.chain(self.items.iter().skip(items.len()).map(|item| (ChangeKind::Gone, item))) {
            let values = ChangedValues::between(self.items.iter().find(|old| old.id == item.id), item);
            self.changes.push(Change {
                id: i64::try_from(self.changes.len()).unwrap() + 1,
                kind,
                item_id: item.id.clone(),
                site: "s".into(),
                at_ms: self.now_ms + DAY_MS,
                stored_at_ms: 0,
                values: ChangedValues { correction: self.is_correction, ..values },
            });
        }
        self.items = items;
    }

    fn result(&self, cause: Option<ProblemCause>) -> RunResult {
        let product = Some(CheckResult { failure: cause.map(Into::into), ..CheckResult::default() });
        let finished_at_ms = self.now_ms + DAY_MS;
        RunResult { finished_at_ms, next_at_ms: Some(finished_at_ms + DAY_MS), check: product, ..RunResult::default() }
    }

    fn check(&mut self, result: &RunResult) -> Vec<Event> {
        let changes = &self.changes[usize::try_from(self.product.last_change_id()).unwrap()..];
        let check = Check {
            site: &self.site,
            started_at_ms: self.now_ms + DAY_MS,
            result,
            previous_at_ms: Some(self.now_ms),
            items: &self.items,
            changes,
            rule: Some(&self.rule),
        };
        self.now_ms += DAY_MS;
        let alerts = self.product.check(&check);
        self.offer_change = alerts.last().and_then(|alert| alert.shown_change.clone());
        alerts.into_iter().flat_map(|alert| alert.events).collect()
    }

    fn view_at(&self, shop: &str, now_ms: i64) -> ProductView {
        let site = TrackedSite { name: shop.into(), shop: shop.into(), ..TrackedSite::default() };
        let summary = self.product.summary.clone();
        let row = ProductRow { summary, last_check_at_ms: Some(self.now_ms), ..ProductRow::default() };
        ProductView::new(&site, row, ProductAlert::new(Some(&self.rule), None), now_ms)
    }

    fn view(&self) -> ProductView {
        self.view_at("shop", self.now_ms)
    }
}

#[test]
fn a_used_offer_is_no_fall_but_its_own_fall_is_one() {
    let mut tracked = Tracked::with(Rule { events: vec![Event::AnyFall], ..Rule::default() });
    tracked.sees("€90");
    for (price, events) in [("€60", vec![]), ("€50", vec![Event::AnyFall])] {
        let doubts = json!({"price": {"reason": "used", "value": money(price)}});
        tracked.store(vec![item("0", "u", "Rug", &json!({"price": money(price), "stock": 1, "_doubts": doubts}))]);
        assert_eq!(tracked.check(&tracked.result(None)), events);
    }
}

#[test]
fn a_target_reports_its_crossing_and_each_new_low() {
    let pages = ["€100", "€90", "€89", "€55", "€70", "€60", "€54", "€95", "€88", "!€20", "$10", "€88"];
    assert_eq!(Tracked::with_target("€90").reported(&pages), ["€90", "€89", "€55", "€54", "€88"]);

    let mut rug = Tracked::with_target("€90");
    rug.rule.recipients.webhook = Some("https://hook.example/".into());
    assert_eq!(rug.reported(&pages), ["€89", "€55", "€54", "€88"]);
}

#[test]
fn a_new_target_does_not_count_earlier_lows_as_reported() {
    let mut rug = Tracked::with_target("€40");
    assert!(rug.reported(&["€50", "€80"]).is_empty());
    rug.rule.money.target = Limit::from_price(&money("€90"));
    assert_eq!(rug.reported(&["€80", "€60"]), ["€60"]);
}

#[test]
fn for_a_webhook_a_flapping_cent_is_one_fall_and_a_repeated_sale_is_two() {
    let mut rug = Tracked::with(Rule { events: vec![Event::AnyFall], ..Rule::default() });
    rug.rule.recipients.webhook = Some("https://hook.example/".into());
    let pages = ["€20", "€19.99", "€20", "€19.99", "€15", "€20", "€15", "€0.49", "€0.50", "€0.49"];
    assert_eq!(rug.reported(&pages), ["€19.99", "€15", "€15", "€0.49"]);
}

#[test]
fn any_variant_is_the_cheapest_in_stock() {
    let events = vec![Event::AnyFall, Event::BackInStock];
    let mut rug = Tracked::with(Rule {
        events,
        money: MoneyLimits { rose: Some(0), ..MoneyLimits::default() },
        ..Rule::default()
    });
    assert!(rug.reported(&["!€50 €70 €100", "!€40 €70 €90", "!€40 €70 !€90", "!€40 €70 €90"]).is_empty());
    assert_eq!(rug.sees("€40 €70 €90"), [Event::AnyFall]);
    assert_eq!(rug.sees("!€40 €70 €90"), [Event::PriceRose]);
    assert_eq!(rug.offer_change.as_ref().unwrap().values.prices(), Some((&money("€40"), &money("€70"))));
    assert_eq!(rug.sees("!€40 !€70 !€90"), []);
    assert_eq!(rug.sees("!€40 €70 !€90"), [Event::BackInStock]);
}

#[test]
fn a_chosen_variant_has_its_own_history_and_may_be_gone() {
    let mut rug = Tracked::with_target("€90");
    rug.reported(&["€50 €95", "€50 €100"]);
    rug.product.choose_variant(Some("1".into()), &rug.facts(0));
    assert_eq!(rug.view().lowest, Some(money("€95")));
    assert_eq!(rug.sees("€40 €100"), []);
    assert_eq!(rug.sees("€40"), [Event::Gone]);
    assert_eq!((rug.view().health, rug.view().price), (Health::Gone, Some(money("€100"))));
}

#[test]
fn a_missing_page_is_gone_at_the_second_check_and_returns_once() {
    let mut rug = Tracked::with_target("€90");
    rug.sees("€100");
    assert_eq!((rug.fails(ProblemCause::Missing), rug.view().health), (vec![], Health::Unreadable));
    assert_eq!((rug.fails(ProblemCause::Missing), rug.view().health), (vec![Event::Gone], Health::Gone));
    assert_eq!((rug.fails(ProblemCause::Missing), rug.view().checked_at_ms), (vec![], Some(DAY_MS)));
    assert_eq!(rug.reported(&["€100", "€100"]).len(), 1);
}

#[test]
fn a_correction_is_neither_an_alert_nor_the_lowest_price() {
    for (misread, right) in [("€4.99", "€100"), ("€100", "€80")] {
        let mut rug = Tracked::with_target("€90");
        rug.sees(misread);
        rug.is_correction = true;
        assert_eq!(rug.sees(right), []);
        assert_eq!((rug.view().lowest, rug.view().old_price), (Some(money(right)), None));
        let replayed = Product::from_facts(&TrackedSite::default(), &rug.facts(0));
        assert_eq!(replayed.history.steps, rug.product.history.steps);
    }
}

#[test]
fn a_lost_check_is_told_once_although_the_next_one_fails() {
    let mut rug = Tracked::with_target("€90");
    rug.sees("€100");
    rug.loses("€80");
    assert_eq!(rug.fails(ProblemCause::Blocked), [Event::Target]);
    assert_eq!(rug.sees("€80"), []);
    assert_eq!(rug.prices(), ["100", "80"]);
    rug.assert_rebuilds();
}

#[test]
fn a_lost_check_of_a_page_that_drops_its_sold_out_is_one_return() {
    let mut rug = Tracked::with(Rule { events: vec![Event::BackInStock], ..Rule::default() });
    let sold_out = json!({"availability": "out_of_stock", (Item::SOURCES): {"availability": "page"}});
    rug.store(vec![item("0", "u", "Rug", &sold_out)]);
    rug.check(&rug.result(None));

    rug.store(vec![item("0", "u", "Rug", &json!({"price": money("€50")}))]);
    rug.now_ms += DAY_MS;
    assert_eq!(rug.check(&rug.result(None)), [Event::BackInStock]);
}

#[test]
fn a_check_that_has_stored_only_some_variants_invents_no_price() {
    let mut rug = Tracked::default();
    rug.sees("€100 €110");
    rug.loses("€120 €110");
    rug.sees("€120 €130");
    assert_eq!(rug.prices(), ["100", "120"]);
    rug.assert_rebuilds();
}

#[test]
fn a_rebuild_does_not_repeat_a_correction() {
    let mut rug = Tracked::default();
    rug.reported(&["€100", "€5"]);
    rug.is_correction = true;
    rug.sees("€95");
    assert_eq!(rug.prices(), ["100", "95"]);
    rug.assert_rebuilds();
}

#[test]
fn a_history_of_release_0_2_2_stays_whole_without_its_changes() {
    let mut rug = Tracked::with_target("€90");
    rug.reported(&["€100", "€70", "€80"]);
    rug.product.baseline.log = None;
    rug.product.history =
        serde_json::from_value(json!({"steps": rug.product.history.steps, "before_target": 0})).unwrap();

    assert_eq!(rug.reported(&["€80", "€75", "€60"]), ["€60"]);
    rug.product.choose_variant(Some("0".into()), &rug.facts(3));
    assert_eq!(rug.prices(), ["100", "70", "80", "75", "60"]);
    rug.assert_rebuilds();
}

#[test]
fn a_check_that_finds_nothing_new_changes_nothing() {
    let mut rug = Tracked::with_target("€90");
    rug.sees("€100");
    let before = rug.product.clone();
    rug.sees("€100");
    assert_eq!(rug.product, before);
    let healths = [2 * DAY_MS, 2 * DAY_MS + 1].map(|wait_ms| rug.view_at("shop", rug.now_ms + wait_ms).health);
    assert_eq!(healths, [Health::Current, Health::Overdue]);
}

#[test]
fn a_long_history_keeps_its_lowest_price_and_tells_the_usual_one() {
    let mut rug = Tracked::default();
    rug.sees("€10");
    for _ in 0..400 {
        rug.reported(&["€50", "€70", "€70", "€70", "€99"]);
    }
    assert_eq!((rug.product.history.steps.len(), rug.view().lowest), (1000, Some(money("€10"))));
    let range = PriceRange { lowest: money("€50"), usual: money("€70"), highest: money("€99") };
    assert_eq!(rug.product.history.recent_range(rug.now_ms), Some(range));
}

#[test]
fn only_a_current_offer_in_stock_is_the_best() {
    let views = [("dear", "€90"), ("sold-out", "!€20"), ("broken", "€10"), ("best", "€80")].map(|(shop, page)| {
        let mut rug = Tracked::default();
        rug.sees(page);
        if shop == "broken" {
            rug.fails(ProblemCause::Missing);
        }
        rug.view_at(shop, rug.now_ms)
    });
    let rows = best_offers(views.iter().map(ListedProduct::from).collect(), &HashMap::new());
    let rows: Vec<_> = rows.iter().map(ListedProduct::to_view).collect();
    let rows: Vec<_> = rows.iter().map(|row| (row.shop.as_str(), row.other_offers.len())).collect();
    assert_eq!(rows, [("best", 2), ("broken", 0)]);
}

#[test]
fn numbers_tell_a_product_and_else_its_title() {
    let identity = |text: &str| {
        let mut parts = text.split('|');
        let url = parts.next().unwrap();
        let title = parts.next().unwrap();
        let mut fields = json!({});
        for part in parts {
            match part.parse::<Money>() {
                Ok(price) => fields["price"] = json!(price),
                Err(_) if part.len() == 13 => fields["gtin"] = json!(part),
                Err(_) => fields["sku"] = json!(part),
            }
        }
        identity::from_items([&item("a", url, title, &fields)])
    };
    for (old, new, is_same) in [
        ("/a|Camera|C1", "/b|Kamera, schwarz|C1", true),
        ("/a|Camera|C1", "/a|Camera|C2", true),
        ("/a?sku=C1|Camera|C1|€100", "/a?sku=C2|Sale: camera|C2|€70", true),
        ("/a|Camera|C1|€100", "/a|Camera|C2|€69", false),
        ("/a|Camera|C1", "/b|Camera|C2", false),
        ("/a?id=1|Camera|C1", "/a?id=2|Camera|C2", false),
        ("/a|Galaxy S24+|C1", "/a|Galaxy S24|C2", false),
        ("/a|Chocolate 85%|C1", "/a|Chocolate 70%|C2", false),
        ("/a|Camera|C1", "/a|Camera case|C2", false),
        ("/a|Camera|C1|4006381333931", "/a|Camera|C2|4012345678901", false),
        ("/a|Camera|C1", "/b|camera", true),
        ("/a|Kettle 1.7L", "/a|SALE: Acme kettle, 1,7 l", true),
        ("/a|Kettle|€40", "/b|Steel kettle|€40", true),
        ("/a|Kettle|€40", "/a|Sale: kettle, 50 % off|€20", true),
        ("/a|Pixel 9|€800", "/a|Case for Pixel 9|€20", false),
        ("/a|Kettle Pro|€40", "/a|Kettle Pro 2|€45", false),
        ("/a|Acme oak dining table|€100", "/b|Acme oak dining chair|€90", false),
        ("/a|Camera", "/b|Camera case", false),
        ("/a|Acme oak table", "/a|Acme oak chair", false),
        ("/a|Acme smart phone pro 14", "/a|Acme smart phone pro 15", false),
        ("/a|Acme smart phone pro", "/b|Acme smart phone pro 2", false),
        ("/a|電気ケトル", "/a|新型電気ケトル", true),
    ] {
        assert_eq!(identity::matches(&identity(old), &identity(new)), is_same, "{old} {new}");
    }
}

#[test]
fn a_picked_price_in_doubt_is_a_problem_unless_the_page_confirms_it() {
    for (price, source, health) in [
        ("€20", "page", Health::Unreadable),
        ("€100", "selector", Health::Unreadable),
        ("€100", "page", Health::Current),
    ] {
        let mut rug = Tracked::with_target("€90");
        rug.site.is_picked = true;
        rug.sees("€100");
        let doubts = json!({"price": {"reason": "unclear", "value": null, "other": money("€103")}});
        let fields = json!({"price": money(price), (Item::DOUBTS): doubts, (Item::SOURCES): {"price": source}});
        rug.store(vec![item("0", "u", "Rug", &fields)]);
        assert_eq!(rug.check(&rug.result(None)), []);
        assert_eq!((rug.view().health, rug.view().lowest), (health, Some(money("€100"))));
        assert_eq!(rug.sees("€100"), []);
        assert_eq!(rug.prices(), ["100"]);
        rug.assert_rebuilds();
    }
}

#[test]
fn an_address_may_name_a_variant_in_words() {
    let items = ["S", "L", "1"].map(|size| item(size, "u", &format!("Rug - {size}"), &json!({})));
    for (rest, id) in
        [("?size=l", Some("L")), ("#/2-size-s", Some("S")), ("?quantity=1", None), ("?id=4s7k", None), ("", None)]
    {
        assert_eq!(named_by(&format!("https://a.example/rug{rest}"), &items).map(|item| &*item.id), id, "{rest}");
    }
}

#[test]
fn a_product_that_was_stored_after_a_redirect_is_a_stranger() {
    let site =
        TrackedSite::from_settings("s", &json!({"start": ["https://a.example/Bike"], "products_only": true})).unwrap();
    let mut old = Tracked::default();
    old.store(["Bike", "Bell"].map(|name| item(name, &format!("https://a.example/{name}"), name, &json!({}))).into());
    let unread = [symphony_model::run::UnreadItem { id: "Bell".into(), is_start: false }];
    assert_eq!(strangers(&site, &old.items, &old.changes, &unread), ["Bell".to_owned()].into());
    assert_eq!(strangers(&site, &old.items[1..], &old.changes, &[]), ["Bell".to_owned()].into());
    assert!(strangers(&site, &old.items, &old.changes, &[]).is_empty());
}

#[test]
fn another_currency_is_told_once_for_each_target() {
    let mut rug = Tracked::with_target("€90");
    for (target, page, is_told) in [("€90", "£100", true), ("€90", "£95", false), ("£90", "€95", true)] {
        rug.rule.money.target = Limit::from_price(&money(target));
        rug.sees(page);
        assert_eq!(rug.product.currency_notice(Some(&money(target))).is_some(), is_told, "{page}");
    }
}

#[test]
fn a_variant_has_its_prices_from_the_time_in_which_the_followed_one_had_none() {
    let mut rug = Tracked::default();
    rug.sees("€100 €200");
    rug.product.choose_variant(Some("0".into()), &rug.facts(0));
    for price in ["€150", "€200"] {
        rug.store(vec![item("0", "u", "Rug", &json!({})), item("1", "u", "Rug", &json!({"price": money(price)}))]);
        rug.check(&rug.result(None));
    }
    rug.sees("€100 €200");

    rug.product.choose_variant(Some("1".into()), &rug.facts(0));
    assert_eq!(rug.prices(), ["200", "150", "200"]);
    rug.assert_rebuilds();
}

#[test]
fn after_retention_only_the_variant_that_has_always_counted_keeps_the_history() {
    for (first, variant, prices) in
        [("€100 €200", "0", &["100", "80", "90"][..]), ("€100 €200", "1", &["200"]), ("€100 €50", "0", &["90"])]
    {
        let mut rug = Tracked::default();
        rug.reported(&[first, "€80 €200", "€90 €200"]);
        rug.product.choose_variant(Some(variant.into()), &rug.facts(rug.product.last_change_id()));
        assert_eq!(rug.prices(), prices, "{first} {variant}");
    }
}

#[test]
fn a_return_that_is_reported_as_sold_out_is_not_back_in_stock() {
    let mut rug = Tracked::with(Rule { events: vec![Event::BackInStock, Event::OutOfStock], ..Rule::default() });
    rug.sees("€100");
    rug.fails(ProblemCause::Missing);
    rug.fails(ProblemCause::Missing);
    assert_eq!(rug.reported(&["!€100", "€100"]), ["€100"]);
}

#[test]
fn a_check_does_not_repeat_the_events_of_its_changes() {
    let mut rug = Tracked::with(Rule {
        events: vec![Event::OutOfStock],
        money: MoneyLimits { fell: Some(1000), ..MoneyLimits::default() },
        ..Rule::default()
    });
    rug.rule.recipients.webhook = Some("https://hook.example/".into());
    rug.sees("€100");
    rug.loses("€80");
    assert!(rug.reported(&["€80", "!€70", "€70", "$100", "€50"]).is_empty());
}

#[test]
fn a_percentage_is_decided_with_the_change_and_only_for_the_chosen_variant() {
    let coats = |price, scraped_at_ms| {
        let fields = json!({"price": money(price), "stock": 0});
        ["S", "M"].map(|size| Item { scraped_at_ms, ..item(size, "u", &format!("Coat {size}"), &fields) })
    };
    let both = &[Event::PriceFell, Event::Changed][..];
    for (variant, expected) in [(None, [both, both]), (Some("M"), [&[Event::Changed], both])] {
        let mut coat = Tracked::with(Rule {
            changed: vec!["price".into()],
            money: MoneyLimits { fell: Some(1000), ..MoneyLimits::default() },
            ..Rule::default()
        });
        coat.rule.recipients.webhook = Some("https://hook.example/".into());
        coat.store(coats("€100", 1).into());
        coat.check(&coat.result(None));
        coat.product.choose_variant(variant.map(Into::into), &coat.facts(0));

        let rules = Rules::from_iter([coat.rule]);
        let mut update = Update::new(Vec::new(), &[], &rules, 0, DAY_MS);
        update.observer = Box::new(PriceObserver::default());
        for item in [coats("€100", 1), coats("€70", 2)].concat() {
            update.apply(item, MessageKind::New);
        }
        coat.product.drop_other_variants("s", &mut update.alerts, &update.changes);
        assert_eq!(Vec::from_iter(update.alerts.iter().map(|alert| &alert.events[..])), expected);
    }
}
