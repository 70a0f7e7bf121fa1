//! The version of RabbitMQ, which lapin does not pass on.

use std::time::Duration;

/// The method `connection.start`: its class and its number.
const START: [u8; 4] = [0, 10, 0, 10];

/// The name of the server property, between its length and the type of a long string.
const PROPERTY: &[u8] = b"\x07versionS";

/// The first version with the policy `consumer-disconnected-timeout`, and the default of that.
const FIRST_WITH_DELAY: Version = Version { major: 4, minor: 3 };
const RETURN_DELAY: Duration = Duration::from_secs(60);

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Version {
    major: u32,
    minor: u32,
}

impl Version {
    /// Reads the payload of a method. Returns none unless it is `connection.start` with a version.
    pub(super) fn from_method(payload: &[u8]) -> Option<Self> {
        let properties = payload.strip_prefix(&START)?;
        let start = properties.windows(PROPERTY.len()).position(|name| name == PROPERTY)?;
        let (len, rest) = properties.get(start + PROPERTY.len()..)?.split_first_chunk()?;
        let text = rest.get(..usize::try_from(u32::from_be_bytes(*len)).ok()?)?;
        let mut numbers = std::str::from_utf8(text).ok()?.split('.');
        Some(Self { major: numbers.next()?.parse().ok()?, minor: numbers.next()?.parse().ok()? })
    }
}

/// See [`crate::broker::server::QueueServer::return_delay`]. An unknown version counts as a new one.
pub(super) fn return_delay(version: Option<Version>) -> Duration {
    if version.is_some_and(|version| version < FIRST_WITH_DELAY) { Duration::ZERO } else { RETURN_DELAY }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_return_later_from_version_4_3_on() {
        for (text, seconds) in
            [("3.10.8", 0), ("4.2.5", 0), ("4.3.0-rc.1", 60), ("4.10.1", 60), ("5.0.0", 60), ("", 60)]
        {
            let len = u32::try_from(text.len()).unwrap().to_be_bytes();
            let payload = [&START[..], b"other", PROPERTY, &len, text.as_bytes(), b"more"].concat();
            assert_eq!(return_delay(Version::from_method(&payload)).as_secs(), seconds, "{text}");
        }
    }
}
