//! `symphony backup` and `symphony restore`. Both work in a temporary folder, and rename the file when it is whole.

use std::{
    env,
    fs::{self, File},
    io::{self, IsTerminal as _, Write as _},
    path::{Path, PathBuf},
};

use symphony_adapters::{file, task, unix_time::now_ms};
use symphony_config::Config;
use symphony_store::{DatabaseError, RestoreTarget, backup_has_items};

use super::{DataError, at, check_exists, rename_database};
use crate::{
    data_folder::{
        self, SERVE_STATE_FILE, loss,
        owner::{NewFolders, Owner},
        scratch::Scratch,
        sqlite_file,
    },
    output,
};

/// The name of standard input and output.
const STANDARD: &str = "-";

pub(super) async fn write(config: &Config, file: &Path, replaces: bool) -> Result<String, DataError> {
    let url = config.database.url.expose();
    let is_piped = file == Path::new(STANDARD);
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

    let scratch = if is_piped { scratch_for_pipe(url)? } else { scratch_in(file::folder(file))? };
    let part = scratch.file();
    let info = symphony_store::backup(url, &part, Some(&config.tls.client()?)).await?;
    if !info.has_data {
        if !is_piped && file.exists() {
            return refuse("stays as it is, because the database has no data: check --data and database.url");
        }
        output::warn("the database has no data yet");
    }
    // Items are never deleted. So this is another installation, such as one that has started without its volume.
    if !is_piped && !backup_has_items(&part).await && backup_has_items(file).await {
        return refuse("stays as it is, because it has items and the database has none: check --data and database.url");
    }

    if is_piped {
        let send = move || io::copy(&mut File::open(part)?, &mut io::stdout()).and_then(|_| io::stdout().flush());
        task::blocking(send).await.flatten().map_err(at(file))?;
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
    let url = config.database.url.expose();
    let target = sqlite_file(url);
    let target_folder = target.map_or(folder, file::folder);
    let mut new_folders = NewFolders::default();
    for needed in [folder, target_folder] {
        new_folders.create(needed).map_err(data_folder::unusable(needed))?;
    }
    let _lock = data_folder::lock(folder)?;
    let old = target.filter(|target| !loss::is_empty(target));
    if let Some(old) = old.filter(|_| !replaces) {
        let advice = "choose an empty folder with --data, or add --replace, which keeps them under another name";
        return Err(DataError::Refused(format!("{} has data: {advice}", old.display())));
    }

    let scratch = scratch_in(target_folder)?;
    let part = scratch.file();
    let copy = File::create_new(&part).map_err(at(&part))?;
    if let Some(owner) = Owner::find(&[target_folder, target.unwrap_or(folder), &folder.join(SERVE_STATE_FILE)]) {
        owner.take(&copy);
        scratch.give_to(owner);
    }
    read_backup(file.to_owned(), copy).await.map_err(at(file))?;
    let usage = if target.is_some() { RestoreTarget::File } else { RestoreTarget::Copy };
    let info = symphony_store::prepare_restore(&part, usage).await.map_err(|error| match error {
        DatabaseError::Invalid(reason) => DataError::Refused(format!("{}: {reason}", file.display())),
        other => other.into(),
    })?;
    if !info.has_checksum {
        output::warn("this backup has no checksum, like those of earlier releases; only its structure is checked");
    }

    let Some(target) = target else {
        let rows =
            symphony_store::copy(&format!("sqlite:{}", part.display()), url, Some(&config.tls.client()?)).await?;
        return Ok(format!("Restored {rows} rows into the database of database.url.\n"));
    };
    // The old files are renamed even if the database is empty or missing: its write-ahead log may still be there, and
    // must not be applied to the restored file.
    let kept = PathBuf::from(format!("{}.before-{}", target.display(), now_ms()));
    rename_database(target, &kept)?;
    put_in_place(&part, target)?;
    let kept = old.map(|_| format!(" The earlier data stay in {}.", kept.display())).unwrap_or_default();
    Ok(format!("Restored into {}.{kept}\n", target.display()))
}

/// Copies a file or standard input to the disk. Another thread does that, so that a stalled pipe delays no signal.
async fn read_backup(file: PathBuf, mut copy: File) -> io::Result<()> {
    let read = move || {
        let mut backup: Box<dyn io::Read> =
            if file == Path::new(STANDARD) { Box::new(io::stdin()) } else { Box::new(File::open(file)?) };
        io::copy(&mut backup, &mut copy)?;
        copy.sync_all()
    };
    task::blocking(read).await?
}

fn scratch_in(folder: &Path) -> Result<Scratch, DataError> {
    Scratch::new(folder).map_err(at(folder))
}

/// Returns a temporary folder beside the database if this user may write there, because `/tmp` is often small.
fn scratch_for_pipe(url: &str) -> Result<Scratch, DataError> {
    let beside = sqlite_file(url).and_then(|database| Scratch::new(file::folder(database)).ok());
    beside.map_or_else(|| scratch_in(&env::temp_dir()), Ok)
}

fn put_in_place(part: &Path, path: &Path) -> Result<(), DataError> {
    File::open(part).and_then(|opened| file::put_in_place(&opened, part, path)).map_err(at(path))
}
