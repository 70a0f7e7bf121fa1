//! Builds OpenAPI 3.1 documents.
//!
//! [`Routes`](crate::Routes) pairs each operation with its handler. Schemas and their descriptions are derived from the
//! types that the handlers read and write. `tests/browser/api.py` fails if a route behaves differently.
//!
//! The crate utoipa is not used, because it adds crates to the first build.

use std::ops::RangeInclusive;

use schemars::{JsonSchema, SchemaGenerator, generate::SchemaSettings};
use serde_json::{Map, Value, json};
use symphony_adapters::http::{Problem, health::Report, problem};
use symphony_model::{
    api::{FORMAT, FORMAT_HEADER},
    pipeline::PipelineReport,
};

const JSON: &str = "application/json";

/// Returns the document of a server with these groups of operations, and with those that all servers have.
pub fn document(title: &str, description: &str, mut groups: Vec<Tag>) -> Value {
    groups.push(Tag::new("Monitoring", monitoring()));
    let mut named = std::collections::HashSet::new();
    let tags: Vec<_> =
        groups.iter().filter(|tag| named.insert(tag.name)).map(|tag| json!({ "name": tag.name })).collect();
    let mut paths = json!({});
    let mut schemas = Map::new();
    for Tag { name, operations } in groups {
        for mut operation in operations {
            set(&mut operation.object, &["tags"], json!([name]));
            set(&mut operation.object, &["parameters"], operation.parameters.into());
            set(&mut paths, &[&operation.path, operation.method.name()], operation.object);
            schemas.append(&mut operation.schemas.take_definitions(true));
        }
    }
    json!({
        "openapi": "3.1.0",
        "info": { "title": title, "description": description, "version": env!("CARGO_PKG_VERSION") },
        "tags": tags,
        "paths": paths,
        "components": {
            "schemas": schemas,
            "securitySchemes": { "token": { "type": "http", "scheme": "bearer", "description": "`api.token`" } },
        },
    })
}

/// The operations under one heading of the document.
pub struct Tag {
    name: &'static str,
    operations: Vec<Operation>,
}

impl Tag {
    /// Puts operations under the heading `name`.
    pub fn new(name: &'static str, operations: Vec<Operation>) -> Self {
        Self { name, operations }
    }
}

/// The method of an operation.
#[derive(Clone, Copy, Debug)]
pub enum HttpMethod {
    /// `GET`.
    Get,
    /// `POST`.
    Post,
    /// `PUT`.
    Put,
    /// `PATCH`.
    Patch,
    /// `DELETE`.
    Delete,
    /// `OPTIONS`.
    Options,
}

impl HttpMethod {
    fn name(self) -> &'static str {
        match self {
            Self::Get => "get",
            Self::Post => "post",
            Self::Put => "put",
            Self::Patch => "patch",
            Self::Delete => "delete",
            Self::Options => "options",
        }
    }
}

/// One method of one path.
pub struct Operation {
    pub(crate) method: HttpMethod,
    pub(crate) path: String,
    object: Value,
    parameters: Vec<Value>,
    /// Collects the schemas that the operation refers to.
    schemas: SchemaGenerator,
}

impl Operation {
    /// Returns an operation that reads, and answers 200 with a `T`.
    pub fn get<T: JsonSchema>(path: &str, summary: &str) -> Self {
        Self::new(HttpMethod::Get, path, summary).returns::<T>(200, "Success.")
    }

    /// Returns an operation that needs the token, and answers 200 with a `T`.
    pub fn change<T: JsonSchema>(method: HttpMethod, path: &str, summary: &str) -> Self {
        Self::new(method, path, summary).needs_token().returns::<T>(200, "Success.")
    }

    /// Returns an operation with only the errors that every request can have.
    pub fn new(method: HttpMethod, path: &str, summary: &str) -> Self {
        let words = path.split(|letter: char| !letter.is_alphanumeric()).filter(|word| !word.is_empty());
        let id = words.fold(method.name().to_owned(), |id, word| format!("{id}_{word}"));
        let object = json!({ "operationId": id, "summary": summary });
        Self { method, path: path.to_owned(), object, parameters: Vec::new(), schemas: generator() }
            .fails(400, "The request is malformed.")
            .fails(403, "The host name is not in `api.hosts`.")
            .fails(503, "Try again later.")
    }

    /// Notes that the operation needs `api.token`.
    pub fn needs_token(mut self) -> Self {
        set(&mut self.object, &["security"], json!([{ "token": [] }]));
        self.fails(401, "The token is missing or wrong.")
    }

    /// Adds a parameter of the path.
    pub fn segment<T: JsonSchema>(self, name: &str, description: &str) -> Self {
        self.parameter::<T>("path", name, description).fails(404, "It does not exist.")
    }

    /// Adds a parameter. `place` is `path`, `header` or `query`. Only that of a query is optional.
    pub fn parameter<T: JsonSchema>(mut self, place: &str, name: &str, description: &str) -> Self {
        let schema = self.schema::<T>();
        let required = place != "query";
        let parameter =
            json!({ "in": place, "name": name, "required": required, "description": description, "schema": schema });
        self.parameters.push(parameter);
        self
    }

    /// Limits a parameter: the value of a number, or else the length of a text.
    pub fn bounded(mut self, name: &str, range: RangeInclusive<usize>) -> Self {
        for parameter in
            self.parameters.iter_mut().filter(|parameter| parameter.get("name").is_some_and(|it| it == name))
        {
            let is_number = parameter.pointer("/schema/type").is_some_and(|kind| kind == "integer");
            let (least, most) = if is_number { ("minimum", "maximum") } else { ("minLength", "maxLength") };
            set(parameter, &["schema", least], (*range.start()).into());
            set(parameter, &["schema", most], (*range.end()).into());
        }
        self
    }

    /// Adds a header that may be left out.
    pub fn optional_header(mut self, name: &str, description: &str) -> Self {
        self = self.parameter::<String>("header", name, description);
        self.parameters.last_mut().into_iter().for_each(|header| set(header, &["required"], false.into()));
        self
    }

    /// Adds the fields of `T` as parameters of the query.
    pub fn query<T: JsonSchema>(mut self) -> Self {
        let query = T::json_schema(&mut self.schemas).into();
        for (name, field) in members(&query, "properties") {
            let mut schema = field.as_object().cloned().unwrap_or_default();
            let description = schema.remove("description").unwrap_or_else(|| "".into());
            // A query cannot hold null.
            schema.retain(|_, value| !value.is_null());
            schema.extend(elements(field, "type").next().map(|kind| ("type".to_owned(), kind.clone())));
            let required = elements(&query, "required").any(|required| required == name);
            let parameter = json!({ "in": "query", "name": name, "required": required, "description": description, "schema": schema });
            self.parameters.push(parameter);
        }
        self
    }

    /// Adds a request body in JSON.
    pub fn takes<T: JsonSchema>(mut self) -> Self {
        let schema = self.schema::<T>();
        self.takes_media(JSON, schema)
    }

    /// Adds a request body of any media type.
    pub fn takes_media(mut self, media_type: &str, schema: Value) -> Self {
        set(&mut self.object, &["requestBody", "required"], true.into());
        set(&mut self.object, &["requestBody", "content", media_type, "schema"], schema);
        self.parameters.push(json!({
            "in": "header",
            "name": FORMAT_HEADER,
            "required": false,
            "description": "Format of the body; 1 if it is missing. Unknown fields are ignored with a warning.",
            "schema": { "type": "integer", "minimum": 1, "maximum": FORMAT },
        }));
        self.fails(400, &format!("The request is malformed, or has a later format: type `{}`.", Problem::LATER_FORMAT))
            .fails(413, "The body is too large.")
            .fails(415, "The body has another media type.")
            .fails(422, "A value in the body is invalid.")
    }

    /// Adds a response in JSON.
    pub fn returns<T: JsonSchema>(mut self, status: u16, description: &str) -> Self {
        let schema = self.schema::<T>();
        self.responds(status, description).content(status, JSON, schema)
    }

    /// Adds the response 200 with a body that has no schema.
    pub fn returns_media(self, media_type: &str) -> Self {
        self.responds(200, "Success.").content(200, media_type, json!({}))
    }

    /// Adds a response with a [`Problem`].
    pub fn fails(mut self, status: u16, description: &str) -> Self {
        let schema = self.schema::<Problem>();
        self.responds(status, description).content(status, problem::CONTENT_TYPE, schema)
    }

    /// Adds a response without a body.
    pub fn responds(mut self, status: u16, description: &str) -> Self {
        set(&mut self.object, &["responses", &status.to_string(), "description"], description.into());
        self
    }

    fn content(mut self, status: u16, media_type: &str, schema: Value) -> Self {
        set(&mut self.object, &["responses", &status.to_string(), "content", media_type, "schema"], schema);
        self
    }

    /// Returns the schema of `T`, or a reference to it.
    fn schema<T: JsonSchema>(&mut self) -> Value {
        self.schemas.subschema_for::<T>().into()
    }
}

/// Returns the members of the object `parent[name]`.
pub fn members<'a>(parent: &'a Value, name: &str) -> impl Iterator<Item = (&'a String, &'a Value)> {
    parent.get(name).and_then(Value::as_object).into_iter().flatten()
}

/// Returns the elements of the array `parent[name]`.
pub fn elements<'a>(parent: &'a Value, name: &str) -> impl Iterator<Item = &'a Value> {
    parent.get(name).and_then(Value::as_array).into_iter().flatten()
}

/// Returns `GET /v1/pipeline`. Web nodes and managers each have their own handler.
pub fn pipeline_report() -> Operation {
    Operation::get::<PipelineReport>("/v1/pipeline", "Report on each stage of the pipeline")
}

/// Returns `GET /openapi.json`.
pub fn own_document() -> Operation {
    Operation::new(HttpMethod::Get, "/openapi.json", "Get this document").returns_media(JSON)
}

/// Returns the operations of every document. The crate `protocols` serves health and metrics, and knows no OpenAPI.
fn monitoring() -> Vec<Operation> {
    vec![
        pipeline_report(),
        Operation::get::<Report>("/readyz", "Check that the process accepts work")
            .returns::<Report>(503, "It does not."),
        Operation::new(HttpMethod::Get, "/healthz", "Check that the process runs").returns_media("text/plain"),
        Operation::new(HttpMethod::Get, "/metrics", "Get the metrics for Prometheus").returns_media("text/plain"),
        own_document(),
    ]
}

fn generator() -> SchemaGenerator {
    SchemaSettings::draft2020_12().with(|settings| settings.definitions_path = "/components/schemas".into()).into()
}

/// Sets a nested member, and creates the objects on the way to it.
fn set(target: &mut Value, path: &[&str], value: Value) {
    match (path.split_first(), target.as_object_mut()) {
        (Some((name, rest)), Some(object)) => set(object.entry(*name).or_insert_with(|| json!({})), rest, value),
        _ => *target = value,
    }
}
