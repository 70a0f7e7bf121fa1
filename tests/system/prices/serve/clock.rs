//! Work goes on when the wall clock steps.

use libtest_mimic::Trial;
use reqwest::Method;
use serde_json::json;
use symphony_adapters::unix_time::now_ms;
use symphony_test_support::until;
use symphony_tests::{
    fleet::shop::Shop,
    runtime::block_on,
    servers::{
        clock::{FakeClock, HOUR, YEAR},
        trial,
    },
};

use super::Serve;

pub(super) fn trials() -> Vec<Trial> {
    let name = "serve::sites_and_lists_are_read_after_every_step_of_the_clock";
    vec![trial(name, &[FakeClock::PROGRAM], || block_on(steps()))]
}

async fn steps() {
    let folder = tempfile::tempdir().unwrap();
    let clock = FakeClock::start();
    let shop = Shop::start(1).await;
    let start = || Serve::start_with(folder.path(), &["--set", "retention.changes=1day"], &clock.variables());

    let mut serve = start();
    let mut site = shop.site("shop");
    site["every"] = json!("1s");
    serve.send(Method::PUT, "/v1/sites/shop", &site).await;
    serve.send(Method::PUT, "/v1/feeds/acme", &json!({"upload": true})).await;

    let steps = [(0, false), (-20 * HOUR, true), (2 * HOUR, false), (0, false), (3 * YEAR, false), (0, true)];
    for (price, (error, restarts)) in (100..).zip(steps) {
        if restarts {
            serve.stop();
            clock.set_error(error);
            serve = start();
        }
        clock.set_error(error);
        // A run that has begun before the step keeps its time.
        shop.whole_run().await;

        shop.lock().prices.insert("A00".to_owned(), price);
        let upload = serve.owner.client().post(format!("{}/v1/uploads?feed=acme&name=prices.csv", serve.url));
        upload
            .body(format!("sku,name,price\nB,Bolt,{price}.00 EUR\n"))
            .send()
            .await
            .unwrap()
            .error_for_status()
            .unwrap();

        let what = format!("both prices with an error of {error} s");
        let items = until(&what, async || {
            let items = serve.owner.items(&serve.url).await;
            let current = items.iter().filter(|row| row.item.fields["price"]["amount"] == format!("{price}.00"));
            (current.count() == 2).then_some(items)
        });
        for row in items.await {
            let lead_ms = row.item.scraped_at_ms - (now_ms() + error * 1000);
            assert!(lead_ms.abs() < HOUR * 1000, "{} is {lead_ms} ms ahead of the clock", row.item.site);
        }
    }
    assert_eq!(serve.get("/v1/changes").await["rows"].as_array().unwrap().len(), 2 * steps.len());
}
