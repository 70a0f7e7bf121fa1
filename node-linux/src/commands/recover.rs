//! `symphony member recover`: starts a cluster again from one node, after its majority is permanently lost.

use std::{path::PathBuf, process::ExitCode};

use clap::Args;
use symphony_adapters::store::{Store, StoreError};
use symphony_cluster::election::directory::{Directory, ValueError};
use symphony_config::{self as config, Sources};
use thiserror::Error;

use crate::{options::Options, output};

#[derive(Debug, Args)]
pub(crate) struct RecoverOptions {
    #[command(flatten)]
    pub(super) options: Options,
    /// Change the state file; without this, only show what would happen
    #[arg(long)]
    yes: bool,
}

#[derive(Debug, Error)]
enum RecoveryError {
    #[error("there is no state file {0}: run this on a surviving node, with its configuration")]
    NoState(PathBuf),
    #[error("{0} is in use: stop the node first")]
    Running(PathBuf),
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Refused(#[from] symphony_raft::RecoverError),
    #[error(transparent)]
    Value(ValueError),
}

pub(super) fn run(options: &RecoverOptions, sources: &Sources) -> ExitCode {
    match sources.load().map(|loaded| recover(&loaded.config.node, options.yes)) {
        Ok(Ok(report)) => output::print(&report),
        Ok(Err(error)) => output::fail(error),
        Err(error) => output::refuse(&error),
    }
}

fn recover(node: &config::Node, saves: bool) -> Result<String, RecoveryError> {
    // Opening would create the file.
    if matches!(node.state.try_exists(), Ok(false)) {
        return Err(RecoveryError::NoState(node.state.clone()));
    }
    let (mut store, mut state) = Store::open(&node.state).map_err(|error| match error {
        StoreError::InUse(path) => RecoveryError::Running(path),
        error => error.into(),
    })?;
    let id = state.id().ok_or(symphony_raft::RecoverError::NoDocument)?.0;
    let version = state.document().version();
    let mut members: Vec<_> = state.document().members().map(|member| member.id.0).collect();
    members.sort_unstable();

    let value = match Directory::decode(state.document().value()) {
        Ok(mut directory) => {
            directory.addresses.retain(|other, _| *other == id);
            directory.highest_id = members.iter().copied().fold(directory.highest_id, u16::max);
            directory.encode().ok_or(symphony_raft::RecoverError::ValueTooLong)?
        }
        // It can be replaced only in a running cluster.
        Err(ValueError::Damaged) => state.document().value().to_vec(),
        Err(later @ ValueError::Later(_)) => return Err(RecoveryError::Value(later)),
    };
    state.recover(&value)?;
    if !saves {
        return Ok(format!(
            "Node {id} knows the members {members:?} (term {}, version {}). It would become the only member.\n\
             Nothing was changed. Stop all other members permanently, then run this again with --yes.\n",
            version.term.0, version.number
        ));
    }
    store.save(&state)?;
    Ok(format!(
        "Node {id} is now the only member. Start it.\n\
         It refuses the former members: delete their state files, and let them join.\n"
    ))
}
