//! Finds the present items that may be the same product as some others.
//!
//! Items are matched by *keys*: one that a user has given to the item (`joined`, in the table `matches`), a GTIN, or a
//! manufacturer's number (`mpn`). An item with a GTIN and a manufacturer's number links the two. So the search has
//! rounds, and each asks for the new keys of the items that the previous one has found.
//!
//! For example, shop A has only the manufacturer's number, shop B has both, and shop C only the GTIN. A search for the
//! item of A finds that of B in the first round, and that of C in the second.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use serde::Deserialize;
use symphony_adapters::sql::DatabaseError;
use symphony_model::{
    item::{Item, Money},
    stock::Stock,
    update::Update,
};
use symphony_prices_model::{
    matching as keys,
    matching::Numbers,
    offers::{Candidate, OFFERS_MAX, Offers},
    shop,
};
use symphony_store::query::{
    session::{Rows, Session},
    value::{self, Values},
};

use crate::products::sources;

/// The columns of a [`CandidateRow`].
pub(crate) const COLUMNS: &str = "id, site, gtin, mpn, (SELECT product FROM matches WHERE item_id = items.id) AS joined, \
                                  price_currency, price_micros, stock, url";

const JOINED: &str = "
    SELECT item_id, product FROM matches
    WHERE item_id = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb)))";

const WITH_JOINED_KEY: &str = "
    FROM items WHERE gone_at_ms IS NULL AND id IN (
        SELECT item_id FROM matches WHERE product = ANY (ARRAY(SELECT value ->> 0 FROM jsonb_array_elements($1::jsonb))))";

// `Dialect::for_each` joins `EACH_KEY` with one of the next two. That reads up to `$2` items for each key in `$1`. Items
// of the site `$3` are read only if they have both kinds of number, and so may lead to items of other sites.
const EACH_KEY: &str = "SELECT value ->> 0 AS column1 FROM jsonb_array_elements($1::jsonb)";
const WITH_GTIN: &str = "
    FROM items WHERE gtin = one.column1 AND gone_at_ms IS NULL AND gtin IS NOT NULL AND (site <> $3 OR mpn IS NOT NULL)
    LIMIT $2";
const WITH_MPN: &str = "
    FROM items WHERE mpn = one.column1 AND gone_at_ms IS NULL AND mpn IS NOT NULL AND (site <> $3 OR gtin IS NOT NULL)
    LIMIT $2";

/// Rounds of a search: from a manufacturer's number to its GTIN, and from there to the product's other numbers.
const ROUNDS_MAX: usize = 3;

#[derive(Deserialize)]
pub(crate) struct CandidateRow {
    pub(crate) id: String,
    site: String,
    gtin: Option<String>,
    pub(crate) mpn: Option<String>,
    joined: Option<String>,
    price_currency: Option<String>,
    price_micros: Option<i64>,
    stock: Option<Stock>,
    url: String,
}

/// The columns of a [`CandidateRow`] after its id.
type OfferColumns =
    (String, Option<String>, Option<String>, Option<String>, Option<String>, Option<i64>, Option<Stock>, String);

impl CandidateRow {
    pub(crate) fn from_columns(
        id: String,
        (site, gtin, mpn, joined, price_currency, price_micros, stock, url): OfferColumns,
    ) -> Self {
        Self { id, site, gtin, mpn, joined, price_currency, price_micros, stock, url }
    }

    pub(crate) fn into_offer(self) -> (Candidate, Option<Stock>) {
        let Self { id, site, gtin, mpn, joined, price_currency, price_micros, stock, url } = self;
        let price = price_micros.zip(price_currency).map(|(micros, currency)| Money::of_micros(micros, currency));
        let shop = shop::name(&url);
        (Candidate { item_id: id, site, shop, url, price, numbers: Numbers { joined, gtin, mpn } }, stock)
    }
}

/// Reads the offers that the `coming` items are compared with. The `update` has their stored states.
pub(crate) async fn offers(
    session: &mut Session,
    coming: &[&Item],
    update: &Update<'_>,
) -> Result<Offers, DatabaseError> {
    // Only an item with a price can pass another offer.
    let Some(first) = coming.iter().find(|item| item.price().is_some()) else { return Ok(Offers::default()) };
    let joined = joined(session, coming.iter().map(|item| &item.id)).await?;
    let candidate = |item: &Item| {
        let numbers = Numbers::from_item(item, joined.get(&item.id).cloned());
        let price = item.price().and_then(|(_, price)| Some(Money::of_micros(price.micros()?, price.currency)));
        numbers.key().is_some().then(|| Candidate {
            item_id: item.id.clone(),
            site: item.site.clone(),
            shop: shop::name(&item.url),
            url: item.url.clone(),
            price,
            numbers,
        })
    };
    let own_site = Some(&first.site).filter(|site| coming.iter().all(|item| item.site == **site));
    let coming: Vec<_> = coming.iter().filter_map(|item| candidate(item)).collect();
    let mut found = candidates(session, coming.iter().map(|it| &it.numbers), own_site.map_or("", |site| site)).await?;
    if coming.is_empty() || own_site.is_some_and(|site| found.values().all(|other| other.site == *site)) {
        return Ok(Offers::default());
    }
    let stored =
        coming.iter().filter_map(|it| update.states.get(&it.item_id)).filter(|it| it.notes.gone_at_ms.is_none());
    found.extend(stored.filter_map(|state| candidate(&state.item)).map(|it| (it.item_id.clone(), it)));

    let sites: BTreeSet<_> = found.values().chain(&coming).map(|it| &it.site).collect();
    let sources = sources::read(session, sites.into_iter().cloned().collect()).await?;
    Ok(Offers::new(found.into_values().collect(), &coming, joined, &sources, update.rules))
}

/// Returns the keys that users have given to some items, by their ids.
async fn joined(
    session: &mut Session,
    ids: impl Iterator<Item = &String>,
) -> Result<HashMap<String, String>, DatabaseError> {
    keys_by_item(session.run(JOINED, &[&value::keys(ids)?]).await?)
}

/// Reads rows of the table `matches`.
pub(crate) fn keys_by_item(rows: Rows) -> Result<HashMap<String, String>, DatabaseError> {
    #[derive(Deserialize)]
    struct JoinedRow {
        item_id: String,
        product: String,
    }
    Ok(rows.all()?.into_iter().map(|JoinedRow { item_id, product }| (item_id, product)).collect())
}

/// Returns the items that these numbers lead to, by their ids. Items of `own_site` may be left out; pass an empty name to
/// get all.
pub(crate) async fn candidates<'a>(
    session: &mut Session,
    numbers: impl Iterator<Item = &'a Numbers>,
    own_site: &str,
) -> Result<BTreeMap<String, Candidate>, DatabaseError> {
    let keys_of = |numbers: &Numbers| [numbers.key(), numbers.link()].map(|key| key.map(str::to_owned));
    let mut wanted: BTreeSet<_> = numbers.flat_map(keys_of).flatten().collect();
    let mut asked = BTreeSet::new();
    let mut found = BTreeMap::new();
    for _ in 0..ROUNDS_MAX {
        if wanted.is_empty() {
            break;
        }
        let of_users = Values::new(&[&value::keys(wanted.iter())?])?;
        let mut rows: Vec<CandidateRow> =
            session.run_composed(format!("SELECT {COLUMNS} {WITH_JOINED_KEY}"), of_users).await?.all()?;
        let (mpns, gtins): (Vec<_>, Vec<_>) = wanted.iter().partition(|key| keys::is_mpn(key));
        for (keys, some) in [(gtins, WITH_GTIN), (mpns, WITH_MPN)].into_iter().filter(|(keys, _)| !keys.is_empty()) {
            let values = Values::new(&[&value::keys(keys.iter())?, &OFFERS_MAX, &own_site])?;
            rows.extend(session.run_composed(session.dialect.for_each(EACH_KEY, COLUMNS, some), values).await?.all()?);
        }
        asked.append(&mut wanted);
        for (candidate, _) in rows.into_iter().map(CandidateRow::into_offer) {
            wanted.extend(keys_of(&candidate.numbers).into_iter().flatten().filter(|key| !asked.contains(key)));
            found.insert(candidate.item_id.clone(), candidate);
        }
    }
    Ok(found)
}
