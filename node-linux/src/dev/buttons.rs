//! The buttons of the cluster page: `POST /app/nodes/{id}/stop`, `…/start` and `/app/nodes/leader/stop`.
//!
//! They need no login. Instead, each form carries a secret of this run, which other sites cannot read.

use std::sync::Arc;

use axum::{
    Form, Router,
    body::Body,
    extract::{FromRequest as _, Request, State},
    http::{StatusCode, header},
    middleware::{self, Next},
    response::{IntoResponse as _, Redirect, Response},
};
use serde::Deserialize;
use symphony_adapters::http::{Bearer, Problem};

use super::{control, nodes::Nodes};

/// The secret is the signature of this text.
const CLAIM: &str = "dev buttons";

/// Returns the secret for the field `csrf`.
pub(super) fn csrf(bearer: &Bearer) -> String {
    bearer.sign(CLAIM)
}

/// Returns the routes. Browsers without JavaScript return to `page_url`.
pub(super) fn routes(nodes: Arc<Nodes>, bearer: Bearer, page_url: String) -> Router {
    let actions = control::actions().route_layer(middleware::from_fn_with_state((bearer, page_url), press));
    Router::new().nest("/app/nodes", actions).with_state(nodes)
}

#[derive(Deserialize)]
struct ButtonForm {
    csrf: String,
}

async fn press(State((bearer, page_url)): State<(Bearer, String)>, request: Request, next: Next) -> Response {
    let (head, body) = request.into_parts();
    let is_script = head.headers.get(header::ACCEPT).is_some_and(|accept| accept == "application/json");
    let form = Form::<ButtonForm>::from_request(Request::from_parts(head.clone(), body), &()).await;
    if !form.is_ok_and(|form| bearer.verify(CLAIM, &form.csrf)) {
        let detail = "this button is not from the cluster page of this run: reload the page";
        return Problem::new(StatusCode::FORBIDDEN).with_detail(detail).into_response();
    }
    let response = next.run(Request::from_parts(head, Body::empty())).await;
    if !is_script && response.status().is_success() {
        return Redirect::to(&page_url).into_response();
    }
    ([(header::ACCESS_CONTROL_ALLOW_ORIGIN, "*")], response).into_response()
}
