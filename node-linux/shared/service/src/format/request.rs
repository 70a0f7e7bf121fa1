//! The format of a request's body, which the header [`FORMAT_HEADER`] names.

use axum::{
    Json,
    body::{Body, Bytes},
    extract::{FromRequest, Request},
    http::{HeaderMap, StatusCode},
};
use futures_util::StreamExt as _;
use serde::de::{DeserializeOwned, IgnoredAny};
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_model::api::{FORMAT, FORMAT_HEADER};

use super::{LaterFormat, unknown::Parsed};

/// Longest explanation of a refusal, in bytes. It may quote the body.
const DETAIL_SIZE_MAX: usize = 8 * 1024;

/// A body in JSON. Refuses a later format, and warns about unknown fields.
pub struct JsonBody<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (body, _) = parse::<Parsed<T>>(request).await?;
        Ok(Self(body.accept("request")))
    }
}

/// A body that is valid JSON, as its text without the surrounding white space. Refuses a later format.
pub struct JsonText(pub Bytes);

impl<S: Send + Sync> FromRequest<S> for JsonText {
    type Rejection = Problem;

    async fn from_request(request: Request, _: &S) -> Result<Self, Problem> {
        let (IgnoredAny, body) = parse(request).await?;
        // The parser does not check the strings that it skips.
        str::from_utf8(&body).map_err(|error| Problem::bad_request(format!("the body is not UTF-8: {error}")))?;
        Ok(Self(body.slice_ref(body.trim_ascii())))
    }
}

/// Refuses a request of a later format.
pub fn check(headers: &HeaderMap) -> Result<(), Problem> {
    headers.get_all(FORMAT_HEADER).iter().try_for_each(|header| {
        let format = header.to_str().ok().and_then(|text| text.parse().ok()).filter(|format| *format > 0);
        let format = format.ok_or_else(|| Problem::bad_request(format!("header {FORMAT_HEADER} is not a format")))?;
        super::check(format, FORMAT.into()).map_err(|later| refusal(StatusCode::BAD_REQUEST, "the request", later))
    })
}

/// Returns the problem that `what` has a later format.
pub fn refusal(status: StatusCode, what: &str, later: LaterFormat) -> Problem {
    let problem = Problem::new(status).with_detail(format!("{what} {later}; upgrade this process"));
    Problem { kind: Problem::LATER_FORMAT.to_owned(), ..problem }.with("format_max", later.known)
}

/// Removes the value from serde's words about a wrong type. It may be a secret, as in `{"password": 1234}`.
pub fn without_value(error: &str) -> String {
    let shortened = error.split_once("invalid type: ").and_then(|(place, rest)| {
        let (found, expected) = rest.rsplit_once(", expected ")?;
        let kind = found.split(['"', '`']).next()?.trim_end();
        Some(format!("{place}invalid type: {kind}, expected {expected}"))
    });
    shortened.unwrap_or_else(|| error.to_owned())
}

/// Returns the value of a request's body, and its text.
async fn parse<T: DeserializeOwned>(request: Request) -> Result<(T, Bytes), Problem> {
    let (head, body) = request.into_parts();
    // Read even a refused body. If the connection were closed first, the client could miss the response.
    let body = read(body, BodyLimit::from_extensions(&head.extensions)).await;
    check(&head.headers)?;
    let body = body?;

    // This checks the media type too. It does not copy a body of one piece.
    let parsed = Json::from_request(Request::from_parts(head, body.clone().into()), &()).await;
    let Json(value) = parsed.map_err(|rejection| {
        let mut detail = without_value(&rejection.body_text());
        detail.truncate(detail.floor_char_boundary(DETAIL_SIZE_MAX));
        Problem::new(rejection.status()).with_detail(detail)
    })?;
    Ok((value, body))
}

/// Reads a body into one buffer. axum keeps all pieces until it has the last, so a body of 16 MiB would take 32.
async fn read(body: Body, limit: BodyLimit) -> Result<Bytes, Problem> {
    let mut pieces = body.into_data_stream();
    let mut whole = Vec::new();
    while let Some(piece) = pieces.next().await {
        let piece = piece.map_err(|error| Problem::bad_request(format!("the body cannot be read: {error}")))?;
        if whole.len() + piece.len() > limit.0 {
            return Err(limit.refusal());
        }
        whole.extend_from_slice(&piece);
    }
    Ok(whole.into())
}

#[cfg(test)]
mod tests {
    use axum::response::IntoResponse as _;

    use super::*;

    async fn text_of(media_type: &str, body: &[u8]) -> Result<Bytes, StatusCode> {
        let pieces: Vec<_> = body.chunks(3).map(|piece| Ok::<_, std::io::Error>(piece.to_vec())).collect();
        let request = Request::post("/").header("content-type", media_type).extension(BodyLimit(12));
        let request = request.body(Body::from_stream(futures_util::stream::iter(pieces))).unwrap();
        let text = JsonText::from_request(request, &()).await;
        text.map(|JsonText(text)| text).map_err(|problem| problem.into_response().status())
    }

    #[tokio::test]
    async fn a_text_is_taken_only_if_it_is_json_within_the_limit() {
        let json = "application/json";
        assert_eq!(text_of(json, b" [1, 2, 34]\n").await.unwrap(), "[1, 2, 34]");
        assert_eq!(text_of(json, b" [1, 2, 345]\n").await, Err(StatusCode::PAYLOAD_TOO_LARGE));
        assert_eq!(text_of(json, b"[1, 2").await, Err(StatusCode::BAD_REQUEST));
        assert_eq!(text_of(json, b"[\"\xff\"]").await, Err(StatusCode::BAD_REQUEST));
        assert_eq!(text_of("text/plain", b"[1]").await, Err(StatusCode::UNSUPPORTED_MEDIA_TYPE));
    }

    #[test]
    fn a_value_of_the_wrong_type_is_not_repeated() {
        for body in ["[7654]", "[7654.5]", r#""a, expected 7654""#] {
            let error = without_value(&serde_json::from_str::<Vec<String>>(body).unwrap_err().to_string());
            assert!(error.contains("expected a") && !error.contains("7654"), "{error}");
        }
    }
}
