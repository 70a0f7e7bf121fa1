//! The pages about prices, and the parts that they add to other pages.
//!
//! - `watchlist`, `compare`, `feeds`, `price_list`: the watchlist, the comparison, and the suppliers' lists.
//! - `add`, `import`: the forms that add products and shops.
//! - `offer`, `same_product`, `watch`, `watch_submit`: the price, the other offers and the alerts on the page of an item.
//! - `cheaper`: the limits for prices in the form of a rule.

pub(crate) mod add;
pub(crate) mod cheaper;
pub(crate) mod compare;
pub(crate) mod import;
pub(crate) mod offer;
pub(crate) mod same_product;
pub(crate) mod watch;
pub(crate) mod watch_submit;
pub(crate) mod watchlist;
