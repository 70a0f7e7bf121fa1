//! The client for the managers: fetches their report for `GET /v1/pipeline`, and forwards previews to them.

use std::{sync::Arc, time::Duration};

use axum::{
    Json, Router,
    body::{Body, Bytes},
    extract::{Request, State},
    http::request::Parts,
    response::Response,
};
use futures_util::future::select_ok;
use symphony_adapters::http::{BodyLimit, Problem, Proxy, ProxyError};
use symphony_client::WebClient;
use symphony_faults::{
    Fault,
    stages::{LEADER_ADVICE, StoredFigures, diagnose_database, request_within},
};
use symphony_model::pipeline::{PipelineReport, Stage, StageName, StageState};
use symphony_routes::{
    cached::Cached,
    previews::{self, SETTINGS_SIZE_MAX},
};
use symphony_service::{Routes, openapi};

use super::WebState;

/// Longest wait for a manager, which waits for its own sources first.
const MANAGER_TIMEOUT: Duration = Duration::from_secs(3);

pub(crate) const MANAGER_ADVICE: &str = "Start a manager, and check its URL in `web.managers`. Items wait in the queue, and \
                              files on the FTP server.";

/// Asks the managers. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Managers {
    /// Base URLs.
    pub(crate) urls: Arc<[String]>,
    pub(crate) client: WebClient,
    pub(crate) proxy: Proxy,
    web: WebState,
    latest: Cached<PipelineReport>,
}

impl Managers {
    pub(crate) fn new(urls: &[String], client: WebClient, proxy: Proxy, web: WebState) -> Self {
        Self { urls: urls.into(), client, proxy, web, latest: Cached::default() }
    }

    pub(crate) fn report_router(self) -> Router {
        let report = move || async move { Json(self.pipeline().await) };
        Routes::new().route(openapi::pipeline_report(), report).into_router()
    }

    /// Returns the report of a manager. If none answers, returns what this node knows.
    pub(crate) async fn pipeline(&self) -> PipelineReport {
        let read = async {
            match self.first_report().await {
                Ok((_, report)) if self.urls.len() > 1 => mark_faults(report, &self.web.faults.borrow()),
                Ok((_, report)) => report,
                Err(reason) => mark_faults(self.own_report(reason).await, &self.web.faults.borrow()),
            }
        };
        self.latest.get(read).await
    }

    /// Returns base URL and report of the manager that answers first, or why none does.
    pub(crate) async fn first_report(&self) -> Result<(&str, PipelineReport), String> {
        if self.urls.is_empty() {
            return Err("this node knows no manager".to_owned());
        }
        let responses: Vec<_> = self.urls.iter().map(|url| Box::pin(self.ask(url))).collect();
        select_ok(responses).await.map(|(response, _)| response)
    }

    async fn ask<'a>(&self, url: &'a str) -> Result<(&'a str, PipelineReport), String> {
        let report = request_within(MANAGER_TIMEOUT, self.client.pipeline(url)).await;
        Ok((url, report.map_err(|error| format!("{url} does not answer: {error}"))?))
    }

    async fn own_report(&self, reason: String) -> PipelineReport {
        let source = &self.web.database;
        let (database, figures) = tokio::join!(diagnose_database(source), StoredFigures::read(source));
        let leader = match self.web.leadership.current().leader {
            Some(_) => Stage::new(StageName::Leader),
            None => Stage::new(StageName::Leader).failed("no leader is known", LEADER_ADVICE),
        };
        let manager = match self.urls.is_empty() {
            true => Stage::new(StageName::Manager).unknown(reason, MANAGER_ADVICE),
            false => Stage::new(StageName::Manager).failed(reason, MANAGER_ADVICE),
        };
        let [site, scraper, queue, files, mails] =
            [StageName::Site, StageName::Scraper, StageName::Queue, StageName::Files, StageName::Mails]
                .map(|name| Stage::new(name).unknown("only a manager knows the state", "Start a manager."));

        let [leader, database, files, mails] =
            [leader, database, files, mails].map(|stage| StoredFigures::add_to(&figures, stage));
        PipelineReport { stages: vec![site, scraper, queue, manager, leader, database, files, mails] }
    }
}

/// Returns the routes that this node forwards to a manager. The caller must require the API token.
pub(crate) fn preview_routes() -> Routes<Managers> {
    Routes::new()
        .route(previews::site_operation(), forward)
        .route(previews::site_events_operation(), forward)
        .route(previews::link_operation(), forward)
        .route(previews::sample_operation(), forward)
        .map_router(|router| router.layer(BodyLimit(SETTINGS_SIZE_MAX).layer()))
}

/// Passes a request on to the first manager that can be reached.
async fn forward(State(managers): State<Managers>, head: Parts, body: Bytes) -> Result<Response, Problem> {
    let mut reason = "this node knows none; name them in `web.managers`".to_owned();
    for url in managers.urls.iter() {
        match managers.proxy.forward(url, Request::from_parts(head.clone(), Body::from(body.clone()))).await {
            Ok(response) => return Ok(response),
            Err(error @ ProxyError::Unreachable(_)) => reason = format!("{url} {error}"),
            Err(error) => return Err(Problem::unavailable(format!("{url}: {error}"), MANAGER_TIMEOUT)),
        }
    }
    Err(Problem::unavailable(format!("this needs a manager, but {reason}"), MANAGER_TIMEOUT))
}

/// Marks the stages that work for the author of the report, but have a lasting fault that another process sees.
fn mark_faults(report: PipelineReport, faults: &[Fault]) -> PipelineReport {
    let mark = |stage: Stage| match faults.iter().find(|fault| fault.id == stage.name.as_str()) {
        Some(fault) if stage.state == StageState::Working => stage.failed(&fault.cause, &fault.remedy),
        _ => stage,
    };
    PipelineReport { stages: report.stages.into_iter().map(mark).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_stage_is_marked_whichever_manager_answers_first() {
        let queue = Stage::new(StageName::Queue).failed("why", "how");
        let faults = Vec::from_iter(Fault::from_stage(&queue, 0));
        let report = PipelineReport { stages: vec![Stage::new(StageName::Queue), Stage::new(StageName::Files)] };
        assert_eq!(mark_faults(report, &faults).stages, [queue, Stage::new(StageName::Files)]);
    }
}
