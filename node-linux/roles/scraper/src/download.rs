//! Fetches a supplier's price list under the rules for pages. The supplier has given the link, so robots.txt is not
//! asked.
//!
//! A list may come in pages. They become one file, or the download fails: the rows of a missing page would count as
//! gone.
//!
//! - `list_page`, `json_page`, `xml_page`: find the rows of a page.
//! - `paging`: what a page says about further ones.
//! - `row_count`: whether the rows reach a stated total. `seen_rows`: which of them an earlier page had.
//! - `joined_list`: joins the pages.
//!
//! A list with `https` is never fetched over `http`. A public host gets one request a second.

mod joined_list;
mod json_page;
mod list_page;
mod paging;
mod row_count;
mod seen_rows;
mod xml_page;

use std::{collections::HashSet, sync::Arc};

use base64::{Engine as _, prelude::BASE64_STANDARD};
use reqwest::StatusCode;
use symphony_adapters::{task, tls::Tls};
use symphony_config::Site;
use symphony_model::feed::link::{LinkFailure, LinkFile, LinkValidators, ListLink};
use url::Url;

use self::{
    joined_list::JoinedList,
    list_page::{Format, ListPage},
    paging::Paging,
    row_count::RowCount,
    seen_rows::SeenRows,
};
use crate::{
    fetch::client::{FetchOutcome, Fetcher, LIST_SIZE_MAX, Resource},
    page::{FetchedPage, Validators},
    page_reader::SelectorsOnly,
    plan::SitePlan,
    urls::{LENGTH_MAX, is_same_site, normalize},
};

/// Redirects that are followed.
const REDIRECTS_MAX: usize = 10;

/// Most pages of a list.
const PAGES_MAX: usize = 1000;

/// What to do about a list whose pages cannot be joined.
const PAGES_REMEDY: &str = "give a URL with the whole list, or with larger pages";

/// Retries of a request. Other links wait meanwhile, and the caller tries again later.
const RETRIES: u32 = 1;

/// Fetches and reads the pages of one list.
struct Pages {
    fetcher: Fetcher,
    /// Whether the list begins with https. All further requests must then be encrypted too, because a link or a redirect
    /// often repeats the secret key in its query.
    needs_tls: bool,
    requested: HashSet<Url>,
    seen: SeenRows,
}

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
    let plan = SitePlan::compile(&site, &SelectorsOnly).map_err(|_| invalid_url())?;
    let fetcher = Fetcher::new(&site, &plan, tls, Arc::default()).map_err(|error| error.to_string())?;
    let start = plan.start.first().cloned().ok_or_else(invalid_url)?;
    let mut pages = Pages {
        fetcher,
        needs_tls: start.scheme() == "https",
        requested: HashSet::from([start.clone()]),
        seen: SeenRows::default(),
    };
    let Some(first) = pages.fetch(start, known).await? else { return Ok(None) };
    let Response { page, url, validators: Validators { etag, last_modified }, mut continuation } =
        pages.read(first, None).await?;
    pages.requested.insert(url.clone());

    let mut list = JoinedList::new(page);
    while let Some(next) = continuation.next {
        let number = list.pages + 1;
        let earlier = continuation.paging;
        let rows_before = list.rows.clone();
        let added = pages.add_next(&mut list, next, &earlier).await;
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
        return Err(missing_rows(name, &list.rows).into());
    }

    let validators = LinkValidators { url: url.into(), etag, last_modified, is_whole_list: list.pages == 1 };
    Ok(Some(LinkFile { pages: list.pages, content: list.into_file(), validators }))
}

impl Pages {
    /// Fetches the next page, and adds it to the list.
    async fn add_next(
        &mut self,
        list: &mut JoinedList,
        url: Result<Url, String>,
        earlier: &Paging,
    ) -> Result<Continuation, LinkFailure> {
        let refuse = |problem: &str| Err(format!("{problem}: {PAGES_REMEDY}").into());
        let url = url?;
        if list.format() == Format::Other {
            return refuse("only valid pages of JSON, XML and CSV can be joined");
        } else if list.pages >= PAGES_MAX {
            return refuse(&format!("the limit is {PAGES_MAX} pages"));
        } else if !self.requested.insert(url.clone()) {
            return refuse("its link leads back to an earlier page");
        }

        let fetched = self.fetch(url, &LinkValidators::default()).await?;
        let fetched = fetched.ok_or_else(|| "the answer is empty".to_owned())?;
        let Response { page, continuation, .. } = self.read(fetched, Some(list.format())).await?;
        // Some APIs send a member such as `"errorCode": "none"` with every page. So an error counts only if the page has
        // no rows, or if the page before had no error.
        if continuation.paging.has_error() && (page.structure.rows.is_empty() || !earlier.has_error()) {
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
    async fn fetch(&self, mut url: Url, known: &LinkValidators) -> Result<Option<(Url, FetchedPage)>, LinkFailure> {
        let fetcher = &self.fetcher;
        for _ in 0..=REDIRECTS_MAX {
            let validators = validators_for(url.as_str(), known);
            match fetcher.get(&url, &validators, Resource::List).await.outcome {
                FetchOutcome::Page(page) => return Ok(Some((url, page))),
                FetchOutcome::NotModified if validators.is_empty() => {
                    return Err("304 without having been asked".to_owned().into());
                }
                FetchOutcome::NotModified => return Ok(None),
                FetchOutcome::Redirect(redirect) if self.needs_tls => url = with_tls(&url, redirect.to)?,
                FetchOutcome::Redirect(redirect) => url = redirect.to,
                FetchOutcome::Refused(status) => return Err(refusal(status).into()),
                FetchOutcome::Failed(reason) => return Err(LinkFailure { reason, pause: fetcher.pace.delay_left() }),
                FetchOutcome::Paused(paused) => {
                    return Err(LinkFailure { reason: paused.to_string(), pause: paused.0 });
                }
            }
        }
        Err(format!("it redirects more than {REDIRECTS_MAX} times").into())
    }

    /// Finds the rows of a page. `first` is the format of the list's first page.
    async fn read(&mut self, (url, fetched): (Url, FetchedPage), first: Option<Format>) -> Result<Response, String> {
        let FetchedPage { body, cut, validators, next_link, list_headers, .. } = fetched;
        if cut {
            return Err(too_large());
        } else if body.is_empty() {
            return Err("the answer is empty".to_owned());
        }

        let mut seen = std::mem::take(&mut self.seen);
        let parsed = task::blocking(move || (ListPage::parse(body, first, &mut seen), seen));
        let (mut page, seen) = parsed.await.map_err(|error| error.to_string())?;
        self.seen = seen;

        let mut paging = std::mem::take(&mut page.structure.paging);
        // The rows of a workbook or an archive are not counted, so no total can be compared with them.
        if page.format != Format::Other {
            list_headers.iter().for_each(|(name, value)| paging.note_header(name, value));
        }

        let next = next_link.as_deref().or(paging.next_url()).map(|link| self.next_url(&url, link));
        Ok(Response { page, url, validators, continuation: Continuation { next, paging } })
    }

    /// Returns the URL of the link from a page to the next, or why it cannot be used.
    fn next_url(&self, page: &Url, link: &str) -> Result<Url, String> {
        let unusable =
            || format!("its link is no URL of a web server, or has more than {LENGTH_MAX} bytes: {PAGES_REMEDY}");
        let url = normalize(page, link).ok_or_else(unusable)?;
        if self.needs_tls { with_tls(page, url) } else { Ok(url) }
    }
}

/// Returns the https URL for the `target` of a link or a redirect from an encrypted page. A server behind a proxy often
/// names itself with http. Any other unencrypted target is refused.
fn with_tls(page: &Url, mut target: Url) -> Result<Url, String> {
    if target.scheme() == "https" {
        return Ok(target);
    }
    let origin = target.origin().ascii_serialization();
    if is_same_site(page, &target) && target.set_scheme("https").is_ok() && target != *page {
        return Ok(target);
    }
    Err(format!("it leads from https to {origin}, which is not encrypted: ask the supplier for links with https"))
}

/// Explains why a list fails whose last page announces more by the statement `name`.
fn missing_rows(name: &str, RowCount { outer, repeated, .. }: &RowCount) -> String {
    let problem = if *repeated == 0 {
        format!("{name:?} announces further pages after {outer} rows, but no link leads to the next page:")
    } else {
        format!(
            "{name:?} announces more than the {outer} different rows, and the pages repeat {repeated}, probably in \
             place of others: let `url` sort by a unique key such as the id, or"
        )
    };
    format!("{problem} {PAGES_REMEDY}. If the list is whole, set `ignore_totals = true`")
}

/// Returns those of the `known` validators that apply to the file at `url`.
///
/// A redirect may lead to another file each time, so `Last-Modified` applies only to the same URL. An `ETag` applies to
/// the same path with any query, because a signed URL has another query each time. A list of several pages gets none: its
/// first page may be unchanged while a later one has changed.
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
        symphony_adapters::tls::install_provider();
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
        assert_eq!((single.pages, grown.pages), (1, 2));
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
    async fn only_different_rows_count_towards_a_total_of_four() {
        for [first, repeating, overlapping] in [
            ["[1,2]", "[2,4]", "[2,3,4]"],
            // The list itself has a row twice.
            ["[1,1]", "[1,4]", "[3,4]"],
            [r#"[{"a":1},{"a":2}]"#, r#"[ {"a":2}, {"a":4} ]"#, r#"[{"a":2},{"a":3},{"a":4}]"#],
            [
                r#"[{"products":[{"a":1},{"a":2}]}]"#,
                r#"[{"products":[{"a":2},{"a":4}]}]"#,
                r#"[{"products":[{"a":2},{"a":3},{"a":4}]}]"#,
            ],
            ["{\"a\":1}\r\n{\"a\":2}", "{\"a\":2}\r\n{\"a\":4}", "{\"a\":2}\n{\"a\":3}\n{\"a\":4}"],
            ["a;b\n1;x\n2;x", "a;b\n2;x\n4;x", "a;b\n2;x\n3;x\n4;x"],
            ["<l><p a='1'/><p a='2'/></l>", "<l><p a='2'/><p a='4'/></l>", "<l><p a='2'/><p a='3'/><p a='4'/></l>"],
        ] {
            for (second, is_whole) in [(repeating, false), (overlapping, true)] {
                let api = Api::start(vec![("/1", next("/2"), first), ("/2", "x-total-count: 4".into(), second)]).await;
                let failure = get(&api.link(), &LinkValidators::default()).await.err();
                assert_eq!(failure.is_none(), is_whole, "{second}: {failure:?}");
            }
        }
    }

    #[test]
    fn a_link_from_an_encrypted_page_is_encrypted_or_refused() {
        for (page, target, expected) in [
            ("https://a.example/1", "https://b.example/2", Some("https://b.example/2")),
            ("https://a.example/1", "http://a.example/2?key=hush", Some("https://a.example/2?key=hush")),
            ("https://a.example:8443/1", "http://a.example:8443/2", Some("https://a.example:8443/2")),
            ("https://a.example/1", "http://a.example:8080/2?key=hush", None),
            ("https://a.example/1", "http://b.example/2?key=hush", None),
            ("https://a.example/1", "http://a.example/1", None),
        ] {
            let url = with_tls(&page.parse().unwrap(), target.parse().unwrap());
            assert_eq!(url.as_ref().ok().map(Url::as_str), expected, "{target}");
            assert!(!url.is_err_and(|reason| reason.contains("hush")));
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
