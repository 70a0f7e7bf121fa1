//! `/v1/watchlist`: the tracked products. Every node answers reads. `edit` changes one product, and `actions` several.

pub(crate) mod actions;
pub(crate) mod edit;
mod writer;

use axum::{
    Json,
    extract::{Path, Query, State},
    http::HeaderMap,
};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use symphony_adapters::http::Problem;
use symphony_model::change::step::AmountStep;
use symphony_prices_model::watchlist::{
    IgnoredPrice, ListedProduct, Order, PriceRange, ProductView, Show, WatchlistFilter, best_offers,
};
use symphony_prices_store::Prices as _;
use symphony_routes::{paging::link_to_next, problem::read_failed};
use symphony_service::{
    Routes,
    openapi::{HttpMethod, Operation},
};
use symphony_store::{DatabaseError, Store};
use symphony_web::WebState;

use self::{
    actions::{ActionReport, ActionRequest},
    edit::ProductPatch,
};
use crate::watchlist::{self, Products};

/// The path of the list.
pub(crate) const PATH: &str = "/v1/watchlist";

/// Usual and largest number of rows on a page.
const LIMIT_USUAL: usize = 50;
const LIMIT_MAX: usize = 200;

/// A selection of tracked products.
#[derive(Clone, Default, Deserialize, JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub(crate) struct WatchlistQuery {
    /// The part of the list.
    pub(crate) show: Show,
    /// Host of the shop, without `www.`.
    pub(crate) shop: Option<String>,
    /// One of the tags.
    pub(crate) tag: Option<String>,
    /// Words of the title.
    pub(crate) search: Option<String>,
    /// The order of the rows.
    pub(crate) sort: Order,
    /// Whether a product at several shops is one row, with its best offer.
    pub(crate) best: bool,
    /// `next` of the previous answer.
    pub(crate) cursor: Option<String>,
    /// Rows in an answer, 1 to 200. The default is 50.
    #[schemars(range(min = 1, max = 200))]
    pub(crate) limit: Option<usize>,
}

/// A page of the watchlist.
#[derive(Serialize, JsonSchema)]
pub(crate) struct WatchlistPage {
    /// In the order that `sort` names.
    pub(crate) rows: Vec<ProductView>,
    /// Cursor of the next page; null on the last.
    pub(crate) next: Option<String>,
    /// Rows on all pages.
    total: usize,
}

/// The prices of a tracked product.
#[derive(Serialize, JsonSchema)]
struct ProductPrices {
    /// The oldest first.
    steps: Vec<AmountStep>,
    /// Null if it could not be bought in the 90 days before its last good check.
    recent: Option<PriceRange>,
    /// The prices in `steps` that count as neither the lowest nor the usual price.
    ignored: Vec<IgnoredPrice>,
}

impl WatchlistQuery {
    pub(crate) fn filter(&self) -> WatchlistFilter {
        WatchlistFilter { shop: self.shop.clone(), tag: self.tag.clone(), words: self.search.clone() }
    }

    /// Returns the parameters that choose the products and their order.
    pub(crate) fn parameters(&self) -> Vec<(&str, &str)> {
        let show = (self.show != Show::All).then(|| self.show.name());
        let all = [
            ("show", show),
            ("shop", self.shop.as_deref()),
            ("tag", self.tag.as_deref()),
            ("search", self.search.as_deref()),
            ("sort", (self.sort != Order::default()).then(|| self.sort.name())),
        ];
        all.into_iter().filter_map(|(name, value)| Some((name, value?))).collect()
    }

    /// Returns the page of these products that the query asks for.
    pub(crate) async fn page(&self, database: &Store, products: Products) -> Result<WatchlistPage, DatabaseError> {
        let limit = self.limit.unwrap_or(LIMIT_USUAL);
        if !(1..=LIMIT_MAX).contains(&limit) {
            return Err(DatabaseError::Invalid(format!("the limit must be 1 to {LIMIT_MAX}")));
        }
        let skipped = self.cursor.as_deref().map_or(Ok(0), str::parse::<usize>);
        let skipped = skipped.map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))?;

        let filter = self.filter();
        let chosen = products.views.iter().map(AsRef::as_ref).filter(|it| filter.has(it) && self.show.has(it));
        let mut rows: Vec<_> = chosen.map(ListedProduct::from).collect();
        if self.best {
            rows = best_offers(rows, &database.prices().joined_items().await?);
        }
        self.sort.sort(&mut rows);

        let total = rows.len();
        let next = Some(skipped.saturating_add(limit)).filter(|end| *end < total).map(|end| end.to_string());
        let rows = rows.iter().skip(skipped).take(limit).map(ListedProduct::to_view).collect();
        Ok(WatchlistPage { rows, next, total })
    }
}

pub(crate) fn routes() -> Routes<WebState> {
    let named = |operation: Operation| operation.segment::<String>("name", "Name of the product's site.");
    let leading = |operation: Operation| {
        operation
            .fails(409, "The change contradicts a file or another definition.")
            .fails(421, "This node does not lead.")
    };
    let patch =
        Operation::change::<ProductView>(HttpMethod::Patch, "/v1/watchlist/{name}", "Change a product or its alert");
    let act = Operation::change::<ActionReport>(
        HttpMethod::Post,
        "/v1/watchlist/actions",
        "Check, pause, tag or remove products",
    );

    Routes::new()
        .route(Operation::get::<WatchlistPage>(PATH, "List the tracked products").query::<WatchlistQuery>(), list)
        .route(named(Operation::get::<ProductView>("/v1/watchlist/{name}", "Get a tracked product")), one)
        .route(
            named(Operation::get::<ProductPrices>("/v1/watchlist/{name}/prices", "Get the prices of a product")),
            prices,
        )
        .route(leading(named(patch)).takes::<ProductPatch>(), edit::patch)
        .route(leading(act).fails(404, "A name is that of no tracked product.").takes::<ActionRequest>(), actions::run)
}

async fn list(
    State(web): State<WebState>,
    Query(query): Query<WatchlistQuery>,
) -> Result<(HeaderMap, Json<WatchlistPage>), Problem> {
    let products = watchlist::all(&web).await.map_err(|error| read_failed(&error))?;
    let page = query.page(&web.database, products).await.map_err(|error| read_failed(&error))?;
    let link = link_to_next(PATH, page.next.as_deref(), |link| {
        link.extend_pairs(query.parameters());
        link.extend_pairs(query.best.then_some(("best", "true")));
        link.extend_pairs(query.limit.map(|limit| ("limit", limit.to_string())));
    });
    Ok((link, Json(page)))
}

async fn one(State(web): State<WebState>, Path(name): Path<String>) -> Result<Json<ProductView>, Problem> {
    writer::product(&web, &name).await.map(Json)
}

async fn prices(State(web): State<WebState>, Path(name): Path<String>) -> Result<Json<ProductPrices>, Problem> {
    let product = writer::product(&web, &name).await?;
    let mut histories = web.database.prices().product_histories(&[&name]).await.map_err(|error| read_failed(&error))?;
    let history = histories.remove(&name).unwrap_or_default();
    let recent = product.checked_at_ms.and_then(|at_ms| history.recent_range(at_ms));
    Ok(Json(ProductPrices { steps: history.steps, recent, ignored: history.ignored }))
}
