//! Puts the price tracker on top of a web node.

use std::sync::Arc;

use async_trait::async_trait;
use axum::Router;
use maud::{Markup, html};
use symphony_feed::TableReader;
use symphony_model::{
    change::Change,
    definition::{DefinitionView, SiteTable, State},
    health::Staleness,
    listing::ListedItem,
};
use symphony_notify::Phrasing;
use symphony_prices_feed::PriceLists;
use symphony_prices_store::{PriceExtension, Prices as _};
use symphony_store::{DatabaseError, Extension, Store};
use symphony_web::{
    WebState,
    api::Group,
    application::{AlertPhrasing, Application, Link, Navigation},
    problems::ProblemEntry,
    ui::{forms::console::Console, tracking::site_card},
};
use tokio::sync::Mutex;

use crate::{
    PricePhrasing, api,
    cadences::Cadences,
    leader, ui,
    watchlist::{self, verdicts::Verdicts, view_cache::ViewCache},
    wording::health::product_page,
};

const NAVIGATION: Navigation = Navigation {
    start: "Watchlist",
    page: Link { path: "/app/compare", label: "Compare" },
    add: Link { path: "/app/add", label: "Add a product" },
};

/// The price tracker of one web node.
#[derive(Default)]
pub struct PriceTracker {
    pub(crate) views: ViewCache,
    pub(crate) cadences: Mutex<Cadences>,
}

#[async_trait]
impl Application for PriceTracker {
    fn table_reader(&self) -> &'static dyn TableReader {
        &PriceLists
    }

    fn extension(&self) -> Arc<dyn Extension> {
        Arc::new(PriceExtension::default())
    }

    fn phrasing(&self) -> Arc<dyn Phrasing> {
        Arc::new(PricePhrasing::default())
    }

    /// Lets the mails about tracked products begin with the verdicts of their pages.
    async fn alert_phrasing(&self, web: &WebState) -> Result<AlertPhrasing, DatabaseError> {
        let known = Verdicts::read(web).await?;
        Ok(Box::new(move |changes| {
            let verdict = |change: &Change| Some((change.id, known.after(change)?));
            Arc::new(PricePhrasing { verdicts: changes.iter().filter_map(verdict).collect() })
        }))
    }

    fn api(&self) -> Vec<Group> {
        api::groups()
    }

    fn pages(&self) -> Router<WebState> {
        ui::routes()
    }

    fn console_pages(&self) -> Router<Console> {
        ui::console_routes()
    }

    fn style(&self) -> &'static str {
        concat!(
            include_str!("../assets/compare.css"),
            include_str!("../assets/forms.css"),
            include_str!("../assets/watchlist.css")
        )
    }

    fn navigation(&self) -> Option<&'static Navigation> {
        Some(&NAVIGATION)
    }

    fn site_buttons(&self, site: &DefinitionView, is_managed: bool, own: Markup) -> Markup {
        let is_from_api = site.declared_by.is_empty() && site.state != State::Undefined;
        let may_pick = is_from_api && SiteTable::from(&site.settings).only_page().is_some();
        html! {
            @if is_managed { a.button.small href=(product_page(&site.name)) { "Product page" } }
            (own)
            @if may_pick { a.button.small href={ (site_card::url(&site.name)) "/price" } { "Pick the price" } }
        }
    }

    /// Keeps an item that cannot be read from showing as in stock.
    async fn hide_stale(&self, database: &Store, rows: &mut [ListedItem]) {
        let sites = rows.iter().map(|row| row.stored.item.site.clone()).collect();
        let sources = database.prices().sources_of(sites).await.unwrap_or_default();
        for row in rows {
            let item = &row.stored.item;
            if matches!(sources.staleness(&item.site, &item.id), Some(Staleness::Unreadable | Staleness::Overdue)) {
                row.stock = None;
            }
        }
    }

    async fn problems(&self, web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
        watchlist::problems(web).await
    }

    async fn run(&self, web: &WebState) {
        leader::run(web).await;
    }
}
