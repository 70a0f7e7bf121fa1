//! The memory that JSON needs once it is parsed.
//!
//! Bytes alone do not tell it. `{"t":1}` has 7 bytes, and takes about 700 in a tree of [`serde_json::Value`].

use std::{
    iter::Sum,
    ops::{Add, AddAssign},
};

const ITEM_SIZE_MAX: usize = 4 * 1024 * 1024;
const ITEM_VALUES_MAX: usize = 500_000;
const PAGE_SIZE_MAX: usize = 8 * 1024 * 1024;
const PAGE_VALUES_MAX: usize = 200_000;

/// A map allocates room for eleven members at once, and a list for four elements.
const VALUES_OF_OBJECT: usize = 8;
const VALUES_OF_LIST: usize = 2;

/// The size of some JSON.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Weight {
    /// Length of the text.
    pub bytes: usize,
    /// Values and names of members, each of up to 80 bytes in memory. An object that is not empty counts as eight.
    pub values: usize,
}

impl Weight {
    /// The heaviest entry of a request. Every message of 256 KiB has fewer values.
    pub const ITEM_MAX: Self = Self { bytes: ITEM_SIZE_MAX, values: ITEM_VALUES_MAX };

    /// The heaviest page of items or changes, unless it has only one row.
    pub const PAGE_MAX: Self = Self { bytes: PAGE_SIZE_MAX, values: PAGE_VALUES_MAX };

    /// The most that is stored or exported in one step, unless it is only one item. Storing makes several copies.
    pub const STEP_MAX: Self = Self { bytes: 2 * 1024 * 1024, values: 100_000 };

    /// No limit.
    pub const UNLIMITED: Self = Self { bytes: usize::MAX, values: usize::MAX };

    /// Weighs JSON without parsing it.
    pub fn from_json(json: &[u8]) -> Self {
        let mut values = 0;
        let mut previous = b' ';
        let mut rest = json;
        while let [byte, after @ ..] = rest {
            rest = after;
            match byte {
                b' ' | b'\t' | b'\n' | b'\r' => continue,
                b',' | b':' => values += 1,
                b'[' => values += VALUES_OF_LIST,
                b'"' => {
                    values += if previous == b'{' { VALUES_OF_OBJECT } else { 0 };
                    rest = after_string(rest);
                }
                _ => {}
            }
            previous = *byte;
        }
        Self { bytes: json.len(), values }
    }

    /// Returns whether bytes or values are above their limit.
    pub fn exceeds(self, max: Self) -> bool {
        self.bytes > max.bytes || self.values > max.values
    }

    /// Refuses the weight of an item above [`Weight::ITEM_MAX`].
    pub fn check_item(self) -> Result<(), String> {
        let Self { bytes, values } = self;
        let max = Self::ITEM_MAX;
        let excess = if bytes > max.bytes {
            format!("{bytes} bytes, more than {}", max.bytes)
        } else if values > max.values {
            format!("{values} values, more than {}, where an object counts as eight", max.values)
        } else {
            return Ok(());
        };
        Err(format!("the item has {excess}; divide it into several items"))
    }
}

impl Add for Weight {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { bytes: self.bytes + other.bytes, values: self.values + other.values }
    }
}

impl AddAssign for Weight {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}

impl Sum for Weight {
    fn sum<I: Iterator<Item = Self>>(weights: I) -> Self {
        weights.fold(Self::default(), Add::add)
    }
}

/// Returns what follows the closing quotation mark of a string.
fn after_string(mut rest: &[u8]) -> &[u8] {
    loop {
        match rest {
            [] => return rest,
            [b'"', after @ ..] => return after,
            [b'\\', _, after @ ..] | [_, after @ ..] => rest = after,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn values(json: &str) -> usize {
        Weight::from_json(json.as_bytes()).values
    }

    #[test]
    fn only_what_is_outside_strings_counts() {
        assert_eq!(values(r#"{ "t": 1, "v": [2, {}] }"#), 8 + 2 + 1 + 2 + 1);
        assert_eq!(values(r#"["{\"a\": [1, 2]}\\", 3]"#), 2 + 1);
    }

    #[test]
    fn the_densest_message_of_the_queue_is_within_the_limit_of_an_item() {
        for part in [r#"{"":"#, "[", "{},", "[],", "0,"] {
            let json = part.repeat(256 * 1024 / (part.len() + usize::from(!part.ends_with(','))));
            assert_eq!(Weight::from_json(json.as_bytes()).check_item(), Ok(()), "{part}");
        }
    }
}
