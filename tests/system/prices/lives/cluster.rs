//! Lives a script on a web node, a manager and a scraper, with RabbitMQ and PostgreSQL.

use std::collections::BTreeSet;

use reqwest::Method;
use serde_json::{Value, json};
use symphony_test_support::{until, wait_until};
use symphony_tests::{fleet::Fleet, proxy::Proxy};
use tokio::task::block_in_place;

use super::{
    oracle::{Record, euros},
    script::{FALL_PERCENT, Fault, GENERAL_RULE, NAMES, Page, Script, Step, Variant, WHOLE_SHOP, Wishes},
    shop::Shop,
};
use crate::PROGRAM;

const SCRAPER: &str = "scraper-1";
const LEADER: &str = "web-1";

const UNSENT: &str = "
    SELECT (SELECT COUNT(*) FROM alerts) + (SELECT COUNT(*) FROM mails WHERE state = 'waiting' AND webhook IS NOT NULL)";

struct World {
    fleet: Fleet,
    shop: Shop,
    /// The scraper's way to the queue.
    to_queue: Proxy,
}

pub(super) async fn live(script: &Script) -> Record {
    let mut world = World::start(script.first_pages.clone(), "1s").await;
    let mut added = Vec::new();
    for step in script.steps.clone() {
        match step {
            Step::Add(product, wishes) => {
                world.add_product(product, wishes).await;
                added.push(NAMES[product]);
            }
            Step::AddGeneralRule => world.send(Method::PUT, &format!("rules/{GENERAL_RULE}"), world.rule(true)).await,
            Step::AddWholeShop => world.add_whole_shop().await,
            Step::Show(product, page) => world.show(product, page).await,
            Step::Interrupt { product, fault, during, after } => {
                world.hold_next_check(product, during);
                world.interrupt(product, fault, after).await;
            }
        }
    }

    let mut record = Record::default();
    for name in added {
        record.add_chart(name, &world.get(&format!("watchlist/{name}/prices")).await["steps"]);
    }
    for (rule, alert) in world.alerts().await {
        record.add_alert(&rule, &alert);
    }
    record
}

pub(super) async fn untaken_result() {
    let mut world = World::with_daily_product().await;
    world.hold_next_check(0, page_at(80));
    world.send(Method::POST, &format!("sites/{}/check", NAMES[0]), json!({})).await;
    world.interrupt(0, Fault::QueueIsAway, page_at(80)).await;
    assert_eq!(world.reported_prices().await, [80]);
}

pub(super) async fn vanished_result() {
    let world = World::with_daily_product().await;
    world.shop.shelves.send_modify(|shelves| shelves.pages[0] = page_at(80));
    // The start of a run is all that the database knows of it.
    world.fleet.sql("UPDATE sites SET started_at_ms = started_at_ms + 1").await;

    // The leader searches once a minute, and acts at the second time.
    let has_alert = || !world.shop.shelves.borrow().requests.is_empty();
    assert!(block_in_place(|| wait_until(has_alert)));
    assert_eq!(world.reported_prices().await, [80]);
}

pub(super) async fn one_round() {
    let mut world = World::start(vec![page_at(100); NAMES.len()], "1day").await;
    world.fleet.launch("scraper-2");
    for (product, name) in NAMES.into_iter().enumerate() {
        let url = format!("{}/product/{name}", world.shop.url);
        let site = json!({"name": name, "start": [url], "products_only": true, "delay": "1s"});
        let rule = json!({"per_product": true, "any_fall": true});
        world.send(Method::POST, "imports", json!({"sites": [{"site": site, "rule": rule}]})).await;
        world.until_checked(product).await;
    }
    let due_times = async || world.fleet.sql("SELECT due_at_ms FROM turns WHERE due_at_ms IS NOT NULL").await;
    let round = until("the schedules", async || Some(due_times().await).filter(|it| it.len() == NAMES.len())).await;
    assert_eq!(round, [round[0]; NAMES.len()]);

    world.shop.shelves.send_modify(|shelves| shelves.pages.fill(page_at(80)));
    world.send(Method::POST, "watchlist/actions", json!({"action": "check", "products": NAMES})).await;
    for product in 0..NAMES.len() {
        world.until_checked(product).await;
    }
    until("the alerts", async || (world.fleet.sql(UNSENT).await == [0]).then_some(())).await;
    assert_eq!(world.fleet.sql("SELECT COUNT(*) FROM mails WHERE key LIKE 'alert-%' AND webhook IS NULL").await, [1]);
    assert_eq!(due_times().await, round);
}

impl World {
    async fn start(pages: Vec<Page>, every: &'static str) -> Self {
        let mut fleet = Fleet::start(PROGRAM, 1, 1).await;
        let to_queue = Proxy::start(&fleet.rabbitmq.url()).await;
        fleet.every = every;
        fleet.variables.insert("scraper", vec![("SYMPHONY_BROKER__URL", to_queue.url())]);
        fleet.launch(SCRAPER);
        Self { fleet, shop: Shop::start(pages).await, to_queue }
    }

    async fn with_daily_product() -> Self {
        let world = Self::start(vec![page_at(100)], "1day").await;
        world.add_product(0, Wishes { size: None, target: 90, has_percentage: false, rises: false }).await;
        world
    }

    async fn add_product(&self, product: usize, wishes: Wishes) {
        let mut rule = self.rule(wishes.has_percentage);
        rule["per_product"] = json!(true);
        rule["target"] = json!(format!("{} EUR", wishes.target));
        rule["price_rose"] = json!(wishes.rises.then_some(0));
        let site = wishes.site(&self.shop.url, product);
        self.send(Method::POST, "imports", json!({"sites": [{"site": site, "rule": rule}]})).await;
        self.until_checked(product).await;
    }

    async fn add_whole_shop(&self) {
        self.send(Method::PUT, &format!("sites/{WHOLE_SHOP}"), json!({"start": [self.shop.url]})).await;
        let count = self.shop.shelves.borrow().pages.iter().map(|page| page.variants.len()).sum::<usize>();
        until("the whole shop", async || self.fleet.offered(WHOLE_SHOP).await.filter(|it| it.len() == count)).await;
    }

    async fn show(&self, product: usize, page: Page) {
        self.shop.shelves.send_modify(|shelves| shelves.pages[product] = page);
        self.until_checked(product).await;
    }

    fn hold_next_check(&self, product: usize, page: Page) {
        self.shop.shelves.send_modify(|shelves| {
            shelves.pages[product] = page;
            shelves.pictures[product] += 1;
            shelves.held = Some(product);
        });
    }

    /// Lets a fault hit the check that is held, and waits until the page `after` is checked.
    async fn interrupt(&mut self, product: usize, fault: Fault, after: Page) {
        self.until_stored(product).await;
        let killed: &[_] = match fault {
            Fault::ScraperDies => &[SCRAPER],
            Fault::LeaderAndScraperDie => &[SCRAPER, LEADER],
            Fault::QueueIsAway => {
                self.cut_queue_until_result_is_lost(product).await;
                &[]
            }
        };
        killed.iter().for_each(|name| self.fleet.kill(name));
        self.shop.shelves.send_modify(|shelves| {
            shelves.pages[product] = after;
            shelves.held = None;
        });

        self.to_queue.resume();
        killed.iter().for_each(|name| self.fleet.launch(name));
        self.fleet.ready().await;
        self.until_checked(product).await;
    }

    async fn cut_queue_until_result_is_lost(&self, product: usize) {
        let losses = || self.fleet.process(SCRAPER).log().matches("has not taken the end of this run").count();
        let before = losses();
        let started_at_ms = self.time_of_run("started_at_ms", product).await;
        self.to_queue.cut();
        self.shop.shelves.send_modify(|shelves| shelves.held = None);
        // On a slow machine, the check may have stopped waiting for its picture.
        until("a lost result", async || {
            (losses() > before || self.has_result(product, started_at_ms).await).then_some(())
        })
        .await;
    }

    /// Waits until the items of a product are those of its page.
    async fn until_stored(&self, product: usize) {
        let page = self.shop.shelves.borrow().pages[product].clone();
        let variants = page.variants.iter().enumerate();
        let shown: BTreeSet<_> = variants.map(|(size, it)| (page.sku(product, size), it.euros, it.in_stock)).collect();
        let stored = |item: &Value| {
            let fields = &item["fields"];
            let in_stock = fields["availability"].as_str().map(|stock| stock == "in_stock");
            (fields["sku"].as_str().unwrap().to_owned(), euros(&fields["price"]), in_stock)
        };
        until(&format!("the items {shown:?}"), async || {
            let items = self.get(&format!("items?site={}", NAMES[product])).await;
            shown.is_subset(&items["rows"].as_array()?.iter().map(stored).collect()).then_some(())
        })
        .await;
    }

    async fn until_checked(&self, product: usize) {
        self.until_stored(product).await;
        let started_at_ms = self.time_of_run("started_at_ms", product).await;
        until("a result", async || self.has_result(product, started_at_ms).await.then_some(())).await;
    }

    async fn has_result(&self, product: usize, started_at_ms: i64) -> bool {
        self.time_of_run("result_started_at_ms", product).await >= started_at_ms
    }

    async fn time_of_run(&self, column: &str, product: usize) -> i64 {
        self.fleet.sql(&format!("SELECT COALESCE({column}, 0) FROM sites WHERE name = '{}'", NAMES[product])).await[0]
    }

    /// Returns all alerts with the names of their rules, in the order of their changes.
    async fn alerts(&self) -> Vec<(String, Value)> {
        until("the webhooks", async || (self.fleet.sql(UNSENT).await == [0]).then_some(())).await;
        let mut alerts = Vec::new();
        for body in self.shop.shelves.borrow().requests.values() {
            let rule = body["rule"].as_str().unwrap();
            alerts.extend(body["alerts"].as_array().unwrap().iter().map(|alert| (rule.to_owned(), alert.clone())));
        }
        alerts.sort_by_key(|(_, alert)| alert["change"]["id"].as_i64());
        alerts
    }

    async fn reported_prices(&self) -> Vec<u32> {
        self.alerts().await.iter().map(|(_, alert)| euros(&alert["change"]["price"])).collect()
    }

    fn rule(&self, has_percentage: bool) -> Value {
        let webhook = format!("{}/hook", self.shop.url);
        json!({"price_fell": has_percentage.then_some(FALL_PERCENT), "back_in_stock": true, "webhook": webhook})
    }

    async fn get(&self, path: &str) -> Value {
        self.fleet.visitor.json(&format!("{}/v1/{path}", self.fleet.leader().await.1)).await
    }

    async fn send(&self, method: Method, path: &str, body: Value) {
        let url = format!("{}/v1/{path}", self.fleet.leader().await.1);
        let response = self.fleet.visitor.client().request(method, url).json(&body).send().await.unwrap();
        assert!(response.status().is_success(), "{path}: {}", response.text().await.unwrap());
    }
}

fn page_at(euros: u32) -> Page {
    Page { variants: vec![Variant { euros, in_stock: Some(true) }], series: 0 }
}
