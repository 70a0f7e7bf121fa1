//! `symphony generate`: man pages and shell completions, from the definition of the command line.

use std::{fs, path::PathBuf, process::ExitCode};

use clap::Subcommand;
use clap_complete::Shell;

use crate::output;

#[derive(Debug, Subcommand)]
pub(crate) enum GenerateCommand {
    /// Print the completions for a shell
    Completions {
        /// The shell
        shell: Shell,
    },
    /// Write a man page for every command
    Man {
        /// Folder of the pages; it is created
        folder: PathBuf,
    },
}

pub(crate) fn run(command: &GenerateCommand, mut cli: clap::Command) -> ExitCode {
    match command {
        GenerateCommand::Completions { shell } => {
            let mut script = Vec::new();
            clap_complete::generate(*shell, &mut cli, "symphony", &mut script);
            output::print(&String::from_utf8_lossy(&script))
        }
        GenerateCommand::Man { folder } => {
            match fs::create_dir_all(folder).and_then(|()| clap_mangen::generate_to(cli, folder)) {
                Ok(()) => ExitCode::SUCCESS,
                Err(error) => output::fail(format_args!("{}: {error}", folder.display())),
            }
        }
    }
}
