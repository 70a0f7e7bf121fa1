//! Splits off what may stand around the number of a reading: a bound as in `<0,010`, or a symbol as in `4%`.

/// The signs of bounds. The longer ones come first.
const SIGNS: [(&str, Bound); 6] = [
    ("<=", Bound::AtMost),
    (">=", Bound::AtLeast),
    ("≤", Bound::AtMost),
    ("≥", Bound::AtLeast),
    ("<", Bound::Below),
    (">", Bound::Above),
];

/// The symbols that leave the number beside them as it is.
const SYMBOLS: [char; 5] = ['%', '$', '€', '£', '¥'];

/// Where the true value lies, seen from the number that is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Bound {
    /// `<5`
    Below,
    /// `≤5`
    AtMost,
    /// `≥5` or `5+`
    AtLeast,
    /// `>5`
    Above,
}

/// The parts of a text that may be a reading.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Notation<'a> {
    /// The bound; none for an exact value.
    pub bound: Option<Bound>,
    /// The text without its bound and its symbol.
    pub number: &'a str,
}

impl<'a> Notation<'a> {
    /// Splits any text. The rest need not be a number.
    pub fn split(text: &'a str) -> Self {
        let text = text.trim();
        let after_sign = SIGNS.iter().find_map(|(sign, bound)| Some((Some(*bound), text.strip_prefix(sign)?)));
        let before_plus = || Some((Some(Bound::AtLeast), text.strip_suffix('+')?));
        let (bound, rest) = after_sign.or_else(before_plus).unwrap_or((None, text));

        Self { bound, number: rest.trim().trim_matches(SYMBOLS).trim() }
    }
}
