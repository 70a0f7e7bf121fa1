//! Keeps what earlier runs know about each site, and compares a run with it.
//!
//! - `ledger` has the last published state of each item, and `journal` is its file. `folder` lists the other files.
//! - `diff` finds new and changed items, with the help of `identity`, `lost_fields` and `reader_upgrade`.
//! - `gone` decides which items have left the site, by their `absence` from their `known_pages` or from the `routes` that led
//!   to them.
//! - `backlog` lets a crawl go on where a limit has cut the one before.
//! - `page_cache` saves requests, as far as `cache_check` allows.

pub(crate) mod absence;
pub(crate) mod backlog;
pub(crate) mod cache_check;
pub(crate) mod diff;
pub(crate) mod files;
pub(crate) mod folder;
pub(crate) mod gone;
pub(crate) mod handover;
pub(crate) mod identity;
pub(crate) mod journal;
pub(crate) mod known_pages;
pub(crate) mod ledger;
mod lost_fields;
pub(crate) mod page_cache;
pub(crate) mod page_items;
pub(crate) mod pending_removals;
pub(crate) mod reader_upgrade;
pub(crate) mod routes;
pub(crate) mod run_start;
pub(crate) mod seen;
pub(crate) mod seen_time;
pub(crate) mod spool;
pub(crate) mod summary;
pub mod trace;
mod unknown_lines;
