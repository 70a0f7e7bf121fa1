//! Follows docs/alerts.md to a mail about a fallen price, through a real mail server.

use std::fs;

use serde_json::Value;
use symphony_tests::{
    contract::block_on,
    servers::{postgres::Postgres, smtp::SmtpServer, wait_until},
    symphony::{PATIENCE, Visitor},
};

use super::{
    markdown::{Page, Section},
    reader::Place,
};

/// Prints subject, text and HTML of the file `mail`, as Python reads them.
const READ_MAIL: &str = r#"python3 - << 'END'
import email, email.policy, json
mail = email.message_from_bytes(open("mail", "rb").read().split(b"\n", 1)[1], policy=email.policy.default)
print(json.dumps([mail["Subject"], *(mail.get_body(kind).get_content() for kind in ["plain", "html"])]))
END"#;

pub(super) fn on_sqlite(sections: &[Section]) {
    let [dev, test, sample] = sections[0].commands.as_slice() else { panic!("{:?}", sections[0].commands) };
    follow(dev, "", |place, server| {
        assert!(place.run(test).contains('→'));
        assert!(place.run(sample).contains("sent to you@example.org"));
        let has_sample = |mail: &String| read(place, mail)[0].starts_with("Sample: ");
        assert!(server.received().iter().any(has_sample));
    });
}

pub(super) fn on_postgresql(sections: &[Section]) {
    let postgres = Postgres::start();
    follow(&sections[0].commands[0], &format!("[database]\nurl = {:?}\n", postgres.create_database()), |place, _| {
        assert!(!place.path("symphony-data/symphony.db").exists());
    });
}

/// Starts `dev` with the page's settings and `more`, and checks the mail. `then` runs before `dev` ends.
fn follow(dev: &str, more: &str, then: impl FnOnce(&Place, &SmtpServer)) {
    let (place, server) = (Place::new(), SmtpServer::start());
    let page = Page::read("docs/alerts.md");
    let settings = page.block("toml").replace("USER:PASSWORD@mail.example.org:587", &server.address().to_string());
    let haste = "[shop]\nproducts = 40\nprice_change_every = '500ms'\n[scraper]\nevery = '2s'\n";
    fs::write(place.path("symphony.toml"), [&settings, more, haste].concat()).unwrap();
    let running = place.dev_as(dev);

    let alert = || server.received().into_iter().find(|mail| mail.contains("/app/items/"));
    assert!(wait_until(2 * PATIENCE, || alert().is_some()), "{:?}", server.received());
    let mail = alert().unwrap();
    assert!(mail.starts_with("symphony@example.org -> you@example.org"), "{mail}");
    let [subject, text, html] = read(&place, &mail);
    assert!([": €", " → €", ", −", " %"].iter().all(|part| subject.contains(part)), "{subject}");
    let link = |label| text.lines().find_map(|line| line.trim().strip_prefix(label)).expect(&text).trim().to_owned();
    let (shop, history) = (link("Shop:"), link("History:"));
    assert!(html.contains(&format!("href=\"{shop}\"")) && html.contains(&format!("href=\"{history}\"")), "{html}");
    let id = history.strip_prefix(&format!("http://{}/app/items/", running.manager)).expect(&history);
    let feed = format!("http://{}/v1/changes?item={id}&kind=changed", running.manager);
    let feed: Value = block_on(Visitor::new().json(&feed));
    assert!(subject.starts_with(feed["rows"][0]["title"].as_str().unwrap()), "{subject}: {feed}");
    then(&place, &server);
}

fn read(place: &Place, mail: &str) -> [String; 3] {
    fs::write(place.path("mail"), mail).unwrap();
    serde_json::from_str(&place.run(READ_MAIL)).unwrap()
}
