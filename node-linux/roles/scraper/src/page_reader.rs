//! The one seam between the scraper and an application that stands on it: see [`PageReader`].

use scraper::Html;
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
};
use symphony_model::{
    item::Item,
    page_url::without_tracking,
    preview::ShownAmount,
    run::check::{CheckResult, Expectation},
};
use url::Url;

use crate::urls::{is_same_site, normalize, with_origin};
pub use crate::{
    extract::{draft::Draft, fields::url_value},
    fetch::crawl::NoItem,
    plan::{FieldPlan, Mode, Query, SitePlan},
};

/// What an application adds to the scraper.
///
/// The scraper itself reads items by selectors. An application knows one kind of item so well that it needs none. The
/// program passes the price tracker, whose items are products. [`SelectorsOnly`] stands for no application.
///
/// | the scraper calls | for | and then |
/// |---|---|---|
/// | [`read_page`](Self::read_page) | each HTML page of a site without `fields`, or with `auto` | gives the drafts their ids |
/// | [`link_filter`](Self::link_filter) | a site whose pages it searches by itself | follows only the links that pass |
/// | [`check`](Self::check) | a run whose grant says what it should find | publishes only the pages that are admitted |
///
/// So an ordinary site with selectors causes no call. Requests, state and publishing are always the scraper's.
pub trait PageReader: Sync {
    /// Reads a page without selectors. A preview that lists amounts calls this for a site with selectors, too. Blocks.
    fn read_page<'a>(&self, page: &Page<'a>) -> Result<PageReading<'a>, Unreadable>;

    /// Returns the test for the links of some `pages`. It should refuse a link that changes what later pages show.
    ///
    /// `links` are all their links as they are written. `resolve` returns the URL of one, unless it is to be ignored.
    fn link_filter(&self, pages: &[Url], links: &[&str], resolve: &dyn Fn(&str) -> Option<Url>) -> LinkFilter;

    /// Begins the check of one crawl. Without a check, all items are published.
    fn check(&self, expected: &Expectation) -> Option<Box<dyn CrawlCheck>>;
}

/// No application. Only selectors find items, so the run of a site without `fields` reports that it has found none.
pub struct SelectorsOnly;

impl PageReader for SelectorsOnly {
    fn read_page<'a>(&self, _: &Page<'a>) -> Result<PageReading<'a>, Unreadable> {
        Ok(PageReading::default())
    }

    fn link_filter(&self, _: &[Url], _: &[&str], _: &dyn Fn(&str) -> Option<Url>) -> LinkFilter {
        Box::new(|_, _| true)
    }

    fn check(&self, _: &Expectation) -> Option<Box<dyn CrawlCheck>> {
        None
    }
}

/// A parsed page.
pub struct Page<'a> {
    /// The settings of its site.
    pub plan: &'a SitePlan,
    /// The URL that was fetched.
    pub url: &'a Url,
    /// The URL that identifies the page.
    pub page_url: &'a Url,
    /// Its tree.
    pub html: &'a Html,
    /// How it writes numbers and currencies.
    pub locale: &'a Locale<'a>,
    /// When the reading must give up.
    pub deadline: Deadline,
}

impl Page<'_> {
    /// Returns the URL under which the site has another page; none for a page of another site.
    pub fn on_site(&self, url: &Url) -> Option<Url> {
        let url = normalize(self.url, url.as_str())?;
        is_same_site(&url, self.page_url).then(|| with_origin(self.page_url, &without_tracking(&url)))
    }
}

/// What an application has read on a page.
#[derive(Default)]
pub struct PageReading<'a> {
    /// The items, in [`Mode::Automatic`].
    pub drafts: Vec<Draft>,
    /// Is applied to each item in [`Mode::Both`].
    pub complete: Option<Completion<'a>>,
    /// The pages of further variants of the item, if the page has a place for such links. The crawl follows them.
    pub variant_pages: Option<Vec<Url>>,
    /// The page in its other languages.
    pub languages: Languages,
    /// Sentences about what the reading has left out.
    pub warnings: Vec<String>,
    /// The reasons for the reading as lines of text, if [`SitePlan::explains`].
    pub explanation: Vec<String>,
    /// The amounts of money that the page shows, if [`SitePlan::lists_amounts`].
    pub amounts: Vec<ShownAmount>,
}

/// Adds the fields that the selectors leave out to an item. The flag tells whether the page has no other item.
pub type Completion<'a> = Box<dyn Fn(&mut Draft, bool) + 'a>;

/// The other languages of a page.
#[derive(Default)]
pub struct Languages {
    /// Their URLs.
    pub others: Vec<Url>,
    /// Whether one of the `others` is preferred, so that this page counts as its translation.
    pub is_translation: bool,
}

/// Takes the target of a link and its text, which may be empty. Returns whether the crawl may follow it.
pub type LinkFilter = Box<dyn Fn(&Url, &str) -> bool>;

/// Examines the items of one crawl before they are published.
pub trait CrawlCheck: Send {
    /// Returns whether the items of a page may be published.
    fn admits(&mut self, items: &[&Item]) -> bool;

    /// Returns the result, after the last page.
    fn finish(self: Box<Self>, end: CrawlEnd) -> Checked;
}

/// How a crawl has ended.
pub struct CrawlEnd {
    /// Why it has seen no item, if that is so.
    pub no_item: Option<NoItem>,
    /// Whether the comparison with the stored items shows that the site is broken.
    pub is_broken: bool,
    /// The id of the variant that the first page's URL selects.
    pub named_variant: Option<String>,
    /// Milliseconds since the Unix epoch.
    pub at_ms: i64,
}

/// The result of a [`CrawlCheck`].
pub struct Checked {
    /// Becomes a part of the run's result.
    pub result: CheckResult,
    /// The URL of a picture, which the scraper then fetches for the leader.
    pub picture: Option<String>,
}
