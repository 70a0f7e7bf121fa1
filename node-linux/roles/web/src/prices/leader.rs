//! The tasks of the leader for price lists and tracked products, and their part in mails.

pub(crate) mod products;
pub(crate) mod watchlist;
