//! Reads why a receiver has not taken a request, and when it wants the next one.

use std::time::{Duration, SystemTime};

use reqwest::header::{DATE, HeaderMap, RETRY_AFTER};
use serde_json::Value;
use symphony_model::secret::PLACEHOLDER;

use crate::{encoded, text::short_line};

/// Longest reason, in characters.
const REASON_LEN_MAX: usize = 300;

/// Longest pause that a receiver can ask for.
const WAIT_MAX: Duration = Duration::from_secs(24 * 3600);

/// Shortest secret that is hidden. Shorter ones are ordinary words.
const SECRET_LEN_MIN: usize = 4;

/// JSON pointers to the reason in the responses of the services, the most telling first.
const REASONS: [&str; 7] =
    ["/errorDescription", "/description", "/error/message", "/errors/0", "/error", "/message", "/detail"];

/// Returns the reason in a body, without the `secrets`; none for an empty body or a web page.
pub(crate) fn reason(body: &str, secrets: &[String]) -> Option<String> {
    let mut text = match serde_json::from_str::<Value>(body) {
        Ok(json) => REASONS.iter().find_map(|place| json.pointer(place)?.as_str())?.to_owned(),
        Err(_) => Some(body.trim()).filter(|text| !text.starts_with(['<', '{']))?.to_owned(),
    };
    let mut secrets: Vec<_> = secrets.iter().flat_map(|secret| [encoded(secret), secret.clone()]).collect();
    // The longest first: replacing a secret that is a part of another would leave the rest of that other one visible.
    secrets.sort_by_key(|secret| std::cmp::Reverse(secret.len()));
    for secret in secrets.iter().filter(|secret| secret.len() >= SECRET_LEN_MIN) {
        text = text.replace(secret, PLACEHOLDER);
    }
    Some(short_line(&text, REASON_LEN_MAX)).filter(|text| !text.is_empty())
}

/// Returns the pause of `Retry-After` (RFC 9110, 10.2.3), or the one in the body of Discord, Telegram or Matrix.
pub(crate) fn wait(headers: &HeaderMap, body: &str) -> Option<Duration> {
    let header = headers.get(RETRY_AFTER).and_then(|value| value.to_str().ok()).map(str::trim);
    // `Retry-After` may be a date. It is compared with the server's own `Date`, because this machine's clock may differ.
    let sent_at = headers.get(DATE).and_then(|date| httpdate::parse_http_date(date.to_str().ok()?).ok());
    let sent_at = sent_at.unwrap_or_else(SystemTime::now);
    let until = |date| httpdate::parse_http_date(date).ok()?.duration_since(sent_at).ok();
    let header = header.and_then(|text| text.parse().ok().or_else(|| Some(until(text)?.as_secs_f64())));
    let json: Value = serde_json::from_str(body).unwrap_or_default();
    let places = [("/retry_after", 1.0), ("/parameters/retry_after", 1.0), ("/retry_after_ms", 1000.0)];
    let seconds =
        header.or_else(|| places.iter().find_map(|(place, unit)| Some(json.pointer(place)?.as_f64()? / unit)))?;
    Duration::try_from_secs_f64(seconds.min(WAIT_MAX.as_secs_f64())).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_counts_by_the_clock_of_the_server() {
        let headers = [(DATE, "Sat, 01 Jan 2000 10:00:00 GMT"), (RETRY_AFTER, "Sat, 01 Jan 2000 10:02:00 GMT")];
        let headers = headers.into_iter().map(|(name, value)| (name, value.parse().unwrap())).collect();
        assert_eq!(wait(&headers, ""), Some(Duration::from_secs(120)));
    }

    #[test]
    fn the_reason_is_the_services_own_without_a_secret() {
        for (body, expected) in [
            (r#"{"ok":false,"error_code":400,"description":"chat not found"}"#, Some("chat not found")),
            (r#"{"user":"invalid","errors":["no such user"]}"#, Some("no such user")),
            (r#"{"error":{"code":"Denied","message":"sig hush+1 is wrong"}}"#, Some("sig [secret] is wrong")),
            ("no route\nto /hush%2B1", Some("no route to /[secret]")),
            ("<!DOCTYPE html>", None),
            ("", None),
        ] {
            assert_eq!(reason(body, &["hush+1".into(), "no".into()]).as_deref(), expected);
        }
    }

    #[test]
    fn a_pause_is_read_in_every_form() {
        let of = |header: &str, body| {
            let headers = HeaderMap::from_iter([(RETRY_AFTER, header.parse().unwrap())]);
            wait(&headers, body).map(|wait| wait.as_secs())
        };
        let date = httpdate::fmt_http_date(SystemTime::now() + Duration::from_secs(7200));
        assert!(matches!(of(&date, ""), Some(7000..=7200)));
        assert_eq!(
            [of("40", ""), of("99999999999999999999", ""), of("-1", ""), of("soon", "")],
            [Some(40), Some(86_400), None, None]
        );
        for body in [r#"{"retry_after":7.5}"#, r#"{"parameters":{"retry_after":7}}"#, r#"{"retry_after_ms":7000}"#] {
            assert_eq!(of("", body), Some(7), "{body}");
        }
    }
}
