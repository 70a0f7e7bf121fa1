//! Fetches a supplier's price list under the rules for pages. The supplier has given the link, so robots.txt is not
//! asked.
//!
//! A list may come in pages. They become one file, or the download fails: the rows of a missing page would count as
//! gone.
//!
//! - `list_page`, `json_page`, `xml_page`: find the rows of a page.
//! - `paging`: what a page says about further ones.
//! - `row_count`: whether the rows reach a stated total.
//! - `joined_list`: joins the pages.

mod joined_list;
mod json_page;
mod list_page;
mod paging;
mod row_count;
mod xml_page;

use std::{collections::HashSet, sync::Arc};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use reqwest::StatusCode;
use symphony_config::Site;
use symphony_model::feed::link::{LinkFailure, LinkFile, LinkValidators, ListLink};
use symphony_protocols::{task, tls::Tls};
use url::Url;

use self::{
    joined_list::JoinedList,
    list_page::{Format, ListPage},
    paging::Paging,
};
use crate::{
    fetch::client::{FetchOutcome, Fetcher, LIST_SIZE_MAX, Resource},
    page::{FetchedPage, Validators},
    plan::SitePlan,
    urls::normalize,
};

/// Redirects that are followed.
const REDIRECTS_MAX: usize = 10;

/// Most pages of a list.
const PAGES_MAX: usize = 1000;

/// What to do about a list whose pages cannot be joined.
const PAGES_REMEDY: &str = "give a URL with the whole list, or with larger pages";

/// Retries of a request. Other links wait meanwhile, and the caller tries again later.
const RETRIES: u32 = 1;

/// A page, and how the list goes on.
struct Response {
    page: ListPage,
    /// The URL that has answered, after all redirects.
    url: Url,
    validators: Validators,
    continuation: Continuation,
}

/// What a page says about the rest of its list.
struct Continuation {
    /// The URL of the next page, if it names one; or why that cannot be used.
    next: Option<Result<Url, String>>,
    paging: Paging,
}

/// Returns the file behind a link; none if it is still the one with the `known` validators.
pub async fn download(link: &ListLink, known: &LinkValidators, tls: &Tls) -> Result<Option<LinkFile>, LinkFailure> {
    let site = site(link);
    let invalid_url = || "`url` is not the address of a web server".to_owned();
    // The error would quote the URL.
    let plan = SitePlan::compile(&site).map_err(|_| invalid_url())?;
    let fetcher = Fetcher::new(&site, &plan, tls, Arc::default()).map_err(|error| error.to_string())?;
    let start = plan.start.first().cloned().ok_or_else(invalid_url)?;
    let Some(first) = fetch(&fetcher, start.clone(), known).await? else { return Ok(None) };
    let Response { page, url, validators: Validators { etag, last_modified }, mut continuation } =
        Response::read(first, None).await?;

    let mut list = JoinedList::new(page);
    let mut requested = HashSet::from([start, url.clone()]);
    while let Some(next) = continuation.next {
        let number = list.pages + 1;
        let earlier = continuation.paging;
        let rows_before = list.rows.clone();
        let added = add_page(&fetcher, &mut list, next, &earlier, &mut requested).await;
        continuation = added.map_err(|LinkFailure { reason, pause }| LinkFailure {
            reason: format!("the list has several pages, and page {number} fails: {reason}"),
            pause,
        })?;
        if let Some(name) = continuation.paging.fallen_total(&earlier, &rows_before).filter(|_| !link.ignores_totals) {
            let problem = format!("the list has changed while it was fetched: {name:?} is lower on page {number}");
            return Err(format!("{problem}, so a row may be missing. If that happens often, {PAGES_REMEDY}").into());
        }
        continuation.paging.inherit_totals(earlier);
    }
    let announced = continuation.paging.announces_more(list.pages, &list.rows).filter(|_| !link.ignores_totals);
    if let Some(name) = announced {
        let rows = list.rows.outer;
        let problem = format!("{name:?} announces further pages after {rows} rows, but no link leads to the next page");
        return Err(format!("{problem}: {PAGES_REMEDY}. If the list is whole, set `ignore_totals = true`").into());
    }

    let validators = LinkValidators { url: url.into(), etag, last_modified, is_whole_list: list.pages == 1 };
    Ok(Some(LinkFile { content: list.into_file(), validators }))
}

/// Fetches the next page, and adds it to the list.
async fn add_page(
    fetcher: &Fetcher,
    list: &mut JoinedList,
    url: Result<Url, String>,
    earlier: &Paging,
    requested: &mut HashSet<Url>,
) -> Result<Continuation, LinkFailure> {
    let refuse = |problem: &str| Err(format!("{problem}: {PAGES_REMEDY}").into());
    let url = url?;
    if list.format() == Format::Other {
        return refuse("only valid pages of JSON, XML and CSV can be joined");
    } else if list.pages >= PAGES_MAX {
        return refuse(&format!("the limit is {PAGES_MAX} pages"));
    } else if !requested.insert(url.clone()) {
        return refuse("its link leads back to an earlier page");
    }

    let fetched = fetch(fetcher, url, &LinkValidators::default()).await?;
    let fetched = fetched.ok_or_else(|| "the answer is empty".to_owned())?;
    let Response { page, continuation, .. } = Response::read(fetched, Some(list.format())).await?;
    // Some APIs send a member such as `"errorCode": "none"` with every page.
    if continuation.paging.has_error() && (page.structure.rows.outer == 0 || !earlier.has_error()) {
        return Err("it has an error in place of rows".to_owned().into());
    } else if !list.is_continued_by(&page) {
        return refuse("it is cut off, or has no rows like the first page");
    }
    list.add(&page);
    if list.size() > LIST_SIZE_MAX {
        return Err(too_large().into());
    }
    Ok(continuation)
}

/// Follows redirects to a page, and returns it with its URL; none if it is still the one with the `known` validators.
async fn fetch(
    fetcher: &Fetcher,
    mut url: Url,
    known: &LinkValidators,
) -> Result<Option<(Url, FetchedPage)>, LinkFailure> {
    for _ in 0..=REDIRECTS_MAX {
        let validators = validators_for(url.as_str(), known);
        match fetcher.get(&url, &validators, Resource::List).await.outcome {
            FetchOutcome::Page(page) => return Ok(Some((url, page))),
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

impl Response {
    /// Finds the rows of a page. `first` is the format of the list's first page.
    async fn read((url, fetched): (Url, FetchedPage), first: Option<Format>) -> Result<Self, String> {
        let FetchedPage { body, cut, validators, next_link, list_headers, .. } = fetched;
        if cut {
            return Err(too_large());
        } else if body.is_empty() {
            return Err("the answer is empty".to_owned());
        }

        let mut page = task::blocking(move || ListPage::parse(body, first)).await.map_err(|error| error.to_string())?;
        let mut paging = std::mem::take(&mut page.structure.paging);
        // The rows of a workbook or an archive are not counted, so no total can be compared with them.
        if page.format != Format::Other {
            list_headers.iter().for_each(|(name, value)| paging.note_header(name, value));
        }

        let unusable = || format!("its link is no URL of a web server, or too long: {PAGES_REMEDY}");
        let next = next_link.as_deref().or(paging.next_url()).map(|link| normalize(&url, link).ok_or_else(unusable));
        Ok(Self { page, url, validators, continuation: Continuation { next, paging } })
    }
}

/// Returns the validators that say something about the file at `url`. A redirect may lead to another file each time. A
/// signed URL has another query each time, so an `ETag` holds for its whole path.
fn validators_for(url: &str, known: &LinkValidators) -> Validators {
    if !known.is_whole_list {
        return Validators::default();
    }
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

fn too_large() -> String {
    format!("the file is larger than {} MiB: ask for it as a ZIP or gzip file", LIST_SIZE_MAX >> 20)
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
    use std::sync::Mutex;

    use axum::{
        Router,
        extract::Request,
        http::{HeaderName, header::IF_NONE_MATCH},
        response::{AppendHeaders, IntoResponse as _},
    };
    use tokio::net::TcpListener;

    use super::*;

    /// A path, a header in the form `name: value` or nothing, and the body.
    type Page = (&'static str, String, &'static str);

    /// A server whose pages never change their `ETag`.
    struct Api {
        origin: String,
        pages: Arc<Mutex<Vec<Page>>>,
        /// For each request, whether it had the account.
        had_account: Arc<Mutex<Vec<bool>>>,
    }

    impl Api {
        async fn start(pages: Vec<Page>) -> Self {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let origin = format!("http://{}", listener.local_addr().unwrap());
            let api = Self { origin, pages: Arc::new(pages.into()), had_account: Arc::default() };
            let pages = Arc::clone(&api.pages);
            let had_account = Arc::clone(&api.had_account);
            let answer = async move |request: Request| {
                had_account.lock().unwrap().push(request.headers().contains_key("authorization"));
                let page = pages.lock().unwrap().iter().find(|(path, ..)| *path == request.uri().path()).cloned();
                let Some((_, header, body)) = page else { return StatusCode::NOT_FOUND.into_response() };
                let is_known = request.headers().contains_key(IF_NONE_MATCH);
                let headers = header.split_once(": ").into_iter().chain([("etag", "\"1\"")]);
                let headers = headers.map(|(name, value)| (name.parse::<HeaderName>().unwrap(), value));
                (if is_known { StatusCode::NOT_MODIFIED } else { StatusCode::OK }, AppendHeaders(headers), body)
                    .into_response()
            };
            tokio::spawn(axum::serve(listener, Router::new().fallback(answer)).into_future());
            api
        }

        fn link(&self) -> ListLink {
            let account = Some(("me".to_owned(), "hush".to_owned()));
            ListLink { url: format!("{}/1", self.origin), account, ..ListLink::default() }
        }
    }

    fn next(url: &str) -> String {
        format!("link: <{url}>; rel=next")
    }

    async fn get(link: &ListLink, known: &LinkValidators) -> Result<Option<LinkFile>, String> {
        symphony_protocols::tls::install_provider();
        download(link, known, &Tls::new(None).unwrap()).await.map_err(|failure| failure.reason)
    }

    #[tokio::test]
    async fn a_list_in_pages_is_fetched_whole_although_its_first_page_stays() {
        let api = Api::start(vec![("/1", String::new(), "[1]")]).await;
        let single = get(&api.link(), &LinkValidators::default()).await.unwrap().unwrap();
        assert!(get(&api.link(), &single.validators).await.unwrap().is_none());

        *api.pages.lock().unwrap() = vec![("/1", next("2"), "[1]"), ("/2", String::new(), "[2]")];
        let grown = get(&api.link(), &single.validators).await.unwrap().unwrap();
        assert_eq!(grown.content, b"[1,2]");
        assert!(validators_for(&api.link().url, &grown.validators).is_empty());
    }

    #[tokio::test]
    async fn a_list_with_a_missing_page_gives_no_file() {
        for (header, second, reason) in [
            (next("/3"), "[2]", "page 3 fails: 404"),
            (next("/1"), "[2]", "earlier page"),
            (next("file:///list"), "[2]", "no URL of a web server"),
            (String::new(), "[2", "cut off"),
            ("x-total-count: 3".to_owned(), "[2]", "further pages"),
        ] {
            let api = Api::start(vec![("/1", next("/2"), "[1]"), ("/2", header, second)]).await;
            let failure = get(&api.link(), &LinkValidators::default()).await.err().unwrap();
            assert!(failure.contains(reason), "{failure}");
        }
    }

    #[tokio::test]
    async fn a_list_whose_total_falls_between_pages_gives_no_file() {
        for (first, second, is_whole) in [
            (r#"{"count": 4, "data": [1, 2]}"#, r#"{"count": 3, "data": [4]}"#, false),
            (r#"{"total_count": 3, "data": [1, 2]}"#, r#"{"total_count": 2, "data": []}"#, false),
            (r#"{"count": 2, "data": [1, 2]}"#, r#"{"count": 1, "data": [3]}"#, true),
            (r#"{"count": 3, "data": [1, 2]}"#, r#"{"count": 4, "data": [3, 4]}"#, true),
        ] {
            let api = Api::start(vec![("/1", next("/2"), first), ("/2", String::new(), second)]).await;
            assert_eq!(get(&api.link(), &LinkValidators::default()).await.is_ok(), is_whole, "{second}");
        }
    }

    #[tokio::test]
    async fn a_page_on_another_host_gets_no_account_and_no_private_address() {
        let other = Api::start(vec![("/2", String::new(), "[2]")]).await;
        let elsewhere = other.origin.replace("127.0.0.1", "localhost");
        let api = Api::start(vec![("/1", next(&format!("{elsewhere}/2")), "[1]")]).await;

        let listed = ListLink { is_public_only: true, private_hosts: vec!["127.0.0.1".to_owned()], ..api.link() };
        assert!(get(&listed, &LinkValidators::default()).await.err().unwrap().contains("page 2 fails"));
        assert!(other.had_account.lock().unwrap().is_empty());

        let open = ListLink { private_network: true, ..api.link() };
        assert_eq!(get(&open, &LinkValidators::default()).await.unwrap().unwrap().content, b"[1,2]");
        assert_eq!(*api.had_account.lock().unwrap(), [true, true]);
        assert_eq!(*other.had_account.lock().unwrap(), [false]);
    }

    #[test]
    fn the_validators_of_one_file_say_nothing_about_another() {
        let url = "https://a.example/may.csv?signature=1";
        let known = LinkValidators {
            url: url.into(),
            etag: Some("1".into()),
            last_modified: Some("May".into()),
            is_whole_list: true,
        };
        assert!(validators_for(url, &known).last_modified.is_some());
        assert!(validators_for("https://a.example/june.csv?signature=1", &known).is_empty());
        let signed_again = validators_for("https://a.example/may.csv?signature=2", &known);
        assert_eq!(signed_again, Validators { etag: known.etag, last_modified: None });
    }
}
