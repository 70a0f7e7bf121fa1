//! `symphony key`: makes, changes and shows the file of the cluster's keys.

use std::{
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Subcommand;
use symphony_cluster::keys::{KeyFile, KeyFileError, RotationStep, Stage, generate, rotate};

use crate::output;

#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// Make a file with a new key, for a new cluster; an existing file is never overwritten
    Gen {
        /// The file; its folder is created
        file: PathBuf,
    },
    /// Print the numbers and fingerprints of the keys, and the next step
    Show {
        /// The file
        file: PathBuf,
    },
    /// Change the key in three steps; after each step, copy the file to all members
    Rotate {
        #[command(subcommand)]
        step: RotateCommand,
    },
}

#[derive(Debug, Subcommand)]
pub(crate) enum RotateCommand {
    /// First step: let members receive with a new key, too
    Add {
        /// The file
        file: PathBuf,
        /// Take the new key from this file of another member
        #[arg(long, value_name = "FILE")]
        from: Option<PathBuf>,
    },
    /// Second step, when all members have the new key: let them send with it
    Switch {
        /// The file
        file: PathBuf,
    },
    /// Third step, when all members send with the new key: remove the old one
    Drop {
        /// The file
        file: PathBuf,
    },
}

pub(crate) fn run(command: &KeyCommand) -> ExitCode {
    let (file, done) = match command {
        KeyCommand::Gen { file } => (file, generate(file)),
        KeyCommand::Show { file } => (file, Ok(())),
        KeyCommand::Rotate { step: RotateCommand::Add { file, from } } => {
            (file, rotate(file, &RotationStep::Add { from: from.clone() }))
        }
        KeyCommand::Rotate { step: RotateCommand::Switch { file } } => (file, rotate(file, &RotationStep::Switch)),
        KeyCommand::Rotate { step: RotateCommand::Drop { file } } => (file, rotate(file, &RotationStep::Drop)),
    };
    match done.and_then(|()| report(file, command)) {
        Ok(text) => output::print(&text),
        Err(error) => output::fail(error),
    }
}

/// Returns a report of the keys, and the next step.
fn report(path: &Path, command: &KeyCommand) -> Result<String, KeyFileError> {
    let file = KeyFile::read(path)?;
    let name = path.display();
    let keys = format!("{name}: a member with this file {file}\n");
    let copy = format!(
        "Copy {name} to every member (mode 600), and have each read it: kill -HUP its process. Its log shows these keys.\n"
    );
    let next = match (command, file.stage()) {
        (KeyCommand::Gen { .. }, _) => {
            format!(
                "Copy {name} to every member (mode 600), where `node.keys` says, and keep it from everybody else.\n"
            )
        }
        (_, Stage::Added) => format!("{copy}When all have: symphony key rotate switch {name}\n"),
        (_, Stage::Switched) => format!("{copy}When all have: symphony key rotate drop {name}\n"),
        (KeyCommand::Rotate { .. }, Stage::Settled) => format!("{copy}Then the key is changed.\n"),
        (KeyCommand::Show { .. }, Stage::Settled) => format!("To change the key: symphony key rotate add {name}\n"),
    };
    Ok(keys + &next)
}
