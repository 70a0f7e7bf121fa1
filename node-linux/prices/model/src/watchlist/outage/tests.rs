use serde_json::json;
use symphony_model::{
    item::Item,
    run::{
        RunResult,
        check::{
            CheckResult,
            ProblemCause::{Blocked, Failed, Missing, NoPrice},
        },
    },
};

use super::{HealthNotice::*, *};
use crate::watchlist::{Check, TrackedSite};

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;

const UNREADABLE: HealthNotice = Unreadable { is_recurring: false };
const UNREADABLE_AGAIN: HealthNotice = Unreadable { is_recurring: true };
const DISCONNECTED: HealthNotice = Disconnected { is_recurring: false };

/// The receiver of all notices.
const OWNER: u32 = 0;

struct Tracked {
    site: TrackedSite,
    product: Product,
    last_check_at_ms: Option<i64>,
    receivers: BTreeSet<u32>,
}

/// Products that are checked daily, with what the database holds about their outages.
struct World {
    products: Vec<Tracked>,
    at_shops: Vec<Vec<Outage>>,
    connection: Option<Outage>,
    now_ms: i64,
    /// Each with its day and its receiver.
    notices: Vec<(i64, HealthNotice, u32)>,
    /// While the mail server is away: the notices that wait for it.
    unsent: Option<Vec<OutageReport>>,
}

impl World {
    /// Takes the number of the shop of each product. All are read on day 0.
    fn new(shops: &[usize]) -> Self {
        let tracked = |shop: &usize| Tracked {
            site: TrackedSite { shop: shop.to_string(), ..TrackedSite::default() },
            product: Product::default(),
            last_check_at_ms: None,
            receivers: [OWNER].into(),
        };
        let products = shops.iter().map(tracked).collect();
        let at_shops = vec![Vec::new(); shops.len()];
        let mut world = Self { products, at_shops, connection: None, now_ms: 0, notices: Vec::new(), unsent: None };
        (0..shops.len()).for_each(|place| world.check(place, None));
        world
    }

    /// Checks all products on some days. `cause` gets the day and the place of the product.
    fn live(&mut self, days: std::ops::RangeInclusive<i64>, cause: impl Fn(i64, usize) -> Option<ProblemCause>) {
        for day in days {
            self.now_ms = day * DAY_MS;
            (0..self.products.len()).for_each(|place| self.check(place, cause(day, place)));
        }
    }

    fn check(&mut self, place: usize, cause: Option<ProblemCause>) {
        self.now_ms += 1000;
        let now_ms = self.now_ms;
        let mut own = self.products.remove(place);
        let before = own.product.summary.clone();
        own.check(cause, now_ms);

        let shop = &own.site.shop;
        let others: Vec<_> = self.products.iter().map(|other| (other.site.shop.as_str(), other.row())).collect();
        let is_neighbour = |other: &&(&str, _)| other.0 == shop && own.product.needs_neighbours(&before);
        let neighbours: Vec<_> = others.iter().filter(is_neighbour).map(|(_, row)| row.clone()).collect();
        let check = OutageCheck { before: &before, neighbours: &neighbours, receivers: &own.receivers, now_ms };

        if own.product.may_affect_outages(&before) {
            let at_shop = &mut self.at_shops[shop.parse::<usize>().unwrap()];
            let mut outages = Outages { at_shop: at_shop.clone(), connection: self.connection.take() };
            let is_disconnected = outages.suspects_connection(&own.product, &check)
                && outages.is_disconnected(&own.product, shop, others.iter().map(|(shop, row)| (*shop, row)));
            for outage in outages.passed(&own.product, &check) {
                let id = outage.id();
                let is_start = |report: &mut OutageReport| report.outage == id && report.phase == Phase::Begin;
                for report in self.unsent.iter_mut().flat_map(|unsent| unsent.extract_if(.., is_start)) {
                    report.receivers.iter().for_each(|receiver| outage.withdraw(*receiver));
                }
            }
            for report in outages.apply(&mut own.product, &check, is_disconnected) {
                if let Some(unsent) = &mut self.unsent {
                    unsent.push(report);
                    continue;
                }
                self.notices.extend(report.receivers.iter().map(|to| (now_ms / DAY_MS, report.notice, *to)));
            }
            *at_shop = outages.at_shop;
            self.connection = outages.connection;
        }
        self.products.insert(place, own);
    }

    fn told(&self, receiver: u32) -> Vec<(i64, HealthNotice)> {
        self.notices.iter().filter(|(.., to)| *to == receiver).map(|(day, notice, _)| (*day, *notice)).collect()
    }

    fn is_gone(&self, place: usize) -> bool {
        self.products[place].product.summary.has_left()
    }
}

impl Tracked {
    fn check(&mut self, cause: Option<ProblemCause>, now_ms: i64) {
        let fields = json!({"price": {"amount": "5", "currency": "EUR"}});
        let item = json!({"id": "1", "site": "s", "url": "u", "title": "Rug", "fields": fields, "scraped_at_ms": 1});
        let item: Item = serde_json::from_value(item).unwrap();
        let product = Some(CheckResult { failure: cause.map(Into::into), ..CheckResult::default() });
        self.product.check(&Check {
            site: &self.site,
            started_at_ms: now_ms,
            result: &RunResult {
                finished_at_ms: now_ms,
                every_ms: Some(DAY_MS),
                check: product,
                ..RunResult::default()
            },
            previous_at_ms: self.last_check_at_ms.replace(now_ms),
            items: &[item],
            changes: &[],
            rule: None,
        });
    }

    fn row(&self) -> ProductRow {
        let summary = self.product.summary.clone();
        ProductRow { summary, last_check_at_ms: self.last_check_at_ms, ..ProductRow::default() }
    }
}

#[test]
fn an_outage_of_a_shop_has_one_start_and_one_end() {
    let mut world = World::new(&[0; 3]);
    world.live(1..=9, |day, _| [1, 3, 4, 5].contains(&day).then_some(Failed));
    assert_eq!(world.told(OWNER), [(4, UNREADABLE), (6, Recovered)]);
}

#[test]
fn a_refusal_that_comes_and_goes_for_weeks_is_one_outage() {
    let patterns: [fn(i64, usize) -> bool; 3] = [
        |day, _| day % 7 < 3,
        |day, _| day % 11 < 2,
        |day, place| (day * day / 3 + [0, 1, 3, 4, 7][place] * day / 2) % 3 == 0,
    ];
    for is_refused in patterns {
        let mut world = World::new(&[0; 5]);
        let cause = |day| if day % 3 == 0 { Failed } else { Blocked };
        world.live(1..=60, |day, place| (day <= 35 && is_refused(day, place)).then_some(cause(day)));
        let told = world.told(OWNER);
        assert!(matches!(told[..], [(_, UNREADABLE), (36.., Recovered)]), "{told:?}");
    }
}

#[test]
fn an_outage_that_returns_has_one_more_notice_and_then_needs_a_month_of_calm() {
    let mut world = World::new(&[0; 3]);
    world.live(1..=140, |day, _| ((day < 50 && day % 7 < 2) || (130..133).contains(&day)).then_some(Failed));
    let expected =
        [(8, UNREADABLE), (9, Recovered), (15, UNREADABLE_AGAIN), (80, Recovered), (131, UNREADABLE), (133, Recovered)];
    assert_eq!(world.told(OWNER), expected);
}

#[test]
fn a_refusal_that_spreads_and_stays_is_told_once_more() {
    let mut world = World::new(&[0; 3]);
    world.live(1..=60, |day, place| (place == 0 || day >= 5).then_some(Blocked));
    assert_eq!(world.told(OWNER), [(2, UNREADABLE), (15, UNREADABLE_AGAIN)]);
}

#[test]
fn a_page_that_breaks_is_told_beside_another_outage() {
    let mut world = World::new(&[0; 3]);
    world.live(1..=12, |day, place| match place {
        0 => (day % 4 != 0).then_some(Blocked),
        1 => (day >= 4).then_some(NoPrice),
        _ => (8..11).contains(&day).then_some(NoPrice),
    });
    assert_eq!(world.told(OWNER), [(2, UNREADABLE), (5, UNREADABLE), (9, UNREADABLE), (11, Recovered)]);
}

#[test]
fn the_recipient_of_one_product_hears_of_the_start_and_the_end_once() {
    let mut world = World::new(&[0; 3]);
    world.products[1].receivers.insert(7);
    world.live(1..=9, |day, _| (day < 5).then_some(Failed));
    assert_eq!(world.told(7), [(2, UNREADABLE), (6, Recovered)]);
}

#[test]
fn an_early_retry_confirms_nothing_but_a_check_that_was_asked_for_does() {
    for cause in [Missing, Failed] {
        let mut world = World::new(&[0]);
        world.live(1..=1, |_, _| Some(cause));
        for wait_ms in [HOUR_MS / 4, HOUR_MS, 4 * HOUR_MS] {
            world.now_ms += wait_ms;
            world.check(0, Some(cause));
        }
        assert!(world.notices.is_empty() && !world.is_gone(0));
        assert_eq!(world.products[0].product.expected(&TrackedSite::default()).failures, 4);

        world.products[0].site.wanted_at_ms = world.now_ms + 1;
        world.check(0, Some(cause));
        assert_eq!(world.is_gone(0), cause == Missing);
        assert_eq!(world.notices.len(), usize::from(cause == Failed));
    }
}

#[test]
fn a_page_that_goes_missing_during_an_outage_is_not_gone_at_the_next_retry() {
    let mut world = World::new(&[0]);
    world.live(1..=2, |day, _| Some(if day == 1 { Failed } else { Missing }));
    world.check(0, Some(Missing));
    assert!(!world.is_gone(0));
    world.live(3..=3, |_, _| Some(Missing));
    assert!(world.is_gone(0));
}

#[test]
fn a_lost_connection_is_one_outage_for_all_shops_also_if_it_flickers() {
    for down in [&[3, 4, 5, 6][..], &[3, 4, 6, 7, 9, 10]] {
        let mut world = World::new(&[0, 0, 1, 2, 3]);
        world.live(1..=20, |day, _| down.contains(&day).then_some(Failed));
        assert_eq!(world.told(OWNER), [(4, DISCONNECTED), (down.last().unwrap() + 3, Reconnected)]);
    }
}

#[test]
fn a_shop_that_answers_in_the_local_network_hides_no_lost_connection() {
    let mut world = World::new(&[0, 1, 2, 3]);
    world.live(1..=20, |day, place| (place > 0 && day < 9).then_some(Failed));
    assert_eq!(world.told(OWNER), [(2, DISCONNECTED), (11, Reconnected)]);
}

#[test]
fn a_shop_that_stays_away_after_the_connection_is_back_has_its_own_notice() {
    let mut world = World::new(&[0, 1, 2]);
    world.live(1..=20, |day, place| (day < 4 || place == 2).then_some(Failed));
    assert_eq!(world.told(OWNER), [(2, DISCONNECTED), (5, UNREADABLE), (6, Reconnected)]);
}

#[test]
fn shops_that_fail_beside_others_that_answer_are_no_lost_connection() {
    let mut world = World::new(&[0, 1, 2]);
    world.live(1..=5, |_, place| (place < 2).then_some(Failed));
    assert_eq!(world.told(OWNER), [(2, UNREADABLE); 2]);

    let mut world = World::new(&[0, 1]);
    world.live(1..=20, |day, place| (place == 0 || day > 10).then_some(Failed));
    assert_eq!(world.told(OWNER), [(2, UNREADABLE), (12, UNREADABLE)]);
}

#[test]
fn an_outage_that_the_release_before_has_told_is_not_told_again_and_has_its_end() {
    let mut world = World::new(&[0; 2]);
    for (tracked, is_told) in world.products.iter_mut().zip([false, true]) {
        let failing = json!({
            "failure": {"cause": "failed", "detail": ""}, "last_good_at_ms": 0, "is_repeated": is_told,
            "is_gone": false, "reported_at_ms": 5000, "is_told": is_told,
        });
        tracked.product.summary.failing = serde_json::from_value(failing).unwrap();
    }
    world.live(1..=5, |day, _| (day < 3).then_some(Failed));
    assert_eq!(world.told(OWNER), [(3, Recovered)]);
}

#[test]
fn an_outage_that_is_over_before_its_notice_could_leave_has_no_start_and_no_end() {
    for (shops, cause) in [(&[0, 0][..], Failed), (&[0, 0], Blocked), (&[0, 0], NoPrice), (&[0, 1, 2], Failed)] {
        let mut world = World::new(shops);
        world.unsent = Some(Vec::new());
        world.live(1..=3, |_, _| Some(cause));
        assert_eq!(world.unsent.as_ref().unwrap().len(), 1);

        world.live(4..=4, |_, _| None);
        assert_eq!(world.unsent.take().unwrap(), []);
        world.live(5..=20, |_, _| None);
        assert_eq!(world.told(OWNER), []);
    }
}

#[test]
fn a_notice_waits_while_one_product_fails_and_comes_again_with_a_relapse() {
    let mut world = World::new(&[0, 0]);
    world.unsent = Some(Vec::new());
    world.live(1..=4, |day, place| (day < 3 || place == 1).then_some(Blocked));
    assert_eq!(world.unsent.as_ref().unwrap().len(), 1);

    world.live(5..=5, |_, _| None);
    assert_eq!(world.unsent.take().unwrap(), []);
    world.live(6..=7, |_, _| Some(Blocked));
    assert_eq!(world.told(OWNER), [(7, UNREADABLE)]);
}
