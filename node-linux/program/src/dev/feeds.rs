//! Chooses the price lists that `dev` reads.

use std::{fs, io};

use symphony_config::{Config, Shop};
use symphony_model::feed::FeedSettings;

use super::{DevError, options::DevOptions};
use crate::data_folder;

/// The name of the demonstration's feed, and the start of the names of its files.
const DEMONSTRATION: &str = "demo-supplier";

/// Adds a feed for all files unless some are configured, and a supplier to the usual demonstration shop. Returns the
/// user's files in words.
pub(super) fn choose(config: &mut Config, options: &DevOptions) -> Result<String, DevError> {
    let feeds = &mut config.feeds;
    if !feeds.is_empty() {
        let paths: Vec<_> = feeds.iter().map(|feed| feed.path.as_str()).filter(|path| !path.is_empty()).collect();
        return Ok(if paths.is_empty() { "no feed has a `path` for them".to_owned() } else { paths.join(", ") });
    }
    let feed = |name: &str, path: String| FeedSettings { name: name.to_owned(), path, ..FeedSettings::default() };
    let has_shop = config.scraper.sites.iter().any(|site| site.is_in_process);
    // A single pass counts the shop's items, and a shop of another size lacks the products of the list.
    if has_shop && !options.once && config.shop.products == Shop::default().products {
        let folder = &config.ftp_server.root;
        let path = folder.join(format!("{DEMONSTRATION}.csv"));
        let write = || -> io::Result<()> {
            if path.try_exists()? { Ok(()) } else { fs::write(&path, symphony_shop::SUPPLIER_LIST) }
        };
        write().map_err(data_folder::unusable(folder))?;
    }
    // An earlier start may have left the file of the demonstration.
    feeds.push(feed(DEMONSTRATION, format!("{DEMONSTRATION}*")));
    feeds.push(feed("my-supplier", "*".to_owned()));
    Ok("CSV, workbooks or XML".to_owned())
}
