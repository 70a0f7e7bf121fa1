//! `symphony preview`: shows what a site, a saved page or a price list yields.

mod link;
mod price_list;

use std::{fmt::Write as _, fs::File, io::Read as _, num::NonZeroUsize, path::Path, process::ExitCode};

use clap::Args;
use symphony_config as config;
use symphony_config::{Config, Site, Sources};
use symphony_model::{
    definition::Kind,
    item::{Item, Source},
};
use symphony_prices_scraper::ProductReader;
use symphony_scraper::preview::{self, Preview, SAVED_SIZE_MAX};
use url::Url;

use super::table::{self, BOLD, Cell, WARNING};
use crate::{
    options::Options,
    output::{self, one_line},
};

pub(crate) const EXAMPLES: &str = "\
Examples:
  symphony preview https://shop.example/oak-table       one product
  symphony preview https://shop.example/ --pages 20     the first products of a shop
  symphony preview saved.html --url https://shop.example/oak-table
  symphony preview saved.html --explain                 why this price, and not another
  symphony preview --site shop                          a site of the configuration
  symphony preview prices.xlsx                          a supplier's price list
  symphony preview https://acme.example/prices.csv      the same behind a link

The exit code is 1 if there is no item, or if a price list has rows that cannot be read.";

/// The URL of a saved page without `--url`. The domain is reserved, and says nothing about a currency.
const PLACEHOLDER_URL: &str = "https://shop.invalid/";

/// Most links that are shown.
const LINKS_MAX: usize = 10;

/// Longest value in the table, in characters.
const VALUE_CHARS_MAX: usize = 72;

#[derive(Debug, Args)]
pub(crate) struct PreviewOptions {
    #[command(flatten)]
    pub(crate) options: Options,
    /// Address of a page or a price list, or a file with one, which is read without any request [default: that of --site]
    #[arg(value_name = "URL|FILE", required_unless_present = "site")]
    source: Option<String>,
    /// Address that the saved page came from
    #[arg(long, value_name = "URL", value_parser = config::page_url, requires = "source")]
    url: Option<Url>,
    /// Use the settings of this site or feed in the configuration, or of this site in the cluster; else only the name
    #[arg(long, value_name = "NAME")]
    site: Option<String>,
    /// Most pages to visit
    #[arg(long, value_name = "N", default_value = "1")]
    pages: NonZeroUsize,
    /// Run the scripts of the pages in a browser, as `browser = true` does
    #[arg(long)]
    browser: bool,
    /// Read it as a price list, whatever its name is
    #[arg(long, conflicts_with_all = ["url", "browser"], requires = "source")]
    list: bool,
    /// Print one item on each line, in the format of the queue
    #[arg(long)]
    json: bool,
    /// Also print the candidates for price and stock, and why one won
    #[arg(long, conflicts_with_all = ["json", "list"])]
    explain: bool,
}

pub(crate) fn run(options: &PreviewOptions, sources: &Sources) -> ExitCode {
    let mut config = match sources.load() {
        Ok(loaded) => loaded.config,
        Err(error) => return output::refuse(&error),
    };
    if let Some(path) = options.source.as_deref().filter(|source| !is_url(source) && options.url.is_none())
        && (options.list || price_list::is_price_list(path) || price_list::is_json_list(path, options, &config))
    {
        return price_list::run(path, options, &config.feeds);
    }
    add_stored_site(options, &mut config);
    if let Some(code) = link::by_name(options, &config) {
        return code;
    }

    let (site, preview) = match preview_site(options, &config) {
        Ok(result) => result,
        Err(error) => return output::fail(one_line(&error)),
    };
    let is_unknown_url = options.source.as_deref().is_some_and(is_url) && options.site.is_none() && !options.browser;
    if preview.may_be_list
        && is_unknown_url
        && let Some(code) = link::by_content(options, &config)
    {
        return code;
    }

    let is_configured = config.scraper.sites.iter().any(|other| other.name == site.name) && options.site.is_some();
    let text = if options.json { lines(&preview.items) } else { describe(&site, &preview, is_configured) };
    let explanation = if options.explain { explain(&preview) } else { String::new() };
    let printed = output::print(&(explanation + &text));
    for warning in preview.idle.iter().cloned().chain(preview.findings.iter().map(ToString::to_string)) {
        output::complain(format_args!("warning: {}", one_line(&warning)));
    }

    let Some(failure) = &preview.failure else { return printed };
    let has_more_pages = preview.sitemap.is_some() || !preview.links.is_empty();
    let is_online = options.source.as_deref().is_none_or(is_url);
    let advice = format!("\nTo look further, add --pages {}", options.pages.get().saturating_mul(20));
    output::fail(format_args!("{}{}", one_line(failure), if has_more_pages && is_online { &advice } else { "" }))
}

/// Adds the site of `--site` from the cluster, if the configuration lacks it. A saved page causes no request.
fn add_stored_site(options: &PreviewOptions, config: &mut Config) {
    let Some(name) = options.site.as_ref().filter(|_| options.source.as_deref().is_none_or(is_url)) else { return };
    if config.scraper.sites.iter().any(|site| site.name == *name) {
        return;
    }
    let stored = super::definitions::stored(Kind::Site, None, config).into_iter().find(|site| site.name == *name);
    let Some(mut site) = stored.and_then(|site| Site::of_settings(&site.settings).ok()) else { return };
    // `|` instead of `||`, so that the headers are removed even if there is a proxy.
    if site.proxy.take().is_some() | !std::mem::take(&mut site.headers).is_empty() {
        output::warn("the headers and the proxy of the site are secret, so this preview goes without them");
    }
    config.scraper.sites.push(site);
}

fn preview_site(options: &PreviewOptions, config: &Config) -> Result<(Site, Preview), String> {
    let (start, saved) = match (options.source.as_deref(), &options.url) {
        (Some(source), None) if is_url(source) => (Some(config::page_url(source)?), None),
        (Some(source), Some(_)) if is_url(source) => return Err("--url is only for a saved page".to_owned()),
        (Some(path), url) => (url.clone(), Some(read(Path::new(path))?)),
        (None, _) => (None, None),
    };

    let mut site = site_settings(options, config, start)?;
    if options.browser && saved.is_some() {
        return Err("--browser needs an address: the scripts of a saved page do not run".to_owned());
    }
    site.browser |= options.browser;

    let tls = config.tls.client().map_err(|error| format!("[tls]: {error}"))?;
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
    let runtime = runtime.map_err(|error| error.to_string())?;
    let preview = runtime.block_on(preview::run(
        &site,
        &ProductReader,
        &tls,
        config.scraper.browser.as_deref(),
        options.pages.get(),
        saved,
    ));
    Ok((site, preview.map_err(|error| error.to_string())?))
}

/// Returns the site that `--site` names, or else a new one. `start` replaces its start URLs.
fn site_settings(options: &PreviewOptions, config: &Config, start: Option<Url>) -> Result<Site, String> {
    let named = config.scraper.sites.iter().find(|site| Some(&site.name) == options.site.as_ref());
    let mut site = match (named, &options.site) {
        (Some(site), _) => site.clone(),
        (None, Some(name)) if !config.scraper.sites.is_empty() || options.source.is_none() => {
            let names: Vec<_> = config.scraper.sites.iter().map(|site| site.name.as_str()).collect();
            let names = if names.is_empty() { "none".to_owned() } else { names.join(", ") };
            return Err(format!("the configuration has no site {name:?}; it has {names}"));
        }
        (None, name) => {
            let url = start.clone().map_or_else(|| config::page_url(PLACEHOLDER_URL), Ok)?;
            Site::new(name.clone().unwrap_or_else(|| Site::name_for(&url)), vec![url.into()])
        }
    };

    if let Some(start) = start {
        // The headers of a site are for its own hosts alone.
        if !site.start.iter().any(|own| Url::parse(own).is_ok_and(|own| preview::may_get_secrets(&own, &start))) {
            site.headers.clear();
        }
        site.start = vec![start.into()];
    }
    Ok(site)
}

fn is_url(source: &str) -> bool {
    source.split_once("://").is_some_and(|(scheme, _)| scheme.chars().all(|c| c.is_ascii_alphabetic()))
}

fn read(path: &Path) -> Result<Vec<u8>, String> {
    let mut body = Vec::new();
    let file = File::open(path).and_then(|file| file.take(SAVED_SIZE_MAX as u64 + 1).read_to_end(&mut body));
    file.map_err(|error| format!("cannot read {}: {error}; an address starts with https://", path.display()))?;
    if body.len() > SAVED_SIZE_MAX {
        return Err(format!("{} is longer than {SAVED_SIZE_MAX} bytes, the limit for a page", path.display()));
    }
    Ok(body)
}

fn lines(items: &[Item]) -> String {
    items.iter().filter_map(|item| serde_json::to_string(item).ok()).map(|line| line + "\n").collect()
}

/// Returns a paragraph for each page that was read automatically.
fn explain(preview: &Preview) -> String {
    if preview.explanations.is_empty() {
        return "No page was read automatically, so there are no candidates.\n\n".to_owned();
    }
    // The lines quote the page, which must not control the terminal.
    let printable = |line: &String| line.replace(char::is_control, " ") + "\n";
    preview.explanations.iter().map(|lines| lines.iter().map(printable).collect::<String>() + "\n").collect()
}

/// Returns the items, the links, and the settings to paste.
fn describe(site: &Site, preview: &Preview, is_configured: bool) -> String {
    let mut text = String::new();
    // Writing to a string cannot fail.
    for item in &preview.items {
        let _ =
            writeln!(text, "{}\n{}\n{}", Cell::styled(&item.title, BOLD), Cell::plain(&item.url), values(site, item));
    }
    if let Some(sitemap) = &preview.sitemap {
        let _ = writeln!(text, "A run would look for products in {sitemap}");
    }
    let count = preview.links.len();
    if count > 0 {
        let when = if preview.sitemap.is_some() { "After that, it" } else { "A run" };
        let _ = writeln!(text, "{when} would follow {count} {}:", if count == 1 { "link" } else { "links" });
        text.extend(preview.links.iter().take(LINKS_MAX).map(|link| format!("  {link}\n")));
        if count > LINKS_MAX {
            let _ = writeln!(text, "  and {} more", count - LINKS_MAX);
        }
    } else if preview.sitemap.is_none() && !preview.items.is_empty() {
        text.push_str("A run would follow no further link.\n");
    }
    if !is_configured && (!preview.items.is_empty() || count > 0) {
        let name = toml::Value::from(site.name.as_str());
        let start = toml::Value::from(site.start.clone());
        let note = if site.start == [PLACEHOLDER_URL] { "  # the address of the page" } else { "" };
        let browser = if site.browser { "\nbrowser = true" } else { "" };
        let _ = writeln!(
            text,
            "\nTo track it, add this to symphony.toml:\n\n[[scraper.sites]]\nname = {name}\nstart = {start}{note}{browser}"
        );
    }
    text
}

/// Returns a table of the item's values, each with its source.
fn values(site: &Site, item: &Item) -> String {
    let order = |name: &str| symphony_extract::known_fields::FIELDS.iter().position(|field| *field == name);
    let mut fields: Vec<_> = item.values().collect();
    fields.sort_by_key(|(name, _)| order(name).unwrap_or(usize::MAX));
    let rows = fields.into_iter().map(|(name, value)| {
        let own = site.fields.as_ref().and_then(|fields| fields.get(name));
        let source = match (own, item.source(name)) {
            (Some(field), _) => Cell::plain(field.selector.as_deref().unwrap_or("the item itself")),
            (None, Some(Source::Page)) => Cell::styled("guessed from the page", WARNING),
            (None, Some(Source::Url)) => Cell::styled("guessed from the address", WARNING),
            (None, Some(Source::Script)) => Cell::styled("guessed from a script", WARNING),
            (None, _) => Cell::optional(item.fields.get(Item::SOURCES).and_then(|sources| sources.get(name)?.as_str())),
        };
        let mut value = preview::as_text(value);
        if let Some((end, _)) = value.char_indices().nth(VALUE_CHARS_MAX) {
            value.replace_range(end.., "…");
        }
        [Cell::plain(name), Cell::plain(value), source]
    });
    let doubts = item.doubts().into_iter().map(|(name, doubt)| {
        format!("{}\n", Cell::styled(format!("{name} in doubt: {}", doubt.explain(preview::as_text)), WARNING))
    });
    table::format(["FIELD", "VALUE", "SOURCE"], rows) + &doubts.collect::<String>()
}
