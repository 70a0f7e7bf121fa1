//! Price lists on three web nodes: they take effect completely or not at all.

use libtest_mimic::Trial;
use reqwest::StatusCode;
use serde_json::json;
use sqlx::{AnyConnection, AssertSqlSafe, Connection as _};
use symphony_model::lists::ReceivedList;
use symphony_model::{
    change::{ChangeKind, ChangeQuery},
    feed::ListState,
    listing::ItemSelection,
    records::{Expired, FileState},
};
use symphony_test_support::{until, until_count};
use symphony_tests::{
    cluster::{Cluster, TOKEN},
    database::Database,
    feeds::{settled, upload},
    runtime::block_on,
    servers::{
        postgres::{self, Postgres},
        trial,
    },
    symphony::Visitor,
};

use crate::PROGRAM;

/// Rows of a list that takes many transactions.
const LONG: usize = 6_000;

const FEEDS: &str =
    "[[feeds]]\nname = 'full'\npath = 'full*'\n[[feeds]]\nname = 'news'\npath = 'news*'\nchanges_only = true\n";

pub(crate) fn trials() -> Vec<Trial> {
    let with = |name: &str, test: fn(&str)| {
        let on_sqlite = move || {
            let folder = tempfile::tempdir().unwrap();
            test(&format!("sqlite:{}/data.db", folder.path().display()));
        };
        let on_postgres = move || {
            let server = Postgres::start();
            test(&server.create_database());
        };
        [
            trial(&format!("feeds::{name}, on SQLite"), &[], on_sqlite),
            trial(&format!("feeds::{name}, on PostgreSQL"), postgres::PROGRAMS, on_postgres),
        ]
    };
    let failover = with("the_next_leader_completes_a_list", the_next_leader_completes_a_list);
    failover
        .into_iter()
        .chain(with("only_a_list_that_is_in_order_changes_items", only_a_list_in_order_changes_items))
        .chain(with("a_list_that_means_something_else_waits", a_list_that_means_something_else_waits))
        .chain(with("a_feed_of_a_release_keeps_its_key", a_feed_of_a_release_keeps_its_key))
        .chain(with("a_feed_of_a_release_keeps_its_encoding", a_feed_of_a_release_keeps_its_encoding))
        .chain(with("late_changes_apply_unless_newer_ones_have_replaced_them", late_changes_apply))
        .chain(with("a_feed_of_changes_returns_whole", a_feed_of_changes_returns_whole))
        .chain(with("a_sale_ends_without_a_new_list", a_sale_ends_without_a_new_list))
        .chain(with("side_columns_change_no_item", side_columns_change_no_item))
        .chain(with("leftovers_leave_as_corrections", leftovers_leave_as_corrections))
        .chain(with("a_row_with_the_id_of_another_site_is_a_bad_row", a_row_with_the_id_of_another_site_is_a_bad_row))
        .collect()
}

fn rows(numbers: impl Iterator<Item = usize>) -> String {
    numbers
        .fold("sku;name;price\n".to_owned(), |list, number| list + &format!("{number};Lamp {number};{number},50 €\n"))
}

async fn read(database: &Database, path: &str, modified_at_ms: i64, content: String) -> ReceivedList {
    let sha256 = upload(database, path, modified_at_ms, content).await;
    until("the end of a list", async || {
        settled(database, &sha256).await.filter(|it| it.modified_at_ms == modified_at_ms)
    })
    .await
}

/// Notes that the transfer of a file has failed, so that the next files pass it.
async fn keep_place(database: &Database, path: &str, modified_at_ms: i64, content: &str) {
    let file = FileState { path: path.into(), size: content.len() as u64, modified_at_ms };
    until("a leader that keeps the place", async || {
        database.keep_place(&database.leader().await.ok()??.token, &file).await.ok()
    })
    .await;
}

/// Returns the number of all changes.
async fn changes(database: &Database) -> usize {
    let now = ChangeQuery { cursor: Some("now".into()), ..ChangeQuery::default() };
    database.marked_change_feed(&now).await.unwrap().unwrap().0.next.parse().unwrap()
}

fn the_next_leader_completes_a_list(url: &str) {
    let cluster = Cluster::of_web_nodes(PROGRAM, 3, url, FEEDS);
    let mut nodes = [1, 2, 3].map(|id| cluster.start_node(id));
    block_on(async {
        let database = until("the database", async || Database::open(url).await.ok()).await;
        let (hold_back, release) = second_half_of_the_changes(url);
        execute(url, &hold_back).await;
        let sha256 = upload(&database, "/full.csv", 1, rows(1..=LONG)).await;
        until("the first step", async || (changes(&database).await > 0).then_some(())).await;
        let leader = database.leader().await.unwrap().unwrap().token.holder;
        nodes[usize::from(leader) - 1].kill();
        assert!(changes(&database).await < LONG, "the list was stored before its leader could be killed");

        execute(url, release).await;
        until_count("the changes", LONG, || changes(&database)).await;
        let list = until("the end", async || settled(&database, &sha256).await).await;
        assert_eq!((list.state, list.effect.new, changes(&database).await), (ListState::Stored, LONG as u64, LONG));
        read(&database, "/full.csv", 2, rows(1..=LONG).replace(";77,50", ";70,00")).await;
        assert_eq!(changes(&database).await, LONG + 1, "one row has changed");
    });
}

/// Returns a statement that makes the database refuse the second half of the long list, and one that ends this.
fn second_half_of_the_changes(url: &str) -> (String, &'static str) {
    let half = LONG / 2;
    if url.starts_with("sqlite:") {
        let refuse = "BEGIN SELECT RAISE(ABORT, 'held back'); END";
        (
            format!("CREATE TRIGGER held BEFORE INSERT ON changes_packed WHEN NEW.id > {half} {refuse}"),
            "DROP TRIGGER held",
        )
    } else {
        (
            format!("ALTER TABLE changes_packed ADD CONSTRAINT held CHECK (id <= {half})"),
            "ALTER TABLE changes_packed DROP CONSTRAINT held",
        )
    }
}

/// Runs a statement as soon as the nodes leave it the lock.
async fn execute(url: &str, statement: &str) {
    until(statement, async || {
        let mut session = AnyConnection::connect(url).await.unwrap();
        let result = sqlx::raw_sql(AssertSqlSafe(statement)).execute(&mut session).await;
        result.inspect_err(|error| assert!(error.to_string().contains("lock"), "{error}")).is_ok()
    })
    .await;
}

/// Runs statements with the leader's token.
async fn change_by_hand(url: &str, statements: &str) {
    let (begin, end) = if url.starts_with("sqlite:") {
        (
            "BEGIN IMMEDIATE; INSERT INTO token (term, holder) SELECT term, holder FROM fence",
            "DELETE FROM token; COMMIT",
        )
    } else {
        ("BEGIN; SELECT set_config('symphony.token', term || ':' || holder, true) FROM fence", "COMMIT")
    };
    execute(url, &format!("{begin}; {statements}; {end}")).await;
}

fn a_feed_of_a_release_keeps_its_encoding(url: &str) {
    with_node(url, async |database| {
        read(database, "/news.csv", 1, "name;price\nGröße grün;2,50 €\n".to_owned()).await;
        read(database, "/news.csv", 2, "name;price\nCup;3,50 EUR\n".to_owned()).await;
        // Release 0.2.7 has read the first list as MS-DOS, and the second, which has only ASCII, as UTF-8.
        let as_released = "
            UPDATE price_lists SET report = replace(report, 'UTF-8', 'cp850') WHERE modified_at_ms = 1;
            UPDATE price_lists SET report = replace(report, 'kept_encoding', 'unused');
            UPDATE last_lists SET list = replace(list, 'kept_encoding', 'unused')";
        change_by_hand(url, as_released).await;

        for at_ms in [3, 4] {
            let content = [&b"name;price\nGr\x94\xe1e gr\x81n;"[..], format!("{at_ms},00 EUR\n").as_bytes()].concat();
            let sha256 = upload(database, "/news.csv", at_ms, content).await;
            let list = until("the list", async || settled(database, &sha256).await).await;
            assert_eq!((list.state, list.effect.new, list.effect.changed), (ListState::Stored, 0, 1));
        }
    });
}

fn a_row_with_the_id_of_another_site_is_a_bad_row(url: &str) {
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, url, FEEDS);
    let _node = cluster.start_node(1);
    block_on(async {
        let database = until("the database", async || Database::open(url).await.ok()).await;
        assert_eq!(read(&database, "/news.csv", 1, rows(1..=3)).await.report.bad_rows, 0);
        change_by_hand(url, "UPDATE items SET site = 'rooms' WHERE title = 'Lamp 2'").await;

        let list = read(&database, "/news.csv", 2, rows(1..=4)).await;
        assert_eq!((list.state, list.effect.new, list.report.bad_rows), (ListState::Stored, 1, 1));
        assert!(list.report.problems[0].text.contains("site \"rooms\""), "{:?}", list.report.problems);
        let rooms = ItemSelection { site: Some("rooms".into()), ..ItemSelection::default() };
        assert_eq!(database.items(&rooms).await.unwrap().rows.len(), 1);
    });
}

fn a_feed_of_changes_returns_whole(url: &str) {
    const ITEMS: usize = 600;
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, url, "");
    let _node = cluster.start_node(1);
    block_on(async {
        let database = until("the database", async || Database::open(url).await.ok()).await;
        let owner = Visitor::bearing(TOKEN);
        let feed = format!("{}/v1/feeds/news", cluster.urls()[&1]);
        let settings = json!({"path": "news*", "changes_only": true});
        let add = async || owner.client().put(&feed).json(&settings).send().await.ok()?.error_for_status().ok();
        let offers = async |expected| {
            let mut count = 0;
            database.visit_present_ids("news", |_| count += 1).await.unwrap();
            (count == expected).then_some(())
        };
        until("the feed", &add).await;
        read(&database, "/news.csv", 1, rows(1..=ITEMS)).await;
        read(&database, "/news.csv", 2, rows(1..=1).replace("1,50", "1,40")).await;

        // The second time, retention has deleted the lists.
        for files in [0, i64::MAX] {
            owner.client().delete(&feed).send().await.unwrap().error_for_status().unwrap();
            until("the retirement", async || offers(0).await).await;
            let expired = Expired { files, messages: 0, mails: 0, ledger: 0, dead_mails: 0 };
            database.delete_expired(&database.leader().await.unwrap().unwrap().token, &expired).await.unwrap();
            until("the feed", &add).await;
            until("all items", async || offers(ITEMS).await).await;
        }
        assert_eq!(changes(&database).await, 5 * ITEMS + 1, "no old price has come back");
    });
}

fn only_a_list_in_order_changes_items(url: &str) {
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, url, FEEDS);
    let mut node = cluster.start_node(1);
    block_on(async {
        let database = until("the database", async || Database::open(url).await.ok()).await;
        let (visitor, base) = (Visitor::new(), cluster.urls()[&1].clone());
        let page = async |path: &str| visitor.get(&format!("{base}{path}")).await.text().await.unwrap();
        let outcome = async |at_ms, content: String| {
            let before = changes(&database).await;
            let list = read(&database, &format!("/full-{at_ms}.csv"), at_ms, content).await;
            (list.state, changes(&database).await - before, list)
        };
        keep_place(&database, "/full-9.csv", 9, &rows(1..=11)).await;
        assert!(matches!(outcome(10, rows(1..=10)).await, (ListState::Stored, 10, _)));
        assert!(matches!(outcome(9, rows(1..=11)).await, (ListState::Outdated, 0, _)));
        assert!(matches!(outcome(11, "%PDF-1.7\n".into()).await, (ListState::Refused, 0, _)));

        let times = database.uploaded_list_times().await.unwrap();
        assert_eq!(Vec::from_iter(times), [("full".to_owned(), 10)]);

        // Item 10 is gone, and item 3 stays as it is.
        let (_, count, list) = outcome(12, rows(1..=9).replace("3,50", "soon")).await;
        assert_eq!((list.state, count, list.effect.gone), (ListState::Stored, 1, 1));
        assert!(page(&format!("/app/files/{}/rows", list.sha256)).await.contains("Row 4, column C"));

        let (_, count, held) = outcome(13, rows(1..=4)).await;
        assert_eq!((held.state, count, database.held_or_refused_lists().await.unwrap().len()), (ListState::Held, 0, 1));
        let problems = page("/app/problems").await;
        for text in ["lacks 5 of", "also note: the goods at its end are gone"] {
            assert!(problems.contains(text), "{text}: {problems}");
        }
        assert!(page(&format!("/app/files/{}/rows", held.sha256)).await.contains("Missing: "));
        let accept = |csrf: &str| {
            let post = visitor.client().post(format!("{base}/app/problems/lists"));
            post.header("content-type", "application/x-www-form-urlencoded")
                .body(format!("csrf={csrf}&accept={}", held.id))
        };
        let (cookie, csrf) = log_in(&visitor, &base, TOKEN).await;
        assert_eq!(accept("").header("cookie", &cookie).send().await.unwrap().status(), StatusCode::FORBIDDEN);
        assert_eq!(accept(&csrf).header("cookie", cookie).send().await.unwrap().status(), StatusCode::SEE_OTHER);
        let accepted = until("the accepted list", async || settled(&database, &held.sha256).await).await;
        assert_eq!((accepted.state, accepted.effect.gone), (ListState::Stored, 5));
        // The content is known, but the file is new.
        assert!(matches!(outcome(14, rows(1..=10)).await, (ListState::Stored, 6, _)));

        read(&database, "/news.csv", 1, rows(1..=5)).await;
        let news = read(&database, "/news.csv", 2, "sku;price\n2;1 €\n".into()).await;
        assert_eq!((news.state, news.effect.changed, news.effect.gone), (ListState::Stored, 1, 0));
        let latest = database.latest_changes(&ChangeQuery::default()).await.unwrap().rows.remove(0);
        let fields: Vec<_> = latest.values.fields.keys().collect();
        assert_eq!(
            (latest.kind, &*latest.values.title, json!(fields)),
            (ChangeKind::Changed, "Lamp 2", json!(["price"]))
        );

        // Other settings make the leader read a refused list again.
        let unclear = read(&database, "/full-15.csv", 15, rows(1..=10).replace(",50 ", ",500 ")).await;
        assert_eq!(unclear.state, ListState::Refused);
        node.stop();
        let file = cluster.folder().join("symphony.toml");
        let settings =
            std::fs::read_to_string(&file).unwrap().replace("path = 'full*'", "path = 'full*'\ndecimal = ','");
        std::fs::write(file, settings).unwrap();
        node = cluster.start_node(1);
        let again = async || settled(&database, &unclear.sha256).await.filter(|list| list.state == ListState::Stored);
        assert_eq!(until("the second reading", again).await.report.items, 10);

        let token = database.leader().await.unwrap().unwrap().token;
        let mails = database.claim_mails(&token, 99, std::time::Duration::from_secs(1)).await.unwrap();
        let about_lists = mails.iter().filter(|row| row.mail.key.starts_with("list-")).map(|row| &row.mail.subject);
        let expected = [
            "full-9.csv is older than the stored list (full)",
            "full-11.csv cannot be read (full)",
            "full-12.csv has 1 row that cannot be read (full)",
            "full-13.csv lacks most items, and waits for you (full)",
            "full-15.csv cannot be read (full)",
        ];
        assert_eq!(about_lists.collect::<Vec<_>>(), expected);
    });
}

/// Runs a test against one web node.
fn with_node(url: &str, test: impl AsyncFnOnce(&Database)) {
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, url, FEEDS);
    let _node = cluster.start_node(1);
    block_on(async { test(&until("the database", async || Database::open(url).await.ok()).await).await });
}

/// Returns title, price and stock of each item that is not gone, sorted.
async fn offers(database: &Database) -> Vec<String> {
    let rows = (**database).items(&ItemSelection::default(), None, None).await.unwrap().rows;
    let rows = rows.into_iter().map(|row| json!(row)).filter(|row| row["gone_at_ms"].is_null());
    let mut offers: Vec<_> = rows
        .map(|row| format!("{} {} {}", row["title"], row["fields"]["price"]["amount"], row["fields"]["stock"]))
        .map(|offer| offer.replace('"', "").replace(" null", ""))
        .collect();
    offers.sort();
    offers
}

async fn accept(database: &Database, held: &ReceivedList) -> ReceivedList {
    assert!(database.decide_received_list(held.id, ListState::Accepted).await.unwrap());
    until("the accepted list", async || settled(database, &held.sha256).await).await
}

fn a_list_that_means_something_else_waits(url: &str) {
    with_node(url, async |database| {
        let first = "SKU;Name;List price\nP1;Pump;200,00 €\nP2;Pipe;40,00 €\n";
        read(database, "/full.csv", 1, first.into()).await;
        let others = [
            "SKU;Name;List price;Net price\nP1;Pump;200,00 €;150,00 €\nP2;Pipe;40,00 €;30,00 €\n",
            "SKU;Name;List price\nP1;Pump;20000,00 €\nP2;Pipe;4000,00 €\n",
            "SKU;Name;List price\nP1;Pump;\nP2;Pipe;\n",
            "SKU;Name;List price\nP1;Pump;210.00 €\nP2;Pipe;42.00 €\n",
        ];
        let mut held = Vec::new();
        for (at_ms, other) in (2..).zip(others) {
            let list = read(database, "/full.csv", at_ms, other.into()).await;
            assert_eq!((list.state, list.doubts.len()), (ListState::Held, 1), "{other}: {list:?}");
            held.push(list);
        }
        assert_eq!(offers(database).await, ["Pipe 40.00", "Pump 200.00"]);
        let token = database.leader().await.unwrap().unwrap().token;
        let mails = database.claim_mails(&token, 99, std::time::Duration::from_secs(1)).await.unwrap();
        // The third list is held for the same cause as the second: most prices jump or vanish.
        assert_eq!(mails.iter().filter(|row| row.mail.key.contains("-held-")).count(), 3);

        assert!(database.decide_received_list(held[3].id, ListState::Dismissed).await.unwrap());
        assert_eq!(accept(database, &held[0]).await.state, ListState::Stored);
        // The feed remembers the accepted columns. A row without its key keeps the item of its name.
        let next = others[0].replace("150,00", "140,00").replace("P2", "");
        assert_eq!(read(database, "/full.csv", 9, next).await.state, ListState::Stored);
        assert_eq!(offers(database).await, ["Pipe 30.00", "Pump 140.00"]);
        assert_eq!(database.held_or_refused_lists().await.unwrap().len(), 0);
    });
}

async fn write_as_leader(database: &Database, url: &str, statements: &str) {
    let token = database.leader().await.unwrap().unwrap().token;
    let (begin, end) = if url.starts_with("sqlite:") {
        let carry = format!("BEGIN IMMEDIATE; INSERT INTO token (term, holder) VALUES ({}, 1)", token.term);
        (carry, "DELETE FROM token; COMMIT")
    } else {
        (format!("BEGIN; SELECT set_config('symphony.token', '{}:1', true)", token.term), "COMMIT")
    };
    let mut session = AnyConnection::connect(url).await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(format!("{begin}; {statements}; {end}"))).execute(&mut session).await.unwrap();
}

fn a_sale_ends_without_a_new_list(url: &str) {
    let cluster = Cluster::of_web_nodes(PROGRAM, 1, url, FEEDS);
    let node = cluster.start_node(1);
    block_on(async {
        let database = until("the database", async || Database::open(url).await.ok()).await;
        let content = "Name;Price EUR;Sale price;Sale ends\nPump;200;150;2999-01-01\nPipe;40;30;2020-01-01\n";
        let list = read(&database, "/full.csv", 1, content.into()).await;
        assert_eq!(offers(&database).await, ["Pipe 40.00", "Pump 150.00"]);

        let token = database.leader().await.unwrap().unwrap().token;
        let expired = Expired { files: i64::MAX, messages: 0, mails: 0, ledger: 0, dead_mails: 0 };
        let deleted = database.delete_expired(&token, &expired).await.unwrap();
        assert_eq!(deleted.files, 0, "retention keeps a file that has a date ahead");

        // Move the end of the sale into the past, in the file and in its stored report. The clock stays as it is.
        let ended = upload(&database, "/other.csv", 1, content.replace("2999", "2020")).await;
        let until_ms = list.valid_until_ms().unwrap();
        let age = format!(
            "UPDATE price_lists SET sha256 = '{ended}', report = replace(report, '{until_ms}', '1'); \
             DELETE FROM file_ledger WHERE sha256 <> '{ended}'"
        );
        write_as_leader(&database, url, &age).await;
        drop(node);
        let _node = cluster.start_node(1);
        until("the usual price", async || (offers(&database).await == ["Pipe 40.00", "Pump 200.00"]).then_some(()))
            .await;
    });
}

fn a_feed_of_a_release_keeps_its_key(url: &str) {
    with_node(url, async |database| {
        read(database, "/full.csv", 1, "Name;List price\nPump;200,00 €\nPipe;40,00 €\n".into()).await;
        // A release has stored neither the reading nor the last list.
        let forget = "DELETE FROM last_lists; UPDATE price_lists SET report = replace(report, '\"reading\"', '\"x\"')";
        write_as_leader(database, url, forget).await;

        let net = "Name;List price;Net price\nPump;200,00 €;150,00 €\nPipe;40,00 €;30,00 €\n";
        assert_eq!(read(database, "/full.csv", 2, net.into()).await.state, ListState::Held);
        let numbered = "SKU;Name;List price\nP1;Pump;190,00 €\nP2;Pipe;40,00 €\n";
        let list = read(database, "/full.csv", 3, numbered.into()).await;
        assert_eq!((list.state, list.effect.new, list.effect.gone), (ListState::Stored, 0, 0), "{list:?}");
        assert_eq!(offers(database).await, ["Pipe 40.00", "Pump 190.00"]);
    });
}

fn side_columns_change_no_item(url: &str) {
    with_node(url, async |database| {
        let list = |day: u8, ean: &str| {
            let rows = format!("A;Axe;{ean};10,00 €;@\nB;Bar;;11,00 €;@\nC;Cap;;12,00 €;@\n");
            "SKU;Name;EAN;Price;Exported\n".to_owned() + &rows.replace('@', &format!("2020-05-0{day} 06:00"))
        };
        read(database, "/full.csv", 1, list(1, "4006381333931")).await;
        read(database, "/full.csv", 2, list(2, "4,00638E+12")).await;
        assert_eq!(changes(database).await, 3);

        read(database, "/full.csv", 3, list(3, "4,00638E+12").replace("10,00", "9,00")).await;
        let latest = database.latest_changes(&ChangeQuery::default()).await.unwrap().rows.remove(0);
        assert!(changes(database).await == 4 && latest.values.fields.keys().eq(["exported", "price"]), "{latest:?}");
    });
}

fn leftovers_leave_as_corrections(url: &str) {
    with_node(url, async |database| {
        let with_keyless_row = |first| rows(first..=30) + ";Wrapping;2,00 €\n";
        let first = read(database, "/full.csv", 1, rows(1..=30)).await;
        // Release 0.2.2 has stored a list without the first 20 items, and kept them.
        let second = upload(database, "/other.csv", 2, with_keyless_row(21)).await;
        let mut last = database.last_list(&first.settings.name).await.unwrap().unwrap();
        last.sha256 = Some(second);
        last.bad_rows = 1;
        last.reader = Some(1);
        last.reading.outline = None;
        let token = database.leader().await.unwrap().unwrap().token;
        database.keep_last_list(&token, "full", &last).await.unwrap();

        let list = read(database, "/full.csv", 3, with_keyless_row(22)).await;
        assert_eq!((list.state, list.effect.gone, list.report.differences.len()), (ListState::Stored, 21, 1));
        let changes = database.latest_changes(&ChangeQuery::default()).await.unwrap().rows;
        let news = changes.iter().filter(|change| change.kind == ChangeKind::Gone && !change.values.correction);
        assert!(news.map(|change| &change.values.title).eq(["Lamp 21"]));
    });
}

fn late_changes_apply(url: &str) {
    with_node(url, async |database| {
        let all = "SKU;Name;Price;Stock\nA;Axe;10,00 €;5\nB;Bar;10,00 €;5\nC;Cap;10,00 €;5\nD;Die;10,00 €;5\n";
        read(database, "/news-1.csv", 1, all.into()).await;
        let late = "SKU;Price;Stock\nA;11,00 €;7\nB;11,00 €;7\nC;11,00 €;7\n";
        keep_place(database, "/news-2.csv", 2, late).await;
        let held = read(database, "/news-3.csv", 3, "SKU;Price\nA;1,00 €\nD;1,00 €\n".into()).await;
        read(database, "/news-4.csv", 4, "SKU;Price\nA;12,00 €\n".into()).await;
        read(database, "/news-5.csv", 5, "SKU;Stock\nB;9\n".into()).await;
        assert_eq!(read(database, "/news-2.csv", 2, late.into()).await.state, ListState::Stored);
        assert_eq!(offers(database).await, ["Axe 12.00 7", "Bar 11.00 9", "Cap 11.00 7", "Die 10.00 5"]);
        assert_eq!((held.state, accept(database, &held).await.state), (ListState::Held, ListState::Stored));
        assert_eq!(offers(database).await, ["Axe 12.00 7", "Bar 11.00 9", "Cap 11.00 7", "Die 1.00 5"]);
    });
}

/// Returns the cookie of a session, and the field `csrf` of its forms.
async fn log_in(visitor: &Visitor, base: &str, token: &str) -> (String, String) {
    let post =
        visitor.client().post(format!("{base}/app/login")).header("content-type", "application/x-www-form-urlencoded");
    let answer = post.body(format!("token={token}")).send().await.unwrap();
    let cookie = answer.headers()["set-cookie"].to_str().unwrap().split(';').next().unwrap().to_owned();
    let page = visitor.client().get(format!("{base}/app/problems")).header("cookie", &cookie).send().await.unwrap();
    let page = page.text().await.unwrap();
    (cookie, page.split_once("name=\"csrf\" value=\"").unwrap().1.split('"').next().unwrap().to_owned())
}
