//! The pages that choose what is tracked and reported: Sites and Rules, with their forms.

pub(crate) mod erase;
mod money_inputs;
pub mod new_site;
pub(crate) mod rules;
pub mod site;
pub mod site_card;
pub(crate) mod sites;
