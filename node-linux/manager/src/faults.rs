//! Watches the cluster for lasting faults, and mails them. [`symphony_pipeline::faults`] has the overview.
//!
//! - `observer`: asks all sources, and updates the log.
//! - `letters`: sorts the dead letters by cause.
//! - `seconds`: finds items whose time counts seconds.
//! - `reporter`: sends the mails that are due.

mod letters;
mod observer;
mod reporter;
mod seconds;

use std::convert::Infallible;

use axum::{Json, Router};
use symphony_config::Config;
use symphony_model::pipeline::{Stage, StageName};
use symphony_pipeline::{
    faults::{DATABASE, FAULTS_PATH, Fault, FaultList, FaultLog, Observation, observe_every},
    stages::DATABASE_ADVICE,
};
use symphony_protocols::{http::Health, smtp::Mailer, unix_time::now_ms};
use symphony_service::{Routes, openapi::Operation};
use tokio::{sync::watch, time::sleep};

pub(crate) use self::{
    observer::Observer,
    reporter::{MailedStore, Reporter},
};

/// The log that the tasks share.
pub(crate) type SharedLog = watch::Sender<FaultLog>;

/// Returns an empty log.
pub(crate) fn new_log(config: &Config) -> SharedLog {
    watch::Sender::new(FaultLog::new(config.mail.fault_after))
}

/// Returns `GET /v1/faults`.
pub(crate) fn operation() -> Operation {
    Operation::get::<FaultList>(FAULTS_PATH, "List the lasting faults of members, servers, certificates and messages")
}

pub(crate) fn router(log: SharedLog) -> Router {
    let list = move || async move { Json(FaultList { faults: log.borrow().shown() }) };
    Routes::new().route(operation(), list).into_router()
}

/// Mails the fault of a database that the manager has not reached since its start. Runs until dropped.
pub(crate) async fn watch_start(
    config: &Config,
    health: &Health,
    mut reporter: Reporter,
    mailer: Option<&Mailer>,
) -> Infallible {
    let step = observe_every(config.mail.fault_after);
    loop {
        sleep(step).await;
        let error = health.error_of(DATABASE).unwrap_or_default();
        let stage = Stage::new(StageName::Database).failed(error, DATABASE_ADVICE);
        let observation =
            Observation { faults: Vec::from_iter(Fault::from_stage(&stage, now_ms())), unknown: Vec::new() };

        reporter.log.send_modify(|log| log.update(observation, step, now_ms()));
        reporter.send_due(mailer).await;
    }
}
