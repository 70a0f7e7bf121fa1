//! Ends the wait of alerts that belong together, so that they share a mail.
//!
//! The alert about a new item waits while its site has its first run. The alert of a tracked product waits while the round of
//! its shop goes on, and so does the question whether a lower price is a sale.

use symphony_model::records::Token;
use symphony_store::{DatabaseError, Products};

use crate::WebState;

/// Makes the alerts due whose first run or round has ended, and puts the questions of such a round into the outbox.
pub(super) async fn release_waiting(web: &WebState, token: &Token) -> Result<(), DatabaseError> {
    let waiting = web.database.deferred().await?;
    if waiting.is_empty() {
        return Ok(());
    }

    let defined = web.definitions.current().await?;
    let word = |notice, product: &_, others: &_| web.alerting.notices().product_health(notice, product, others);
    let products = Products { sites: &defined.products, rules: &defined.rules, word: &word };
    web.database.release(token, &waiting, &products).await
}
