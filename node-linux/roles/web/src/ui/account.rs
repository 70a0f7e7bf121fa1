//! The login, and the Settings page.

mod channels;
pub(crate) mod login;
mod mail;
pub(crate) mod settings;
