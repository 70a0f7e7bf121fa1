//! Reads and writes the rows of `items`.
//!
//! Beside an item's content, a row has:
//!
//! - *Notes*: what the item's past has left, such as its old price and when it was gone. They are current while
//!   `summarized_at_ms` equals `stored_at_ms`.
//! - *Derived* columns for sorting, searching and matching, such as `sort_title` and `gtin`. They are current while
//!   `derived_at_ms` equals `stored_at_ms`.
//!
//! Releases before 0.2.7 may have stored a row without these columns. `Store::catch_up_items` fills them in.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
};

use serde::Deserialize;
use serde_json::Value;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    change::{Dirty, ItemState, LastKnown, MoneyNotes, Notes},
    item::{Fingerprint, Item, Money, weight::Weight},
    stock::Stock,
    text,
};

use crate::{
    extension::{Extension, ItemCodes},
    query::{
        large_rows::Statements,
        session::FirstRows,
        value::{self, Values, batch_row},
    },
    search::segments,
    write::Write,
};

/// Characters of a title that decide its place in a sorted list.
const SORT_TITLE_LEN: usize = 40;

const SELECT: &str = "
    SELECT id, site, url, title, CAST(fields AS TEXT) AS fields, scraped_at_ms, stored_at_ms, revision, confirmed_at_ms,
        gone_at_ms, old_price, price_changed_at_ms, price_change, last_known, retired_at_ms, sort_title, gtin, mpn,
        xmax <> '0' AS may_be_locked, EXISTS (SELECT 1 FROM watches WHERE item_id = items.id) AS is_watched
    FROM items WHERE id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

/// The part that [`WRITE_NEW`] and [`WRITE_ALL`] share.
macro_rules! insert {
    () => {
        "
        INSERT INTO items (id, site, url, title, fields, scraped_at_ms, stored_at_ms, revision, gtin, search_text, sort_title,
            price_currency, price_micros, confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms, price_change,
            last_known, retired_at_ms, mpn, stock, fingerprint, first_stored_at_ms, summarized_at_ms, derived_at_ms, term)
        SELECT value ->> 0 AS id, value ->> 1 AS site, value ->> 2 AS url, value ->> 3 AS title, value -> 4 AS fields,
            CAST(value ->> 5 AS BIGINT) AS scraped_at_ms, CAST(value ->> 6 AS BIGINT) AS stored_at_ms,
            CAST(value ->> 7 AS BIGINT) AS revision, value ->> 8 AS gtin, value ->> 9 AS search_text,
            value ->> 10 AS sort_title, value ->> 11 AS price_currency, CAST(value ->> 12 AS BIGINT) AS price_micros,
            CAST(value ->> 13 AS BIGINT) AS confirmed_at_ms, CAST(value ->> 14 AS BIGINT) AS gone_at_ms,
            value ->> 15 AS old_price, CAST(value ->> 16 AS BIGINT) AS price_changed_at_ms,
            CAST(value ->> 17 AS BIGINT) AS price_change, value ->> 18 AS last_known,
            CAST(value ->> 19 AS BIGINT) AS retired_at_ms, value ->> 20 AS mpn, value ->> 21 AS stock,
            CAST(value ->> 22 AS BIGINT) AS fingerprint, $2, $2, $2, $3
        FROM jsonb_array_elements($1::jsonb) WHERE true"
    };
}

/// Inserts items that are not stored yet.
const WRITE_NEW: &str = insert!();

/// Inserts items, or replaces their rows.
const WRITE_ALL: &str = concat!(
    insert!(),
    "
    ON CONFLICT (id) DO UPDATE SET (site, url, title, fields, scraped_at_ms, stored_at_ms, revision, gtin, search_text,
        sort_title, price_currency, price_micros, confirmed_at_ms, gone_at_ms, old_price, price_changed_at_ms,
        price_change, last_known, retired_at_ms, mpn, stock, fingerprint, summarized_at_ms, derived_at_ms, term)
    = (excluded.site, excluded.url, excluded.title, excluded.fields, excluded.scraped_at_ms, excluded.stored_at_ms,
        excluded.revision, excluded.gtin, excluded.search_text, excluded.sort_title, excluded.price_currency,
        excluded.price_micros, excluded.confirmed_at_ms, excluded.gone_at_ms, excluded.old_price,
        excluded.price_changed_at_ms, excluded.price_change, excluded.last_known, excluded.retired_at_ms,
        excluded.mpn, excluded.stock, excluded.fingerprint, excluded.summarized_at_ms, excluded.derived_at_ms,
        excluded.term)"
);

/// Updates items whose *keys* stay the same: `site`, `sort_title`, `gtin`, `mpn` and `gone_at_ms`.
///
/// The statement leaves these columns out, because SQLite rewrites each index on a column that a statement names.
const WRITE_VALUES: &str = "
    UPDATE items SET url = later.url, title = later.title, fields = later.fields, scraped_at_ms = later.scraped_at_ms,
        revision = later.revision, search_text = later.search_text, price_currency = later.price_currency,
        price_micros = later.price_micros, confirmed_at_ms = later.confirmed_at_ms, old_price = later.old_price,
        price_changed_at_ms = later.price_changed_at_ms, price_change = later.price_change, last_known = later.last_known,
        retired_at_ms = later.retired_at_ms, stock = later.stock, fingerprint = later.fingerprint, stored_at_ms = $2,
        summarized_at_ms = $2, derived_at_ms = $2, term = $3
    FROM (SELECT value ->> 0 AS id, value ->> 2 AS url, value ->> 3 AS title, value -> 4 AS fields,
        CAST(value ->> 5 AS BIGINT) AS scraped_at_ms, CAST(value ->> 7 AS BIGINT) AS revision, value ->> 9 AS search_text,
        value ->> 11 AS price_currency, CAST(value ->> 12 AS BIGINT) AS price_micros,
        CAST(value ->> 13 AS BIGINT) AS confirmed_at_ms, value ->> 15 AS old_price,
        CAST(value ->> 16 AS BIGINT) AS price_changed_at_ms, CAST(value ->> 17 AS BIGINT) AS price_change,
        value ->> 18 AS last_known, CAST(value ->> 19 AS BIGINT) AS retired_at_ms, value ->> 21 AS stock,
        CAST(value ->> 22 AS BIGINT) AS fingerprint
        FROM jsonb_array_elements($1::jsonb)) AS later
    WHERE items.id = ANY (ARRAY[later.id])";

const WRITE_NOTES: &str = "
    UPDATE items SET gtin = later.gtin, search_text = later.search_text, sort_title = later.sort_title,
        price_currency = later.price_currency, price_micros = later.price_micros,
        confirmed_at_ms = later.confirmed_at_ms, gone_at_ms = later.gone_at_ms, old_price = later.old_price,
        price_changed_at_ms = later.price_changed_at_ms, price_change = later.price_change,
        last_known = later.last_known, retired_at_ms = later.retired_at_ms, mpn = later.mpn, stock = later.stock,
        fingerprint = later.fingerprint, summarized_at_ms = later.stored_at_ms, derived_at_ms = later.stored_at_ms
    FROM (SELECT value ->> 0 AS id, CAST(value ->> 6 AS BIGINT) AS stored_at_ms, value ->> 8 AS gtin,
        value ->> 9 AS search_text, value ->> 10 AS sort_title, value ->> 11 AS price_currency,
        CAST(value ->> 12 AS BIGINT) AS price_micros, CAST(value ->> 13 AS BIGINT) AS confirmed_at_ms,
        CAST(value ->> 14 AS BIGINT) AS gone_at_ms, value ->> 15 AS old_price,
        CAST(value ->> 16 AS BIGINT) AS price_changed_at_ms, CAST(value ->> 17 AS BIGINT) AS price_change,
        value ->> 18 AS last_known, CAST(value ->> 19 AS BIGINT) AS retired_at_ms, value ->> 20 AS mpn,
        value ->> 21 AS stock, CAST(value ->> 22 AS BIGINT) AS fingerprint
        FROM jsonb_array_elements($1::jsonb)) AS later
    WHERE items.id = ANY (ARRAY[later.id])";

#[derive(Deserialize)]
struct StateRow {
    id: String,
    site: String,
    url: String,
    title: String,
    fields: BTreeMap<String, Value>,
    scraped_at_ms: i64,
    stored_at_ms: i64,
    revision: i64,
    confirmed_at_ms: Option<i64>,
    gone_at_ms: Option<i64>,
    old_price: Option<Money>,
    price_changed_at_ms: Option<i64>,
    price_change: Option<i64>,
    last_known: Option<LastKnown>,
    retired_at_ms: Option<i64>,
    sort_title: Option<String>,
    gtin: Option<String>,
    mpn: Option<String>,
    may_be_locked: bool,
    is_watched: bool,
}

batch_row! {
    struct NewState<'a> for WRITE_ALL, WRITE_VALUES, WRITE_NOTES {
        id: &'a str,
        site: &'a str,
        url: &'a str,
        title: &'a str,
        fields: &'a BTreeMap<String, Value>,
        scraped_at_ms: i64,
        stored_at_ms: i64,
        revision: i64,
        gtin: Option<String>,
        search_text: String,
        sort_title: String,
        price_currency: Option<String>,
        price_micros: Option<i64>,
        confirmed_at_ms: Option<i64>,
        gone_at_ms: Option<i64>,
        old_price: &'a Option<Money>,
        price_changed_at_ms: Option<i64>,
        price_change: Option<i64>,
        last_known: &'a Option<LastKnown>,
        retired_at_ms: Option<i64>,
        mpn: Option<String>,
        stock: Option<Stock>,
        fingerprint: i64,
    }
}

/// Some items as they are stored.
pub(crate) struct Stored {
    pub(crate) states: FirstRows<ItemState>,
    /// Whether any of them has a watch.
    pub(crate) has_watches: bool,
}

/// Returns the items with the [`value::keys`] `ids`, as many as fit into the weight `max`.
pub(crate) async fn read(write: &mut Write, ids: &str, max: Weight) -> Result<Stored, DatabaseError> {
    let found: FirstRows<StateRow> = write.session.read_within(SELECT, Values::new(&[&ids])?, max).await?;
    write.may_meet_lock |= found.rows.iter().any(|row| row.may_be_locked);
    Ok(Stored { has_watches: found.rows.iter().any(|row| row.is_watched), states: found.map(state) })
}

/// The [`value::rows`] of the items that have changed, by their statements.
pub(crate) struct Batches {
    /// Items without a row.
    new: Option<String>,
    /// Items with other content and other [keys](hash_of_keys).
    whole: Option<String>,
    /// Items with other content and the same keys.
    values: Option<String>,
    /// Items of which only the notes have changed.
    noted: Option<String>,
}

impl Batches {
    pub(crate) fn new(
        states: &BTreeMap<String, ItemState>,
        export_times: &[String],
        extension: &dyn Extension,
    ) -> Result<Self, DatabaseError> {
        let [mut new, mut whole, mut values, mut noted] = [const { Vec::new() }; 4];
        for state in states.values().filter(|state| state.dirty != Dirty::Nothing) {
            let row = new_state(state, export_times, extension);
            let keys =
                hash_of_keys(row.site, [Some(&row.sort_title), row.gtin.as_ref(), row.mpn.as_ref()], row.gone_at_ms);
            match (state.dirty, state.stored_keys) {
                (_, None) => new.push(row),
                (Dirty::All, Some(stored)) if stored == keys => values.push(row),
                (Dirty::All, Some(_)) => whole.push(row),
                (Dirty::Notes | Dirty::Nothing, Some(_)) => noted.push(row),
            }
        }
        let json = |rows: Vec<_>| (!rows.is_empty()).then(|| value::rows(&rows)).transpose();
        Ok(Self { new: json(new)?, whole: json(whole)?, values: json(values)?, noted: json(noted)? })
    }

    /// Writes the rows. An item whose content has changed gets the time of the transaction as its `stored_at_ms`.
    pub(crate) async fn write(self, write: &mut Write) -> Result<(), DatabaseError> {
        let Self { new, whole, values, noted } = self;
        if new.is_some() || whole.is_some() || values.is_some() {
            segments::drop_from(write, write.now_ms).await?;
        }

        // For an UPDATE from other rows, SQLite makes several more copies of a large row than for an INSERT.
        let write_values = Statements { together: WRITE_VALUES, one_by_one: WRITE_ALL };
        for (statements, rows) in [(WRITE_NEW.into(), new), (WRITE_ALL.into(), whole), (write_values, values)] {
            if let Some(rows) = rows {
                write.session.write_large_rows(statements, rows, &[&write.now_ms, &write.term]).await?;
            }
        }
        if let Some(rows) = noted {
            write.session.write_large_rows(WRITE_NOTES, rows, &[]).await?;
        }
        Ok(())
    }
}

/// Returns a hash of the indexed columns that [`WRITE_VALUES`] leaves out.
fn hash_of_keys(site: &str, others: [Option<&String>; 3], gone_at_ms: Option<i64>) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((site, others, gone_at_ms))
}

fn state(row: StateRow) -> ItemState {
    let keys = hash_of_keys(&row.site, [&row.sort_title, &row.gtin, &row.mpn].map(Option::as_ref), row.gone_at_ms);

    let item = Item {
        id: row.id,
        site: row.site,
        url: row.url,
        title: row.title,
        fields: row.fields,
        scraped_at_ms: row.scraped_at_ms,
    };
    let money = MoneyNotes {
        old_price: row.old_price,
        price_changed_at_ms: row.price_changed_at_ms,
        price_change: row.price_change,
        last_known: row.last_known,
    };
    let notes = Notes {
        confirmed_at_ms: row.confirmed_at_ms,
        gone_at_ms: row.gone_at_ms,
        retired_at_ms: row.retired_at_ms,
        money,
    };
    ItemState {
        item,
        stored_at_ms: row.stored_at_ms,
        revision: row.revision,
        notes,
        dirty: Dirty::Nothing,
        stored_keys: Some(keys),
    }
}

fn new_state<'s>(
    ItemState { item, stored_at_ms, revision, notes, .. }: &'s ItemState,
    export_times: &[String],
    extension: &dyn Extension,
) -> NewState<'s> {
    let ItemCodes { gtin, mpn } = extension.codes(item);
    // A currency is part of an index, so it must be short.
    let price = item.price().map(|(_, price)| price).filter(|price| price.currency.len() <= SORT_TITLE_LEN);
    let (price_micros, price_currency) = price.and_then(|price| Some((price.micros()?, price.currency))).unzip();
    NewState {
        id: &item.id,
        site: &item.site,
        url: &item.url,
        title: &item.title,
        fields: &item.fields,
        scraped_at_ms: item.scraped_at_ms,
        stored_at_ms: *stored_at_ms,
        revision: *revision,
        gtin,
        search_text: text::searchable(item),
        sort_title: text::fold(item.title.trim_start()).chars().take(SORT_TITLE_LEN).collect(),
        price_currency,
        price_micros,
        confirmed_at_ms: notes.confirmed_at_ms,
        gone_at_ms: notes.gone_at_ms,
        old_price: &notes.money.old_price,
        price_changed_at_ms: notes.money.price_changed_at_ms,
        price_change: notes.money.price_change,
        last_known: &notes.money.last_known,
        retired_at_ms: notes.retired_at_ms,
        mpn,
        stock: Stock::from_item(item),
        fingerprint: Fingerprint::without_values(item, export_times),
    }
}
