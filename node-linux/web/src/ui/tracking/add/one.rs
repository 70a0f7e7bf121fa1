//! Adds one URL: shows its preview, and lets the user choose the product or its whole shop, and pick the price.

use axum::{
    extract::Path,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use symphony_model::{
    definition::{DefinitionView, Kind, SiteTable},
    item::{Item, Source},
    preview::SitePreview,
};
use symphony_notify::{many, product_page};
use symphony_protocols::http::Problem;
use url::Url;

use super::{ADDRESSES, BELOW, SITE, choices, first_step, known, preview, save, summary, with_choices};
use crate::{
    api::imports::WantedSite,
    ui::{
        forms::{
            form::{self, Control, FormData, Input},
            operator::{Operator, Submitted},
        },
        frame::{layout::Section, response::Page},
        tracking::site,
        watchlist::done::Done,
        widgets::value,
    },
};

/// Most items of a shop, or variants of a product, that are shown.
const SHOWN_MAX: usize = 4;

/// The currency of a price whose page names none.
const UNKNOWN: &str = "XXX";

const CURRENCY: Input = Input::new(
    "currency",
    "Currency",
    Control::Text,
    "The page does not make it clear. Give its code, such as EUR or USD.",
);

/// What was read at a URL.
struct Reading {
    /// As the page of a product.
    product: SitePreview,
    /// As the start of a shop, if it is no product.
    shop: Option<SitePreview>,
}

pub(super) async fn respond(operator: &Operator, data: FormData, url: &Url) -> Response {
    let mut refusal = None;
    if data.get("action") == "save" {
        match async { save(operator, vec![wanted(operator, &data, url).await?]).await }.await {
            Ok(response) => return response,
            Err(problem) => refusal = Some(problem),
        }
    }
    let reading = match read(operator, &data, url).await {
        Ok(reading) => reading,
        Err(problem) => return first_step(operator, &data, Some(&problem)).await.into_response(),
    };
    if let Some(item) = reading.product.items.first()
        && let Some(page) = known::by_preview(&operator.console.web, item).await
    {
        return Done::Known.redirect(&page);
    }
    let main = review(operator, data, url, &reading, refusal.as_ref()).await;
    Page { shows_pictures: true, ..operator.page(Section::Watchlist, "Add a product", main, refusal.as_ref()).await }
        .into_response()
}

/// Returns the settings with which the URL is read as a product.
fn product_settings(data: &FormData, url: &Url) -> SiteTable {
    SiteTable { browser: data.has("browser").then_some(true), ..WantedSite::for_product(url).site }
}

async fn read(operator: &Operator, data: &FormData, url: &Url) -> Result<Reading, Problem> {
    let mut site = product_settings(data, url);
    let product = preview(operator, &site).await?;
    site.products_only = None;
    let shop = if product.items.is_empty() { Some(preview(operator, &site).await?) } else { None };
    match &shop {
        Some(shop) if shop.is_file && shop.items.is_empty() => {
            Err(Problem::unprocessable("this address is a file, not a page. If it is a price list, add it under Lists"))
        }
        Some(shop) if product.is_unreachable && shop.items.is_empty() => Err(Problem::unprocessable(format!(
            "the page cannot be fetched: {}. Check that the address opens in your browser. If it does, the shop may \
             refuse robots: try later, or ask it for a price list",
            product.failure.unwrap_or_default().trim_end_matches('.')
        ))),
        _ => Ok(Reading { product, shop }),
    }
}

async fn wanted(operator: &Operator, data: &FormData, url: &Url) -> Result<WantedSite, Problem> {
    let mut site = product_settings(data, url);
    let mut currency = data.get("shown_currency").to_owned();
    if let Some(code) = data.filled(CURRENCY.key) {
        currency = code.to_uppercase();
        site.currency = Some(currency.clone());
    }
    match (data.get("scope"), data.filled("price")) {
        ("product", None) if data.has("needs_price") => {
            return Err(Problem::unprocessable("pick the price from the amounts on the page"));
        }
        ("product", None) => {}
        ("product", Some(selector)) => currency = pick(operator, &mut site, selector).await?,
        (_, Some(_)) => {
            return Err(Problem::unprocessable(
                "a picked price holds only for this page: track this product, or pick none",
            ));
        }
        (scope, None) => {
            site.products_only = None;
            let home = url.join("/").ok().filter(|_| scope == "shop");
            site.start = Some(vec![home.as_ref().unwrap_or(url).to_string()]);
        }
    }
    with_choices(WantedSite { site, ..WantedSite::default() }, data, &currency)
}

/// Gives a site the hint for its price, and tries that. Returns the currency.
async fn pick(operator: &Operator, site: &mut SiteTable, selector: &str) -> Result<String, Problem> {
    site.set_pick(selector);
    let items = preview(operator, site).await?.items;
    let picked = items.first().filter(|item| item.source("price") == Some(Source::Selector));
    let refusal = "this amount is crossed out or belongs to another product, or the page has changed; pick another";
    let (_, price) = picked.and_then(Item::price).ok_or_else(|| Problem::unprocessable(refusal))?;
    Ok(price.currency)
}

async fn review(
    operator: &Operator,
    mut data: FormData,
    url: &Url,
    reading: &Reading,
    refusal: Option<&Problem>,
) -> Markup {
    let Reading { product, shop } = reading;
    let found = shop.as_ref().unwrap_or(product);
    let prices = found.items.iter().filter_map(|item| Some(item.price()?.1));
    let currency = prices.chain(product.amounts.iter().map(|it| it.price.clone())).next().map(|price| price.currency);
    let shop_scope = if shop.is_some() { "from_here" } else { "shop" };
    let offers_product = shop.is_none() || !product.amounts.is_empty();
    let offers_shop = !found.items.is_empty();
    if !data.has("scope") {
        data.set("scope", if shop.is_some() && offers_shop { shop_scope } else { "product" });
    }
    let unit = currency.as_deref().map(|code| if code == UNKNOWN { "" } else { code });
    let scope = |value: &str, label: &str| {
        html! { label.check { input type="radio" name="scope" value=(value) checked[data.get("scope") == value]; (label) } }
    };
    html! {
        div.heading { h1 { "Add a product" } p { (value::source(url.as_str())) } }
        (form::refusal(refusal, &[&SITE[..], &[BELOW, CURRENCY]].concat()))
        form.card.panel method="post" action="/app/add" {
            (operator.csrf)
            (data.hidden(&[ADDRESSES.key, "browser"]))
            input type="hidden" name="shown_currency" value=[&currency];
            @if shop.is_some() { input type="hidden" name="needs_price" value="true"; }
            (findings(reading))
            @if offers_product || offers_shop {
                (amounts(product, &data, shop.is_some() && offers_shop))
                fieldset {
                    legend { "Track" }
                    @if offers_product { (scope("product", "this product")) }
                    @if offers_shop { (scope(shop_scope, "the whole shop")) }
                }
                @if unit == Some("") { div.inputs { (CURRENCY.render(&data)) } }
                (choices(operator, &data, unit).await)
            }
            div.toolbar {
                @if offers_product || offers_shop { button name="action" value="save" { "Track it" } }
                @if shop.is_some() && !data.has("browser") {
                    button.quiet[!product.needs_browser] name="browser" value="true" { "Read it with a browser" }
                }
                a.button.quiet href="/app/add" { "Another address" }
            }
        }
    }
}

/// Returns the items, or else why there are none and what to try.
fn findings(Reading { product, shop }: &Reading) -> Markup {
    let found = shop.as_ref().unwrap_or(product);
    let advice = match (product.needs_browser, product.amounts.is_empty()) {
        (true, _) => {
            "The page is empty until its scripts run. Read it with a browser, which needs Chromium on the server."
        }
        (false, false) => "If it is the page of a product, pick its price below.",
        (false, true) => "It shows no amount of money either. Paste the address of one product’s own page.",
    };
    html! {
        @if shop.is_some() && !found.items.is_empty() {
            p { "This is not the page of one product. These are among the first products of its shop:" }
        } @else if shop.is_some() {
            p.banner.bad { (value::prose(&value::capitalized(product.failure.as_deref().unwrap_or_default()))) ". " (advice) }
        }
        @for (index, item) in found.items.iter().take(SHOWN_MAX).enumerate() {
            (summary(item, found.picture.as_deref().filter(|_| index == 0)))
        }
        @if shop.is_none() && found.items.len() > SHOWN_MAX {
            p.muted { "And " (many((found.items.len() - SHOWN_MAX) as u64, "more variant")) "." }
        }
        // Doubts stand beside their values already.
        @if found.items.iter().all(|item| item.doubts().is_empty()) {
            @for warning in &found.warnings { p.remark { (value::prose(&value::capitalized(warning))) "." } }
        }
    }
}

/// Returns the amounts of the page as a choice. It is open if the price is missing or uncertain.
fn amounts(product: &SitePreview, data: &FormData, is_shop: bool) -> Markup {
    let item = product.items.first();
    let picked = data.get("price");
    let price = item.and_then(Item::price).map(|(_, price)| price);
    let is_certain = price.is_some() && item.is_some_and(|item| !item.doubts().contains_key("price"));
    html! {
        @if !product.amounts.is_empty() {
            details open[!picked.is_empty() || data.has("version") || !(is_certain || is_shop)] {
                summary { "Is the price wrong or missing? Pick it from the page." }
                fieldset.amounts {
                    legend { "The price is" }
                    label.check {
                        input type="radio" name="price" value="" checked[picked.is_empty()];
                        @match &price { Some(price) => span { b { (price) } ", as read above" }, None => "none of these" }
                    }
                    @for amount in &product.amounts {
                        label.check {
                            input type="radio" name="price" value=(amount.selector) checked[picked == amount.selector];
                            span {
                                b { (amount.price) } " " span.muted { "in “" (amount.context) "”" }
                                @if amount.is_crossed_out { " " span.badge.wait { "crossed out" } }
                                @if amount.is_positional { " " span.badge.wait { "found only by its position" } }
                            }
                        }
                    }
                    @if product.items.len() > 1 { p.hint { "With a picked price, the variants become one item." } }
                }
            }
        }
    }
}

/// `GET /app/sites/{name}/price`.
pub(crate) async fn correction(operator: Operator, Path(name): Path<String>) -> Page {
    Box::pin(show_correction(&operator, &name, None, None)).await
}

/// `POST /app/sites/{name}/price`.
pub(crate) async fn correct(Path(name): Path<String>, Submitted(operator, data): Submitted) -> Response {
    let saved = async {
        let mut keys = without_pick(&operator.definition(Kind::Site, &name).await?)?;
        if let Some(selector) = data.filled("price") {
            pick(&operator, &mut keys, selector).await?;
        }
        operator.save(Kind::Site, &name, Some(data.get("version")), &keys.into()).await
    };
    match Box::pin(saved).await {
        Ok(_) => Done::Check.redirect(&product_page(&name)),
        Err(problem) => Box::pin(show_correction(&operator, &name, Some(data), Some(&problem))).await.into_response(),
    }
}

async fn show_correction(operator: &Operator, name: &str, data: Option<FormData>, refusal: Option<&Problem>) -> Page {
    let read = async {
        let site = operator.definition(Kind::Site, name).await?;
        Ok((preview(operator, &without_pick(&site)?).await?, site))
    };
    let (product, site) = match read.await {
        Ok(read) => read,
        Err(problem) => return operator.failure(&problem).await,
    };
    let mut data = data.unwrap_or_else(|| {
        let table = SiteTable::from(&site.settings);
        let selector = table.pick().unwrap_or_default();
        FormData(vec![("price".to_owned(), selector.to_owned())])
    });
    data.set("version", site.version.to_string());
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/" { "Watchlist" } " / " a href=(product_page(name)) { "Product" } }
        div.heading { h1 { "Pick the price" } }
        (form::refusal(refusal, &[]))
        form.card.panel method="post" action={ (site::url(name)) "/price" } {
            (operator.csrf)
            (data.hidden(&["version"]))
            @if let Some(item) = product.items.first() { (summary(item, product.picture.as_deref())) }
            @if product.amounts.is_empty() {
                p.banner.bad { "The page shows no amount to pick. " (value::prose(&value::capitalized(product.failure.as_deref().unwrap_or_default()))) }
            } @else {
                (amounts(&product, &data, false))
                div.toolbar { button { "Save" } }
            }
        }
    };
    Page { shows_pictures: true, ..operator.page(Section::Watchlist, "Pick the price", main, refusal).await }
}

/// Returns the settings of a product's site without a picked price.
fn without_pick(site: &DefinitionView) -> Result<SiteTable, Problem> {
    let mut table = SiteTable::from(&site.settings);
    table.product_url().ok_or_else(|| Problem::unprocessable("the site is not that of one product"))?;
    table.remove_pick();
    Ok(table)
}
