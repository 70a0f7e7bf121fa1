//! The problems of a tracked product in words. Each remedy can be carried out in a browser.

use schemars::JsonSchema;
use serde::Serialize;
use symphony_model::{
    item::Money,
    run::check::{Failure, ProblemCause},
};

/// Why no alert can come for a product, and what helps.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, JsonSchema)]
pub struct ProductProblem {
    /// The kind of the problem.
    pub cause: ProblemCause,
    /// What has happened, as a sentence.
    pub text: String,
    /// What the user can do, in sentences.
    pub remedy: String,
    /// See [`Failure::detail`].
    #[serde(skip)]
    pub detail: String,
}

impl ProductProblem {
    /// Returns a problem if a price cannot be compared with the target.
    pub(super) fn with_currency(price: Option<&Money>, target: Option<&Money>) -> Option<Self> {
        let (price, target) = price.zip(target).filter(|(price, target)| price.currency != target.currency)?;
        Some(Self::from(&Failure::new(ProblemCause::Currency, &format!("{price} against {target}"))))
    }
}

impl From<&Failure> for ProductProblem {
    fn from(Failure { cause, detail }: &Failure) -> Self {
        let (text, remedy) = match cause {
            ProblemCause::Blocked => (
                "The shop refuses Symphony’s requests",
                "This often passes. If it lasts, check less often, or track the product at another shop.",
            ),
            ProblemCause::Failed => (
                "The page failed to load",
                "Symphony tries again by itself. If it lasts, see whether the page opens in your browser.",
            ),
            ProblemCause::Missing => (
                "The shop answers that the page is not found",
                "If the product has moved, give it its new address on its page. Otherwise remove it, or wait for its return.",
            ),
            ProblemCause::NoItem => (
                "The address shows a list, or no product that Symphony can read",
                "Open it in the shop. If the product is still there, pick its price. If it has moved, give it its new address.",
            ),
            ProblemCause::NoPrice => {
                ("The page shows no price that Symphony can read", "Pick the price from the page.")
            }
            ProblemCause::PickLost => ("The amount that you picked is no longer the price", "Pick the price again."),
            ProblemCause::OtherItem => (
                "The address shows another product",
                "That price is not stored. If only the title is new, press “This is the same product” on the product’s page. \
                 If it is the successor, track that instead.",
            ),
            ProblemCause::VariantGone => {
                ("The shop no longer lists the chosen variant", "Choose another variant, or wait for its return.")
            }
            ProblemCause::Currency => (
                "The price has another currency than your target",
                "The target cannot be met. Set one in the shop’s currency.",
            ),
            ProblemCause::Overdue => (
                "Its check is overdue",
                "Press “Check now”. If nothing happens, the page Pipeline shows which part has stopped.",
            ),
        };
        let detail = detail.trim_end_matches('.');
        let text = if detail.is_empty() { format!("{text}.") } else { format!("{text}: {detail}.") };
        Self { cause: *cause, text, remedy: remedy.to_owned(), detail: detail.to_owned() }
    }
}
