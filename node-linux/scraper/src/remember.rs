//! Keeps the state of each site. `sort`, `layout` and `gone` compare a run with the `journal` of earlier ones.

pub(crate) mod agreement;
pub(crate) mod files;
pub(crate) mod folder;
pub(crate) mod foreign;
pub(crate) mod gone;
pub(crate) mod identity;
pub(crate) mod journal;
pub(crate) mod layout;
pub(crate) mod ledger;
pub(crate) mod notes;
pub(crate) mod pages;
pub(crate) mod rereading;
pub(crate) mod routes;
pub(crate) mod run_start;
pub(crate) mod seen;
pub(crate) mod sort;
pub(crate) mod spool;
pub mod trace;
pub(crate) mod untold;
