//! Decides which offer of a product is the cheapest, and which two are compared.

use symphony_model::{stock::Stock, text::fnv};

use super::columns::Columns;
use crate::sources::SourceRole;

/// What a comparison needs of an offer.
///
/// The order of the fields is that of the sort: within a currency, current quotes come first, among them those that can
/// be bought, and then the cheapest.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Quote {
    /// A hash of the currency.
    currency: u32,
    /// Whether its price is only the last known one.
    is_stale: bool,
    /// Whether it has no price, or is not in stock. An offer that tells no stock can be bought.
    is_unavailable: bool,
    /// 0 without a price.
    pub(super) micros: i64,
}

/// The quote of one source. Bids sort by their quotes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Bid {
    pub(super) quote: Quote,
    /// The index of the source among the chosen ones.
    pub(super) source: usize,
    /// The index of the offer among those of its product.
    pub(super) offer: usize,
}

impl Quote {
    pub(super) fn new(price: Option<(&str, i64)>, stock: Option<Stock>) -> Self {
        // Lists write 0 for "on request".
        let (currency, micros) = price.filter(|(_, micros)| *micros > 0).unwrap_or_default();
        let is_unavailable = micros == 0 || stock.is_some_and(|stock| stock != Stock::InStock);
        Self {
            currency: u32::try_from(fnv(currency.as_bytes()) & 0xffff_ffff).unwrap_or_default(),
            is_stale: false,
            is_unavailable,
            micros,
        }
    }

    pub(super) fn stale_if(self, is_stale: bool) -> Self {
        Self { is_stale, ..self }
    }

    /// Returns whether it is current, and can be bought.
    fn is_available(self) -> bool {
        !self.is_stale && !self.is_unavailable
    }
}

/// Keeps the best bid of each source in each currency, and sorts those of a currency with the best first.
pub(super) fn keep_best(bids: &mut Vec<Bid>) {
    bids.sort_unstable_by_key(|bid| (bid.source, *bid));
    bids.dedup_by_key(|bid| (bid.source, bid.quote.currency));
    bids.sort_unstable();
}

/// Returns whether a quote is the lowest available one among the best bids, and another has its currency.
pub(super) fn is_cheapest(best: &[Bid], quote: Quote) -> bool {
    let mut rivals = best.iter().filter(|bid| bid.quote.currency == quote.currency);
    quote.is_available() && rivals.next().is_some_and(|first| first.quote == quote) && rivals.next().is_some()
}

/// Returns the user's own best bid, and the cheapest available one of the competitors in its currency. If no column is
/// the user's, returns the dearest and the cheapest of all available ones.
pub(super) fn compared(best: &[Bid], columns: &Columns) -> Option<(Bid, Bid)> {
    let is_mine = |bid: &&Bid| columns.role(bid.source) == Some(SourceRole::Mine);
    let is_rival = |bid: &&Bid| !columns.has_mine() || columns.role(bid.source) == Some(SourceRole::Competitor);
    let pair = |bids: &[Bid]| {
        let mut available = bids.iter().filter(|bid| bid.quote.is_available()).filter(is_rival);
        let cheapest = *available.next()?;
        let own = if columns.has_mine() { bids.iter().find(is_mine) } else { available.next_back() };
        Some((bids.len(), (*own?, cheapest)))
    };
    // Prices are compared within one currency. Of those that have a pair, the currency with the most bids is taken.
    let pairs = best.chunk_by(|one, other| one.quote.currency == other.quote.currency).filter_map(pair);
    pairs.max_by_key(|(bids, _)| *bids).map(|(_, pair)| pair)
}
