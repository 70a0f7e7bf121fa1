//! Decides whether a page is about one product, and which of the described products that is.
//!
//! Without structured data, a product needs a heading, a price, and a further sign such as a buy button. A list is no
//! product, even if it features one offer.

use symphony_extract::html::{Deadline, Unreadable};

use crate::{
    entry::{Entry, is_same},
    evidence::Evidence,
    similarity::{shared, similarity, word_set},
    structured::schema_org::DeclaredProduct,
    visible::{
        outline::Part,
        page::NEAR_PIECES_MAX,
        price_candidates::Candidate,
        vocabulary::{FEATURED_NAME, RESULTS},
    },
};

impl<'a> Evidence<'a> {
    /// Returns the descriptions of the page's own product, the best first.
    pub(crate) fn own(&self, deadline: Deadline) -> Result<Vec<&'a DeclaredProduct>, Unreadable> {
        let title = self.page.name().or_else(|| self.metadata.title.clone()).unwrap_or_default().to_lowercase();
        let title = word_set(&title);
        let products = || self.structured.products.iter().filter(|it| it.common.get("name").is_some() || has_price(it));
        let names = || products().filter(|it| !it.is_listed).filter_map(|it| it.common.get("name"));
        let is_lone = names().all(|name| Some(name) == names().next());
        let mut ranked = Vec::new();
        for product in products() {
            deadline.check()?;
            ranked.extend(self.rank(product, &title, is_lone).map(|rank| (rank, product)));
        }
        ranked.sort_by(|a, b| b.0.total_cmp(&a.0));

        let Some(&(_, best)) = ranked.first() else { return Ok(Vec::new()) };
        // Pages repeat their product in several formats, and plugins add fragments with its rating.
        let is_same_product = |it: &DeclaredProduct| {
            let agrees = |field| it.common.get(field).is_some() && it.common.get(field) == best.common.get(field);
            std::ptr::eq(it, best) || agrees("name") || agrees("sku") || ranked.len() == 2 && it.source != best.source
        };
        let mut own: Vec<_> = ranked.iter().map(|(_, it)| *it).filter(|it| is_same_product(it)).collect();
        own.sort_by_key(|it| !has_price(it));
        Ok(own)
    }

    /// Returns whether the page is that of a product, although no structured data says so.
    pub(crate) fn shows_product(&self, open_graph: &Entry, has_identifier: bool) -> bool {
        let page = self.page;
        let best = self.shown.best();
        let is_confirmed = open_graph
            .money()
            .is_some_and(|declared| self.shown.all().any(|it| it.is_clear() && is_same(it.money(), declared)));
        if is_confirmed
            && !(page.is_notice
                || self.page_urls.is_front_page()
                || self.has_featured_offer()
                || self.structured.has_article)
        {
            return true;
        }
        if (page.is_notice && (best.is_none() || page.sku.is_none())) || self.is_list() {
            return false;
        }
        if self.is_article() && !(page.has_own_button && best.is_some_and(|it| it.is_named)) {
            return false;
        }
        if open_graph.price.is_some() && (best.is_some() || page.layout.teasers.is_empty()) {
            return true;
        }

        let Some(heading) = page.heading() else { return false };
        let has_button = !page.buttons.is_empty()
            || page.buy_box.is_some()
            || (page.deferral.is_some() && best.is_some_and(Candidate::is_clear));
        let has_sku = page.sku.is_some();
        let is_apart = page.layout.teasers.iter().all(|it| page.distance(*it) > NEAR_PIECES_MAX / 3);
        let is_declared = self.metadata.has_type("product") && is_apart;
        let count = |signs: &[bool]| signs.iter().filter(|it| **it).count();
        match best {
            Some(best) => {
                let is_single = best.is_clear() && is_apart && page.is_brief() && self.shown.rival(best).is_none();
                let signs = [is_declared, page.statement().is_some(), has_identifier, best.is_clear(), is_single];
                let is_stocked =
                    page.statement().is_some_and(|it| it.is_field && it.piece.abs_diff(best.amount.piece) <= 2);
                // Without a button or a number, the amount may be that of a filter or a banner above a list.
                let is_placed = best.distance <= NEAR_PIECES_MAX / 3
                    && (is_apart || ((has_identifier || is_stocked) && best.is_clear()));
                has_button || has_sku || (is_placed && count(&signs) >= 2)
            }
            None if page.layout.has_stray_heading => has_sku && has_button && page.is_sold_out(),
            None if page.is_sold_out() => {
                let is_named = page.outline.ancestors(heading.index).take(3).any(|it| it.names.starts_with("product "));
                let is_placed = page.statement().is_some_and(|it| {
                    let distance = page.distance(it.piece);
                    (is_named || (it.is_field && distance <= NEAR_PIECES_MAX / 3)) && (is_apart || distance == 0)
                });
                has_sku || has_button || has_identifier || is_declared || is_placed
            }
            None => has_sku && (has_button || has_identifier || is_declared),
        }
    }

    /// Returns whether the page may be that of a product whose price only its scripts have.
    pub(crate) fn may_hide_product(&self, own: &[Entry]) -> bool {
        let is_shown = self.shown.best().is_some_and(Candidate::is_firm);
        if own.is_empty() {
            return !(self.page.is_notice || self.is_list() || self.is_article() || self.page_urls.is_front_page());
        }
        !is_shown && !own.iter().all(Entry::is_sold_out)
    }

    /// Returns how well a description fits the page, unless it is that of another product.
    ///
    /// The rank is the similarity of its name to the page's `title`, from 0 to 1. It gains 1 if its URL is that of the
    /// page, and 0.5 if it has the likeliest price of the page. `is_lone` says that all described products outside of lists
    /// have the same name.
    fn rank(&self, product: &DeclaredProduct, title: &[&str], is_lone: bool) -> Option<f64> {
        let page = self.page;
        let best = self.shown.best();
        let name = product.common.get("name").unwrap_or_default().to_lowercase();
        let words = word_set(&name);
        let is_titled = similarity(&words, title) >= 0.9;
        let resembles = |title: &[&str]| {
            similarity(&words, title) >= 0.5 || (!words.is_empty() && shared(&words, title) == words.len())
        };
        let is_alike = resembles(title) || self.metadata.titles().iter().any(|title| resembles(&word_set(title)));
        let is_here = product.common.url.as_ref().is_some_and(|url| self.page_urls.include(url));
        let is_away = product.common.url.is_some() && !is_here;
        let is_priced =
            best.is_some_and(|best| product.offers.iter().filter_map(Entry::money).any(|it| is_same(it, best.money())));
        let is_alone = page.layout.teasers.is_empty();

        let fits = if product.is_listed {
            is_here && is_titled
        } else if is_titled || (is_here && (is_alike || is_priced || is_alone || is_lone)) || (is_alike && is_priced) {
            true
        } else if !is_lone || self.is_linked(product) {
            false
        } else if is_away {
            // Without a canonical link, the page may be a copy at another URL.
            (is_alike || (is_alone && self.page_urls.declared.is_empty())) && (is_priced || best.is_none())
        } else {
            is_alike || is_priced || (is_alone && best.is_none_or(|it| !it.is_clear()))
        };

        // Categories describe themselves as a product, to get stars and a range of prices in search results.
        let is_vague = product.common.get("sku").is_none() && (product.is_aggregate || !has_price(product));
        let is_category = (!is_priced || self.has_featured_offer())
            && self.is_list()
            && (is_vague || !is_titled || (is_away && self.is_linked(product)));
        let is_featured = is_away && self.page_urls.is_front_page() && !self.page_urls.declared.is_empty();
        let is_reviewed = self.structured.has_article && !page.has_own_button && !is_titled && !title.is_empty();
        let is_offered = best.is_some()
            || !page.buttons.is_empty()
            || product.offers.iter().any(|it| it.price.is_some() || it.get("availability").or(it.get("sku")).is_some());
        let is_gone = page.is_notice && !resembles(title);
        let rank = similarity(&words, title) + f64::from(u8::from(is_here)) + f64::from(u8::from(is_priced)) / 2.0;
        (fits && is_offered && !(is_category || is_featured || is_reviewed || is_gone)).then_some(rank)
    }

    /// Returns whether other products are the content of the page: teasers follow the heading before any price does.
    fn is_list(&self) -> bool {
        let page = self.page;
        let teasers = &self.page.layout.teasers;
        if self.page_urls.is_front_page() && !(teasers.is_empty() && self.page_urls.declared.is_empty()) {
            return true;
        }

        let start = page.heading().map_or(0, |heading| heading.pieces.start);
        let Some(first) = teasers.iter().find(|it| **it >= start) else { return false };
        let is_bought = |piece: usize| page.buttons.iter().any(|it| it.abs_diff(piece) <= NEAR_PIECES_MAX / 2);
        match self.shown.best() {
            Some(best) => (best.amount.piece > *first && !is_bought(best.amount.piece)) || self.has_featured_offer(),
            None => {
                page.distance(*first) <= NEAR_PIECES_MAX
                    && page.statement().is_none()
                    && page.sku.is_none()
                    && !page.buttons.iter().any(|it| (start..*first).contains(it))
            }
        }
    }

    /// Returns whether the best amount belongs to one offer that a list presents above the others.
    fn has_featured_offer(&self) -> bool {
        let page = self.page;
        let outline = &self.page.outline;
        let (Some(best), Some(heading)) = (self.shown.best(), page.heading()) else { return false };
        let piece = best.amount.piece;
        let name = outline.lower(&heading.pieces);
        let mut following = page.layout.teasers.iter().filter(|it| **it > piece);
        if following.next().is_none_or(|first| first - piece > NEAR_PIECES_MAX / 3) || following.count() < 2 {
            return false;
        }

        let words = word_set(name);
        let is_titled = |part: &Part<'_>| {
            let mut inside = outline.parts.iter().take(part.end).skip(part.index).take(100);
            let title =
                inside.find(|it| it.pieces.start < piece && (it.is_heading() || page.layout.is_linked(it.index)));
            let is_named = FEATURED_NAME.occur_in(&part.names) && part.pieces.start < best.amount.pieces.start;
            let is_other = |it: &Part<'_>| {
                let has_link =
                    outline.parts.iter().take(it.end).skip(it.index).any(|it| page.layout.is_linked(it.index));
                it.is_heading() && has_link && similarity(&word_set(outline.lower(&it.pieces)), &words) < 0.7
            };
            is_named || title.is_some_and(is_other)
        };
        let mut boxes = outline.around(piece).take_while(|it| it.pieces.len() <= 30 && !page.layout.holds_heading(it));
        page.sku.is_none() && (RESULTS.occur_in(name) || boxes.any(is_titled))
    }

    fn is_article(&self) -> bool {
        self.structured.has_article || self.metadata.has_type("article")
    }

    /// Returns whether the page shows the name of a product as a link to another page.
    fn is_linked(&self, product: &DeclaredProduct) -> bool {
        let texts = self.link_texts.get_or_init(|| {
            let outline = &self.page.outline;
            let layout = &self.page.layout;
            let links = outline.parts.iter().filter(|part| part.pieces.len() <= 3 && layout.is_linked(part.index));
            links.map(|part| outline.text(&part.pieces).to_owned()).collect()
        });
        product.common.get("name").is_some_and(|name| texts.contains(name))
    }
}

fn has_price(product: &DeclaredProduct) -> bool {
    product.offers.iter().any(|offer| offer.price.is_some())
}
