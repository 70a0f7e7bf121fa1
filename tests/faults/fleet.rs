//! Injects faults into three web nodes, two managers and three scrapers. After each, it compares history, feed and alerts
//! with what the shops have served.
//!
//! A shop moves on when one process has read it for several crawls in a row, so that a whole run has seen each state. It
//! does not wait for the database, and so states pile up in the queue.
//!
//! Some sites are in the scrapers' files. The others come from the API, so most of their runs are routine runs.

mod streak;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use serde::Serialize;
use symphony_model::change::Change;
use symphony_sim::rng::Rng;
use symphony_test_support::Wait;
use tokio::{task::block_in_place, time::sleep};

use self::streak::Streak;
use crate::{
    fleet::{
        Fleet,
        shop::{Hook, Prices, Request, Shop, words},
    },
    servers::clock::{FakeClock, HOUR, YEAR},
};

/// The names of the faults.
pub const FAULTS: [&str; 10] = [
    "fleet: scrapers lose their folders",
    "fleet: both managers away",
    "fleet: a manager killed",
    "fleet: leader killed",
    "fleet: a manager frozen",
    "fleet: a scraper frozen",
    "fleet: broker killed",
    "fleet: database killed",
    "fleet: database restored",
    "fleet: clocks stepped",
];

const SCRAPERS: [&str; 3] = ["scraper-1", "scraper-2", "scraper-3"];
const MANAGERS: [&str; 2] = ["manager-1", "manager-2"];
const SHOPS: u64 = 6;

/// The first shops, whose sites are in the scrapers' files.
const FILE_SHOPS: u64 = 4;

/// Items of a shop, with those that it does not offer at the moment. They fill three pages.
const ITEMS: usize = 28;

/// Crawls for which a state stays.
const CRAWLS: u32 = 3;

/// Longest time for a page of a shop that waits for the others. A scraper does not give up on it.
const SLOWNESS_MAX: Duration = Duration::from_secs(10);

/// The changes of each item in [`words`], by site and title.
type Histories = BTreeMap<(String, String), Vec<String>>;

/// The result of one fault. The numbers are totals since the start.
#[derive(Clone, Debug, Serialize)]
pub struct FleetFigures {
    /// The name of the fault.
    pub fault: String,
    /// Time for the fault and the comparison, in seconds.
    pub seconds: f64,
    /// Changes that the shops have served.
    pub served: usize,
    /// The items whose stored history differs from the truth, with both.
    pub history: Vec<String>,
    /// The same for a reader that has followed the feed.
    pub feed: Vec<String>,
    /// The same for the alerts.
    pub alerts: Vec<String>,
}

/// What the shops have served.
#[derive(Default)]
struct Truth {
    histories: Histories,
    /// States of each shop so far.
    states: BTreeMap<String, u32>,
    is_moving: bool,
}

struct Stage {
    fleet: Fleet,
    shops: Vec<(String, Shop)>,
    truth: Arc<Mutex<Truth>>,
    /// What the reader of the feed has got, and its cursor.
    followed: (Vec<Change>, Option<String>),
}

impl FleetFigures {
    /// Returns whether all three equal the truth.
    #[must_use]
    pub fn is_right(&self) -> bool {
        self.history.is_empty() && self.feed.is_empty() && self.alerts.is_empty()
    }

    /// Formats the result as one line.
    #[must_use]
    pub fn text(&self) -> String {
        let Self { fault, seconds, served, history, feed, alerts } = self;
        let ([history, feed, alerts], verdict) =
            ([history, feed, alerts].map(Vec::len), if self.is_right() { "right" } else { "WRONG" });
        format!(
            "{fault:<36} {seconds:>6.1} s; so far {served} changes served; items that differ: {history} in the history, \
             {feed} in the feed, {alerts} in the alerts: {verdict}"
        )
    }
}

/// Injects each of these [`FAULTS`].
pub async fn run(
    program: &str,
    seed: u64,
    faults: &[&str],
    mut progress: impl FnMut(&FleetFigures),
) -> Vec<FleetFigures> {
    let (mut fleet, truth) = (Fleet::start(program, 3, 2).await, Arc::<Mutex<Truth>>::default());
    let mut shops = Vec::new();
    for number in 0..SHOPS {
        let (name, shop) = (format!("shop{number}"), Shop::start(ITEMS).await);
        truth.lock().unwrap().note(&name, &Prices::new(), &shop.lock().prices);
        let streak = Streak::new(shop.url.trim_start_matches("http://").parse().expect("an address"));
        shop.lock().hook = Some(mover(name.clone(), streak, Rng::new(seed, number), Arc::clone(&truth)));
        if number < FILE_SHOPS {
            fleet.sites.push(shop.site(&name));
        } else {
            fleet.add_site(&fleet.leader().await.1, &shop.site(&name)).await;
        }
        shops.push((name, shop));
    }
    SCRAPERS.iter().for_each(|name| fleet.launch(name));
    let (mut stage, mut all) = (Stage { fleet, shops, truth, followed: Default::default() }, Vec::new());
    for fault in faults {
        let begun = Instant::now();
        stage.truth.lock().unwrap().is_moving = true;
        stage.moves_on(1).await;
        Box::pin(stage.strike(fault)).await;
        stage.fleet.ready().await;
        stage.moves_on(2).await;
        all.push(stage.compare(fault, begun).await);
        all.last().into_iter().for_each(&mut progress);
    }
    all
}

impl Stage {
    async fn strike(&mut self, fault: &str) {
        match fault.trim_start_matches("fleet: ") {
            "scrapers lose their folders" => {
                for _ in 0..3 {
                    let name = self.busy_scraper();
                    self.fleet.kill(&name);
                    self.fleet.lose_folder(&name);
                    self.fleet.launch(&name);
                    self.moves_on(1).await;
                }
                // Its sites go to others, whose folders are empty or outdated.
                let name = self.busy_scraper();
                self.fleet.stop(&name);
                self.moves_on(2).await;
                self.fleet.launch(&name);
            }
            "both managers away" => {
                MANAGERS.iter().for_each(|name| self.fleet.stop(name));
                // A run that has not read its baseline waits, and its shop with it.
                self.until_moved(6, 1).await;
                MANAGERS.iter().for_each(|name| self.fleet.launch(name));
            }
            "a manager killed" => {
                for name in MANAGERS {
                    self.fleet.kill(name);
                    self.moves_on(1).await;
                    self.fleet.launch(name);
                    self.fleet.ready().await;
                }
            }
            "leader killed" => {
                for _ in 0..3 {
                    let name = format!("web-{}", self.fleet.leader().await.0);
                    self.fleet.kill(&name);
                    self.fleet.launch(&name);
                    self.moves_on(1).await;
                }
            }
            "a manager frozen" => {
                for name in MANAGERS {
                    self.frozen(name).await;
                }
            }
            "a scraper frozen" => self.frozen(&self.busy_scraper()).await,
            "broker killed" => block_in_place(|| self.fleet.rabbitmq.crash_node()),
            "database killed" => block_in_place(|| {
                self.fleet.postgres.crash();
                self.fleet.postgres.resume();
            }),
            "database restored" => self.restore().await,
            "clocks stepped" => self.step_clocks().await,
            other => panic!("no fault is called {other:?}"),
        }
    }

    /// Returns to a backup while the scrapers keep their folders. The states since the backup are lost, so the truth
    /// then has one step from the backup to the present.
    async fn restore(&mut self) {
        let histories = self.drain().await;
        let backup = block_in_place(|| self.fleet.postgres.copy_database(&self.fleet.database));
        let prices: Vec<_> = self.shops.iter().map(|(_, shop)| shop.lock().prices.clone()).collect();
        let followed = self.followed.clone();
        let alerts = self.fleet.alerts.lock().unwrap().clone();

        self.truth.lock().unwrap().is_moving = true;
        self.moves_on(2).await;
        self.drain().await;

        self.truth.lock().unwrap().histories = histories;
        for ((name, shop), before) in self.shops.iter().zip(prices) {
            let present = shop.lock().prices.clone();
            self.truth.lock().unwrap().note(name, &before, &present);
        }
        self.followed = followed;
        let restore = |fleet: &mut Fleet| {
            fleet.database = backup;
            *fleet.alerts.lock().unwrap() = alerts;
        };
        self.fleet.restart(restore).await;
        self.drain().await;
        self.truth.lock().unwrap().is_moving = true;
    }

    /// Steps the clocks of all processes, then only that of the database, then only those of the scrapers.
    async fn step_clocks(&mut self) {
        let database = FakeClock::start();
        let scrapers = FakeClock::start();
        let others = FakeClock::start();
        let use_clocks = |fleet: &mut Fleet| {
            let clocks = [("scraper", &scrapers), ("web", &others), ("manager", &others)];
            fleet.variables = clocks.map(|(role, clock)| (role, clock.variables())).into();
            fleet.postgres.restart_with(database.variables());
        };
        self.fleet.restart(use_clocks).await;

        for (round, clocks) in (0..).zip([&[&database, &scrapers, &others][..], &[&database], &[&scrapers]]) {
            for seconds in [(4 - round) * HOUR, -(1 + round) * YEAR, (3 - round) * YEAR, 0] {
                clocks.iter().for_each(|clock| clock.set_error(seconds));
                // A state that is on its way at a step forward may need the next run, so the shops keep it that long.
                self.drain().await;
                self.truth.lock().unwrap().is_moving = true;
                self.moves_on(1).await;
            }
            // A scraper without a folder knows nothing of the times that are stored.
            let name = self.busy_scraper();
            self.fleet.stop(&name);
            self.fleet.lose_folder(&name);
            self.fleet.launch(&name);
            self.moves_on(1).await;
        }

        let use_real_clock = |fleet: &mut Fleet| {
            fleet.variables.clear();
            fleet.postgres.restart_with(Vec::new());
        };
        self.fleet.restart(use_real_clock).await;
    }

    async fn frozen(&mut self, name: &str) {
        self.fleet.process(name).signal("STOP");
        self.moves_on(2).await;
        self.fleet.process(name).signal("CONT");
    }

    /// Returns the scraper that has read the first shop last.
    fn busy_scraper(&self) -> String {
        let agent = self.shops[0].1.crawls().pop().expect("a crawl").agent;
        agent.split('/').next().expect("a name").to_owned()
    }

    /// Waits until every shop has had this many more states, and follows the feed.
    async fn moves_on(&mut self, states: u32) {
        self.until_moved(states, self.shops.len()).await;
        self.followed.0.extend(self.fleet.changes_after(&mut self.followed.1).await);
    }

    /// Waits until this many shops have had this many more states.
    async fn until_moved(&self, states: u32, shops: usize) {
        self.until_counted(states as usize, shops, |name, _| self.truth.lock().unwrap().states[name] as usize).await;
    }

    /// Waits until `count` has risen by `steps` for this many shops.
    ///
    /// A shop that is done answers more and more slowly. A site from a file does not wait for the queue, so on a busy machine
    /// its runs would fill the queue faster than it drains. Each run of a site from the API would then wait longer than the last.
    async fn until_counted(&self, steps: usize, shops: usize, count: impl Fn(&str, &Shop) -> usize) {
        let counts = || self.shops.iter().map(|(name, shop)| count(name, shop));
        let before: Vec<_> = counts().collect();
        let began = Instant::now();
        let mut wait = Wait::start();
        loop {
            let done: Vec<_> = counts().zip(&before).map(|(now, before)| (now - before).min(steps)).collect();
            let is_over = done.iter().filter(|done| **done == steps).count() >= shops;
            let slowness = if is_over { Duration::ZERO } else { (began.elapsed() / 8).min(SLOWNESS_MAX) };
            for ((_, shop), _) in self.shops.iter().zip(&done).filter(|(_, done)| **done == steps) {
                shop.lock().slowness = slowness;
            }
            if is_over {
                return;
            }

            wait.note_progress(done.iter().sum());
            assert!(
                !wait.has_stalled(),
                "the shops do not move on:\n{}\n{}",
                self.latest_crawls(),
                self.fleet.latest_logs()
            );
            sleep(wait.pause()).await;
        }
    }

    /// Describes when each shop was read last, and by whom.
    fn latest_crawls(&self) -> String {
        let describe = |crawl: &Request| format!("{:.0?} ago {} on {}", crawl.at.elapsed(), crawl.agent, crawl.peer);
        let line = |(name, shop): &(String, Shop)| {
            let crawls: Vec<_> = shop.crawls().iter().rev().take(CRAWLS as usize + 1).map(describe).collect();
            format!("{name}: {}", crawls.join(", "))
        };
        self.shops.iter().map(line).collect::<Vec<_>>().join("\n")
    }

    /// Holds the shops still until database, feed and alerts have caught up. Returns the truth.
    async fn drain(&mut self) -> Histories {
        let truth = {
            let mut truth = self.truth.lock().unwrap();
            truth.is_moving = false;
            truth.histories.clone()
        };
        self.until_counted(CRAWLS as usize, self.shops.len(), |_, shop| shop.crawls().len()).await;
        for (name, shop) in &self.shops {
            self.fleet.caught_up(name, shop).await;
        }
        // If alerts are missing, the report says which.
        let served = truth.values().map(Vec::len).sum();
        let mut wait = Wait::start();
        while self.fleet.alerts().len() < served && !wait.has_stalled() {
            sleep(wait.pause()).await;
            wait.note_progress(self.fleet.alerts().len());
        }
        self.followed.0.extend(self.fleet.changes_after(&mut self.followed.1).await);
        truth
    }

    async fn compare(&mut self, fault: &str, begun: Instant) -> FleetFigures {
        let truth = self.drain().await;
        FleetFigures {
            fault: fault.to_owned(),
            served: truth.values().map(Vec::len).sum(),
            history: differences(&truth, &self.fleet.changes_after(&mut None).await),
            feed: differences(&truth, &self.followed.0),
            alerts: differences(&truth, &self.fleet.alerts()),
            seconds: begun.elapsed().as_secs_f64(),
        }
    }
}

impl Truth {
    fn note(&mut self, site: &str, before: &Prices, after: &Prices) {
        *self.states.entry(site.to_owned()).or_default() += 1;
        for title in before.keys().chain(after.keys()).collect::<BTreeSet<_>>() {
            let history = self.histories.entry((site.to_owned(), title.clone())).or_default();
            history.extend(match (before.get(title), after.get(title)) {
                (None, Some(price)) => {
                    Some(format!("{title} {} {price}", if history.is_empty() { "new" } else { "back" }))
                }
                (Some(old), Some(price)) => (old != price).then(|| format!("{title} changed {price}")),
                (_, None) => Some(format!("{title} gone")),
            });
        }
    }
}

/// Returns the hook that changes a shop at the start of a crawl. There are few prices, so that earlier states return.
fn mover(site: String, mut streak: Streak, mut rng: Rng, truth: Arc<Mutex<Truth>>) -> Hook {
    Box::new(move |shelves, request| {
        let crawls = streak.note(request)?;
        let mut truth = truth.lock().unwrap();
        if crawls >= CRAWLS && truth.is_moving {
            let before = shelves.prices.clone();
            for _ in 0..6 {
                let title = format!("A{:02}", rng.below(ITEMS as u64 + 2));
                match rng.below(4) {
                    0 => shelves.prices.remove(&title),
                    step => shelves.prices.insert(title, 110 - 10 * i32::try_from(step).expect("a small number")),
                };
            }
            truth.note(&site, &before, &shelves.prices);
            streak.restart();
        }
        None
    })
}

/// Describes each item whose changes are not the true ones.
fn differences(truth: &Histories, changes: &[Change]) -> Vec<String> {
    let mut found = Histories::new();
    for change in changes {
        found.entry((change.site.clone(), change.values.title.clone())).or_default().push(words(change));
    }
    let differing = truth.keys().chain(found.keys()).filter(|item| truth.get(item) != found.get(item));
    let describe = |item| format!("{item:?}: {:?} instead of {:?}", found.get(item), truth.get(item));
    differing.collect::<BTreeSet<_>>().into_iter().map(describe).collect()
}
