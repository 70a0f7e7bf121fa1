//! From the queue and the FTP server to the database: the roles `web`, `manager` and `ftp`.
//!
//! - `web`: HTTP interface of items and files; promotion of a new leader (`leadership.rs`); retention.
//! - `web::outbox`, `web::feeds`, `web::duty`: the leader's work beside requests: alerts into mails, price lists into
//!   items.
//! - `alerts`, `manager::webhooks`: the wording of alerts, summaries and mails about sites and lists; requests to
//!   webhooks.
//! - `web::reading`, `web::export`, `change_feed`: items, exports and changes for programs; managers serve them too.
//! - `web::pages`: the pages, each in a file of its name; their layout, style and login. `operator.rs` and `form.rs`
//!   are the base of those that steer.
//! - `web::pages::live`, `manager::live`: live pages, rendered once for all readers, and passed on by the manager.
//! - `manager`: queue to leader (`pump.rs`), FTP to leader (`files.rs`), outbox to SMTP (`mails.rs`), users to leader
//!   (`traffic.rs`).
//! - `manager::dead_letters`, `manager::audit`: dead letters from RabbitMQ to the database; asks scrapers for items
//!   that the database lacks.
//! - `web::steering`, `manager::errands`: the routes behind the forms: imports, uploads, previews and settings.
//! - `access`, `preferences`: who gets in; what the page Settings stores.
//! - `wording`: the texts of mails about leaders and files.
//! - `ftp`: role `ftp`.
//! - `stages`, `database`: shared by web nodes and managers: the report on the pipeline; the wait for the database.
//! - `compat`: the field names of release 0.0 in answers.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

pub mod access;
pub mod alerts;
mod cached;
mod change_feed;
pub mod compat;
mod database;
mod error;
pub mod ftp;
mod gauge;
pub mod manager;
pub mod metric_help;
mod origin;
mod preferences;
mod stages;
#[cfg(test)]
mod testing;
pub mod web;
pub mod wording;

pub use database::open_database;
pub use error::PipelineError;
