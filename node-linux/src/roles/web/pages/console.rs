//! The pages for operators: cluster, pipeline and problems.

use axum::{
    Router,
    routing::{get, post},
};
use tokio_util::sync::CancellationToken;

use super::{
    DevControl,
    layout::{Frame, Section},
    live::LivePage,
    login, problems,
};
use crate::{
    cluster::Cluster,
    roles::web::{WebState, managers::Managers},
};

/// The sources of the pages for operators. Cheap to clone.
#[derive(Clone)]
pub(in crate::roles::web) struct Console {
    pub(crate) web: WebState,
    pub(crate) cluster: Cluster,
    pub(crate) managers: Managers,
    /// Stops and starts nodes. Only the role `dev` has it.
    pub(crate) dev: Option<DevControl>,
    /// Scheme of this node's URL.
    pub(crate) scheme: &'static str,
}

impl Console {
    /// Returns the routes. Their event streams end with `stop`.
    pub(crate) fn routes(self, stop: &CancellationToken) -> Router {
        Router::new()
            .merge(LivePage::Cluster.routes(&self, stop))
            .merge(LivePage::Pipeline.routes(&self, stop))
            .route("/app/problems", get(problems::page))
            .route("/app/problems/retry", post(problems::retry))
            .route("/app/login", post(login::log_in))
            .route("/app/logout", post(login::log_out))
            .with_state(self)
    }

    pub(super) fn frame(&self, section: Section) -> Frame {
        Frame::new(&self.web.leadership.current(), section)
    }
}
