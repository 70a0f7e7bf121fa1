//! Role `web`: takes part in the election, and serves the items and files of the shared database.
//!
//! A module uses only modules of its own line and of the lines below it:
//!
//! - `node`, `server`: start and stop the node, its tasks and its HTTP server.
//! - `ui`: the pages under `/app`. Their forms call the API.
//! - `api`: the routes under `/v1`.
//! - `leader`: the tasks of the leader, such as turning alerts into mails. `background`: the tasks of every node.
//! - `managers`: requests from this node to the managers. `problems`: everything that needs a person.
//! - `state`: the handles that all handlers and tasks share.
//! - `schedule`: which scraper runs which site. `runs`: stores their results. `alerting`: the links in alerts.
//! - `definitions`: this node's copy of the sites, feeds and rules. `replicas`: the managers and scrapers that report.
//! - `writes`: watches whether the leader's writes succeed.
//! - `leadership`: raises the fence after a won election, and says whether this node may write.
//! - `ticks`, `error`, `metric_help`: helpers.
//!
//! An [`Application`] adds its own routes, pages and tasks. The public modules are those that it builds them from.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod alerting;
pub mod api;
pub mod application;
mod background;
pub mod definitions;
mod error;
pub mod leader;
pub mod leadership;
mod managers;
pub mod metric_help;
mod node;
pub mod problems;
mod replicas;
mod runs;
mod schedule;
mod server;
mod state;
mod stored_file;
mod ticks;
pub mod ui;
mod writes;

pub use self::{
    api::leader_api,
    application::{Application, NoApplication},
    error::WebError,
    node::{Setup, WebNode, run},
    server::{router, serve},
    state::{ListsRead, ManagerOpenApi, Parts, WebState},
    ui::DevControl,
};
