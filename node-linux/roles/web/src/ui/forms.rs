//! The machinery of all forms: their inputs, the logged-in user, and the call of the API.

pub(crate) mod actions;
pub mod background;
pub mod console;
pub mod form;
pub mod next_page;
pub mod operator;
pub mod previewer;
