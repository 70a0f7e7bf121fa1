//! Collects the descriptions of all routes of a web node.

use std::sync::LazyLock;

use symphony_cluster::election;
use symphony_pipeline::leader_api::LeaderApi;
use symphony_service::openapi;

use super::{cluster, files, items, runs, work};

/// The OpenAPI document of a web node.
pub(crate) static OPENAPI: LazyLock<serde_json::Value> = LazyLock::new(|| {
    let this_node = [cluster::describe(), election::probes::describe(), election::api::describe()];
    let groups = vec![
        ("Items", symphony_pipeline::items::describe().into_iter().chain(items::describe()).collect()),
        ("Changes", [symphony_pipeline::changes::describe(), runs::describe()].into_iter().flatten().collect()),
        ("Comparison", super::comparison::describe()),
        ("Sites, feeds and rules", super::definitions::describe()),
        ("Imports, previews and settings", super::configuration::describe()),
        ("Scrapers", work::describe()),
        ("Files", files::describe()),
        ("Cluster", symphony_cluster::operate::describe()),
        ("Members", election::members::describe()),
        ("This node", this_node.into_iter().flatten().collect()),
    ];
    openapi::document("Symphony web node", "Every web node answers reads. Only the leader accepts writes.", groups)
});

/// Returns the routes that a manager passes on to the leader.
pub fn leader_api() -> LeaderApi {
    LeaderApi {
        paths: super::configuration::PATHS.into_iter().chain(super::comparison::PATHS).collect(),
        groups: vec![
            ("Comparison", super::comparison::describe()),
            ("Sites, feeds and rules", super::definitions::describe()),
            ("Imports, previews and settings", super::configuration::describe()),
        ],
    }
}
