//! The login, and the Settings page.

mod channels;
pub(crate) mod login;
pub(crate) mod settings;
