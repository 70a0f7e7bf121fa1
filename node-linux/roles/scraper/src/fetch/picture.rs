//! Fetches the picture of an item under the rules for pages. The user's browser then sends nothing to the shop.

use std::time::Duration;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use tokio::time::timeout;
use url::Url;

use crate::{
    fetch::client::{FetchOutcome, Fetcher, Resource},
    page::{FetchedPage, Validators},
};

/// Redirects that are followed.
const REDIRECTS_MAX: usize = 3;

/// Longest wait for a response, after the shop's delay.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);

/// The accepted types. In an element `img`, none of them runs a script, not even SVG.
const MEDIA_TYPES: [&str; 6] = ["image/avif", "image/gif", "image/jpeg", "image/png", "image/svg+xml", "image/webp"];

/// The bytes that files of a type have, and their position.
const SIGNATURES: [(&str, usize, &[u8]); 5] = [
    ("image/avif", 4, b"ftypavif"),
    ("image/gif", 0, b"GIF8"),
    ("image/jpeg", 0, b"\xff\xd8\xff"),
    ("image/png", 0, b"\x89PNG"),
    ("image/webp", 8, b"WEBPVP"),
];

/// Returns the picture as a `data:` URL; none if it is missing, too large or no picture.
pub(crate) async fn fetch(fetcher: &Fetcher, link: &str) -> Option<String> {
    let mut url = Url::parse(link).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    let validators = Validators::default();
    for _ in 0..=REDIRECTS_MAX {
        let time_max = fetcher.pace.delay_left() + RESPONSE_TIMEOUT;
        match timeout(time_max, fetcher.get(&url, &validators, Resource::Picture)).await.ok()?.outcome {
            FetchOutcome::Page(FetchedPage { body, content_type, cut: false, .. }) => {
                let media_type = media_type(&body, content_type.as_deref().unwrap_or_default())?;
                return Some(format!("data:{media_type};base64,{}", BASE64_STANDARD.encode(body)));
            }
            FetchOutcome::Redirect(redirect) => url = redirect.to,
            _ => return None,
        }
    }
    None
}

/// Returns the type that the bytes show, or else the stated one. Servers send pictures as `image/jpg`, or as any file.
fn media_type(body: &[u8], content_type: &str) -> Option<&'static str> {
    let shown = SIGNATURES.iter().find(|(_, at, bytes)| body.get(*at..).is_some_and(|rest| rest.starts_with(bytes)));
    let stated = content_type.split(';').next().unwrap_or_default().trim();
    let stated = MEDIA_TYPES.into_iter().find(|known| known.eq_ignore_ascii_case(stated));
    shown.map(|(media_type, ..)| *media_type).or(stated)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_picture_is_known_by_its_bytes_whatever_its_stated_type() {
        for (body, stated, expected) in [
            (&b"\xff\xd8\xff\xe0"[..], "image/jpg", Some("image/jpeg")),
            (b"RIFF\0\0\0\0WEBPVP8 ", "application/octet-stream", Some("image/webp")),
            (b"\x89PNG\r\n", "", Some("image/png")),
            (b"<svg/>", "image/svg+xml; charset=utf-8", Some("image/svg+xml")),
            (b"<h1>Not found</h1>", "application/octet-stream", None),
        ] {
            assert_eq!(media_type(body, stated), expected, "{stated}");
        }
    }
}
