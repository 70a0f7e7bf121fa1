//! Splits an object into a row for each of its variants, which inherit its values.

use std::collections::{BTreeMap, HashMap};

use super::{
    currency,
    members::{self, Member, path_to},
    records::Framing,
};
use crate::{
    cell::{Cell, Step},
    formats::{
        encoding::Text,
        inheritance::{self, Topic},
        names::{self, is_currency},
    },
};

/// Shopify's name for the only variant of a product.
const DEFAULT_TITLE: &str = "Default Title";

/// The members of a row, or the text that is no object.
type RowMembers<'a> = Result<Vec<Member>, &'a str>;

/// The arrays within the objects of a list whose elements are rows.
#[derive(Default)]
pub(super) struct Variants {
    /// By their paths.
    arrays: BTreeMap<String, VariantArray>,
    /// The topics of the headings that have single values, in products and in variants.
    topics: HashMap<String, Topic>,
}

/// An array whose elements are rows.
pub(super) struct VariantArray {
    /// Whether they get all values of the object around them. The currency is always inherited.
    pub(super) inherits: bool,
}

impl Variants {
    pub(super) fn new(arrays: BTreeMap<String, VariantArray>, topics: HashMap<String, Topic>) -> Self {
        Self { arrays, topics }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.arrays.is_empty()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.arrays.keys().map(String::as_str)
    }

    /// Visits the rows of a text, each with the path of its outermost array. An object without variants is one row.
    pub(super) fn visit(
        &self,
        text: &mut Text,
        framing: &Framing,
        visit: &mut dyn FnMut(&str, RowMembers<'_>) -> Step,
    ) -> Step {
        let budget = text.budget();
        if self.is_empty() {
            return framing
                .visit(text.reader()?, &mut |array, record| visit(array, members::cells(record).ok_or(record)));
        }

        // Many variants can inherit a long text.
        let mut size = 0;
        framing.visit(text.reader()?, &mut |array, record| {
            self.split("", record, &[], &mut |row| {
                let members = row.iter().flatten();
                size += members.map(|(heading, cell)| (heading.len() + cell.size()) as u64).sum::<u64>();
                if size > budget.size_max { Err(budget.too_large().into()) } else { visit(array, row) }
            })
        })
    }

    fn split(
        &self,
        path: &str,
        object: &str,
        inherited: &[Member],
        visit: &mut dyn FnMut(RowMembers<'_>) -> Step,
    ) -> Step {
        let Some(members) = members::cells(object) else { return visit(Err(object)) };
        let mut own = Vec::new();
        let mut arrays = Vec::new();
        for member @ (heading, cell) in &members {
            let array = self.arrays.get_key_value(&path_to(path, heading));
            match array.and_then(|array| Some((array, members::elements(cell)?))) {
                Some(array) => arrays.push(array),
                None => own.push(member.clone()),
            }
        }

        let row = self.inherit(inherited, own);
        if arrays.iter().all(|(_, elements)| elements.is_empty()) {
            return visit(Ok(row));
        }
        for ((inner_path, array), elements) in arrays {
            let passed: Vec<_> =
                row.iter().filter(|(heading, _)| array.inherits || is_currency(heading)).cloned().collect();
            elements.iter().try_for_each(|element| self.split(inner_path, element.get(), &passed, visit))?;
        }
        Ok(())
    }

    /// Returns the row of a variant. Unlike in XML, its name has that of the product, and its price may hold a currency.
    fn inherit(&self, product: &[Member], mut variant: Vec<Member>) -> Vec<Member> {
        let is_name = |heading: &str| matches!(heading.trim_start_matches("node/"), "name" | "title");
        for (heading, name) in variant.iter_mut().filter(|(heading, cell)| is_name(heading) && !cell.text.is_empty()) {
            if let Some((_, of_product)) = product.iter().find(|(inherited, _)| inherited == heading) {
                *name = full_name(of_product, std::mem::take(name));
            }
        }

        let mut product = product.to_vec();
        if let Some((_, inherited)) = product.iter_mut().find(|(heading, _)| is_currency(heading))
            && let Some(own) = currency::within_price(&variant, "price")
        {
            *inherited = own;
        }

        inheritance::inherit(product, variant, |heading| self.topic(heading))
    }

    fn topic(&self, heading: &str) -> Topic {
        match self.topics.get(heading) {
            Some(topic) => *topic,
            // An array, such as the tiers of a price, states no stock.
            None if names::is_amount(&names::plain(heading)) => Topic::Price,
            None => Topic::Other,
        }
    }
}

/// Returns the name of a variant with that of its product. A variant is often called only "Large".
fn full_name(product: &Cell, variant: Cell) -> Cell {
    match variant.text.as_str() {
        own if own.contains(&product.text) => variant,
        DEFAULT_TITLE => product.clone(),
        own => Cell::from_text(&format!("{} - {own}", product.text)),
    }
}
