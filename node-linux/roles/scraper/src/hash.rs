//! Hashes of items, messages and pages.

use std::{fmt, num::NonZeroU64, str::FromStr};

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};
use sha2::{Digest as _, Sha256};
use symphony_model::{item::Item, text::fnv};
use url::Url;

/// The first half of the SHA-256 of a value's JSON. It is written as 32 hexadecimal digits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(crate) struct Hash128([u8; 16]);

impl Hash128 {
    pub(crate) fn digest<T: Serialize>(value: &T) -> Self {
        Self::finish(Sha256::new_with_prefix(serde_json::to_vec(value).unwrap_or_default()))
    }

    /// Returns the id of an item, which depends on the site and the key.
    pub(crate) fn from_key(site: &str, key: &str) -> Self {
        Self::digest(&(site, key))
    }

    /// Returns a hash of an item without the time of scraping.
    pub(crate) fn from_content(item: &Item) -> Self {
        Self::from_content_with_id(&item.id, item)
    }

    /// Works like `from_content`, for an item that is published under another id.
    pub(crate) fn from_content_with_id(id: &str, item: &Item) -> Self {
        Self::digest(&(id, &item.title, &item.url, &item.fields))
    }

    /// Returns the hash of a JSON list or object, given its brackets and members, without building the text.
    pub(crate) fn from_members([open, close]: [&str; 2], members: impl Iterator<Item = String>) -> Self {
        let mut hash = Sha256::new_with_prefix(open);
        for (index, member) in members.enumerate() {
            hash.update(if index == 0 { "" } else { "," });
            hash.update(member);
        }
        Self::finish(hash.chain_update(close))
    }

    fn finish(hash: Sha256) -> Self {
        Self(hash.finalize().first_chunk().copied().unwrap_or_default())
    }
}

impl fmt::Display for Hash128 {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl FromStr for Hash128 {
    type Err = hex::FromHexError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        hex::FromHex::from_hex(text).map(Self)
    }
}

impl Serialize for Hash128 {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Hash128 {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}

/// Identifies a page by its URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(crate) struct PageId(NonZeroU64);

impl PageId {
    pub(crate) fn from_url(url: &Url) -> Self {
        Self::from_text(url.as_str())
    }

    pub(crate) fn from_text(url: &str) -> Self {
        Self(NonZeroU64::new(fnv(url.as_bytes())).unwrap_or(NonZeroU64::MIN))
    }

    /// Returns a number below `limit` that is the same in every run.
    pub(crate) fn jitter(self, limit: u32) -> u32 {
        u32::try_from(self.0.get() >> 32).unwrap_or_default() % limit
    }
}

/// A hash of the fields of an item, without their sources.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(crate) struct ValuesHash(u64);

impl ValuesHash {
    pub(crate) fn from_item(item: &Item) -> Self {
        let fields: Vec<_> = item.values().collect();
        Self(fnv(&serde_json::to_vec(&fields).unwrap_or_default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hashes_are_those_in_existing_state_folders() {
        assert_eq!(Hash128::from_key("shop", "KI-0001").to_string(), "26ccc6f3a7a6e48ebea054932c9f9766");
        assert_eq!(fnv(b"a"), 0xaf63_dc4c_8601_ec8c);
        let members = ["\"a\"", "\"b\""].map(str::to_owned);
        assert_eq!(Hash128::from_members(["[", "]"], members.into_iter()), Hash128::digest(&["a", "b"]));
    }
}
