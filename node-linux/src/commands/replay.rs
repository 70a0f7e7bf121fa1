//! `symphony replay`: runs the election again on recorded inputs, and prints the steps of all nodes in one list.

mod clocks;
mod words;

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
    process::ExitCode,
};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use clap::Args;
use serde::Serialize;
use serde_json::Value;
use symphony_adapters::driver::{PEERS_MAX, VALUE_MAX};
use symphony_cluster::operate::{NodeRecording, VERSION};
use symphony_raft::{
    Instant,
    record::{self, Replay, ReplayError},
};
use symphony_service::format::{self, LaterFormat};
use thiserror::Error;

use super::{
    manager::{format_time, print_response},
    record::{FORMAT, RecordFile, missing_text},
    table::{self, BAD, BOLD, Cell},
};
use crate::output;

/// Exit code if a part of the recording does not replay.
const EXIT_DIFFERENT: u8 = 3;

type Step = record::Step<PEERS_MAX, VALUE_MAX>;

#[derive(Debug, Args)]
pub(crate) struct ReplayOptions {
    /// File from `symphony record`
    file: PathBuf,
    /// Show only this node
    #[arg(long, value_name = "ID")]
    node: Option<u16>,
    /// Also show heartbeats and other routine steps
    #[arg(long)]
    all: bool,
    /// Print the steps as JSON
    #[arg(long)]
    json: bool,
}

/// Why a file cannot be read. The message follows its name.
#[derive(Debug, Error)]
enum FileError {
    #[error("cannot be read: {0}")]
    Io(#[from] io::Error),
    #[error("is damaged, or is not a file of `symphony record`: {0}")]
    Damaged(#[from] serde_json::Error),
    #[error("{0}; replay it with that version")]
    Later(#[from] LaterFormat),
}

/// Why a part of a node's recording does not replay.
#[derive(Debug, Error)]
enum PartError {
    #[error("the recording is damaged")]
    Damaged,
    #[error("the recording {0}")]
    Later(#[from] LaterFormat),
    #[error("{}", ReplayError::Differs { at: *.0 })]
    Differs(Instant),
}

impl From<ReplayError> for PartError {
    fn from(error: ReplayError) -> Self {
        match error {
            ReplayError::Unreadable => Self::Damaged,
            ReplayError::Differs { at } => Self::Differs(at),
        }
    }
}

/// The replay of one node.
struct Track {
    node: u16,
    /// See [`NodeRecording::started_us`].
    started_us: u64,
    steps: Vec<Step>,
}

#[derive(Serialize)]
struct Transcript {
    /// How many inputs had the same result as on the nodes.
    inputs: usize,
    errors: Vec<String>,
    missing: BTreeMap<u16, String>,
    steps: Vec<TranscriptLine>,
}

/// What happened on a node, and what it knew afterwards.
#[derive(Serialize)]
struct TranscriptLine {
    at_us: u64,
    node: u16,
    term: u64,
    role: String,
    leader: Option<u16>,
    vote: Option<u16>,
    what: String,
    decision: Option<String>,
}

pub(super) fn run(options: &ReplayOptions) -> ExitCode {
    let name = options.file.display();
    let file = match read(&options.file) {
        Ok(file) => file,
        Err(error) => return output::fail(format_args!("{name} {error}")),
    };
    if let Some(id) = options.node.filter(|id| file.nodes.iter().all(|recording| recording.node != *id)) {
        return output::fail(format_args!("{name} has no recording of node {id}"));
    }
    let mut errors = Vec::new();
    let mut tracks: Vec<_> = file.nodes.iter().map(|recording| Track::replay(recording, &mut errors)).collect();
    clocks::align(&mut tracks);
    let shown = tracks.iter().filter(|track| options.node.is_none_or(|id| id == track.node));
    let mut steps: Vec<_> = shown.flat_map(|track| track.lines(options.all)).collect();
    steps.sort_by_key(|line| line.at_us);
    let inputs = tracks.iter().map(|track| track.steps.len()).sum();
    let transcript = Transcript { inputs, errors, missing: file.missing, steps };
    let printed = print_response(options.json, &transcript, text).unwrap_or_else(output::fail);
    if transcript.errors.is_empty() { printed } else { ExitCode::from(EXIT_DIFFERENT) }
}

fn read(path: &Path) -> Result<RecordFile, FileError> {
    let json: Value = serde_json::from_slice(&fs::read(path)?)?;
    format::check_json(&json, FORMAT)?;
    Ok(serde_json::from_value(json)?)
}

impl Track {
    fn replay(recording: &NodeRecording, errors: &mut Vec<String>) -> Self {
        let NodeRecording { node, started_us, ref version, ref parts } = *recording;
        let mut track = Self { node, started_us, steps: Vec::new() };
        for (number, part) in (1..).zip(parts) {
            let Err(error) = track.replay_part(part) else { continue };
            let place = match error {
                PartError::Differs(at) => format_micros(track.time_us(at)),
                PartError::Damaged | PartError::Later(_) => format!("part {number}"),
            };
            let advice = if version == VERSION { String::new() } else { format!("; use symphony {version}") };
            errors.push(format!("Node {node}, {place}: {error}{advice}"));
        }
        track
    }

    fn replay_part(&mut self, part: &str) -> Result<(), PartError> {
        let bytes = BASE64_STANDARD.decode(part).map_err(|_| PartError::Damaged)?;
        format::check(record::format_of(&bytes).into(), record::FORMAT.into())?;
        for step in Replay::new(&bytes)? {
            self.steps.push(step?);
        }
        Ok(())
    }

    fn time_us(&self, at: Instant) -> u64 {
        self.started_us.saturating_add(at.as_micros())
    }

    fn lines(&self, all: bool) -> impl Iterator<Item = TranscriptLine> {
        let notable = words::notable(&self.steps);
        let shown = self.steps.iter().enumerate().filter(move |(index, _)| all || notable.contains(index));
        shown.filter_map(|(_, step)| {
            Some(TranscriptLine {
                at_us: self.time_us(step.at),
                node: self.node,
                term: step.term.0,
                role: step.role.to_string(),
                leader: step.leader.map(|id| id.0),
                vote: step.vote.map(|id| id.0),
                what: words::describe(step)?,
                decision: step.reason.map(|reason| reason.to_string()),
            })
        })
    }
}

fn text(transcript: &Transcript) -> String {
    let row = |line: &TranscriptLine| {
        [
            Cell::plain(format_micros(line.at_us)),
            Cell::plain(line.node),
            Cell::plain(line.term),
            Cell::plain(&line.role),
            Cell::optional(line.leader),
            Cell::optional(line.vote),
            match &line.decision {
                Some(decision) => Cell::styled(format_args!("{} => {decision}", line.what), BOLD),
                None => Cell::plain(&line.what),
            },
        ]
    };
    let head = ["TIME", "NODE", "TERM", "ROLE", "LEADER", "VOTE", "STEP => DECISION"];
    let mut text = table::format(head, transcript.steps.iter().map(row)) + "\n" + &missing_text(&transcript.missing);
    for error in &transcript.errors {
        let _ = writeln!(text, "{}", Cell::styled(error, BAD));
    }
    if transcript.errors.is_empty() {
        let _ = writeln!(text, "Replayed {} inputs. All decisions are the same as on the nodes.", transcript.inputs);
    }
    text
}

fn format_micros(us: u64) -> String {
    format_time((us / 1000).cast_signed())
}
