//! The pages about stored files: their list, and the rows of one file.

pub(crate) mod files;
pub(crate) mod price_list;
