//! `GET /v1/pipeline`: the report on all stages. The manager builds it, because no other role reaches all of them.

use std::sync::Arc;

use axum::{Json, Router};
use futures_util::future::join_all;
use symphony_client::WebClient;
use symphony_model::pipeline::{PipelineReport, Stage, StageName, StageState};
use symphony_pipeline::{
    cached::Cached,
    faults::ClusterHealth,
    stages::{
        DATABASE_ADVICE, LEADER_ADVICE, SOURCE_TIMEOUT, StoredFigures, diagnose_database, request_within, within,
    },
};
use symphony_protocols::{
    broker::{Broker, server::QueueServer},
    finding::Flaw,
    http::Health,
};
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
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) letters: LetterStore,
    /// The number of items that the queue has lost.
    pub(crate) lost: watch::Receiver<usize>,
    /// Why the messages of publishers do not reach the queue.
    pub(crate) queue_flaw: watch::Receiver<Option<Flaw>>,
    /// Changes with each message whose time seems to count seconds.
    pub(crate) seconds_seen: watch::Receiver<()>,
    pub(crate) database: Store,
    pub(crate) known_leader: KnownLeader,
    pub(crate) health: Health,
    pub(crate) items: Backlog,
    pub(crate) files: Option<Backlog>,
    /// The latest report on the cluster.
    pub(crate) cluster: watch::Sender<Option<ClusterHealth>>,
    /// Why a mail about a fault has not left.
    pub(crate) fault_mail_error: watch::Receiver<Option<String>>,
}

impl PipelineSources {
    pub(crate) fn router(self: Arc<Self>) -> Router {
        let latest = Cached::default();
        let report = move || async move { Json(latest.get(Box::pin(self.report())).await) };
        Routes::new().route(openapi::pipeline_report(), report).into_router()
    }

    /// Returns the state of each stage, without the figures of the database. The lasting faults come from here, too.
    pub(crate) async fn diagnose(&self) -> Vec<Stage> {
        let ([site, scraper], queue, leads, database) =
            tokio::join!(self.scraping(), self.queue(), self.check_leader(), self.database());
        let manager = self.manager(&queue);
        let leader = self.leader(leads, &database);

        let files = Stage { backlog: self.files.as_ref().map(Backlog::get), ..Stage::new(StageName::Files) };
        let files = self.with_health(files, "ftp", FILES_ADVICE);
        let mails = match self.fault_mail_error.borrow().clone() {
            Some(reason) => Stage::new(StageName::Mails).failed(reason, MAILS_ADVICE),
            None => self.with_health(Stage::new(StageName::Mails), "mail", MAILS_ADVICE),
        };
        vec![site, scraper, queue, manager, leader, database, files, mails]
    }

    async fn report(&self) -> PipelineReport {
        let (stages, figures) = tokio::join!(self.diagnose(), StoredFigures::read(&self.database));
        PipelineReport { stages: stages.into_iter().map(|stage| StoredFigures::add_to(&figures, stage)).collect() }
    }

    async fn queue(&self) -> Stage {
        let stage = Stage::new(StageName::Queue);
        if let Some(flaw) = self.broker.server().and_then(QueueServer::diagnosis) {
            return stage.failed(flaw.reason, &flaw.remedy);
        }
        let stage = match within(SOURCE_TIMEOUT, self.letters.depth()).await {
            Ok((ready, dead)) => Stage { backlog: Some(ready), dead, ..stage },
            Err(reason) => return stage.failed(reason, QUEUE_ADVICE),
        };
        if let Some(flaw) = &*self.queue_flaw.borrow() {
            return stage.failed(&flaw.reason, &flaw.remedy);
        }
        match (self.health.error_of("broker"), *self.lost.borrow()) {
            // A broker that is short of disk or memory still tells the length of its queue.
            (Some(reason), _) => stage.failed(reason, QUEUE_ADVICE),
            (None, 0) => stage,
            (None, lost) => {
                stage.failed(format!("the database lacks {lost} items that the queue had confirmed"), LOST_ADVICE)
            }
        }
    }

    fn manager(&self, queue: &Stage) -> Stage {
        let stage = Stage { backlog: Some(self.items.get()), ..Stage::new(StageName::Manager) };
        match self.broker.server().and_then(QueueServer::why_not_answering) {
            // Requests travel through the queue's server, so its failure is the better explanation.
            Some(flaw) if queue.state != StageState::Failed => stage.failed(flaw.reason, &flaw.remedy),
            _ => stage,
        }
    }

    async fn database(&self) -> Stage {
        let stage = diagnose_database(&self.database).await;
        match self.cluster.borrow().as_ref().and_then(ClusterHealth::database_error) {
            Some(reason) if stage.state == StageState::Working => stage.failed(reason, DATABASE_ADVICE),
            _ => stage,
        }
    }

    fn leader(&self, leads: Result<(), String>, database: &Stage) -> Stage {
        let stage = Stage::new(StageName::Leader);
        let accepts_writes = self.cluster.borrow().as_ref().and_then(ClusterHealth::accepts_writes);
        let stage = match leads {
            Err(reason) => stage.failed(reason, LEADER_ADVICE),
            // The manager's dependency keeps the error of the last request until the next one.
            Ok(()) if accepts_writes == Some(true) && self.items.get() == 0 => stage,
            Ok(()) => self.with_health(stage, "leader", LEADER_ADVICE),
        };
        if stage.state == StageState::Failed && database.state == StageState::Failed {
            return stage.unknown("a leader needs the database", DATABASE_ADVICE);
        }
        stage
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
