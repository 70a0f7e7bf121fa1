//! Conditional requests (RFC 9110, section 13): responses have an ETag and a date, and 304 replaces an unchanged page.

use std::{
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    time::SystemTime,
};

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header},
    response::{IntoResponse, Response},
};
use time::OffsetDateTime;

/// A body with its validators.
pub(crate) struct Document {
    media_type: &'static str,
    body: String,
    etag: String,
    modified_at: OffsetDateTime,
}

impl Document {
    pub(crate) fn new(media_type: &'static str, body: String, modified_at: OffsetDateTime) -> Self {
        let etag = format!("\"{:016x}\"", BuildHasherDefault::<DefaultHasher>::new().hash_one(&body));
        Self { media_type, body, etag, modified_at }
    }

    pub(crate) fn html(body: String, modified_at: OffsetDateTime) -> Self {
        Self::new("text/html; charset=utf-8", body, modified_at)
    }

    pub(crate) fn respond_to(self, request: &HeaderMap) -> Response {
        let fresh = self.is_cached_by(request);
        let mut headers = HeaderMap::new();
        headers.insert(header::CACHE_CONTROL, HeaderValue::from_static("no-cache"));
        let modified = httpdate::fmt_http_date(SystemTime::from(self.modified_at));
        for (name, value) in [(header::ETAG, &self.etag), (header::LAST_MODIFIED, &modified)] {
            if let Ok(value) = HeaderValue::from_str(value) {
                headers.insert(name, value);
            }
        }
        if fresh {
            return (StatusCode::NOT_MODIFIED, headers).into_response();
        }
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static(self.media_type));
        (headers, self.body).into_response()
    }

    /// Returns whether the client has this version. `If-None-Match` takes precedence over dates, which are coarse.
    fn is_cached_by(&self, request: &HeaderMap) -> bool {
        if request.contains_key(header::IF_NONE_MATCH) {
            return request.get_all(header::IF_NONE_MATCH).iter().filter_map(|value| value.to_str().ok()).any(|list| {
                list.split(',').map(str::trim).any(|tag| tag == "*" || tag.trim_start_matches("W/") == self.etag)
            });
        }
        let since = request.get(header::IF_MODIFIED_SINCE).and_then(|value| value.to_str().ok());
        since
            .and_then(|date| httpdate::parse_http_date(date).ok())
            .is_some_and(|since| self.modified_at.unix_timestamp() <= OffsetDateTime::from(since).unix_timestamp())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(headers: &[(header::HeaderName, &str)]) -> StatusCode {
        let mut request = HeaderMap::new();
        for (name, value) in headers {
            request.append(name, HeaderValue::from_str(value).unwrap());
        }
        let modified_at = OffsetDateTime::from_unix_timestamp(784_111_777).unwrap();
        Document::html("hello".to_owned(), modified_at).respond_to(&request).status()
    }

    #[test]
    fn answers_304_exactly_when_the_visitor_has_the_page() {
        let tag = &Document::html("hello".to_owned(), OffsetDateTime::UNIX_EPOCH).etag;
        let fresh = StatusCode::NOT_MODIFIED;
        let full = StatusCode::OK;
        assert_eq!(status(&[]), full);
        assert_eq!(status(&[(header::IF_NONE_MATCH, tag)]), fresh);
        assert_eq!(status(&[(header::IF_NONE_MATCH, &format!("\"x\", W/{tag}"))]), fresh);
        assert_eq!(status(&[(header::IF_NONE_MATCH, "*")]), fresh);
        assert_eq!(status(&[(header::IF_MODIFIED_SINCE, "Sun, 06 Nov 1994 08:49:37 GMT")]), fresh);
        assert_eq!(status(&[(header::IF_MODIFIED_SINCE, "Sun, 06 Nov 1994 08:49:36 GMT")]), full);
        assert_eq!(status(&[(header::IF_MODIFIED_SINCE, "yesterday")]), full);
        let both = [(header::IF_NONE_MATCH, "\"x\""), (header::IF_MODIFIED_SINCE, "Sun, 06 Nov 1994 08:49:37 GMT")];
        assert_eq!(status(&both), full);
    }
}
