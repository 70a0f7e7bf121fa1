//! Generates the routes and the types of docs/api-reference.md from the OpenAPI documents of web node and manager.

mod types;

use std::collections::BTreeMap;

use serde_json::Value;
use symphony_test_support::until;
use symphony_tests::{runtime::block_on, symphony::Visitor};

use super::{
    generated::{self, one_of, table},
    markdown,
    reader::Place,
};
use types::{Types, description, elements, members};

/// Routes that only Symphony's processes call. The page lists them without their bodies.
const INTERNAL: [&str; 9] = [
    "GET /v1/node",
    "GET /v1/node/events",
    "GET /v1/node/history",
    "POST /v1/check-ins",
    "POST /v1/fault-mails",
    "POST /v1/node/call",
    "POST /v1/node/history",
    "POST /v1/work",
    "PUT /v1/leader",
];

/// Errors that many routes have, by the start of their description. The page explains them once.
const COMMON_ERRORS: [&str; 9] = [
    "A value in the body is invalid.",
    "It does not exist.",
    "The body has another media type.",
    "The body is too large.",
    "The host name is not in",
    "The request is malformed",
    "The token is missing or wrong.",
    "This node does not lead.",
    "Try again later.",
];

/// The header of every request with a body. The page explains it once.
const COMMON_HEADER: &str = "symphony-format";

/// The order of the methods of one path.
const METHODS: [&str; 6] = ["get", "options", "post", "put", "patch", "delete"];

/// One method of one path.
struct Route<'a> {
    /// Such as `GET /v1/items`.
    name: String,
    operation: &'a Value,
    servers: Vec<&'static str>,
}

pub(super) fn the_routes_are_those_of_the_program() {
    let place = Place::new();
    let dev = place.dev();
    let (_, leader) = block_on(dev.leader(None));
    let documents = [("web", &leader), ("manager", &dev.manager)].map(|(server, address)| {
        let url = format!("http://{address}/openapi.json");
        (server, block_on(until(&url, async || Visitor::new().try_json::<Value>(&url).await)))
    });
    let mut types = Types::new(documents.iter().map(|(_, document)| document));

    let (internal, public): (Vec<_>, Vec<_>) =
        routes(&documents).into_iter().partition(|route| INTERNAL.contains(&route.name.as_str()));
    assert_eq!(internal.len(), INTERNAL.len());
    let mut groups = BTreeMap::<_, Vec<_>>::new();
    for route in public {
        groups.entry(route.operation["tags"][0].as_str().unwrap().to_owned()).or_default().push(route);
    }

    let mut blocks = BTreeMap::new();
    for (tag, routes) in groups {
        let details: String = routes.iter().map(|route| route.details(&mut types)).collect();
        blocks.insert(tag, format!("{}\n{details}", index(&routes, Route::link)));
    }
    blocks.insert("internal".to_owned(), index(&internal, |route| format!("`{}`", route.name)));
    blocks.insert("types".to_owned(), types.describe_used());
    generated::check("docs/api-reference.md", "cargo timed-tests docs/generated", blocks);
}

/// Returns the routes of all servers, by path and method.
fn routes<'a>(documents: &'a [(&'static str, Value)]) -> Vec<Route<'a>> {
    let mut routes = BTreeMap::new();
    for (server, document) in documents {
        for (path, operations) in members(document, "paths") {
            for (method, operation) in operations.as_object().unwrap() {
                let name = format!("{} {path}", method.to_uppercase());
                let rank = METHODS.iter().position(|known| known == method).unwrap();
                let route = routes.entry((path, rank)).or_insert(Route { name, operation, servers: Vec::new() });
                assert_eq!(route.operation, operation, "the servers differ in {}", route.name);
                route.servers.push(server);
            }
        }
    }
    routes.into_values().collect()
}

fn index<'a>(routes: &[Route<'a>], name: impl Fn(&Route<'a>) -> String) -> String {
    let row = |route: &Route<'a>| {
        let token = if route.operation.get("security").is_some() { "yes" } else { "no" };
        [name(route), route.summary().to_owned(), token.to_owned(), route.servers.join(", ")]
    };
    table(["route", "purpose", "token", "served by"], &routes.iter().map(row).collect::<Vec<_>>())
}

impl Route<'_> {
    fn summary(&self) -> &str {
        self.operation["summary"].as_str().unwrap()
    }

    fn link(&self) -> String {
        let anchor: String = markdown::anchors(&format!("# {}", self.name)).collect();
        format!("[`{}`](#{anchor})", self.name)
    }

    fn details(&self, types: &mut Types) -> String {
        let mut text = format!("### `{}`\n\n{}.\n\n", self.name, self.summary());

        let parameters = elements(self.operation, "parameters").filter(|parameter| parameter["name"] != COMMON_HEADER);
        let rows: Vec<_> = parameters.map(|parameter| parameter_row(parameter, types)).collect();
        if !rows.is_empty() {
            text += &format!("{}\n", table(["parameter", "in", "type", "meaning"], &rows));
        }

        if let Some(request) = self.operation.get("requestBody") {
            text += &format!("Body: {}.\n\n", body(request, types));
            for (_, content) in members(request, "content") {
                text += &types.fields(&content["schema"]);
            }
        }

        let mut common = Vec::new();
        for (status, response) in members(self.operation, "responses") {
            let meaning = description(response);
            if COMMON_ERRORS.iter().any(|start| meaning.starts_with(start)) {
                common.push(status.as_str());
                continue;
            }
            let mut sentences = vec![meaning];
            let body = body(response, types);
            if !body.is_empty() {
                sentences.retain(|sentence| sentence != "Success.");
                sentences.push(format!("Returns {body}."));
            }
            text += &format!("- **{status}** {}\n", sentences.join(" "));
        }
        text + &format!("- [Errors](#errors): {}\n\n", common.join(", "))
    }
}

fn parameter_row(parameter: &Value, types: &mut Types) -> [String; 4] {
    let place = parameter["in"].as_str().unwrap();
    let required = if parameter["required"] == true && place != "path" { ", required" } else { "" };
    [
        format!("`{}`", parameter["name"].as_str().unwrap()),
        place.to_owned(),
        // A query cannot hold null.
        types.name(&parameter["schema"]).replace(" or null", "") + required,
        description(parameter) + &types::default(&parameter["schema"]),
    ]
}

/// Returns the type of a body in JSON, or else its media types. It is empty for an error, whose body is always the same.
fn body(message: &Value, types: &mut Types) -> String {
    let kinds = members(message, "content").filter_map(|(media_type, content)| {
        let name = types.name(&content["schema"]);
        match media_type.as_str() {
            "application/problem+json" => None,
            "application/json" => Some(name),
            _ => Some(format!("`{media_type}`")),
        }
    });
    one_of(&kinds.collect::<Vec<_>>())
}
