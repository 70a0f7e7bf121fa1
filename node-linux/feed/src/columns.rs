//! Finds out what each column of a list means. The result is a [`layout::Layout`].
//!
//! 1. `sheets`, `headings` and `roles` find the headings, and the roles that their words allow.
//! 2. `lines` puts each cell below its heading. `sample` and `shifted_cells` collect statistics on the first rows.
//! 3. `price_choice`, `key` and `stock_choice` choose among the candidates for each role.

mod compat;
mod headings;
pub(crate) mod key;
pub(crate) mod layout;
pub(crate) mod lines;
pub(crate) mod price_choice;
mod roles;
mod sample;
pub(crate) mod sheets;
mod shifted_cells;
mod stock_choice;
