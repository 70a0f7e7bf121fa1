//! State folders of earlier and later versions, and damaged ones.

use std::{
    collections::BTreeMap,
    fs,
    path::{Path, PathBuf},
};

use serde_json::{Value, json};
use symphony_scraper::ScrapeError;

use crate::tracked::{LIST, Tracked, list};

/// Returns a site whose two items are published, and the path and the text of its journal.
async fn scraped() -> (Tracked, PathBuf, String) {
    let tracked = Tracked::new(LIST).await;
    tracked.site.page("/", list(&["a", "b"], None));
    assert_eq!(tracked.run().await.published.len(), 2);
    let path = tracked.state.path().join("test/journal.jsonl");
    let journal = fs::read_to_string(&path).unwrap();
    (tracked, path, journal)
}

async fn assert_nothing_is_news(tracked: &Tracked) {
    tracked.run().await.result.unwrap();
    assert_eq!(tracked.broker.count(), 2);
}

fn files_below(path: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    match fs::read_dir(path) {
        Ok(entries) => entries.flat_map(|entry| files_below(&entry.unwrap().path())).collect(),
        Err(_) => [(path.to_owned(), fs::read(path).unwrap())].into(),
    }
}

#[tokio::test]
async fn a_journal_without_a_format_opens_whole_and_gets_one() {
    let (tracked, path, journal) = scraped().await;
    let as_release_0_0 = |line: &str| {
        let sent = &serde_json::from_str::<Value>(line).unwrap()["sent"];
        json!({"sent": {"id": sent["id"], "content": sent["content"], "message_id": sent["message_id"]}}).to_string()
    };
    fs::write(&path, journal.lines().skip(1).map(|line| as_release_0_0(line) + "\n").collect::<String>()).unwrap();
    assert_nothing_is_news(&tracked).await;
    assert_eq!(fs::read_to_string(&path).unwrap().lines().next(), Some(r#"{"format":1}"#));
}

#[tokio::test]
async fn a_later_folder_is_refused_as_later_and_no_file_changes() {
    for (site, first) in [("test", r#"{"format":2}"#), ("removed", r#"{"format":2,"more":[]}"#)] {
        let (tracked, path, journal) = scraped().await;
        fs::write(&path, journal.replace(r#"{"format":1}"#, first)).unwrap();
        fs::rename(tracked.state.path().join("test"), tracked.state.path().join(site)).unwrap();
        let before = files_below(tracked.state.path());
        let result = tracked.run().await.result;
        assert!(matches!(result, Err(ScrapeError::LaterFormat { format: 2, .. })), "{result:?}");
        assert!(files_below(tracked.state.path()) == before);
    }
}

#[tokio::test]
async fn lines_that_are_not_understood_survive_every_run() {
    let (tracked, path, journal) = scraped().await;
    let routes = path.with_file_name("routes.jsonl");
    let lines = [r#"{"retracted":{"id":"a"}}"#, "{\"sent\":{\"id\0\0\0", r#"{"last":"without a newline"}"#];
    fs::write(&path, journal + &lines.join("\n")).unwrap();
    fs::write(&routes, fs::read_to_string(&routes).unwrap() + &lines.join("\n")).unwrap();
    for _ in 0..2 {
        assert_nothing_is_news(&tracked).await;
        for file in [&path, &routes] {
            let text = fs::read_to_string(file).unwrap();
            assert!(text.lines().filter(|line| lines.contains(line)).eq(lines), "{text}");
        }
    }
}

#[tokio::test]
async fn lines_with_unknown_fields_count_and_survive_a_change_of_their_item() {
    let (tracked, path, journal) = scraped().await;
    let later = journal.replacen(r#""listed""#, r#""depth":3,"listed""#, 1).replace("}}}\n", "},\"rank\":7}}\n");
    assert_eq!(later.matches("rank").count(), 2);
    fs::write(&path, &later).unwrap();
    assert_nothing_is_news(&tracked).await;
    tracked.site.page("/", list(&["a", "b"], None).replace("€1", "€2"));
    for _ in 0..2 {
        tracked.run().await.result.unwrap();
        assert_eq!(tracked.broker.count(), 4);
        assert!(fs::read_to_string(&path).unwrap().starts_with(&later));
    }
}

#[tokio::test]
async fn a_torn_last_line_is_dropped() {
    let (tracked, path, journal) = scraped().await;
    fs::write(&path, journal + r#"{"sent":{"torn"#).unwrap();
    assert_nothing_is_news(&tracked).await;
    assert!(!fs::read_to_string(&path).unwrap().contains("torn"));
}
