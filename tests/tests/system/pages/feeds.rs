//! Follows docs/feeds.md: a workbook becomes items, and its second version causes an alert.

use std::fs;

use serde_json::Value;
use symphony_tests::{
    contract::block_on,
    servers::wait_until,
    symphony::{PATIENCE, Visitor, until},
};

use super::{
    markdown::{Page, Section, repository},
    reader::Place,
};

pub(super) fn uploads_workbooks(sections: &[Section]) {
    let [preview, dev, upload] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    let place = Place::new();
    let take =
        |name| fs::copy(repository().join("node-linux/feed/tests/files").join(name), place.path("acme.xlsx")).unwrap();
    take("acme.xlsx");
    let settings = Page::read("docs/feeds.md").block("toml").to_owned();
    let (feed, _rule) = settings.split_once("\n\n").unwrap();
    assert!(place.run(preview).contains(feed));

    fs::write(place.path("symphony.toml"), settings + "[shop]\nproducts = 4\n").unwrap();
    let running = place.dev_as(dev);
    let upload = upload.replace("127.0.0.1:2121", &running.ftp);
    place.run(&format!("until {upload}; do sleep 1; done"));
    let items = format!("http://{}/v1/items?site=acme", running.manager);
    block_on(until("three items", async || {
        Visitor::new().try_json::<Value>(&items).await.filter(|page| page["rows"].as_array().unwrap().len() == 3)
    }));

    take("acme-2.xlsx");
    place.run(&upload);
    let has_alert = || running.process.output().contains("Bürostuhl „Linus“: €1,299.50 → €1,039.60, −20 %");
    assert!(wait_until(PATIENCE, has_alert), "{}", running.process.output());
}
