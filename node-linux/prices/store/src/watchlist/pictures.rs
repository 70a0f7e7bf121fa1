//! The pictures of tracked products. They are stored, so that the user's browser sends nothing to the shops.

use symphony_adapters::sql::DatabaseError;
use symphony_model::records::Token;
use symphony_prices_model::watchlist::TrackedSite;
use symphony_store::changes::history;

use crate::{PriceStore, watchlist::row};

/// Most bytes of all pictures. Further products go without one.
const TOTAL_SIZE_MAX: usize = 200 << 20;

const SIZE_OF_OTHERS: &str = "SELECT CAST(SUM(size) AS BIGINT) FROM product_pictures WHERE name <> $1";

const SAVE: &str = "
    INSERT INTO product_pictures (name, size, picture) VALUES ($1, $2, $3)
    ON CONFLICT (name) DO UPDATE SET size = excluded.size, picture = excluded.picture";

impl PriceStore<'_> {
    /// Returns the picture of a product as a `data:` URL.
    pub async fn product_picture(self, name: &str) -> Result<Option<String>, DatabaseError> {
        self.read("SELECT picture FROM product_pictures WHERE name = $1", &[&name]).await?.value()
    }

    /// Stores the picture of a product, or notes that `source` has none.
    pub async fn keep_product_picture(
        self,
        token: &Token,
        site: &TrackedSite,
        source: &str,
        picture: Option<&str>,
    ) -> Result<(), DatabaseError> {
        let now_ms = self.now_ms().await?;
        let mut write = self.write(token).await?;
        history::lock(&mut write).await?;
        let used: usize = write.session.run(SIZE_OF_OTHERS, &[&site.name]).await?.value()?.unwrap_or_default();
        let picture = picture.filter(|picture| used + picture.len() <= TOTAL_SIZE_MAX);
        if let Some(picture) = picture {
            write.session.run(SAVE, &[&site.name, &picture.len(), &picture]).await?;
        }

        let mut product = row::read_or_create(&mut write, site).await?;
        product.note_picture(source, picture.is_some(), now_ms);
        row::save(&mut write, site, &product).await?;
        write.commit().await
    }
}
