//! Login with the API token, and logout.

use axum::{
    Form,
    extract::State,
    http::{HeaderMap, header},
    response::{IntoResponse as _, Redirect, Response},
};
use serde::Deserialize;

use super::{
    Console, Page,
    problems::{authorize, refuse},
    session::{COOKIE_PREFIX, LIFETIME_SECONDS, Session},
};

#[derive(Deserialize)]
pub(super) struct LoginForm {
    token: String,
}

/// `POST /app/login`. Another site cannot forge it without the token.
pub(super) async fn log_in(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<LoginForm>,
) -> Result<Response, Page> {
    let bearer = &console.web.bearer;
    if !bearer.is_token(form.token.trim()) {
        return Err(refuse(&console, &headers, "This is not the API token.").await);
    }
    let value = Session::begin(bearer).cookie_value();
    Ok(set_cookie(&console, &headers, &value, LIFETIME_SECONDS))
}

#[derive(Deserialize)]
pub(super) struct LogoutForm {
    csrf: String,
}

/// `POST /app/logout`.
pub(super) async fn log_out(
    State(console): State<Console>,
    headers: HeaderMap,
    Form(form): Form<LogoutForm>,
) -> Result<Response, Page> {
    authorize(&console, &headers, &form.csrf).await?;
    Ok(set_cookie(&console, &headers, "", 0))
}

fn set_cookie(console: &Console, headers: &HeaderMap, value: &str, seconds: i64) -> Response {
    let is_https = headers.get("x-forwarded-proto").map_or(console.scheme == "https", |scheme| scheme == "https");
    let secure = if is_https { "; Secure" } else { "" };
    let cookie = format!("{COOKIE_PREFIX}{value}; Max-Age={seconds}; Path=/app; HttpOnly; SameSite=Strict{secure}");
    ([(header::SET_COOKIE, cookie)], Redirect::to("/app/problems")).into_response()
}
