//! Finds out which arrays within the objects of a list hold variants with prices.

use std::collections::{BTreeMap, HashMap};

use symphony_model::feed::{ColumnRole, FeedSettings};
use symphony_model::lists::FeedMemory;

use super::{
    members::{self, Member, is_named, path_to},
    variants::{VariantArray, Variants},
};
use crate::{
    cell::COLUMNS_MAX,
    columns::roles::role_of,
    formats::{inheritance::Topic, names},
    vocabulary::{compact, money_heading::MoneyHeading},
};

/// Most arrays around a row, within an object of the list. A category has products, these colours, and these sizes.
const LEVELS_MAX: usize = 3;

/// Most arrays within the objects that are examined.
const NESTED_MAX: usize = 64;

/// What the objects of a list, and those in their arrays, have been seen to hold.
pub(super) struct Survey<'a> {
    settings: &'a FeedSettings,
    memory: &'a FeedMemory,
    /// The objects of the list itself.
    top: Contents,
    /// The arrays within them, by their paths.
    nested: BTreeMap<String, Nested>,
    /// The meaning of the first headings, which is slow to find.
    known: HashMap<String, Contents>,
    /// The topics of the headings in `known`.
    topics: HashMap<String, Topic>,
}

/// The kinds of members that some objects have.
#[derive(Clone, Copy, Default)]
struct Contents {
    has_price: bool,
    has_key: bool,
    has_name: bool,
}

/// The arrays at one path.
#[derive(Default)]
struct Nested {
    /// The path of the objects that have them; empty for those of the list.
    parent: String,
    heading: String,
    contents: Contents,
    /// Whether one of them is in an object without a price.
    has_owner_without_price: bool,
}

impl<'a> Survey<'a> {
    pub(super) fn new(settings: &'a FeedSettings, memory: &'a FeedMemory) -> Self {
        Self {
            settings,
            memory,
            top: Contents::default(),
            nested: BTreeMap::new(),
            known: HashMap::new(),
            topics: HashMap::new(),
        }
    }

    /// Adds an object of the list.
    pub(super) fn add(&mut self, members: &[Member]) {
        let contents = self.examine("", 0, members);
        self.top.extend(contents);
    }

    /// Returns whether the objects or their variants have prices.
    pub(super) fn has_prices(&self) -> bool {
        self.top.has_price || !self.variants().is_empty()
    }

    /// Returns whether the objects have an array with this name.
    pub(super) fn has_array(&self, name: &str) -> bool {
        self.nested.keys().any(|path| is_named(path, name))
    }

    /// Returns the arrays whose elements are rows.
    pub(super) fn variants(&self) -> Variants {
        let mut found = BTreeMap::new();
        self.collect("", self.top, &mut found);

        let is_set = self.settings.named_sheet().is_some_and(|name| self.has_array(name));
        let is_plain = self.settings.columns.get(&ColumnRole::Price).is_some_and(String::is_empty);
        let lacks_a_price = || {
            let mut outer = self.nested.iter().filter(|(path, it)| it.parent.is_empty() && found.contains_key(*path));
            outer.any(|(_, array)| array.has_owner_without_price)
        };
        // Objects with prices of their own are the rows unless the feed says otherwise, so that items keep their ids.
        let is_split = match self.memory {
            _ if is_set => true,
            _ if is_plain => false,
            FeedMemory::New => lacks_a_price(),
            FeedMemory::Items => false,
            FeedMemory::Reading(last) => last.has_variants || !self.top.has_price,
        };
        if is_split { Variants::new(found, self.topics.clone()) } else { Variants::default() }
    }

    /// Returns the path of an array whose variants have prices, but are no rows.
    pub(super) fn skipped_variants(&self) -> Option<String> {
        let mut found = BTreeMap::new();
        self.collect("", self.top, &mut found);
        found.into_keys().next().filter(|_| self.variants().is_empty())
    }

    /// Adds the arrays of variants in the objects at a path to `found`.
    fn collect(&self, parent: &str, owner: Contents, found: &mut BTreeMap<String, VariantArray>) {
        for (path, Nested { heading, contents, .. }) in self.nested.iter().filter(|(_, it)| it.parent == parent) {
            let mut inner = BTreeMap::new();
            self.collect(path, *contents, &mut inner);

            let is_wanted = |path: &str| self.settings.named_sheet().is_some_and(|name| is_named(path, name));
            let is_set = is_wanted(path) || inner.keys().any(|path| is_wanted(path));
            let name = names::plain(heading);
            let is_variant = names::is_variant(&name);
            // As in XML, tiers of a price, shipping and accessories are no products.
            let is_other = names::is_price(&name) || names::has_other_price_in(heading);
            let is_product = !is_other && (is_variant || (contents.has_key && !owner.has_price));
            if is_set || (is_product && (contents.has_price || !inner.is_empty())) {
                // Products with names of their own take nothing from their category.
                found.insert(path.clone(), VariantArray { inherits: is_variant || !contents.has_name });
                found.append(&mut inner);
            }
        }
    }

    /// Notes the arrays of an object at a path. Returns what the object itself has.
    fn examine(&mut self, path: &str, level: usize, members: &[Member]) -> Contents {
        let mut own = Contents::default();
        for (heading, cell) in members.iter().filter(|(_, cell)| !cell.text.is_empty() && !cell.text.starts_with('[')) {
            let meaning = self.meaning(heading);
            let has_price = meaning.has_price && cell.text.contains(|char: char| char.is_ascii_digit());
            own.extend(Contents { has_price, ..meaning });
        }

        for (heading, cell) in members.iter().filter(|(_, cell)| level < LEVELS_MAX && cell.text.starts_with("[{")) {
            let inner_path = path_to(path, heading);
            if self.nested.len() >= NESTED_MAX && !self.nested.contains_key(&inner_path) {
                continue;
            }
            let new = || Nested { parent: path.to_owned(), heading: heading.clone(), ..Nested::default() };
            self.nested.entry(inner_path.clone()).or_insert_with(new).has_owner_without_price |= !own.has_price;

            for element in members::elements(cell).unwrap_or_default() {
                let contents = self.examine(&inner_path, level + 1, &members::cells(element.get()).unwrap_or_default());
                self.nested.entry(inner_path.clone()).and_modify(|array| array.contents.extend(contents));
            }
        }
        own
    }

    fn meaning(&mut self, heading: &str) -> Contents {
        if let Some(known) = self.known.get(heading) {
            return *known;
        }
        let set_price = self.settings.columns.get(&ColumnRole::Price).map(String::as_str);
        let last_price = self.memory.reading().and_then(|last| last.heading(ColumnRole::Price));
        let is_chosen = set_price.into_iter().chain(last_price).any(|price| compact(price) == compact(heading));
        let role = role_of(heading);
        let is_price = role.is_none() && MoneyHeading::parse(heading).is_some_and(|price| !price.is_vague);

        let meaning = Contents {
            has_price: is_chosen || is_price,
            has_key: names::is_key(&names::plain(heading)),
            has_name: role == Some(ColumnRole::Name),
        };
        if self.known.len() < COLUMNS_MAX {
            self.known.insert(heading.to_owned(), meaning);
            self.topics.insert(heading.to_owned(), Topic::from_heading(heading));
        }
        meaning
    }
}

impl Contents {
    fn extend(&mut self, other: Self) {
        self.has_price |= other.has_price;
        self.has_key |= other.has_key;
        self.has_name |= other.has_name;
    }
}
