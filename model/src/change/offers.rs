//! The offers of several sites for one product, and how a change moves an item among them.

use std::{
    cmp::Ordering,
    collections::{BTreeSet, HashMap},
};

use sqlx::AssertSqlSafe;
use symphony_model::{
    change::{Change, ChangeKind, Offer},
    gtin,
};

use crate::{
    database::{DatabaseError, value, write::Write},
    item::{Item, Money},
};

/// Most offers of one product that are compared and shown.
pub(in crate::database) const OFFERS_MAX: usize = 50;

/// The present offers for some GTINs.
#[derive(Default)]
pub(super) struct Offers(HashMap<String, Vec<Offer>>);

impl Offers {
    pub(super) async fn read(write: &mut Write, gtins: BTreeSet<String>) -> Result<Self, DatabaseError> {
        if gtins.is_empty() {
            return Ok(Self::default());
        }
        let ids = format!(
            "SELECT id FROM items WHERE gtin = wanted.value ->> 0 AND gone_at_ms IS NULL AND gtin IS NOT NULL \
             LIMIT {OFFERS_MAX}"
        );
        let select = format!(
            "SELECT gtin, site, items.id, price_currency, price_micros FROM {} AS wanted {} WHERE price_micros IS NOT NULL",
            write.dialect.rows,
            write.dialect.join_items.replace("$SELECT", &ids)
        );
        let query = sqlx::query(AssertSqlSafe(select)).bind(value::keys(gtins.iter())?);
        let rows: Vec<(String, String, String, String, i64)> = write.session.fetch_all(query).await?;
        let mut offers: HashMap<_, Vec<_>> = gtins.into_iter().map(|gtin| (gtin, Vec::new())).collect();
        for (gtin, site, item_id, currency, micros) in rows {
            offers.entry(gtin).or_default().push(Offer { site, item_id, price: Money::of_micros(micros, currency) });
        }
        Ok(Self(offers))
    }

    /// Notes in a change which offers of other sites it passes, and takes its price. `item` is the state after it.
    pub(super) fn compare(&mut self, item: &Item, change: &mut Change) {
        let Some(offers) = gtin::of(item).and_then(|gtin| self.0.get_mut(&gtin)) else { return };
        let values = &mut change.values;
        let before = offers.iter().position(|offer| offer.item_id == item.id).map(|place| offers.remove(place).price);
        let Some(price) = values.price.clone().filter(|_| change.kind != ChangeKind::Gone) else { return };
        for other in offers.iter().filter(|other| other.site != item.site) {
            let order = price.compare(&other.price);
            match order.filter(|_| order != before.as_ref().and_then(|before| before.compare(&other.price))) {
                Some(Ordering::Less) => values.undercuts.push(other.clone()),
                Some(Ordering::Greater) => values.undercut_by.push(other.clone()),
                Some(Ordering::Equal) | None => {}
            }
        }
        offers.push(Offer { site: item.site.clone(), item_id: item.id.clone(), price });
    }
}
