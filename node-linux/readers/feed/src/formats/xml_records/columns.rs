//! Maps the elements and attributes of the products in an XML document to columns.

use std::collections::{BTreeMap, BTreeSet};

use symphony_model::feed::FeedSettings;

use super::{
    names,
    outline::{Outline, Path},
};
use crate::{
    cell::{COLUMNS_MAX, Cell},
    formats::{
        inheritance::Topic,
        outer_currency::{self, OuterCurrency, StatedCurrency},
    },
    refusal::excerpt,
};

/// How the elements of a document become rows.
pub(super) struct ColumnMap {
    /// The name of the element of most products.
    pub(super) element: String,
    pub(super) headings: Vec<String>,
    /// The column of a price whose format prescribes the decimal point.
    pub(super) decimal_column: Option<usize>,
    /// The currencies that the document states once, by the paths of the products. The last column is theirs.
    pub(super) currencies: BTreeMap<usize, OuterCurrency>,
    /// The topic of each heading.
    topics: Vec<Topic>,
    products: BTreeSet<usize>,
    targets: BTreeMap<usize, Target>,
}

/// Where the text of a path goes.
#[derive(Clone, Copy)]
pub(super) enum Target {
    /// Of several texts, those of the highest rank are joined; only the first counts if it `is_single`.
    Cell { column: usize, rank: u8, is_single: bool },
    /// It is the currency of the amount in this column.
    Sign(usize),
}

impl ColumnMap {
    /// Returns the plan for the paths of these products.
    pub(super) fn new(outline: &Outline, products: &[usize], settings: &FeedSettings) -> Self {
        let element = products.first().map(|path| excerpt(&outline.path(*path).name)).unwrap_or_default();
        let products: BTreeSet<_> = products.iter().copied().collect();
        let is_yandex = outline.path(1).plain == "ymlcatalog";
        let with_text = || outline.paths.iter().enumerate().filter(|(_, own)| own.sample.is_some());
        let mut named: Vec<_> =
            with_text().filter_map(|(path, _)| Some((path, heading(outline, &products, path)?))).collect();
        if is_yandex {
            let has_name = named.iter().any(|(_, heading)| heading == "name");
            named.iter_mut().for_each(|(_, heading)| rename_for_yandex(heading, has_name));
        }

        let all: BTreeSet<_> = named.iter().map(|(_, heading)| heading.clone()).collect();
        let mut signs = Vec::new();
        named.retain_mut(|(path, heading)| {
            let is_currency = names::is_in(names::CURRENCIES, &outline.path(*path).plain);
            match heading.rsplit_once('/').filter(|_| is_currency) {
                Some((amount, _)) if all.contains(amount) => {
                    signs.push((*path, amount.to_owned()));
                    return false;
                }
                Some(("price", _)) => "currency".clone_into(heading),
                _ => {}
            }
            true
        });

        let mut headings = columns(&named);
        let column = |heading: &str| headings.iter().position(|own| own == heading);
        let cells = named.iter().filter_map(|(path, heading)| {
            // Google's `g:id` beats the `id` of Atom.
            let rank = 1 + u8::from(outline.path(*path).has_prefix);
            let is_single = names::is_key(&names::plain(heading)) || matches!(heading.as_str(), "link" | "url");
            Some((*path, Target::Cell { column: column(heading)?, rank, is_single }))
        });
        let targets = cells
            .chain(signs.iter().filter_map(|(path, amount)| Some((*path, Target::Sign(column(amount)?)))))
            .collect();
        let decimal_column = column("price").filter(|_| is_yandex);

        let has_own_currency = !signs.is_empty() || headings.iter().any(|heading| names::is_currency(heading));
        let currencies =
            if has_own_currency { BTreeMap::new() } else { outer_currencies(outline, &products, settings) };
        headings.extend((!currencies.is_empty()).then(|| outer_currency::HEADING.to_owned()));
        let topics = headings.iter().map(|heading| Topic::from_heading(heading)).collect();
        Self { element, headings, decimal_column, currencies, topics, products, targets }
    }

    pub(super) fn topic(&self, column: usize) -> Topic {
        self.topics.get(column).copied().unwrap_or(Topic::Other)
    }

    pub(super) fn is_product(&self, path: usize) -> bool {
        self.products.contains(&path)
    }

    pub(super) fn target(&self, path: usize) -> Option<Target> {
        self.targets.get(&path).copied()
    }
}

/// Returns the currencies outside the products, by the paths of the products that they apply to.
fn outer_currencies(
    outline: &Outline,
    products: &BTreeSet<usize>,
    settings: &FeedSettings,
) -> BTreeMap<usize, OuterCurrency> {
    // The root stands for the outer object of JSON, which has no name.
    let steps_to = |path: usize| {
        let mut steps: Vec<_> = outline.ancestors(path).map(|step| outline.path(step).plain.as_str()).collect();
        steps.pop();
        steps.reverse();
        steps.join("/")
    };
    let is_once = |path: usize| outline.ancestors(path).all(|it| !outline.path(it).is_repeated);
    let named = outline.paths.iter().enumerate().filter(|(path, own)| names::is_currency(&own.plain) && is_once(*path));
    let parse =
        |(path, own): (usize, &Path)| StatedCurrency::new(&steps_to(path), Cell::from_text(own.sample.as_ref()?));
    let stated: Vec<_> = named.filter_map(parse).collect();

    let paths: Vec<_> = products.iter().map(|product| steps_to(*product)).collect();
    let priced: Vec<_> = paths.iter().map(String::as_str).collect();
    let find =
        |(product, path): (&usize, &&str)| Some((*product, OuterCurrency::find(&stated, path, &priced, settings)?));
    products.iter().zip(&priced).filter_map(find).collect()
}

/// Returns the heading of a path; none if it is outside the products, or about another price, such as that of shipping.
fn heading(outline: &Outline, products: &BTreeSet<usize>, path: usize) -> Option<String> {
    let product = outline.ancestors(path).find(|path| products.contains(path))?;
    let mut steps: Vec<_> = outline.ancestors(path).take_while(|it| *it != product).collect();
    steps.reverse();
    let Some((last, around)) = steps.split_last() else { return Some(excerpt(&outline.path(product).name)) };
    if around.iter().any(|step| outline.is_other(*step)) {
        return None;
    }

    let is_value = names::is_value(&outline.path(*last).plain);
    let mut kept: Vec<_> = around.iter().filter(|step| !outline.is_group(**step)).collect();
    if kept.is_empty() && is_value {
        kept.extend(around.last());
    }
    if kept.is_empty() || !is_value {
        kept.push(last);
    }
    Some(kept.iter().map(|step| name(outline.path(**step))).collect::<Vec<_>>().join("/").chars().take(200).collect())
}

fn name(Path { name, label, .. }: &Path) -> String {
    match names::plain(name).as_str() {
        _ if label.is_empty() => name.clone(),
        "param" => format!("{name}/{label}"),
        plain if names::is_field(plain) => label.clone(),
        _ => format!("{name} {label}"),
    }
}

fn rename_for_yandex(heading: &mut String, has_name: bool) {
    let usual = match heading.as_str() {
        "id" => "sku",
        "currencyId" => "currency",
        "model" if !has_name => "name",
        _ => return,
    };
    usual.clone_into(heading);
}

/// Returns each heading once. If there are too many, the last of the nested ones are left out.
fn columns(named: &[(usize, String)]) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let mut all: Vec<_> = named.iter().map(|(_, heading)| heading).filter(|it| seen.insert(*it)).enumerate().collect();
    // Prices are kept first, and then headings that are not nested. The second sort restores the original order.
    all.sort_by_cached_key(|(_, heading)| (!names::is_price(&names::plain(heading)), heading.contains('/')));
    // One column is left for the currency.
    all.truncate(COLUMNS_MAX - 1);
    all.sort();
    all.into_iter().map(|(_, heading)| heading.clone()).collect()
}
