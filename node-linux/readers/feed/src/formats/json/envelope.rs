//! Finds the array with the rows in an object around it, such as `{"currency": "EUR", "products": […]}`.

use std::collections::BTreeMap;

use symphony_model::feed::{ALL_SHEETS, FeedSettings};
use symphony_model::lists::FeedMemory;

use super::{
    currency,
    document::{self, Entry},
    members::{self, Member, is_named},
    records::{self, Framing},
    survey::Survey,
};
use crate::{
    cell::{Cell, Stop},
    formats::{encoding::Text, names, outer_currency::OuterCurrency},
    refusal::{Refusal, quoted},
    vocabulary::minor_units,
};

/// Most arrays of objects. An object with more has a member for each product.
const ARRAYS_MAX: usize = 100;

/// Elements of each array that show whether it has prices.
const EXAMINED_MAX: usize = 1000;

/// Most values that all rows get from the object around them.
const SHARED_MAX: usize = 8;

/// Most currencies outside the rows that are compared.
const CURRENCIES_MAX: usize = 1000;

/// Where the rows of a text are.
pub(super) struct Envelope {
    pub(super) framing: Framing,
    /// The currencies of the arrays, by their paths.
    pub(super) currencies: BTreeMap<String, OuterCurrency>,
    /// The unit of the prices, if it is stated once.
    pub(super) shared: Vec<Member>,
}

/// The members of the outer object that make it a product.
#[derive(Default)]
struct OwnMembers {
    has_name: bool,
    has_price: bool,
}

/// An array of objects.
struct Array<'a> {
    len: usize,
    survey: Survey<'a>,
}

impl Envelope {
    /// Reads a text that begins with an object to the end of that object.
    pub(super) fn find(text: &mut Text, settings: &FeedSettings, memory: &FeedMemory) -> Result<Self, Refusal> {
        let bare = |framing| Ok(Self { framing, currencies: BTreeMap::new(), shared: Vec::new() });
        let head = text.head()?;
        let head = head.trim_start_matches('\u{feff}').trim_start();
        if head.starts_with('[') {
            return bare(Framing::Arrays(vec![String::new()]));
        }

        let mut arrays = BTreeMap::new();
        let mut shared = Vec::new();
        let mut stated = Vec::new();
        let mut own = OwnMembers::default();
        let walked = document::walk(text.reader()?, &mut |path, entry| {
            match entry {
                Entry::Value(value) => {
                    own.note(path);
                    add_shared(&mut shared, path, value);
                    if stated.len() < CURRENCIES_MAX {
                        stated.extend(currency::outside_rows(path, value));
                    }
                }
                Entry::Element(object) if object.starts_with('{') => {
                    let new = || Array { len: 0, survey: Survey::new(settings, memory) };
                    arrays.entry(path.to_owned()).or_insert_with(new).add(object);
                }
                Entry::Element(_) => {}
            }
            if arrays.len() > ARRAYS_MAX { Err(Stop::Enough) } else { Ok(()) }
        });

        // One product with its accessories or variants, as in a list of changes that has one line.
        let is_product = own.has_name && (own.has_price || arrays.contains_key("variants"));
        match walked {
            Err(Stop::Refused(refusal)) => Err(refusal),
            Ok(None) if !arrays.is_empty() && !is_product => {
                let paths = choose(&arrays, settings)?;
                let priced = arrays.iter().filter(|(path, array)| has_products(path, &array.survey));
                let priced: Vec<_> = priced.map(|(path, _)| path.as_str()).collect();
                let find = |path: &String| Some((path.clone(), OuterCurrency::find(&stated, path, &priced, settings)?));
                let currencies = paths.iter().filter_map(find).collect();
                Ok(Self { framing: Framing::Arrays(paths), currencies, shared })
            }
            Ok(Some(fault)) if spans_lines(head) || (fault.is_eof() && !arrays.is_empty()) => {
                Err(document::invalid(&fault))
            }
            _ if spans_lines(head) => Err(records::other_shape()),
            // Further lines follow, or the only one is a row.
            _ => bare(Framing::Lines),
        }
    }
}

impl OwnMembers {
    fn note(&mut self, path: &str) {
        self.has_name |= matches!(path, "sku" | "name" | "title");
        self.has_price |= path.split('/').next() == Some("price");
    }
}

impl Array<'_> {
    fn add(&mut self, object: &str) {
        self.len += 1;
        if self.len <= EXAMINED_MAX {
            self.survey.add(&members::cells(object).unwrap_or_default());
        }
    }
}

/// Returns whether the first object continues in the second line.
fn spans_lines(head: &str) -> bool {
    let mut lines = head.lines().map(str::trim);
    let first = lines.next().unwrap_or_default();
    lines.next().is_some_and(|next| first.ends_with(['{', '[']) || next.starts_with('"'))
}

/// Returns the paths of the arrays that are read: the one that `sheet` names, or the only one with prices.
fn choose(arrays: &BTreeMap<String, Array<'_>>, settings: &FeedSettings) -> Result<Vec<String>, Refusal> {
    let paths_with = |test: &dyn Fn(&str, &Survey<'_>) -> bool| -> Vec<String> {
        arrays.iter().filter(|(path, array)| test(path, &array.survey)).map(|(path, _)| path.clone()).collect()
    };

    if let Some(wanted) = settings.named_sheet() {
        let named = paths_with(&|path, survey| is_named(path, wanted) || survey.has_array(wanted));
        let names = quoted(arrays.keys());
        let missing = Refusal(format!("the JSON has no array {wanted:?}: set `sheet` to one of {names}"));
        return if named.is_empty() { Err(missing) } else { Ok(named) };
    }

    let priced = paths_with(&has_products);
    let likely = if priced.is_empty() { paths_with(&|_, _| true) } else { priced };
    if likely.len() > 1 && settings.sheet.as_deref() != Some(ALL_SHEETS) {
        let names = quoted(&likely);
        return Err(Refusal(format!(
            "the JSON has several arrays: set `sheet` to one of {names}, or to \"*\" for all"
        )));
    }
    Ok(likely)
}

fn has_products(path: &str, survey: &Survey<'_>) -> bool {
    survey.has_prices() && !names::has_other_price_in(path)
}

/// Keeps a value outside the rows if it is about the unit of their prices.
fn add_shared(shared: &mut Vec<Member>, path: &str, value: &str) {
    let is_unit =
        minor_units::is_marker(path) || minor_units::names_scale(path) || minor_units::is_stated_in(path, value);
    let is_new = shared.len() < SHARED_MAX && shared.iter().all(|(known, _)| known != path);
    if is_new && is_unit && !names::has_other_price_in(path) {
        shared.push((path.to_owned(), Cell::from_text(value)));
    }
}
