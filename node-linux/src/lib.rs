//! The command line, its commands, `serve` and `dev`. It starts the roles, which are the crates of `node-linux/roles`.
//!
//! - `cli`, `options`, `dual_stack`: the command line; default addresses for IPv4 and IPv6.
//! - `roles`: starts the role that the command line names. The role `ftp` is there, because it only starts a server.
//! - `commands`: commands that do one thing and end, such as `status`, `member`, `preview` and `dlq`.
//! - `serve`, `dev`: all roles in one process, for daily use and as a demonstration.
//! - `launcher`, `data_folder`, `loopback`: the tasks, the files and the inner sockets of those two.
//! - `logging`, `output`: the log of roles, through a bounded queue; the output of commands.
//!
//! Only the executable is an interface. The library exists for the tests, and its names may change in any release.

mod cli;
mod commands;
mod data_folder;
mod dev;
mod dual_stack;
mod first_port;
mod launcher;
pub mod logging;
mod loopback;
mod options;
mod output;
mod overridden;
mod private_files;
mod roles;
mod serve;
pub mod tracker;

use std::{io, process::ExitCode, time::Duration};

use clap::{CommandFactory as _, FromArgMatches as _};
use symphony_adapters::causes;
use symphony_config::Loaded;
use symphony_model::definition::Kind;
use symphony_service::{ServiceError, shutdown::Shutdown};

pub use self::commands::cert;
use crate::{
    cli::{Cli, Command, roles::RoleCommand},
    commands::{health, init, key, packet, preview, trace},
};

/// Longest wait for blocking work after the role has ended.
const RUNTIME_END_MAX: Duration = Duration::from_secs(5);

/// Runs the program: reads the command line and the configuration, and runs the command or role.
///
/// The exit code is 0 after success, 1 after a failure, 2 for an invalid command line and 78 for an invalid
/// configuration. A second signal ends the process at once, with 128 and the number of the signal.
pub fn main() -> ExitCode {
    // `symphony exec` starts this program again as the guard of its job. Such a process has a command line of its own.
    if let Some(code) = symphony_cluster::exec::guard::main() {
        return code;
    }
    symphony_adapters::tls::install_provider();
    let definition = || cli::groups::with_grouped_help(Cli::command().version(env!("SYMPHONY_VERSION")));
    let parse = |matches| Cli::from_arg_matches(&matches).map_err(|error| error.format(&mut definition()));
    let cli = match definition().try_get_matches().and_then(parse) {
        Ok(cli) => cli,
        Err(error) => {
            // Nothing can be done about an error here.
            let _ = error.print();
            return ExitCode::from(u8::try_from(error.exit_code()).unwrap_or(2));
        }
    };
    let sources = cli.sources();
    match cli.command {
        Command::Role(command) => match sources.load() {
            Ok(loaded) => run_role(&command, loaded),
            Err(error) => output::refuse(&error),
        },
        Command::Config { command } => commands::config::run(&command, &sources),
        Command::Operate(command) => command.run(&sources),
        Command::Data(command) => command.run(&sources),
        Command::TakeDatabase(data) => commands::take_database::run(&data.folder, &sources),
        Command::Health(options) => health::run(&options, &sources),
        Command::Site { command } => command.run(&sources),
        Command::Feed { command } => command.run(Kind::Feed, &sources),
        Command::Rule { command } => command.run(Kind::Rule, &sources),
        Command::Alerts { command } => command.run(&sources),
        Command::Dlq { command } => command.run(&sources),
        Command::Mail { command } => command.run(&sources),
        Command::Files { command } => command.run(&sources),
        Command::Cert { command } => cert::run(&command),
        Command::Generate { command } => commands::generate::run(&command, definition()),
        Command::Init(options) => init::run(&options),
        Command::Key { command } => key::run(&command),
        Command::Member { command } => command.run(&sources),
        Command::Board { command } => command.run(&sources),
        Command::Value { command } => command.run(&sources),
        Command::Preview(options) => preview::run(&options, &sources),
        Command::Export(options) => commands::export::run(&options, &sources),
        Command::Erase(options) => commands::erase::run(&options, &sources),
        Command::Trace(options) => trace::run(&options, &sources),
        Command::Packet { command } => packet::run(&command, &sources),
    }
}

/// Starts the log, the metrics and the runtime, and runs a role until a signal stops it.
fn run_role(command: &RoleCommand, mut loaded: Loaded) -> ExitCode {
    if matches!(
        command,
        RoleCommand::Scraper(_)
            | RoleCommand::Web(_)
            | RoleCommand::Manager(_)
            | RoleCommand::Dev(_)
            | RoleCommand::Serve(_)
    ) {
        symphony_service::memory::share_freed_memory();
    }
    dual_stack::widen_defaults(&mut loaded);
    if let RoleCommand::Serve(options) = command {
        serve::settings::fill_defaults(&mut loaded, &options.data.folder);
    }
    // `dev` listens only on loopback, and shows its pages at once.
    if matches!(command, RoleCommand::Dev(_)) && !loaded.is_set("api", "private") {
        loaded.config.api.private = false;
    }
    let is_log_set = loaded.is_set("log", "filter");
    let mut warnings = loaded.warnings().to_vec();
    overridden::warning(command, &loaded).into_iter().for_each(output::warn);
    let mut config = loaded.config;
    if matches!(command, RoleCommand::Dev(_)) && !is_log_set {
        // `dev` reports its progress on standard output. The log shows only failures.
        config.log.filter = "error".into();
        warnings.drain(..).for_each(output::warn);
    }
    let _log = match logging::init(&config.log) {
        Ok(log) => log,
        Err(error) => return output::fail(format_args!("cannot start the log: {error}")),
    };
    for warning in warnings {
        tracing::warn!("{warning}");
    }
    symphony_adapters::descriptors::raise_limit();
    // Metrics that are recorded earlier are lost.
    symphony_adapters::http::metrics::install();
    symphony_cluster::metric_help::describe();
    symphony_web::metric_help::describe();
    symphony_manager::metric_help::describe();
    symphony_scraper::metric_help::describe();
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(error) => return fail(&error),
    };
    let result = runtime.block_on(async {
        let shutdown = Shutdown::on_signals().map_err(ServiceError::system("wait for signals"))?;
        tracing::info!(role = %command.name(), version = env!("CARGO_PKG_VERSION"), "starting");
        Box::pin(roles::run(command, config, shutdown)).await
    });
    runtime.shutdown_timeout(RUNTIME_END_MAX);
    match result {
        Ok(()) => {
            tracing::info!("stopped");
            ExitCode::SUCCESS
        }
        Err(error) => fail(error.as_ref()),
    }
}

/// Logs an error with its causes, and with advice if the system refused something.
fn fail(error: &(dyn std::error::Error + 'static)) -> ExitCode {
    let mut message = causes::join(error);
    if let Some(advice) = causes::chain(error).find_map(|error| error.downcast_ref().and_then(advice)) {
        message = format!("{message}; {advice}");
    }
    tracing::error!("{message}");
    if tracing::enabled!(tracing::Level::ERROR) { ExitCode::FAILURE } else { output::fail(message) }
}

/// Returns advice about an error of the system.
fn advice(error: &io::Error) -> Option<&'static str> {
    use io::ErrorKind::{
        AddrInUse, AddrNotAvailable, NotADirectory, PermissionDenied, ReadOnlyFilesystem, StorageFull,
    };
    match error.kind() {
        AddrInUse => Some("stop the process that has this address, or choose another port in that setting"),
        AddrNotAvailable => Some("choose an address of this machine"),
        NotADirectory => Some("a part of this path is a file: choose another"),
        PermissionDenied => Some("run as a user who has the right to it, or choose another"),
        ReadOnlyFilesystem => Some("choose a folder that can be written to"),
        StorageFull => Some("free space on this disk"),
        _ => None,
    }
}
