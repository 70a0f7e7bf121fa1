//! `GET /v1/pipeline` of the scraper: the stages site and scraper, and the stage of each server that it cannot use.

use std::{collections::VecDeque, time::Duration};

use axum::{Json, Router, routing::get};
use symphony_adapters::{http::Health, task};
use symphony_model::pipeline::{PipelineReport, Stage, StageName};
use tokio::{sync::watch, time::interval};

use crate::{Progress, Totals};

/// The dependency that is down while the scraper cannot use the queue.
pub(crate) const BROKER: &str = "broker";

/// The totals are sampled for a minute.
const SAMPLE_EVERY: Duration = Duration::from_secs(1);
const SAMPLES: usize = 60;

/// Most sites whose errors are shown. The Sites page has all.
const ERRORS_MAX: usize = 20;

const SITE_ADVICE: &str = "Open the site in a browser. If it works, check `start` and the selectors in \
                           `[[scraper.sites]]`. The next run tries again.";
const STATE_ADVICE: &str = "Check free space and permissions of the folder `scraper.state`.";
const PUBLISH_ADVICE: &str = "Check that the broker runs. With Docker Compose, `docker compose up --wait` starts it, \
                              and `docker compose logs rabbitmq` has its errors. With a server of your own, check the \
                              scraper's `broker.url`. The scraper keeps the items and retries.";
const UPLOAD_ADVICE: &str = "Check that the FTP server runs. With Docker Compose, `docker compose up --wait` starts \
                             it, and `docker compose logs ftp` has its errors. With a server of your own, check the \
                             scraper's `[ftp]`. The scraper keeps the files and retries.";

/// Returns the route, and samples `progress` as long as the route exists.
pub fn routes(progress: watch::Receiver<Progress>) -> Router {
    router(progress, Health::new())
}

/// Works like [`routes`] for a scraper with its own connection to the queue, whose state is in `health`.
pub(crate) fn router(progress: watch::Receiver<Progress>, health: Health) -> Router {
    let (sender, minute_ago) = watch::channel(Totals::default());
    task::spawn(sample(progress.clone(), sender));
    let show = move || async move { Json(report(&progress.borrow(), &minute_ago.borrow(), &health)) };
    Router::new().route("/v1/pipeline", get(show))
}

async fn sample(progress: watch::Receiver<Progress>, minute_ago: watch::Sender<Totals>) {
    // The queue has one sample for each second, so the one that leaves it is a minute old.
    let mut samples = VecDeque::from(vec![Totals::default(); SAMPLES]);
    let mut ticks = interval(SAMPLE_EVERY);
    while minute_ago.send(samples.pop_front().unwrap_or_default()).is_ok() {
        samples.push_back(progress.borrow().totals);
        ticks.tick().await;
    }
}

fn report(progress: &Progress, minute_ago: &Totals, health: &Health) -> PipelineReport {
    let pages = |totals: &Totals| totals.pages_fetched + totals.pages_unchanged;
    let mut site = Stage {
        per_minute: Some(pages(&progress.totals).saturating_sub(pages(minute_ago))),
        backlog: Some(progress.current.values().map(|site| site.pages_waiting).sum()),
        ..Stage::new(StageName::Site)
    };

    if !progress.site_errors.is_empty() {
        site = site.failed(
            progress.site_errors.values().take(ERRORS_MAX).cloned().collect::<Vec<_>>().join("; "),
            SITE_ADVICE,
        );
    }

    let mut scraper = Stage {
        per_minute: Some(progress.totals.items_published.saturating_sub(minute_ago.items_published)),
        backlog: Some(progress.current.values().map(|site| site.items_waiting).sum()),
        ..Stage::new(StageName::Scraper)
    };
    let mut servers = Vec::new();
    if let Some(error) = progress.state_errors.values().next() {
        scraper = scraper.failed(error, STATE_ADVICE);
    } else if let Some(error) = progress.publish_error.clone().or_else(|| health.error_of(BROKER)) {
        // Only a manager can tell whether the queue works for others.
        scraper = scraper.failed(format!("cannot publish: {error}"), PUBLISH_ADVICE);
        servers.push(Stage::new(StageName::Queue).failed(error, PUBLISH_ADVICE));
    }
    // The scraper still works, because items need no FTP server.
    if let Some(error) = &progress.upload_error {
        servers.push(Stage::new(StageName::Files).failed(format!("a scraper cannot upload {error}"), UPLOAD_ADVICE));
    }
    PipelineReport { stages: [site, scraper].into_iter().chain(servers).collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_scraper_without_its_broker_has_failed_although_it_has_nothing_to_publish() {
        let health = Health::new();
        let failed = || {
            let report = report(&Progress::default(), &Totals::default(), &health);
            report.failures().map(|(name, _)| name).collect::<Vec<_>>()
        };
        health.dependency(BROKER).down("connection refused");
        assert_eq!(failed(), [StageName::Scraper, StageName::Queue]);
        health.dependency(BROKER).up();
        assert_eq!(failed(), []);
    }

    #[test]
    fn a_scraper_that_cannot_upload_works_and_names_the_ftp_server() {
        let progress = Progress { upload_error: Some("connection refused".into()), ..Progress::default() };
        let report = report(&progress, &Totals::default(), &Health::new());
        assert_eq!(report.failures().map(|(name, _)| name).collect::<Vec<_>>(), [StageName::Files]);
    }
}
