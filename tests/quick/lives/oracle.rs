//! The charts and the alerts that must come of a script.

use std::collections::BTreeMap;

use serde_json::Value;

use super::script::{FALL_PERCENT, GENERAL_RULE, NAMES, Page, Script, Step, Variant, WHOLE_SHOP, Wishes, title};

/// Lines in their order, by their subject: a chart, or the alerts of a rule about a product or a variant.
#[derive(Default)]
pub(super) struct Record(BTreeMap<String, Vec<String>>);

/// What the checks of one product have stored.
struct Tracked {
    wishes: Wishes,
    pages: Vec<Page>,
    /// How many of the pages came before the general rule.
    before_rule: usize,
}

impl Record {
    /// Takes the steps of a chart, as the API has them.
    pub(super) fn add_chart(&mut self, product: &str, steps: &Value) {
        for step in steps.as_array().unwrap() {
            self.step(product, euros(&step["price"]), step["kind"].as_str().unwrap());
        }
    }

    /// Takes an alert, as a webhook gets it.
    pub(super) fn add_alert(&mut self, rule: &str, alert: &Value) {
        let change = &alert["change"];
        if change.get("undercuts").or(change.get("undercut_by")).is_some() {
            self.push("a shop as its own rival".to_owned(), change.to_string());
        }
        // Whether the whole shop is read while a short-lived price holds is left to the schedule.
        if change["site"] != WHOLE_SHOP {
            let events: Vec<_> = alert["events"].as_array().unwrap().iter().filter_map(Value::as_str).collect();
            let title = change["title"].as_str().unwrap();
            let subject = match rule {
                GENERAL_RULE => title.to_owned(),
                _ if events == ["price_fell"] => format!("the percentage of {title}"),
                _ => rule.to_owned(),
            };
            self.alert(&subject, euros(&change["price"]), &events);
        }
    }

    fn step(&mut self, product: &str, euros: u32, kind: &str) {
        self.push(format!("chart of {product}"), format!("{euros} {kind}"));
    }

    fn alert(&mut self, subject: &str, euros: u32, events: &[&str]) {
        if !events.is_empty() {
            self.push(format!("alerts about {subject}"), format!("{euros} {}", events.join(" ")));
        }
    }

    fn push(&mut self, subject: String, line: String) {
        self.0.entry(subject).or_default().push(line);
    }
}

/// Panics unless the program has shown and told just what the script demands.
pub(super) fn compare(script: &Script, Record(found): Record) {
    let mut expected = Record::default();
    for (product, tracked) in products(script).iter().enumerate() {
        tracked.expect_product(NAMES[product], &mut expected);
        tracked.expect_percentage(product, &mut expected);
        tracked.expect_general_rule(product, &mut expected);
    }
    for subject in expected.0.keys().chain(found.keys()) {
        assert_eq!(found.get(subject), expected.0.get(subject), "{subject}, with {script}");
    }
}

pub(super) fn euros(price: &Value) -> u32 {
    price["amount"].as_str().map_or(0, |amount| amount.trim_end_matches(".00").parse().unwrap())
}

fn products(script: &Script) -> Vec<Tracked> {
    let mut products: Vec<Tracked> = Vec::new();
    for step in script.steps.clone() {
        match step {
            Step::Add(product, wishes) => {
                products.push(Tracked { wishes, pages: vec![script.first_pages[product].clone()], before_rule: 1 });
            }
            Step::AddGeneralRule => products.iter_mut().for_each(|it| it.before_rule = it.pages.len()),
            Step::AddWholeShop => {}
            Step::Show(product, page) => products[product].pages.push(page),
            Step::Interrupt { product, during, after, .. } => products[product].pages.extend([during, after]),
        }
    }
    products
}

impl Tracked {
    fn expect_product(&self, name: &str, record: &mut Record) {
        let Wishes { target, rises, .. } = self.wishes;
        let offers: Vec<_> = self.pages.iter().map(|page| self.offer(page)).collect();
        for same in offers.chunk_by(|one, next| one.euros == next.euros && is_sold_out(one) == is_sold_out(next)) {
            record.step(name, same[0].euros, if is_sold_out(&same[0]) { "sold_out" } else { "offered" });
        }

        for (place, offer) in offers.iter().enumerate().filter(|(_, offer)| !is_sold_out(offer)) {
            let earlier = offers[..place].iter().rev().filter(|old| !is_sold_out(old)).map(|old| old.euros);
            let last = earlier.clone().next().unwrap_or(offer.euros);
            let is_new_low = earlier.take_while(|old| *old < target).all(|old| offer.euros < old);
            let events = happened(&[
                ("target", offer.euros < target && is_new_low),
                ("price_rose", rises && offer.euros > last),
                ("back_in_stock", is_back(&offers[..place], offer)),
            ]);
            record.alert(name, offer.euros, &events);
        }
    }

    fn expect_percentage(&self, product: usize, record: &mut Record) {
        let is_followed = |size: &usize| self.wishes.size.is_none_or(|chosen| chosen == *size);
        for size in (0..self.pages[0].variants.len()).filter(is_followed) {
            let subject = format!("the percentage of {}", title(product, size));
            for pages in self.pages.windows(2) {
                let euros = pages[1].variants[size].euros;
                if self.wishes.has_percentage && has_fallen(pages[0].variants[size].euros, euros) {
                    record.alert(&subject, euros, &["price_fell"]);
                }
            }
        }
    }

    fn expect_general_rule(&self, product: usize, record: &mut Record) {
        for size in 0..self.pages[0].variants.len() {
            let offers: Vec<_> = self.pages.iter().map(|page| page.variants[size]).collect();
            for (place, offer) in offers.iter().enumerate().skip(self.before_rule) {
                let events = happened(&[
                    ("price_fell", has_fallen(offers[place - 1].euros, offer.euros)),
                    ("back_in_stock", is_back(&offers[..place], offer)),
                ]);
                record.alert(&title(product, size), offer.euros, &events);
            }
        }
    }

    fn offer(&self, page: &Page) -> Variant {
        let cheapest = page.variants.iter().min_by_key(|variant| (is_sold_out(variant), variant.euros));
        self.wishes.size.map_or(*cheapest.unwrap(), |size| page.variants[size])
    }
}

fn happened(events: &[(&'static str, bool)]) -> Vec<&'static str> {
    events.iter().filter_map(|(name, has_happened)| has_happened.then_some(*name)).collect()
}

fn is_sold_out(offer: &Variant) -> bool {
    offer.in_stock == Some(false)
}

fn has_fallen(old: u32, new: u32) -> bool {
    new * 100 <= old * (100 - FALL_PERCENT)
}

fn is_back(earlier: &[Variant], offer: &Variant) -> bool {
    offer.in_stock == Some(true) && earlier.iter().rev().find_map(|old| old.in_stock) == Some(false)
}
