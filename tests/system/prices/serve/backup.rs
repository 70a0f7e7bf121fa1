//! `backup` and `restore` with damaged files, other users and signals.

use std::{
    fs,
    os::unix::fs::{MetadataExt as _, chown},
    path::Path,
    process::{Command, Stdio},
};

use libtest_mimic::Trial;
use sqlx::{Connection as _, SqliteConnection};
use symphony_adapters::secret::current_user;
use symphony_test_support::wait_until;
use symphony_tests::{
    database::{Database, incoming, open_as_leader},
    runtime::block_on,
    servers::{impossible, trial},
};
use tempfile::TempDir;

use super::{DATABASE, Serve, damage, data::names, run};
use crate::PROGRAM;

const SERVICE_USER: u32 = 10_001;

pub(super) fn trials() -> Vec<Trial> {
    let as_root = "serve::what_root_restores_belongs_to_the_service";
    vec![
        trial("serve::a_changed_or_cut_backup_is_refused", &[], || block_on(a_changed_or_cut_backup_is_refused())),
        trial("serve::a_backup_can_be_edited_with_sqlite", &[], || block_on(a_backup_can_be_edited_with_sqlite())),
        trial("serve::a_backup_leaves_the_folder_as_it_is", &[], || block_on(a_backup_leaves_the_folder_as_it_is())),
        trial(
            "serve::a_useless_backup_replaces_no_good_one",
            &[],
            || block_on(a_useless_backup_replaces_no_good_one()),
        ),
        trial("serve::a_backup_from_before_the_first_leader_restores", &[], || {
            block_on(a_backup_from_before_the_first_leader_restores());
        }),
        trial(
            "serve::an_interrupted_restore_leaves_nothing",
            &[],
            || block_on(an_interrupted_restore_leaves_nothing()),
        ),
        match current_user() {
            0 => trial(as_root, &[], || block_on(what_root_restores_belongs_to_the_service())),
            _ => impossible(as_root, "root"),
        },
    ]
}

async fn a_changed_or_cut_backup_is_refused() {
    let folder = with_backup().await;
    let folder = folder.path();
    let whole = fs::read(folder.join("saved")).unwrap();
    let url = incoming(1).item.url;
    let mut changed = whole.clone();
    changed[whole.windows(url.len()).position(|bytes| bytes == url.as_bytes()).unwrap()] ^= 4;
    let without_last_page = &whole[..(whole.len() / 4096 - 1) * 4096];

    for damaged in [&changed, &whole[..whole.len() - 1], without_last_page] {
        fs::write(folder.join("damaged"), damaged).unwrap();
        assert!(run(folder, &["restore", "--data", "new", "damaged"]).unwrap_err().contains("is damaged"));
        assert!(!folder.join("new").exists());
    }
}

async fn a_backup_can_be_edited_with_sqlite() {
    let folder = with_backup().await;
    let folder = folder.path();
    for statements in ["SELECT * FROM items", "CREATE TABLE notes (note TEXT); VACUUM"] {
        let mut session = SqliteConnection::connect(&url(&folder.join("saved"))).await.unwrap();
        sqlx::raw_sql(statements).execute(&mut session).await.unwrap();
        session.close().await.unwrap();
        run(folder, &["restore", "--replace", "saved"]).unwrap();
    }
}

async fn a_backup_leaves_the_folder_as_it_is() {
    let folder = with_backup().await;
    let folder = folder.path();
    assert_eq!(names(&folder.join("symphony-data")), ["symphony.db"]);

    // Any connection that may write would switch this file to a log.
    fs::rename(folder.join("saved"), folder.join(DATABASE)).unwrap();
    let before = fs::read(folder.join(DATABASE)).unwrap();
    run(folder, &["backup", "saved"]).unwrap();
    assert!(fs::read(folder.join(DATABASE)).unwrap() == before);
}

async fn a_useless_backup_replaces_no_good_one() {
    let folder = with_backup().await;
    let folder = folder.path();
    let database = folder.join(DATABASE);
    let good = fs::read(folder.join("saved")).unwrap();
    let assert_kept = || {
        run(folder, &["backup", "--replace", "saved"]).unwrap_err();
        assert!(fs::read(folder.join("saved")).unwrap() == good);
    };

    damage(&database).await;
    assert_kept();
    fs::write(&database, "").unwrap();
    assert_kept();
    Database::open(&url(&database)).await.unwrap().close().await;
    assert_kept();
    open_as_leader(&url(&database)).await.0.close().await;
    assert_kept();
}

async fn a_backup_from_before_the_first_leader_restores() {
    let folder = tempfile::tempdir().unwrap();
    let folder = folder.path();
    Database::open(&url(&folder.join(DATABASE))).await.unwrap().close().await;
    assert!(run(folder, &["password"]).unwrap_err().contains("symphony serve"));
    run(folder, &["backup", "saved"]).unwrap();
    run(folder, &["restore", "--replace", "saved"]).unwrap();
    Serve::start(folder, &[]).stop();
}

async fn an_interrupted_restore_leaves_nothing() {
    let folder = with_backup().await;
    let folder = folder.path();
    let has_part = || names(&folder.join("symphony-data")).iter().any(|name| name.contains(".part-"));
    let interrupt = |signal| {
        let mut command = Command::new(PROGRAM);
        command.args(["restore", "--replace", "-"]).current_dir(folder).stdin(Stdio::piped());
        let mut restore = command.spawn().unwrap();
        let _open_pipe = restore.stdin.take();
        assert!(wait_until(has_part));
        Command::new("sh").args(["-c", &format!("kill -{signal} {}", restore.id())]).status().unwrap();
        assert!(!restore.wait().unwrap().success());
    };

    interrupt("TERM");
    assert!(!has_part());

    interrupt("KILL");
    run(folder, &["restore", "--replace", "saved"]).unwrap();
    assert!(!has_part());

    interrupt("KILL");
    Serve::start(folder, &[]).stop();
    assert!(!has_part());
}

async fn what_root_restores_belongs_to_the_service() {
    let folder = with_backup().await;
    let folder = folder.path();
    chown(folder, Some(SERVICE_USER), Some(SERVICE_USER)).unwrap();
    run(folder, &["restore", "--data", "new/data", "saved"]).unwrap();
    for path in ["new", "new/data", "new/data/symphony.db"] {
        assert_eq!(folder.join(path).metadata().unwrap().uid(), SERVICE_USER, "{path}");
    }
}

/// Returns a folder with a database of one item, and with its backup `saved`.
async fn with_backup() -> TempDir {
    let folder = tempfile::tempdir().unwrap();
    let (database, token) = open_as_leader(&url(&folder.path().join(DATABASE))).await;
    database.store_items(&token, &[incoming(1)]).await.unwrap();
    database.close().await;
    run(folder.path(), &["backup", "saved"]).unwrap();
    folder
}

fn url(file: &Path) -> String {
    format!("sqlite:{}", file.display())
}
