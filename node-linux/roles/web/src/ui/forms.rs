//! The machinery of all forms: their inputs, the logged-in user, and the call of the API.

pub(crate) mod actions;
pub(crate) mod console;
pub(crate) mod form;
pub(crate) mod next_page;
pub(crate) mod operator;
