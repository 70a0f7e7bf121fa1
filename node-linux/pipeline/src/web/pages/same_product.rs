//! The offers of all shops and suppliers for the product of an item.

use maud::{Markup, html};
use symphony_model::{gtin, item::Item};
use symphony_store::{DatabaseError, Store};

use super::{items, offer, time};

/// Returns a section with the items that have the same GTIN, the cheapest of each currency first; nothing if there is no
/// other.
pub(super) async fn section(database: &Store, own: &Item, now_ms: i64) -> Result<Markup, DatabaseError> {
    let Some(gtin) = gtin::of(own) else { return Ok(html! {}) };
    let mut rows = database.items_with_gtin(&gtin).await?;
    let own_currency = own.price().map(|(_, price)| price.currency);
    rows.sort_by_cached_key(|row| {
        let (micros, currency) = row.stored.item.price().map(|(_, price)| (price.micros(), price.currency)).unzip();
        (currency.is_none(), currency != own_currency, currency, micros, row.stored.item.site.clone())
    });
    Ok(html! {
        @if rows.iter().any(|row| row.stored.item.id != own.id) {
            section aria-labelledby="offers" {
                h2 #offers { "Offers for this product" }
                table.items {
                    thead {
                        tr { th scope="col" { "Site" } th.number scope="col" { "Price" } th.moment scope="col" { "Changed" } }
                    }
                    tbody {
                        @for row in &rows {
                            @let item = &row.stored.item;
                            tr {
                                td.title {
                                    @if item.id == own.id { b { (item.site) } } @else { a href=(items::item_url(&item.id)) { (item.site) } }
                                    ul.facts {
                                        li { @if item.id == own.id { "this item" } @else { (items::title(&item.title, &item.url)) } }
                                        @if row.stock.is_some() { li { (offer::availability(row)) } }
                                    }
                                }
                                td.number { (items::marked_price(item)) }
                                td.moment { (time::ago(row.stored.stored_at_ms, now_ms)) }
                            }
                        }
                    }
                }
            }
        }
    })
}
