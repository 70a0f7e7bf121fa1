//! Which changes are worth an alert.

use crate::item::Money;

/// An alert for one item, which a user has set on its page.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Watch {
    /// Id of the item.
    pub item_id: String,
    /// Mail address; empty for the recipients of `mail.to`. An item has one watch for each address.
    pub recipient: String,
    /// Reports a price that falls below this one.
    pub price_below: Option<Money>,
    /// Reports that the item can be bought again.
    pub back_in_stock: bool,
}
