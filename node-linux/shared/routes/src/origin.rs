//! The origin of a URL.

/// Returns scheme, host and port of a URL, as browsers write them.
pub fn origin(url: &str) -> Option<String> {
    Some(url::Url::parse(url).ok()?.origin().ascii_serialization())
}
