//! Finds out what each column of a list means. The result is a [`layout::Layout`].
//!
//! 1. `sheets`, [`headings`] and [`roles`] find the headings, and the roles that their words allow. [`inference`] adds
//!    the roles that single words and the cells suggest.
//! 2. [`lines`] puts each cell below its heading. [`sample`] and [`shapes`] collect statistics on the first rows.
//! 3. A [`survey`] takes the further steps. [`key`], `stock_choice` and [`dates`] choose among the candidates for each role,
//!    and `field_names` names the fields of the other columns.

pub mod dates;
mod field_names;
pub mod headings;
pub mod inference;
pub mod key;
pub mod layout;
pub mod lines;
mod released_headings;
pub mod roles;
pub mod sample;
pub mod shapes;
pub(crate) mod sheets;
mod stock_choice;
pub mod survey;
