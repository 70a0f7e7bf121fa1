//! The manager's HTTP routes, with a file for each subject. `role` joins them to one router.

pub(crate) mod dead;
pub(crate) mod forward;
pub(crate) mod leader;
pub(crate) mod live;
pub(crate) mod pipeline;
pub(crate) mod previews;
pub(crate) mod scraper_previews;
pub(crate) mod trace;
mod unavailable;
