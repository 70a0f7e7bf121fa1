//! Watches: the rules for one item.

use serde::Deserialize;

use super::{Event, Limit, MoneyLimits, Recipients, Rule};
use crate::item::Money;

/// An alert for one item, which a user has set on its page.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Watch {
    /// Id of the item.
    pub item_id: String,
    /// Mail address, or URL of a [`Destination`](super::Destination); empty for the usual recipients.
    /// An item has one watch for each recipient.
    pub recipient: String,
    /// Reports a price that falls below this one.
    pub price_below: Option<Money>,
    /// Reports that the item can be bought again.
    pub back_in_stock: bool,
}

impl Watch {
    /// Returns whether the recipient is the URL of a notification service. Such a URL is a secret.
    pub fn has_url(&self) -> bool {
        self.recipient.contains("://")
    }

    /// Returns where the alerts of the watch go.
    pub fn recipients(&self) -> Recipients {
        let own = Some(self.recipient.clone()).filter(|recipient| !recipient.is_empty()).into_iter().collect();
        if self.has_url() {
            Recipients { notify: own, ..Recipients::default() }
        } else {
            Recipients { to: own, ..Recipients::default() }
        }
    }
}

impl From<&Watch> for Rule {
    fn from(watch: &Watch) -> Self {
        Self {
            recipients: watch.recipients(),
            events: watch.back_in_stock.then_some(Event::BackInStock).into_iter().collect(),
            money: MoneyLimits {
                below: watch.price_below.as_ref().and_then(Limit::from_price),
                ..MoneyLimits::default()
            },
            ..Self::default()
        }
    }
}
