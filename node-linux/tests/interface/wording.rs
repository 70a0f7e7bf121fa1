//! The mails of programs that call the database directly.

use std::time::Duration;

use sha2::{Digest as _, Sha256};
use symphony_adapters::database::{Database, DeadFile, FileState, Leader, MailText, NewFile, Token};
use symphony_notify::wording::{dead_file, new_file, new_leader};

/// A new wording must also go into `adapters/src/compat/mails.rs`.
#[tokio::test]
async fn programs_that_call_the_database_directly_send_the_same_mails() {
    let folder = tempfile::tempdir().unwrap();
    let database = Database::open(&format!("sqlite:{}/data", folder.path().display())).await.unwrap();
    let leader = Leader { token: Token { term: 7, holder: 2 }, url: "http://b".into() };
    let file = NewFile {
        path: "/out/a.csv".into(),
        modified_at_ms: 1,
        content_type: "text/csv".into(),
        sha256: hex::encode(Sha256::digest("abc")),
        content: "abc".into(),
    };
    let dead = FileState { path: "/out/b.csv".into(), size: 9, modified_at_ms: 2 };
    let reason = "\u{fc}".repeat(DeadFile::REASON_LEN_MAX + 1);

    database.promote(&leader).await.unwrap();
    database.store_file(&leader.token, &file).await.unwrap();
    database.give_up_file(&leader.token, &dead, &reason).await.unwrap();

    let outbox = database.claim_mails(&leader.token, 9, Duration::from_secs(1)).await.unwrap();
    let texts: Vec<_> =
        outbox.into_iter().map(|row| MailText { subject: row.mail.subject, body: row.mail.body }).collect();
    assert_eq!(texts, [new_leader(&leader, None), new_file(&file), dead_file(&dead, &reason)]);
}
