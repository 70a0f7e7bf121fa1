//! Turns the products of a page into the fields of items.

use std::cmp::Reverse;

use serde_json::{Map, Value, json};
use symphony_extract::{html::Unreadable, money::Doubt};
use symphony_model::item::{self, Item, Reason, Source};
use symphony_prices_extract::{Options, Product, Products, read_with, shown_amounts};
use symphony_scraper::page_reader::{Draft, Languages, Mode, Page, PageReading, Query, SitePlan, url_value};
use url::Url;

/// Reads the products of a page, as far as the settings of its site ask for them.
pub(crate) fn read<'a>(page: &Page<'a>) -> Result<PageReading<'a>, Unreadable> {
    let Page { plan, url, html, locale, deadline, .. } = *page;
    let mut products =
        if plan.is_automatic() { read_with(html, url, locale, options(plan), deadline)? } else { Products::default() };

    let mut reading = PageReading {
        variant_pages: variant_pages(page, &products),
        languages: languages(page, &products),
        warnings: std::mem::take(&mut products.omissions),
        explanation: std::mem::take(&mut products.explanation),
        amounts: if plan.lists_amounts { shown_amounts(html, url, locale, deadline)? } else { Vec::new() },
        ..PageReading::default()
    };
    match plan.mode {
        Mode::Automatic => reading.drafts = drafts(page, &products),
        Mode::Both => {
            reading.complete = Some(Box::new(move |draft, is_alone| complete(plan, draft, &products, is_alone)));
        }
        Mode::Selectors => {}
    }
    Ok(reading)
}

/// Returns what the settings add to the automatic reading.
fn options(plan: &SitePlan) -> Options<'_> {
    let price = plan.field("price").filter(|_| plan.products_only && plan.item.is_none());
    Options {
        price_hint: plan.price_hint.as_ref().and_then(Query::css),
        price_selector: price.and_then(|field| field.selector.as_ref()?.css()),
        explains: plan.explains(),
    }
}

/// Finds the page's other languages, and whether one of them is preferred. A start page is never a translation.
///
/// The preferred URL shares the most leading path segments with a start page. Among equals, it is the shortest. With
/// the start page `/de/`, `/de/lampe` is preferred to `/en/lamp`.
fn languages(page: &Page<'_>, products: &Products) -> Languages {
    let plan = page.plan;
    if plan.mode != Mode::Automatic || plan.start.contains(page.url) {
        return Languages::default();
    }
    let others = products.translations.iter().filter_map(|url| page.on_site(url));
    let others: Vec<_> = others.filter(|url| url != page.page_url).collect();
    let rank = |url: &Url| {
        let shared =
            |start: &Url| start.path().split('/').zip(url.path().split('/')).take_while(|(a, b)| a == b).count();
        (Reverse(plan.start.iter().map(shared).max()), url.as_str().len(), url.to_string())
    };
    let own = rank(page.page_url);
    Languages { is_translation: others.iter().any(|url| rank(url) < own), others }
}

/// Returns the pages of the product's variants, if the crawl follows them.
fn variant_pages(page: &Page<'_>, products: &Products) -> Option<Vec<Url>> {
    let plan = page.plan;
    let pages = products.variant_pages.as_ref().filter(|_| plan.finds_variants() && !plan.only_named_variants)?;
    Some(pages.iter().filter_map(|url| page.on_site(url)).collect())
}

/// Returns an item for each variant of the page's product, or else for each product of this site that it lists.
fn drafts(page: &Page<'_>, products: &Products) -> Vec<Draft> {
    let is_variant = products.own.len() > 1;
    let skips_others = page.plan.only_named_variants && products.own.iter().any(|product| product.is_named);
    let own = products.own.iter().filter(|product| product.is_named || !skips_others).map(|product| {
        let suffix = |variant: &str| if variant.is_empty() { String::new() } else { format!("#{variant}") };
        // The item may be stored under the empty suffix too: if it is the page's only product, or if the variants were
        // once read as one product with this variant's price.
        let former =
            product.former.as_deref().into_iter().chain((!is_variant || product.former.is_some()).then_some(""));
        if page.plan.price_hint.is_some() {
            // The page is one item, as with a selector for the price. It continues the variant that the page shows.
            let variants = [&product.variant, &product.refined, &product.former].into_iter().flatten();
            return Draft { former_suffixes: variants.map(|it| suffix(it)).collect(), ..draft_of(page.plan, product) };
        }
        Draft {
            suffix: suffix(product.variant.as_deref().unwrap_or_default()),
            former_suffixes: former.map(suffix).collect(),
            refined_suffix: product.refined.as_deref().map(suffix),
            is_variant,
            is_named: product.is_named,
            ..draft_of(page.plan, product)
        }
    });
    let listed = products.listed.iter().filter(|_| !page.plan.products_only).filter_map(|product| {
        let own_page = page.on_site(product.url.as_ref()?)?;
        Some(Draft { page: Some(own_page), ..draft_of(page.plan, product) })
    });
    own.chain(listed).collect()
}

/// Adds the automatic fields to an item that selectors have read.
///
/// They come from the product with the item's `sku`. Otherwise, the only item of a page takes the page's own product, and
/// any other item takes the product with its `name`.
fn complete(plan: &SitePlan, draft: &mut Draft, products: &Products, is_alone: bool) {
    let with_same = |name: &str| {
        let value = draft.fields.get(name)?;
        let mut all = products.own.iter().chain(&products.listed);
        all.find(|product| product.fields.get(name).is_some_and(|(other, _)| other == value))
    };
    let product = with_same("sku").or(products.own.first().filter(|_| is_alone)).or_else(|| with_same("name"));
    if let Some(product) = product {
        add(plan, draft, product);
    }
    doubt_misplaced_price(plan, draft, products);
}

/// Doubts a selected price that is crossed out or outside the product's box, unless it is also the automatic one.
fn doubt_misplaced_price(plan: &SitePlan, draft: &mut Draft, products: &Products) {
    let automatic = products.own.first().and_then(|product| product.fields.get("price")).map(|(price, _)| price);
    let is_misplaced = |price: &&Value| products.misplaced_prices.contains(price) && Some(*price) != automatic;
    let Some(price) = draft.fields.get("price").filter(is_misplaced) else { return };
    let reason = if automatic.is_some() { Reason::Rival } else { Reason::Unclear };
    let doubt = item::Doubt::new(reason, price.clone(), automatic.cloned());

    draft
        .doubts
        .push("price: the selected amount is crossed out or belongs to another product; pick it again".to_owned());
    if plan.field(Item::DOUBTS).is_none()
        && let Value::Object(doubts) = draft.fields.entry(Item::DOUBTS.to_owned()).or_insert_with(|| json!({}))
    {
        doubts.insert("price".to_owned(), json!(doubt));
    }
}

fn draft_of(plan: &SitePlan, product: &Product) -> Draft {
    let mut draft = Draft::default();
    add(plan, &mut draft, product);
    draft
}

/// Adds the fields of a product that no selector reads, the source of every value, and the doubts.
fn add(plan: &SitePlan, draft: &mut Draft, product: &Product) {
    let mut sources: Map<String, Value> =
        draft.fields.keys().map(|name| (name.clone(), json!(Source::Selector))).collect();
    for (&name, (value, source)) in product.fields.iter().filter(|(name, _)| plan.field(name).is_none()) {
        let image = value.as_str().filter(|_| name == "image").and_then(|url| Url::parse(url).ok());
        draft.fields.insert(name.to_owned(), image.as_ref().map_or_else(|| value.clone(), url_value));
        sources.insert(name.to_owned(), json!(source));
    }
    draft.fields.insert(Item::SOURCES.to_owned(), Value::Object(sources));
    let mut doubts = Map::new();
    for (&name, doubt) in product.doubts.iter().filter(|(name, _)| plan.field(name).is_none()) {
        doubts.insert(name.to_owned(), json!(doubt));
        draft.doubts.push(warning(plan, name, doubt.reason));
    }
    if !doubts.is_empty() && plan.field(Item::DOUBTS).is_none() {
        draft.fields.insert(Item::DOUBTS.to_owned(), Value::Object(doubts));
    }
}

/// Returns a sentence without the values, so that a run can count the pages that it is about.
fn warning(plan: &SitePlan, name: &str, reason: Reason) -> String {
    let what = match reason {
        Reason::Currency => return format!("{name}: {}", Doubt::Currency),
        Reason::Separator => return format!("{name}: {}", Doubt::Separator),
        Reason::Used => return format!("{name}: it is that of a used offer"),
        _ if name == "price" && plan.price_hint.is_some() => {
            return "price: `price_hint` does not point at one current price of the product; pick it again".to_owned();
        }
        Reason::Declared | Reason::Shown => "the page and its data disagree",
        Reason::Rival if name == "price" => "several amounts could be the price",
        Reason::Rival => "the page contradicts itself",
        Reason::Conditional => "it is only for members, or needs a code",
        Reason::Unconfirmed => "the data of the page may be out of date",
        _ => "the value may be misread",
    };
    format!("{name}: {what}; if it is wrong, set `fields.{name}` and `auto = true`")
}
