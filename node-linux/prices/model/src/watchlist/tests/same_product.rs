use super::*;

/// Returns the items of a page such as `Coat S|€100;Coat M|€90|€120`. The last price is crossed out.
fn page(url: &str, text: &str) -> Vec<Item> {
    let variant = |(place, text): (usize, &str)| {
        let parts: Vec<_> = text.split('|').collect();
        let fields = json!({"price": money(parts[1]), "old_price": parts.get(2).map(|price| money(price))});
        item(&format!("{url}#{place}"), url, parts[0], &fields)
    };
    text.split(';').enumerate().map(variant).collect()
}

impl Tracked {
    /// Checks a page as a scraper and the store do. Returns the events, and whether the user is asked.
    fn visits(&mut self, url: &str, text: &str) -> (Vec<Event>, bool) {
        let items = page(url, text);
        let seen = identity::from_items(&items);
        let is_other =
            self.product.expected(&self.site).identity.is_some_and(|known| !identity::matches(&known, &seen));
        let mut result = self.result(is_other.then_some(ProblemCause::OtherItem));
        let found = result.check.as_mut().unwrap();
        found.settings = self.site.hashes;
        found.other = is_other.then(|| seen.into());
        if !is_other {
            if self.items.first().is_some_and(|old| old.url != url) {
                self.store(Vec::new());
            }
            self.store(items);
        }

        let before = self.product.summary.clone();
        let events = self.check(&result);
        let is_asked = self.product.note_possible_sale(&before, self.now_ms);
        if is_asked {
            self.product.ask_about_sale(self.now_ms);
        }
        (events, is_asked)
    }

    fn moves(&mut self, address: u32) {
        self.product.move_to_address(address);
        self.site.hashes.address = address;
    }
}

fn blanket() -> Tracked {
    let mut blanket = Tracked::with_target("€90");
    blanket.visits("/a", "Wool blanket|€100");
    blanket
}

#[test]
fn a_known_campaign_or_the_crossed_out_price_is_a_sale_that_ends() {
    for sale in [
        "Wool blanket - Black Friday|€60",
        "BLACK-FRIDAY 2026: Wool blanket|€20",
        "【BlackFriday】Wool blanket (-40 %)|€60",
        "Wool blanket – Mellandagsrea|€60|€100",
        "Wool blanket – Mellandagsrea|€75",
    ] {
        let mut blanket = blanket();
        assert_eq!(blanket.visits("/a", sale), (vec![Event::Target], false), "{sale}");
        blanket.visits("/a", "Wool blanket|€100");
        assert_eq!((blanket.view().health, blanket.prices().len()), (Health::Current, 3), "{sale}");
    }
}

#[test]
fn a_similar_title_at_a_lower_price_is_a_question_and_no_fall() {
    for (other, is_asked) in [
        ("Чёрная пятница! Wool blanket|€60", true),
        ("Wool blanket 双11特价|€95", true),
        ("Efsane Cuma: blanket|€60", true),
        ("Wool blanket bag|€6", true),
        ("Wool blanket bag|€6|€9", true),
        ("Black wool blanket|€60", true),
        ("Wool blanket 2|€60|€100", true),
        ("Wool blanket set|€200", false),
        ("Gift card|€20", false),
    ] {
        let mut blanket = blanket();
        assert_eq!(blanket.visits("/a", other), (vec![], is_asked), "{other}");
        assert_eq!((blanket.view().health, blanket.prices()), (Health::Unreadable, vec!["100"]), "{other}");
    }
}

#[test]
fn a_question_is_repeated_only_for_a_lower_price_or_another_sale_and_is_no_outage() {
    let mut blanket = blanket();
    for (page, is_asked) in [
        ("Rea: Wool blanket|€60", true),
        ("Wool blanket|€100", false),
        ("Rea: Wool blanket|€60", false),
        ("Rea: Wool blanket|€62", false),
        ("Rea: Wool blanket|€50", true),
        ("Rea 2 h: Wool blanket|€50", false),
        ("Wool blanket bag|€6", true),
        ("Mellandagsrea: Wool blanket|€60", true),
    ] {
        let before = blanket.product.summary.clone();
        assert_eq!(blanket.visits("/a", page).1, is_asked, "{page}");
        assert!(!blanket.product.may_affect_outages(&before));
    }
}

#[test]
fn the_same_product_keeps_its_history_and_meets_its_target() {
    let mut blanket = blanket();
    blanket.visits("/a", "Throw “Oslo”|€60");
    blanket.product.confirm_same(0);
    assert_eq!(blanket.visits("/a", "Gift card|€20").0, []);
    assert_eq!(blanket.visits("/a", "Throw “Oslo”|€60").0, [Event::Target]);
    blanket.visits("/a", "Wool blanket|€100");
    assert_eq!(blanket.prices(), ["100", "60", "100"]);
    blanket.assert_rebuilds();
}

#[test]
fn a_successor_begins_its_own_history_also_at_a_new_address() {
    let mut blanket = blanket();
    blanket.moves(1);
    blanket.visits("/b", "Gift card|€20");
    assert_eq!((blanket.view().health, blanket.prices()), (Health::Unreadable, vec!["100"]));
    blanket.product.accept_successor();
    blanket.visits("/b", "Gift card|€20");
    assert_eq!(blanket.prices(), ["20"]);
}

#[test]
fn a_product_that_has_moved_keeps_its_history_and_its_variant() {
    let mut coat = Tracked::with_target("€90");
    coat.visits("/a", "Coat S|€80;Coat M|€100");
    coat.product.choose_variant(Some("/a#1".into()), &coat.facts(0));

    let moved = "Parka Oslo, size M|€50;Parka Oslo, size S|€40";
    coat.moves(1);
    assert_eq!(coat.visits("/b", moved).0, []);
    coat.product.confirm_same(1);
    assert_eq!(coat.visits("/b", moved).0, [Event::Target]);
    assert_eq!((coat.view().variant.as_deref(), coat.prices()), (Some("/b#0"), vec!["100", "50"]));
    coat.assert_rebuilds();
}
