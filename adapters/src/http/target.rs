//! The URL of a request that is forwarded to another server.

use axum::http::Uri;
use thiserror::Error;

/// Why a request cannot be forwarded.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum TargetError {
    /// The path does not begin with a slash.
    #[error("the request has no path")]
    NoPath,
    /// The path has a segment `.` or `..`, or a backslash. The other server could read another path than this one.
    #[error("the path has a segment . or .., or a backslash")]
    Ambiguous,
    /// A character must be percent-encoded.
    #[error("the path or the query has a character that must be percent-encoded")]
    Unencoded,
}

/// Returns the URL of the same path and query on another server. `base_url` has no slash at the end.
///
/// The scheme and host of `uri` are ignored, so a client cannot choose the server.
///
/// # Errors
/// [`TargetError`] for a path that the other server could read differently.
pub fn target(base_url: &str, uri: &Uri) -> Result<String, TargetError> {
    let path_and_query = uri.path_and_query().ok_or(TargetError::NoPath)?.as_str();
    if !path_and_query.starts_with('/') {
        return Err(TargetError::NoPath);
    }
    if path_and_query.bytes().any(|byte| !byte.is_ascii_graphic()) {
        return Err(TargetError::Unencoded);
    }
    if uri.path().contains('\\') || uri.path().split('/').any(is_dots) {
        return Err(TargetError::Ambiguous);
    }
    Ok(format!("{base_url}{path_and_query}"))
}

/// Returns whether URL parsers read the segment as `.` or `..` (WHATWG URL, section 4.4).
fn is_dots(segment: &str) -> bool {
    segment.len() <= 6 && matches!(segment.to_ascii_lowercase().replace("%2e", ".").as_str(), "." | "..")
}

#[cfg(test)]
mod tests {
    use url::Url;

    use super::*;

    fn try_target(uri: &str) -> Result<String, TargetError> {
        target("http://leader:8080", &uri.parse().unwrap())
    }

    #[test]
    fn path_and_query_stay_as_they_are() {
        for path in
            ["/app/", "/app/items?search=a%20b&cursor=x%2Fy", "/app//x/?", "/app/%2F%2fevil", "/app/..x/.y?a=../.."]
        {
            let url = try_target(path).unwrap();
            assert_eq!(url, format!("http://leader:8080{path}"));
            assert_eq!(Url::parse(&url).unwrap().as_str(), url);
        }
    }

    #[test]
    fn no_request_reaches_another_host() {
        for uri in [
            "//evil",
            "//evil/app/",
            "/app//evil",
            "/@evil",
            "/app/@evil:80/",
            "http://evil/app/",
            "/:80/app",
            "/?//evil",
        ] {
            let url = Url::parse(&try_target(uri).unwrap()).unwrap();
            assert_eq!((url.host_str(), url.port(), url.username()), (Some("leader"), Some(8080), ""), "{uri}");
        }
    }

    #[test]
    fn an_ambiguous_path_is_refused() {
        let paths = [
            "/app/..",
            "/app/../v1/items",
            "/app/./",
            "/app/%2e%2E/v1/items",
            "/app/.%2e/v1",
            "/app/%2E",
            "/app\\..\\v1",
        ];
        for path in paths {
            if let Ok(uri) = path.parse::<Uri>() {
                assert_eq!(target("http://leader:8080", &uri), Err(TargetError::Ambiguous), "{path}");
            }
        }
        assert_eq!(try_target("/app/\u{e9}"), Err(TargetError::Unencoded));
        assert_eq!(target("http://leader", &Uri::from_static("*")), Err(TargetError::NoPath));
    }
}
