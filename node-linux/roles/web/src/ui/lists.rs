//! The pages about feeds, and about the rows of their files.

pub(crate) mod feeds;
pub(crate) mod rows;
