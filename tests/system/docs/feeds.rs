//! Follows docs/feeds.md: a list becomes items, and its second version causes an alert.

use std::fs;

use serde_json::Value;
use symphony_test_support::{until, wait_until};
use symphony_tests::{feeds::supplier::Supplier, runtime::block_on, symphony::Visitor};

use super::{
    markdown::{Page, Section, repository},
    reader::Place,
};

pub(super) fn uploads_workbooks(sections: &[Section]) {
    let [preview, dev, upload] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    let place = Place::new();
    let take = |name| {
        fs::copy(repository().join("node-linux/readers/feed/tests/files").join(name), place.path("acme.xlsx")).unwrap()
    };
    take("acme.xlsx");
    let settings = settings_with("path");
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
    assert!(wait_until(has_alert), "{}", running.process.output());
}

pub(super) fn fetches_a_link(sections: &[Section]) {
    let [preview, with_account, serve] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    let list = |price| format!("SKU;Name;Price\nP1;Pump;{price},00 €\nP2;Pipe;40,00 €\n");
    let settings = settings_with("url").replace("\"1h\"", "\"1s\"");
    assert_eq!(serve, "symphony serve");
    block_on(async {
        let (place, supplier) = (Place::new(), Supplier::start(&list(200)).await);
        let fill = |text: &str| text.replace("https://bolt.example", &supplier.url);
        assert!(place.run(&fill(preview)).contains(&fill("url = \"https://bolt.example/prices.csv\"\n")));

        supplier.lock().needs_account = true;
        fs::write(place.path("symphony.toml"), fill(&settings)).unwrap();
        fs::write(place.path("bolt.password"), "hush\n").unwrap();
        assert!(place.run(with_account).contains("€200.00"));
        let serve = place.serve();
        until("a conditional request", async || (supplier.answers(304) > 0).then_some(())).await;
        supplier.lock().list = Some(list(180));
        let has_alert = || place.run("symphony alerts test").contains("Pump: €200 → €180, −10");
        assert!(wait_until(has_alert), "{}", serve.log());
    });
}

/// Returns the page's block of TOML that sets this key.
fn settings_with(key: &str) -> String {
    let page = Page::read("docs/feeds.md");
    let mut blocks = page.text.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next());
    blocks.find(|block| block.contains(&format!("\n{key} = "))).unwrap().to_owned()
}
