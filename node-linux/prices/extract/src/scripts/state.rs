//! Finds the page's own product in the state that its scripts embed, as Next.js, Nuxt and Shopify do.
//!
//! A state also holds recommendations, the cart and menus. Only an object that has the name or the URL of the page
//! counts.

use memchr::memmem;
use serde_json::{Map, Value};
use symphony_extract::{
    html::{Deadline, Unreadable},
    locale::Locale,
    text::prefix,
};
use symphony_model::{item::Reason, text::Phrases};

use super::{
    apollo, literal,
    product_object::{self, Reader},
};
use crate::{
    entry::{Entry, resolve_url},
    evidence::Evidence,
    similarity::{similarity, word_set},
    structured::json_ld::WEIGHT_MAX,
    visible::outline::push_words,
};

/// Most objects that are compared as descriptions of the product.
const MATCHES_MAX: usize = 20;

/// How Next.js appends a string to its streamed state.
const FLIGHT: &str = "self.__next_f.push([1,";

/// Keys that lead to other products, or to other prices.
static ASIDE: Phrases = Phrases::new(
    "related|recommend*|recs|similar|upsell*|up sell*|cross*|accessor*|addon*|add on*|bundle*|cart|minicart|basket|\
     recently|alternative*|suggest*|warrant*|protection|review*|breadcrumb*|menu|navigation|impressions|open box|used|\
     selling plan*|hits|search results",
);

const URL_KEYS: &[&str] = &["handle", "slug", "urlkey", "url", "canonicalurl", "producturl", "path"];

/// What the scripts say about the page's product.
#[derive(Default)]
pub(crate) struct State {
    /// Its variants, or else one entry. Each has a price.
    pub(crate) entries: Vec<Entry>,
    /// Whether data were too large to be read.
    pub(crate) is_cut: bool,
}

/// Reads the scripts that have all of `needles`.
pub(crate) fn read(
    evidence: &Evidence<'_>,
    needles: &[&str],
    locale: &Locale<'_>,
    deadline: Deadline,
) -> Result<State, Unreadable> {
    let mut search = Search::new(evidence, locale);
    let is_wanted = |text: &str| needles.iter().all(|it| memmem::find(text.as_bytes(), it.as_bytes()).is_some());
    let mut flight = String::new();
    let mut is_whole = true;
    for script in &evidence.metadata.states {
        let text = script.text().next().unwrap_or_default();
        if let Some(part) = text.trim_start().strip_prefix(FLIGHT) {
            flight.extend(literal::string(part));
        } else if is_wanted(text) {
            let is_flat = script.attr("id") == Some("__NUXT_DATA__") || script.attr("data-nuxt-data").is_some();
            is_whole &= literal::scan(text, deadline, &mut |value| match value {
                Value::Array(entries) if is_flat => search.take(&literal::unflatten(&entries)),
                value => search.take(&value),
            })?;
        }
    }
    for text in evidence.metadata.state_attributes.iter().copied().chain([flight.as_str()]).filter(|it| is_wanted(it)) {
        is_whole &= literal::scan(text, deadline, &mut |value| search.take(&value))?;
    }
    Ok(State { entries: search.best(), is_cut: !is_whole })
}

struct Search<'a, 'b> {
    evidence: &'a Evidence<'a>,
    locale: &'a Locale<'b>,
    /// The heading, and the titles with and without the name of the shop, in lower case.
    names: Vec<String>,
    /// The last segment of the URL, and the identifiers in it.
    codes: Vec<String>,
    matches: Vec<Match>,
    /// The entries of the first other product that has nearly the name of the page.
    similar_product: Vec<Entry>,
    /// Values that may still be restored from references.
    budget: usize,
}

/// An object that describes the page's product.
struct Match {
    /// Whether its name is that of the page.
    is_named: bool,
    /// Whether it has the URL of the page, or an identifier from that URL.
    is_here: bool,
    entries: Vec<Entry>,
}

impl<'a, 'b> Search<'a, 'b> {
    fn new(evidence: &'a Evidence<'a>, locale: &'a Locale<'b>) -> Self {
        let mut names: Vec<_> = evidence.page.name().iter().map(|name| name.to_lowercase()).collect();
        for title in evidence.metadata.titles() {
            let end = [" | ", " - ", " – ", " — ", " : "].iter().filter_map(|mark| title.rfind(mark)).max();
            names.extend(end.map(|end| prefix(&title, end).to_owned()));
            names.push(title);
        }

        let mut codes = evidence.page_urls.identifiers();
        codes.extend(evidence.page_urls.slugs().map(str::to_owned));
        Self {
            evidence,
            locale,
            names,
            codes,
            matches: Vec::new(),
            similar_product: Vec::new(),
            budget: WEIGHT_MAX / 4,
        }
    }

    fn take(&mut self, root: &Value) {
        self.visit(root, None, &Reader::new(self.locale, &self.evidence.page_urls.base, root));
    }

    /// The parser limits the depth of this recursion.
    fn visit<'v>(&mut self, value: &'v Value, outer: Option<&Map<String, Value>>, reader: &Reader<'v, '_>) {
        match value {
            _ if self.matches.len() >= MATCHES_MAX => {}
            Value::Array(values) => values.iter().for_each(|value| self.visit(value, None, reader)),
            Value::Object(map) => {
                if let Some(found) = self.examine(value, outer, reader) {
                    return self.matches.push(found);
                }
                for (key, inner) in map.iter().filter(|(_, it)| it.is_object() || it.is_array()) {
                    let mut words = String::new();
                    push_words(&mut words, key);
                    // A key may also be the URL of a product, or a whole query.
                    if key.contains(['-', '(', '/']) || !ASIDE.occur_in(&words) {
                        self.visit(inner, Some(map), reader);
                    }
                }
            }
            _ => {}
        }
    }

    fn examine<'v>(
        &mut self,
        node: &'v Value,
        outer: Option<&Map<String, Value>>,
        reader: &Reader<'v, '_>,
    ) -> Option<Match> {
        if !product_object::may_have_price(node) {
            return None;
        }
        let name = product_object::name(node).unwrap_or_default().to_lowercase();
        let words = word_set(&name);
        let titles = self.names.iter().filter(|title| words.iter().any(|word| title.contains(word)));
        let similarity = titles.map(|title| similarity(&words, &word_set(title))).fold(0.0, f64::max);
        let is_named = similarity >= 0.9;
        let page_urls = self.evidence.page_urls;
        let is_here = node.as_object()?.iter().any(|(key, value)| {
            let is_url = product_object::is_one_of(key, URL_KEYS);
            let text = (is_url || product_object::is_identifier(key)).then(|| product_object::text(value)).flatten();
            let Some(text) = text else { return false };
            let is_link = is_url && text.contains('/');
            self.codes.contains(&text)
                || (is_link && resolve_url(&text, &page_urls.base).is_some_and(|url| page_urls.include(&url)))
        });
        let mut read = || {
            let restored = outer.and_then(|cache| apollo::restore(node, cache, &mut self.budget));
            reader.product(restored.as_ref().unwrap_or(node))
        };
        if !is_named && !is_here {
            if similarity >= 0.85 && self.similar_product.is_empty() {
                self.similar_product = read();
            }
            return None;
        }
        let entries = read();
        (!entries.is_empty()).then_some(Match { is_named, is_here, entries })
    }

    /// Returns the entries of the fullest description. They are in doubt if another that fits has none of their prices.
    fn best(mut self) -> Vec<Entry> {
        // Other colours of a product often have its name.
        if self.matches.iter().any(|it| it.is_named && it.is_here) {
            self.matches.retain(|it| it.is_here);
        }
        // Prefer the page's name, then a stock for every variant, then prices without a doubt, then more variants.
        self.matches.sort_by_key(|it| {
            let is_sure = it.entries.iter().all(|entry| entry.price.as_ref().is_some_and(|it| it.0.is_sure()));
            let has_stock = it.entries.iter().all(|entry| entry.get("availability").is_some());
            std::cmp::Reverse((it.is_named, has_stock, is_sure, it.entries.len()))
        });

        let mut matches = self.matches.into_iter().map(|it| it.entries);
        let mut best = matches.next().unwrap_or_default();
        let is_known = |entry: &Entry| {
            let Some((price, _)) = &entry.price else { return false };
            let amounts = [Some(&price.money), price.dispute.as_ref().and_then(|it| it.other.as_ref())];
            amounts
                .into_iter()
                .flatten()
                .any(|money| best.iter().filter_map(Entry::money).any(|it| it.cmp_amount(money).is_eq()))
        };
        let rival = matches.find(|other| !other.iter().any(is_known)).and_then(|it| it.first()?.money().cloned());
        let rival = rival.or_else(|| self.similar_product.first().filter(|it| !is_known(it))?.money().cloned());
        if let Some((entry, rival)) = best.first_mut().zip(rival) {
            entry.dispute_price(Reason::Rival, Some(rival));
        }
        best
    }
}
