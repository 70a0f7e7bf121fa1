//! Gives the grant of a tracked product the [`Cadence`] of its shop.

use std::{
    collections::HashMap,
    sync::{Arc, Weak},
};

use serde::de::{
    IntoDeserializer as _,
    value::{Error, StrDeserializer},
};
use symphony_model::{records::Token, schedule::Cadence};
use symphony_prices_model::watchlist::TrackedSite;
use symphony_prices_store::Prices as _;
use symphony_store::{DatabaseError, Store};
use symphony_web::definitions::Defined;

use crate::tracked::Tracked as _;

/// What the cadences are made of, by shop.
#[derive(Default)]
pub(crate) struct Cadences {
    /// The definitions that the intervals come from. Only the address is compared; the `Weak` keeps it from being reused.
    defined: Weak<Defined>,
    /// The stored times that were needed under these definitions.
    first_rounds_ms: HashMap<String, i64>,
    shortest_intervals_ms: HashMap<String, i64>,
}

impl Cadences {
    /// Takes the intervals of the products that are not paused.
    pub(crate) fn follow(&mut self, defined: &Arc<Defined>) {
        if self.defined.as_ptr() == Arc::as_ptr(defined) {
            return;
        }
        *self = Self { defined: Arc::downgrade(defined), ..Self::default() };
        for site in defined.products().values().filter(|site| !site.is_paused) {
            let Some(every_ms) = interval_ms(site) else { continue };
            let shortest_ms = self.shortest_intervals_ms.entry(site.shop.clone()).or_insert(every_ms);
            *shortest_ms = every_ms.min(*shortest_ms);
        }
    }

    /// Returns the cadence for a check that is granted now.
    pub(crate) async fn get(
        &mut self,
        database: &Store,
        token: &Token,
        shop: &str,
        now_ms: i64,
    ) -> Result<Cadence, DatabaseError> {
        let first_round_at_ms = if let Some(at_ms) = self.first_rounds_ms.get(shop) {
            *at_ms
        } else {
            let at_ms = database.prices().first_round_at_ms(token, shop, now_ms).await?;
            self.first_rounds_ms.insert(shop.to_owned(), at_ms);
            at_ms
        };
        let shortest_every_ms = self.shortest_intervals_ms.get(shop).copied();
        Ok(Cadence { granted_at_ms: now_ms, first_round_at_ms, shortest_every_ms })
    }
}

/// Returns none if the scraper's setting decides.
fn interval_ms(site: &TrackedSite) -> Option<i64> {
    let text: StrDeserializer<'_, Error> = site.every.as_deref()?.into_deserializer();
    symphony_config::duration::deserialize(text).ok()?.as_millis().try_into().ok()
}
