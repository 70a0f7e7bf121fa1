//! Commands that work on the database itself: `backup`, `restore`, `move` and `password`.
//!
//! A backup from PostgreSQL has no indexes, so a restore into a folder builds them in `TMPDIR`.

mod backup;
mod interrupt;

use std::{
    fs, io,
    net::SocketAddr,
    path::{Path, PathBuf},
    process::ExitCode,
};

use clap::Subcommand;
use symphony_adapters::{secret::create_private_files, tls::TlsError};
use symphony_config::{Config, RouteMode, Setting, Sources};
use symphony_routes::access;
use symphony_store::{DatabaseError, Store};
use thiserror::Error;

use super::manager::is_of_manager;
use crate::{
    data_folder::{self, DATABASE_FILE, FolderError, PUBLIC_URL_FILE, loss, running::Running, sqlite_file},
    options::{DataOptions, setting},
    output,
    serve::{self, database::MOVED_FILE},
};

#[derive(Debug, Subcommand)]
pub(crate) enum DataCommand {
    /// Save the database in one file, also while it is in use
    Backup {
        #[command(flatten)]
        data: DataOptions,
        /// The file to write, or - for standard output
        file: PathBuf,
        /// Replace the file if it exists
        #[arg(long)]
        replace: bool,
    },
    /// Read a backup into a folder, or into an empty database in PostgreSQL; Symphony must be stopped
    Restore {
        #[command(flatten)]
        data: DataOptions,
        /// The backup, or - for standard input
        file: PathBuf,
        /// Replace the data in the folder; they stay there under another name
        #[arg(long)]
        replace: bool,
    },
    /// Move the data of `symphony serve` from its folder to an empty database in PostgreSQL; it must be stopped
    Move {
        #[command(flatten)]
        data: DataOptions,
        /// URL of the database in PostgreSQL (database.url)
        #[arg(long, value_name = "URL")]
        to: Option<String>,
    },
    /// Delete the password, end its logins, and print a link to choose a new one
    Password(DataOptions),
}

#[derive(Debug, Error)]
pub(super) enum DataError {
    /// The reason and the remedy in words.
    #[error("{0}")]
    Refused(String),
    #[error("{}: {source}", .path.display())]
    File { path: PathBuf, source: io::Error },
    #[error("{}", match .0 { FolderError::Unusable { source, .. } => format!("{}: {source}", .0), other => other.to_string() })]
    Folder(#[from] FolderError),
    #[error("{}", match .0 { DatabaseError::Invalid(reason) => reason.clone(), other => other.to_string() })]
    Database(#[from] DatabaseError),
    #[error("[tls]: {0}")]
    Tls(#[from] TlsError),
}

impl DataCommand {
    pub(crate) fn data(&self) -> &DataOptions {
        match self {
            Self::Backup { data, .. } | Self::Restore { data, .. } | Self::Move { data, .. } | Self::Password(data) => {
                data
            }
        }
    }

    /// Returns the configuration keys that the options set.
    pub(crate) fn settings(&self) -> Vec<Setting> {
        let Self::Move { to, .. } = self else { return Vec::new() };
        setting("--to", "database.url", to.as_ref()).into_iter().collect()
    }

    pub(crate) fn run(&self, sources: &Sources) -> ExitCode {
        let mut loaded = match sources.load() {
            Ok(loaded) => loaded,
            Err(error) => return output::refuse(&error),
        };
        create_private_files();
        let folder = &self.data().folder;
        let dev = Running::find_in(folder, &loaded.config);
        serve::settings::fill_defaults(&mut loaded, folder);
        let config = &loaded.config;
        let work = async {
            match self {
                Self::Backup { file, replace, .. } => backup::write(config, file, *replace).await,
                Self::Restore { file, replace, .. } => backup::restore(config, folder, file, *replace).await,
                Self::Move { .. } => move_to_postgres(config, folder).await,
                Self::Password(_) => reset_password(config, folder, dev).await,
            }
        };
        let work = async { work.await.map_or_else(output::fail, |text| output::print(&text)) };
        interrupt::run(Box::pin(work)).unwrap_or_else(output::fail)
    }
}

async fn reset_password(config: &Config, folder: &Path, dev: Option<Running>) -> Result<String, DataError> {
    check_exists(config.database.url.expose())?;
    let database = Store::open(config.database.url.expose(), Some(&config.tls.client()?)).await?;
    let lacks_password = matches!(database.password_hash().await, Ok(None));
    let link = access::reset_password(&database).await;
    database.close().await;
    if matches!(link, Err(DatabaseError::Fenced(None))) {
        return Err(DataError::Refused(
            "the database has no password yet: start `symphony serve` or the web nodes first, or check --data and database.url".into(),
        ));
    }
    let url = config.web.public_url.clone().or_else(|| fs::read_to_string(folder.join(PUBLIC_URL_FILE)).ok());
    let url = url.or_else(|| dev?.manager_of_dev()).unwrap_or_else(|| config.local_url(pages_address(config)));
    let state = if lacks_password {
        "No password is set. Choose one"
    } else {
        "The password is deleted, and its logins have ended. Choose a new one"
    };
    Ok(format!("{state} with this link, which works once:\n\n  {}{}\n\n", url.trim_end_matches('/'), link?))
}

/// Returns the address at which users reach the pages on this machine: that of the manager, or else that of the web node.
fn pages_address(config: &Config) -> SocketAddr {
    if is_of_manager(config) || (config.manager.route == RouteMode::Proxy && !config.manager.web.is_empty()) {
        config.manager.listen
    } else {
        config.web.listen
    }
}

async fn move_to_postgres(config: &Config, folder: &Path) -> Result<String, DataError> {
    let from = data_folder::sqlite(folder, DATABASE_FILE);
    let to = config.database.url.expose();
    if sqlite_file(to).is_some() {
        return Err(DataError::Refused("name the database with --to postgres://…, or set database.url".into()));
    }
    let file = folder.join(DATABASE_FILE);
    check_exists(from.expose())?;
    let _lock = data_folder::lock(folder)?;
    let rows = symphony_store::copy(from.expose(), to, Some(&config.tls.client()?)).await?;
    let kept = folder.join(MOVED_FILE);
    rename_database(&file, &kept)?;
    Ok(format!(
        "Moved {rows} rows. From now on, run `symphony serve` with database.url set to that database.\n\
         The old data stay in {}.\n",
        kept.display()
    ))
}

/// Refuses a SQLite file that is missing or empty, because opening would make a new database of it.
pub(super) fn check_exists(url: &str) -> Result<(), DataError> {
    match sqlite_file(url) {
        Some(file) if !file.try_exists().map_err(at(file))? => Err(missing(file)),
        Some(file) if loss::is_empty(file) => Err(DataError::Refused(format!(
            "{} is empty: restore a backup with `symphony restore FILE`",
            file.display()
        ))),
        _ => Ok(()),
    }
}

fn missing(file: &Path) -> DataError {
    DataError::Refused(format!("there is no {}: name the folder with --data, or set database.url", file.display()))
}

/// Renames a SQLite file with its log, which has the latest writes after a crash.
fn rename_database(from: &Path, to: &Path) -> Result<(), DataError> {
    for ending in ["", "-wal", "-shm"] {
        let [from, to] = [from, to].map(|path| PathBuf::from(format!("{}{ending}", path.display())));
        match fs::rename(&from, to) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {}
            renamed => renamed.map_err(at(&from))?,
        }
    }
    Ok(())
}

fn at(path: &Path) -> impl Fn(io::Error) -> DataError + Copy {
    move |source| DataError::File { path: path.to_owned(), source }
}
