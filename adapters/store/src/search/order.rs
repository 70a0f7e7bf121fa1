//! The orders of a list of items, and positions in them.

use std::cmp::Ordering;

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::listing::ItemSort;

use crate::query::cursor::Cursor;
use crate::query::value::{self, Values};

/// An order by a text, a number and the id. Each has an index, which migration 22 describes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Order {
    /// The name in cursors.
    list: &'static str,
    text: Option<&'static str>,
    number: Option<&'static str>,
    is_descending: bool,
}

/// The place of an item in an [`Order`]. A part that the order lacks is empty or zero.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub(crate) struct Position {
    #[serde(rename = "order_text")]
    pub(crate) text: String,
    #[serde(rename = "order_number")]
    pub(crate) number: i64,
    pub(crate) id: String,
}

impl Order {
    pub(crate) const LATEST: Self =
        Self { list: "items", text: None, number: Some("stored_at_ms"), is_descending: true };
    /// The only order in which an item never moves.
    pub(crate) const ID: Self = Self { list: "ids", text: None, number: None, is_descending: false };

    pub(crate) fn new(sort: ItemSort) -> Self {
        let (text, number) = match sort {
            ItemSort::Latest => return Self::LATEST,
            ItemSort::Title => (Some("sort_title"), None),
            ItemSort::PriceAsc | ItemSort::PriceDesc => (Some("price_currency"), Some("price_micros")),
            ItemSort::ChangeAsc | ItemSort::ChangeDesc => (None, Some("price_change")),
        };
        Self {
            list: sort.name(),
            text,
            number,
            is_descending: matches!(sort, ItemSort::PriceDesc | ItemSort::ChangeDesc),
        }
    }

    /// Returns the columns of the order.
    pub(crate) fn columns(self) -> String {
        self.each_column().collect::<Vec<_>>().join(", ")
    }

    /// Returns the expressions for text and number of a [`Position`].
    pub(crate) fn position(self) -> String {
        let text = self.text.unwrap_or("''");
        let number = self.number.unwrap_or("0");
        format!(
            "CAST(COALESCE({text}, '') AS TEXT) AS order_text, CAST(COALESCE({number}, 0) AS BIGINT) AS order_number"
        )
    }

    /// Returns the clause that sorts.
    pub(crate) fn by(self) -> String {
        let direction = if self.is_descending { " DESC" } else { "" };
        let columns: Vec<_> = self.each_column().map(|column| format!("{column}{direction}")).collect();
        format!("ORDER BY {}", columns.join(", "))
    }

    /// Returns the condition that an item has a place in this order, unless every item has one.
    pub(crate) fn has_place(self) -> Option<String> {
        let column = self.number.or(self.text).filter(|_| self != Self::LATEST)?;
        // An item keeps its last change of price while it shows no price.
        let has_price = if column == "price_change" { "price_micros IS NOT NULL AND " } else { "" };
        Some(format!("{has_price}{column} IS NOT NULL"))
    }

    /// Returns the condition that an item comes after a position.
    pub(crate) fn is_after(self, values: &mut Values, position: &Position) -> Result<String, DatabaseError> {
        let mut bound = Vec::new();
        if self.text.is_some() {
            bound.push(values.bind(&position.text)?);
        }
        if self.number.is_some() {
            bound.push(values.bind(&position.number)?);
        }
        bound.push(values.bind(&position.id)?);
        Ok(format!("({}) {} ({})", self.columns(), if self.is_descending { '<' } else { '>' }, bound.join(", ")))
    }

    /// Compares two positions as the database does.
    pub(crate) fn compare(self, one: &Position, other: &Position) -> Ordering {
        let [one, other] = [one, other].map(|it| (self.text.map(|_| &it.text), self.number.map(|_| it.number), &it.id));
        if self.is_descending { other.cmp(&one) } else { one.cmp(&other) }
    }

    /// Returns the cursor of a position. No stored text contains U+0000, which separates text and id.
    pub(crate) fn encode(self, Position { text, number, id }: &Position) -> String {
        let key = if self.text.is_some() { format!("{text}\0{id}") } else { id.clone() };
        Cursor { stored_at_ms: *number, key }.encode(self.list)
    }

    /// Reads the result of [`Order::encode`].
    pub(crate) fn decode(self, cursor: &str) -> Result<Position, DatabaseError> {
        let Cursor { stored_at_ms: number, key } = Cursor::decode(self.list, cursor)?;
        let (text, id) = key.split_once('\0').unwrap_or(("", &key));
        Ok(Position { text: text.to_owned(), number, id: value::text(id) })
    }

    fn each_column(self) -> impl Iterator<Item = &'static str> {
        [self.text, self.number, Some("id")].into_iter().flatten()
    }
}
