//! Reads `web.public_url`. docker-compose.yml builds it from the published port, which is a range for several managers.

use serde::{Deserialize as _, Deserializer};

pub(crate) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<String>, D::Error> {
    let url = Option::<String>::deserialize(deserializer)?;
    Ok(url.map(|url| with_first_port(&url).unwrap_or(url)))
}

/// Returns `https://host:8000` for `https://host:8000-8009`, and none for a URL that does not end with a range.
fn with_first_port(url: &str) -> Option<String> {
    let (start, ports) = url.rsplit_once(':')?;
    let (first, last) = ports.split_once('-')?;
    let is_range = first.parse::<u16>().is_ok() && last.parse::<u16>().is_ok();
    is_range.then(|| format!("{start}:{first}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_range_of_ports_is_cut() {
        assert_eq!(with_first_port("https://my-box:8000-8009").as_deref(), Some("https://my-box:8000"));
        for url in ["https://box-1", "https://box-1:8000", "https://box:8000/a-1", "https://box:8000-"] {
            assert_eq!(with_first_port(url), None, "{url}");
        }
    }
}
