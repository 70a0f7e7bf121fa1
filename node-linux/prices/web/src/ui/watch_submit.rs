//! Receives the forms that set and remove a watch, and passes them to the API.

use axum::{
    Extension, Form,
    extract::{Path, State},
    http::{HeaderMap, StatusCode},
    response::{IntoResponse as _, Redirect, Response},
};
use symphony_adapters::http::Problem;
use symphony_model::{item::Money, price::typed_amount};
use symphony_routes::access::session::Session;
use symphony_web::{
    WebState,
    ui::{
        forms::{form, operator},
        frame::layout::Frames,
        stored_items::{chart::ChartView, items},
    },
};

use super::watch::{Refusal, WatchForm};
use crate::{
    api::watches::{self, WatchRequest, watch_id},
    ui::item,
};

/// `POST /app/items/{id}/watch`: sets the watch of a recipient.
pub(crate) async fn set(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Path(id): Path<String>,
    headers: HeaderMap,
    Form(form): Form<WatchForm>,
) -> Response {
    let done = async {
        authorize(&web, &headers, &form)?;
        let request = form.request().map_err(Problem::unprocessable)?;
        watches::set(&web, &id, request).await.map(drop)
    };
    let done = done.await;
    respond(&web, &frames, &id, &headers, done, form).await
}

/// `POST /app/items/{id}/unwatch`: removes the watch of a recipient.
pub(crate) async fn remove(
    State(web): State<WebState>,
    Extension(frames): Extension<Frames>,
    Path(id): Path<String>,
    headers: HeaderMap,
    Form(form): Form<WatchForm>,
) -> Response {
    let done = async {
        authorize(&web, &headers, &form)?;
        // For the watch of a channel, the button sends the watch's hexadecimal id, because the URL is a secret. For other
        // watches, it sends the recipient.
        let is_id = u32::from_str_radix(&form.recipient, 16).is_ok();
        let watch = if is_id { form.recipient.clone() } else { watch_id(&form.recipient) };
        watches::remove(&web, &id, &watch).await.map(drop)
    };
    respond(&web, &frames, &id, &headers, done.await, WatchForm::default()).await
}

impl WatchForm {
    /// Returns the request for the API, which checks it.
    fn request(&self) -> Result<WatchRequest, String> {
        let text = Some(self.price_below.trim()).filter(|text| !text.is_empty());
        Ok(WatchRequest {
            recipient: self.recipient.clone(),
            price_below: text.map(|text| parse_limit(text, &self.currency)).transpose()?,
            back_in_stock: self.back_in_stock,
        })
    }
}

/// Parses a limit such as `199,90` or `€300`.
fn parse_limit(text: &str, currency: &str) -> Result<Money, String> {
    match text.parse::<Money>() {
        Ok(named) if named.currency == currency => Ok(named),
        Ok(_) => Err(format!("the limit must be in {currency}, because currencies are never compared")),
        Err(_) => Ok(Money { amount: typed_amount(text)?, currency: currency.to_owned() }),
    }
}

/// Refuses a form that does not belong to a session.
fn authorize(web: &WebState, headers: &HeaderMap, form: &WatchForm) -> Result<(), Problem> {
    Session::check(&web.bearer, headers, &form.csrf)
        .map_err(|reason| Problem::new(StatusCode::FORBIDDEN).with_detail(reason))
}

/// Returns an error of the API as a sentence for the page.
fn explain(problem: &Problem) -> String {
    match operator::status(problem) {
        StatusCode::MISDIRECTED_REQUEST => "Nothing was changed: this node does not lead.".to_owned(),
        StatusCode::SERVICE_UNAVAILABLE => "The database is not available. Try again in a moment.".to_owned(),
        _ => form::reason(problem, &[]),
    }
}

async fn respond(
    web: &WebState,
    frames: &Frames,
    id: &str,
    headers: &HeaderMap,
    done: Result<(), Problem>,
    form: WatchForm,
) -> Response {
    match done {
        Ok(()) => Redirect::to(&format!("{}#alerts", items::item_url(id))).into_response(),
        Err(problem) => {
            let refusal = Refusal { status: operator::status(&problem), reason: explain(&problem), form };
            item::respond(web, frames, id, ChartView::default(), headers, Some(&refusal)).await
        }
    }
}
