//! The wording of notices about the health of tracked products.

use symphony_model::{
    alert::Notice,
    watchlist::{HealthNotice, ProductView},
};

use crate::{
    draft::{Draft, Entry, Note},
    notices::{LISTED_MAX, Notices},
    text::{encoded, many, shorten},
};

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 80;

/// Returns the path of a tracked product's page.
pub fn product_page(name: &str) -> String {
    format!("/app/products/{}", encoded(name))
}

impl Notices {
    /// Returns a notice about a product. `others` are the other products of its shop that have a problem.
    pub fn product_health(&self, notice: HealthNotice, product: &ProductView, others: &[ProductView]) -> Notice {
        let title = shorten(&product.title, TITLE_LEN_MAX);
        let shop = &product.shop;
        let cause = |product: &ProductView| product.problem.as_ref().map(|problem| problem.cause);
        let draft = match notice {
            HealthNotice::Unreadable(_) => {
                let mut all = vec![product];
                all.extend(others.iter().filter(|other| cause(other) == cause(product)));
                let what = if all.len() == 1 { title } else { many(all.len() as u64, "product") };
                self.problems(format!("{what} at {shop} cannot be read"), &all)
            }
            HealthNotice::Currency => {
                self.problems(format!("{title} has another currency than your target"), &[product])
            }
            HealthNotice::Recovered(_) => Draft {
                subject: format!("{shop} can be read again"),
                paragraphs: vec![format!(
                    "Symphony has read {title} again. No product of the earlier notice fails any more."
                )],
                notes: vec![Note { text: String::new(), label: "Watchlist", url: self.link("/app/") }],
                reason: "Symphony sends this when a problem that it has reported has ended.".to_owned(),
                ..Draft::default()
            },
        };
        draft.notice()
    }

    /// Returns the notice about products whose checks are overdue.
    pub fn overdue_products(&self, products: &[&ProductView]) -> Notice {
        self.problems(format!("The checks of {} are overdue", many(products.len() as u64, "product")), products)
            .notice()
    }

    /// Returns a draft about products that have the same kind of problem.
    fn problems(&self, subject: String, products: &[&ProductView]) -> Draft {
        let entry = |product: &&ProductView| Entry {
            title: shorten(&product.title, TITLE_LEN_MAX),
            description: product.problem.as_ref().map(|problem| problem.text.clone()).unwrap_or_default(),
            site: product.shop.clone(),
            url: product.url.clone(),
            page: product.item_id.as_ref().and_then(|id| self.item_page(id)),
            ..Entry::default()
        };
        let remedy = products.iter().find_map(|product| Some(product.problem.as_ref()?.remedy.clone()));
        Draft {
            subject,
            paragraphs: vec!["While this lasts, you may miss a lower price.".to_owned()],
            entries: products.iter().take(LISTED_MAX).map(entry).collect(),
            notes: vec![Note { text: remedy.unwrap_or_default(), label: "Problems", url: self.link("/app/problems") }],
            reason: "Symphony sends this once for a problem of the products that you track.".to_owned(),
        }
    }
}
