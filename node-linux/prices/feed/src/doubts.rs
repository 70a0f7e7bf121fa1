//! What can be doubtful about the row of an offer. The ranks place these among the doubts of any table.

use symphony_feed::remarks::{Doubt, Weight};

pub(crate) const CURRENCY: Doubt = Doubt {
    rank: 10,
    weight: Weight::Warning,
    sentence: "the currency is not stated, or only by a sign that several use: set `currency`",
};

pub(crate) const OTHER_CURRENCY: Doubt = Doubt {
    rank: 20,
    weight: Weight::Serious,
    sentence: "a cell names another currency than the price has: set `columns.currency` to its column, or to \"\"",
};

pub(crate) const SEPARATOR: Doubt = Doubt {
    rank: 30,
    weight: Weight::Serious,
    sentence: "the prices have both decimal separators, and each is read by its own: `decimal` allows only one",
};

pub(crate) const SALE_DATES: Doubt = Doubt {
    rank: 40,
    weight: Weight::Serious,
    sentence: "the dates of a sale price are unclear, so it is left out: write them as 2027-03-31, or set `columns.sale_price = \"\"`",
};

pub(crate) const CHECK_DIGIT: Doubt = Doubt {
    rank: 60,
    weight: Weight::Warning,
    sentence: "the EAN has a wrong length or check digit, and is kept as it is",
};

pub(crate) const DAMAGED_STOCK: Doubt = Doubt {
    rank: 90,
    weight: Weight::Serious,
    sentence: "the stock is a formula without a result, so the row is read without it: open and save the file in a spreadsheet",
};

pub(crate) const NO_PRICE: Doubt =
    Doubt { rank: 120, weight: Weight::Warning, sentence: "the price is empty, 0 or on request, so the item has none" };

pub(crate) const OTHER_PRICE: Doubt = Doubt {
    rank: 130,
    weight: Weight::Serious,
    sentence: "the price is empty, so the next best column counts: set `columns.price` to avoid that",
};

pub(crate) const BULK: Doubt = Doubt {
    rank: 140,
    weight: Weight::Serious,
    sentence: "the unit may be 100 or 1,000 pieces: set `columns.price_unit` to divide by it, or `price_per = 1`",
};

pub(crate) const LABEL: Doubt = Doubt {
    rank: 150,
    weight: Weight::Serious,
    sentence: "the price's number format may name a unit: set `price_per` to its pieces, or to 1",
};

pub(crate) const ROUNDED: Doubt =
    Doubt { rank: 160, weight: Weight::Note, sentence: "the price is rounded to the places of its cell or currency" };

pub(crate) const CHARGE: Doubt =
    Doubt { rank: 180, weight: Weight::Serious, sentence: "a note with an amount, such as a charge, is left out" };

pub(crate) const SCALE: Doubt = Doubt {
    rank: 190,
    weight: Weight::Serious,
    sentence: "a note says that prices are in cents or for several pieces: set `price_per` to divide them",
};
