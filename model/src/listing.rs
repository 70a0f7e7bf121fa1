//! Lists of items and sites: their selection, their order and their rows.

use serde::{Deserialize, Serialize};

use crate::{item::Money, records::StoredItem, run::RunResult, stock::Stock};

/// A stored item.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[schemars(rename = "StoredItem")]
pub struct ListedItem {
    /// The item.
    #[serde(flatten)]
    pub stored: StoredItem,
    /// When the item was found to have left its site; null while it is there.
    pub gone_at_ms: Option<i64>,
    /// Whether it can be bought, if a field states it.
    pub stock: Option<Stock>,
    /// The last price that differs from the present one.
    pub old_price: Option<Money>,
    /// When `old_price` ended.
    pub price_changed_at_ms: Option<i64>,
}

impl ListedItem {
    /// Returns [`Money::change_from`] of the old and the present price.
    pub fn price_change(&self) -> Option<i64> {
        self.stored.item.price()?.1.change_from(self.old_price.as_ref()?)
    }
}

/// The order of a list of items.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum ItemSort {
    /// The latest change first.
    #[default]
    Latest,
    /// By title.
    Title,
    /// Items with a price, by currency and then the lowest first.
    PriceAsc,
    /// The reverse.
    PriceDesc,
    /// Items whose price has changed, the largest fall first.
    ChangeAsc,
    /// The reverse.
    ChangeDesc,
}

impl ItemSort {
    /// All orders.
    pub const ALL: [Self; 6] =
        [Self::Latest, Self::Title, Self::PriceAsc, Self::PriceDesc, Self::ChangeAsc, Self::ChangeDesc];

    /// Returns the name in a URL.
    pub fn name(self) -> &'static str {
        match self {
            Self::Latest => "latest",
            Self::Title => "title",
            Self::PriceAsc => "price_asc",
            Self::PriceDesc => "price_desc",
            Self::ChangeAsc => "change_asc",
            Self::ChangeDesc => "change_desc",
        }
    }

    /// Reads an [`ItemSort::name`].
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|sort| sort.name() == name)
    }
}

/// The items of a list, and their order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize, schemars::JsonSchema)]
#[serde(default, deny_unknown_fields)]
pub struct ItemSelection {
    /// Words that the title or the fields must contain. Case and accents do not matter. At most 16.
    #[schemars(length(max = 512))]
    pub search: Option<String>,
    /// Name of the site.
    #[schemars(length(max = 512))]
    pub site: Option<String>,
    /// Name of a field that the item must have.
    #[schemars(length(max = 512))]
    pub field: Option<String>,
    /// Value that this field must have. It needs `field`.
    #[schemars(length(max = 512))]
    pub value: Option<String>,
    /// Leaves out the items that have left their site.
    pub hide_gone: bool,
    /// The order: `latest`, `title`, `price_asc`, `price_desc`, `change_asc` or `change_desc`.
    pub sort: ItemSort,
}

impl ItemSelection {
    /// Removes empty values. Browsers send them for the empty inputs of a form.
    #[must_use]
    pub fn without_blanks(self) -> Self {
        let full = |text: Option<String>| text.filter(|text| !text.trim().is_empty());
        let Self { search, site, field, value, .. } = self;
        Self { search: full(search), site: full(site), field: full(field), value: full(value), ..self }
    }

    /// Returns the parameters of a URL that differ from their defaults.
    pub fn parameters(&self) -> impl Iterator<Item = (&'static str, &str)> {
        let parameters = [
            ("search", self.search.as_deref()),
            ("site", self.site.as_deref()),
            ("field", self.field.as_deref()),
            ("value", self.value.as_deref()),
            ("hide_gone", self.hide_gone.then_some("true")),
            ("sort", (self.sort != ItemSort::Latest).then(|| self.sort.name())),
        ];
        parameters.into_iter().filter_map(|(name, value)| Some((name, value?)))
    }
}

/// A site and its latest runs. Times are by the scraper's clock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct SiteState {
    /// Configured name.
    pub name: String,
    /// Start of a run that has not ended.
    pub running_since_ms: Option<i64>,
    /// The result of the latest run that has ended.
    pub last_run: Option<RunResult>,
}
