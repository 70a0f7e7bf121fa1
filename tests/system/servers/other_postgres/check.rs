//! The trial of a database by `symphony config check --connect`.

use std::fs;

use symphony_adapters::{finding::Finding, tls::Tls};
use symphony_store::check;
use symphony_tests::{
    database::Database,
    servers::postgres::{PASSWORD, Postgres},
};

use super::{database_name, execute, new_account, number};

pub(super) async fn the_check_of_a_new_database_leaves_no_table(server: &Postgres) {
    let url = server.create_database();
    let objects = "SELECT (SELECT COUNT(*) FROM pg_class) + (SELECT COUNT(*) FROM pg_proc)";
    let before = number(&url, objects).await;
    assert_passes(&url).await;
    assert_eq!(number(&url, objects).await, before);
    Database::open(&url).await.unwrap();
    assert_passes(&url).await;
}

pub(super) async fn the_check_finds_what_would_refuse_the_start(server: &Postgres) {
    let owner = server.create_database();
    assert_fault(&owner.replace(PASSWORD, "hunter2"), "password").await;
    assert_fault(&format!("{owner}_missing"), "Create the database").await;
    let (account, url) = new_account(&owner).await;
    assert_fault(&url, "USAGE and CREATE").await;
    execute(&owner, &format!("GRANT CREATE ON SCHEMA public TO {account}")).await;
    assert_fault(&url, "pg_trgm").await;
    Database::open(&owner).await.unwrap();
    assert_fault(&url, "GRANT SELECT").await;
    execute(&owner, &format!("GRANT ALL ON ALL TABLES IN SCHEMA public TO {account}")).await;
    assert_passes(&url).await;
    execute(&owner, "DELETE FROM _sqlx_additions WHERE version = 18").await;
    assert_fault(&url, "owns the tables").await;
    execute(&owner, &format!("ALTER DATABASE {} SET default_transaction_read_only = on", database_name(&url))).await;
    assert_fault(&url, "default_transaction_read_only").await;
}

pub(super) async fn the_check_of_sqlite_creates_no_file() {
    let folder = tempfile::tempdir().unwrap();
    let url = |path: &str| format!("sqlite:{}", folder.path().join(path).display());
    let files = || fs::read_dir(folder.path()).unwrap().map(|file| file.unwrap().file_name()).collect::<Vec<_>>();
    assert_passes(&url("new/symphony.db")).await;
    assert!(files().is_empty());

    Database::open(&url("symphony.db")).await.unwrap().close().await;
    let before = fs::read(folder.path().join("symphony.db")).unwrap();
    assert_passes(&url("symphony.db")).await;
    assert_eq!(files(), ["symphony.db"]);
    assert!(fs::read(folder.path().join("symphony.db")).unwrap() == before);

    fs::write(folder.path().join("notes"), "no database ".repeat(1000)).unwrap();
    assert_fault(&url("notes"), "database.url").await;
    assert_fault(&url("notes/symphony.db"), "database.url").await;
}

async fn findings(url: &str) -> Vec<Finding> {
    let findings = check(url, &Tls::new(None).unwrap()).await;
    let text = format!("{findings:?}");
    assert!(!text.contains(PASSWORD) && !text.contains("hunter2"), "{text}");
    findings
}

async fn assert_passes(url: &str) {
    let findings = findings(url).await;
    assert!(
        !findings.is_empty() && !findings.iter().any(|finding| matches!(finding, Finding::Fault(_))),
        "{findings:?}"
    );
}

pub(super) async fn assert_fault(url: &str, remedy: &str) {
    let findings = findings(url).await;
    let is_found =
        findings.iter().any(|finding| matches!(finding, Finding::Fault(flaw) if flaw.remedy.contains(remedy)));
    assert!(is_found, "{remedy}: {findings:?}");
}
