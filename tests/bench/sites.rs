//! Measures many sites that are each due every hour, and what further scrapers add.

use std::time::{Duration, Instant};

use futures_util::{StreamExt as _, stream};
use serde::Serialize;
use serde_json::json;
use symphony_adapters::unix_time::now_ms;
use symphony_test_support::until;
use tokio::time::sleep;

use crate::{
    bench::throughput::median,
    fleet::{Fleet, shop::Shop},
    servers::process::status_figure,
};

const SITES_PER_HOST: usize = 10;
const ITEMS_PER_SITE: usize = 5;

/// The slow shops. Each has one site, which is due again a second after its run.
const SLOW_SHOPS: usize = 300;
/// Time for their only page.
const SLOWNESS: Duration = Duration::from_secs(4);

/// Sites that are always due, each on a host of its own.
const BUSY_SITES: usize = 500;

/// Identifies the latest writes to the tables about items. Every write gives its row a new transaction id.
const WRITES: &str = "SELECT CAST(SUM(CAST(CAST(xmin AS TEXT) AS BIGINT)) AS BIGINT) FROM (SELECT xmin FROM items \
    UNION ALL SELECT xmin FROM changes_packed UNION ALL SELECT xmin FROM inbox UNION ALL SELECT xmin FROM site_notes) AS written";

/// The results.
#[derive(Debug, Default, Serialize)]
pub struct Figures {
    /// Sites that are due every hour.
    pub sites: usize,
    /// Time to add them through the API, in seconds.
    pub adding_s: f64,
    /// Time for one scraper to give each its first run, when all are due at once.
    pub first_runs_s: f64,
    /// Runs that were due while their times were spread over the hour.
    pub runs_watched: usize,
    /// How late the latest of them has started.
    pub latest_s: f64,
    /// Whether these runs have written an item, a change, a message id or notes.
    pub has_written: bool,
    /// Peak memory of the scraper, in MiB.
    pub scraper_mib: u64,
    /// The same of the web node.
    pub web_mib: u64,
    /// Median time for the page Sites.
    pub page_ms: f64,
    /// Runs without a change that one scraper finishes in a second, until their results are stored.
    pub unchanged_per_s: f64,
    /// Runs that one scraper, and three, finish in `watched_s` against slow shops.
    pub slow_runs: [usize; 2],
    /// Time for which each rate was watched.
    pub watched_s: f64,
}

impl Figures {
    /// Returns a line for each figure, and whether it meets its target.
    #[must_use]
    pub fn lines(&self) -> Vec<(String, bool)> {
        let Self { sites, adding_s, first_runs_s, runs_watched, latest_s, scraper_mib, web_mib, page_ms, .. } = *self;
        let ([one, three], written) = (self.slow_runs, if self.has_written { "some" } else { "none" });
        let ratio = three as f64 / one as f64;
        vec![
            (
                format!(
                    "{sites} sites added in {adding_s:.1} s; their first runs, all due at once, take {first_runs_s:.1} s"
                ),
                true,
            ),
            (
                format!("the latest of {runs_watched} hourly runs starts {latest_s:.1} s late (target 60)"),
                latest_s <= 60.0,
            ),
            (format!("writes for their unchanged items: {written} (target none)"), !self.has_written),
            (
                format!("peak memory: scraper {scraper_mib} MiB, web node {web_mib} MiB (target 192)"),
                scraper_mib.max(web_mib) <= 192,
            ),
            (format!("unchanged runs: {:.0} a second", self.unchanged_per_s), true),
            (format!("page Sites: {page_ms:.1} ms (target 50)"), page_ms < 50.0),
            (
                format!("slow shops: three scrapers {three} runs, one {one}: {ratio:.2} times (target 2.5)"),
                ratio >= 2.5,
            ),
        ]
    }
}

/// Takes all measurements. Each rate is watched for the time `watch`.
pub async fn measure(program: &str, sites: usize, watch: Duration) -> Figures {
    let hourly = Box::pin(hourly(program, sites, watch)).await;
    let unchanged_per_s = Box::pin(unchanged(program, watch)).await;
    let slow_runs = Box::pin(slow(program, watch)).await;
    Figures { unchanged_per_s, slow_runs, watched_s: watch.as_secs_f64(), ..hourly }
}

async fn hourly(program: &str, sites: usize, watch: Duration) -> Figures {
    let mut fleet = Fleet::start(program, 1, 1).await;
    let shops: Vec<_> =
        stream::iter(0..sites.div_ceil(SITES_PER_HOST)).then(|_| Shop::start(ITEMS_PER_SITE)).collect().await;
    let ((_, leader), begun) = (fleet.leader().await, Instant::now());
    for number in 0..sites {
        fleet.add_site(&leader, &shops[number % shops.len()].site(&format!("s{number}"))).await;
    }
    let (adding_s, begun) = (begun.elapsed().as_secs_f64(), Instant::now());
    fleet.every = "1h";
    fleet.launch("scraper-1");
    let ended = "SELECT COUNT(*) FROM sites WHERE result IS NOT NULL; SELECT COUNT(served_at_ms) FROM turns";
    while fleet.sql(ended).await != [i64::try_from(sites).expect("a count"); 2] {
        assert!(begun.elapsed() < Duration::from_secs(3600), "{}", fleet.process("scraper-1").log());
        sleep(Duration::from_millis(500)).await;
    }
    let first_runs_s = begun.elapsed().as_secs_f64();
    let peak_mib = |fleet: &Fleet, name| status_figure(fleet.process(name).id(), "VmHWM").expect("a process") / 1024;
    let web_mib = peak_mib(&fleet, "web-1");

    // This is the schedule of a later hour, in which each site has its own time. A new leader reads it.
    fleet.stop("web-1");
    let (zero, zero_ms, step_ms) = (Instant::now(), now_ms(), 3_600_000 / sites);
    fleet.sql(&format!("UPDATE turns SET due_at_ms = {zero_ms} + CAST(substr(site, 2) AS BIGINT) * {step_ms}")).await;
    let written = fleet.sql(WRITES).await;
    fleet.launch("web-1");
    fleet.ready().await;
    let (mut times, due) = (Vec::new(), |number: usize| zero + Duration::from_millis((number * step_ms) as u64));
    while times.is_empty() || zero.elapsed() < watch {
        let begun = Instant::now();
        fleet
            .visitor
            .get(&format!("{leader}/app/sites"))
            .await
            .error_for_status()
            .expect("a page")
            .text()
            .await
            .expect("a page");
        times.push(begun.elapsed().as_secs_f64() * 1000.0);
        sleep(Duration::from_millis(500)).await;
    }
    let (runs_watched, mut latest) =
        ((0..sites).take_while(|number| due(*number) < zero + watch).count(), Duration::ZERO);
    for number in 0..runs_watched {
        let (shop, path) = (&shops[number % shops.len()], format!("/s{number}/1"));
        let started = async || shop.lock().requests.iter().find(|it| it.path == path && it.at > zero).map(|it| it.at);
        latest = latest.max(until("a due run", started).await.saturating_duration_since(due(number)));
    }
    Figures {
        sites,
        adding_s,
        first_runs_s,
        runs_watched,
        latest_s: latest.as_secs_f64(),
        has_written: fleet.sql(WRITES).await != written,
        scraper_mib: peak_mib(&fleet, "scraper-1"),
        web_mib: web_mib.max(peak_mib(&fleet, "web-1")),
        page_ms: median(times),
        ..Figures::default()
    }
}

/// Returns the runs without a change that one scraper finishes in a second.
pub async fn unchanged(program: &str, watch: Duration) -> f64 {
    let mut fleet = Fleet::start(program, 1, 1).await;
    let (_, leader) = fleet.leader().await;
    let mut shops = Vec::new();
    for number in 0..BUSY_SITES {
        let shop = Shop::start(ITEMS_PER_SITE).await;
        fleet.add_site(&leader, &shop.site(&format!("s{number}"))).await;
        shops.push(shop);
    }
    fleet.launch("scraper-1");
    for shop in &shops {
        until("a second run", async || (shop.crawls().len() > 1).then_some(())).await;
    }

    let runs = || shops.iter().map(|shop| shop.crawls().len()).sum::<usize>();
    let before = runs();
    let begun = Instant::now();
    sleep(watch).await;
    let count = runs() - before;
    let later = format!("SELECT COUNT(*) FROM sites WHERE result_started_at_ms > {}", now_ms());
    until("the results", async || (fleet.sql(&later).await != [0]).then_some(())).await;
    count as f64 / begun.elapsed().as_secs_f64()
}

async fn slow(program: &str, watch: Duration) -> [usize; 2] {
    let (mut fleet, mut shops) = (Fleet::start(program, 1, 1).await, Vec::new());
    let (_, leader) = fleet.leader().await;
    for number in 0..SLOW_SHOPS {
        let shop = Shop::start(ITEMS_PER_SITE).await;
        shop.lock().slowness = SLOWNESS;
        let mut site = shop.site(&format!("s{number}"));
        site["every"] = json!("1s");
        fleet.add_site(&leader, &site).await;
        shops.push(shop);
    }
    let pages = || shops.iter().map(|shop| shop.crawls().len()).sum::<usize>();
    let mut runs = [0; 2];
    for (runs, names) in runs.iter_mut().zip([&["scraper-1"][..], &["scraper-2", "scraper-3"]]) {
        names.iter().for_each(|name| fleet.launch(name));
        // The first runs of a scraper all end at once.
        sleep(3 * SLOWNESS).await;
        let before = pages();
        sleep(watch).await;
        *runs = pages() - before;
    }
    runs
}
