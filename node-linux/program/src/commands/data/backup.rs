//! `symphony backup` and `symphony restore`. Both work in a temporary folder, and rename the file when it is whole.

use std::{
    env,
    fs::{self, File},
    io::{self, IsTerminal as _},
    os::unix::fs::{MetadataExt as _, chown},
    path::{Path, PathBuf},
};

use symphony_config::Config;
use symphony_protocols::unix_time::now_ms;
use symphony_store::DatabaseError;
use tempfile::TempDir;

use super::{DataError, at, check_exists, rename_database, sqlite_file};
use crate::data_folder;

/// The name of standard input and output.
const STANDARD: &str = "-";

pub(super) async fn write(config: &Config, file: &Path, replaces: bool) -> Result<String, DataError> {
    let (url, is_piped) = (config.database.url.expose(), file == Path::new(STANDARD));
    check_exists(url)?;
    let refuse = |reason| Err(DataError::Refused(format!("{} {reason}", file.display())));
    if is_piped {
        if io::stdout().is_terminal() {
            return refuse("is a terminal: name a file, or redirect the output");
        }
    } else if let Ok(target) = file.canonicalize() {
        if !target.is_file() {
            return refuse("is no file: name one, such as prices.backup");
        } else if sqlite_file(url).is_some_and(|own| own.canonicalize().is_ok_and(|own| own == target)) {
            return refuse("is the database itself: choose another name");
        } else if !replaces {
            return refuse("exists: choose another name, or add --replace");
        }
    }
    let (_scratch, part) = scratch_beside(if is_piped { sqlite_file(url) } else { Some(file) })?;
    symphony_store::backup(url, &part, Some(&config.tls.client()?)).await?;
    if is_piped {
        File::open(&part).and_then(|mut part| io::copy(&mut part, &mut io::stdout())).map_err(at(file))?;
        return Ok(String::new());
    }
    put_in_place(&part, file)?;
    let size = fs::metadata(file).map_err(at(file))?.len().div_ceil(1024);
    Ok(format!(
        "Wrote {} ({size} KiB). Keep it private: it has the passwords of mail servers and feeds.\n",
        file.display()
    ))
}

pub(super) async fn restore(config: &Config, folder: &Path, file: &Path, replaces: bool) -> Result<String, DataError> {
    let mut backup: Box<dyn io::Read> =
        if file == Path::new(STANDARD) { Box::new(io::stdin()) } else { Box::new(File::open(file).map_err(at(file))?) };
    data_folder::prepare(folder)?;
    let _lock = data_folder::lock(folder)?;
    let url = config.database.url.expose();
    let target = sqlite_file(url);
    let old = target.filter(|target| target.exists());
    if let Some(old) = old.filter(|_| !replaces) {
        let advice = "choose an empty folder with --data, or add --replace, which keeps them under another name";
        return Err(DataError::Refused(format!("{} has data: {advice}", old.display())));
    }
    let (_scratch, part) = scratch_beside(Some(target.unwrap_or(&folder.join(data_folder::DATABASE_FILE))))?;
    File::create(&part).and_then(|mut part| io::copy(&mut backup, &mut part)).map_err(at(file))?;
    symphony_store::prepare_restore(&part).await.map_err(|error| match error {
        DatabaseError::Invalid(reason) => DataError::Refused(format!("{}: {reason}", file.display())),
        other => other.into(),
    })?;
    let Some(target) = target else {
        let rows =
            symphony_store::copy(&format!("sqlite:{}", part.display()), url, Some(&config.tls.client()?)).await?;
        return Ok(format!("Restored {rows} rows into the database of database.url.\n"));
    };
    // A service has its own user, and this command is often run by root. Anybody else may not change the owner.
    let owner = fs::metadata(parent(target)).map_err(at(target))?;
    let _ = chown(&part, Some(owner.uid()), Some(owner.gid()));
    // This also takes a log away that has lost its database.
    let kept = PathBuf::from(format!("{}.before-{}", target.display(), now_ms()));
    rename_database(target, &kept)?;
    put_in_place(&part, target)?;
    let kept = old.map(|_| format!(" The earlier data stay in {}.", kept.display())).unwrap_or_default();
    Ok(format!("Restored into {}.{kept}\n", target.display()))
}

/// Returns a temporary folder on the same file system as `file`, and a path in it.
fn scratch_beside(file: Option<&Path>) -> Result<(TempDir, PathBuf), DataError> {
    let folder = file.map_or_else(env::temp_dir, |file| parent(file).to_owned());
    let scratch = TempDir::with_prefix_in("symphony.db.part-", &folder).map_err(at(&folder))?;
    let part = scratch.path().join("part");
    Ok((scratch, part))
}

/// Renames a file, so that it survives a loss of power.
fn put_in_place(part: &Path, file: &Path) -> Result<(), DataError> {
    let sync = |path| File::open(path)?.sync_all();
    sync(part).and_then(|()| fs::rename(part, file)).map_err(at(file))?;
    // Some file systems cannot do this for a folder.
    let _ = sync(parent(file));
    Ok(())
}

fn parent(file: &Path) -> &Path {
    file.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."))
}
