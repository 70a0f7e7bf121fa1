//! The offers of several shops for one product, and how a change moves an item among them.

use std::{
    cmp::Ordering,
    collections::{HashMap, HashSet},
};

use symphony_model::{
    alert::Rules,
    change::{Change, ChangeKind, Offer},
    health::Staleness,
    item::{Item, Money, Source},
};

use crate::{
    matching::{Marks, Matching, Numbers},
    sources::{SourceRole, Sources},
};

/// Most offers with one number that alerts compare, and that the page of an item shows.
pub const OFFERS_MAX: u32 = 50;

/// The present offers for the products of some items. Other items are not compared.
#[derive(Default)]
pub struct Offers {
    by_product: HashMap<u64, Vec<Offer>>,
    matching: Matching,
    /// The keys by which users have joined items into one product, by the ids of the items.
    joined: HashMap<String, String>,
    /// Ids of the offers that undercut nobody.
    non_competing: HashSet<String>,
    /// The shop or feed of each offer, by the id of its item.
    sellers: HashMap<String, String>,
    /// The URL of each offer, by the id of its item.
    urls: HashMap<String, String>,
    /// The sites that the `cheaper_than` of a rule names.
    named_rivals: HashSet<String>,
}

/// A present item that may match another.
#[derive(Clone, Debug)]
pub struct Candidate {
    /// Its id.
    pub item_id: String,
    /// Name of its site.
    pub site: String,
    /// The [shop](crate::shop::name) of its URL.
    pub shop: String,
    /// Its URL.
    pub url: String,
    /// Its price.
    pub price: Option<Money>,
    /// The numbers that identify its product.
    pub numbers: Numbers,
}

impl Candidate {
    /// Returns the hashes of its numbers, by which `Matching` finds the other offers of its product.
    pub fn marks(&self) -> Marks {
        self.numbers.marks(&self.item_id)
    }

    /// Returns whether its source may undercut. Only a chosen role prevents that, so a feed without one raises alerts.
    fn is_of_competitor(&self, sources: &Sources) -> bool {
        let role = sources.chosen_role(sources.of_offer(&self.site, &self.shop));
        role.is_none_or(|role| role == SourceRole::Competitor)
    }

    /// Returns whether its stored price counts.
    ///
    /// The price of an overdue site does: after a downtime, all sites are overdue, and an alert that is dropped then
    /// would never come.
    fn has_valid_price(&self, sources: &Sources) -> bool {
        matches!(sources.staleness(&self.site, &self.item_id), None | Some(Staleness::Overdue))
    }
}

impl Offers {
    /// Takes the `stored` candidates, each once, and the items that are `coming`.
    pub fn new(
        stored: Vec<Candidate>,
        coming: &[Candidate],
        joined: HashMap<String, String>,
        sources: &Sources,
        rules: &Rules,
    ) -> Self {
        let just_read: HashSet<_> = coming.iter().map(|it| &it.item_id).collect();
        let is_current = |it: &Candidate| just_read.contains(&it.item_id) || it.has_valid_price(sources);
        let non_competing = stored.iter().chain(coming).filter(|it| !(it.is_of_competitor(sources) && is_current(it)));
        let non_competing = non_competing.map(|it| it.item_id.clone()).collect();

        let seller = |it: &Candidate| (it.item_id.clone(), sources.of_offer(&it.site, &it.shop).to_owned());
        let sellers = stored.iter().chain(coming).map(seller).collect();
        let urls = stored.iter().chain(coming).map(|it| (it.item_id.clone(), it.url.clone())).collect();

        let matching: Matching = stored.iter().chain(coming).map(Candidate::marks).collect();
        let mut by_product: HashMap<_, _> =
            coming.iter().map(|it| (matching.product(it.marks()), Vec::new())).collect();
        for candidate in stored {
            let product = matching.product(candidate.marks());
            let Candidate { item_id, site, price, .. } = candidate;
            by_product.entry(product).or_default().extend(price.map(|price| Offer { site, item_id, price }));
        }
        let named_rivals = rules.iter().filter_map(|rule| rule.money.compared_site.clone()).collect();
        Self { by_product, matching, joined, non_competing, sellers, urls, named_rivals }
    }

    /// Notes in a change which offers of other shops it passes, and takes its price. `item` is the state after it.
    pub(crate) fn compare(&mut self, item: &Item, change: &mut Change) {
        if self.by_product.is_empty() {
            return;
        }
        let marks = Numbers::from_item(item, self.joined.get(&item.id).cloned()).marks(&item.id);
        let Some(offers) = self.by_product.get_mut(&self.matching.product(marks)) else { return };
        let values = &mut change.values;
        let before = offers.iter().position(|offer| offer.item_id == item.id).map(|place| offers.remove(place).price);
        let Some(price) = values.price.clone().filter(|_| change.kind != ChangeKind::Gone) else { return };
        let competes = |item_id: &str| !self.non_competing.contains(item_id);
        // Two sites of one host may be two sellers, as on a marketplace. A rule says so by naming one of them.
        let is_rival = |other: &&Offer| {
            self.sellers.get(&other.item_id) != self.sellers.get(&item.id)
                || self.named_rivals.contains(&other.site)
                || self.named_rivals.contains(&item.site)
        };
        // A page has one price of its own. Selectors and posted items may tell those of several sellers at one URL.
        let is_price_of_page = item.source("price").is_some_and(|source| source != Source::Selector);
        let is_same_offer = |other: &Offer| is_price_of_page && self.urls.get(&other.item_id) == Some(&item.url);
        for other in offers.iter().filter(|other| other.site != item.site && !is_same_offer(other)).filter(is_rival) {
            // An offer is passed only if the order of the two prices is another than before this change.
            let order = price.compare(&other.price);
            match order.filter(|_| order != before.as_ref().and_then(|before| before.compare(&other.price))) {
                Some(Ordering::Less) if competes(&item.id) => values.undercuts.push(other.clone()),
                Some(Ordering::Greater) if competes(&other.item_id) => values.undercut_by.push(other.clone()),
                _ => {}
            }
        }
        offers.push(Offer { site: item.site.clone(), item_id: item.id.clone(), price });
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use symphony_model::{
        alert::{MoneyLimits, Rule},
        change::MessageKind,
        update::Update,
    };

    use super::*;

    #[test]
    fn a_page_does_not_undercut_itself_although_a_rule_names_its_other_site() {
        let price: Money = "€80".parse().unwrap();
        let fields = json!({"price": price, "gtin": "4006381333931", (Item::SOURCES): {"price": "json-ld"}});
        let item = json!({"id": "one", "site": "one", "url": "/a", "title": "", "fields": fields, "scraped_at_ms": 1});
        let item: Item = serde_json::from_value(item).unwrap();
        let candidate = |site: &str, url: &str| Candidate {
            item_id: site.into(),
            site: site.into(),
            shop: "shop".into(),
            url: url.into(),
            price: "€100".parse().ok(),
            numbers: Numbers::from_item(&item, None),
        };
        let rules = Rules::from_iter([Rule {
            money: MoneyLimits { compared_site: Some("whole".into()), ..MoneyLimits::default() },
            ..Rule::default()
        }]);

        for (url, alerts) in [("/a", 0), ("/b", 1)] {
            let mut update = Update::new(Vec::new(), &[], &rules, 0, 1);
            let stored = vec![candidate("whole", url)];
            let offers = Offers::new(stored, &[candidate("one", "/a")], HashMap::new(), &Sources::default(), &rules);
            update.observer = Box::new(crate::alerts::PriceObserver { offers });
            update.apply(item.clone(), MessageKind::New);
            assert_eq!(update.alerts.len(), alerts, "{url}");
        }
    }
}
