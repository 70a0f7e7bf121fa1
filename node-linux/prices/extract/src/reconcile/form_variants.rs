//! Finds the variants that a page offers in its form, or as links to pages of their own.

use scraper::ElementRef;
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
    money::{self, has_currency},
    text::text_of,
};
use symphony_model::{item::Reason, stock::Stock};
use url::Url;

use crate::{
    Source, VARIANTS_MAX,
    entry::{Entry, clean, is_same, positive, resolve_url},
    evidence::Evidence,
    scripts::{literal, magento, product_object},
    visible::{
        outline::only,
        page::NEAR_PIECES_MAX,
        vocabulary::{VARIANT_LABEL, VARIANT_NAME},
    },
};

/// Returns the lists of variants with prices in the forms of the page. One of them may be that of its product.
pub(crate) fn lists(
    product: &Entry,
    evidence: &Evidence<'_>,
    locale: &Locale<'_>,
    deadline: Deadline,
) -> Result<Vec<Vec<Entry>>, Unreadable> {
    let page = evidence.page;
    let base = &evidence.page_urls.base;
    let mut lists = Vec::new();
    let mut own = page.outline.parts.iter().filter(|part| part.tag() == "form" && !page.layout.is_foreign(part.index));
    if let Some(json) = own.clone().find_map(|part| part.element.attr("data-product_variations")) {
        literal::scan(json, deadline, &mut |list| {
            if lists.is_empty() {
                lists.push(product_object::variations(&list, product, base, locale));
            }
        })?;
    }

    let form = own.find(|part| part.element.attr("id") == Some("product_addtocart_form"));
    let input = form.and_then(|form| form.element.descendent_elements().find(|it| it.attr("name") == Some("product")));
    if let Some(parent) = input.and_then(|input| input.attr("value")) {
        lists.push(magento::variants(parent, product, evidence, locale, deadline)?);
    }
    for select in
        selects(evidence).filter(|it| it.attr("name").is_some_and(|it| it == "id" || VARIANT_NAME.occur_in(it))).take(3)
    {
        deadline.check()?;
        lists.push(options(select).filter_map(|option| priced_option(option, select, product, base, locale)).collect());
    }
    Ok(lists)
}

/// Replaces the only entry of a product by its variants, if one of them has its price.
///
/// That variant takes over the stored item of the product.
pub(crate) fn expand(entries: &mut Vec<Entry>, mut variants: Vec<Entry>) {
    let [product] = entries.as_slice() else { return };
    let Some((price, _)) = product.price.as_ref().filter(|_| variants.len() > 1) else { return };
    let has_price = |it: &Entry| it.money().is_some_and(|money| is_same(money, &price.money));
    let has_sku = |it: &Entry| it.get("sku").is_some() && it.get("sku") == product.get("sku");
    let has_stock = |it: &Entry| it.is_sold_out() == product.is_sold_out();
    // Prefer the variant with the product's SKU, then one with its stock. `max_by_key` takes the last of equals, so `rev`
    // makes the first in the form win.
    let successors = variants.iter().enumerate().rev().filter(|(_, it)| has_price(it));
    let Some((at, _)) = successors.max_by_key(|(_, it)| (has_sku(it), has_stock(it))) else { return };
    let mut successor = variants.remove(at);
    if has_sku(&successor) {
        successor.texts.extend(product.texts.get_key_value("availability").map(|(name, it)| (*name, it.clone())));
        successor.inherit(product, &["gtin"]);
        successor.stock_dispute = product.stock_dispute;
        successor.stock_rule = product.stock_rule;
    }
    successor.former = Some(product.variant.clone().unwrap_or_default());
    successor.price = product.price.clone();
    successor.price_rule = product.price_rule;

    successor.old_price = successor.old_price.or_else(|| product.old_price.clone());
    for variant in &mut variants {
        // The known price has confirmed the unit and the currency.
        if let Some((own, _)) = &mut variant.price {
            own.money.currency = price.money.currency;
            own.doubt = price.doubt;
            own.dispute.take_if(|dispute| dispute.reason == Reason::Rival);
        }
    }

    variants.insert(0, successor);
    for variant in &mut variants {
        // Forms only say whether a variant can be ordered.
        if !variant.is_sold_out() && product.get("availability") == Some(Stock::Preorder.name()) {
            variant.texts.remove("availability");
            variant.inherit(product, &["availability"]);
        }
        variant.inherit(product, &["name", "brand", "image"]);
    }
    *entries = variants;
}

/// Returns the pages of the product's variants: links after a label such as "Variants", or in an element of that name.
/// Returns none if there is neither such a link nor such a label.
pub(crate) fn links(evidence: &Evidence<'_>) -> Option<Vec<Url>> {
    let page = evidence.page;
    let page_urls = evidence.page_urls;
    let outline = &page.outline;
    let layout = &page.layout;
    let is_label = |text| VARIANT_LABEL.strip(text).is_some_and(|rest| !rest.contains(char::is_alphanumeric));
    let mut row_end = None;
    let mut urls = Vec::new();
    for part in outline.parts.iter().filter(|it| it.tag() == "a" && layout.is_linked(it.index)) {
        let start = part.pieces.start;
        let is_in_row = row_end == Some(start) || (start > 0 && is_label(outline.lower(&only(start - 1))));
        let is_in_row = is_in_row
            && outline
                .ancestors(part.index)
                .take(4)
                .any(|it| it.pieces.start < start && (layout.holds_heading(it) || !layout.is_foreign(it.index)));
        let is_named = || {
            outline
                .ancestors(part.index)
                .take(4)
                .any(|it| !layout.holds_heading(it) && VARIANT_NAME.occur_in(&it.names))
        };
        if !layout.is_foreign(part.index) && (is_in_row || (page.distance(start) <= NEAR_PIECES_MAX && is_named())) {
            row_end = is_in_row.then_some(part.pieces.end);
            urls.extend(part.element.attr("href").and_then(|it| resolve_url(it, &page_urls.base)));
        }
    }

    // The form of django-oscar has only the ids of the variants. Their URLs end in `_ID/`, whatever is before it.
    let parent = page_urls.requested.path().rsplit_once('_').map(|(start, _)| start);
    for select in selects(evidence).filter(|it| it.attr("name") == Some("child_id")).take(1) {
        let ids = options(select).filter_map(|it| it.attr("value")?.parse::<u64>().ok());
        urls.extend(ids.filter_map(|id| page_urls.requested.join(&format!("{}_{id}/", parent?)).ok()));
    }

    // A variant's URL resembles that of its product, unlike the size guide beside it.
    let depth = |url: &Url| url.path().trim_end_matches('/').matches('/').count();
    let top = |url: &Url| url.path().split('/').nth(1).filter(|_| depth(url) > 1).map(str::to_owned);
    urls.retain(|url| {
        url.path() != page_urls.requested.path() && url.path() != "/" && top(url) == top(&page_urls.requested)
    });
    urls.truncate(VARIANTS_MAX);
    let mut near = page.own.iter().take_while(|it| page.distance(**it) <= NEAR_PIECES_MAX);
    (!urls.is_empty() || near.any(|it| is_label(outline.lower(&only(*it))))).then_some(urls)
}

/// Returns the `select` elements in the parts about the subject.
fn selects<'a>(evidence: &Evidence<'a>) -> impl Iterator<Item = ElementRef<'a>> {
    let page = evidence.page;
    page.outline.selects.iter().filter(|(_, owner)| !page.layout.is_foreign(*owner)).map(|(select, _)| *select)
}

fn options(select: ElementRef<'_>) -> impl Iterator<Item = ElementRef<'_>> {
    select.descendent_elements().filter(|it| it.value().name() == "option").take(5 * VARIANTS_MAX)
}

/// Reads an option that has a price in `data-price`, or at the end of its text as in "Large - €30".
fn priced_option(
    option: ElementRef<'_>,
    select: ElementRef<'_>,
    product: &Entry,
    base: &Url,
    locale: &Locale<'_>,
) -> Option<Entry> {
    let id = clean(option.attr("value")?)?;
    let text = text_of(option);
    let written = [" - ", " – ", " — ", " (", ": "].iter().filter_map(|mark| text.rsplit_once(mark));
    let written = written.into_iter().find(|(_, amount)| has_currency(amount) && !amount.contains('+'));
    let price = match written {
        Some((_, amount)) => money::from_text(amount, locale),
        None => money::from_data(option.attr("data-price").filter(|_| !text.contains('+'))?, None, locale),
    };
    let mut entry = Entry::default();
    entry.set_price(Some(positive(price)?), Source::Page);
    entry.add("sku", option.attr("data-sku").and_then(clean), Source::Page);
    entry.name_variant(product.get("name"), clean(written.map_or(&text, |(label, _)| label)), Source::Page);

    let stock = Stock::from_statement(&text).or(option.attr("disabled").map(|_| Stock::OutOfStock)).map(Stock::name);
    entry.add("availability", stock.or(product.get("availability")), Source::Page);
    let mut url = base.clone();
    url.query_pairs_mut().clear().append_pair(select.attr("name").filter(|it| *it != "id").unwrap_or("variant"), &id);
    entry.variant = entry.id().or(Some(id.clone()));
    entry.detail = Some(id);
    entry.url = Some(url);
    Some(entry)
}
