//! The wording of notices about the health of tracked products.

use std::collections::HashSet;

use symphony_model::{alert::Notice, run::check::ProblemCause};
use symphony_notify::{Draft, Entry, LISTED_MAX, Note, Notices, encoded, many, short_line};
use symphony_prices_model::watchlist::{HealthNotice, ProductView};

/// Longest title, in characters.
const TITLE_LEN_MAX: usize = 80;

const REFUSAL: &str =
    "Refusals often come and go. Symphony keeps trying, and tells you when they have stayed away for a while.";

const RECURRING: &str =
    "This problem comes and goes. You will be notified of its end when it has stayed away for 30 days.";

/// Returns the path of a tracked product's page.
pub(crate) fn product_page(name: &str) -> String {
    format!("/app/products/{}", encoded(name))
}

/// Words the notices about tracked products.
pub(crate) struct ProductNotices(pub(crate) Notices);

impl ProductNotices {
    /// Returns a notice about a product. It also names those `others` that have the same problem.
    pub(crate) fn product_health(&self, notice: HealthNotice, product: &ProductView, others: &[ProductView]) -> Notice {
        let title = short_line(&product.title, TITLE_LEN_MAX);
        let shop = &product.shop;
        let cause = |product: &ProductView| product.problem.as_ref().map(|problem| problem.cause);
        let mut affected = vec![product];
        affected.extend(others.iter().filter(|other| cause(other) == cause(product)));

        let draft = match notice {
            HealthNotice::Unreadable { is_recurring } => {
                let what = if affected.len() == 1 { title } else { many(affected.len() as u64, "product") };
                let mut draft = self.problems(format!("{what} at {shop} cannot be read"), &affected);
                if is_recurring {
                    draft.paragraphs.push(RECURRING.to_owned());
                } else if cause(product) == Some(ProblemCause::Blocked) {
                    draft.paragraphs.push(REFUSAL.to_owned());
                }
                draft
            }
            HealthNotice::Disconnected { is_recurring } => {
                let mut draft = self.disconnection(&affected);
                draft.paragraphs.extend(is_recurring.then(|| RECURRING.to_owned()));
                draft
            }
            HealthNotice::Currency => {
                self.problems(format!("{title} has another currency than your target"), &[product])
            }
            HealthNotice::Recovered => self.recovery(
                format!("{shop} can be read again"),
                format!("The problem has passed. The latest check has read {title}."),
            ),
            HealthNotice::Reconnected => self.recovery(
                "Your shops can be read again".to_owned(),
                "The connection is back. A shop that still fails gets a notice of its own.".to_owned(),
            ),
            HealthNotice::PossibleSale => self.possible_sales(product, others),
        };
        draft.into_notice()
    }

    /// Returns the notice about products whose checks are overdue.
    pub(crate) fn overdue_products(&self, products: &[&ProductView]) -> Notice {
        self.problems(format!("The checks of {} are overdue", many(products.len() as u64, "product")), products)
            .into_notice()
    }

    /// Returns a draft about the products that have failed at nearly all shops.
    fn disconnection(&self, products: &[&ProductView]) -> Draft {
        let shops: HashSet<_> = products.iter().map(|product| &product.shop).collect();
        // A later recipient gets the notice with the check of a single product.
        let what = if shops.len() > 1 { many(shops.len() as u64, "shop") } else { "Your shops".to_owned() };
        let mut draft = self.problems(format!("{what} cannot be read: is the connection down?"), products);

        let cause = "The shops have stopped answering together, so the cause is probably not theirs.";
        draft.paragraphs.insert(0, cause.to_owned());
        let remedy = "Check the network, the DNS and the proxy of the machine on which Symphony runs.";
        draft.notes = vec![Note { text: remedy.to_owned(), label: "Problems", url: self.0.link("/app/problems") }];
        draft
    }

    /// Returns a draft about the end of a problem.
    fn recovery(&self, subject: String, text: String) -> Draft {
        Draft {
            subject,
            paragraphs: vec![text],
            notes: vec![Note { text: String::new(), label: "Watchlist", url: self.0.link("/app/") }],
            reason: "Symphony sends this when a problem that it has reported has ended.".to_owned(),
            ..Draft::default()
        }
    }

    /// Returns the question whether lower prices under new titles are those of these products of one shop.
    fn possible_sales(&self, product: &ProductView, others: &[ProductView]) -> Draft {
        let found = |product: &ProductView| product.problem.as_ref().map(|it| it.detail.clone()).unwrap_or_default();
        let entry = |product: &ProductView| Entry {
            title: short_line(&product.title, TITLE_LEN_MAX),
            description: match &product.price {
                Some(price) => format!("last at {price}; in doubt, its page now shows {}", found(product)),
                None => format!("in doubt, its page now shows {}", found(product)),
            },
            site: product.shop.clone(),
            url: product.url.clone(),
            page: self.0.link(&product_page(&product.name)),
            ..Entry::default()
        };
        let more = if others.is_empty() { String::new() } else { format!(", and {} more", others.len()) };
        Draft {
            subject: format!("A sale, or another product? {}{more}", found(product)),
            paragraphs: vec![
                "The title has changed, and the price is lower. Symphony cannot tell whether it is still your product, so it \
                 has not stored that price."
                    .to_owned(),
            ],
            entries: [product].into_iter().chain(others).take(LISTED_MAX).map(entry).collect(),
            notes: vec![Note {
                text: "If it is your product, press “This is the same product”. Its history and its target stay.".to_owned(),
                label: "Watchlist",
                url: self.0.link("/app/watchlist?show=problems"),
            }],
            reason: "Symphony sends this once, and again if that price falls further.".to_owned(),
        }
    }

    /// Returns a draft about products that have the same kind of problem.
    fn problems(&self, subject: String, products: &[&ProductView]) -> Draft {
        let entry = |product: &&ProductView| Entry {
            title: short_line(&product.title, TITLE_LEN_MAX),
            description: product.problem.as_ref().map(|problem| problem.text.clone()).unwrap_or_default(),
            site: product.shop.clone(),
            url: product.url.clone(),
            page: product.item_id.as_ref().and_then(|id| self.0.item_page(id)),
            ..Entry::default()
        };
        let remedy = products.iter().find_map(|product| Some(product.problem.as_ref()?.remedy.clone()));
        Draft {
            subject,
            paragraphs: vec!["While this lasts, you may miss a lower price.".to_owned()],
            entries: products.iter().take(LISTED_MAX).map(entry).collect(),
            notes: vec![Note {
                text: remedy.unwrap_or_default(),
                label: "Problems",
                url: self.0.link("/app/problems"),
            }],
            reason: "Symphony sends this once for a problem of the products that you track.".to_owned(),
        }
    }
}
