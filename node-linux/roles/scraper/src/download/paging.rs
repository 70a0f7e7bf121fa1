//! Collects what a response says about the further pages of its list, in its headers or around its rows.
//!
//! A *statement* is a value outside the rows, such as `"total": 25`. Its name tells what it means:
//!
//! | statement | example | effect |
//! |---|---|---|
//! | URL of the next page | `"next": "/items?page=2"` | It is followed, unless a flag says that this is the last page. |
//! | flag, or clear total | `"has_more": true`, `"total_pages": 3` | It announces more if the list has not reached its end. |
//! | cursor | `"next_cursor": "abc"` | It announces more, unless there is a flag or a clear total. |
//! | vague total | `"count": 25` | Like a clear total, but it does not overrule a cursor. |
//!
//! Only URLs are followed. If the last page that was fetched still announces more, the download fails, because rows are
//! missing.
//!
//! The constants below list names in lower case, with letters and digits only. So `totalitems` matches `total_items` and
//! `totalItems`. A prefix such as `hydra:` does not count.

use super::row_count::RowCount;

/// Names of the next page, or of the cursor that leads to it.
const NEXT: &str = "next nextpage nexturl nextlink nextpageurl nextpagelink nextpageuri nextrecordsurl odatanextlink \
                    nextcursor nextpagecursor nexttoken nextpagetoken nextoffset nextpagenumber cursor continuationtoken \
                    nextcontinuationtoken nextmarker nextkey nexthref nexturi paginationtoken";

/// Shortest `offset` that is a cursor, unless it has Airtable's prefix `itr`. A time zone such as `UTC+01:00` is shorter.
const CURSOR_SIZE_MIN: usize = 10;

/// Names of the link or the cursor within a member `next`, as in `links/next/href`.
const TARGETS: &str = "href url uri link after cursor page offset";

/// Names of a flag that is true before the last page.
const HAS_MORE: &str = "more hasmore hasmoreitems hasmorepages moreresults hasnext hasnextpage";
/// Names of a flag that is true on the last page.
const IS_LAST: &str = "last islast lastpage islastpage";

/// Names of a flag that is true if rows are missing. It may be false on every page.
const TRUNCATED: &str = "truncated istruncated";

/// Names of the number of pages.
const PAGES: &str =
    "pages totalpage totalpages pagecount pagescount pagestotal lastpage numpages nbpages numberofpages";
/// Names of the number of rows on all pages.
const ROWS: &str = "totalcount totalitems totalresults totalelements totalrecords totalproducts totalentries totalhits \
                    totalrows totalsize nbhits numfound odatacount";

/// Names that may also count the rows of one page, or something else. They count only at the top level, or in a member
/// for which `may_hold_list` is true. The largest of their numbers is kept.
const VAGUE_ROWS: &str = "total count productcount productscount itemcount itemscount recordcount recordscount \
                          resultcount resultscount productstotal itemstotal recordstotal numberofitems numresults";

/// Names of the parts of a response that describe its list.
const ABOUT_LIST: &str = "meta metadata page links channel data result results response";

/// Names of an object that holds the rows, and may count them.
const HOLDERS: &str = "products items offers articles records hits productlist itemlist searchresult searchresults";

/// Names of the message of an error.
const ERRORS: &str = "error errors errormessage errormsg errorcode errmsg errcode fault exception";

/// Names of the outcome of a request.
const OUTCOMES: &str = "status statuscode code state result ack";
/// Values of such an outcome after a failure.
const FAILURES: &str = "error err fail failed failure false nok ko throttled ratelimited unauthorized";

/// Names of the other members of an error.
const ERROR_DETAILS: &str = "message msg detail details description reason title type fields id success retryafter";

/// The statements of a response. Except for the URL, each text is the path at which the statement was found, for error
/// messages.
#[derive(Default)]
pub(super) struct Paging {
    next_url: Option<String>,
    /// A cursor or a number for the next page. Some APIs send it on the last page too.
    cursor: Option<String>,
    has_more: Option<(String, bool)>,
    pages: Option<(String, usize)>,
    rows: Option<(String, usize)>,
    vague_rows: Option<(String, usize)>,
    has_error: bool,
}

impl Paging {
    /// Notes a value outside the rows. `path` has the names around it, such as `meta/total`.
    pub(super) fn note(&mut self, path: &str, value: &str) {
        // Elasticsearch has `hits/total/value`.
        let mut names = path.strip_suffix("/value").unwrap_or(path).rsplit('/');
        let name = names.next().unwrap_or_default();
        let owner = names.next();
        let found_at = || format!("{path:.60}");

        let is_next = is_in(NEXT, name) || (is_in(TARGETS, name) && owner.is_some_and(|owner| is_in("next", owner)));
        let is_url = ["http://", "https://", "/", "?"].iter().any(|start| value.starts_with(start));
        // A cursor in Base64 may begin with a slash.
        let is_cursor = ["cursor", "token"].iter().any(|word| name.to_lowercase().contains(word));
        let is_set = !matches!(value, "" | "null" | "false" | "0" | "-1");
        self.has_error |= is_set && path.split('/').any(is_error);
        self.has_error |= !is_set && is_in("success ok", name);
        self.has_error |=
            is_in(OUTCOMES, name) && (is_in(FAILURES, value) || matches!(value.parse::<u16>(), Ok(400..600)));

        if is_next && is_url && !is_cursor {
            self.next_url = Some(value.to_owned());
        } else if is_set && (is_next || is_position(path, value)) {
            self.cursor = Some(found_at());
        } else if is_in(TRUNCATED, name) && matches!(value, "true" | "1") {
            self.has_more = Some((found_at(), true));
        } else if is_in(HAS_MORE, name) && matches!(value, "0" | "1") {
            self.has_more = Some((found_at(), is_set));
        } else if let Ok(flag) = value.parse::<bool>() {
            if is_in(HAS_MORE, name) {
                self.has_more = Some((found_at(), flag));
            } else if is_in(IS_LAST, name) {
                self.has_more = Some((found_at(), !flag));
            }
        } else if let Ok(number) = value.parse() {
            if is_in(PAGES, name) {
                self.pages = Some((found_at(), number));
            } else if is_in(ROWS, name) {
                self.rows = Some((found_at(), number));
            } else if is_in(VAGUE_ROWS, name) && owner.is_none_or(may_hold_list) {
                self.vague_rows =
                    self.vague_rows.take().filter(|(_, known)| *known > number).or(Some((found_at(), number)));
            }
        }
    }

    /// Notes a header, such as `X-Total-Count` or WordPress's `X-WP-TotalPages`.
    pub(super) fn note_header(&mut self, name: &str, value: &str) {
        // As in `0-9/25`. A range of bytes counts no rows.
        if let Some((_, total)) =
            value.rsplit_once('/').filter(|_| name == "content-range" && !value.starts_with("bytes"))
        {
            self.rows = total.trim().parse().ok().map(|total| (name.to_owned(), total));
        }
        let Some(name) = name.strip_prefix("x-") else { return };
        let name = ["wp-", "pagination-"].iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(name);
        self.note(name, value.trim());
    }

    /// Takes the totals of the earlier page if this page states none. An error with the status 200 states none, and must
    /// not pass for the end of the list.
    pub(super) fn inherit_totals(&mut self, earlier: Self) {
        if self.pages.is_none() && self.rows.is_none() && self.vague_rows.is_none() {
            self.pages = earlier.pages;
            self.rows = earlier.rows;
            self.vague_rows = earlier.vague_rows;
        }
    }

    /// Returns the name of a total that is lower than on the page before. A deletion moves the later rows forward, so one
    /// of them may be on neither page. `rows` are those before this page.
    pub(super) fn fallen_total(&self, earlier: &Self, rows: &RowCount) -> Option<&str> {
        let fallen = |now: &(String, usize), before: &(String, usize)| now.0 == before.0 && now.1 < before.1;
        // A total that the rows have reached already may count only its own page. It is then lower on a short last page,
        // so it is ignored.
        let is_open = |(_, total): &&(String, usize)| !rows.reaches(*total);
        let pairs = [
            self.pages.as_ref().zip(earlier.pages.as_ref()).filter(|((_, pages), _)| *pages > 0),
            self.rows.as_ref().zip(earlier.rows.as_ref().filter(is_open)),
            self.vague_rows.as_ref().zip(earlier.vague_rows.as_ref().filter(is_open)),
        ];
        pairs.into_iter().flatten().find(|(now, before)| fallen(now, before)).map(|((name, _), _)| name.as_str())
    }

    /// Returns whether the response says that it has failed, as `"success": false` does.
    pub(super) fn has_error(&self) -> bool {
        self.has_error
    }

    /// Returns the URL of the next page, as it is written.
    pub(super) fn next_url(&self) -> Option<&str> {
        self.next_url.as_deref().filter(|_| !matches!(self.has_more, Some((_, false))))
    }

    /// Returns the name of a statement by which the list goes on after this many pages and rows.
    pub(super) fn announces_more(&self, pages: usize, rows: &RowCount) -> Option<&str> {
        let flag = self.has_more.as_ref().map(|(name, has_more)| (name, *has_more));
        let by_pages = self.pages.as_ref().map(|(name, all)| (name, *all > pages));
        let by_rows = self.rows.as_ref().map(|(name, all)| (name, !rows.reaches(*all)));
        let mut clear = [flag, by_pages, by_rows].into_iter().flatten().peekable();

        let cursor = self.cursor.as_ref().filter(|_| clear.peek().is_none());
        let by_vague_rows = self.vague_rows.as_ref().filter(|(_, all)| !rows.reaches(*all)).map(|(name, _)| name);
        clear.find(|(_, has_more)| *has_more).map(|(name, _)| name).or(cursor).or(by_vague_rows).map(String::as_str)
    }
}

/// Returns whether a member or an element with this name describes the list, and not a product.
pub(super) fn is_about_list(name: &str) -> bool {
    is_in(ABOUT_LIST, name) || is_about_pages(name)
}

/// Returns whether a name is one such as `pagingMetadata` or `paginationOutput`.
pub(super) fn is_about_pages(name: &str) -> bool {
    let name = name.to_ascii_lowercase();
    name.contains("paging") || name.contains("pagination") || is_in("pageinfo pager", &name)
}

/// Returns whether a member or an element with this name may have the rows, or their total.
pub(super) fn may_hold_list(name: &str) -> bool {
    is_about_list(name) || is_in(HOLDERS, name)
}

pub(super) fn is_error(name: &str) -> bool {
    is_in(ERRORS, name)
}

/// Returns whether an error may have a member with this name.
pub(super) fn is_part_of_error(name: &str) -> bool {
    [ERRORS, OUTCOMES, ERROR_DETAILS].iter().any(|list| is_in(list, name))
}

/// Returns whether a value says where the next page begins, without a word such as "next".
fn is_position(path: &str, value: &str) -> bool {
    let is_opaque = value.starts_with("itr") || (value.len() >= CURSOR_SIZE_MIN && value.parse::<f64>().is_err());
    path.split('/').any(|name| is_in("lastevaluatedkey", name) || (is_opaque && is_in("offset", name)))
}

pub(super) fn is_in(list: &str, name: &str) -> bool {
    let name = name.rsplit(':').next().unwrap_or(name);
    let plain = || name.chars().filter(char::is_ascii_alphanumeric).map(|char| char.to_ascii_lowercase());
    list.split(' ').any(|word| word.chars().eq(plain()))
}
