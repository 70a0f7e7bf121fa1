//! Reads the article number and the EAN of an offer. Offers are matched by them, so a damaged one is left out.

use symphony_extract::known_fields;
use symphony_feed::{
    cell::Row,
    columns::layout::Layout,
    remarks::Doubt,
    rows::article::{Article, Field},
    values::identifier::{gtin, intact},
};
use symphony_model::feed::ColumnRole;

use crate::doubts;

/// Adds the fields `sku` and `gtin`. A row with a damaged key has no id, and does not get here.
pub(super) fn read<'r>(layout: &Layout, row: &'r Row, article: &mut Article<'r>) {
    match layout.cell(row, ColumnRole::Sku).map(intact) {
        Some(Ok(sku)) => article.fields.insert("sku", Field::Text(sku.into())),
        Some(Err(_)) => article.doubts.push(Doubt::DAMAGED_SKU),
        None => {}
    }
    match layout.cell(row, ColumnRole::Gtin).map(gtin) {
        Some(Ok(Some(number))) => {
            article.doubt_if(known_fields::gtin(&number).is_none(), doubts::CHECK_DIGIT);
            article.fields.insert("gtin", Field::Text(number.into()));
        }
        Some(Err(_)) => article.doubts.push(Doubt::DAMAGED_GTIN),
        Some(Ok(None)) | None => {}
    }
}
