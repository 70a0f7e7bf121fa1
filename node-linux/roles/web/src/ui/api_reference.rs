//! The page `/app/api`: the OpenAPI documents of web node and manager, for people.

use std::sync::OnceLock;

use axum::{Extension, Json, Router, extract::State, routing::get};
use maud::{Markup, html};
use serde_json::Value;
use symphony_adapters::http::problem;
use symphony_service::openapi::{elements, members};

use super::{
    frame::{
        layout::{self, Frames, Section},
        response::Page,
    },
    widgets::value::prose,
};
use crate::{
    WebState,
    api::{self, leader_api},
};

static CONTENT: OnceLock<Markup> = OnceLock::new();

fn render(web: &WebState) -> Markup {
    let manager = (web.manager_openapi)(leader_api(&*web.application));
    html! {
        div.heading { h1 { "API" } p.muted { a href="#web" { "Web node" } " · " a href="#manager" { "Manager" } } }
        p {
            (prose("Each server describes itself in OpenAPI 3.1 at `/openapi.json`. Send the API token as \
                    `Authorization: Bearer TOKEN`. Errors are problem details (RFC 9457), with the reason in `detail`. \
                    Times that end in `_at_ms` are milliseconds since the Unix epoch."))
        }
        (Reference(api::document(web)).section("web"))
        (Reference(&manager).section("manager"))
    }
}

/// Returns the routes of the page and of both documents. A reader may reach only one of the two servers.
pub(super) fn routes() -> Router<WebState> {
    Router::new().route("/app/api", get(page)).route("/app/api/web.json", get(api::send_document)).route(
        "/app/api/manager.json",
        get(async |State(web): State<WebState>| Json((web.manager_openapi)(leader_api(&*web.application)))),
    )
}

async fn page(Extension(frames): Extension<Frames>) -> Page {
    Page::ok(layout::page(&frames.read(Section::Api).await, "API", CONTENT.get_or_init(|| render(&frames.web))))
}

/// Renders an OpenAPI document whose schemas are not recursive.
struct Reference<'a>(&'a Value);

impl Reference<'_> {
    fn section(&self, id: &str) -> Markup {
        html! {
            section.part id=(id) {
                h2 { (text(self.0, "/info/title")) }
                p.muted { (prose(text(self.0, "/info/description"))) " " a href={ "/app/api/" (id) ".json" } { "OpenAPI as JSON" } }
                @for tag in elements(self.0, "tags") { (self.group(text(tag, "/name"))) }
            }
        }
    }

    fn group(&self, tag: &str) -> Markup {
        html! {
            div.card.operations {
                h3 { (tag) }
                @for (path, methods) in members(self.0, "paths") {
                    @for (method, operation) in methods.as_object().into_iter().flatten() {
                        @if text(operation, "/tags/0") == tag { (self.operation(method, path, operation)) }
                    }
                }
            }
        }
    }

    fn operation(&self, method: &str, path: &str, operation: &Value) -> Markup {
        let tone = if matches!(method, "get" | "options") { "good" } else { "wait" };
        html! {
            details {
                summary { span.badge.(tone) { (method.to_uppercase()) } code { (path) } span.muted { (prose(text(operation, "/summary"))) } }
                div {
                    @if operation.get("security").is_some() { p { "Needs the API token." } }
                    @if elements(operation, "parameters").next().is_some() {
                        h4 { "Parameters" }
                        dl.schema { @for described in elements(operation, "parameters") { (parameter(described)) } }
                    }
                    @if let Some(request) = operation.get("requestBody") { h4 { "Request" } (self.body(request)) }
                    h4 { "Responses" }
                    @for (status, response) in members(operation, "responses") {
                        p { b { (status) } " " (prose(text(response, "/description"))) }
                        (self.body(response))
                    }
                }
            }
        }
    }

    fn body(&self, message: &Value) -> Markup {
        html! {
            @for (media_type, content) in members(message, "content").filter(|(name, _)| *name != problem::CONTENT_TYPE) {
                @let schema = content.get("schema").unwrap_or(&Value::Null);
                p.muted { code { (media_type) } " " (self.kind(schema)) }
                (self.fields(schema))
            }
        }
    }

    fn fields(&self, schema: &Value) -> Markup {
        let schema = self.resolve(schema);
        html! {
            @for part in elements(schema, "anyOf").chain(schema.get("items")) {
                (self.fields(part))
            }
            @if schema.get("properties").is_some() {
                dl.schema {
                    @for (name, field) in members(schema, "properties") {
                        @let is_required = elements(schema, "required").any(|required| required == name);
                        dt { code { (name) } " " span.muted { (self.kind(field)) @if !is_required { ", optional" } } }
                        dd {
                            (prose(text(field, "/description")))
                            (self.fields(field))
                        }
                    }
                }
            }
        }
    }

    /// Returns the type of a schema in words.
    fn kind(&self, schema: &Value) -> String {
        let schema = self.resolve(schema);
        let choices: Vec<_> = elements(schema, "enum")
            .chain(schema.get("const"))
            .map(Value::to_string)
            .chain(elements(schema, "oneOf").chain(elements(schema, "anyOf")).map(|choice| self.kind(choice)))
            .chain(elements(schema, "type").map(|kind| text(kind, "").to_owned()))
            .collect();
        match schema.get("items") {
            Some(items) => format!("array of {}", self.kind(items)),
            None if choices.is_empty() => text(schema, "/type").to_owned(),
            None => choices.join(" or "),
        }
    }

    fn resolve<'a>(&'a self, schema: &'a Value) -> &'a Value {
        text(schema, "/$ref").strip_prefix('#').and_then(|pointer| self.0.pointer(pointer)).unwrap_or(schema)
    }
}

fn parameter(parameter: &Value) -> Markup {
    let is_required = parameter.get("required") == Some(&Value::Bool(true));
    html! {
        dt {
            code { (text(parameter, "/name")) } " "
            span.muted { (text(parameter, "/schema/type")) " in the " (text(parameter, "/in")) @if !is_required { ", optional" } }
        }
        dd { (prose(text(parameter, "/description"))) }
    }
}

/// Returns the string at a JSON pointer, or an empty one.
fn text<'a>(value: &'a Value, pointer: &str) -> &'a str {
    value.pointer(pointer).and_then(Value::as_str).unwrap_or_default()
}
