//! Runs `node.check`, and gives its results to the [`JobMonitor`].

use std::{process::Stdio, time::Duration};

use symphony_adapters::{driver::Status, http::ClientError};
use symphony_client::WebClient;
use symphony_config as config;
use symphony_config::CheckScope;
use tokio::{
    io::AsyncReadExt as _,
    process::{ChildStderr, Command},
    sync::watch,
    time::{sleep, timeout},
};

use crate::{job::JobMonitor, process_tree::ProcessTree};

/// How much of a command's standard error explains its failure, in bytes.
const EXPLANATION_SIZE_MAX: usize = 200;

/// Runs the check again and again. Returns at once if there is none.
///
/// `client` must open a new connection each time. A server may answer on an old one, and accept no more.
pub(crate) async fn repeat(monitor: JobMonitor, client: WebClient, status: watch::Receiver<Status>) {
    let settings = monitor.settings();
    let Some(check) = &settings.check else { return };
    loop {
        let run = monitor.current_run();
        if run.is_none() && settings.check_scope == CheckScope::Program {
            monitor.run_changed(run).await;
            continue;
        }

        let result = match settings.check_url() {
            Some(url) => get(&client, url, settings.check_timeout).await,
            None => {
                let command = shell(check, &status.borrow());
                execute(command, settings).await
            }
        };
        monitor.record_check(run, result);
        tokio::select! {
            () = sleep(settings.check_interval) => {}
            () = monitor.run_changed(run) => {}
        }
    }
}

async fn get(client: &WebClient, url: &str, time: Duration) -> Result<(), String> {
    match client.get_status(url, time).await {
        Ok(status) if status.is_success() => Ok(()),
        Ok(status) => Err(format!("status {status}")),
        Err(ClientError::Unavailable(cause)) => Err(cause),
        Err(error) => Err(error.to_string()),
    }
}

fn shell(check: &str, status: &Status) -> Command {
    let mut command = Command::new("/bin/sh");
    command
        .args(["-c", check])
        .env("SYMPHONY_ID", status.id.0.to_string())
        .env("SYMPHONY_ROLE", if status.lease.is_some() { "leader" } else { "follower" })
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    command
}

async fn execute(mut command: Command, settings: &config::Node) -> Result<(), String> {
    let mut tree = ProcessTree::spawn(&mut command).map_err(|error| format!("/bin/sh: {error}"))?;
    let stderr = tree.take_stderr();
    let mut head = Vec::new();
    // A child that stays behind may keep the pipe open, so its end is not awaited.
    let ended = tokio::select! {
        biased;
        never = keep_head(stderr, &mut head) => never,
        ended = timeout(settings.check_timeout, tree.wait()) => ended,
    };
    tree.kill().await;
    match ended {
        Ok(Ok(exit)) if exit.success() => Ok(()),
        Ok(Ok(exit)) => Err(match String::from_utf8_lossy(&head).trim().lines().next() {
            Some(line) => format!("{exit}: {line}"),
            None => exit.to_string(),
        }),
        Ok(Err(error)) => Err(error.to_string()),
        Err(_) => Err(format!("no result within {}", humantime::format_duration(settings.check_timeout))),
    }
}

/// Reads a pipe to its end, keeps its first bytes, and never returns.
async fn keep_head<T>(mut pipe: Option<ChildStderr>, head: &mut Vec<u8>) -> T {
    let mut buffer = vec![0; 4096];
    while let Some(pipe) = &mut pipe
        && let Ok(length @ 1..) = pipe.read(&mut buffer).await
    {
        head.extend(buffer.iter().take(length.min(EXPLANATION_SIZE_MAX.saturating_sub(head.len()))));
        // Endless output must leave time for the deadline.
        tokio::task::yield_now().await;
    }
    std::future::pending().await
}
