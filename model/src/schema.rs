//! Adjusts the JSON schemas that are derived for OpenAPI.

use schemars::Schema;
use serde_json::{Value, json};

/// Lets the schema of an enum with documented variants accept any string, because later versions may add codes.
pub fn open_enum(schema: &mut Schema) {
    if let Some(Value::Array(mut codes)) = schema.remove("oneOf") {
        codes.push(json!({ "type": "string", "description": "A code of a later version." }));
        schema.insert("anyOf".to_owned(), codes.into());
    }
}
