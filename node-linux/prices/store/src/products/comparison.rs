//! Compares sources. Their offers are read once, and then kept current by the changes since.
//!
//! The offers are kept in memory, with the id of the latest change that they include. Each comparison reads the items of
//! the later changes again, and adds the sources that are missing. It starts afresh instead if:
//!
//! - more than 20,000 changes have come since, retention has deleted some of them, or the database has gone back;
//! - items have moved to another product or site without a change, which raises the counter `regrouped`;
//! - a source is missing, and the memory has 250,000 offers or more already.

use std::{
    any::Any,
    collections::{HashMap, HashSet},
    sync::Arc,
};

use serde::Deserialize;
use symphony_adapters::{sql::DatabaseError, task};
use symphony_prices_model::comparison::{
    ComparedProduct, Comparison, ComparisonSelection, SOURCES_MAX,
    columns::Columns,
    offer_table::{OfferTable, Position},
};
use symphony_store::{
    items::present,
    query::{
        cursor::{self, Cursor},
        value::{self, Values},
    },
};

use crate::{
    PriceExtension, PriceStore,
    products::matching::{self, CandidateRow},
};

/// Most offers in memory.
const OFFERS_MAX: usize = 1_000_000;

/// Most changes whose items are read one by one. After more, all offers are read again.
const CHANGES_MAX: i64 = 20_000;

/// Offers that one query reads.
const PAGE_LEN: usize = 5_000;

/// Sites that one query tries to read together. Each pasted product is a site of its own.
const SITES_AT_ONCE: usize = 250;

/// The columns of a [`CandidateRow`] without their names. The id comes separately.
const UNNAMED: &str =
    "site, gtin, mpn, (SELECT product FROM matches WHERE item_id = items.id), price_currency, price_micros, stock, url";

/// Finds up to `$4` items that have both a manufacturer's number and a GTIN, and so link the two. It skips the sites
/// `$1`, and continues after the number `$2` and the id `$3`.
const LINKING: &str = "
    FROM items WHERE mpn IS NOT NULL AND gone_at_ms IS NULL AND gtin IS NOT NULL AND (mpn, id) > ($2, $3)
    AND site NOT IN (SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)) ORDER BY mpn, id LIMIT $4";

const WITH_IDS: &str = "
    FROM items WHERE gone_at_ms IS NULL AND id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const OF_SITES: &str = "
    FROM items WHERE gone_at_ms IS NULL AND site = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))
    LIMIT $2";

/// The offers of the sources that were compared last.
pub(crate) struct CachedOffers {
    table: OfferTable,
    /// The sites of which it has all present items.
    sites: HashSet<String>,
    /// The id of the latest change before the offers were read.
    last: i64,
    /// The counter `change_ids.regrouped` at that time. It rises when items get another product or site without a change.
    regrouped: i64,
}

#[derive(Default, Deserialize)]
struct HeadRow {
    deleted: i64,
    last: i64,
    regrouped: i64,
}

impl PriceStore<'_> {
    /// Returns a page of a comparison, or [`DatabaseError::Invalid`] for an invalid selection, cursor or limit.
    pub async fn compare(
        self,
        selection: ComparisonSelection,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Comparison, DatabaseError> {
        let columns = self.comparison_columns(selection).await?;
        self.compare_columns(&columns, cursor, limit).await
    }

    /// Works like [`PriceStore::compare`] with a checked selection.
    pub async fn compare_columns(
        self,
        columns: &Arc<Columns>,
        cursor: Option<&str>,
        limit: Option<u32>,
    ) -> Result<Comparison, DatabaseError> {
        let limit = cursor::limit(limit)? as usize;
        let after = cursor.map(decode).transpose()?;
        let rank = move |table: &mut OfferTable, columns: &_| {
            let mut ranking = table.rank(columns, after, limit + 1);
            let has_more = ranking.positions.len() > limit;
            ranking.positions.truncate(limit);
            let next = ranking.positions.last().filter(|_| has_more).map(encode);
            (table.item_ids(columns, &ranking.positions), ranking, next)
        };
        let (ids, ranking, next) = self.with_offers(columns, rank).await?;
        let rows = self.products(columns, ids).await?;
        Ok(Comparison { sources: columns.names(), total: ranking.total, undercut: ranking.undercut, rows, next })
    }

    /// Checks a selection, and returns its columns.
    pub async fn comparison_columns(self, selection: ComparisonSelection) -> Result<Arc<Columns>, DatabaseError> {
        let sources = Arc::new(self.all_sources().await?);
        Columns::new(selection, sources).map(Arc::new).map_err(DatabaseError::Invalid)
    }

    /// Returns all products of a checked selection, in their order.
    pub async fn compared_positions(self, columns: &Arc<Columns>) -> Result<Vec<Position>, DatabaseError> {
        self.with_offers(columns, |table, columns| table.rank(columns, None, usize::MAX).positions).await
    }

    /// Returns the rows of the products at these `positions`, which come from `compared_positions`.
    pub async fn compared_products(
        self,
        columns: &Arc<Columns>,
        positions: Vec<Position>,
    ) -> Result<Vec<ComparedProduct>, DatabaseError> {
        let ids = self.with_offers(columns, move |table, columns| table.item_ids(columns, &positions)).await?;
        self.products(columns, ids).await
    }

    /// Reads the items themselves, so that a row never shows what only the memory has.
    async fn products(
        self,
        columns: &Arc<Columns>,
        ids: Vec<Vec<String>>,
    ) -> Result<Vec<ComparedProduct>, DatabaseError> {
        let items = self.listed_offers(&ids.concat()).await?;
        let mut items: HashMap<_, _> = items.into_iter().map(|item| (item.stored.item.id.clone(), item)).collect();
        let product = |ids: &Vec<String>| {
            ComparedProduct::new(&ids.iter().filter_map(|id| items.remove(id)).collect::<Vec<_>>(), columns)
        };
        Ok(ids.iter().filter_map(product).collect())
    }

    /// Runs `work` on a thread that may block, with the current offers of the selected sources.
    async fn with_offers<T: Send + 'static>(
        self,
        columns: &Arc<Columns>,
        work: impl FnOnce(&mut OfferTable, &Columns) -> T + Send + 'static,
    ) -> Result<T, DatabaseError> {
        // A store without the extension keeps no offers between two comparisons.
        let extension = (self.extension() as &dyn Any).downcast_ref::<PriceExtension>();
        let mut place = extension.map(|it| it.offers.clone()).unwrap_or_default().lock_owned().await;
        // If this future is dropped, no half-updated table stays behind.
        let mut cached = self.current_offers(place.take(), &columns.sites()).await?;
        let columns = Arc::clone(columns);
        let work = move || {
            let result = work(&mut cached.table, &columns);
            *place = Some(cached);
            result
        };
        task::blocking(work).await.map_err(|error| DatabaseError::Unavailable(error.to_string()))
    }

    async fn current_offers(
        self,
        cached: Option<CachedOffers>,
        sources: &[String],
    ) -> Result<CachedOffers, DatabaseError> {
        let HeadRow { deleted, last, regrouped } =
            self.read("SELECT deleted, last, regrouped FROM change_ids", &[]).await?.first()?.unwrap_or_default();
        let is_of_use = |cached: &CachedOffers| {
            let has_room = cached.table.count() < OFFERS_MAX / 4 || sources.iter().all(|it| cached.sites.contains(it));
            has_room && cached.regrouped == regrouped && (deleted.max(last - CHANGES_MAX)..=last).contains(&cached.last)
        };
        let mut cached = match cached.filter(is_of_use) {
            Some(cached) => self.follow_changes(cached, last).await?,
            None => CachedOffers { table: self.linking_offers(sources).await?, sites: HashSet::new(), last, regrouped },
        };
        let missing: Vec<_> = sources.iter().filter(|site| !cached.sites.contains(*site)).cloned().collect();
        for sites in missing.chunks(SITES_AT_ONCE) {
            self.add_sites(&mut cached.table, sites).await?;
        }
        cached.sites.extend(missing);
        Ok(cached)
    }

    /// Adds the offers of some sites: with one query if they are many and small, and else site by site.
    async fn add_sites(self, table: &mut OfferTable, sites: &[String]) -> Result<(), DatabaseError> {
        if sites.len() > SOURCES_MAX {
            let select = format!("SELECT {} {OF_SITES}", matching::COLUMNS);
            let values = Values::new(&[&value::keys(sites.iter())?, &PAGE_LEN])?;
            let rows: Vec<CandidateRow> = self.session().await?.run_composed(select, values).await?.all()?;
            // A full page may have left offers out. It is then dropped, and the sites are read one by one.
            if rows.len() < PAGE_LEN {
                return rows.into_iter().try_for_each(|row| add(table, row));
            }
        }
        for site in sites {
            present::visit(&self, site, UNNAMED, |id, columns| add(table, CandidateRow::from_columns(id, columns)))
                .await?;
        }
        Ok(())
    }

    async fn follow_changes(self, mut cached: CachedOffers, last: i64) -> Result<CachedOffers, DatabaseError> {
        if cached.last < last {
            let changed =
                self.read("SELECT item_id FROM changes WHERE id > $1 AND id <= $2", &[&cached.last, &last]).await?;
            let changed: Vec<String> = changed.column()?;
            let select = format!("SELECT {} {WITH_IDS}", matching::COLUMNS);
            let ids = value::keys(changed.iter())?;
            let rows: Vec<CandidateRow> =
                self.session().await?.run_composed(select, Values::new(&[&ids])?).await?.all()?;
            let offers = rows.into_iter().map(CandidateRow::into_offer);
            let offers =
                offers.filter(|(it, _)| cached.sites.contains(&it.site) || it.numbers.link().is_some()).collect();
            cached.table.replace(&changed, offers);
            cached.last = last;
        }
        Ok(cached)
    }

    /// Reads the offers of other sites through which those of the sources may match.
    async fn linking_offers(self, sources: &[String]) -> Result<OfferTable, DatabaseError> {
        let select = format!("SELECT {} {LINKING}", matching::COLUMNS);
        let sources = value::keys(sources.iter())?;
        let mut table = OfferTable::default();
        let mut after = Some((String::new(), String::new()));
        while let Some((mpn, id)) = after {
            let values = Values::new(&[&sources, &mpn, &id, &PAGE_LEN])?;
            let rows: Vec<CandidateRow> = self.session().await?.run_composed(select.clone(), values).await?.all()?;
            after = rows.get(PAGE_LEN - 1).and_then(|last| Some((last.mpn.clone()?, last.id.clone())));
            rows.into_iter().try_for_each(|row| add(&mut table, row))?;
        }
        Ok(table)
    }
}

fn add(table: &mut OfferTable, row: CandidateRow) -> Result<(), DatabaseError> {
    if table.count() >= OFFERS_MAX {
        return Err(DatabaseError::Invalid(format!("these sources have more than {OFFERS_MAX} items: choose fewer")));
    }
    let (candidate, stock) = row.into_offer();
    table.add(candidate, stock);
    Ok(())
}

fn encode((rank, product): &Position) -> String {
    Cursor { stored_at_ms: *rank, key: product.to_string() }.encode("comparison")
}

fn decode(cursor: &str) -> Result<Position, DatabaseError> {
    let Cursor { stored_at_ms: rank, key } = Cursor::decode("comparison", cursor)?;
    Ok((rank, key.parse().map_err(|_| DatabaseError::Invalid("the cursor is not one of this list".into()))?))
}
