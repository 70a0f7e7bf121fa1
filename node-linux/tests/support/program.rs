//! Starts the program. The integration tests of this package share this file.

use std::path::Path;

use symphony_test_support::{CALM_ELECTIONS, first_port_variable};
use tokio::process::Command;

/// Returns a command that runs in `folder`, without the variables of this machine.
pub(crate) fn command(folder: &Path, arguments: &[&str]) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_symphony"));
    command.args(arguments).current_dir(folder).env_clear().kill_on_drop(true);
    if arguments.first() == Some(&"dev") {
        command.args(CALM_ELECTIONS).envs([first_port_variable()]);
    }
    command
}
