//! Checks `[[feeds]]`.

use std::collections::BTreeSet;

use symphony_extract::locale::Currency;
use symphony_model::{feed::FeedSettings, secret::PLACEHOLDER};
use url::Url;

use super::{
    Check,
    site::{decimal_separator, header},
    text,
};
use crate::{Config, PathPattern, feed_download, path::Path};

/// Longest name of a feed, in bytes.
const NAME_SIZE_MAX: usize = 100;

/// Longest `url`, in bytes, as the scraper has it.
const URL_SIZE_MAX: usize = 2048;

pub(super) fn check(check: &mut Check<'_>, config: &Config) {
    let mut names: BTreeSet<_> = config.scraper.sites.iter().map(|site| &site.name).collect();
    for (index, feed) in config.feeds.iter().enumerate() {
        let path = Path::default().key("feeds").index(index);
        let name = &feed.name;
        let is_plain = !name.trim().is_empty() && name.len() <= NAME_SIZE_MAX && !name.contains(char::is_control);
        check.require(is_plain, &path.key("name"), format!("expected a name of 1 to {NAME_SIZE_MAX} bytes"));
        check.require(
            names.insert(name),
            &path.key("name"),
            format!("a site or another feed is called {name:?} already"),
        );
        let pattern = PathPattern::try_from(feed.path.clone()).and_then(|pattern| match pattern.depth() {
            depth if depth <= config.ftp.depth.into() => Ok(()),
            depth => Err(format!("names a subfolder, which the manager fetches only with ftp.depth = {depth}")),
        });
        if feed.path.is_empty() {
            let message = "needs `path` for files on the FTP server, `url` for a link, or `upload = true`";
            check.require(feed.url.is_some() || feed.upload, &path, message);
        } else {
            check.accept(pattern, &path.key("path"));
        }
        check_link(check, feed, &path);
        let message = "makes missing rows gone, and `changes_only` keeps them: set only one of the two";
        check.require(!(feed.rows_come_and_go && feed.changes_only), &path.key("rows_come_and_go"), message);
        if let Some(currency) = &feed.currency {
            check.accept(
                currency.parse::<Currency>().map(drop).map_err(|error| error.to_string()),
                &path.key("currency"),
            );
        }
        if let Some(decimal) = &feed.decimal {
            check.accept(decimal_separator(decimal).map(drop), &path.key("decimal"));
        }
        let is_known = |label: &String| {
            encoding_rs::Encoding::for_label_no_replacement(label.as_bytes()).is_some()
                || label.eq_ignore_ascii_case(symphony_model::feed::DOS_ENCODING)
        };
        let message = "expected an encoding such as \"utf-8\", \"windows-1252\" or \"utf-16le\"";
        check.require(feed.encoding.as_ref().is_none_or(is_known), &path.key("encoding"), message);
        let are_rows = |rows: &Vec<u32>| !rows.contains(&0) && rows.is_sorted_by(|upper, lower| upper < lower);
        let message = "expected rising numbers of rows, such as [3] or [3, 4], or [] for a list without headings";
        check.require(feed.heading_rows.as_ref().is_none_or(are_rows), &path.key("heading_rows"), message);
        check.require(feed.price_per != Some(0), &path.key("price_per"), "expected a number from 1, such as 100");
    }
}

fn check_link(check: &mut Check<'_>, feed: &FeedSettings, path: &Path) {
    let Some(url) = &feed.url else {
        let message = "`every`, `user`, `password`, `headers`, `private_network` and `ignore_totals` need `url`";
        return check.require(*feed == FeedSettings { upload: feed.upload, ..feed.without_link() }, path, message);
    };
    if let Err(message) = address(url.expose()) {
        check.secret_problem(&path.key("url"), message);
    }
    check.accept(feed_download::poll_interval(feed).map(drop), &path.key("every"));
    check.require(!feed.user.as_ref().is_some_and(|user| user.contains(':')), &path.key("user"), "must have no colon");
    if feed.password.is_some() && feed.user.is_none() {
        check.secret_problem(&path.key("password"), "needs `user`");
    }
    for (name, value) in &feed.headers {
        let key = path.key("headers").key(name);
        if let Err(message) = header(name, value.expose()) {
            check.secret_problem(&key, message);
        } else if feed.user.is_some() && name.eq_ignore_ascii_case("authorization") {
            check.secret_problem(&key, "`user` sets this header too: remove one of them");
        }
    }
}

/// Checks the `url` of a feed. The error does not contain the URL, which may hold a secret.
fn address(text: &str) -> Result<(), String> {
    text::url(text, &["http", "https"], &[])?;
    if Url::parse(text).is_ok_and(|url| !url.username().is_empty() || url.password().is_some()) {
        Err("must name no account: set `user` and `password`".to_owned())
    } else if text.contains(PLACEHOLDER) {
        Err(format!("has {PLACEHOLDER:?} in the place of its query: give the whole address"))
    } else if text.len() > URL_SIZE_MAX {
        Err(format!("has more than {URL_SIZE_MAX} bytes"))
    } else {
        Ok(())
    }
}
