//! Lets the user pick the price from the amounts of a page, while adding a product or later.

use axum::{
    Extension,
    extract::Path,
    response::{IntoResponse as _, Response},
};
use maud::{Markup, html};
use symphony_adapters::http::Problem;
use symphony_model::{
    definition::{DefinitionView, Kind, SiteTable},
    item::{Item, Source},
    preview::SitePreview,
};
use symphony_web::ui::{
    forms::{
        background::Jobs,
        form::{self, FormData},
        operator::{Operator, Submitted},
        previewer::Previewer,
    },
    frame::{layout::Section, response::Page},
    tracking::site,
    widgets::value,
};

use super::summary;
use crate::{ui::watchlist::done::Done, wording::health::product_page};

pub(super) const NEEDS_BROWSER: &str =
    "The page is empty until its scripts run. Read it with a browser, which needs Chromium on the server.";

/// `GET /app/sites/{name}/price`.
pub(crate) async fn correction(
    operator: Operator,
    Extension(jobs): Extension<Jobs>,
    Path(name): Path<String>,
) -> Response {
    let back = product_page(&name);
    let show =
        |previewer| async move { Box::pin(show_correction(&previewer, &name, None, None)).await.into_response() };
    jobs.respond(&operator, &back, show).await
}

/// `POST /app/sites/{name}/price`.
pub(crate) async fn correct(
    Extension(jobs): Extension<Jobs>,
    Path(name): Path<String>,
    Submitted(operator, data): Submitted,
) -> Response {
    jobs.respond(&operator, &product_page(&name), |previewer| save_correction(previewer, name, data)).await
}

/// Gives a site the hint for its price, and tries that. Returns the currency.
pub(super) async fn pick(previewer: &Previewer, site: &mut SiteTable, selector: &str) -> Result<String, Problem> {
    site.set_pick(selector);
    let items = previewer.read(site).await?.items;
    let picked = items.first().filter(|item| item.source("price") == Some(Source::Selector));
    let refusal = "this amount is crossed out or belongs to another product, or the page has changed; pick another";
    let (_, price) = picked.and_then(Item::price).ok_or_else(|| Problem::unprocessable(refusal))?;
    Ok(price.currency)
}

/// Returns the amounts of the page as a choice. It is open if the price is missing or uncertain.
pub(super) fn amounts(product: &SitePreview, data: &FormData, is_shop: bool) -> Markup {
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

/// Returns whether a page was read, and has shown no price that is beyond doubt.
pub(super) fn may_need_browser(product: &SitePreview) -> bool {
    let has_price = |item: &Item| item.price().is_some() && !item.doubts().contains_key("price");
    !product.is_blocked && !product.items.iter().any(has_price)
}

async fn save_correction(previewer: Previewer, name: String, mut data: FormData) -> Response {
    if data.get("action") == "browser" {
        data.set("browser", "true");
        data.set("price", "");
        return Box::pin(show_correction(&previewer, &name, Some(data), None)).await.into_response();
    }

    let operator = &previewer.operator;
    let saved = async {
        let mut keys = without_pick(&operator.definition(Kind::Site, &name).await?, data.has("browser"))?;
        if let Some(selector) = data.filled("price") {
            pick(&previewer, &mut keys, selector).await?;
        }
        operator.save(Kind::Site, &name, Some(data.get("version")), &keys.into()).await
    };
    match Box::pin(saved).await {
        Ok(_) => Done::Check.redirect(&product_page(&name)),
        Err(problem) => Box::pin(show_correction(&previewer, &name, Some(data), Some(&problem))).await.into_response(),
    }
}

async fn show_correction(previewer: &Previewer, name: &str, data: Option<FormData>, refusal: Option<&Problem>) -> Page {
    let operator = &previewer.operator;
    let adds_browser = data.as_ref().is_some_and(|data| data.has("browser"));
    let read = async {
        let site = operator.definition(Kind::Site, name).await?;
        Ok((previewer.read(&without_pick(&site, adds_browser)?).await?, site))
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
    let has_browser = adds_browser || SiteTable::from(&site.settings).browser == Some(true);
    let can_save = !product.amounts.is_empty() || (adds_browser && !product.items.is_empty());
    let main = html! {
        nav.path aria-label="Breadcrumb" { a href="/app/" { "Watchlist" } " / " a href=(product_page(name)) { "Product" } }
        div.heading { h1 { "Pick the price" } }
        (form::refusal(refusal, &[]))
        form.card.panel method="post" action={ (site::url(name)) "/price" } {
            (operator.csrf)
            (data.hidden(&["version", "browser"]))
            @if let Some(item) = product.items.first() { (summary(item, product.picture.as_deref())) }
            @if product.needs_browser {
                p.banner.bad { (NEEDS_BROWSER) }
            } @else if !can_save {
                p.banner.bad { "The page shows no amount to pick. " (value::prose(&value::capitalized(product.failure.as_deref().unwrap_or_default()))) }
            }
            (amounts(&product, &data, false))
            div.toolbar {
                @if can_save { button { "Save" } }
                @if !has_browser && may_need_browser(&product) {
                    button.quiet[!product.needs_browser] name="action" value="browser" { "Read it with a browser" }
                }
            }
        }
    };
    Page { shows_pictures: true, ..operator.page(Section::Start, "Pick the price", main, refusal).await }
}

/// Returns the settings of a product's site without a picked price.
fn without_pick(site: &DefinitionView, adds_browser: bool) -> Result<SiteTable, Problem> {
    let mut table = SiteTable::from(&site.settings);
    table.only_page().ok_or_else(|| Problem::unprocessable("the site is not that of one product"))?;
    table.remove_pick();
    table.browser = adds_browser.then_some(true).or(table.browser);
    Ok(table)
}
