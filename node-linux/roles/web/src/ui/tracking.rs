//! The pages that choose what is tracked and reported: Sites, Lists, Rules, and the forms that add to them.

pub(crate) mod add;
pub(crate) mod feeds;
pub(crate) mod import;
pub(crate) mod rules;
pub(crate) mod site;
mod site_card;
pub(crate) mod sites;
