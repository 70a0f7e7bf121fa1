//! Finds the elements of an XML document that are products.
//!
//! The *fields* of a path are the texts that belong to it. An *entry* is a path that is repeated in its parent, or has a
//! name such as `product`. Unless the setting `sheet` names the element, the steps are:
//!
//! 1. The candidates are the paths with at least two fields, among them a key and a price. Parts of a product that are no
//!    variants, such as its `<shipping>`, are dropped.
//! 2. The most frequent candidate is the *main* one. Another stays if it is an entry, a variant or a sibling of the main
//!    one, or has the same name.
//! 3. A product without a price is added if it contains a candidate, because its variants inherit its values.
//!
//! Without a candidate, a path with the name of a product is taken, or else the most frequent path that is not within a
//! repeated one.

use super::{
    names,
    outline::{Outline, Path},
};
use crate::refusal::{Refusal, quoted};

impl Outline {
    /// Returns the paths whose elements are products, the most frequent first. `wanted` is their name in the settings.
    pub(super) fn products(&self, wanted: Option<&str>) -> Result<Vec<usize>, Refusal> {
        let mut tables: Vec<_> = (1..self.paths.len()).filter(|path| self.fields(*path).len() > 1).collect();
        tables.sort_by_key(|path| {
            let own = self.path(*path);
            (std::cmp::Reverse(own.count), !own.is_repeated, !names::is_product(&own.plain))
        });
        let named = |name: &str| -> Vec<_> {
            tables.iter().copied().filter(|path| self.path(*path).name.eq_ignore_ascii_case(name)).collect()
        };
        if let Some(wanted) = wanted {
            let names = quoted(tables.iter().map(|path| &self.path(*path).name));
            let missing = || Refusal(format!("the XML has no element {wanted:?}: set `sheet` to one of {names}"));
            return Some(named(wanted)).filter(|paths| !paths.is_empty()).ok_or_else(missing);
        }

        let has = |test: fn(&Path) -> bool| -> Vec<_> {
            (0..self.paths.len()).map(|path| self.fields(path).into_iter().any(|it| test(self.path(it)))).collect()
        };
        let has_key = has(|field| names::is_key(&field.plain));
        let has_price = has(|field| field.is_price && field.has_digits);
        let has = |flags: &[bool], path: usize| flags.get(path) == Some(&true);
        // Below a product, a key and a price are those of a variant, or of something else, such as its shipping.
        let is_part = |path: usize| {
            let Some(owner) = self.ancestors(path).skip(1).find(|it| has(&has_key, *it) && self.is_entry(*it)) else {
                let is_charge = self.ancestors(path).any(|it| it > 1 && names::has_other_price(&self.path(it).plain));
                return is_charge && !names::is_product(&self.path(path).plain);
            };
            let between: Vec<_> = self.ancestors(path).take_while(|it| *it != owner).map(|it| self.path(it)).collect();
            !between.iter().any(|it| names::is_variant(&it.plain))
                && (has(&has_price, owner) || between.iter().any(|it| it.is_price || names::has_other_price(&it.plain)))
        };
        let mut priced = tables.clone();
        priced.retain(|path| has(&has_key, *path) && has(&has_price, *path) && !is_part(*path));

        let Some(main) = priced.first().copied() else {
            // The headings of the outermost repeated element then lead to the settings.
            let is_outermost = |path: &&usize| self.ancestors(**path).skip(1).all(|it| !self.path(it).is_repeated);
            let usual = tables.iter().find(|path| names::is_product(&self.path(**path).plain));
            let best = usual.or_else(|| tables.iter().find(is_outermost));
            let none = || Refusal("the XML has no element that is repeated for each product: ask for CSV".to_owned());
            return best.map(|path| named(&self.path(*path).name)).ok_or_else(none);
        };
        let is_peer = |path: usize| {
            let is_around = self.ancestors(main).any(|it| it == path);
            let is_beside = self.path(path).parent == self.path(main).parent;
            let is_variant = self.ancestors(path).any(|it| names::is_variant(&self.path(it).plain));
            self.is_entry(path)
                || is_variant
                || (!is_around && is_beside)
                || self.path(path).name == self.path(main).name
        };
        priced.retain(|path| is_peer(*path));

        // A product without a price of its own still gives its name to its variants.
        let is_owner = |path: &&usize| {
            let is_above = |variant: &usize| self.ancestors(*variant).skip(1).any(|it| it == **path);
            names::is_product(&self.path(**path).plain) && !priced.contains(path) && priced.iter().any(is_above)
        };
        let owners: Vec<_> = tables.iter().filter(is_owner).copied().collect();
        Ok([priced, owners].concat())
    }

    /// Returns whether a path is one of several, or has the name of a product.
    fn is_entry(&self, path: usize) -> bool {
        self.path(path).is_repeated || names::is_product(&self.path(path).plain)
    }

    /// Returns the paths with a text that belong to this one itself, and not to an entry within it.
    fn fields(&self, path: usize) -> Vec<usize> {
        let mut fields = Vec::new();
        let mut left = vec![path];
        while let Some(next) = left.pop() {
            let own = self.path(next);
            fields.extend(own.sample.as_ref().map(|_| next));
            let belongs = |number: &&usize| {
                let child = self.path(**number);
                let is_priced = !child.is_price && self.has_price(**number);
                let is_whole = is_priced && child.children.iter().any(|it| names::is_key(&self.path(*it).plain));
                let is_inner = child.is_price || names::is_group(&child.plain) || !child.label.is_empty();
                let is_single = !child.is_repeated && !is_whole && !self.is_other(**number);
                child.children.is_empty()
                    || (child.sample.is_some() && !is_priced)
                    || (is_inner && (!child.is_repeated || (self.is_entry(path) && !is_whole)))
                    || (is_single && self.is_entry(path))
            };
            left.extend(own.children.iter().filter(belongs));
        }
        fields
    }

    /// Returns whether a path only groups fields of its product: by its name, or as the only place of its number.
    pub(super) fn is_group(&self, path: usize) -> bool {
        let own = self.path(path);
        let mut others = self.path(own.parent).children.iter().chain([&own.parent]).filter(|it| **it != path);
        let is_head = self.has_number(path) && !own.is_price && !others.any(|it| self.has_number(*it));
        own.label.is_empty()
            && (names::is_group(&own.plain)
                || (!own.is_repeated && own.sample.is_none() && (is_head || own.plain == "offer")))
    }

    /// Returns whether a path within a product is about another thing with a price, such as shipping or a spare part.
    pub(super) fn is_other(&self, path: usize) -> bool {
        let own = self.path(path);
        names::has_other_price(&own.plain)
            || (own.is_repeated && self.has_number(path) && self.has_price(path) && !own.is_price)
    }

    fn has_price(&self, path: usize) -> bool {
        self.path(path).children.iter().any(|child| self.path(*child).is_price)
    }
}
