//! Marks the lists of a removed feed, so that the feed begins anew if it is added again.
//!
//! The mark is a space after the JSON of a stored list's settings. The JSON still parses, but its text differs from that of
//! any feed. So the leader takes the settings for changed, and reads the latest list again.
//!
//! Only [`mark_lists`] writes the mark, and only [`is_marked`] tests for it. It must stay a space, because stored lists have
//! this mark.

use symphony_adapters::sql::DatabaseError;

use crate::write::Write;

const MARK: &str = " ";

/// A feed that is added again finds the files of these lists by itself.
const FORGET_UNSTORED: &str =
    "DELETE FROM price_lists WHERE feed = $1 AND state IN ('waiting', 'held', 'refused', 'accepted', 'storing')";

const MARK_STORED: &str = "UPDATE price_lists SET settings = settings || $2 WHERE feed = $1 AND state = 'stored'";

/// Marks the stored lists of a feed, and deletes those that still wait.
pub(crate) async fn mark_lists(write: &mut Write, feed: &str) -> Result<(), DatabaseError> {
    write.session.run(FORGET_UNSTORED, &[&feed]).await?;
    write.session.run(MARK_STORED, &[&feed, &MARK]).await.map(drop)
}

/// Returns whether the feed of a list with these settings was removed after the list was stored.
pub(crate) fn is_marked(settings: &str) -> bool {
    settings.ends_with(MARK)
}
