//! `POST /v1/watchlist/actions`: does one thing to several tracked products.

use std::collections::{BTreeSet, HashMap};

use axum::{Json, extract::State};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_adapters::http::Problem;
use symphony_config::Mistake;
use symphony_model::definition::{Kind, SiteTable};
use symphony_prices_model::watchlist::{TrackedProduct, TrackedSite};
use symphony_prices_store::ProductEdit;
use symphony_service::format::request::JsonBody;
use symphony_web::WebState;

use super::writer::Writer;

/// Most products in one request.
pub(crate) const PRODUCTS_MAX: usize = 200;

/// What is done to products.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub(crate) enum ProductAction {
    /// Asks for a check now. Paused products are left out.
    Check,
    /// Stops their checks.
    Pause,
    /// Resumes their checks.
    Resume,
    /// Adds `tag`.
    Tag,
    /// Removes `tag`.
    Untag,
    /// Accepts the other product that the page now shows as the successor.
    Accept,
    /// Confirms that the page still shows this product, under a new title or number. The history goes on.
    Same,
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
    let mut products =
        BTreeSet::from_iter(products).iter().map(|name| writer.tracked(name)).collect::<Result<Vec<_>, _>>()?;
    let needs_check = matches!(action, ProductAction::Check | ProductAction::Accept | ProductAction::Same);
    products.retain(|it| !it.site.is_paused || !needs_check);

    match action {
        ProductAction::Check => check(&writer, &products).await?,
        ProductAction::Accept => {
            writer.edit(&for_each(&products, &ProductEdit::AcceptSuccessor)).await?;
            check(&writer, &products).await?;
        }
        ProductAction::Same => {
            writer.edit(&for_each(&products, &ProductEdit::ConfirmSame)).await?;
            check(&writer, &products).await?;
        }
        ProductAction::Pause | ProductAction::Resume => {
            let is_paused = action == ProductAction::Pause;
            writer
                .change(&products, &|it, catalog| catalog.set_paused(Kind::Site, &it.site.name, is_paused).map(drop))
                .await?;
        }
        ProductAction::Tag | ProductAction::Untag => {
            let tag = tag.as_deref().map(str::trim).filter(|tag| !tag.is_empty());
            let tag = tag.ok_or_else(|| Mistake::new("tag", "give the tag"))?;
            set_tag(&writer, &products, tag, action == ProductAction::Tag).await?;
        }
        ProductAction::Remove => {
            writer.edit(&for_each(&products, &ProductEdit::DropWatches)).await?;
            writer.change(&products, &|product, catalog| product.remove(catalog)).await?;
        }
    }
    Ok(Json(ActionReport { products: products.iter().map(|product| product.site.name.clone()).collect() }))
}

fn for_each<'a>(products: &[TrackedProduct<'a>], edit: &ProductEdit) -> Vec<(&'a TrackedSite, ProductEdit)> {
    products.iter().map(|product| (product.site, edit.clone())).collect()
}

async fn check(writer: &Writer<'_>, products: &[TrackedProduct<'_>]) -> Result<(), Problem> {
    writer.change(products, &|product, catalog| catalog.check_now(&product.site.name).map(drop)).await
}

async fn set_tag(
    writer: &Writer<'_>,
    products: &[TrackedProduct<'_>],
    tag: &str,
    is_wanted: bool,
) -> Result<(), Problem> {
    let mut changed = HashMap::new();
    for product in products.iter().filter(|product| product.site.tags.iter().any(|own| own == tag) != is_wanted) {
        let others = product.site.tags.iter().filter(|own| *own != tag).cloned();
        let tags = Some(others.chain(is_wanted.then(|| tag.to_owned())).collect());
        changed.insert(
            product.site.id.as_str(),
            writer.check(Kind::Site, SiteTable { tags, ..product.settings.clone() })?,
        );
    }
    writer
        .change(products, &|product, catalog| match changed.get(product.site.id.as_str()) {
            Some(settings) => product.put_site(catalog, settings.clone()),
            None => Ok(()),
        })
        .await
}
