//! The part of an application that looks after some of the sites.

use std::{any::Any, sync::Arc};

use async_trait::async_trait;
use symphony_model::{definition::Definition, records::Token, run::RunMessage, work::Grant};
use symphony_notify::Notices;
use symphony_store::{DatabaseError, Deferred, ManagedResult, Store};

use super::Labels;
use crate::{WebState, definitions::Defined};

/// Looks after the *managed sites*. The pipeline schedules and stores them like any site, but leaves their health, their
/// notices and the wait of their alerts to the application.
///
/// A run meets the methods in their order here. The defaults manage no site.
#[async_trait]
pub trait SiteManager: Send + Sync {
    /// Returns what the application keeps of a site's definition; none unless it manages the site.
    fn manage(&self, _site: &Definition) -> Option<Arc<dyn Any + Send + Sync>> {
        None
    }

    /// Adds to the grants of managed sites what their runs need. `now_ms` is the time of the schedule.
    async fn complete_grants(
        &self,
        _database: &Store,
        _token: &Token,
        _defined: &Arc<Defined>,
        _grants: &mut [Grant],
        _now_ms: i64,
    ) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Keeps the `picture` that a run of the `site` has fetched from `source`, or notes that there is none.
    async fn keep_picture(
        &self,
        _web: &WebState,
        _token: &Token,
        _site: &str,
        _source: &str,
        _picture: Option<&str>,
    ) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Returns its part in storing a message; none unless that has the result of a managed site.
    fn result<'a>(
        &self,
        _message: &'a RunMessage,
        _defined: &'a Defined,
        _notices: Notices,
    ) -> Option<Box<dyn ManagedResult + 'a>> {
        None
    }

    /// Releases those of the `deferred` alerts of managed sites whose wait is over.
    async fn release(&self, _web: &WebState, _token: &Token, _deferred: &Deferred) -> Result<(), DatabaseError> {
        Ok(())
    }

    /// Returns the labels of the sites that it manages or has managed: of some `sites`, or else of all.
    async fn labels(&self, _database: &Store, _sites: Option<&[&str]>) -> Result<Labels, DatabaseError> {
        Ok(Labels::default())
    }
}
