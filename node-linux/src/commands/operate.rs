//! The commands that operate a cluster, and their help.
//!
//! A switchover fails if the new copy of the job fails within half a second, or before it has passed its check.

use std::{fmt::Write as _, path::PathBuf, process::ExitCode};

use clap::Subcommand;
use symphony_adapters::http::ClientError;
use symphony_client::WebClient;
use symphony_cluster::{
    job::{JobEvent, ProgramState},
    operate::{ACTION_TIMEOUT, History, LeaderChange, Pause, RESUME, Switchover, format_span},
};
use symphony_config::Sources;

use super::{
    manager::format_time,
    node_target::NodeTarget,
    record,
    replay::{self, ReplayOptions},
    status,
    table::{self, Cell},
};
use crate::{
    options::Options,
    output::{complain, one_line},
};

const STATUS: &str = "\
Examples:
  symphony status                            on a node, or in the folder where `symphony dev` runs
  symphony status --url http://web2:8080     from any machine; that node asks the others
  symphony status --json | jq .leader.id

CONTACT is the time since another member heard the node. LEASE is how long the leader is certain to be the only one. \
PROGRAM and CHECK appear with `symphony exec` and node.check. A reluctant node leads only if no other can, because one \
of the two or its floating address has failed. Only web nodes report on the pipeline. \
`symphony history` shows earlier leaders.

Exit codes: 0 there is a leader, even if members are down; 3 there is none, or it accepts no writes; \
4 the program does not run, or the leader fails its check or lacks the floating address; 1 no answer.";

const HISTORY: &str = "\
Examples:
  symphony history --last 1     why the last failover happened
  symphony history --json --url http://web2:8080

NO LEADER is the time from the last sign of the old leader to the election of the new one. Every node keeps the latest \
500 changes on disk, and the latest 100 events of its program and its check in memory. \
For each message of an election, use `symphony record` and `symphony replay`.

Exit codes: 0 success, even if members are down; 1 no answer.";

const SWITCHOVER: &str = "\
Examples:
  symphony switchover           the leader chooses its successor
  symphony switchover --to 2    if node 2 leads already, this only starts a program that has ended
  symphony switchover --url http://web2:8080 --set api.token_file=secrets/api.token

To keep the leadership away from a node, use `symphony pause`.
With `symphony exec`, the command waits until the old copy of the program has stopped, and the new one has run for \
half a second and passed its check. --to also chooses a node on which the program has just failed.
A node is refused if it cannot have a floating address of the leader, or if its node.floating lacks one.

Exit codes: 0 the new leader accepts writes, and its program has started; 1 refused, failed, or not confirmed within \
30 seconds after the election.";

const PAUSE: &str = "\
Examples:
  symphony pause 2     before you work on its machine; if node 2 leads, it hands over
  symphony resume 2    afterwards

A paused node still votes. The node must be running for both commands.

Exit codes: 0 the node has saved the setting, also if it had it before; 1 refused, or no answer.";

const RECORD: &str = "\
Example:
  symphony record --out failover.json
  symphony replay failover.json

Every node keeps its last minutes and its last elections in memory, so record before you restart anything. The file has \
the addresses of the members and the shared value, but no key and no token.

Exit codes: 0 the file is written, even if members are down; 1 it is not.";

const REPLAY: &str = "\
Examples:
  symphony replay failover.json                   all nodes, without routine heartbeats
  symphony replay failover.json --node 2 --all    everything that node 2 did

The election runs again on the recorded inputs. That needs no cluster and no key, but the version that the nodes had.

Exit codes: 0 all decisions are the same as on the nodes; 3 one differs, or a part is unreadable; 1 no recording.";

#[derive(Debug, Subcommand)]
pub(crate) enum OperateCommand {
    /// Show who leads, since when and why, every member, and the pipeline
    #[command(after_help = STATUS)]
    Status {
        /// Update every second until Ctrl-C; with --json, print one line each time
        #[arg(long)]
        watch: bool,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// List the changes of leadership, and why each failover happened
    #[command(after_help = HISTORY)]
    History {
        /// Show only the latest changes
        #[arg(long, value_name = "NUMBER")]
        last: Option<usize>,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Move the leadership to another node, and wait until it accepts writes; needs api.token
    #[command(after_help = SWITCHOVER)]
    Switchover {
        /// Id of the next leader [default: a healthy voter with the highest priority]
        #[arg(long, value_name = "ID")]
        to: Option<u16>,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Keep a node from leading, also after a restart; needs api.token
    #[command(after_help = PAUSE)]
    Pause {
        /// Id of the node
        id: u16,
        /// Pause it even if no other node can lead
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Allow a paused node to lead again; needs api.token
    #[command(after_help = PAUSE)]
    Resume {
        /// Id of the node
        id: u16,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Save the latest inputs of the election from all nodes, for `replay`; needs api.token
    #[command(after_help = RECORD)]
    Record {
        /// File to write; it must not exist
        #[arg(long, value_name = "FILE")]
        out: PathBuf,
        #[command(flatten)]
        node: NodeTarget,
    },
    /// Show step by step what each node of a recording knew and decided
    #[command(after_help = REPLAY)]
    Replay(ReplayOptions),
}

impl OperateCommand {
    pub(crate) fn options(&self) -> Option<&Options> {
        match self {
            Self::Status { node, .. }
            | Self::History { node, .. }
            | Self::Switchover { node, .. }
            | Self::Pause { node, .. }
            | Self::Resume { node, .. }
            | Self::Record { node, .. } => Some(&node.options),
            Self::Replay(_) => None,
        }
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        match self {
            Self::Status { node, watch } => status::run(node, *watch, sources),
            Self::History { node, last } => {
                let request = async |client: &WebClient, url: &str| {
                    let mut history: History = client.get_json(url, "/v1/cluster/history", status::TIMEOUT).await?;
                    history.changes.drain(..history.changes.len().saturating_sub(last.unwrap_or(usize::MAX)));
                    history.events.drain(..history.events.len().saturating_sub(last.unwrap_or(usize::MAX)));
                    Ok(history)
                };
                node.run(sources, request, history_text)
            }
            Self::Switchover { node, to } => {
                let to = to.map(|to| format!("?to={to}")).unwrap_or_default();
                post(node, sources, &format!("/v1/cluster/switchover{to}"), switchover_text)
            }
            Self::Pause { node, id, force } => {
                post(node, sources, &format!("/v1/cluster/nodes/{id}/pause?force={force}"), pause_text)
            }
            Self::Resume { node, id } => post(node, sources, &format!("/v1/cluster/nodes/{id}/resume"), pause_text),
            Self::Record { node, out } => record::run(node, out, sources),
            Self::Replay(options) => replay::run(options),
        }
    }
}

fn post<T>(node: &NodeTarget, sources: &Sources, path: &str, text: fn(&T) -> String) -> ExitCode
where
    T: serde::Serialize + serde::de::DeserializeOwned,
{
    let request = async |client: &WebClient, url: &str| {
        let mut path = path.to_owned();
        loop {
            let response = client.post_json(url, &path, &(), ACTION_TIMEOUT).await;
            let Err(ClientError::Refused { problem, .. }) = &response else { return response };
            // The refusal of an action that is not finished yet names a path. A `POST` to that path goes on waiting.
            let resume = problem.extensions.get(RESUME).and_then(serde_json::Value::as_str);
            let Some(resume) = resume.filter(|path| path.starts_with("/v1/cluster/")) else { return response };
            complain(format_args!("waiting: {}", one_line(problem.detail.as_deref().unwrap_or_default())));
            resume.clone_into(&mut path);
        }
    };
    node.run(sources, request, text)
}

fn history_text(history: &History) -> String {
    let row = |change: &LeaderChange| {
        [
            Cell::plain(format_time(change.at_ms)),
            Cell::plain(change.term),
            Cell::optional(change.from),
            Cell::plain(change.to),
            Cell::optional(change.gap_ms.map(format_span)),
            Cell::plain(&change.reason),
        ]
    };
    let mut text =
        table::format(["TIME", "TERM", "FROM", "TO", "NO LEADER", "REASON"], history.changes.iter().map(row));
    if !history.events.is_empty() {
        let row =
            |event: &JobEvent| [Cell::plain(format_time(event.at_ms)), Cell::plain(event.node), Cell::plain(event)];
        let _ = write!(text, "\n{}", table::format(["TIME", "NODE", "EVENT"], history.events.iter().map(row)));
    }
    for id in &history.missing {
        let _ = writeln!(text, "Node {id} does not answer. What only it knows is missing.");
    }
    text
}

fn switchover_text(
    &Switchover { from, to, term, gap_ms, preferred, program, stop_ms, restarted, ref warnings }: &Switchover,
) -> String {
    let mut text = if from == to {
        let program = match (restarted, program) {
            (true, Some(ProgramState::Finished)) => " Its program has started again, and has exited with 0.",
            (true, _) => " Its program has started again.",
            (false, _) => "",
        };
        format!("Node {to} leads already, in term {term}.{program}\n")
    } else {
        let gap = format_span(gap_ms);
        let outage = match (program, stop_ms.map(format_span)) {
            (None, None) => format!("No leader accepted writes for {gap}."),
            (None, Some(_)) => format!("The program has stopped on node {from}, and node {to} does not report one."),
            (Some(ProgramState::Finished), _) => "Its program has started, and has exited with 0.".to_owned(),
            (Some(_), None) => format!("The program, which ran nowhere before, started after {gap}."),
            (Some(_), Some(stop)) => format!("The program took {stop} to stop, and then ran nowhere for {gap}."),
        };
        format!("Node {to} took over from node {from}, in term {term}. {outage}\n")
    };
    if let Some(id) = preferred {
        let _ =
            writeln!(text, "Node {id} has a higher priority and will lead soon. `symphony pause {id}` prevents that.");
    }
    for warning in warnings {
        let _ = writeln!(text, "Warning: {}", Cell::plain(warning));
    }
    text
}

fn pause_text(&Pause { node, paused }: &Pause) -> String {
    if paused {
        format!("Node {node} is paused: it votes, but does not lead until `symphony resume {node}`.\n")
    } else {
        format!("Node {node} can lead again.\n")
    }
}
