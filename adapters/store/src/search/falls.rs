//! The largest recent falls of prices.

use symphony_adapters::sql::DatabaseError;
use symphony_model::listing::ListedItem;

use crate::query::value::Values;
use crate::search::list::values_of;
use crate::search::order::Order;
use crate::search::row;
use crate::store::Store;

/// The indexes of the falls have a range for each hour.
const HOUR_MS: i64 = 3_600_000;

impl Store {
    /// Returns up to `limit` present items whose latest change of price is a fall, the largest first.
    ///
    /// The fall must be from the hour of `now_ms`, or one of the `hours` before. The next hour counts too, because the
    /// times are by the scraper's clock.
    pub async fn largest_falls(
        &self,
        site: Option<&str>,
        now_ms: i64,
        hours: u16,
        limit: u16,
    ) -> Result<Vec<ListedItem>, DatabaseError> {
        let mut values = Values::default();
        let site = site.map(|site| values.bind(&site)).transpose()?;
        let site = site.map(|site| format!("AND site = {site}")).unwrap_or_default();
        let now = now_ms / HOUR_MS;
        let hours: Vec<_> = (now - i64::from(hours)..=now + 1).map(|hour| hour.to_string()).collect();
        let first = format!("ORDER BY price_change, id LIMIT {limit}");
        let hour = format!("price_changed_at_ms / {HOUR_MS}");
        let of_hour = |limit: u16| {
            format!(
                "FROM items WHERE gone_at_ms IS NULL AND price_micros IS NOT NULL AND price_change < 0 \
                 {site} AND {hour} = one.column1 ORDER BY price_change, id LIMIT {limit}"
            )
        };
        // Only the hours whose own largest fall is among the first can have any of them.
        let largest = self.dialect.for_each(&values_of(&hours), "price_change, id, price_changed_at_ms", &of_hour(1));
        let hours = format!("SELECT {hour} AS column1 FROM ({largest}) AS largest {first}");
        let falls = self.dialect.for_each(&hours, "price_change, id", &of_hour(limit));
        let select =
            format!("{} WHERE id IN (SELECT id FROM ({falls}) AS falls {first}) {first}", row::select(Order::ID));
        row::items(&mut self.session().await?, select, values).await
    }
}
