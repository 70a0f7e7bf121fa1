//! Reads only some members of a JSON object. Skipping a value takes a fraction of the time that parsing it does.

use std::{borrow::Cow, collections::BTreeMap, fmt};

use serde::{
    Deserialize, Deserializer,
    de::{MapAccess, Visitor},
};
use serde_json::value::RawValue;

/// The members of an object, with the JSON of their values.
#[derive(Default)]
pub struct RawMembers<'a>(Vec<(Name<'a>, &'a RawValue)>);

/// Only a name with an escape is copied.
#[derive(Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

impl<'a> RawMembers<'a> {
    /// Parses the members for whose name and JSON `is_wanted` holds.
    pub fn parse<T: Deserialize<'a>>(
        self,
        is_wanted: impl Fn(&str, &str) -> bool,
    ) -> serde_json::Result<BTreeMap<String, T>> {
        let mut parsed = BTreeMap::new();
        for (Name(name), json) in self.0 {
            if is_wanted(&name, json.get()) {
                parsed.insert(name.into_owned(), serde_json::from_str(json.get())?);
            }
        }
        Ok(parsed)
    }
}

impl<'de: 'a, 'a> Deserialize<'de> for RawMembers<'a> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_map(MembersVisitor)
    }
}

struct MembersVisitor;

impl<'de> Visitor<'de> for MembersVisitor {
    type Value = RawMembers<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<Self::Value, A::Error> {
        let mut members = Vec::new();
        while let Some(member) = map.next_entry()? {
            members.push(member);
        }
        Ok(RawMembers(members))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_wanted_members_are_parsed_and_a_name_may_have_escapes() {
        let members: RawMembers<'_> = serde_json::from_str(r#"{"a\"b": 1, "c": "no number", "d": 2}"#).unwrap();
        let parsed = members.parse::<u8>(|name, json| name == "a\"b" || json == "2").unwrap();
        assert_eq!(Vec::from_iter(parsed), [("a\"b".to_owned(), 1), ("d".to_owned(), 2)]);
    }
}
