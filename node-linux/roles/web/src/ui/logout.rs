//! `POST /app/logout`: ends the session.

use std::time::Duration;

use axum::{Form, extract::State, http::HeaderMap, response::Response};
use serde::Deserialize;
use symphony_routes::access::session::Session;

use super::{
    account::login::set_cookie,
    forms::{console::Console, next_page::DEFAULT_PAGE},
    frame::{layout::Frame, response::Page},
    status::problems::authorize,
};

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
    let web = &console.web;
    if let Some(session) =
        Session::from_headers(&web.bearer, &headers).filter(|it| web.config.api.private || it.is_revocable)
    {
        let ended = web.database.remove_login(&session.cookie_value()).await;
        ended.map_err(|error| Page::database_error(&Frame::without_menu(&web.style), &error))?;
    }
    Ok(set_cookie(
        &console,
        &headers,
        "",
        Duration::ZERO,
        if web.config.api.private { "/app/login" } else { DEFAULT_PAGE },
    ))
}
