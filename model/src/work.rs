//! A scraper's requests to the leader: the bodies of `POST /v1/work`. Managers pass them on from the queue.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::definition::Source;
use crate::{
    item::Item,
    lease::RunProgress,
    reach::Reach,
    run::{RunResult, check::Expectation},
    schedule::Cadence,
};

/// Largest request or answer, in bytes.
pub const BODY_SIZE_MAX: usize = 8 * 1024 * 1024;

/// Most ids in one request.
pub const IDS_MAX: usize = 500;

/// A request of a scraper. Repeating it does no harm.
#[derive(Clone, Debug, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "each variant describes its fields")]
pub enum WorkRequest {
    /// Declares the sites of the scraper's file. `process` is a random number, and `is_start` is true until this
    /// process has had an answer. The answer is `sites` or `duplicate`.
    Declare { source: Source, process: u32, is_start: bool },
    /// Looks up sites by their names. The answer is `sites`.
    Identify { names: Vec<String> },
    /// The answer is `orders` or `undeclared`.
    Poll(Poll),
    /// Reads the items that a site offers, once the start of the run is stored. All earlier messages have then left the
    /// queue. The answer is `baseline`, `waiting` or `start_after`.
    Baseline { site: SiteRef, started_at_ms: i64, after: Option<BaselineCursor> },
    /// Reads items by their ids. The answer is `items`.
    Items { site: SiteRef, ids: Vec<String> },
    /// Reads what the last scraper has noted about a site. The answer is `notes`.
    Notes { site: SiteRef },
    /// Replaces those notes. The answer is `done`.
    KeepNotes { site: SiteRef, hash: String, notes: String },
    /// Stores the picture of a tracked product as a `data:` URL, or notes that its `source` has none. The answer is `done`.
    KeepPicture { site: SiteRef, source: String, picture: Option<String> },
    /// Retires items that the site's settings no longer lead to. The answer is `done`.
    Retire { site: SiteRef, ids: Vec<String>, at_ms: i64 },
}

/// The answer to a [`WorkRequest`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum WorkAnswer {
    /// Those of the sites that the database knows.
    Sites(Vec<KnownSite>),
    /// Another scraper that is running has the same id.
    Duplicate,
    /// The scraper must declare its sites first.
    Undeclared,
    /// What the scraper is to do.
    Orders(Orders),
    /// The start of the run is not stored yet.
    Waiting,
    /// A later run is stored. The run must start again, after this time.
    StartAfter(i64),
    /// Some of the items that the site offers.
    Baseline(BaselinePage),
    /// The items that exist, in the order of their ids. Later ones are left out if the answer gets large.
    Items(Vec<Item>),
    /// The notes, if there are any.
    Notes(Option<String>),
    /// The request has had its effect.
    Done,
}

/// A site.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct SiteRef {
    /// Its permanent id.
    pub id: String,
    /// Its name.
    pub name: String,
}

/// A site that the database knows.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct KnownSite {
    /// Which.
    pub site: SiteRef,
    /// Whether it is paused.
    pub is_paused: bool,
}

/// Tells the leader what a scraper does, renews its leases, and asks for work.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Poll {
    /// Id of the scraper.
    pub scraper: String,
    /// As in its declaration.
    pub process: u32,
    /// Rises with each poll, so that a delayed one changes nothing.
    pub number: u64,
    /// The runs in progress.
    pub running: Vec<Running>,
    /// The runs that have ended since the last answer.
    pub ended: Vec<Ended>,
    /// How many more runs it can take.
    pub slots: usize,
    /// How many of those may be large.
    pub large_slots: usize,
    /// Whether it stops.
    pub is_leaving: bool,
}

/// A run in progress.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Running {
    /// Id of the site.
    pub site: String,
    /// The hosts of its start pages.
    pub hosts: Vec<String>,
    /// [`Grant::version`]; none for a run that began while no leader answered.
    pub version: Option<u64>,
    /// Time before the hosts may get the next request.
    pub rest_ms: u64,
    /// How far it has come.
    #[serde(default)]
    pub progress: RunProgress,
}

/// A run that has ended.
#[derive(Clone, Debug, Default, Serialize, Deserialize, JsonSchema)]
pub struct Ended {
    /// The run.
    pub run: Running,
    /// Whether the run was stopped, or is a check whose result the queue has not taken. The site is still due then.
    pub was_stopped: bool,
    /// [`Grant::wanted_at_ms`]; none for a run that began while no leader answered.
    pub wanted_at_ms: Option<i64>,
    /// Time to the next run; none if the site has no interval.
    pub due_in_ms: Option<u64>,
    /// The same as a time by the clock of [`Grant::cadence`]. The checks of a round then keep their order.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub due_at_ms: Option<i64>,
    /// Whether the run needed much memory.
    pub is_large: bool,
    /// The start that its messages name, if it has reported its result.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub started_at_ms: Option<i64>,
    /// The result of a run that has found nothing new, and has published no message. See [`Routine::may_skip_queue`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub unchanged: Option<RunResult>,
}

/// What a scraper is to do.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Orders {
    /// Sites that are no longer its own: it stops their runs, and starts none without a leader.
    pub stop: Vec<SiteRef>,
    /// Runs to start after that.
    pub start: Vec<Grant>,
    /// Time until there may be more work, if known.
    pub next_in_ms: Option<u64>,
    /// The private addresses that sites from the API may reach.
    #[serde(flatten)]
    pub reach: Reach,
    /// The token with which managers ask scrapers for previews. It opens nothing else.
    pub preview_token: Option<String>,
}

/// A run that is given to a scraper.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct Grant {
    /// The site.
    pub site: SiteRef,
    /// Version of its settings.
    pub version: u64,
    /// The latest wish for a run that this one serves.
    pub wanted_at_ms: i64,
    /// Whether its last run needed much memory.
    pub is_large: bool,
    /// The settings of a site from the API. A site from a file runs with the scraper's own.
    pub settings: Option<Value>,
    /// What the run should find, if the site is a tracked product.
    #[serde(rename = "product", default, skip_serializing_if = "Option::is_none")]
    pub expectation: Option<Expectation>,
    /// The rounds of its shop, if the site is a tracked product.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub cadence: Option<Cadence>,
    /// What lets a routine run begin at once.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub routine: Option<Routine>,
}

/// The start of a routine run: one that nobody has asked for, and that follows a good run of the same scraper.
///
/// The result of that run is stored, so no message about the site is in the queue. The run therefore need not wait for
/// its own start to pass through the queue.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct Routine {
    /// When the previous run has started.
    pub previous_start_ms: i64,
    /// All items that the site offers.
    pub baseline: BaselinePage,
    /// Whether the leader takes the result with the next poll, if the run finds nothing new.
    pub may_skip_queue: bool,
}

impl Routine {
    /// Most items of a site with routine runs. Beyond that, the wait for the queue is a small part of a run.
    pub const ITEMS_MAX: u64 = 200;
}

/// The time at which an item was stored, and its id.
pub type BaselineCursor = (i64, String);

/// Some of the items that a site offers.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct BaselinePage {
    /// The id of each item, and the time of scraping of its stored state.
    pub items: Vec<(String, i64)>,
    /// Where the next page begins.
    pub next: Option<BaselineCursor>,
    /// The hash of the site's notes.
    pub notes: Option<String>,
    /// The database's time.
    pub now_ms: i64,
}
