//! Collects what a response says about the further pages of its list, in its headers or around its rows.
//!
//! The lists have names in lower case, with letters and digits only.

/// Names of the next page, or of the cursor that leads to it.
const NEXT: &str = "next nextpage nexturl nextlink nextpageurl nextpagelink nextpageuri nextrecordsurl odatanextlink \
                    nextcursor nextpagecursor nexttoken nextpagetoken nextoffset nextpagenumber cursor continuationtoken";

/// Names within one of those, as in `links/next/href`.
const TARGETS: &str = "href url uri link after cursor page offset";

/// Names of a flag that is true before the last page, and of one that is true on it.
const HAS_MORE: &str = "more hasmore hasmoreitems hasmorepages moreresults hasnext hasnextpage truncated istruncated";
const IS_LAST: &str = "last islast lastpage islastpage";

/// Names of the number of pages, and of the number of rows on all pages.
const PAGES: &str =
    "pages totalpage totalpages pagecount pagescount pagestotal lastpage numpages nbpages numberofpages";
const ROWS: &str = "totalcount totalitems totalresults totalelements totalrecords totalproducts totalentries totalhits \
                    totalrows totalsize nbhits numfound odatacount";

/// Names that may also count the rows of one page, or something else. They count only within one of [`ABOUT_LIST`].
const VAGUE_ROWS: &str = "total count";

/// Names of the parts of a response that describe its list.
const ABOUT_LIST: &str = "meta metadata paging pagination page pageinfo links channel data result results response";

/// Names of an object that holds the rows, and may count them.
const HOLDERS: &str = "products items offers articles records";

/// Names of the message of an error.
const ERRORS: &str = "error errors errormessage errorcode";

/// The statements of a response. Each has the name under which it was found.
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
        let mut names = path.rsplit('/');
        let name = names.next().unwrap_or_default();
        let owner = names.next();
        let found_at = || format!("{path:.60}");

        let is_next = is_in(NEXT, name) || (is_in(TARGETS, name) && owner.is_some_and(|owner| is_in("next", owner)));
        let is_url = ["http://", "https://", "/", "?"].iter().any(|start| value.starts_with(start));
        // A cursor in Base64 may begin with a slash.
        let is_cursor = ["cursor", "token"].iter().any(|word| name.to_lowercase().contains(word));
        let is_set = !matches!(value, "" | "null" | "false" | "0" | "-1");
        self.has_error |= is_set && path.split('/').any(|name| is_in(ERRORS, name));
        self.has_error |= !is_set && is_in("success ok", name);

        if is_next && is_url && !is_cursor {
            self.next_url = Some(value.to_owned());
        } else if is_next && is_set {
            self.cursor = Some(found_at());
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
            } else if is_in(VAGUE_ROWS, name) && owner.is_none_or(|it| is_about_list(it) || is_in(HOLDERS, it)) {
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

    /// Takes the totals that only an earlier page has stated. An error with the status 200 has none.
    pub(super) fn inherit_totals(&mut self, earlier: Self) {
        if self.pages.is_none() && self.rows.is_none() && self.vague_rows.is_none() {
            self.pages = earlier.pages;
            self.rows = earlier.rows;
            self.vague_rows = earlier.vague_rows;
        }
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
    pub(super) fn announces_more(&self, pages: usize, rows: usize) -> Option<&str> {
        let flag = self.has_more.as_ref().map(|(name, has_more)| (name, *has_more));
        let by_pages = self.pages.as_ref().map(|(name, all)| (name, *all > pages));
        let by_rows = self.rows.as_ref().map(|(name, all)| (name, *all > rows));
        let mut clear = [flag, by_pages, by_rows].into_iter().flatten().peekable();

        let cursor = self.cursor.as_ref().filter(|_| clear.peek().is_none());
        let by_vague_rows = self.vague_rows.as_ref().filter(|(_, all)| *all > rows).map(|(name, _)| name);
        clear.find(|(_, has_more)| *has_more).map(|(name, _)| name).or(cursor).or(by_vague_rows).map(String::as_str)
    }
}

/// Returns whether a member or an element with this name describes the list, and not a product.
pub(super) fn is_about_list(name: &str) -> bool {
    is_in(ABOUT_LIST, name)
}

fn is_in(list: &str, name: &str) -> bool {
    let plain = || name.chars().filter(char::is_ascii_alphanumeric).map(|char| char.to_ascii_lowercase());
    list.split(' ').any(|word| word.chars().eq(plain()))
}
