//! What the price tracker adds to the scraper. [`ProductReader`] implements the scraper's [`PageReader`], with one
//! module for each method. This crate does no I/O.
//!
//! - `items`: turns the products that `symphony-prices-extract` finds on a page into items.
//! - `currency_links`: keeps the crawl from links that switch a shop's currency.
//! - `check`: examines the pages of a tracked product.
//!
//! This crate is a part of the program `symphony`. Only that is an interface: names here may change in any release.

mod check;
mod currency_links;
mod items;
#[cfg(test)]
mod tests;

use symphony_extract::html::Unreadable;
use symphony_model::run::check::Expectation;
use symphony_scraper::page_reader::{CrawlCheck, LinkFilter, Page, PageReader, PageReading};
use url::Url;

use self::check::ProductCheck;

/// Lets the scraper read shops without selectors, and check tracked products.
pub struct ProductReader;

impl PageReader for ProductReader {
    fn read_page<'a>(&self, page: &Page<'a>) -> Result<PageReading<'a>, Unreadable> {
        items::read(page)
    }

    fn link_filter(&self, pages: &[Url], links: &[&str], resolve: &dyn Fn(&str) -> Option<Url>) -> LinkFilter {
        currency_links::filter(pages, links, resolve)
    }

    fn check(&self, expected: &Expectation) -> Option<Box<dyn CrawlCheck>> {
        Some(Box::new(ProductCheck::new(expected.clone())))
    }
}
