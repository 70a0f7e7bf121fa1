//! Reads and decompresses the body of a response, within the memory limits that all sites share.

use std::io;

use bytes::Bytes;
use reqwest::{
    Response,
    header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, ETAG, HeaderMap, LAST_MODIFIED, TRANSFER_ENCODING},
};
use symphony_adapters::causes::root_cause;
use url::Url;

use super::{Failure, header, link_header};
use crate::{
    extract::obstacle,
    fetch::compression::decompress,
    memory::{self, MEDIUM_BODY_SIZE_MAX},
    page::{FetchedPage, Validators},
};

/// How the TLS connection may end, if only that end tells the length of a body.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Ending {
    /// With `close_notify`, which proves that the body is whole.
    Announced,
    /// Also without it, as in browsers.
    Any,
}

impl FetchedPage {
    /// Returns the page, unless it asks whether the visitor is a person.
    pub(crate) async fn unless_challenge(self, url: &Url) -> Option<Self> {
        let permit = memory::parse_permit(self.body.len()).await;
        let url = url.clone();
        memory::run_with_permit(permit, move || (!obstacle::is_challenge(&self, &url)).then_some(self)).await.ok()?
    }

    /// Reads at most `size_max` bytes, as they are sent.
    pub(super) async fn receive(mut response: Response, size_max: usize, ending: Ending) -> Result<Self, Failure> {
        let text = |name| header(response.headers(), name);
        let mut page = Self {
            codings: codings(response.headers()),
            content_type: text(CONTENT_TYPE),
            validators: Validators { etag: text(ETAG), last_modified: text(LAST_MODIFIED) },
            next_link: link_header::next(response.headers()),
            has_error_status: !response.status().is_success(),
            ..Self::default()
        };
        let has_length = [CONTENT_LENGTH, TRANSFER_ENCODING].iter().any(|name| response.headers().contains_key(name));
        let may_end_abruptly = ending == Ending::Any && !has_length;

        while !page.cut {
            let mut chunk = match response.chunk().await {
                Ok(Some(chunk)) => chunk,
                Ok(None) => break,
                Err(error) if may_end_abruptly && is_abrupt_end(&error) => break,
                Err(error) => return Err(Failure::from_error(error)),
            };
            page.cut = page.body.len() + chunk.len() > size_max;
            chunk.truncate(size_max - page.body.len());
            page.reservation.grow(page.body.len() + chunk.len()).await;
            page.body.extend_from_slice(&chunk);
        }
        Ok(page)
    }

    /// Undoes the codings, up to `size_max` bytes.
    pub(super) async fn unpack(mut self, size_max: usize) -> Result<Self, Failure> {
        let Some(codings) = self.codings.take() else { return Ok(self) };
        let packed = Bytes::from(std::mem::take(&mut self.body));
        // The plain size is not known in advance. Most pages fit into a medium reservation, of which more are available. So
        // try that size first, and decompress again with the full limit only if the page is longer.
        for size in [size_max.min(MEDIUM_BODY_SIZE_MAX), size_max] {
            self.reservation.grow(size).await;
            let permit = memory::parse_permit(packed.len()).await;
            let codings = codings.clone();
            let packed = packed.clone();
            let plain = memory::run_with_permit(permit, move || decompress(&codings, &packed, size)).await.flatten();
            let (body, is_longer) = match plain {
                Ok(plain) => plain,
                Err(_) if self.cut => return Err(Failure::permanent(format!("longer than {size_max} bytes"))),
                Err(error) => return Err(Failure::permanent(format!("cannot decompress the answer: {error}"))),
            };
            if !is_longer || size == size_max {
                self.body = body;
                self.cut = self.cut || is_longer;
                break;
            }
        }
        self.reservation.shrink(self.body.len());
        Ok(self)
    }
}

/// Returns all lines of the header Content-Encoding as one (RFC 9110, 5.3).
fn codings(headers: &HeaderMap) -> Option<String> {
    let lines: Vec<_> = headers.get_all(CONTENT_ENCODING).iter().filter_map(|line| line.to_str().ok()).collect();
    (!lines.is_empty()).then(|| lines.join(","))
}

fn is_abrupt_end(error: &reqwest::Error) -> bool {
    root_cause(error).downcast_ref::<io::Error>().is_some_and(|error| error.kind() == io::ErrorKind::UnexpectedEof)
}
