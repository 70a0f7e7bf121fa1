//! The login, and the Settings page.

mod channels;
pub mod login;
mod mail;
pub mod settings;
