//! Limits: an age such as `30d`, or a size such as `2GB`. `forever` and 0 mean no limit.

use std::{fmt, marker::PhantomData, time::Duration};

use bytesize::{ByteSize, Unit};
use serde::{
    Deserializer, Serializer,
    de::{Error, Visitor},
};

const DAY: Duration = Duration::from_secs(24 * 3600);

/// The units in which a size is written. The first that fits exactly is used.
const UNITS: [Unit; 8] = [
    Unit::TeraByte,
    Unit::GigaByte,
    Unit::MegaByte,
    Unit::KiloByte,
    Unit::TebiByte,
    Unit::GibiByte,
    Unit::MebiByte,
    Unit::KibiByte,
];

/// A quantity that can have a limit.
pub trait Measure: Copy + Default + PartialEq {
    /// What an error message expects.
    const EXAMPLE: &str;
    /// Reads a number with its unit.
    fn parse(text: &str) -> Result<Self, String>;
    /// Returns the number with its unit.
    fn text(self) -> String;
}

impl Measure for Duration {
    const EXAMPLE: &str = "a duration such as \"30d\"";

    fn parse(text: &str) -> Result<Self, String> {
        humantime::parse_duration(text).map_err(|error| error.to_string())
    }

    /// Formats whole days as days, because larger units would hide that `30d` was configured.
    fn text(self) -> String {
        let days = self.as_secs() / DAY.as_secs();
        if self == DAY.saturating_mul(u32::try_from(days).unwrap_or(u32::MAX)) {
            return format!("{days}d");
        }
        humantime::format_duration(self).to_string()
    }
}

impl Measure for u64 {
    const EXAMPLE: &str = "a size such as \"500MB\" or \"2GB\"";

    fn parse(text: &str) -> Result<Self, String> {
        // bytesize also takes a bare number, and `30m`, which here is an age.
        match text.parse().ok().filter(|_| text.ends_with(['B', 'b'])) {
            None => Err("expected a number with a unit: B, kB, MB, GB, TB, KiB, MiB, GiB or TiB".to_owned()),
            Some(ByteSize(u64::MAX)) => Err("it is too large".to_owned()),
            // Less than a byte must not become 0, which means no limit.
            Some(ByteSize(0)) if text.contains(|char| matches!(char, '1'..='9')) => Ok(1),
            Some(ByteSize(size)) => Ok(size),
        }
    }

    /// Formats the size exactly, so that it can be read again. bytesize's own format rounds.
    fn text(self) -> String {
        let unit = UNITS.into_iter().find(|unit| self.is_multiple_of(unit.bytes())).unwrap_or(Unit::Byte);
        format!("{}{}", self / unit.bytes(), unit.symbol())
    }
}

/// Reads a limit, or none for no limit.
pub fn deserialize<'de, D: Deserializer<'de>, T: Measure>(deserializer: D) -> Result<Option<T>, D::Error> {
    deserializer.deserialize_any(LimitVisitor { none: "\"forever\"", measure: PhantomData })
}

/// Writes a limit, or the word for none.
pub fn serialize<S: Serializer, T: Measure>(limit: &Option<T>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&text(*limit))
}

/// Formats a limit as in the configuration.
pub(crate) fn text<T: Measure>(limit: Option<T>) -> String {
    limit.map_or_else(|| "forever".to_owned(), Measure::text)
}

/// A size that may be left out, for `#[serde(with)]`. Unlike a limit, it can be 0.
pub(crate) mod size {
    use super::{Deserializer, LimitVisitor, Measure as _, PhantomData, Serializer};

    pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<u64>, D::Error> {
        deserializer
            .deserialize_any(LimitVisitor { none: "0", measure: PhantomData })
            .map(|size| Some(size.unwrap_or(0)))
    }

    pub(crate) fn serialize<S: Serializer>(size: &Option<u64>, serializer: S) -> Result<S::Ok, S::Error> {
        match size {
            Some(0) => serializer.serialize_str("0"),
            Some(size) => serializer.serialize_str(&size.text()),
            None => serializer.serialize_none(),
        }
    }
}

struct LimitVisitor<T> {
    /// The spelling of no limit that errors offer. Both `forever` and 0 are accepted.
    none: &'static str,
    measure: PhantomData<T>,
}

impl<T: Measure> Visitor<'_> for LimitVisitor<T> {
    type Value = Option<T>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} or {}", T::EXAMPLE, self.none)
    }

    fn visit_i64<E: Error>(self, number: i64) -> Result<Option<T>, E> {
        if number == 0 { Ok(None) } else { Err(E::custom(format!("{number} lacks its unit: expected {}", T::EXAMPLE))) }
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<Option<T>, E> {
        if matches!(text.trim(), "forever" | "0") {
            return Ok(None);
        }
        let limit = T::parse(text.trim())
            .map_err(|error| E::custom(format!("{text:?} is neither {} nor {}: {error}", T::EXAMPLE, self.none)))?;
        Ok(Some(limit).filter(|limit| *limit != T::default()))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_are_read_and_written_without_loss() {
        for (text, size) in [("2GB", 2_000_000_000), ("1GiB", 1 << 30), ("1500MB", 1_500_000_000), ("7B", 7)] {
            assert_eq!(u64::parse(text), Ok(size));
            assert_eq!(u64::parse(&size.text()), Ok(size), "{text}");
        }
        assert_eq!(u64::parse("20 mb"), Ok(20_000_000));
        for text in ["", "2", "GB", "2 XB", "-1GB", "1,5GB", ".GB", "1.2.3GB", "99999999999TB"] {
            assert!(u64::parse(text).is_err(), "{text}");
        }
    }

    #[test]
    fn a_size_may_have_a_fraction() {
        for (text, size) in [("1.5MB", 1_500_000), ("0.25 GiB", 1 << 28), ("0.1B", 1), ("0.0GB", 0)] {
            assert_eq!(u64::parse(text), Ok(size), "{text}");
        }
    }

    #[test]
    fn ages_are_written_as_people_write_them() {
        assert_eq!(text(Some(DAY * 30)), "30d");
        assert_eq!(text(Some(Duration::from_secs(3600))), "1h");
        assert_eq!(text(None::<Duration>), "forever");
    }
}
