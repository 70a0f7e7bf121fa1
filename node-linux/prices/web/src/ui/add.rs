//! The page `/app/add`: previews pasted URLs, and saves them as sites with their alerts.

mod known;
mod many;
mod one;
mod pick;
mod shared;
mod variants;

use std::collections::HashSet;

use axum::{
    Extension,
    extract::Query,
    http::Method,
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use serde_json::json;
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::{definition::RuleTable, item::Item, page_url, stock::Stock};
use symphony_prices_model::watchlist::{ProductAlert, make_per_product, parse_target, set_conditions};
use symphony_web::ui::forms::background::Jobs;
use url::Url;

pub(crate) use self::pick::{correct, correction};
use crate::wording::health::product_page;
use symphony_web::ui::{
    account::settings,
    forms::{
        form::{self, Control, FormData, INTERVALS, Input},
        operator::{Operator, Submitted},
    },
    frame::{layout::Section, response::Page},
    stored_items::items,
    tracking::site,
    widgets::{fields, list, money},
};

use super::import;
use crate::{
    api::{
        imports::{IMPORTED_MAX, Import, ImportReport, WantedSite, urls},
        watchlist::edit::parse_least_fall,
    },
    ui::watchlist::{
        done::Done,
        settings::{FALLS, LEAST_FALL, falls},
    },
};

const ADDRESSES: Input = Input::new(
    "addresses",
    "Address of a product or a shop",
    Control::Lines,
    "Paste one, or many with one on each line. You will see what is read before anything is saved.",
);

/// The keys of a site that the user chooses.
const SITE: [Input; 2] = [
    Input::new("every", "How often", Control::Choice(INTERVALS), ""),
    Input::new("tags", "Tags", Control::Words, "Optional, with commas between them."),
];

const RISES: Input = Input::new("rises", "the price rises", Control::Checkbox, "");
const BACK: Input = Input::new("back", "it is back in stock", Control::Checkbox, "");
const BELOW: Input = Input::new("below", "Only when it is at or below", Control::Text, "");

/// `GET /app/add`, perhaps with a shared URL.
pub(crate) async fn page(operator: Operator, Query(query): Query<Vec<(String, String)>>) -> Page {
    let mut data = FormData::default();
    data.set(ADDRESSES.key, shared::addresses(&FormData(query)).unwrap_or_default());
    first_step(&operator, &data, None).await
}

/// `POST /app/add`.
pub(crate) async fn submit(Extension(jobs): Extension<Jobs>, Submitted(operator, mut data): Submitted) -> Response {
    let urls = match read(data.get(ADDRESSES.key)) {
        Ok(urls) => urls,
        Err(reason) => {
            return first_step(&operator, &data, Some(&Problem::unprocessable(reason))).await.into_response();
        }
    };
    // The first step's form has only the addresses, so the choices get their defaults.
    if !data.has("every") {
        for (key, text) in [("every", "1h"), (FALLS.key, "true"), (BACK.key, "true")] {
            data.set(key, text);
        }
    }
    match urls.as_slice() {
        [url] => match known::by_address(&operator.console.web, url).await {
            Some(page) => Done::Known.redirect(&page),
            None => {
                let back = list::url("/app/add", [("url", url.as_str())]);
                jobs.respond(&operator, &back, |previewer| one::respond(previewer, data, url.clone())).await
            }
        },
        urls => Box::pin(many::respond(&operator, data, urls)).await,
    }
}

/// Returns each URL once.
fn read(text: &str) -> Result<Vec<Url>, String> {
    let mut urls = urls::find_all(text)?;
    let mut seen = HashSet::new();
    urls.retain(|url| seen.insert(page_url::key(url)));
    match urls.len() {
        0 => Err("paste the address of a product's page".to_owned()),
        1..=IMPORTED_MAX => Ok(urls),
        _ => Err(format!("add up to {IMPORTED_MAX} addresses at a time")),
    }
}

async fn first_step(operator: &Operator, data: &FormData, refusal: Option<&Problem>) -> Page {
    let main = html! {
        div.heading { h1 { "Add a product" } }
        (form::refusal(refusal, &[]))
        form.card.panel method="post" action="/app/add" {
            (operator.csrf)
            (ADDRESSES.render(data))
            div.toolbar { button { "Read it" } }
        }
        p.part {
            "Or " a href="/app/import" { "import addresses from a file or from changedetection.io" }
            ", or " a href="/app/lists" { "add a supplier’s price list" } "."
        }
        (shared::shortcuts(operator))
    };
    operator.page(Section::Start, "Add a product", main, refusal).await
}

/// Adds the user's choices to a site. A target is in `currency`.
fn with_choices(wanted: WantedSite, data: &FormData, currency: &str) -> Result<WantedSite, Problem> {
    let currency = Some(currency).filter(|code| !code.is_empty());
    let target = data.filled(BELOW.key).map(|text| parse_target(text, currency)).transpose();
    let target = target.map_err(|reason| Mistake::new(BELOW.key, reason))?;
    let least_fall = Some(parse_least_fall(data.get(LEAST_FALL.key))?).filter(|least| *least > 0.0);
    if least_fall.is_some() && target.is_some() {
        return Err(Mistake::new(BELOW.key, "enter either this price or a percentage").into());
    }
    let falls = least_fall.is_some() || (target.is_none() && data.has(FALLS.key));
    let conditions =
        ProductAlert { target, falls, least_fall, rises: data.has(RISES.key), back_in_stock: data.has(BACK.key) };

    let mut rule = RuleTable::default();
    set_conditions(&mut rule, &conditions);
    let is_product = wanted.site.has_only_item_pages();
    if is_product {
        make_per_product(&mut rule);
    }
    Ok(WantedSite {
        site: data.apply_to(&json!(wanted.site), &SITE).into(),
        rule: (is_product || conditions != ProductAlert::default()).then_some(rule),
        ..wanted
    })
}

/// Adds sites. Leads to the page of a single one, and else tells what became of each.
async fn save(operator: &Operator, sites: Vec<WantedSite>) -> Result<Response, Problem> {
    let are_products = sites.iter().all(|wanted| wanted.site.has_only_item_pages());
    let report: ImportReport = operator.send(Method::POST, "/v1/imports", &Import { sites }).await?;
    match (report.added.as_slice(), report.left_out.as_slice()) {
        ([name], []) if are_products => Ok(Done::Added.redirect(&product_page(name))),
        ([name], []) => Ok(Redirect::to(&site::url(name)).into_response()),
        ([], [only]) if only.tracked_by.is_none() => Err(Mistake::from_text(only.key.as_deref(), &only.reason).into()),
        // For example, the form was sent twice.
        ([], [only])
            if are_products
                && let Some(name) = &only.tracked_by
                && let Some(page) = known::by_name(&operator.console.web, name).await? =>
        {
            Ok(Done::Known.redirect(&page))
        }
        _ => Ok(import::report(operator, &report).await.into_response()),
    }
}

/// Returns the inputs for the interval, the tags and the alert. With a currency, a limit can be typed.
async fn choices(operator: &Operator, data: &FormData, currency: Option<&str>) -> Markup {
    html! {
        fieldset {
            legend { "Tell me when…" }
            div.sentence {
                (falls(data))
                @if let Some(currency) = currency {
                    span.amount {
                        label for=(BELOW.key) { "only at or below" }
                        input id=(BELOW.key) type="text" name=(BELOW.key) value=(data.verbatim(BELOW.key))
                            inputmode="decimal" autocomplete="off" aria-describedby="unit";
                        span #unit { (currency) }
                    }
                }
            }
            (RISES.render(data))
            (BACK.render(data))
            (settings::missing_mail_server(operator).await)
        }
        (form::inputs(&SITE, data))
    }
}

/// Returns picture, title, price and stock of an item.
fn summary(item: &Item, picture: Option<&str>) -> Markup {
    html! {
        div.product {
            @if let Some(picture) = picture.filter(|it| it.starts_with("data:image/")) { img src=(picture) alt=""; }
            div {
                b { (items::title(item)) }
                p {
                    @if item.price().is_some() { span.price { (items::marked_price(item)) } } @else { span.alarm { "No price" } }
                    @if let Some(stock) = Stock::from_item(item) { " " (money::stock(stock)) }
                }
            }
        }
        (fields::doubts(item))
    }
}
