//! The notice on the page that follows a form of the watchlist.

use axum::response::{IntoResponse as _, Redirect, Response};
use maud::{Markup, html};
use serde::{Deserialize, Serialize};
use serde_json::json;
use symphony_web::ui::forms::form;

/// What a form has done.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Done {
    Added,
    Known,
    Check,
    Moved,
    Paused,
    Resumed,
    Removed,
    Saved,
}

/// The query of the page that follows.
#[derive(Clone, Copy, Default, Deserialize)]
pub(crate) struct DoneQuery {
    done: Option<Done>,
}

impl Done {
    /// Returns the redirect to a page that reports it.
    pub(crate) fn redirect(self, page: &str) -> Response {
        let separator = if page.contains('?') { '&' } else { '?' };
        Redirect::to(&format!("{page}{separator}done={}", json!(self).as_str().unwrap_or_default())).into_response()
    }
}

impl DoneQuery {
    /// Returns whether the user waits for a check, so that the page should load itself again until it has ended.
    pub(super) fn awaits_check(self) -> bool {
        matches!(self.done, Some(Done::Added | Done::Check | Done::Moved | Done::Resumed))
    }

    pub(super) fn notice(self, is_check_pending: bool) -> Markup {
        let Some(done) = self.done else { return html! {} };
        form::success(match done {
            Done::Added => "Added to your watchlist.",
            Done::Known => "This product is on your watchlist already. You can change its alert and its variant below.",
            Done::Check if is_check_pending => "Checking…",
            Done::Check => "Checked.",
            Done::Moved if is_check_pending => "Checking the new address…",
            Done::Moved => "The new address is saved.",
            Done::Paused => "Paused.",
            Done::Resumed => "Resumed.",
            Done::Removed => "Removed.",
            Done::Saved => "Saved.",
        })
    }
}
