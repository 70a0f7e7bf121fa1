//! `symphony preview URL` for a supplier's price list.

use std::process::ExitCode;

use bytes::Bytes;
use symphony_config::{Config, list_link, page_url};
use symphony_feed::Scope;
use symphony_model::feed::{FeedSettings, link::LinkValidators};
use symphony_notify::describe_pages;
use symphony_prices_feed::PriceLists;
use symphony_scraper::preview::may_get_secrets;
use url::Url;

use super::{PreviewOptions, is_url, price_list};
use crate::output::{self, one_line};

/// Endings that a sitemap may have too.
const SHARED_ENDINGS: [&str; 3] = [".xml", ".txt", ".gz"];

/// Bytes that tell a list from a web page.
const HEAD_SIZE: usize = 4096;

/// A list from a URL.
struct FetchedList {
    settings: FeedSettings,
    content: Bytes,
    pages: usize,
}

/// Shows the list that the arguments name, by a flag, a feed or the ending of the URL. Returns none for a site.
pub(super) fn by_name(options: &PreviewOptions, config: &Config) -> Option<ExitCode> {
    let is_site = options.browser || config.scraper.sites.iter().any(|site| Some(&site.name) == options.site.as_ref());
    if options.url.is_some() || !options.source.as_deref().is_none_or(is_url) || (is_site && !options.list) {
        return None;
    }
    if !options.list && configured(options, config).is_none() {
        let name = name(options)?;
        if SHARED_ENDINGS.iter().any(|ending| name.ends_with(ending)) {
            return by_content(options, config);
        } else if !symphony_feed::has_list_name(&name) {
            return None;
        }
    }
    Some(match fetch(options, config) {
        Ok(list) => show(list, options, config),
        Err(error) => output::fail(one_line(&error)),
    })
}

/// Shows the list at a URL. Returns none if there is none.
pub(super) fn by_content(options: &PreviewOptions, config: &Config) -> Option<ExitCode> {
    name(options)?;
    let list = fetch(options, config).ok()?;
    let FetchedList { settings, content, .. } = &list;
    if !symphony_feed::is_list("", content.get(..HEAD_SIZE).unwrap_or(content)) {
        return None;
    }
    let (report, _) = symphony_feed::check(&PriceLists, content.clone(), settings, Scope::Whole);
    let is_markup = content.trim_ascii_start().starts_with(b"<");
    // A table whose columns are not known gets the advice of a list. Other XML may list the pages of a site.
    let is_table = report.first_rows.iter().filter(|row| row.cells.len() > 1).count() > 1 && !is_markup;
    (!report.columns.is_empty() || is_table).then(|| show(list, options, config))
}

fn show(FetchedList { settings, content, pages }: FetchedList, options: &PreviewOptions, config: &Config) -> ExitCode {
    // With `--json`, the output has only items.
    if !options.json {
        let _ = output::print(&format!("{}\n", describe_pages(pages)));
    }
    price_list::show(content, &settings, options, &config.feeds)
}

/// Returns the last segment of the URL in lower case, unless it names a sitemap.
fn name(options: &PreviewOptions) -> Option<String> {
    let url = Url::parse(options.source.as_deref()?).ok()?;
    Some(url.path().rsplit('/').find(|segment| !segment.is_empty()).unwrap_or_default().to_lowercase())
        .filter(|name| !name.contains("sitemap"))
}

/// Returns the feed that `--site` names, or else the one with this URL.
fn configured<'a>(options: &PreviewOptions, config: &'a Config) -> Option<&'a FeedSettings> {
    config.feeds.iter().find(|feed| match &options.site {
        Some(name) => feed.name == *name,
        None => feed.url.as_ref().is_some_and(|url| Some(url.expose()) == options.source.as_deref()),
    })
}

fn fetch(options: &PreviewOptions, config: &Config) -> Result<FetchedList, String> {
    let mut settings = configured(options, config).cloned().unwrap_or_default();
    if let Some(source) = &options.source {
        let url = page_url(source)?;
        if !url.username().is_empty() || url.password().is_some() {
            return Err("the address must name no account: add a feed with `url`, `user` and `password`".to_owned());
        }
        // The secrets of a feed are for its own host alone.
        let own = settings.url.as_ref().and_then(|own| Url::parse(own.expose()).ok());
        if !own.is_some_and(|own| may_get_secrets(&own, &url)) {
            settings = settings.without_link();
        }
        if settings.name.is_empty() {
            settings.name = options.site.clone().unwrap_or_else(|| symphony_config::Site::name_for(&url));
        }
        settings.url = Some(source.clone().into());
    }
    let link = list_link(&settings).ok_or_else(|| format!("the feed {:?} has no `url`: name a file", settings.name))?;
    let tls = config.tls.client().map_err(|error| format!("[tls]: {error}"))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let fetched = runtime
        .map_err(|error| error.to_string())?
        .block_on(symphony_scraper::download(&link, &LinkValidators::default(), &tls))
        .map_err(|failure| format!("cannot fetch the list: {}", failure.reason))?;
    let file = fetched.ok_or("cannot fetch the list: the answer is empty")?;
    Ok(FetchedList { settings, content: file.content.into(), pages: file.pages })
}
