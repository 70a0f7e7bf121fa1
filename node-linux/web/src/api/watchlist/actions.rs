//! `POST /v1/watchlist/actions`: does one thing to several tracked products.

use std::collections::BTreeSet;

use axum::{Json, extract::State};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use serde_json::{Map, json};
use symphony_model::{
    definition::{Expected, Kind},
    watchlist::TrackedSite,
};
use symphony_protocols::http::Problem;
use symphony_service::format::request::JsonBody;
use symphony_store::ProductEdit;

use super::writer::Writer;
use crate::WebState;

/// Most products in one request.
const PRODUCTS_MAX: usize = 200;

/// What is done to products.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProductAction {
    /// Asks for a check now. Paused products are left out.
    Check,
    /// Stops their checks.
    Pause,
    /// Lets their checks go on.
    Resume,
    /// Adds `tag`.
    Tag,
    /// Removes `tag`.
    Untag,
    /// Takes the other product that is at the address as the successor.
    Accept,
    /// Removes their sites and their alerts. The history stays.
    Remove,
}

/// An action for some products.
#[derive(Serialize, Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
#[schemars(rename = "ProductActionRequest")]
pub(crate) struct ActionRequest {
    /// The action.
    pub(crate) action: ProductAction,
    /// The names of 1 to 200 products.
    #[schemars(length(min = 1, max = PRODUCTS_MAX))]
    pub(crate) products: Vec<String>,
    /// For `tag` and `untag`.
    pub(crate) tag: Option<String>,
}

/// The result of an action.
#[derive(Serialize, Deserialize, JsonSchema)]
#[schemars(rename = "ProductActionReport")]
pub(crate) struct ActionReport {
    /// The products to which it was done.
    pub(crate) products: Vec<String>,
}

pub(super) async fn run(
    State(web): State<WebState>,
    JsonBody(request): JsonBody<ActionRequest>,
) -> Result<Json<ActionReport>, Problem> {
    let ActionRequest { action, products, tag } = request;
    let writer = Writer::new(&web).await?;
    if !(1..=PRODUCTS_MAX).contains(&products.len()) {
        return Err(Problem::unprocessable(format!("choose 1 to {PRODUCTS_MAX} products")));
    }
    let mut sites =
        BTreeSet::from_iter(products).iter().map(|name| writer.site(name)).collect::<Result<Vec<_>, _>>()?;
    sites.retain(|site| !site.is_paused || !matches!(action, ProductAction::Check | ProductAction::Accept));
    let names: Vec<_> = sites.iter().map(|site| site.name.as_str()).collect();

    match action {
        ProductAction::Check => check(&writer, &names).await?,
        ProductAction::Accept => {
            writer.edit(&for_each(&sites, &ProductEdit::AcceptSuccessor)).await?;
            check(&writer, &names).await?;
        }
        ProductAction::Pause | ProductAction::Resume => {
            let is_paused = action == ProductAction::Pause;
            writer
                .change(Kind::Site, &names, &|catalog, name| catalog.set_paused(Kind::Site, name, is_paused).map(drop))
                .await?;
        }
        ProductAction::Tag | ProductAction::Untag => {
            let tag = tag.as_deref().map(str::trim).filter(|tag| !tag.is_empty());
            let tag = tag.ok_or_else(|| Problem::unprocessable("tag: give the tag"))?;
            set_tag(&writer, &sites, tag, action == ProductAction::Tag).await?;
        }
        ProductAction::Remove => {
            writer.edit(&for_each(&sites, &ProductEdit::DropWatches)).await?;
            remove(&writer, &names).await?;
        }
    }
    Ok(Json(ActionReport { products: names.into_iter().map(str::to_owned).collect() }))
}

fn for_each<'a>(sites: &[&'a TrackedSite], edit: &ProductEdit) -> Vec<(&'a TrackedSite, ProductEdit)> {
    sites.iter().map(|site| (*site, edit.clone())).collect()
}

async fn check(writer: &Writer<'_>, names: &[&str]) -> Result<(), Problem> {
    writer.change(Kind::Site, names, &|catalog, name| catalog.check_now(name).map(drop)).await
}

async fn set_tag(writer: &Writer<'_>, sites: &[&TrackedSite], tag: &str, is_wanted: bool) -> Result<(), Problem> {
    let mut changed = Vec::new();
    for site in sites.iter().filter(|site| site.tags.iter().any(|own| own == tag) != is_wanted) {
        let others = site.tags.iter().map(String::as_str).filter(|own| *own != tag);
        let tags: Vec<_> = others.chain(is_wanted.then_some(tag)).collect();
        changed.push(writer.site_with(site, Map::from_iter([("tags".to_owned(), json!(tags))]))?);
    }
    writer.put(Kind::Site, &changed).await
}

/// Removes the sites first, so that none runs without its alert.
async fn remove(writer: &Writer<'_>, names: &[&str]) -> Result<(), Problem> {
    let own_rules = writer.defined.own_rules();
    let rules: Vec<_> = names.iter().filter_map(|name| Some(own_rules.get(name)?.name.as_str())).collect();
    for (kind, names) in [(Kind::Site, names), (Kind::Rule, &rules)] {
        writer
            .change(kind, names, &|catalog, name| catalog.remove(kind, name, Expected::Anything, &[]).map(drop))
            .await?;
    }
    Ok(())
}
