//! Follows the tutorial and the tasks after it beside one `symphony serve`, and compares each output with the manual.

mod browser;

use std::{
    fs::{self, File},
    time::{Duration, SystemTime},
};

use symphony_test_support::{free_port, wait_until};
use symphony_tests::{mailbox::Mailbox, symphony::Symphony};
use tokio::runtime::Runtime;

use super::{
    markdown::{Page, Section},
    reader::{CURL, Place, served_address},
};
use browser::Browser;

const TUTORIAL: &str = "docs/tracking.md";

/// The first heading of that page after the tutorial.
const TUTORIAL_END: &str = "\n## The watchlist\n";

/// The shops of the test are on this machine.
const SETTINGS: &str = "api.private_network = true\n";

/// The page of the product that the reader adds in the browser.
const LAMP: &str = r#"<title>Desk lamp</title><h1>Desk lamp</h1><script type="application/ld+json">
    {"@type": "Product", "name": "Desk lamp",
     "offers": {"price": "49.00", "priceCurrency": "EUR", "availability": "InStock"}}
    </script><p class="price">49.00 EUR</p>"#;

/// The product page of the manual's commands.
const TABLE: &str = r#"<title>Oak table</title><h1>Oak table</h1><script type="application/ld+json">
    {"@type": "Product", "name": "Oak table", "sku": "OT-120", "gtin": "4006381333931",
     "offers": {"price": "249.00", "priceCurrency": "EUR", "availability": "InStock"}}
    </script><p class="price">249.00 EUR</p>"#;

/// The first section is the tutorial's own, and the others are the tasks.
pub(super) fn follow(sections: &[Section]) {
    let runtime = Runtime::new().unwrap();
    let mailbox = runtime.block_on(Mailbox::start());
    let mut reader = Reader::start();

    let mut browser = reader.choose_password();
    reader.add_product(&mut browser);
    reader.run_commands(sections.iter().take(1));
    reader.get_mail(&mut browser, &mailbox);
    find_import(&mut browser);

    reader.add_first_rule();
    fs::write(reader.place.path("acme.csv"), Page::read("docs/feeds.md").block("csv")).unwrap();
    reader.run_commands(sections.iter().skip(1));
    reader.find_items_of_list(&mut browser);
}

/// The reader's folder with its `serve`, and a web server for the manual's shops.
struct Reader {
    serve: Symphony,
    _shop: Symphony,
    shop_port: u16,
    place: Place,
}

impl Reader {
    fn start() -> Self {
        let place = Place::new();
        fs::create_dir(place.path("site")).unwrap();
        fs::write(place.path("site/oak-table.html"), TABLE).unwrap();
        fs::write(place.path("site/desk-lamp.html"), LAMP).unwrap();
        // `Last-Modified` counts whole seconds, and must differ after the fall of the price.
        let lamp = File::open(place.path("site/desk-lamp.html")).unwrap();
        lamp.set_modified(SystemTime::now() - Duration::from_secs(10)).unwrap();

        let shop_port = free_port();
        let shop = place.start("shop", &format!("exec python3 -m http.server -d site -b 127.0.0.1 {shop_port}"), &[]);
        place.run(&format!("{CURL}curl http://127.0.0.1:{shop_port}/"));

        fs::write(place.path("symphony.toml"), SETTINGS).unwrap();
        Self { serve: place.serve(), _shop: shop, shop_port, place }
    }

    fn choose_password(&self) -> Browser {
        let printed = self.serve.output();
        let mut browser = Browser::new(printed.split_whitespace().find(|word| word.contains("code=")).unwrap());
        browser.press("Save and log in", &[("password", "a long password"), ("time_zone", "Europe/Berlin")]);
        browser
    }

    fn add_product(&self, browser: &mut Browser) {
        let url = self.with_local_hosts("https://lamps.example/desk-lamp");
        browser.press(named("Read it"), &[("addresses", &url)]);
        assert!(shows(browser, &["Desk lamp", "€49", "in stock"]), "{}", browser.text());

        browser.press(named("Track it"), &[]);
        wait_for_page(browser, "/app/watchlist", &["Desk lamp", "€49"]);
    }

    fn get_mail(&self, browser: &mut Browser, mailbox: &Mailbox) {
        let port = mailbox.port.to_string();
        let server = [("host", "127.0.0.1"), ("port", &port), ("encryption", "none"), ("to", "you@example.org")];
        browser.follow(named("Settings"));
        browser.press(named("Save and send a test"), &server);
        assert!(wait_until(|| !mailbox.mails_after(0).is_empty()), "{}", browser.text());

        fs::write(self.place.path("site/desk-lamp.html"), LAMP.replace("49.00", "39.00")).unwrap();
        browser.follow("Watchlist");
        browser.press(named("Check now"), &[("product", &self.with_local_hosts("lamps.example-desk-lamp"))]);
        assert!(wait_until(|| !mailbox.mails_after(1).is_empty()), "no alert: {}", self.serve.log());

        let mail = mailbox.mails_after(1).remove(0);
        let received = format!("Subject: {}\n\n{}", mail.subject, mail.text);
        let tutorial = self.with_local_hosts(&read_tutorial().text);
        let shown = tutorial[tutorial.find("Subject: ").unwrap()..].split("```").next().unwrap();
        // The item's id depends on the shop's port.
        let link = history_link(&received);
        assert_eq!(cells(&received), cells(&shown.replace(history_link(shown), link)));
        wait_for_page(browser, link, &["Desk lamp", "€39"]);
    }

    /// Puts the rule of alerts.md into the configuration file, and restarts `serve`.
    fn add_first_rule(&mut self) {
        let alerts = Page::read("docs/alerts.md");
        let (_mail, rule) = alerts.block("toml").split_once("\n\n").unwrap();
        fs::write(self.place.path("symphony.toml"), [SETTINGS, rule].concat()).unwrap();

        self.serve.stop();
        self.serve = self.place.serve_until("Ctrl-C");
    }

    /// Opens the page at which feeds.md promises the items of its first list.
    fn find_items_of_list(&self, browser: &mut Browser) {
        let page = Page::read("docs/feeds.md");
        let url = page.text.split_whitespace().find(|word| word.starts_with("http://127.0.0.1:8080/app")).unwrap();
        let url = self.with_local_hosts(url.trim_end_matches('.'));
        wait_for_page(browser, &url, &["Oak table", "Garden pump", "Hose, 20 m"]);
    }

    fn run_commands<'a>(&self, sections: impl Iterator<Item = &'a Section>) {
        for section in sections {
            let page = Page::read(&section.page);
            for block in &section.blocks {
                let shown = page.output(block).unwrap_or_else(|| panic!("{}: no output after {block}", page.name));
                check_output(&self.place, &self.with_local_hosts(block), &self.with_local_hosts(shown));
            }
        }
    }

    fn with_local_hosts(&self, text: &str) -> String {
        let port = self.shop_port;
        text.replace("127.0.0.1:8080", &served_address(&self.serve))
            .replace("https://lamps.example/desk-lamp", &format!("http://127.0.0.1:{port}/desk-lamp.html"))
            .replace("https://shop.example/product/oak-table", &format!("http://127.0.0.1:{port}/oak-table.html"))
            .replace("https://furniture.example/oak-table", &format!("http://localhost:{port}/oak-table.html"))
            .replace("lamps.example", "127.0.0.1")
            .replace("furniture.example", "localhost")
    }
}

/// Returns the tutorial's page, without the sections that follow the tutorial.
fn read_tutorial() -> Page {
    let mut page = Page::read(TUTORIAL);
    let end = page.text.find(TUTORIAL_END).unwrap();
    page.text.truncate(end);
    page
}

fn find_import(browser: &mut Browser) {
    browser.follow("Watchlist");
    browser.follow(named("Add a product"));
    browser.follow("import addresses from a file or from changedetection.io");
}

/// Returns the text of a button or link, which the tutorial's page must name in bold.
fn named(words: &str) -> &str {
    assert!(Page::read(TUTORIAL).text.contains(&format!("**{words}**")), "{TUTORIAL} does not name {words:?}");
    words
}

fn history_link(mail: &str) -> &str {
    mail.split_whitespace().find(|word| word.contains("/app/items/")).expect(mail)
}

/// Reloads a page until it has all these texts.
fn wait_for_page(browser: &mut Browser, url: &str, texts: &[&str]) {
    let has_texts = wait_until(|| {
        browser.open(url);
        shows(browser, texts)
    });
    assert!(has_texts, "{url} lacks one of {texts:?}: {}", browser.text());
}

fn shows(browser: &Browser, texts: &[&str]) -> bool {
    texts.iter().all(|text| browser.text().contains(text))
}

/// Repeats the commands until they print what is shown, because items are stored in the background.
fn check_output(place: &Place, commands: &str, shown: &str) {
    let mut printed = String::new();
    let matches = wait_until(|| {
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
