//! The offers of one product, and the items that users join or part.

use symphony_adapters::sql::DatabaseError;
use symphony_model::{listing::ListedItem, records::Token};
use symphony_prices_model::{
    matching as keys,
    matching::{Matching, Numbers},
    offers::Candidate,
};
use symphony_store::{
    changes::history,
    items::update,
    query::{
        session::Session,
        value::{self, Values},
    },
};

use crate::{
    PriceStore,
    products::matching::{self, CandidateRow},
};

const SET: &str = "
    INSERT INTO matches (item_id, product) SELECT value ->> 0, $2 FROM jsonb_array_elements($1::jsonb) WHERE true
    ON CONFLICT (item_id) DO UPDATE SET product = excluded.product";

/// What a user says about an item.
#[derive(Clone, Copy, Debug)]
pub enum MatchChoice<'a> {
    /// It is the same product as the item with this id. The other offers of both follow.
    With(&'a str),
    /// It is another product than the offers that it matches.
    Apart,
    /// Its numbers decide.
    ByNumbers,
}

/// An item, and the present items of its product. Those include the item even if it is gone.
struct Product {
    numbers: Numbers,
    item_ids: Vec<String>,
}

impl PriceStore<'_> {
    /// Returns the offers for the product of an item, and whether a user has joined or parted that item.
    pub async fn offers_of(self, item_id: &str) -> Result<(Vec<ListedItem>, bool), DatabaseError> {
        let found = read(&mut self.session().await?, item_id).await?;
        let Some(Product { numbers, item_ids }) = found else { return Ok((Vec::new(), false)) };
        let mut items = self.listed_offers(&item_ids).await?;
        items.retain(|item| item.gone_at_ms.is_none());
        Ok((items, numbers.joined.is_some()))
    }

    /// Remembers a user's choice. Returns false if one of the items is unknown.
    pub async fn choose_match(
        self,
        token: &Token,
        item_id: &str,
        choice: MatchChoice<'_>,
    ) -> Result<bool, DatabaseError> {
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        let Some(own) = read(&mut write.session, item_id).await? else { return write.commit().await.map(|()| false) };
        let new_key = keys::new_key(item_id, write.now_ms);
        match choice {
            MatchChoice::With(other_id) => {
                let Some(other) = read(&mut write.session, other_id).await? else {
                    return write.commit().await.map(|()| false);
                };
                // All items of both products get one key. The best is a GTIN or a manufacturer's number, because later
                // offers with that number then join by themselves. Next comes a key from an earlier choice, and last a
                // new one.
                let is_number = |it: &&Numbers| it.key().is_some_and(|key| !keys::is_chosen(key));
                let both = [&other.numbers, &own.numbers];
                let key = both.into_iter().find(is_number).or(both.into_iter().find(|it| it.key().is_some()));
                let key = key.and_then(Numbers::key).unwrap_or(&new_key);
                write.session.run(SET, &[&value::keys(united(&own, &other))?, &key]).await?;
            }
            MatchChoice::Apart => drop(write.session.run(SET, &[&value::keys([item_id].iter())?, &new_key]).await?),
            MatchChoice::ByNumbers => {
                write.session.run("DELETE FROM matches WHERE item_id = $1", &[&item_id]).await?;
            }
        }
        write.finish(update::REGROUP, &[]).await.map(|_| true)
    }
}

/// Returns the ids of the items of two products, each once.
fn united<'a>(one: &'a Product, other: &'a Product) -> impl Iterator<Item = &'a String> {
    one.item_ids.iter().chain(other.item_ids.iter().filter(|id| !one.item_ids.contains(id)))
}

async fn read(session: &mut Session, item_id: &str) -> Result<Option<Product>, DatabaseError> {
    let select = format!("SELECT {} FROM items WHERE id = $1", matching::COLUMNS);
    let row: Option<CandidateRow> = session.run_composed(select, Values::new(&[&item_id])?).await?.first()?;
    let Some((own, _)) = row.map(CandidateRow::into_offer) else { return Ok(None) };
    let mut found = matching::candidates(session, [&own.numbers].into_iter(), "").await?;
    found.insert(own.item_id.clone(), own.clone());
    let matching: Matching = found.values().map(Candidate::marks).collect();
    found.retain(|_, other| matching.product(other.marks()) == matching.product(own.marks()));
    Ok(Some(Product { numbers: own.numbers, item_ids: found.into_keys().collect() }))
}
