//! `dev --once` with price lists, and in a folder that has lost files.

use std::{fs, path::Path};

use symphony_tests::symphony::Symphony;

use super::{open, start};

#[tokio::test]
async fn a_pass_waits_for_the_lists_in_the_ftp_folder() {
    let folder = tempfile::tempdir().unwrap();
    let rows: String = (0..500).map(|number| format!("A{number},Item {number},9.90 EUR\n")).collect();
    upload(folder.path(), &format!("sku,name,price\n{rows}"));
    // The list is fetched long after the report of the run.
    pass(folder.path(), &["--set=ftp.age_min=10s"]).succeed();

    let count = sqlx::query_scalar("SELECT count(*) FROM items WHERE site = 'my-supplier'");
    assert_eq!(count.fetch_one(&mut open(folder.path()).await).await.ok(), Some(500));
}

#[test]
fn a_refused_list_fails_only_the_pass_that_reads_it() {
    let folder = tempfile::tempdir().unwrap();
    upload(folder.path(), "Dear customer\n");
    let mut first = pass(folder.path(), &[]);
    assert_eq!(first.wait(), Some(1));
    assert!(first.log().contains("acme.csv is refused"), "{}", first.log());
    pass(folder.path(), &[]).succeed();
}

#[test]
fn a_pass_survives_a_damaged_state_but_not_a_lost_database() {
    let folder = tempfile::tempdir().unwrap();
    pass(folder.path(), &[]).succeed();
    fs::write(folder.path().join("data/node-2.state"), "").unwrap();
    pass(folder.path(), &[]).succeed();

    fs::remove_file(folder.path().join("data/symphony.db")).unwrap();
    assert_eq!(pass(folder.path(), &[]).wait(), Some(1));
}

fn pass(folder: &Path, settings: &[&str]) -> Symphony {
    start(folder, "once", &[&["--once", "--set=shop.products=2"], settings].concat())
}

fn upload(folder: &Path, list: &str) {
    fs::create_dir_all(folder.join("data/ftp")).unwrap();
    fs::write(folder.join("data/ftp/acme.csv"), list).unwrap();
}
