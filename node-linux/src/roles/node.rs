//! Role `node`: takes part in the election, and runs a program on every change of leadership.

use std::{
    path::Path,
    process::{ExitStatus, Stdio},
    time::Duration,
};

use symphony_adapters::{
    driver::Status,
    http::{Health, WebClient, operations, serve},
    task,
};
use tokio::{process::Command, sync::watch};
use tokio_util::sync::CancellationToken;

use super::{
    RunError,
    dependencies::{finish, start_election},
    exec::Program,
    listen_with,
};
use crate::{
    cluster::Cluster,
    config::Config,
    election::{self, Started, directory::AddressBook},
    keys::{Hangups, reload_until},
};

/// Longest wait for another node to take over the leadership before this one stops.
const HANDOVER_MAX: Duration = Duration::from_secs(3);

/// Longest run of the hook, which is killed after that.
const HOOK_TIME_MAX: Duration = Duration::from_secs(30);

pub(super) async fn run(
    config: &Config,
    program: Option<Program>,
    shutdown: CancellationToken,
) -> Result<(), RunError> {
    let settings = &config.node;
    let tls = config.tls.load()?;
    let client = WebClient::with_tls(&tls, config.api.bearer().ok())?;
    let listener = listen_with(settings.operations, config, &tls).await?;
    let hangups = Hangups::listen().map_err(RunError::system("wait for SIGHUP"))?;
    let health = Health::new();
    let book = AddressBook::new(settings, (listener.scheme(), settings.operations.port()), None);
    let prepared = election::prepare(settings).await?;
    let started = start_election(prepared, &book, &config.api, &tls, &health, listener, &shutdown).await?;
    let Some((Started { driver, keys, .. }, listener)) = started else { return Ok(()) };
    // Without this dependency, the node would be ready before it knows a leader.
    health.dependency("leader").down("no leader yet");
    let stopped = CancellationToken::new();
    let mut routes = operations(&health).merge(election::probes::routes(driver.status()));
    let cluster = Cluster::start(settings, &driver, book.clone(), client, health.clone(), || true);
    routes = routes.merge(cluster.routes(config.api.bearer().ok()));
    routes = routes.merge(election::api::routes(driver.commander(), driver.status(), book, config.api.bearer().ok()));
    let operations = task::spawn(serve(listener, routes, stopped.clone()));
    let membership = election::report_membership(driver.status(), &health);
    let watcher = task::spawn(follow(driver.status(), settings.hook.clone(), health.clone()));
    let supervise = async {
        if let Some(program) = program {
            program.supervise(driver.status(), driver.commander(), &shutdown).await;
        }
    };
    tokio::join!(reload_until(&shutdown, hangups, &driver, keys), supervise);
    health.set_draining();
    driver.resign(HANDOVER_MAX).await;
    cluster.finish().await;
    driver.stop().await?;
    // The driver is gone, so the watcher ends after the last change.
    watcher.await.map_err(|error| RunError::Part(Box::new(error)))?;
    membership.await.map_err(|error| RunError::Part(Box::new(error)))?;
    stopped.cancel();
    finish(operations).await
}

/// Reports changes of leadership one at a time. A change while the hook runs is reported after the hook has ended.
async fn follow(mut status: watch::Receiver<Status>, hook: Option<std::path::PathBuf>, health: Health) {
    let leader = health.dependency("leader");
    let mut told = None;
    loop {
        let now = status.borrow_and_update().clone();
        match now.leader {
            Some(_) => leader.up(),
            None => leader.down(now.reason.clone()),
        }
        let change = (now.term, now.leader, now.is_leader());
        if told != Some(change) {
            told = Some(change);
            tracing::info!(term = now.term, leader = now.leader.map(|leader| leader.0), role = %now.role, reason = now.reason, "leadership");
            if let Some(hook) = &hook {
                run_hook(hook, &now).await;
            }
        }
        if status.changed().await.is_err() {
            return;
        }
    }
}

async fn run_hook(hook: &Path, status: &Status) {
    let leader = status.leader.map(|leader| leader.0.to_string()).unwrap_or_default();
    let mut command = Command::new(hook);
    command
        .env("SYMPHONY_ROLE", if status.is_leader() { "leader" } else { "follower" })
        .env("SYMPHONY_TERM", status.term.to_string())
        .env("SYMPHONY_LEADER", leader)
        .env("SYMPHONY_ID", status.id.0.to_string())
        .stdin(Stdio::null())
        .kill_on_drop(true);
    election::export_value(status, command.as_std_mut());
    match tokio::time::timeout(HOOK_TIME_MAX, command.status()).await {
        Ok(Ok(ended)) if ExitStatus::success(&ended) => {}
        Ok(Ok(ended)) => tracing::warn!(hook = %hook.display(), %ended, "the hook failed"),
        Ok(Err(error)) => tracing::warn!(hook = %hook.display(), %error, "the hook could not be run"),
        Err(_) => tracing::warn!(hook = %hook.display(), "the hook ran too long and was ended"),
    }
}
