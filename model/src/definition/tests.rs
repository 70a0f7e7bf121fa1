use serde_json::json;

use super::*;
use crate::secret::PLACEHOLDER;

/// Definitions that outlast one decision, as in the database.
#[derive(Default)]
struct World {
    rows: Vec<Definition>,
    with_items: Vec<&'static str>,
    silent: Vec<String>,
}

impl World {
    fn decide<T>(&mut self, decide: impl FnOnce(&mut Catalog) -> Result<T, Refusal>) -> Result<T, Refusal> {
        let with_items = self.with_items.iter().map(|name| (*name).to_owned()).collect();
        let mut catalog = Catalog::new(self.rows.clone(), with_items, 1_000);
        let result = decide(&mut catalog)?;
        self.rows = catalog.rows;
        Ok(result)
    }

    fn declare(&mut self, id: &str, entries: &[Entry]) {
        let source = Source { id: id.into(), label: id.into(), entries: entries.into() };
        let silent = self.silent.clone();
        self.decide(|catalog| catalog.declare(&source, &silent)).unwrap();
    }

    fn put(&mut self, name: &str, entry: Entry, expected: Expected) -> Result<Definition, Refusal> {
        self.decide(|catalog| catalog.put(entry.kind, name, entry.settings, expected))
    }

    fn remove(&mut self, name: &str) -> Result<Definition, Refusal> {
        let silent = self.silent.clone();
        self.decide(|catalog| catalog.remove(Kind::Site, name, Expected::Anything, &silent))
    }

    fn settle(&mut self) {
        self.rows.iter_mut().for_each(|row| (row.moving_from, row.is_retiring) = (None, false));
    }

    /// Returns `ID NAME EVERY` of each site.
    fn sites(&self) -> Vec<String> {
        let sites = self.rows.iter().filter(|row| row.exists());
        sites.map(|row| format!("{} {} {}", row.id, row.name, row.settings["every"])).collect()
    }
}

fn site(name: &str, host: &str, every: u8) -> Entry {
    let settings = json!({"name": name, "start": [format!("https://{host}/")], "every": every});
    Entry { kind: Kind::Site, name: name.into(), settings }
}

fn shop(every: u8) -> Entry {
    site("shop", "a", every)
}

fn unnamed(index: usize, fall: u8) -> Entry {
    Entry { kind: Kind::Rule, name: format!("alerts[{index}]"), settings: json!({"price_fell": fall}) }
}

#[test]
fn the_content_that_has_changed_last_counts() {
    let mut world = World::default();
    world.declare("one", &[shop(1)]);
    world.declare("two", &[shop(1)]);
    world.declare("one", &[shop(2)]);
    let before = world.rows.clone();
    world.declare("two", &[shop(1)]);
    assert_eq!(world.rows, before, "a restart");
    world.declare("three", &[shop(1)]);
    assert_eq!(world.sites(), ["shop shop 2"], "a new source with old content");
    assert_eq!(world.rows[0].version, before[0].version);
    assert!(world.rows[0].disagreement(&[], &[]).is_some());
    assert_eq!(world.rows[0].disagreement(&[], &["two".into(), "three".into()]), None);
    world.declare("four", &[shop(3)]);
    assert_eq!(world.sites(), ["shop shop 3"]);
    world.declare("one", &[shop(1)]);
    assert_eq!(world.sites(), ["shop shop 1"], "a change back");
}

#[test]
fn an_entry_exists_while_a_source_that_is_heard_declares_it() {
    let mut world = World::default();
    for (source, every) in [("away", 1), ("two", 2), ("one", 3)] {
        world.declare(source, &[shop(every)]);
    }
    world.silent = vec!["away".into()];
    assert!(matches!(world.remove("shop"), Err(Refusal::Conflict(_))));
    world.declare("one", &[]);
    assert_eq!(world.sites(), ["shop shop 2"]);
    world.declare("two", &[]);
    assert!(world.sites().is_empty() && world.rows[0].is_retiring);
    world.declare("away", &[shop(1)]);
    assert!(world.sites() == ["shop shop 1"] && !world.rows[0].is_busy());
    assert_eq!(world.remove("shop").unwrap().state, State::Removed);
}

#[test]
fn scrapers_that_restart_one_after_the_other_rename_a_site_once() {
    let mut world = World::default();
    world.declare("one", &[shop(1)]);
    world.declare("two", &[shop(1)]);
    world.declare("one", &[site("store", "a", 2)]);
    assert_eq!(world.rows[0].moving_from.as_deref(), Some("shop"));
    world.settle();
    world.with_items = vec!["store"];
    let version = world.rows[0].version;
    world.declare("two", &[shop(1)]);
    world.declare("lost its folder", &[shop(1)]);
    world.declare("two", &[site("store", "a", 2)]);
    assert_eq!((world.sites(), world.rows[0].version), (vec!["shop store 2".to_owned()], version));
    assert_eq!(world.rows[0].declarations.iter().filter(|file| world.rows[0].counts(file)).count(), 2);
}

#[test]
fn a_name_with_items_or_another_start_is_another_site() {
    for (with_items, host) in [(vec!["store"], "a"), (vec![], "b")] {
        let mut world = World { with_items, ..World::default() };
        world.declare("one", &[shop(1)]);
        world.declare("one", &[site("store", host, 1)]);
        assert_eq!(world.sites(), ["store store 1"]);
    }
}

#[test]
fn sites_with_one_start_are_told_apart_by_their_other_settings() {
    let mut world = World::default();
    world.declare("one", &[site("a", "x", 1), site("b", "x", 2)]);
    world.declare("one", &[site("d", "x", 2), site("c", "x", 1)]);
    assert_eq!(world.sites(), ["a c 1", "b d 2"]);
    world.settle();
    world.declare("one", &[site("c", "x", 2), site("d", "x", 1)]);
    assert_eq!(world.sites(), ["a c 2", "b d 1"], "a swap changes the settings of both");
}

#[test]
fn a_former_name_is_free_when_the_items_have_moved() {
    let mut world = World::default();
    world.put("shop", shop(1), Expected::Absent).unwrap();
    world.put("shop", site("store", "a", 1), Expected::Anything).unwrap();
    assert_eq!(Names::new(&world.rows).present("shop"), "store");
    assert!(matches!(world.put("shop", shop(2), Expected::Absent), Err(Refusal::Busy(_))));
    assert!(matches!(world.put("store", site("third", "a", 1), Expected::Anything), Err(Refusal::Busy(_))));
    world.settle();
    assert_ne!(world.put("shop", shop(2), Expected::Absent).unwrap().id, "shop");
    assert_eq!(Names::new(&world.rows).present("shop"), "shop");
}

#[test]
fn a_rule_without_a_name_is_known_by_its_content() {
    let mut world = World::default();
    world.declare("node-1", &[unnamed(0, 10)]);
    world.decide(|catalog| catalog.set_paused(Kind::Rule, "alerts[0]", true)).unwrap();
    world.declare("node-1", &[unnamed(0, 20), unnamed(1, 10), unnamed(2, 10)]);
    let mut rules: Vec<_> = world.rows.iter().map(|row| (row.name.as_str(), row.state)).collect();
    rules.sort_by_key(|rule| rule.0);
    assert_eq!(rules, [("alerts[0]", State::Active), ("alerts[1]", State::Paused), ("alerts[2]", State::Active)]);
    let nodes = ["node-1".to_owned(), "node-2".to_owned()];
    assert!(world.rows[0].disagreement(&nodes, &[]).is_some_and(|text| text.contains("node 2")));
}

#[test]
fn a_file_takes_over_an_entry_of_the_api_with_its_id_and_its_webhook() {
    let mut world = World::default();
    let rule = |name: &str, webhook: &str| Entry {
        kind: Kind::Rule,
        name: name.into(),
        settings: json!({"name": name, "webhook": webhook}),
    };
    world.put("first", rule("first", "https://hook/"), Expected::Absent).unwrap();
    world.put("first", rule("second", "https://hook/"), Expected::Anything).unwrap();
    world.declare("node-1", &[rule("second", PLACEHOLDER)]);
    assert_eq!((world.rows.len(), &world.rows[0].settings["webhook"]), (1, &json!("https://hook/")));
    assert!(matches!(world.put("second", rule("second", ""), Expected::Anything), Err(Refusal::Conflict(_))));
}

#[test]
fn an_edit_needs_the_version_that_is_there_and_a_free_name() {
    let mut world = World { with_items: vec!["old"], ..World::default() };
    let first = world.put("shop", shop(1), Expected::Absent).unwrap();
    let second = world.put("shop", shop(2), Expected::Version(first.version)).unwrap();
    assert!(second.wanted_at_ms > first.wanted_at_ms);
    for expected in [Expected::Absent, Expected::Version(first.version)] {
        assert!(matches!(world.put("shop", shop(3), expected), Err(Refusal::Changed(_))));
    }
    let feed = Entry { kind: Kind::Feed, ..shop(1) };
    for (name, entry) in [("SHOP", site("SHOP", "b", 1)), ("shop", site("old", "a", 1)), ("shop", feed)] {
        assert!(matches!(world.put(name, entry, Expected::Anything), Err(Refusal::Conflict(_))), "{name}");
    }
}

#[test]
fn only_later_messages_of_another_publisher_revive_a_removed_site() {
    let mut world = World { with_items: vec!["old"], ..World::default() };
    world.put("shop", shop(1), Expected::Absent).unwrap();
    for name in ["shop", "old"] {
        world.remove(name).unwrap();
    }
    let names = Names::new(&world.rows);
    assert!(names.is_late("shop", 5_000) && names.is_late("old", 900) && names.revives("old", 5_000));
    assert!(names.revives("shop", 60_000), "a single run reads it after every lease has ended");
    assert!(matches!(world.remove("old"), Err(Refusal::Missing(_))));
}

#[test]
fn a_scraper_declares_only_sites_and_each_once() {
    let check =
        |id: &str, entries: &[Entry]| Source { id: id.into(), label: "a".into(), entries: entries.into() }.check();
    assert!(check("scraper-1", &[shop(1)]).is_ok() && check("node-1", &[unnamed(0, 1)]).is_ok());
    let misnamed = Entry { name: "other".into(), ..shop(1) };
    let rule = Entry { kind: Kind::Rule, ..shop(1) };
    for entries in [vec![rule], vec![shop(1), shop(2)], vec![misnamed], vec![site(&"a".repeat(201), "a", 1)]] {
        assert!(check("scraper-1", &entries).is_err());
    }
    assert!(check("node-1", &[shop(1)]).is_err() && check("other", &[]).is_err());
}

#[test]
fn a_renamed_rule_stays_with_its_product_when_another_takes_its_name() {
    let mut catalog = Catalog::default();
    let product = json!({"start": ["https://a.example/rug"], "products_only": true});
    catalog.put(Kind::Site, "rug", product, Expected::Absent).unwrap();
    let mut claim = |name: &str| {
        let rule = catalog.put(Kind::Rule, "rug", json!({"name": name, "site": "rug"}), Expected::Anything).unwrap();
        rule.claim(&RuleTable::from(&rule.settings), |name| name == "rug")
    };

    let [_, own, namesake, renamed_namesake] = ["rug", "cheap", "rug", "other"].map(&mut claim);
    assert!(own > namesake && own > renamed_namesake);
}
