//! The seam at which an application adds routes, pages and tasks to a web node.

mod labels;
mod sites;

use std::{any::Any, sync::Arc};

use async_trait::async_trait;
use axum::{Router, routing::get};
use maud::Markup;
use symphony_feed::{PlainTables, TableReader};
use symphony_model::{change::Change, definition::DefinitionView, listing::ListedItem};
use symphony_notify::{Phrasing, PlainPhrasing};
use symphony_store::{DatabaseError, Extension, NoExtension, Store};

pub use self::{
    labels::{Label, Labels},
    sites::SiteManager,
};
use crate::{
    WebState,
    api::Group,
    problems::ProblemEntry,
    ui::{
        forms::console::Console,
        stored_items::{item, items},
    },
};

/// What runs on top of the pipeline. The program gives each web node one. The defaults add nothing.
#[async_trait]
pub trait Application: SiteManager + Any {
    /// Returns its reader for the files of feeds.
    fn table_reader(&self) -> &'static dyn TableReader {
        &PlainTables
    }

    /// Returns its part in the transactions of this node's store.
    fn extension(&self) -> Arc<dyn Extension> {
        Arc::new(NoExtension)
    }

    /// Returns its words for changes.
    fn phrasing(&self) -> Arc<dyn Phrasing> {
        Arc::new(PlainPhrasing)
    }

    /// Reads what it needs to word the alerts that are due.
    async fn alert_phrasing(&self, _web: &WebState) -> Result<AlertPhrasing, DatabaseError> {
        let phrasing = self.phrasing();
        Ok(Box::new(move |_| phrasing.clone()))
    }

    /// Returns its routes under `/v1`. A group with the name of one of the pipeline's shares that heading.
    fn api(&self) -> Vec<Group> {
        Vec::new()
    }

    /// Returns its pages that need only the database. They must include `/app/` and `/app/items/{id}`.
    fn pages(&self) -> Router<WebState> {
        Router::new().route("/app/", get(items::page)).route("/app/items/{id}", get(item::page))
    }

    /// Returns its pages for operators.
    fn console_pages(&self) -> Router<Console> {
        Router::new()
    }

    /// Returns the CSS of its pages. It follows the pipeline's in one style sheet.
    fn style(&self) -> &'static str {
        ""
    }

    /// Returns the links to its pages that the pipeline's pages show.
    fn navigation(&self) -> Option<&'static Navigation> {
        None
    }

    /// Returns the buttons on the page of a site, with the pipeline's `own` among them.
    fn site_buttons(&self, _site: &DefinitionView, _is_managed: bool, own: Markup) -> Markup {
        own
    }

    /// Hides what is no longer current from the rows of the page Items.
    async fn hide_stale(&self, _database: &Store, _rows: &mut [ListedItem]) {}

    /// Returns its entries for the list of problems.
    async fn problems(&self, _web: &WebState) -> Result<Vec<ProblemEntry>, DatabaseError> {
        Ok(Vec::new())
    }

    /// Runs its tasks, until dropped. A [`LeaderTask`](crate::leader::task::LeaderTask) runs only while this node leads.
    async fn run(&self, _web: &WebState) {}
}

/// Returns the phrasing for the changes of one mail.
pub type AlertPhrasing = Box<dyn Fn(&[Change]) -> Arc<dyn Phrasing> + Send + Sync>;

/// The links to the pages of an application.
#[derive(Debug)]
pub struct Navigation {
    /// The menu's name for the start page, while there are managed sites.
    pub start: &'static str,
    /// A further entry of the main menu, while there are managed sites or items with money.
    pub page: Link,
    /// The page that adds a managed site. A new user begins there.
    pub add: Link,
}

/// A link to a page.
#[derive(Clone, Copy, Debug)]
pub struct Link {
    /// The path of the page.
    pub path: &'static str,
    /// The text of the link.
    pub label: &'static str,
}

/// The pipeline alone.
pub struct NoApplication;

impl SiteManager for NoApplication {}

impl Application for NoApplication {}
