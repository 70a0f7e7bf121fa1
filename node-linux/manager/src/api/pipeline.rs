//! `GET /v1/pipeline`: the report on all stages. The manager builds it, because no other role reaches all of them.

use std::sync::Arc;

use axum::{Json, Router};
use futures_util::future::join_all;
use symphony_client::WebClient;
use symphony_model::pipeline::{PipelineReport, Stage, StageName, StageState};
use symphony_pipeline::{
    cached::Cached,
    stages::{LEADER_ADVICE, SOURCE_TIMEOUT, StoredStages, request_within, within},
};
use symphony_protocols::http::Health;
use symphony_service::{Routes, openapi};
use symphony_store::Store;
use tokio::sync::watch;

use crate::{backlog::Backlog, dead_letters::LetterStore, known_leader::KnownLeader};

const SCRAPER_ADVICE: &str = "Start the scraper, or correct its URL in `manager.scrapers`.";
const QUEUE_ADVICE: &str = "Check that the broker runs and has disk space, and check `broker.url`. The scraper keeps \
                            new items until the queue is back.";
const LOST_ADVICE: &str = "The manager has the scraper publish them again. Find out whether the queue was deleted or \
                           purged, has a policy that drops messages, or has another consumer.";
const FILES_ADVICE: &str = "Check that the FTP server runs, and check address and password in `[ftp]`. The scraper \
                            keeps new files until the server is back.";
const MAILS_ADVICE: &str = "Check the mail server and `mail.url`. Mails are retried for about two days.";

/// The sources of the report.
pub(crate) struct PipelineSources {
    /// Base URLs of the scrapers.
    pub(crate) scrapers: Vec<String>,
    pub(crate) client: WebClient,
    pub(crate) letters: LetterStore,
    /// The number of items that the queue has lost.
    pub(crate) lost: watch::Receiver<usize>,
    pub(crate) database: Store,
    pub(crate) known_leader: KnownLeader,
    pub(crate) health: Health,
    pub(crate) items: Backlog,
    pub(crate) files: Option<Backlog>,
}

impl PipelineSources {
    pub(crate) fn router(self) -> Router {
        let sources = Arc::new(self);
        let latest = Cached::default();
        let report = move || async move { Json(latest.get(Box::pin(sources.report())).await) };
        Routes::new().route(openapi::pipeline_report(), report).into_router()
    }

    async fn report(&self) -> PipelineReport {
        let ([site, scraper], depth, leads, StoredStages { leader, database, files, mails }) = tokio::join!(
            self.scraping(),
            within(SOURCE_TIMEOUT, self.letters.depth()),
            self.check_leader(),
            StoredStages::read(&self.database),
        );
        // A message leaves the queue and the manager when the leader has stored it.
        let passed = |name| Stage { per_minute: leader.per_minute, ..Stage::new(name) };
        let queue = match depth {
            Ok((ready, dead)) => Stage { backlog: Some(ready), dead, ..passed(StageName::Queue) },
            Err(reason) => passed(StageName::Queue).failed(reason, QUEUE_ADVICE),
        };
        let queue = match *self.lost.borrow() {
            lost if lost > 0 && queue.state == StageState::Working => {
                queue.failed(format!("the database lacks {lost} items that the queue had confirmed"), LOST_ADVICE)
            }
            _ => queue,
        };
        let manager = Stage { backlog: Some(self.items.get()), ..passed(StageName::Manager) };
        let leader = match leads {
            Ok(()) => self.with_health(leader, "leader", LEADER_ADVICE),
            Err(reason) => leader.failed(reason, LEADER_ADVICE),
        };
        let files = Stage { backlog: self.files.as_ref().map(Backlog::get), ..files };
        let files = self.with_health(files, "ftp", FILES_ADVICE);
        let mails = self.with_health(mails, "mail", MAILS_ADVICE);
        PipelineReport { stages: vec![site, scraper, queue, manager, leader, database, files, mails] }
    }

    /// Asks the leader whether it still leads. An idle manager would not notice otherwise.
    async fn check_leader(&self) -> Result<(), String> {
        let leader = self.known_leader.current().ok_or("no leader is known")?;
        let node = leader.token.holder;
        match request_within(SOURCE_TIMEOUT, self.client.leader(&leader.url)).await {
            Ok(Some(_)) => Ok(()),
            Ok(None) => Err(format!("node {node} does not lead any more, and no other node has taken over")),
            Err(error) => Err(format!("the last leader, node {node}, does not answer: {error}")),
        }
    }

    /// Gives a stage the state of the manager's dependency `name`.
    fn with_health(&self, stage: Stage, name: &str, advice: &str) -> Stage {
        let dependency = self.health.report().dependencies.into_iter().find(|dependency| dependency.name == name);
        match dependency.map(|dependency| dependency.detail) {
            Some(None) => stage,
            Some(Some(reason)) => stage.failed(reason, advice),
            None => stage.unknown(
                format!("the manager has no {name} server"),
                &match name {
                    "mail" => "To use one, name it on the page Settings, or in `[mail]` of the manager.".to_owned(),
                    _ => format!("To use one, fill in `[{name}]` in the manager's configuration."),
                },
            ),
        }
    }

    /// Returns the stages site and scraper, summed over all scrapers.
    async fn scraping(&self) -> [Stage; 2] {
        let reports = join_all(self.scrapers.iter().map(|url| self.ask_scraper(url))).await;
        [StageName::Site, StageName::Scraper].map(|name| {
            reports.iter().filter_map(|report| report.stage(name).cloned()).reduce(sum).unwrap_or_else(|| {
                let advice = "Add the URL of each scraper to `manager.scrapers`.";
                Stage::new(name).unknown("the manager knows no scraper", advice)
            })
        })
    }

    async fn ask_scraper(&self, url: &str) -> PipelineReport {
        request_within(SOURCE_TIMEOUT, self.client.pipeline(url)).await.unwrap_or_else(|error| PipelineReport {
            stages: vec![
                Stage::new(StageName::Site).unknown("only the scraper knows the state of its sites", SCRAPER_ADVICE),
                Stage::new(StageName::Scraper).failed(format!("{url} does not answer: {error}"), SCRAPER_ADVICE),
            ],
        })
    }
}

/// Adds the figures of two stages, and keeps the worse state.
fn sum(one: Stage, other: Stage) -> Stage {
    let add = |one: Option<u64>, other: Option<u64>| one.into_iter().chain(other).reduce(u64::saturating_add);
    let per_minute = add(one.per_minute, other.per_minute);
    let backlog = add(one.backlog, other.backlog);
    let worse = if one.state == StageState::Working || other.state == StageState::Failed { other } else { one };
    Stage { per_minute, backlog, ..worse }
}
