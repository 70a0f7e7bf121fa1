//! Lives a script on the decisions of `model`, with the stored state in memory and a clock of its own.

use std::{
    collections::{BTreeMap, HashMap},
    mem,
};

use serde_json::{Value, json};
use symphony_model::{
    alert::{Event, Limit, MoneyLimits, Recipients, Rule, Rules, Scope},
    change::{Change, ItemState, MessageKind},
    definition::{Catalog, Expected, Kind},
    item::{Item, Money},
    run::{RunResult, check::CheckResult},
    schedule::{Schedule, ScheduledSite},
    update::{Raised, Update},
    work::{Ended, Poll, Running, SiteRef},
};
use symphony_prices_model::{
    alerts::PriceObserver,
    matching::Numbers,
    offers::{Candidate, Offers},
    sources::Sources,
    watchlist::{Check, History, Product, StoredFacts, TrackedSite},
};

use super::{
    oracle::Record,
    script::{FALL_PERCENT, GENERAL_RULE, NAMES, Page, Script, Step, WHOLE_SHOP, Wishes, mpn, title},
};

const HOST: &str = "shop.example";
const URL: &str = "https://shop.example";
const SCRAPER: &str = "scraper-1";
const EVERY_MS: i64 = 3_600_000;
const RUN_MS: i64 = 1_000;

#[derive(Default)]
struct World {
    pages: Vec<Page>,
    catalog: Catalog,
    sources: Sources,
    rules: Vec<Rule>,
    schedule: Schedule,
    polls: u64,
    states: Vec<ItemState>,
    changes: Vec<Change>,
    products: BTreeMap<String, Product>,
    record: Record,
    now_ms: i64,
}

pub(super) fn live(script: &Script) -> Record {
    let mut world = World { pages: script.first_pages.clone(), ..World::default() };
    world.sources = Sources::new(NAMES.into_iter().chain([WHOLE_SHOP]).map(Into::into).collect(), HashMap::new());
    world.schedule.declared(SCRAPER, 0, true, 0);
    for step in script.steps.clone() {
        let mut interrupted = None;
        match step {
            Step::Add(product, wishes) => world.add_product(product, wishes),
            Step::AddGeneralRule => world.rules.push(rule(GENERAL_RULE, true)),
            Step::AddWholeShop => world.add_site(WHOLE_SHOP, json!({"start": [URL]})),
            Step::Show(product, page) => world.pages[product] = page,
            Step::Interrupt { product, during, after, .. } => {
                world.pages[product] = during;
                interrupted = Some((product, after));
            }
        }
        world.now_ms += EVERY_MS;
        world.run_due_sites(interrupted);
    }

    for (name, product) in &world.products {
        world.compare_with_rebuilt(name, script);
        world.record.add_chart(name, &json!(product.history.steps));
    }
    world.record
}

impl World {
    fn add_product(&mut self, product: usize, wishes: Wishes) {
        let name = NAMES[product];
        self.add_site(name, wishes.site(URL, product));
        let rule = rule(name, wishes.has_percentage);
        self.rules.push(Rule {
            site: Some(name.into()),
            scope: Scope::WholeSite,
            money: MoneyLimits {
                target: Limit::from_price(&price(wishes.target)),
                rose: wishes.rises.then_some(0),
                ..rule.money
            },
            ..rule
        });
    }

    fn add_site(&mut self, name: &str, settings: Value) {
        self.sources.add_definition(&self.catalog.put(Kind::Site, name, settings, Expected::Absent).unwrap());
        let sites = self.catalog.rows.iter().map(|row| ScheduledSite {
            site: SiteRef { id: row.id.clone(), name: row.name.clone() },
            hosts: vec![HOST.into()],
            is_active: true,
            version: row.version,
            wanted_at_ms: row.wanted_at_ms,
            declared_by: Vec::new(),
        });
        self.schedule.set_sites(sites, self.now_ms);
    }

    /// Works as a scraper until nothing is due. The `interrupted` product loses its first result, and gets another page.
    fn run_due_sites(&mut self, mut interrupted: Option<(usize, Page)>) {
        let mut ended = Vec::new();
        loop {
            self.polls += 1;
            let poll = Poll { scraper: SCRAPER.into(), number: self.polls, ended, slots: 1, ..Poll::default() };
            let Some(grant) = self.schedule.poll(&poll, self.now_ms).unwrap().start.pop() else { return };
            let site = grant.site.name;
            self.now_ms += RUN_MS;
            self.store_items(&site);

            let fault = interrupted.take_if(|(product, _)| NAMES[*product] == site);
            let was_stopped = fault.is_some();
            match fault {
                Some((product, page)) => self.pages[product] = page,
                None => self.store_result(&site),
            }
            let run = Running { site, ..Running::default() };
            ended = vec![Ended { run, was_stopped, due_in_ms: Some(EVERY_MS.unsigned_abs()), ..Ended::default() }];
        }
    }

    fn store_items(&mut self, site: &str) {
        let items = self.scrape(site);
        if items.iter().all(|item| self.present().any(|stored| stored.id == item.id && stored.fields == item.fields)) {
            return;
        }
        let coming: Vec<_> = items.iter().map(candidate).collect();
        let rules = Rules::from_iter(self.rules.clone());
        let offers =
            Offers::new(self.present().map(candidate).collect(), &coming, HashMap::new(), &self.sources, &rules);

        let mut update = Update::new(mem::take(&mut self.states), &[], &rules, self.last_change_id(), self.now_ms);
        update.observer = Box::new(PriceObserver { offers });
        items.into_iter().for_each(|item| update.apply(item, MessageKind::New));
        update.leave(site, self.now_ms - 1);

        if let Some(product) = self.products.get(site) {
            product.drop_other_variants(site, &mut update.alerts, &update.changes);
        }

        self.states = update.states.into_values().collect();
        self.changes.extend(update.changes);
        self.send(update.alerts);
    }

    fn store_result(&mut self, name: &str) {
        let Some(site) = &TrackedSite::from_definition(self.catalog.get(Kind::Site, name).unwrap()) else { return };
        let found = Some(CheckResult { settings: site.hashes, ..CheckResult::default() });
        let result = &RunResult { finished_at_ms: self.now_ms + 1, check: found, ..RunResult::default() };

        let mut product = self.products.remove(name).unwrap_or_default();
        let StoredFacts { items, changes, .. } = &self.facts(name, product.last_change_id());
        if let Some(variant) = product.variant_to_adopt(site, result, items) {
            product.choose_variant(Some(variant.clone()), &self.facts(name, 0));
        }
        let rule = self.rules.iter().find(|rule| rule.recipients.rule == name);
        let alerts = product.check(&Check {
            site,
            started_at_ms: self.now_ms - 1,
            result,
            previous_at_ms: None,
            items,
            changes,
            rule,
        });
        self.products.insert(name.to_owned(), product);
        self.send(alerts);
    }

    /// Requires the stored product from the facts alone, and from what retention leaves of them.
    fn compare_with_rebuilt(&self, name: &str, script: &Script) {
        let stored = &self.products[name];
        let mut rebuilt = Product { history: History::default(), ..stored.clone() };
        for quarter in 0..=4 {
            let deleted = self.last_change_id() * quarter / 4;
            rebuilt.rebuild(&self.facts(name, deleted));
            assert_eq!(rebuilt, *stored, "{name} from the changes after {deleted}, with {script}");
        }
    }

    fn scrape(&self, site: &str) -> Vec<Item> {
        let mut items = Vec::new();
        for (product, page) in self.pages.iter().enumerate().filter(|(it, _)| site == WHOLE_SHOP || site == NAMES[*it])
        {
            for (size, variant) in page.variants.iter().enumerate() {
                let always = [
                    ("price", json!(price(variant.euros))),
                    ("brand", json!("Acme")),
                    ("mpn", json!(mpn(product, size))),
                    (Item::SOURCES, json!({"availability": "json-ld"})),
                ];
                let stock = variant.in_stock.map(|in_stock| ("availability", json!(in_stock)));
                items.push(Item {
                    id: format!("{site}/{}", page.sku(product, size)),
                    site: site.to_owned(),
                    url: format!("{URL}/product/{}", NAMES[product]),
                    title: title(product, size),
                    fields: always.into_iter().chain(stock).map(|(name, value)| (name.to_owned(), value)).collect(),
                    scraped_at_ms: self.now_ms,
                });
            }
        }
        items
    }

    fn send(&mut self, alerts: Vec<Raised>) {
        for alert in alerts {
            let change = alert.shown_change.as_deref().or(self.changes.iter().rfind(|it| it.id == alert.change_id));
            self.record.add_alert(&alert.rule.recipients.rule, &json!({"events": alert.events, "change": change}));
        }
    }

    fn facts(&self, site: &str, after: i64) -> StoredFacts {
        StoredFacts {
            items: self.present().filter(|item| item.site == site).cloned().collect(),
            changes: self.changes.iter().filter(|change| change.id > after && change.site == site).cloned().collect(),
            deleted_change_id: after,
        }
    }

    fn present(&self) -> impl Iterator<Item = &Item> {
        self.states.iter().filter(|state| state.notes.gone_at_ms.is_none()).map(|state| &state.item)
    }

    fn last_change_id(&self) -> i64 {
        self.changes.last().map_or(0, |change| change.id)
    }
}

fn rule(name: &str, has_percentage: bool) -> Rule {
    Rule {
        recipients: Recipients {
            rule: name.into(),
            webhook: Some("https://hook.example/".into()),
            ..Recipients::default()
        },
        events: vec![Event::BackInStock],
        money: MoneyLimits { fell: has_percentage.then_some(i64::from(FALL_PERCENT) * 100), ..MoneyLimits::default() },
        ..Rule::default()
    }
}

fn price(euros: u32) -> Money {
    Money { amount: euros.to_string(), currency: "EUR".into() }
}

fn candidate(item: &Item) -> Candidate {
    Candidate {
        item_id: item.id.clone(),
        site: item.site.clone(),
        shop: HOST.into(),
        url: item.url.clone(),
        price: item.price().map(|(_, price)| price),
        numbers: Numbers::from_item(item, None),
    }
}
