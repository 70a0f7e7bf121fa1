//! Why a value of an item may be wrong.

use serde::{Deserialize, Serialize};
use serde_json::Value;

/// A value that may be wrong, with the one that competes with it. See [`Item::DOUBTS`](super::Item::DOUBTS).
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, schemars::JsonSchema)]
#[non_exhaustive]
pub struct Doubt {
    /// Why the value is in doubt.
    pub reason: Reason,
    /// The value that the item has.
    pub value: Value,
    /// The value that may be right instead, if there is one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other: Option<Value>,
}

/// Why a value is in doubt.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(rename_all = "snake_case")]
#[non_exhaustive]
pub enum Reason {
    /// The page shows the value, but its data declare the other.
    Declared,
    /// The data declare the value, but the page shows the other.
    Shown,
    /// The other value is about as likely.
    Rival,
    /// The data declare the value for another time, or nothing on the page bears it out.
    Unconfirmed,
    /// The page does not make the currency clear.
    Currency,
    /// A separator may be decimal or separate thousands.
    Separator,
    /// The price is that of a used or refurbished piece, and the product's name does not say so.
    Used,
    /// The price is only for members, or needs a code.
    Conditional,
    /// The value may be misread. Readers take every reason that they do not know for this one.
    #[serde(other)]
    Unclear,
}

impl Doubt {
    /// Returns a doubt about `value`.
    #[must_use]
    pub fn new(reason: Reason, value: Value, other: Option<Value>) -> Self {
        Self { reason, value, other }
    }

    /// Returns both values and the reason in words, such as "the page shows €33, but its data say €30". `text`
    /// writes a value.
    pub fn explain(&self, text: impl Fn(&Value) -> String) -> String {
        let value = text(&self.value);
        match (self.reason, self.other.as_ref().map(text)) {
            (Reason::Declared, Some(other)) => format!("the page shows {value}, but its data say {other}"),
            (Reason::Shown, Some(other)) => format!("the page's data say {value}, but it shows {other}"),
            (_, Some(other)) => format!("{value} may be {other} instead"),
            (Reason::Unconfirmed, None) => format!("the page's data say {value}, which may be out of date"),
            (Reason::Currency, None) => format!("the currency of {value} is not clear"),
            (Reason::Used, None) => format!("{value} is the price of a used offer"),
            (Reason::Conditional, None) => format!("{value} is only for members, or needs a code"),
            (_, None) => format!("{value} may be misread"),
        }
    }
}
