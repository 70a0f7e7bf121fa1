//! Keeps the state of each site. `sort`, `layout` and `gone` compare a run with the `journal` of earlier ones.

pub(crate) mod cache_check;
pub(crate) mod diff;
pub(crate) mod files;
pub(crate) mod folder;
pub(crate) mod gone;
pub(crate) mod handover;
pub(crate) mod identity;
pub(crate) mod journal;
pub(crate) mod ledger;
mod lost_fields;
pub(crate) mod page_cache;
pub(crate) mod page_items;
pub(crate) mod pending_removals;
pub(crate) mod reader_upgrade;
pub(crate) mod routes;
pub(crate) mod run_start;
pub(crate) mod seen;
pub(crate) mod spool;
pub(crate) mod summary;
pub mod trace;
mod unknown_lines;
