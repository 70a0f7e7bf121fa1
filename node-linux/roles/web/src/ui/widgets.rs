//! Pieces of HTML that several pages show: values, times, and the filters and links of lists.

pub(crate) mod fields;
pub(crate) mod list;
pub(crate) mod overview;
pub(crate) mod rule_summary;
pub(crate) mod time;
pub(crate) mod value;
