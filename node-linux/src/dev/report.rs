//! Prints the addresses of all parts, then a line for each event.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Display,
    sync::Arc,
    time::{Duration, Instant},
};

use symphony_adapters::{broker::Broker as _, unix_time::now_ms};
use symphony_model::records::Counts;
use symphony_notify::many;
use symphony_scraper::Severity;
use symphony_service::ServiceError;
use time::{OffsetDateTime, macros::format_description};

use super::{Pipeline, plan::Plan, stalls::Stalls};
use crate::{
    launcher::LaunchError,
    output::{self, one_line},
};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

/// Time between checks. Events within this time share a line.
const POLL_INTERVAL: Duration = Duration::from_millis(200);
/// Longest wait for a figure, so that a stalled database does not delay other lines.
const FIGURE_TIMEOUT: Duration = Duration::from_millis(500);
/// Most subjects of mails that one check prints.
const SUBJECTS_MAX: u32 = 20;

/// Prints the addresses.
pub(super) fn print_table(plan: &Plan) {
    let addresses = &plan.addresses;
    let mut text = format!("symphony dev, data in {}\n\n", plan.data.display());
    let mut row = |what: &str, location: String, why: &str| text += &format!("  {what:<9} {location:<34} {why}\n");
    row(
        "start",
        format!("http://{}/app/", addresses.manager),
        "the items, through the manager, wherever the leader is",
    );
    let shop = format!("http://{}/", addresses.shop);
    for site in &plan.config.scraper.sites {
        for start in &site.start {
            let what = if *start == shop { "shop" } else { "site" };
            row(what, start.clone(), &format!("scraped as {:?}", site.name));
        }
    }
    if !plan.config.scraper.sites.iter().any(|site| site.start.contains(&shop)) {
        row("shop", shop, "a demonstration shop");
    }
    for (id, node) in &plan.nodes {
        let election = node.config.node.listen;
        row(&format!("web-{id}"), format!("http://{}/app/", node.address), &format!("elects on UDP {election}"));
    }
    row("ftp", format!("ftp://{}/", addresses.ftp), "processed data on their way");
    row(
        "lists",
        plan.config.ftp_server.root.display().to_string(),
        &format!("drop price lists here: {}", plan.own_lists),
    );
    match plan.config.mail.url.as_ref().and_then(|url| url.expose().strip_prefix("file:")) {
        Some(folder) => row("mail", folder.to_owned(), "one file a mail"),
        None => row("mail", plan.config.mail.to.join(","), "through the server of mail.url"),
    }
    row("token", plan.token_file.display().to_string(), "for POST: Authorization: Bearer …");
    row("control", format!("http://{}/v1/dev/nodes", addresses.control), "POST …/leader/stop, …/1/stop, …/1/start");

    let (manager, control) = (addresses.manager, addresses.control);
    let token = plan.token_file.display();
    output::show(&format!(
        "{text}\nOpen http://{manager}/app/cluster, stop the leader, and watch another take over. Or:\n\
         curl -X POST -H \"Authorization: Bearer $(cat {token})\" http://{control}/v1/dev/nodes/leader/stop\n\n"
    ));
}

/// Prints events until `stop`, or until nobody reads them, as after `| head`. With `is_once`, it leaves out the scraper's
/// findings, which the end of the pass reports.
pub(super) async fn print_events(
    pipeline: Arc<Pipeline>,
    is_once: bool,
    stop: CancellationToken,
) -> Result<(), LaunchError> {
    let mut before = Snapshot::default();
    let started_at_ms = now_ms();
    let mut stalls = Stalls::default();
    let mut fault_mails = pipeline.fault_mails.resubscribe();
    loop {
        let mut now = Snapshot::take(&pipeline, &before, started_at_ms).await;
        now.findings.extend(findings(&pipeline, |_| !is_once));
        let stalled = stalls.poll(&pipeline.health.report(), &pipeline.progress.borrow(), Instant::now());
        let mut lines = now.since(&before);
        lines.extend(stalled);
        while let Ok(subject) = fault_mails.try_recv() {
            lines.push(mail_line(&subject));
        }

        for line in lines {
            let has_reader = print_line(format_args!("{}  {line}", clock()))?;
            // A pass goes on without a reader, because its exit code is a result too.
            if !has_reader && !is_once {
                return Ok(());
            }
        }
        before = now;
        tokio::select! {
            () = stop.cancelled() => return Ok(()),
            () = tokio::time::sleep(POLL_INTERVAL) => {}
        }
    }
}

/// Prints a line, and returns whether it has a reader. Any other failure, such as a full disk, ends `dev`.
pub(super) fn print_line(line: impl Display) -> Result<bool, ServiceError> {
    output::print_line(line).map_err(ServiceError::system("write its output"))
}

/// Returns a line for each finding of the latest runs that is `wanted`.
pub(super) fn findings(pipeline: &Pipeline, wanted: impl Fn(Severity) -> bool) -> Vec<String> {
    let latest = pipeline.findings.borrow();
    let all = latest.iter().flat_map(|(site, findings)| findings.iter().map(move |finding| (site, finding)));
    let wanted = all.filter(|(_, finding)| wanted(finding.severity));
    wanted.map(|(site, finding)| one_line(&format!("site {site:?}: {finding}"))).collect()
}

/// The state of the pipeline at one moment.
#[derive(Clone, Default)]
struct Snapshot {
    running: BTreeMap<u16, bool>,
    leader: Option<(u16, u64)>,
    runs_finished: u64,
    items_seen: u64,
    published: u64,
    /// Items seen and published by earlier runs.
    finished_runs: ItemCounts,
    uploaded: u64,
    counts: Counts,
    /// The subjects of the latest mails since the start, by id.
    mails: BTreeMap<i64, String>,
    waiting: u64,
    dead: u64,
    /// What the latest runs have found wrong, as lines.
    findings: BTreeSet<String>,
}

#[derive(Clone, Copy, Default)]
struct ItemCounts {
    seen: u64,
    published: u64,
}

impl Snapshot {
    async fn take(pipeline: &Pipeline, before: &Self, started_at_ms: i64) -> Self {
        let progress = pipeline.progress.borrow().clone();
        // If a figure is late, the next check shows it.
        let counts = match timeout(FIGURE_TIMEOUT, pipeline.database.counts()).await {
            Ok(Ok(counts)) => counts,
            _ => before.counts,
        };
        let mails = match timeout(FIGURE_TIMEOUT, pipeline.database.sent_mails(started_at_ms, SUBJECTS_MAX)).await {
            Ok(Ok(mails)) => mails.into_iter().collect(),
            _ => before.mails.clone(),
        };
        let (waiting, dead) = match timeout(FIGURE_TIMEOUT, pipeline.broker.depth()).await {
            Ok(Ok(depth)) => (depth.ready, depth.dead),
            _ => (before.waiting, before.dead),
        };
        let running = pipeline.nodes.statuses().into_iter().map(|(id, status)| (id, status.is_some())).collect();
        Self {
            running,
            leader: pipeline.nodes.leader().map(|status| (status.id.0, status.term)),
            runs_finished: progress.runs_finished,
            items_seen: progress.totals.items_seen,
            published: progress.totals.items_published,
            finished_runs: match progress.runs_finished > before.runs_finished {
                true => ItemCounts { seen: progress.totals.items_seen, published: progress.totals.items_published },
                false => before.finished_runs,
            },
            uploaded: progress.totals.files_uploaded,
            counts,
            mails,
            waiting,
            dead,
            findings: BTreeSet::new(),
        }
    }

    /// Returns a line for each event between the two snapshots.
    fn since(&self, before: &Self) -> Vec<String> {
        let mut lines = Vec::new();
        for (id, running) in &self.running {
            if before.running.get(id).copied().unwrap_or(false) != *running {
                lines.push(format!("web-{id}    {}", if *running { "started" } else { "stopped" }));
            }
        }
        if self.leader != before.leader {
            lines.push(match self.leader {
                Some((id, term)) => format!("election node {id} leads, term {term}"),
                None => "election no leader".to_owned(),
            });
        }
        let published = self.published - before.published;
        if published > 0 {
            lines.push(format!("scraper  {} published, {} so far", many(published, "item"), self.published));
        }
        let stored = self.counts.items.saturating_sub(before.counts.items);
        if stored > 0 {
            lines.push(format!(
                "database {}, {} in all, {} waiting",
                many(stored, "new item"),
                self.counts.items,
                self.waiting
            ));
        }
        if self.runs_finished > before.runs_finished {
            let seen = self.items_seen - before.finished_runs.seen;
            let published = self.published - before.finished_runs.published;
            lines.push(format!(
                "scraper  run {} over: {} seen, {published} new or changed",
                self.runs_finished,
                many(seen, "item")
            ));
        }
        lines.extend(self.findings.difference(&before.findings).map(|finding| format!("warning  {finding}")));
        if self.uploaded > before.uploaded {
            lines.push(format!("ftp      {} uploaded", many(self.uploaded - before.uploaded, "file")));
        }
        if self.counts.files > before.counts.files {
            lines.push(format!(
                "manager  {} delivered, {} in all",
                many(self.counts.files - before.counts.files, "file"),
                self.counts.files
            ));
        }
        let sent = self.mails.iter().filter(|(id, _)| !before.mails.contains_key(id));
        lines.extend(sent.map(|(_, subject)| mail_line(subject)));
        if self.dead > before.dead {
            lines.push(format!("queue    {} set aside as undeliverable", many(self.dead - before.dead, "message")));
        }
        lines
    }
}

fn mail_line(subject: &str) -> String {
    format!("mail     {}", one_line(subject))
}

fn clock() -> String {
    let format = format_description!("[hour]:[minute]:[second]");
    OffsetDateTime::now_utc().format(format).unwrap_or_default()
}
