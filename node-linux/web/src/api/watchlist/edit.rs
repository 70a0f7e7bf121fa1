//! `PATCH /v1/watchlist/{name}`. It checks all values before it stores one.

use axum::{
    Json,
    extract::{Path, State},
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};
use symphony_model::{
    definition::{Expected, Kind},
    watchlist::{ProductAlert, ProductView, parse_target},
};
use symphony_pipeline::problem::read_failed;
use symphony_protocols::http::Problem;
use symphony_service::format::request::JsonBody;
use symphony_store::ProductEdit;

use super::{
    alert::{self, AlertRequest},
    writer::{self, NewSettings, Writer},
};
use crate::WebState;

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 200;

/// Changes of a tracked product. What is left out stays.
#[derive(Default, Serialize, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct ProductPatch {
    /// Your own title, of which 200 characters are kept; empty for that of the shop.
    pub(crate) title: Option<String>,
    /// Id of the item of a variant; empty for the cheapest that is in stock.
    pub(crate) variant: Option<String>,
    /// Time between checks, such as `6h`; empty for that of `scraper.every`.
    pub(crate) every: Option<String>,
    /// All its tags.
    pub(crate) tags: Option<Vec<String>>,
    /// Replaces its alert, and the watches of its items for the usual recipients.
    pub(crate) alert: Option<AlertRequest>,
}

/// Returns a user's title on one line; none if it is empty.
pub(crate) fn own_title(text: &str) -> Option<String> {
    let words: Vec<_> = text.split_whitespace().collect();
    let title: String = words.join(" ").chars().filter(|char| !char.is_control()).take(TITLE_LEN_MAX).collect();
    (!title.is_empty()).then_some(title)
}

pub(super) async fn patch(
    State(web): State<WebState>,
    Path(name): Path<String>,
    JsonBody(patch): JsonBody<ProductPatch>,
) -> Result<Json<ProductView>, Problem> {
    let writer = Writer::new(&web).await?;
    let site = writer.site(&name)?;
    let product = writer::product(&web, &name).await?;

    let mut values = Map::new();
    values.extend(patch.every.map(|every| ("every".to_owned(), json!((!every.is_empty()).then_some(every)))));
    values.extend(patch.tags.map(|tags| ("tags".to_owned(), json!(tags))));
    let new_site = (!values.is_empty()).then(|| writer.site_with(site, values)).transpose()?;
    let new_rule = patch.alert.map(|request| rule(&writer, &product, &request)).transpose()?;

    let mut edits = Vec::from_iter(patch.title.map(|title| (site, ProductEdit::Title(own_title(&title)))));
    if let Some(variant) = patch.variant.filter(|id| id != product.variant.as_deref().unwrap_or_default()) {
        edits.push((site, ProductEdit::Variant(known_variant(&web, &name, variant).await?)));
    }

    if let Some(rule) = &new_rule {
        writer.put(Kind::Rule, new_rule.as_slice()).await?;
        writer
            .change(Kind::Rule, &[&rule.name], &|catalog, name| catalog.set_paused(Kind::Rule, name, false).map(drop))
            .await?;
        edits.push((site, ProductEdit::DropWatches));
    }
    writer.edit(&edits).await?;
    writer.put(Kind::Site, new_site.as_slice()).await?;
    writer::product(&web, &name).await.map(Json)
}

/// Returns the rule of a product with other conditions.
fn rule(writer: &Writer<'_>, product: &ProductView, request: &AlertRequest) -> Result<NewSettings, Problem> {
    let currency = product.price.as_ref().map(|price| price.currency.as_str());
    let target = match request.target.as_deref().map(str::trim).filter(|text| !text.is_empty()) {
        // The shop may return to the currency of this target.
        text if text == product.alert.target.as_ref().map(alert::target_text).as_deref() => {
            Ok(product.alert.target.clone())
        }
        text => text.map(|text| parse_target(text, currency)).transpose(),
    };
    let target = target.map_err(|reason| Problem::unprocessable(format!("target: {reason}")))?;
    let AlertRequest { falls, rises, back_in_stock, .. } = *request;

    let before = writer.defined.own_rules().remove(product.name.as_str());
    let name = before.map_or(&product.name, |rule| &rule.name).clone();
    let mut keys = before.and_then(|rule| rule.settings.as_object().cloned()).unwrap_or_default();
    keys.insert("name".into(), json!(name));
    keys.insert("site".into(), json!(product.name));
    alert::set_conditions(&mut keys, &ProductAlert { target, falls, rises, back_in_stock });
    alert::make_per_product(&mut keys);

    let expected = before.map_or(Expected::Absent, |rule| Expected::Version(rule.version));
    Ok(NewSettings { name, settings: writer.check(Kind::Rule, keys)?, expected })
}

async fn known_variant(web: &WebState, name: &str, id: String) -> Result<Option<String>, Problem> {
    let variants = web.database.product_variants(name).await.map_err(|error| read_failed(&error))?;
    if id.is_empty() {
        Ok(None)
    } else if variants.iter().any(|item| item.id == id) {
        Ok(Some(id))
    } else {
        Err(Problem::unprocessable("variant: the shop does not list it; choose another"))
    }
}
