//! Links between the pages of a list in the API.

use axum::http::{HeaderMap, HeaderValue, header};
use url::form_urlencoded::Serializer;

/// Returns the `Link` header (RFC 8288) to the next page of the same query.
pub fn link_to_next(path: &str, cursor: Option<&str>, query: impl FnOnce(&mut Serializer<'_, String>)) -> HeaderMap {
    let mut headers = HeaderMap::new();
    if let Some(cursor) = cursor {
        let mut link = Serializer::new(String::new());
        query(&mut link);
        link.append_pair("cursor", cursor);
        if let Ok(value) = HeaderValue::from_str(&format!("<{path}?{}>; rel=\"next\"", link.finish())) {
            headers.insert(header::LINK, value);
        }
    }
    headers
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_link_to_the_next_page_keeps_the_query() {
        let headers = link_to_next("/v1/items", Some("a b"), |link| {
            link.append_pair("search", "tea & \"cake\"\r\n");
        });
        assert_eq!(headers[header::LINK], "</v1/items?search=tea+%26+%22cake%22%0D%0A&cursor=a+b>; rel=\"next\"");
        assert!(link_to_next("/v1/items", None, |_| {}).is_empty());
    }
}
