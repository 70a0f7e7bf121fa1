//! Erasing an item, a source or a file.

use std::time::Duration;

use serde_json::json;
use sqlx::{AnyConnection, AssertSqlSafe, Connection as _, Row as _};
use symphony_model::{
    alert::{Event, Rule, Rules, Watch},
    change::ChangeQuery,
    erasure::{ErasureCounts, Target},
    feed::FeedSettings,
    item::{Item, weight::Weight},
    records::{Incoming, MailOutcome, MailText, NewFile, Outcome, Token},
};
use symphony_store::{Bundle, MessageBatch, NewLetter, Store};
use symphony_tests::database::Database;

use super::{
    alerts::rule, assert_fenced, dead_letters::letter, files::file, guard::is_sqlite, leader, message, open_as_leader,
    promises, promote,
};

promises! {
    quick: [
        no_table_has_the_text_of_an_erased_item_and_its_neighbour_is_whole,
        no_table_has_the_text_of_an_erased_source,
        a_repeated_message_stays_out_and_a_new_one_is_stored,
        an_item_can_be_sent_again_if_the_erasure_allows_it,
        an_erased_file_is_not_stored_again_and_a_new_version_is,
        the_next_leader_finishes_an_erasure_and_nothing_enters_meanwhile,
        a_cursor_at_an_erased_change_stays_valid,
    ],
    timed: [
        a_long_history_is_erased_in_several_transactions,
    ],
}

/// Occurs in every text of the customer.
const SECRET: &str = "quixotry";

const REPORT: &str = "/quixotry-ltd-20260301T000000Z-5f3a9c01.csv";

fn reading(id: &str, site: &str, at_ms: i64, kwh: i64) -> Incoming {
    let fields = [("kwh".to_owned(), json!(kwh)), ("customer".to_owned(), json!(format!("owner of {id}")))].into();
    let item =
        Item { id: id.into(), site: site.into(), url: String::new(), title: id.into(), fields, scraped_at_ms: at_ms };
    message(&format!("{id}-{at_ms}"), item)
}

/// Stores readings of two meters with a late one, alerts that wait, a sent and an unsent mail, a watch and dead letters.
async fn fill(database: &Database, token: &Token, meters: [(&str, &str); 2]) {
    let rules = Rules::from_iter([Rule { changed: vec!["kwh".into()], ..rule("all", &[Event::New]) }]);
    let word = |_: &_, bundle| {
        let Bundle::Mail(changes) = bundle else { unreachable!() };
        (MailText { subject: "Meters".into(), body: format!("{changes:?}") }, Default::default())
    };
    for (id, site) in meters {
        for (at_ms, has_mail) in [(1_000, true), (3_000, true), (2_000, false), (4_000, false)] {
            Store::store_items(database, token, &[reading(id, site, at_ms, at_ms)], &rules).await.unwrap();
            if has_mail {
                database.bundle_alerts(token, &database.due_recipients().await.unwrap(), word).await.unwrap();
            }
            if at_ms == 1_000 {
                let claimed = database.claim_mails(token, 100, Duration::from_secs(600)).await.unwrap();
                database.settle_mail(claimed.last().unwrap(), &MailOutcome::Sent).await.unwrap();
            }
        }
        let watch = Watch { item_id: id.into(), recipient: String::new(), price_below: None, back_in_stock: true };
        database.set_watch(token, &watch).await.unwrap();
        let body = json!({"id": id, "site": site, "fields": 5}).to_string();
        database
            .keep_letters(&[NewLetter { body: body.as_bytes(), ..letter(&format!("bad-{id}"), None) }])
            .await
            .unwrap();
        // The next meter's alerts must not share a mail with those of this one.
        database.bundle_alerts(token, &database.due_recipients().await.unwrap(), word).await.unwrap();
    }
    let (id, site) = meters[0];
    Store::store_items(database, token, &[reading(id, site, 5_000, 5)], &rules).await.unwrap();
}

pub(super) async fn erase(database: &Store, token: &Token, target: Target, allows_resend: bool) -> ErasureCounts {
    let job = database.plan_erasure(target, allows_resend).await.unwrap();
    let counts = database.count_erasure(&job, &is_list).await.unwrap().unwrap();
    database.begin_erasure(token, &job).await.unwrap();
    database.carry_out_erasure(token, &job, &is_list).await.unwrap();
    assert_eq!(database.count_erasure(&job, &is_list).await.unwrap(), None);
    assert!(database.erasures().await.unwrap().is_empty());
    counts
}

fn is_list(path: &str) -> bool {
    path.starts_with("/lists/")
}

/// Returns the tables in which any column of any row has a text.
pub(super) async fn tables_with(url: &str, text: &str) -> Vec<String> {
    let mut session = AnyConnection::connect(url).await.unwrap();
    let columns = if is_sqlite(url) {
        "SELECT tables.name, columns.name FROM sqlite_schema AS tables, pragma_table_info(tables.name) AS columns \
         WHERE tables.type = 'table' AND tables.sql NOT LIKE '%VIRTUAL%'"
    } else {
        "SELECT table_name::TEXT, column_name::TEXT FROM information_schema.columns WHERE table_schema = 'public'"
    };
    let mut found = Vec::new();
    for row in sqlx::query(columns).fetch_all(&mut session).await.unwrap() {
        let (table, column): (String, String) = (row.get(0), row.get(1));
        let has_text = if is_sqlite(url) {
            format!("instr(CAST(\"{column}\" AS BLOB), CAST('{text}' AS BLOB)) > 0")
        } else {
            format!("\"{column}\"::text ~ '{text}|{}'", hex::encode(text))
        };
        let select = AssertSqlSafe(format!("SELECT 1 FROM \"{table}\" WHERE {has_text} LIMIT 1"));
        found.extend(sqlx::query(select).fetch_optional(&mut session).await.unwrap().map(|_| table));
    }
    found.dedup();
    found
}

async fn history_len(database: &Store, id: &str) -> usize {
    database.history(&ChangeQuery { item: Some(id.into()), ..ChangeQuery::default() }).await.unwrap().rows.len()
}

async fn no_table_has_the_text_of_an_erased_item_and_its_neighbour_is_whole(url: String) {
    let (database, token) = open_as_leader(&url).await;
    fill(&database, &token, [(SECRET, "meters"), ("neighbour", "meters")]).await;
    let before = tables_with(&url, SECRET).await;
    for table in
        ["items", "changes_packed", "late_changes", "inbox", "alerts", "mails", "told_news", "watches", "dead_letters"]
    {
        assert!(before.iter().any(|name| name == table), "{table} is not among {before:?}");
    }
    let of_neighbour = tables_with(&url, "neighbour").await;

    let counts = erase(&database, &token, Target::Item(SECRET.into()), false).await;
    assert_eq!((counts.items, counts.changes, counts.dead_letters), (1, 5, 1));
    assert_eq!(tables_with(&url, SECRET).await, [""; 0]);
    assert_eq!(tables_with(&url, "xot").await, [""; 0]);
    assert_eq!(tables_with(&url, "neighbour").await, of_neighbour);
    assert_eq!(history_len(&database, "neighbour").await, 4);
}

async fn no_table_has_the_text_of_an_erased_source(url: String) {
    let (database, token) = open_as_leader(&url).await;
    fill(&database, &token, [("quixotry-1", "Quixotry Ltd"), ("neighbour", "meters")]).await;
    let files =
        [file("/lists/quixotry.csv", b"id\nquixotry-2"), file(REPORT, b"quixotry-1"), file("/other.csv", b"neighbour")];
    for file in &files {
        database.store_file(&token, file).await.unwrap();
    }
    let feed = FeedSettings { name: "Quixotry Ltd".into(), ..FeedSettings::default() };
    let fetched = database.fetched_files(0).await.unwrap();
    database.add_received_list(&token, &feed, fetched.iter().find(|file| is_list(&file.path)).unwrap()).await.unwrap();
    let list = database.next_received_list().await.unwrap().unwrap().list;
    super::guard::as_leader(&url, &token, &format!("UPDATE price_lists SET state = 'held' WHERE id = {}", list.id))
        .await;

    let counts = erase(&database, &token, Target::Site(feed.name), false).await;
    assert_eq!((counts.items, counts.files, counts.dead_letters), (1, 2, 1));
    assert_eq!(tables_with(&url, "uixotry").await, [""; 0]);
    assert_eq!(database.counts().await.unwrap().files, 1);

    // A report that no manager had fetched yet.
    let unfetched = REPORT.replace("0301", "0302");
    let future = REPORT.replace("2026", "2999");
    for (path, is_erased) in [(unfetched, true), (future, false)] {
        assert_eq!(database.has_file(&path, 1, 1).await.unwrap(), is_erased, "{path}");
    }
}

async fn store_undated(database: &Store, token: &Token, incoming: Incoming) -> Outcome {
    let mut batch = MessageBatch::default();
    batch.push_without_time(incoming, &Default::default(), Weight::default()).unwrap();
    database.store_batch(token, batch, &Rules::default()).await.unwrap()[0].outcome
}

async fn a_repeated_message_stays_out_and_a_new_one_is_stored(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let ahead = reading("m", "meters", database.now_ms().await.unwrap() + 3_600_000, 3);
    database.store_items(&token, &[reading("m", "meters", 1_000, 1), ahead.clone()]).await.unwrap();
    assert_eq!(store_undated(&database, &token, reading("m", "meters", 0, 2)).await, Outcome::Stored);
    erase(&database, &token, Target::Item("m".into()), false).await;

    let old = [reading("m", "meters", 1_000, 1), reading("m", "meters", 2_000, 1), ahead];
    assert_eq!(database.store_items(&token, &old).await.unwrap(), [Outcome::Duplicate; 3]);
    assert_eq!(store_undated(&database, &token, reading("m", "meters", 0, 2)).await, Outcome::Duplicate);
    let body = br#"{"id": "m", "scraped_at_ms": 1000}"#;
    database.keep_letters(&[NewLetter { body, ..letter("bad", None) }]).await.unwrap();
    assert_eq!((database.item("m").await.unwrap().is_none(), database.count_letters().await.unwrap().0), (true, 0));

    assert_eq!(database.store_items(&token, &[reading("other", "meters", 1_000, 1)]).await.unwrap(), [Outcome::Stored]);
    assert_eq!(store_undated(&database, &token, reading("m", "meters", 7, 9)).await, Outcome::Stored);
    assert_eq!(history_len(&database, "m").await, 1);
}

async fn an_item_can_be_sent_again_if_the_erasure_allows_it(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let readings =
        [reading("m", "meters", 1_000, 1), reading("m", "meters", 2_000, 99_999), reading("m", "meters", 3_000, 3)];
    database.store_items(&token, &readings).await.unwrap();
    erase(&database, &token, Target::Item("m".into()), false).await;

    assert_eq!(erase(&database, &token, Target::Item("m".into()), true).await, ErasureCounts::default());
    let [first, _, last] = readings;
    assert_eq!(database.store_items(&token, &[first, last]).await.unwrap(), [Outcome::Stored; 2]);
    assert_eq!(history_len(&database, "m").await, 2);
}

async fn an_erased_file_is_not_stored_again_and_a_new_version_is(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let invoice = file("/quixotry.pdf", b"to quixotry");
    let mail = MailText { subject: "A file".into(), body: invoice.path.clone() };
    Store::store_file(&database, &token, &invoice, Some(mail)).await.unwrap();
    assert_eq!(erase(&database, &token, Target::File(invoice.sha256.clone()), false).await.files, 1);

    let touched = NewFile { modified_at_ms: 2_000, ..invoice.clone() };
    assert!(database.has_file(&invoice.path, 11, invoice.modified_at_ms).await.unwrap());
    assert_eq!(database.store_file(&token, &touched).await.unwrap(), Outcome::Duplicate);
    assert!(database.has_file(&invoice.path, 11, 2_000).await.unwrap());
    assert_eq!(tables_with(&url, SECRET).await, [""; 0]);

    assert_eq!(database.store_file(&token, &file(&invoice.path, b"to another")).await.unwrap(), Outcome::Stored);
    erase(&database, &token, Target::File(invoice.path.clone()), true).await;
    assert!(database.has_file(&invoice.path, 11, invoice.modified_at_ms).await.unwrap());
    let uploaded_again = NewFile { modified_at_ms: 3_000, ..invoice };
    assert_eq!(database.store_file(&token, &uploaded_again).await.unwrap(), Outcome::Stored);
}

async fn the_next_leader_finishes_an_erasure_and_nothing_enters_meanwhile(url: String) {
    let (database, old) = open_as_leader(&url).await;
    fill(&database, &old, [("quixotry-1", SECRET), ("neighbour", "meters")]).await;
    let job = database.plan_erasure(Target::Site(SECRET.into()), false).await.unwrap();
    database.begin_erasure(&old, &job).await.unwrap();

    let next = leader(old.term + 1, 2);
    promote(&database, &next).await;
    assert_fenced(database.carry_out_erasure(&old, &job, &is_list).await, Some(&next));
    assert_eq!(store_undated(&database, &next.token, reading("quixotry-2", SECRET, 0, 1)).await, Outcome::Duplicate);

    let [job] = &database.erasures().await.unwrap()[..] else { panic!("the job is lost") };
    database.carry_out_erasure(&next.token, job, &is_list).await.unwrap();
    assert_eq!(tables_with(&url, SECRET).await, [""; 0]);
}

async fn a_cursor_at_an_erased_change_stays_valid(url: String) {
    let (database, token) = open_as_leader(&url).await;
    database.store_items(&token, &[reading("a", "meters", 1, 1), reading("b", "meters", 1, 1)]).await.unwrap();
    let (_, cursor) = database.marked_change_feed(&ChangeQuery::default()).await.unwrap().unwrap();
    erase(&database, &token, Target::Item("b".into()), false).await;
    assert!(database.check_for_rollback().await.unwrap().is_none());

    database.store_items(&token, &[reading("c", "meters", 1, 1)]).await.unwrap();
    let query = ChangeQuery { cursor: Some(cursor), ..ChangeQuery::default() };
    let (feed, _) = database.marked_change_feed(&query).await.unwrap().expect("the cursor is refused");
    assert_eq!(feed.rows.iter().map(|change| &change.item_id).collect::<Vec<_>>(), ["c"]);
}

async fn a_long_history_is_erased_in_several_transactions(url: String) {
    let (database, token) = open_as_leader(&url).await;
    let readings: Vec<_> =
        (0..5_000).map(|n| reading(&format!("quixotry-{}", n % 2 * (n % 300)), SECRET, n + 1, n)).collect();
    for batch in readings.chunks(500) {
        database.store_items(&token, batch).await.unwrap();
    }
    assert_eq!(erase(&database, &token, Target::Site(SECRET.into()), false).await.changes, 5_000);
    assert_eq!(tables_with(&url, "xot").await, [""; 0]);
}
