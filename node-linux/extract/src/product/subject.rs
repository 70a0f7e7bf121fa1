//! Decides whether a page is about one product, and which of the described products that is.

use super::{
    address::Addresses,
    entry::{Entry, OUT_OF_STOCK, is_same},
    metadata::Metadata,
    page::{NEAR, Page},
    schema::{Described, Structured},
    shown::Shown,
    words::{likeness, shared, word_set},
};

/// Everything that is known about a page.
pub(super) struct Evidence<'a> {
    pub(super) page: &'a Page<'a>,
    pub(super) shown: &'a Shown<'a>,
    pub(super) metadata: &'a Metadata<'a>,
    pub(super) addresses: &'a Addresses,
    pub(super) structured: &'a Structured,
}

impl<'a> Evidence<'a> {
    /// Returns the descriptions of the page's own product, the best first.
    pub(super) fn own(&self) -> Vec<&'a Described> {
        let title = self.page.name().or_else(|| self.metadata.title.clone()).unwrap_or_default().to_lowercase();
        let title = word_set(&title);
        let products = || self.structured.products.iter().filter(|it| it.common.get("name").is_some() || has_price(it));
        let names = || products().filter(|it| !it.is_listed).filter_map(|it| it.common.get("name"));
        let is_lone = names().all(|name| Some(name) == names().next());
        let mut ranked: Vec<_> = products().filter_map(|it| Some((self.rank(it, &title, is_lone)?, it))).collect();
        ranked.sort_by(|a, b| b.0.total_cmp(&a.0));
        let Some(&(_, best)) = ranked.first() else { return Vec::new() };
        // Pages repeat their product in several formats, and plugins add fragments with its rating.
        let is_same_product = |it: &Described| {
            let agrees = |field| it.common.get(field).is_some() && it.common.get(field) == best.common.get(field);
            std::ptr::eq(it, best) || agrees("name") || agrees("sku") || ranked.len() == 2 && source(it) != source(best)
        };
        let mut own: Vec<_> = ranked.iter().map(|(_, it)| *it).filter(|it| is_same_product(it)).collect();
        own.sort_by_key(|it| !has_price(it));
        own
    }

    /// Returns whether the page is that of a product, although no structured data says so.
    pub(super) fn shows_product(&self, open_graph: &Entry, guessed: &Entry, has_identifier: bool) -> bool {
        let (page, best) = (self.page, self.shown.best());
        let is_declared = self.metadata.has_type("product");
        if page.is_notice() || self.is_list() {
            return false;
        }
        if open_graph.price.is_some() && (best.is_some() || page.layout.teasers.is_empty()) && !self.is_article() {
            return true;
        }
        let has_button = !page.buttons.is_empty();
        let has_sku = guessed.get("sku").is_some();
        if page.heading().is_none() || (self.is_article() && !(has_button && best.is_some_and(|it| it.is_named))) {
            return false;
        }
        let is_sold_out = guessed.get("availability") == Some(OUT_OF_STOCK);
        let is_plain = page.layout.teasers.iter().all(|it| page.distance(*it) > NEAR / 3);
        let count = |signs: &[bool]| signs.iter().filter(|it| **it).count();
        match best {
            Some(best) => {
                let has_stock = guessed.get("availability").is_some();
                let is_clear = best.is_clear();
                has_button
                    || has_sku
                    || count(&[is_declared, has_stock, has_identifier, is_clear, is_clear && is_plain]) >= 2
            }
            None => {
                let is_named = page.heading().is_some_and(|it| {
                    page.outline.lineage(it.index).take(3).any(|it| it.names.starts_with("product "))
                });
                (is_sold_out && count(&[has_sku, is_declared, has_button, has_identifier, is_named]) >= 1)
                    || (has_sku && count(&[is_declared, has_button, has_identifier]) >= 1)
            }
        }
    }

    /// Returns how well a description fits the page, unless it is that of another product.
    fn rank(&self, product: &Described, title: &[&str], is_lone: bool) -> Option<f64> {
        let name = product.common.get("name").unwrap_or_default().to_lowercase();
        let words = word_set(&name);
        let likeness = likeness(&words, title);
        let is_here = product.common.url.as_ref().map(|url| self.addresses.include(url));
        let best = self.shown.best();
        let is_priced =
            best.is_some_and(|best| product.offers.iter().filter_map(Entry::money).any(|it| is_same(it, best.money())));
        let is_named = likeness >= 0.5 || (!words.is_empty() && shared(&words, title) == words.len());
        let has_teasers = !self.page.layout.teasers.is_empty();
        let is_for_sale = best.is_some() || !self.page.buttons.is_empty();

        let fits = if product.is_listed {
            is_here == Some(true) && likeness >= 0.8
        } else if is_lone {
            let is_elsewhere =
                is_here == Some(false) && (!self.addresses.declared.is_empty() || self.is_linked(product));
            let is_unopposed =
                !is_elsewhere && !self.page.is_notice() && (is_priced || !has_teasers || is_here == Some(true));
            likeness >= 0.9
                || (is_named && (is_priced || !self.is_linked(product)))
                || is_unopposed
                || (is_priced && !is_elsewhere)
        } else {
            likeness >= 0.9
                || (is_named && (is_priced || is_here == Some(true)))
                || (is_here == Some(true) && (is_priced || !has_teasers))
        };
        // Categories describe themselves as a product, to get stars and a range of prices in search results.
        let is_vague = product.common.get("sku").is_none() && (product.is_aggregate || !has_price(product));
        let is_category = (is_vague || likeness < 0.9) && is_here.is_none_or(|_| true) && !is_priced && self.is_list();
        let is_review =
            self.structured.has_article && self.page.buttons.is_empty() && likeness < 0.9 && !title.is_empty();
        let is_bare = is_vague
            && !is_for_sale
            && product.offers.iter().all(|it| it.price.is_none() && it.get("availability").is_none());
        let is_gone = self.page.is_notice() && !is_named;
        let rank = likeness + f64::from(u8::from(is_here == Some(true))) + f64::from(u8::from(is_priced)) / 2.0;
        (fits && !is_category && !is_review && !is_bare && !is_gone).then_some(rank)
    }

    /// Returns whether teasers are the content of the page: they follow the heading before any price does.
    fn is_list(&self) -> bool {
        let page = self.page;
        let start = page.heading().map_or(0, |heading| heading.pieces.start);
        let teasers = &page.layout.teasers;
        let Some(first) = teasers.iter().find(|it| **it >= start) else { return false };
        let is_bought = |piece: usize| page.buttons.iter().any(|it| it.abs_diff(piece) <= NEAR / 2);
        if self.addresses.is_front_page() {
            return true;
        }
        match self.shown.best() {
            Some(best) => best.amount.piece > *first && !(is_bought(best.amount.piece) && best.distance <= NEAR),
            None => page.distance(*first) <= NEAR && page.availability().is_none() && page.sku.is_none(),
        }
    }

    fn is_article(&self) -> bool {
        self.structured.has_article || self.metadata.has_type("article")
    }

    /// Returns whether the page shows the name of a product as a link to another page.
    fn is_linked(&self, product: &Described) -> bool {
        let (outline, layout) = (&self.page.outline, &self.page.layout);
        let mut links = outline.parts.iter().filter(|part| layout.is_linked(part.index));
        links.any(|part| Some(outline.text(&part.pieces)) == product.common.get("name"))
    }
}

fn has_price(product: &Described) -> bool {
    product.offers.iter().any(|offer| offer.price.is_some())
}

fn source(product: &Described) -> Option<super::Source> {
    product.common.texts.values().next().map(|(_, source)| *source)
}
