//! The format of a request's body, which the header [`FORMAT_HEADER`] names.

use axum::{
    Json,
    extract::{FromRequest, Request},
    http::{HeaderMap, StatusCode},
};
use serde::de::DeserializeOwned;
use symphony_adapters::http::{BodyLimit, Problem};
use symphony_model::api::{FORMAT, FORMAT_HEADER};

use super::{LaterFormat, unknown::Parsed};

/// Longest explanation of a refusal, in bytes. It may quote the body.
const DETAIL_SIZE_MAX: usize = 8 * 1024;

/// A body in JSON. Refuses a later format, and warns about unknown fields.
pub struct JsonBody<T>(pub T);

impl<T: DeserializeOwned + Send, S: Send + Sync> FromRequest<S> for JsonBody<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self, Problem> {
        let format = check(request.headers());
        let limit = BodyLimit::from_extensions(request.extensions());
        // Read even a refused body. If the connection were closed first, the client could miss the response.
        let body = Json::<Parsed<T>>::from_request(request, state).await;
        format?;
        let Json(body) = body.map_err(|rejection| {
            if rejection.status() == StatusCode::PAYLOAD_TOO_LARGE {
                return limit.refusal();
            }
            let mut detail = without_value(&rejection.body_text());
            detail.truncate(detail.floor_char_boundary(DETAIL_SIZE_MAX));
            Problem::new(rejection.status()).with_detail(detail)
        })?;
        Ok(Self(body.accept("request")))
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_value_of_the_wrong_type_is_not_repeated() {
        for body in ["[7654]", "[7654.5]", r#""a, expected 7654""#] {
            let error = without_value(&serde_json::from_str::<Vec<String>>(body).unwrap_err().to_string());
            assert!(error.contains("expected a") && !error.contains("7654"), "{error}");
        }
    }
}
