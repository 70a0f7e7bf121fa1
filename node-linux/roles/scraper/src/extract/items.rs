//! Finds the items of a page, and gives them ids and titles.
//!
//! An item's id is a hash of site and key, and never changes. Its time is that of its request, so that a frozen scraper
//! cannot publish an old state as the latest. Sources and doubts travel in fields, so that queue, API and database need
//! no format for them.
//!
//! A variant is an item if it has an identifier and a price. A product in several languages is one item if its pages
//! name each other with `hreflang`. A product that moves to another URL keeps its history if its GTIN, its SKU or a
//! redirect identifies it.

use symphony_extract::{html::Unreadable, locale::Locale, text::TEXT_MAX};
use symphony_model::{item::Item, page_url::without_tracking};
use url::Url;

use super::{
    Request,
    document::{Document, Part},
    draft::Draft,
    fields::FieldReader,
    keys,
    released_keys::released_keys,
};
use crate::{
    extract::content::{FoundItem, PageContent, Placement},
    hash::{Hash128, PageId},
    page_reader::{Completion, Page, PageReading},
    plan::Mode,
    urls::{is_same_site, with_origin},
};

/// Longest title, in bytes. It is short because every item of a page may have the title of the page.
const TITLE_MAX: usize = 1024;

/// Most bytes of items from one page. Nested items can have far more text than their page.
pub(super) const ITEMS_SIZE_MAX: usize = 4 * 1024 * 1024;

/// Adds the items of a page to its content.
pub(super) fn collect(request: &Request<'_>, document: &Document, content: &mut PageContent) -> Result<(), Unreadable> {
    let plan = request.plan;
    let locale = document.locale(request);
    let reading = match &document.html {
        Some(html) if plan.is_automatic() || plan.lists_amounts => {
            let Request { url, page_url, .. } = *request;
            let page = Page { plan, url, page_url, html, locale: &locale, deadline: document.deadline };
            plan.reader.read_page(&page)?
        }
        _ => PageReading::default(),
    };
    let PageReading { drafts, complete, variant_pages, languages, warnings, explanation, amounts } = reading;

    if let Some(explanations) = plan.explanations.as_ref().filter(|_| !explanation.is_empty()) {
        let title = format!("Candidates on {}", request.page_url);
        // The preview may have ended.
        let _ = explanations.send([title].into_iter().chain(explanation).collect());
    }
    content.amounts = amounts;
    content.doubts.extend(warnings);
    content.variants = variant_pages;

    let mut page = ItemCollector {
        request,
        document,
        content,
        canonical: canonical(request, document),
        translations: languages.others.iter().map(PageId::from_url).collect(),
        is_translation: languages.is_translation,
        size: 0,
    };
    if plan.mode != Mode::Automatic {
        return add_selected(&mut page, &locale, complete);
    }
    for draft in drafts {
        let placement = if draft.page.is_some() { Placement::Mentioned } else { Placement::Page };
        if !page.add(draft, placement) {
            break;
        }
    }
    Ok(())
}

/// Adds the items that the site's selectors find.
fn add_selected(
    page: &mut ItemCollector<'_>,
    locale: &Locale<'_>,
    complete: Option<Completion<'_>>,
) -> Result<(), Unreadable> {
    let plan = page.request.plan;
    let document = page.document;
    let parts: Vec<Part<'_>> = match &plan.item {
        Some(query) => document.select(query, None).collect(),
        None => document.root().into_iter().collect(),
    };

    if !parts.is_empty() {
        page.content.matched.insert("item".to_owned());
    }
    // The URL identifies only one item. The places of several would change with their list.
    if parts.len() > 1 && plan.key.is_none() {
        page.content.keyless = parts.len().try_into().unwrap_or(u32::MAX);
        // No field was tried, so none is reported for finding nothing.
        page.content.matched.extend(plan.fields.iter().map(|field| format!("fields.{}", field.name)));
        return Ok(());
    }

    let placement = if parts.len() > 1 { Placement::Listed } else { Placement::Page };
    let mut reader = FieldReader { document, locale, doubts: std::mem::take(&mut page.content.doubts) };
    for &part in &parts {
        let mut draft = Draft::default();
        for field in &plan.fields {
            match reader.read(field, part)? {
                Some(value) => drop(draft.fields.insert(field.name.clone(), value)),
                None => draft.lacks_required |= field.required,
            }
            if plan.key.as_ref() == Some(&field.name) {
                draft.released_keys = released_keys(&reader, field, part);
            }
        }
        if let Some(complete) = &complete {
            complete(&mut draft, parts.len() == 1);
        }
        if !page.add(draft, placement) {
            break;
        }
    }
    page.content.doubts.append(&mut reader.doubts);
    Ok(())
}

/// Collects the items of one page.
struct ItemCollector<'a> {
    request: &'a Request<'a>,
    document: &'a Document,
    content: &'a mut PageContent,
    canonical: Option<Url>,
    /// The page in its other languages.
    translations: Vec<PageId>,
    /// Whether one of the `translations` is preferred to this page.
    is_translation: bool,
    /// Bytes of the items.
    size: usize,
}

impl ItemCollector<'_> {
    /// Adds an item, or notes that it is incomplete. Returns false if the page has too many.
    fn add(&mut self, mut draft: Draft, placement: Placement) -> bool {
        let plan = self.request.plan;
        self.content.matched.extend(draft.fields.keys().map(|name| format!("fields.{name}")));
        let page_url = draft.page.as_ref().unwrap_or(self.request.page_url);
        let key = plan.key.as_deref().map_or_else(|| format!("{page_url}{}", draft.suffix), |name| draft.text(name));
        if key.is_empty() {
            self.content.keyless += 1;
            return true;
        }

        let id = Hash128::from_key(&plan.id, &key);
        if draft.lacks_required {
            self.content.incomplete.push(id);
            return true;
        }
        let title = self.title(&draft);
        let is_own_page = placement != Placement::Listed;
        let url = keys::shown_url(plan, page_url, is_own_page);
        let name = if plan.key.is_some() { key.clone() } else { format!("{url}{}", draft.suffix) };
        draft.fields.values_mut().for_each(|value| keys::hide_in_field(plan, page_url, &url, value));

        // The keys under which earlier runs may have published the item. They give its aliases, so that it keeps its id.
        let former_keys = match (&plan.key, placement) {
            (Some(_), _) => draft.released_keys,
            (None, Placement::Mentioned) => Vec::new(),
            (None, _) => {
                let as_linked = format!("{}{}", self.request.url, draft.suffix);
                draft.former_suffixes.iter().map(|suffix| format!("{page_url}{suffix}")).chain([as_linked]).collect()
            }
        };

        let placement = if plan.key.is_some() && placement == Placement::Page { Placement::Keyed } else { placement };
        let canonical = self.canonical.as_ref().filter(|_| placement == Placement::Page);
        let refined = draft.refined_suffix.filter(|_| placement == Placement::Page);
        let found = FoundItem {
            id,
            placement,
            aliases: former_keys
                .iter()
                .filter(|old| **old != key)
                .map(|old| Hash128::from_key(&plan.id, old))
                .collect(),
            canonical: canonical.map(|url| Hash128::from_key(&plan.id, &format!("{url}{}", draft.suffix))),
            refined: refined.map(|suffix| Hash128::from_key(&plan.id, &format!("{page_url}{suffix}"))),
            is_variant: draft.is_variant,
            is_named: draft.is_named,
            translations: if placement == Placement::Page { self.translations.clone() } else { Vec::new() },
            is_translation: placement == Placement::Page && self.is_translation,
            item: Item {
                id: id.to_string(),
                site: plan.name.clone(),
                url,
                title: cut_title(if title.is_empty() { &name } else { &title }),
                fields: draft.fields,
                scraped_at_ms: self.request.scraped_at_ms,
            },
        };

        self.size += found.size();
        if self.size > ITEMS_SIZE_MAX {
            self.content.cut = true;
            return false;
        }
        self.content.doubts.extend(draft.doubts.into_iter().chain(text_warnings(&found.item)));
        self.content.items.push(found);
        true
    }

    /// Returns the field that the setting `title` names, the automatic field `name`, or the title of the page.
    fn title(&self, draft: &Draft) -> String {
        let plan = self.request.plan;
        match (&plan.title, plan.mode) {
            (Some(name), _) => draft.text(name),
            (None, Mode::Automatic) if draft.fields.contains_key("name") => draft.text("name"),
            (None, _) => cut_title(&self.document.title),
        }
    }
}

/// Returns the canonical URL of the page, if that is another page of its site. A link to the home page is a common
/// mistake of templates.
fn canonical(request: &Request<'_>, document: &Document) -> Option<Url> {
    let url = document.link(document.canonical.as_ref()?).filter(|url| is_same_site(url, request.page_url))?;
    let url = with_origin(request.page_url, &without_tracking(&url));
    let is_home = url.path() == "/" && url.query().is_none();
    (url != *request.page_url && !is_home).then_some(url)
}

/// Returns a sentence for each text of an item that is garbled or cut.
fn text_warnings(item: &Item) -> impl Iterator<Item = String> {
    let is_cut = item.title.len() + char::MAX_LEN_UTF8 > TITLE_MAX;
    let title = is_cut.then(|| format!("the title is cut at {TITLE_MAX} bytes"));
    let fields = item.values().filter_map(|(name, value)| match value.as_str()? {
        text if text.contains(char::REPLACEMENT_CHARACTER) => {
            Some(format!("{name} has characters that are not valid in the encoding of the page"))
        }
        text if text.len() + char::MAX_LEN_UTF8 > TEXT_MAX => Some(format!("{name} is cut at {TEXT_MAX} bytes")),
        _ => None,
    });
    fields.chain(title)
}

/// Copies the beginning of a title, so that the rest of its memory is freed.
fn cut_title(title: &str) -> String {
    title.get(..title.floor_char_boundary(TITLE_MAX)).unwrap_or_default().to_owned()
}
