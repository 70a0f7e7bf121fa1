//! Role `node`: takes part in the election, and runs a program on every change of leadership.

use std::{
    path::Path,
    process::{ExitStatus, Stdio},
    time::Duration,
};

use symphony_adapters::{
    driver::Status,
    http::{Health, operations, serve},
    task,
};
use symphony_config::Config;
use symphony_service::{ServiceError, listen};
use tokio::{process::Command, sync::watch};
use tokio_util::sync::CancellationToken;

use crate::{
    NodeError, RunningNode, election,
    exec::{Job, Program},
    keys::Hangups,
};

/// Longest run of the hook, which is killed after that.
const HOOK_TIME_MAX: Duration = Duration::from_secs(30);

/// Runs the role `node`, or `exec` if there is a job, until `shutdown`.
pub async fn run(config: &Config, job: Option<Job>, shutdown: CancellationToken) -> Result<(), NodeError> {
    let program = job.map(|job| Program::new(job, &config.node)).transpose()?;
    let may_found = election::may_found(config, config.node.operations).await;
    let (listener, tls) = listen::open(config.node.operations, config).await?;
    let hangups = Hangups::listen().map_err(ServiceError::system("wait for SIGHUP"))?;
    let health = Health::new();
    let prepared = election::prepare(&config.node).await?.founding_if(may_found);
    let started = RunningNode::start(prepared, config, None, &tls, &health, listener, &shutdown).await?;
    let Some((mut node, listener)) = started else { return Ok(()) };
    // Without this dependency, the node would be ready before it knows a leader.
    health.dependency("leader").down("no leader yet");
    let (status, commander) = (node.driver().status(), node.driver().commander());
    // There is no fence to raise, so a leader accepts writes as soon as it has its lease.
    let (cluster, routes) = node.operate(|| true);
    let routes = routes.merge(operations(&health)).merge(election::probes::routes(status.clone()));
    let stopped = CancellationToken::new();
    let server = task::spawn(serve(listener, routes, stopped.clone()));
    let watcher = task::spawn(follow(status.clone(), config.node.hook.clone(), health));
    let supervise = async {
        if let Some(program) = program {
            program.supervise(status, commander, &shutdown).await;
        }
    };
    node.run(&cluster, hangups, supervise, &shutdown).await;
    node.stop().await?;
    // The driver is gone, so the watcher ends after the last change.
    watcher.await.map_err(ServiceError::Part)?;
    stopped.cancel();
    Ok(listen::finish(server).await?)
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
