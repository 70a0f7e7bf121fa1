//! Fetches a supplier's price list under the rules for pages. The supplier has given the link, so robots.txt is not
//! asked.

use std::sync::Arc;

use base64::{Engine as _, prelude::BASE64_STANDARD};
use reqwest::StatusCode;
use symphony_config::Site;
use symphony_model::feed::link::{LinkFailure, LinkFile, LinkValidators, ListLink};
use symphony_protocols::tls::Tls;

use crate::{
    fetch::client::{FetchOutcome, Fetcher, LIST_SIZE_MAX, Resource},
    page::{FetchedPage, Validators},
    plan::SitePlan,
};

/// Redirects that are followed.
const REDIRECTS_MAX: usize = 10;

/// Retries of a request. Other links wait meanwhile, and the caller tries again later.
const RETRIES: u32 = 1;

/// Returns the file behind a link; none if it is still the one with the `known` validators.
pub async fn download(link: &ListLink, known: &LinkValidators, tls: &Tls) -> Result<Option<LinkFile>, LinkFailure> {
    let site = site(link);
    let invalid_url = || "`url` is not the address of a web server".to_owned();
    // The error would quote the URL.
    let plan = SitePlan::compile(&site).map_err(|_| invalid_url())?;
    let fetcher = Fetcher::new(&site, &plan, tls, Arc::default()).map_err(|error| error.to_string())?;
    let mut url = plan.start.first().cloned().ok_or_else(invalid_url)?;
    for _ in 0..=REDIRECTS_MAX {
        let validators = validators_for(url.as_str(), known);
        match fetcher.get(&url, &validators, Resource::List).await.outcome {
            FetchOutcome::Page(page) => return Ok(Some(file(url.into(), page)?)),
            FetchOutcome::NotModified if validators.is_empty() => {
                return Err("304 without having been asked".to_owned().into());
            }
            FetchOutcome::NotModified => return Ok(None),
            FetchOutcome::Redirect(redirect) => url = redirect.to,
            FetchOutcome::Refused(status) => return Err(refusal(status).into()),
            FetchOutcome::Failed(reason) => return Err(LinkFailure { reason, pause: fetcher.pace.delay_left() }),
            FetchOutcome::Paused(paused) => return Err(LinkFailure { reason: paused.to_string(), pause: paused.0 }),
        }
    }
    Err(format!("it redirects more than {REDIRECTS_MAX} times").into())
}

/// Returns the validators that say something about the file at `url`. A redirect may lead to another file each time. A
/// signed URL has another query each time, so an `ETag` holds for its whole path.
fn validators_for(url: &str, known: &LinkValidators) -> Validators {
    let has_same_path = url.split('?').next() == known.url.split('?').next();
    Validators {
        etag: known.etag.clone().filter(|_| has_same_path),
        last_modified: known.last_modified.clone().filter(|_| known.url == url),
    }
}

fn site(link: &ListLink) -> Site {
    let mut site = Site::new("list".to_owned(), vec![link.url.clone()]);
    let basic = |(user, password): &(String, String)| BASE64_STANDARD.encode(format!("{user}:{password}"));
    let account =
        link.account.as_ref().map(|account| ("Authorization".to_owned(), format!("Basic {}", basic(account))));
    site.headers = link.headers.clone().into_iter().chain(account).map(|(name, value)| (name, value.into())).collect();
    site.private_network = link.private_network;
    site.is_public_only = link.is_public_only;
    site.private_hosts.clone_from(&link.private_hosts);
    site.retries = RETRIES;
    site
}

fn file(url: String, page: FetchedPage) -> Result<LinkFile, String> {
    let FetchedPage { body, cut, validators: Validators { etag, last_modified }, .. } = page;
    if cut {
        Err(format!("the file is larger than {} MiB: ask for it as a ZIP or gzip file", LIST_SIZE_MAX >> 20))
    } else if body.is_empty() {
        Err("the answer is empty".to_owned())
    } else {
        Ok(LinkFile { content: body, validators: LinkValidators { url, etag, last_modified } })
    }
}

fn refusal(status: StatusCode) -> String {
    match status {
        StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
            format!("{status}: check `user` and `password`, `headers`, or the key in `url`")
        }
        _ => format!("{status}: check `url`"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_validators_of_one_file_say_nothing_about_another() {
        let url = "https://a.example/may.csv?signature=1";
        let known = LinkValidators { url: url.into(), etag: Some("1".into()), last_modified: Some("May".into()) };
        assert!(validators_for(url, &known).last_modified.is_some());
        assert!(validators_for("https://a.example/june.csv?signature=1", &known).is_empty());
        let signed_again = validators_for("https://a.example/may.csv?signature=2", &known);
        assert_eq!(signed_again, Validators { etag: known.etag, last_modified: None });
    }
}
