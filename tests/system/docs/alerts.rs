//! Follows docs/alerts.md to a mail about a fallen price, through a real mail server.

use std::fs;

use serde_json::Value;
use symphony_test_support::wait_until;
use symphony_tests::{
    runtime::block_on,
    servers::{postgres::Postgres, smtp::SmtpServer},
    symphony::{Symphony, Visitor},
};

use super::{
    markdown::{Page, Section},
    reader::{Place, served_address},
};

/// Prints subject, text and HTML of the file `mail`, as Python reads them.
const READ_MAIL: &str = r#"python3 - << 'END'
import email, email.policy, json
mail = email.message_from_bytes(open("mail", "rb").read().split(b"\n", 1)[1], policy=email.policy.default)
print(json.dumps([mail["Subject"], *(mail.get_body(kind).get_content() for kind in ["plain", "html"])]))
END"#;

pub(super) fn on_sqlite(sections: &[Section]) {
    let [serve, test, sample] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    assert_eq!(serve, "symphony serve");
    let place = Place::new();
    let server = SmtpServer::start();
    let (_shop, shop) = place.shop("--products 40 --set shop.price_change_every=500ms");
    configure(&place, &server, &format!("[[scraper.sites]]\nname = 'shop'\nstart = ['{shop}']\n"));
    let serve = place.serve();

    check_mail(&place, &server, &serve);

    assert!(place.run(test).contains('→'));
    assert!(place.run(sample).contains("sent to you@example.org"));
    let has_sample = |mail: &String| read(&place, mail)[0].starts_with("Sample: ");
    assert!(server.received().iter().any(has_sample));
}

/// Follows the move in docs/tracking.md, and expects the same mail afterwards.
pub(super) fn on_postgresql(sections: &[Section]) {
    let [move_data, serve] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    assert_eq!(serve, "symphony serve");
    let postgres = Postgres::start();
    let place = Place::new();
    let server = SmtpServer::start();
    // The reader has run `serve` on SQLite before.
    place.serve().stop();

    let (_shop, shop) = place.shop("--products 40 --set shop.price_change_every=500ms");
    let site = format!("[[scraper.sites]]\nname = 'shop'\nstart = ['{shop}']\n");
    configure(&place, &server, &format!("{site}[database]\nurl = {:?}\n", postgres.create_database()));
    place.run(move_data);

    check_mail(&place, &server, &place.serve());
    assert!(!place.path("symphony-data/symphony.db").exists());
}

/// Writes the page's settings and `more`.
fn configure(place: &Place, server: &SmtpServer, more: &str) {
    let page = Page::read("docs/alerts.md");
    let settings = page.block("toml").replace("USER:PASSWORD@mail.example.org:587", &server.address().to_string());
    let haste = "[shop]\nproducts = 40\nprice_change_every = '500ms'\n[scraper]\nevery = '2s'\n";
    fs::write(place.path("symphony.toml"), [&settings, haste, more].concat()).unwrap();
}

/// Waits for an alert, and compares it with the history that `serve` has.
fn check_mail(place: &Place, server: &SmtpServer, serve: &Symphony) {
    let address = served_address(serve);
    let visitor = Visitor::bearing(&fs::read_to_string(place.path("symphony-data/api.token")).unwrap());

    let alert = || server.received().into_iter().find(|mail| mail.contains("/app/items/"));
    assert!(wait_until(|| alert().is_some()), "{:?}", server.received());
    let mail = alert().unwrap();
    assert!(mail.starts_with("symphony@example.org -> you@example.org"), "{mail}");
    let [subject, text, html] = read(place, &mail);
    assert!([": €", " → €", ", −", " %"].iter().all(|part| subject.contains(part)), "{subject}");
    let link = |label| text.lines().find_map(|line| line.trim().strip_prefix(label)).expect(&text).trim().to_owned();
    let (shop, history) = (link("Shop:"), link("History:"));
    assert!(html.contains(&format!("href=\"{shop}\"")) && html.contains(&format!("href=\"{history}\"")), "{html}");
    let id = history.strip_prefix(&format!("http://{address}/app/items/")).expect(&history);
    let feed = format!("http://{address}/v1/changes?item={id}&kind=changed");
    let feed: Value = block_on(visitor.json(&feed));
    assert!(subject.starts_with(feed["rows"][0]["title"].as_str().unwrap()), "{subject}: {feed}");
}

fn read(place: &Place, mail: &str) -> [String; 3] {
    fs::write(place.path("mail"), mail).unwrap();
    serde_json::from_str(&place.run(READ_MAIL)).unwrap()
}
