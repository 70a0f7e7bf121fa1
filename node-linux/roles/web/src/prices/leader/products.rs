//! Adds what the watchlist knows to mails and messages about tracked products: their verdicts, and the names of their shops.
//! A change passes unchanged unless its site, its page or one of its rivals is a tracked product.

use symphony_model::alert::Recipients;
use symphony_notify::Notices;
use symphony_store::{Bundle, DatabaseError, RunSummary, Store};

use crate::{
    WebState,
    prices::watchlist::{labels::Labels, verdicts::Verdicts},
};

/// The labels and verdicts of all tracked products.
pub(crate) struct TrackedProducts {
    labels: Labels,
    verdicts: Verdicts,
}

impl TrackedProducts {
    pub(crate) async fn read(web: &WebState) -> Result<Self, DatabaseError> {
        let labels = Labels::read(&web.database).await?;
        let verdicts = Verdicts::read(web).await?;
        Ok(Self { labels, verdicts })
    }

    /// Gives `notices` the verdicts on the changes of a bundle, and replaces the generated names of sites by their labels.
    pub(crate) fn prepare(&self, notices: Notices, recipients: &mut Recipients, bundle: &mut Bundle) -> Notices {
        // A webhook gets the changes as they are stored.
        let Bundle::Mail(changes) = bundle else { return notices };

        // The verdicts come first, because they are found by the names that the labels replace.
        let verdicts = changes.first.iter().filter_map(|change| Some((change.id, self.verdicts.after(change)?)));
        let notices = notices.with_verdicts(verdicts.collect());

        self.labels.apply_to_changes(&mut changes.first);
        if let Some(site) = &mut recipients.rival {
            self.labels.apply_to_site(site);
        }
        notices
    }
}

/// Replaces the generated names of sites in the changes of a summary by their labels. Returns the shop if the summary's own
/// site is a tracked product.
pub(crate) async fn label_summary(database: &Store, summary: &mut RunSummary) -> Result<Option<String>, DatabaseError> {
    let labels = Labels::read_some(database, &named_sites(summary)).await?;
    labels.apply_to_changes(&mut summary.changes.first);
    Ok(labels.shop(&summary.site).map(str::to_owned))
}

/// Returns the sites of the rivals in a summary, and its own site.
fn named_sites(summary: &RunSummary) -> Vec<&str> {
    let values = summary.changes.first.iter().map(|change| &change.values);
    let rivals = values.flat_map(|values| values.undercuts.iter().chain(&values.undercut_by));
    rivals.map(|offer| offer.site.as_str()).chain([summary.site.as_str()]).collect()
}
