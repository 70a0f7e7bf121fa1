//! Asks the API for the previews that a form needs.

use axum::http::StatusCode;
use symphony_adapters::http::{ClientError, Problem};
use symphony_model::{
    definition::SiteTable,
    preview::{PREVIEW_EVENTS_PATH, SitePreview},
};
use symphony_service::preview_events::{self, ProgressSender};

use crate::ui::forms::operator::Operator;

/// A user who waits for previews.
pub struct Previewer {
    /// The user.
    pub operator: Operator,
    pub(super) progress: ProgressSender,
}

impl Previewer {
    /// Returns a previewer that has made no request yet.
    pub fn new(operator: &Operator) -> Self {
        Self { operator: operator.clone(), progress: ProgressSender::default() }
    }

    /// Reads a site, for as long as a check may take.
    pub async fn read(&self, site: &SiteTable) -> Result<SitePreview, Problem> {
        let events = self.operator.stream(PREVIEW_EVENTS_PATH, site).await?;
        preview_events::receive(events.into_data_stream(), &self.progress).await.map_err(|error| match error {
            ClientError::Refused { problem, .. } => *problem,
            error => Problem::new(StatusCode::SERVICE_UNAVAILABLE).with_detail(format!("{error}; try again")),
        })
    }
}
