//! Sends a request that a script has made, and returns the response with any status that is final.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use reqwest::{
    Method, StatusCode,
    header::{ACCEPT_LANGUAGE, CONTENT_LENGTH, COOKIE, HeaderMap, HeaderValue, LOCATION, USER_AGENT},
};
use url::Url;

use super::{Ending, Failure, Fetcher, GaveUp, header, location};
use crate::{fetch::rate_limit::RateLimiter, memory::PAGE_SIZE_MAX, page::FetchedPage, urls::is_same_site};

/// Beginnings of the names of headers that are not passed on: the client sets them, or they concern its connection.
const OWN_HEADERS: &[&str] = &[
    "accept-encoding",
    "alt-svc",
    "connection",
    "content-encoding",
    "content-length",
    "cookie",
    "host",
    "keep-alive",
    "location",
    "proxy-",
    "sec-ch-",
    "set-cookie",
    "transfer-encoding",
    "upgrade",
    "user-agent",
];

/// Retries of a request to another site. A page may name many hosts that no longer exist.
const OTHER_RETRIES_MAX: u32 = 1;

/// A request of a script.
pub(crate) struct ScriptRequest {
    pub(crate) method: Method,
    pub(crate) url: Url,
    pub(crate) headers: HeaderMap,
    pub(crate) body: Bytes,
}

/// A response for a script.
pub(crate) struct ScriptResponse {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    /// Decompressed.
    pub(crate) body: Vec<u8>,
}

impl ScriptResponse {
    /// Returns the bytes of headers and body.
    pub(crate) fn size(&self) -> usize {
        self.body.len() + self.headers.iter().map(|(name, value)| name.as_str().len() + value.len()).sum::<usize>()
    }
}

impl Fetcher {
    /// Sends a request like [`Fetcher::get`]. A POST is not repeated. The browser follows redirects with new requests.
    pub(crate) async fn send_for_script(&self, script_request: &ScriptRequest) -> Result<ScriptResponse, String> {
        let retries = if script_request.method == Method::POST { 0 } else { self.retries };
        self.with_retries(&script_request.url, retries, || self.attempt_for_script(script_request))
            .await
            .result
            .map_err(|gave_up| match gave_up {
                GaveUp::Failed(failure) => failure.reason,
                GaveUp::Paused(paused) => paused.to_string(),
            })
    }

    /// Returns the values of the cookies that the scripts of a page may read, by name.
    pub(crate) fn cookies_for_scripts(&self, page: &Url) -> BTreeMap<String, String> {
        self.cookies.for_scripts(page, self.configured_headers(page).and_then(|headers| headers.get(COOKIE)))
    }

    /// Returns the languages of a configured Accept-Language without their weights, such as `de-CH` and `de`.
    pub(crate) fn configured_languages(&self) -> Vec<String> {
        let line = header(&self.headers, ACCEPT_LANGUAGE).unwrap_or_default();
        let languages = line.split(',').filter_map(|entry| entry.split(';').next()).map(str::trim);
        languages.filter(|language| !matches!(*language, "" | "*")).map(str::to_owned).collect()
    }

    /// Returns the User-Agent, if one is configured.
    pub(crate) fn configured_user_agent(&self) -> Option<String> {
        header(&self.headers, USER_AGENT).or_else(|| self.user_agent.clone())
    }

    /// Returns whether a URL is on the site of a start page.
    pub(crate) fn starts_at(&self, url: &Url) -> bool {
        self.start.iter().any(|start| is_same_site(start, url))
    }

    /// Returns a fetcher for another site, with the same rules and the same time between requests.
    pub(crate) fn with_own_pace(&self) -> Self {
        let pace = Arc::new(RateLimiter::default());
        pace.raise_delay(self.delay);
        Self { pace, retries: self.retries.min(OTHER_RETRIES_MAX), ..self.clone() }
    }

    async fn attempt_for_script(
        &self,
        ScriptRequest { method, url, headers, body }: &ScriptRequest,
    ) -> Result<ScriptResponse, Failure> {
        let mut request = self.client_for(url).await?.request(method.clone(), url.clone()).headers(passed_on(headers));
        if method == Method::POST {
            // The client omits the length of an empty body, and some servers answer 411 then (RFC 9110, 8.6).
            request = request.header(CONTENT_LENGTH, body.len()).body(body.clone());
        }
        let response = self.with_own_headers(request, url).send().await.map_err(Failure::from_error)?;
        self.cookies.store(url, response.headers());
        Failure::unless_final(&response)?;
        let status = response.status();
        let mut headers = passed_on(response.headers());
        let to = location(response.headers()).and_then(|location| url.join(&location).ok());
        let to = to.filter(|to| matches!(to.scheme(), "http" | "https"));
        headers.extend(to.and_then(|to| Some((LOCATION, HeaderValue::try_from(to.as_str()).ok()?))));
        let page = FetchedPage::receive(response, PAGE_SIZE_MAX, Ending::Any).await?.unpack(PAGE_SIZE_MAX).await?;
        if page.cut {
            return Err(Failure::permanent(format!("longer than {PAGE_SIZE_MAX} bytes")));
        }
        Ok(ScriptResponse { status, headers, body: page.body })
    }
}

fn passed_on(headers: &HeaderMap) -> HeaderMap {
    let others = headers.iter().filter(|(name, _)| !OWN_HEADERS.iter().any(|own| name.as_str().starts_with(own)));
    others.map(|(name, value)| (name.clone(), value.clone())).collect()
}
