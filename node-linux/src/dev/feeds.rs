//! Chooses the price lists that `dev` reads.

use std::{fs, io};

use symphony_config::{Config, Shop};
use symphony_model::feed::FeedSettings;

use super::options::DevOptions;
use crate::{data_folder, launcher::LaunchError};

/// The feeds of the demonstration, with their lists. The names of their files begin with theirs.
const DEMONSTRATION: [(&str, &str); 2] =
    [("demo-supplier", symphony_shop::SUPPLIER_LIST), ("demo-wholesaler", symphony_shop::WHOLESALER_LIST)];

/// Adds a feed for all files unless some are configured, and two suppliers to the usual demonstration shop. Returns the
/// user's files in words.
pub(super) fn choose(config: &mut Config, options: &DevOptions) -> Result<String, LaunchError> {
    let feeds = &mut config.feeds;
    if !feeds.is_empty() {
        let paths: Vec<_> = feeds.iter().map(|feed| feed.path.as_str()).filter(|path| !path.is_empty()).collect();
        return Ok(if paths.is_empty() { "no feed has a `path` for them".to_owned() } else { paths.join(", ") });
    }
    let feed = |name: &str, path: String| FeedSettings { name: name.to_owned(), path, ..FeedSettings::default() };
    let has_shop = config.scraper.sites.iter().any(|site| site.is_in_process);
    // A single pass counts the shop's items, and a shop of another size lacks the products of the list.
    let has_lists = has_shop && !options.once && config.shop.products == Shop::default().products;
    for (name, list) in DEMONSTRATION {
        let folder = &config.ftp_server.root;
        let path = folder.join(format!("{name}.csv"));
        let write =
            || -> io::Result<()> { if !has_lists || path.try_exists()? { Ok(()) } else { fs::write(&path, list) } };
        write().map_err(data_folder::unusable(folder))?;
        // An earlier start may have left the file.
        feeds.push(feed(name, format!("{name}*")));
    }
    feeds.push(feed("my-supplier", "*".to_owned()));
    Ok("CSV, workbooks, XML or JSON".to_owned())
}
