//! Splits an object into a row for each of its variants, which inherit its values.

use std::collections::{BTreeMap, HashSet};

use super::{
    currency::{self, is_currency},
    members::{self, Member, path_to},
    records::Framing,
};
use crate::{
    cell::{Cell, Step},
    formats::{encoding::Text, names},
    values::price::has_digit,
    vocabulary::{QUANTITY, compact, is_in},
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
    /// The headings that are about the stock, in products and in variants.
    stock_headings: HashSet<String>,
}

/// An array whose elements are rows.
pub(super) struct VariantArray {
    /// Whether they get all values of the object around them. The currency is always inherited.
    pub(super) inherits: bool,
}

impl Variants {
    pub(super) fn new(arrays: BTreeMap<String, VariantArray>, stock_headings: HashSet<String>) -> Self {
        Self { arrays, stock_headings }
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

        let row = inherit(self.with_stock_of(&own, inherited), own);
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

    /// Returns the values of a product without its stock, if the variant states one under any heading.
    fn with_stock_of(&self, variant: &[Member], product: &[Member]) -> Vec<Member> {
        // A quantity other than 0 may be the size of a pack.
        let is_stock = |(heading, cell): &&Member| {
            self.stock_headings.contains(heading)
                && !cell.text.is_empty()
                && (cell.text == "0" || !is_in(QUANTITY, &compact(heading)))
        };
        let own: Vec<_> = variant.iter().filter(is_stock).map(|(_, cell)| cell).collect();

        let replace = |member @ (heading, cell): &Member| {
            if own.is_empty() || !self.stock_headings.contains(heading) {
                return Some(member.clone());
            }
            // A list has one column of flags and one of counts, and the product's may be chosen.
            let alike = own.iter().find(|own| has_digit(own) == has_digit(cell))?;
            Some((heading.clone(), Cell::clone(alike)))
        };
        product.iter().filter_map(replace).collect()
    }
}

/// Returns the values of a product, overlaid with those of its variant.
fn inherit(mut row: Vec<Member>, variant: Vec<Member>) -> Vec<Member> {
    let is_price = |(heading, cell): &Member| !cell.text.is_empty() && names::is_amount(&names::plain(heading));
    // A variant with a price of its own does not have the sale price of its product.
    let has_own_price = variant.iter().any(is_price);
    row.retain(|member| !(has_own_price && is_price(member)));
    if let Some((_, inherited)) = row.iter_mut().find(|(heading, _)| is_currency(heading))
        && let Some(own) = currency::within_price(&variant, "price")
    {
        *inherited = own;
    }

    for (heading, cell) in variant {
        match row.iter_mut().find(|(inherited, _)| *inherited == heading) {
            None => row.push((heading, cell)),
            Some(_) if cell.text.is_empty() => {}
            Some((_, name)) if matches!(heading.trim_start_matches("node/"), "name" | "title") => {
                *name = full_name(name, cell);
            }
            Some((_, inherited)) => *inherited = cell,
        }
    }
    row
}

/// Returns the name of a variant with that of its product. A variant is often called only "Large".
fn full_name(product: &Cell, variant: Cell) -> Cell {
    match variant.text.as_str() {
        own if own.contains(&product.text) => variant,
        DEFAULT_TITLE => product.clone(),
        own => Cell::from_text(&format!("{} - {own}", product.text)),
    }
}
