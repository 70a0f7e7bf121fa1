//! The state that the pages for operators share.

use std::collections::BTreeMap;

use axum::Router;
use maud::{Markup, html};
use symphony_adapters::driver::Status;
use symphony_cluster::operate::Cluster;
use tokio::sync::watch;

use crate::{WebState, managers::Managers, ui::frame::layout::Frames};

/// The sources of the pages for operators. Cheap to clone.
#[derive(Clone)]
pub struct Console {
    /// The state of the node.
    pub web: WebState,
    /// Reads the header of each page.
    pub frames: Frames,
    pub(crate) cluster: Cluster,
    pub(crate) managers: Managers,
    /// The routes that forms call.
    pub(crate) api: Router,
    /// Stops and starts nodes. Only the role `dev` has it.
    pub(crate) dev: Option<DevControl>,
    /// Scheme of this node's URL.
    pub(crate) scheme: &'static str,
}

/// The target of the buttons that stop and start the nodes of `dev`.
#[derive(Clone)]
pub struct DevControl {
    /// Base URL of the control server.
    pub url: String,
    /// Proves that a request comes from one of our pages.
    pub csrf: String,
    /// Status of each node; none while it is stopped.
    pub nodes: watch::Receiver<BTreeMap<u16, Option<watch::Receiver<Status>>>>,
}

impl DevControl {
    /// Returns whether each node runs.
    pub(crate) fn running(&self) -> BTreeMap<u16, bool> {
        self.nodes.borrow().iter().map(|(id, status)| (*id, status.is_some())).collect()
    }

    pub(crate) fn is_stopped(&self, id: u16) -> bool {
        self.running().get(&id) == Some(&false)
    }

    /// Returns the button of a member. The last node cannot be stopped, because none would serve the page.
    pub(crate) fn member_button(&self, id: u16) -> Markup {
        let running = self.running();
        let is_last = running.values().filter(|runs| **runs).count() == 1;
        match running.get(&id) {
            Some(true) => self.button(&format!("{id}/stop"), &format!("Stop node {id}"), !is_last),
            Some(false) => self.button(&format!("{id}/start"), &format!("Start node {id}"), true),
            None => html! {},
        }
    }

    pub(crate) fn button(&self, path: &str, label: &str, is_enabled: bool) -> Markup {
        html! {
            form method="post" action={ (self.url) "/app/nodes/" (path) } {
                input type="hidden" name="csrf" value=(self.csrf);
                // The attribute `disabled` would take the keyboard focus away.
                button type=(if is_enabled { "submit" } else { "button" }) aria-disabled=(!is_enabled) { (label) }
            }
        }
    }
}
