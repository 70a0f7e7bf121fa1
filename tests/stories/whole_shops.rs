//! Seeded stories of whole shops: products come, change and go, while lists, sitemaps and pages are disturbed.
//!
//! `market` serves a shop, and `oracle` says what must be stored after each run.

mod market;
mod oracle;

use futures_util::future::join_all;
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde_json::{Value, json};

use self::{
    market::{Disturbance, Market, Shelves},
    oracle::Oracle,
};
use crate::{
    Outcome, SEEDS_PER_MACHINE,
    machine::{Incident, Machine},
};

/// Runs of each story for each incident of its machine.
const RUNS_PER_INCIDENT: usize = 3;

const FIRST_PRODUCTS: usize = 12;

/// Takes no more steps after its first failure.
struct Story {
    seed: u64,
    random: StdRng,
    market: Market,
    oracle: Oracle,
    log: Vec<String>,
    failure: Option<String>,
}

/// Runs the stories of one machine. Prints those that fail, and returns their seeds.
pub(crate) async fn run(seeds: Vec<u64>) -> Vec<u64> {
    let incidents = Incident::from_seed(seeds[0] / SEEDS_PER_MACHINE);
    let mut machine = Machine::start(&incidents).await.expect("the program starts");
    let mut stories = join_all(seeds.iter().copied().map(Story::new)).await;
    join_all(stories.iter_mut().map(|story| story.begin(&machine))).await;

    for incident in incidents {
        for _ in 0..RUNS_PER_INCIDENT {
            join_all(stories.iter_mut().map(|story| story.check_now(&machine))).await;
        }
        suffer(&mut machine, &mut stories, incident).await.expect("the machine recovers");
    }

    let failed: Vec<_> = stories.iter().filter(|story| story.failure.is_some()).collect();
    for Story { seed, log, failure, .. } in &failed {
        println!("Shop {seed}:\n  {}\n  FAILED: {}", log.join("\n  "), failure.as_deref().unwrap());
    }
    println!("Shops from {}: {} of {} agree.", seeds[0], seeds.len() - failed.len(), seeds.len());
    if !failed.is_empty() {
        println!("Their log and data stay in {}.", machine.keep_folder().display());
    }
    failed.iter().map(|story| story.seed).collect()
}

async fn suffer(machine: &mut Machine, stories: &mut [Story], incident: Incident) -> Outcome {
    let mut note = |event: &str| stories.iter_mut().for_each(|story| story.note(format!("machine: {event}")));
    match incident {
        // The stories of products cover these two.
        Incident::Restore | Incident::MailOutage => {
            note("the scraper loses its folders");
            machine.lose_site_folders()
        }
        Incident::NextWeek => {
            note("a week passes");
            stories.iter_mut().for_each(Story::change);
            machine.suffer(incident).await?;
            join_all(stories.iter_mut().map(|story| story.compare(machine, Ok(())))).await;
            Ok(())
        }
        Incident::Restart | Incident::Kill | Incident::ClockStep(_) => {
            note(&format!("{incident:?}"));
            machine.suffer(incident).await
        }
    }
}

impl Story {
    async fn new(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let shelves = Shelves {
            has_sitemaps: random.random_bool(0.6),
            always_answers_304: random.random_bool(0.5),
            prices: (0..FIRST_PRODUCTS).map(|_| Some(random.random_range(60..100))).collect(),
            ..Shelves::default()
        };
        let log = vec![format!("{shelves:?}")];
        // With three digits, no host is a part of another.
        let market = Market::start(format!("127.0.{}.102", 100 + seed % SEEDS_PER_MACHINE), shelves).await;
        Self { seed, random, market, oracle: Oracle::default(), log, failure: None }
    }

    async fn begin(&mut self, machine: &Machine) {
        let settings = json!({"start": [self.market.url], "every": "3d", "retries": 0});
        let added = machine.user.put(&self.path(), &settings).await;
        self.compare(machine, added).await;
    }

    async fn check_now(&mut self, machine: &Machine) {
        self.change();
        let asked = machine.user.post(&format!("{}/check", self.path())).await;
        self.compare(machine, asked).await;
    }

    /// Changes a few products, and perhaps the disturbance.
    fn change(&mut self) {
        let random = &mut self.random;
        let mut shelves = self.market.shelves();
        for _ in 0..random.random_range(1..4) {
            // The first products stay, so that the shop is never empty.
            let product = random.random_range(2..shelves.prices.len());
            let price = Some(random.random_range(60..100));
            match random.random_range(0..4) {
                0 => shelves.prices[product] = None,
                1 => shelves.prices.push(price),
                _ => shelves.prices[product] = price,
            }
        }
        if random.random_bool(0.75) {
            let product = random.random_range(0..shelves.prices.len());
            shelves.disturbance = *Disturbance::all(product).choose(random).unwrap();
        }

        let line = format!("{:?}, with {:?}", shelves.disturbance, shelves.prices);
        drop(shelves);
        self.note(line);
    }

    /// Waits for the run that a request has `caused`, and compares its outcome with the oracle.
    async fn compare(&mut self, machine: &Machine, caused: Outcome) {
        if self.failure.is_none() {
            self.failure = self.try_compare(machine, caused).await.err().map(|error| error.to_string());
        }
    }

    async fn try_compare(&mut self, machine: &Machine, caused: Outcome) -> Outcome {
        caused?;
        machine.wait_for_checks(&self.market.host).await?;
        let rows = async |list: &str| -> Outcome<Vec<Value>> {
            let mut page = machine.user.get(&format!("/v1/{list}?site=shop-{}&limit=200", self.seed)).await?;
            Ok(serde_json::from_value(page["rows"].take())?)
        };
        let items = rows("items").await?;
        let changes = rows("changes").await?;
        let site = machine.user.get(&self.path()).await?;

        let shelves = self.market.shelves();
        self.oracle.follow_run(&shelves);
        self.oracle.compare_items(&items)?;
        self.oracle.compare_changes(&changes)?;
        oracle::compare_result(&shelves, &site["last_run"])
    }

    fn note(&mut self, line: String) {
        if self.failure.is_none() {
            self.log.push(line);
        }
    }

    fn path(&self) -> String {
        format!("/v1/sites/shop-{}", self.seed)
    }
}
