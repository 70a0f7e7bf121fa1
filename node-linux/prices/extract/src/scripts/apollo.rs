//! Restores an object from the cache of the Apollo client, in which objects refer to each other by their keys.

use serde_json::{Map, Value};

use crate::structured::json_ld::WEIGHT_OF_OBJECT;

const TYPE: &str = "__typename";

/// Most references on the way from a product to an amount.
const REFERENCES_MAX: usize = 4;

/// Deepest nesting of the result.
const DEPTH_MAX: usize = 16;

/// Returns `node` with the objects of `cache` in place of its references. Returns none if it is no object of such a cache,
/// or if the result exceeds `budget`.
///
/// Each copied value reduces `budget` by its weight: 1 for a plain value, `WEIGHT_OF_OBJECT` for an object, and 1 more for
/// every 64 bytes of a text or key.
pub(crate) fn restore(node: &Value, cache: &Map<String, Value>, budget: &mut usize) -> Option<Value> {
    Restorer { cache, types: vec![node.get(TYPE)?], budget }.value(node, 0)
}

struct Restorer<'a> {
    cache: &'a Map<String, Value>,
    /// The types on the way. A reference to one of them leads back, or to another product.
    types: Vec<&'a Value>,
    budget: &'a mut usize,
}

impl<'a> Restorer<'a> {
    fn value(&mut self, value: &'a Value, depth: usize) -> Option<Value> {
        *self.budget = self.budget.checked_sub(match value {
            Value::Object(map) => WEIGHT_OF_OBJECT + map.keys().map(|key| key.len() / 64).sum::<usize>(),
            other => 1 + other.as_str().map_or(0, |text| text.len() / 64),
        })?;
        if let Some(target) = self.target(value) {
            let kind = target.get(TYPE).filter(|it| self.types.len() <= REFERENCES_MAX && !self.types.contains(it));
            let Some(kind) = kind else { return Some(Value::Null) };
            self.types.push(kind);
            let restored = self.value(target, depth);
            self.types.pop();
            return restored;
        }

        match value {
            _ if depth > DEPTH_MAX => Some(Value::Null),
            Value::Array(list) => list.iter().map(|it| self.value(it, depth + 1)).collect(),
            Value::Object(map) => {
                let members = map.iter().map(|(key, it)| Some((key.clone(), self.value(it, depth + 1)?)));
                members.collect::<Option<_>>().map(Value::Object)
            }
            plain => Some(plain.clone()),
        }
    }

    /// Apollo 3 writes a reference as `{"__ref": KEY}`, and Apollo 2 as `{"type": "id", "id": KEY}`.
    fn target(&self, value: &Value) -> Option<&'a Value> {
        let key =
            value.get("__ref").or_else(|| value.get("id").filter(|_| value.get("type").is_some_and(|it| it == "id")));
        self.cache.get(key?.as_str()?)
    }
}
