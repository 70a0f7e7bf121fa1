//! Stores what users decide about tracked products.

use std::collections::HashMap;

use symphony_adapters::sql::DatabaseError;
use symphony_model::{item::Money, records::Token, run::check::Expectation};
use symphony_prices_model::watchlist::{Product, TrackedSite};
use symphony_store::{changes::history, write::Write};

use crate::{
    PriceStore,
    watchlist::{row, tracked},
};

/// Most edits in one transaction. Each may derive a history.
const STEP_EDITS: usize = 50;

const DELETE_USUAL_WATCHES: &str =
    "DELETE FROM watches WHERE recipient = '' AND item_id IN (SELECT id FROM items WHERE site = $1)";

/// A change of a product that is no setting of its site or its rule.
#[derive(Clone, Debug)]
pub enum ProductEdit {
    /// Only gives it a row, if it has none.
    Create,
    /// See [`Product::track_again`].
    TrackAgain,
    /// See [`Product::accept_successor`].
    AcceptSuccessor,
    /// See [`Product::confirm_same`].
    ConfirmSame,
    /// See [`Product::move_to_address`].
    Move(u32),
    /// Sets or removes the user's title.
    Title(Option<String>),
    /// Follows the variant with this item, or any.
    Variant(Option<String>),
    /// See [`Product::want_variant`].
    WantVariant(String),
    /// See [`Product::set_ignored`].
    Ignore(Money),
    /// Takes that back.
    CountAgain(Money),
    /// Removes the watches for the usual recipients, whose place the product's alert takes.
    DropWatches,
}

impl PriceStore<'_> {
    /// Applies edits to their products.
    pub async fn edit_products(
        self,
        token: &Token,
        edits: &[(&TrackedSite, ProductEdit)],
    ) -> Result<(), DatabaseError> {
        for step in edits.chunks(STEP_EDITS) {
            let mut write = self.write(token).await?;
            history::lock(&mut write).await?;
            for (site, edit) in step {
                let mut product = row::read_or_create(&mut write, site).await?;
                apply(&mut write, site, &mut product, edit).await?;
                row::save(&mut write, site, &product).await?;
            }
            write.commit().await?;
        }
        Ok(())
    }

    /// Returns what the next checks of some products should find, by the names of their sites.
    pub async fn expected_products(
        self,
        token: &Token,
        sites: &[&TrackedSite],
    ) -> Result<HashMap<String, Expectation>, DatabaseError> {
        let mut expected = HashMap::new();
        if sites.is_empty() {
            return Ok(expected);
        }
        let mut stored = tracked::read_heads(&mut self.session().await?, sites).await?;
        for site in sites {
            let product = match stored.remove(&site.name) {
                Some(product) => product,
                None => Box::pin(self.create_product(token, site)).await?.into(),
            };
            expected.insert(site.name.clone(), product.expected(site));
        }
        Ok(expected)
    }

    async fn create_product(self, token: &Token, site: &TrackedSite) -> Result<Product, DatabaseError> {
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        let product = row::read_or_create(&mut write, site).await?;
        write.commit().await.map(|()| product)
    }
}

async fn apply(
    write: &mut Write,
    site: &TrackedSite,
    product: &mut Product,
    edit: &ProductEdit,
) -> Result<(), DatabaseError> {
    let name = site.name.as_str();
    match edit {
        ProductEdit::Create => {}
        ProductEdit::TrackAgain => product.track_again(),
        ProductEdit::AcceptSuccessor => product.accept_successor(),
        ProductEdit::ConfirmSame => product.confirm_same(site.hashes.address),
        ProductEdit::Move(address) => product.move_to_address(*address),
        ProductEdit::Title(title) => product.own_title.clone_from(title),
        ProductEdit::Variant(variant) => {
            let facts = row::facts(&mut write.session, name, product.first_change_id()).await?;
            product.choose_variant(variant.clone(), &facts);
        }
        ProductEdit::WantVariant(label) => product.want_variant(label.clone()),
        ProductEdit::Ignore(price) => product.set_ignored(price, true),
        ProductEdit::CountAgain(price) => product.set_ignored(price, false),
        ProductEdit::DropWatches => drop(write.session.run(DELETE_USUAL_WATCHES, &[&name]).await?),
    }
    Ok(())
}
