//! Files: one row per content, and one ledger entry per path and modification time.

use symphony_model::{
    alert::Envelope,
    clock::ClockStep,
    notice::NewFiles,
    records::{NewFile, Outcome, Token},
};
use symphony_store::Store;
use symphony_tests::database::Database;

use super::{
    alerts::text,
    assert_invalid, leader,
    notices::{self, claim},
    open_as_leader, promises,
};

promises! {
    quick: [
        a_file_is_stored_with_one_mail,
        later_files_share_one_mail_that_survives_its_leader,
        files_that_two_sessions_store_at_once_are_all_counted,
        the_same_content_elsewhere_is_a_duplicate_that_the_ledger_knows,
        content_that_does_not_match_its_hash_is_invalid,
        two_sessions_with_one_file_store_it_once,
        files_are_listed_latest_first,
        a_content_is_listed_once_for_each_of_its_paths,
    ],
    timed: [
        a_large_file_comes_back_whole_and_in_parts,
    ],
}

/// Returns a file with the right hash.
pub(super) fn file(path: &str, content: &[u8]) -> NewFile {
    NewFile {
        path: path.into(),
        modified_at_ms: 1_000,
        content_type: "text/csv".into(),
        sha256: sha256(content),
        content: content.into(),
    }
}

async fn a_file_is_stored_with_one_mail(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let file = file("/out/items\n.csv", b"a,b\n\0\xff");
    assert!(!database.has_file(&file.path, 7, 1_000).await.unwrap());
    assert_eq!(database.store_file(&token, &file).await.unwrap(), Outcome::Stored);
    assert!(database.has_file(&file.path, 6, 1_000).await.unwrap());
    for (path, size, modified_at_ms) in [("/out", 6, 1_000), (&file.path, 5, 1_000), (&file.path, 6, 1_001)] {
        assert!(!database.has_file(path, size, modified_at_ms).await.unwrap());
    }
    let stored = database.file(&file.sha256).await.unwrap().unwrap();
    assert_eq!(database.file_content(&file.sha256, 0, 100).await.unwrap(), file.content);
    assert_eq!((stored.path.as_str(), stored.size, stored.term), (file.path.as_str(), 6, 1));
    assert_eq!((stored.content_type.as_str(), stored.modified_at_ms), ("text/csv", 1_000));
    assert_eq!(database.file("no such file").await.unwrap(), None);
    assert_eq!(database.file_content("no such file", 0, 100).await.unwrap(), [0; 0]);

    let mails = database.claim_mails(&token, 10, std::time::Duration::from_secs(60)).await.unwrap();
    let mail = mails.iter().find(|mail| mail.mail.key == format!("file-{}", file.sha256)).unwrap();
    assert_eq!(mail.mail.subject, "New file items .csv");
}

async fn store_for_digest(store: &Store, token: &Token, path: &str) {
    store.store_file_for_digest(token, &file(path, path.as_bytes()), text(path)).await.unwrap();
}

/// Moves all deadlines a day closer, as the leader does when it learns of a step back of the clock.
async fn pass_a_day(store: &Store, token: &Token) {
    let now_ms = store.now_ms().await.unwrap();
    let step = ClockStep { from_ms: now_ms + 24 * 3_600_000, to_ms: now_ms };
    store.save_clock_reading(token, now_ms, Some(step)).await.unwrap();
}

/// Closes the digest if it is due, and returns the subjects of all new mails.
async fn mails_after_closing(store: &Store, token: &Token) -> Vec<String> {
    let word =
        |files: &NewFiles| Some((text(format!("{} from {}", files.count, files.first_paths[0])), Envelope::default()));
    store.close_file_digest(token, word).await.unwrap();
    claim(store, token).await
}

async fn later_files_share_one_mail_that_survives_its_leader(url: String) {
    let (store, token) = notices::open(&url).await;
    for path in ["/a", "/b", "/b", "/c"] {
        store_for_digest(&store, &token, path).await;
    }
    assert_eq!(mails_after_closing(&store, &token).await, ["/a"]);

    let database = Database::open(&url).await.unwrap();
    let next = leader(2, 2);
    database.promote(&next).await.unwrap();
    let store = Store::from(database);
    claim(&store, &next.token).await;
    store_for_digest(&store, &next.token, "/d").await;

    pass_a_day(&store, &next.token).await;
    assert_eq!(mails_after_closing(&store, &next.token).await, ["3 from /b"]);
    store_for_digest(&store, &next.token, "/e").await;
    assert_eq!(mails_after_closing(&store, &next.token).await, ["/e"], "a quiet day has passed");
}

async fn files_that_two_sessions_store_at_once_are_all_counted(url: String) {
    let (one, token) = notices::open(&url).await;
    let two = Store::from(Database::open(&url).await.unwrap());
    for path in ["/first", "/second"] {
        store_for_digest(&one, &token, path).await;
    }
    for round in 0..5 {
        let paths = [format!("/a{round}"), format!("/b{round}")];
        tokio::join!(store_for_digest(&one, &token, &paths[0]), store_for_digest(&two, &token, &paths[1]));
    }

    pass_a_day(&one, &token).await;
    assert_eq!(mails_after_closing(&one, &token).await, ["/first", "11 from /second"]);
}

async fn the_same_content_elsewhere_is_a_duplicate_that_the_ledger_knows(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let original = file("/a.csv", b"content");
    database.store_file(&token, &original).await.unwrap();
    let before = database.counts().await.unwrap();
    let moved = NewFile { path: "/b.csv".into(), ..original.clone() };
    let touched = NewFile { modified_at_ms: 2_000, ..original.clone() };
    for again in [&original, &moved, &touched, &touched] {
        assert_eq!(database.store_file(&token, again).await.unwrap(), Outcome::Duplicate);
        assert!(database.has_file(&again.path, 7, again.modified_at_ms).await.unwrap());
    }
    assert_eq!(database.counts().await.unwrap(), before);
    assert_eq!(database.file(&original.sha256).await.unwrap().unwrap().path, "/a.csv");
}

async fn content_that_does_not_match_its_hash_is_invalid(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let good = file("/a.csv", b"content");
    for sha256 in [sha256(b"other"), good.sha256.to_uppercase(), String::new()] {
        assert_invalid(database.store_file(&token, &NewFile { sha256, ..good.clone() }).await);
    }
    assert_invalid(database.store_file(&token, &NewFile { path: String::new(), ..good.clone() }).await);
    assert_invalid(database.store_file(&token, &NewFile { path: "x".repeat(9_000), ..good }).await);
    assert_eq!(database.counts().await.unwrap().files, 0);
}

async fn two_sessions_with_one_file_store_it_once(url: String) {
    let (one, token) = open_as_leader(&url).await;
    let two = Database::open(&url).await.unwrap();
    for round in 0..10 {
        let (a, b) = (file("/a", &[round]), file("/b", &[round]));
        let (a, b) = tokio::join!(one.store_file(&token, &a), two.store_file(&token, &b));
        let (a, b) = (a.unwrap(), b.unwrap());
        assert!(matches!((a, b), (Outcome::Stored, Outcome::Duplicate) | (Outcome::Duplicate, Outcome::Stored)));
    }
    let counts = one.counts().await.unwrap();
    assert_eq!((counts.files, counts.mails_waiting), (10, 11));
}

async fn files_are_listed_latest_first(url: String) {
    let (database, token) = open_as_leader(&url).await;
    for number in 0..10 {
        database.store_file(&token, &file(&format!("/{number}"), &[number])).await.unwrap();
    }
    let mut listed = Vec::new();
    let mut cursor: Option<String> = None;
    loop {
        let page = database.files(cursor.as_deref(), Some(3)).await.unwrap();
        listed.extend(page.rows);
        cursor = page.next;
        if cursor.is_none() {
            break;
        }
        let late = format!("late {}", listed.len());
        database.store_file(&token, &file("/late", late.as_bytes())).await.unwrap();
    }
    assert_eq!(listed.len(), 10);
    assert!(listed.is_sorted_by(|a, b| a.stored_at_ms >= b.stored_at_ms));
    assert!(listed.iter().all(|file| file.path != "/late"));
}

async fn a_content_is_listed_once_for_each_of_its_paths(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let files = [("/a", b"1"), ("/b", b"1"), ("/c", b"2"), ("/d", b"1"), ("/e", b"2"), ("/f", b"3")];
    for modified_at_ms in [2_000, 1_000] {
        for (path, content) in files {
            database.store_file(&token, &NewFile { modified_at_ms, ..file(path, content) }).await.unwrap();
        }
    }
    for limit in [1, 2, 4, 50] {
        let (mut listed, mut cursor) = (Vec::new(), None);
        while listed.is_empty() || cursor.is_some() {
            let page = database.files(cursor.as_deref(), Some(limit)).await.unwrap();
            listed.extend(page.rows);
            cursor = page.next;
        }
        assert!(listed.is_sorted_by(|a, b| a.stored_at_ms >= b.stored_at_ms));
        let mut listed: Vec<_> = listed.iter().map(|file| (file.path.as_str(), file.sha256.clone())).collect();
        listed.sort();
        assert_eq!(listed, files.map(|(path, content)| (path, sha256(content))), "pages of {limit}");
    }
}

/// A large file is written and read in chunks.
async fn a_large_file_comes_back_whole_and_in_parts(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let content: Vec<u8> = (0..20_000_000_u32).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
    let file = file("/large", &content);
    assert_eq!(database.store_file(&token, &file).await.unwrap(), Outcome::Stored);
    let part = async |offset: usize, len: usize| {
        database.file_content(&file.sha256, offset as u64, u32::try_from(len).unwrap()).await.unwrap()
    };
    assert!(part(0, content.len() + 1).await == content);
    for (offset, len) in [(0, 1), (8 * 1024 * 1024 - 1, 2), (12_345_678, 100_000), (content.len() - 10, 100)] {
        let end = content.len().min(offset + len);
        assert!(part(offset, len).await == content[offset..end], "{len} bytes from {offset}");
    }
    for offset in [content.len(), usize::MAX] {
        assert_eq!(part(offset, 10).await, [0; 0]);
    }
}

fn sha256(content: &[u8]) -> String {
    use sha2::Digest;
    hex::encode(sha2::Sha256::digest(content))
}
