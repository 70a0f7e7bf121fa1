//! `symphony health pipeline`: whether the cluster stores, and why not.

use std::{fmt::Write as _, process::ExitCode, time::Instant};

use symphony_adapters::{broker::check::queue_failure, tls::Tls};
use symphony_client::WebClient;
use symphony_config::{Config, Loaded};
use symphony_faults::storing::blocks_storing;
use symphony_model::pipeline::{PipelineReport, Stage, StageName, StageState};
use tokio::time::sleep;

use super::{HealthError, RETRY_EVERY};
use crate::{
    commands::{
        config::connect,
        manager::{explain, is_of_manager},
        table::{self, BAD, Cell, GOOD, WARNING},
    },
    data_folder::running::Running,
    output::{self, one_line},
};

/// Returns the report of the first manager that answers. Asks again until the cluster stores, or until the `deadline`.
pub(super) async fn fetch(config: &Config, tls: &Tls, deadline: Instant) -> Result<PipelineReport, HealthError> {
    loop {
        let mut report = first_report(config, tls).await;
        if let Ok(report) = &mut report {
            check_queue(report, config, tls).await;
        }
        if report.as_ref().is_ok_and(|report| obstacles(report).is_empty()) || Instant::now() >= deadline {
            return report;
        }
        sleep(RETRY_EVERY).await;
    }
}

/// Prints the stages. Fails unless the cluster stores.
pub(super) fn show(report: &PipelineReport) -> ExitCode {
    let printed = output::print(&text(report));
    if obstacles(report).is_empty() { printed } else { ExitCode::FAILURE }
}

/// Prints what the servers say to this process. A manager has no report while it waits for its database, and none runs
/// if the database refuses it.
pub(super) fn show_servers(error: &HealthError, loaded: &Loaded) -> ExitCode {
    let _ = output::print(&format!("{error}\n\nTrying the servers instead.\n"));
    let _ = connect::run(loaded, None, false);
    let _ =
        output::print("\nnot ready: no manager reports. Correct any fault above, or else read the manager's log.\n");
    ExitCode::FAILURE
}

async fn first_report(config: &Config, tls: &Tls) -> Result<PipelineReport, HealthError> {
    let mut errors = Vec::new();
    for url in manager_urls(config) {
        let client = WebClient::new(tls, Running::bearer_for(&url, Running::find(config), config))?;
        match client.pipeline(&url).await {
            Ok(report) => return Ok(report),
            Err(error) => errors.push(format!("{url}: {}", explain(&error))),
        }
    }
    Err(HealthError::NoAnswer(errors.join("; ")))
}

/// Marks a queue that is down. A manager takes such a queue for an empty one until it subscribes, some seconds after its
/// start, and this command is often run in just these seconds.
async fn check_queue(report: &mut PipelineReport, config: &Config, tls: &Tls) {
    let seems_empty = |stage: &&mut Stage| {
        stage.name == StageName::Queue && stage.state == StageState::Working && stage.backlog == Some(0)
    };
    // `serve` and `dev` have an embedded queue, so `broker.url` may name an unrelated server.
    if Running::find(config).is_none()
        && let Some(stage) = report.stages.iter_mut().find(seems_empty)
        && let Some(flaw) = queue_failure(config.broker.url.expose(), &config.broker.queue, tls).await
    {
        *stage = stage.clone().failed(flaw.reason, &flaw.remedy);
    }
}

/// Returns the manager of `serve` or `dev` in this folder, or else those of `web.managers` and that of this machine.
fn manager_urls(config: &Config) -> Vec<String> {
    if let Some(url) = Running::find(config).and_then(|running| running.manager) {
        return vec![url];
    }
    // Under Compose, one name stands for both managers, and may lead to the one that hangs.
    let own = config.local_url(config.manager.listen);
    let mut urls = config.web.managers.clone();
    if urls.is_empty() || (is_of_manager(config) && !urls.contains(&own)) {
        urls.push(own);
    }
    urls
}

/// Returns the names of the stages that keep items from being stored.
fn obstacles(report: &PipelineReport) -> Vec<&'static str> {
    let is_obstacle = |stage: &&Stage| match stage.name {
        // Without these two, no scraped item is stored. A cluster may have no scraper.
        StageName::Manager => stage.state != StageState::Working,
        StageName::Scraper => stage.state == StageState::Failed,
        _ => blocks_storing(stage),
    };
    report.stages.iter().filter(is_obstacle).map(|stage| stage.name.as_str()).collect()
}

fn text(report: &PipelineReport) -> String {
    let mut text = table::format(["STAGE", "STATE", "LAST MINUTE", "WAITING"], report.stages.iter().map(row));
    for (name, why) in report.failures() {
        let _ = write!(text, "\n{}: {}\n  {}\n", name.as_str(), one_line(&why.reason), one_line(&why.advice));
    }

    let obstacles = obstacles(report);
    if obstacles.is_empty() {
        text + "\nready: the cluster stores items\n"
    } else {
        format!("{text}\nnot ready to store items: {}\n", obstacles.join(", "))
    }
}

fn row(stage: &Stage) -> [Cell; 4] {
    let state = match stage.state {
        StageState::Working => Cell::styled("working", GOOD),
        StageState::Failed => Cell::styled("failed", BAD),
        StageState::Unknown => Cell::styled("unknown", WARNING),
    };
    [Cell::plain(stage.name.as_str()), state, Cell::optional(stage.per_minute), Cell::optional(stage.backlog)]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_manager_asks_itself_after_the_listed_managers() {
        let mut config = Config::default();
        config.web.managers = vec!["http://manager:8000".into()];
        assert_eq!(manager_urls(&config), config.web.managers);

        config.manager.web = vec!["http://web1:8080".into()];
        assert_eq!(manager_urls(&config), ["http://manager:8000".to_owned(), config.local_url(config.manager.listen)]);
    }

    #[test]
    fn only_a_stage_on_the_way_to_the_database_keeps_the_cluster_from_storing() {
        let failed = |name| Stage::new(name).failed("why", "how");
        let unknown = |name| Stage::new(name).unknown("why", "how");
        let stages = vec![
            failed(StageName::Site),
            unknown(StageName::Scraper),
            failed(StageName::Queue),
            Stage::new(StageName::Manager),
            unknown(StageName::Leader),
            failed(StageName::Mails),
        ];
        assert_eq!(obstacles(&PipelineReport { stages }), ["queue", "leader"]);
        assert_eq!(obstacles(&PipelineReport { stages: vec![failed(StageName::Scraper)] }), ["scraper"]);
    }
}
