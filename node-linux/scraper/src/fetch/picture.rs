//! Fetches the picture of a product under the rules for pages. The user's browser then sends nothing to the shop.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use url::Url;

use crate::{
    fetch::client::{FetchOutcome, Fetcher, Resource},
    page::{FetchedPage, Validators},
};

/// Redirects that are followed.
const REDIRECTS_MAX: usize = 3;

/// An element `img` runs no script of any of these.
const MEDIA_TYPES: [&str; 6] = ["image/avif", "image/gif", "image/jpeg", "image/png", "image/svg+xml", "image/webp"];

/// Returns the picture as a `data:` URL; none if it is missing, too large or no picture.
pub(crate) async fn fetch(fetcher: &Fetcher, link: &str) -> Option<String> {
    let mut url = Url::parse(link).ok().filter(|url| matches!(url.scheme(), "http" | "https"))?;
    for _ in 0..=REDIRECTS_MAX {
        match fetcher.get(&url, &Validators::default(), Resource::Picture).await.outcome {
            FetchOutcome::Page(FetchedPage { body, content_type: Some(stated), cut: false, .. }) => {
                let stated = stated.split(';').next().unwrap_or_default().trim();
                let media_type = MEDIA_TYPES.into_iter().find(|known| known.eq_ignore_ascii_case(stated))?;
                return Some(format!("data:{media_type};base64,{}", BASE64_STANDARD.encode(body)));
            }
            FetchOutcome::Redirect(redirect) => url = redirect.to,
            _ => return None,
        }
    }
    None
}
