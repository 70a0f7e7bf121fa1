//! Follows the tutorial and the tasks after it beside one `symphony serve`, and compares each output with the manual.

use std::fs;

use symphony_tests::{
    servers::{free_port, wait_until},
    symphony::PATIENCE,
};

use super::{
    markdown::{Page, Section},
    reader::{CURL, Place, served_address},
};

/// The product page of the manual's examples.
const PRODUCT: &str = r#"<title>Oak table</title><h1>Oak table</h1><script type="application/ld+json">
    {"@type": "Product", "name": "Oak table", "sku": "OT-120", "gtin": "4006381333931",
     "offers": {"price": "249.00", "priceCurrency": "EUR", "availability": "InStock"}}
    </script><p class="price">249.00 EUR</p>"#;

pub(super) fn follow(sections: &[Section]) {
    let place = Place::new();
    let port = free_port();
    fs::create_dir(place.path("site")).unwrap();
    fs::write(place.path("site/table.html"), PRODUCT).unwrap();
    let _shop = place.start("shop", &format!("exec python3 -m http.server -d site -b 127.0.0.1 {port}"), &[]);
    place.run(&format!("{CURL}curl http://127.0.0.1:{port}/"));

    // The reader has the rule of alerts.md, and has saved the list of feeds.md.
    let alerts = Page::read("docs/alerts.md");
    let (_mail, rule) = alerts.block("toml").split_once("\n\n").unwrap();
    fs::write(place.path("symphony.toml"), format!("api.private_network = true\n{rule}")).unwrap();
    fs::write(place.path("acme.csv"), Page::read("docs/feeds.md").block("csv")).unwrap();
    let serve = place.serve();

    let with_local_hosts = |text: &str| {
        text.replace("127.0.0.1:8080", &served_address(&serve))
            .replace("https://shop.example/product/oak-table", &format!("http://127.0.0.1:{port}/table.html"))
            .replace("https://furniture.example/oak-table", &format!("http://localhost:{port}/table.html"))
            .replace("furniture.example", "localhost")
    };
    for section in sections {
        let page = Page::read(&section.page);
        for block in &section.blocks {
            let shown = page.output(block).unwrap_or_else(|| panic!("{}: no output after {block}", page.name));
            check_output(&place, &with_local_hosts(block), &with_local_hosts(shown));
        }
    }
}

/// Repeats the commands until they print what is shown, because items are stored in the background.
fn check_output(place: &Place, commands: &str, shown: &str) {
    let mut printed = String::new();
    let matches = wait_until(PATIENCE, || {
        printed = place.run(commands);
        cells(&printed) == cells(shown)
    });
    assert!(matches, "{commands}printed:\n{printed}\nbut the manual shows:\n{shown}");
}

/// Splits an output into lines and columns. Leaves out ages such as "2.2 s ago", and the byte order mark of CSV.
fn cells(output: &str) -> Vec<&str> {
    let cells = output.trim_start_matches('\u{feff}').lines().flat_map(|line| line.split("  ")).map(str::trim);
    cells.filter(|cell| !cell.is_empty() && !cell.ends_with(" ago")).collect()
}
