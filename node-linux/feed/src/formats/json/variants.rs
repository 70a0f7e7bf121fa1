//! Splits an object into a row for each of its variants, which inherit its values.

use std::collections::BTreeMap;

use super::{
    members::{self, Member, path_to},
    records::Framing,
};
use crate::{
    cell::{Cell, Step},
    formats::{encoding::Text, names},
};

/// Shopify's name for the only variant of a product.
const DEFAULT_TITLE: &str = "Default Title";

/// Gets the members of each row, or the text that is no object.
type RowVisitor<'a> = &'a mut dyn FnMut(Result<Vec<Member>, &str>) -> Step;

/// The arrays within the objects of a list whose elements are rows, by their paths.
#[derive(Default)]
pub(super) struct Variants(BTreeMap<String, VariantArray>);

/// An array whose elements are rows.
pub(super) struct VariantArray {
    /// Whether they get all values of the object around them. The currency is always inherited.
    pub(super) inherits: bool,
}

impl Variants {
    pub(super) fn new(arrays: BTreeMap<String, VariantArray>) -> Self {
        Self(arrays)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.0.keys().map(String::as_str)
    }

    /// Visits the rows of a text. An object without variants is one row.
    pub(super) fn visit(&self, text: &mut Text, framing: &Framing, visit: RowVisitor<'_>) -> Step {
        let budget = text.budget();
        if self.is_empty() {
            return framing.visit(text.reader()?, &mut |record| visit(members::cells(record).ok_or(record)));
        }

        // Many variants can inherit a long text.
        let mut size = 0;
        framing.visit(text.reader()?, &mut |record| {
            self.split("", record, &[], &mut |row| {
                let members = row.iter().flatten();
                size += members.map(|(heading, cell)| (heading.len() + cell.size()) as u64).sum::<u64>();
                if size > budget.size_max { Err(budget.too_large().into()) } else { visit(row) }
            })
        })
    }

    fn split(&self, path: &str, object: &str, inherited: &[Member], visit: RowVisitor<'_>) -> Step {
        let Some(members) = members::cells(object) else { return visit(Err(object)) };
        let mut own = Vec::new();
        let mut arrays = Vec::new();
        for member @ (heading, cell) in &members {
            let array = self.0.get_key_value(&path_to(path, heading));
            match array.and_then(|array| Some((array, members::elements(cell)?))) {
                Some(array) => arrays.push(array),
                None => own.push(member.clone()),
            }
        }

        let row = inherit(inherited, own);
        if arrays.iter().all(|(_, elements)| elements.is_empty()) {
            return visit(Ok(row));
        }
        for ((inner_path, array), elements) in arrays {
            let is_currency = |heading: &str| names::is_in(names::CURRENCIES, &names::plain(heading));
            let passed: Vec<_> =
                row.iter().filter(|(heading, _)| array.inherits || is_currency(heading)).cloned().collect();
            elements.iter().try_for_each(|element| self.split(inner_path, element.get(), &passed, visit))?;
        }
        Ok(())
    }
}

/// Returns the values of a product, overlaid with those of its variant.
fn inherit(product: &[Member], variant: Vec<Member>) -> Vec<Member> {
    let is_price = |(heading, cell): &Member| !cell.text.is_empty() && names::is_amount(&names::plain(heading));
    // A variant with a price of its own does not have the sale price of its product.
    let has_own_price = variant.iter().any(is_price);
    let mut row: Vec<_> = product.iter().filter(|member| !(has_own_price && is_price(member))).cloned().collect();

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
