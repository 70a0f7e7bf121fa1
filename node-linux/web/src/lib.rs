//! Role `web`: takes part in the election, and serves the items and files of the shared database.

mod alerting;
mod api;
mod background;
mod database_health;
mod definitions;
mod error;
mod leader;
pub mod leadership;
mod managers;
pub mod metric_help;
mod node;
mod schedule;
mod server;
mod shared_database;
mod state;
mod stored_file;
mod ticks;
mod ui;
mod watchdog;

pub use self::{
    api::leader_api,
    error::WebError,
    node::{Setup, WebNode, run},
    server::{router, serve},
    state::{ListsRead, ManagerOpenApi, WebState},
    ui::DevControl,
};
