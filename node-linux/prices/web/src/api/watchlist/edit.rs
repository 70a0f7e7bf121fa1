//! `PATCH /v1/watchlist/{name}`. It checks all values before it stores one.

use axum::{
    Json,
    extract::{Path, State},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::{
    definition::{Catalog, Kind},
    item::Money,
    page_url,
    price::typed_percentage,
};
use symphony_prices_model::watchlist::{
    History, ProductAlert, ProductView, TrackedProduct, TrackedSite, parse_target, target_text,
};
use symphony_prices_store::{Prices as _, ProductEdit};
use symphony_routes::problem::read_failed;
use symphony_service::format::request::JsonBody;
use symphony_web::WebState;
use url::Url;

use super::writer::{self, Writer};
use crate::api::imports::urls;

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 200;

/// Changes of a tracked product. What is left out stays.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ProductPatch {
    /// Your own title, of which 200 characters are kept; empty for that of the shop.
    pub(crate) title: Option<String>,
    /// Its new address. The history and the alert stay. If another product seems to be there, that is a problem until the
    /// action `same` or `accept` decides.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(crate) url: Option<String>,
    /// Id of the item of a variant; empty for the cheapest that is in stock.
    pub(crate) variant: Option<String>,
    /// Time between checks, such as `6h`; empty for that of `scraper.every`.
    pub(crate) every: Option<String>,
    /// All its tags.
    pub(crate) tags: Option<Vec<String>>,
    /// Replaces its alert, and the watches of its items for the usual recipients.
    pub(crate) alert: Option<AlertRequest>,
    /// A price that it has had, such as `13 USD`. It is then neither the lowest nor the usual one.
    pub(crate) ignore_price: Option<String>,
    /// An ignored price that counts again.
    pub(crate) count_price: Option<String>,
}

/// The conditions of an alert. Those that are left out are off.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct AlertRequest {
    /// A price such as `50`, `€50` or `50 EUR`. It reports the crossing, and each new low below it.
    pub(crate) target: Option<String>,
    /// Reports falls. Without `least_fall`, mails and channels get only the falls that make the price a deal.
    pub(crate) falls: bool,
    /// With `falls`: the least fall in percent, or 0 for none. If it is left out, the percentage stays.
    #[schemars(range(min = 0, max = 100))]
    pub(crate) least_fall: Option<f64>,
    /// Reports any rise.
    pub(crate) rises: bool,
    /// Reports the return to stock.
    pub(crate) back_in_stock: bool,
}

/// Returns a user's title on one line; none if it is empty.
pub(crate) fn own_title(text: &str) -> Option<String> {
    let words: Vec<_> = text.split_whitespace().collect();
    let title: String = words.join(" ").chars().filter(|char| !char.is_control()).take(TITLE_LEN_MAX).collect();
    (!title.is_empty()).then_some(title)
}

/// Reads the least fall of an alert. An empty text stands for none.
pub(crate) fn parse_least_fall(text: &str) -> Result<f64, Problem> {
    let percent = if text.is_empty() { Ok(0.0) } else { typed_percentage(text) };
    percent.map_err(|reason| Mistake::new("least_fall", reason).into())
}

pub(super) async fn patch(
    State(web): State<WebState>,
    Path(name): Path<String>,
    JsonBody(patch): JsonBody<ProductPatch>,
) -> Result<Json<ProductView>, Problem> {
    let writer = Writer::new(&web).await?;
    let tracked = writer.tracked(&name)?;
    let site = tracked.site;
    let product = writer::product(&web, &name).await?;

    let mut settings = tracked.settings.clone();
    settings.every = patch.every.or(settings.every).filter(|every| !every.is_empty());
    settings.tags = patch.tags.or(settings.tags);
    if let Some(text) = &patch.url {
        tracked.move_settings(&mut settings, &new_address(&writer, site, text)?);
    }
    let new_site = (settings != *tracked.settings).then(|| writer.check_site(&tracked, &settings)).transpose()?;
    let moved = new_site.as_ref().and_then(|settings| TrackedSite::from_settings(&name, settings));
    let moved = moved.filter(|moved| moved.url != site.url);
    let alert = patch.alert.map(|request| conditions(&product, &request)).transpose()?;
    let new_rule = alert.map(|alert| writer.check(Kind::Rule, tracked.rule_with(&alert))).transpose()?;

    let mut edits = Vec::from_iter(patch.title.map(|title| (site, ProductEdit::Title(own_title(&title)))));
    if let Some(variant) = patch.variant.filter(|id| id != product.variant.as_deref().unwrap_or_default()) {
        edits.push((site, ProductEdit::Variant(known_variant(&web, &name, variant).await?)));
    }
    if let Some(text) = patch.ignore_price {
        edits.push((site, ProductEdit::Ignore(known_price(&web, &product, "ignore_price", &text).await?)));
    }
    if let Some(text) = patch.count_price {
        edits.push((site, ProductEdit::CountAgain(known_price(&web, &product, "count_price", &text).await?)));
    }
    edits.extend(new_rule.is_some().then_some((site, ProductEdit::DropWatches)));

    let put = |tracked: &TrackedProduct<'_>, catalog: &mut Catalog| {
        new_rule.iter().try_for_each(|rule| tracked.put_rule(catalog, rule.clone()))?;
        new_site.iter().try_for_each(|site| tracked.put_site(catalog, site.clone()))?;
        if moved.is_some() && !site.is_paused { catalog.check_now(&name).map(drop) } else { Ok(()) }
    };
    if let Some(moved) = &moved {
        // This comes first, because a check of an address that the product does not expect may begin a new history.
        writer.edit(&[(site, ProductEdit::Move(moved.hashes.address))]).await?;
    }
    writer.change(&[tracked], &put).await?;
    writer.edit(&edits).await?;
    writer::product(&web, &name).await.map(Json)
}

/// Reads the address to which a product moves, as people paste it.
fn new_address(writer: &Writer<'_>, site: &TrackedSite, text: &str) -> Result<Url, Problem> {
    let refuse = |reason: String| Problem::from(Mistake::new("url", reason));
    let urls = urls::find_all(text).map_err(refuse)?;
    let [url] = urls.as_slice() else { return Err(refuse("give the address of one page".to_owned())) };

    let url = page_url::without_tracking(url);
    match writer.product_at(&page_url::key(&url)).filter(|other| other.id != site.id) {
        Some(_) => Err(refuse("another product on the watchlist has this address; remove that one first".to_owned())),
        None => Ok(url.into_owned()),
    }
}

/// Reads the conditions of a request in the currency of the product.
fn conditions(product: &ProductView, request: &AlertRequest) -> Result<ProductAlert, Problem> {
    let currency = product.price.as_ref().map(|price| price.currency.as_str());
    let target = match request.target.as_deref().map(str::trim).filter(|text| !text.is_empty()) {
        // An unchanged target is kept without parsing. It may have another currency than the price, and the shop may return
        // to that currency.
        text if text == product.alert.target.as_ref().map(target_text).as_deref() => Ok(product.alert.target.clone()),
        text => text.map(|text| parse_target(text, currency)).transpose(),
    };
    let target = target.map_err(|reason| Mistake::new("target", reason))?;
    let least_fall = request.least_fall.map(|least| parse_least_fall(&least.to_string())).transpose()?;
    let AlertRequest { rises, back_in_stock, .. } = *request;
    // Whoever enters a new percentage wants to hear of such falls.
    let falls = request.falls || (least_fall > Some(0.0) && least_fall != product.alert.least_fall);
    Ok(ProductAlert { target, falls, least_fall, rises, back_in_stock })
}

/// Reads a price that the product's history has. `key` names it in an error.
async fn known_price(web: &WebState, product: &ProductView, key: &str, text: &str) -> Result<Money, Problem> {
    let refusal = |reason: String| Problem::from(Mistake::new(key, reason));
    let currency = product.price.as_ref().map(|price| price.currency.as_str());
    let histories =
        web.database.prices().product_histories(&[&product.name]).await.map_err(|error| read_failed(&error))?;
    let prices = || histories.values().flat_map(History::prices);

    // This spelling needs no rules for typed amounts, which refuse "1.299" and other currencies.
    if let Some(price) = prices().find(|price| target_text(price) == text) {
        return Ok(price.clone());
    }
    let typed = parse_target(text, currency).map_err(refusal)?;
    let known = prices().find(|price| price.is_same(&typed)).cloned();
    known.ok_or_else(|| refusal(format!("the product has not had the price {typed}")))
}

async fn known_variant(web: &WebState, name: &str, id: String) -> Result<Option<String>, Problem> {
    let variants = web.database.prices().product_variants(name).await.map_err(|error| read_failed(&error))?;
    if id.is_empty() {
        Ok(None)
    } else if variants.iter().any(|item| item.id == id) {
        Ok(Some(id))
    } else {
        Err(Mistake::new("variant", "the shop does not list it; choose another").into())
    }
}
