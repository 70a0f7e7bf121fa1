//! Whether an amount is net or gross.

use super::PRICE;
use crate::vocabulary::is_in;

/// Words for "net".
pub const NET: &str = "net nett netto neto nette ht puht htva liquido imponibile нетто";

/// Words for "gross".
pub const GROSS: &str = "gross brutto bruto brut ttc lordo брутто";

/// Names of the tax.
pub const TAX: &str = "vat tax taxes gst mwst ust steuer tva taxe iva btw ндс пдв";

/// Qualifiers that mean "with".
pub const WITH: &str = "incl inc including included inclusive with after inkl inklusive mit nach avec apres con incluido met \
                    na inclusief inclusa incluso com c z po с со з зі";

/// Qualifiers that mean "without".
pub const WITHOUT: &str = "excl ex exc excluding excluded exclusive without before plus exkl zzgl ohne vor hors sans avant \
                       sin mas exclusief zonder esclusa senza sem s bez без";

/// Whether a price includes tax.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Tax {
    /// It does not.
    Net,
    /// The words do not say.
    Unstated,
    /// It does.
    Gross,
}

impl Tax {
    /// Reads the words of a heading. Returns none for the heading of the tax itself, such as "VAT".
    pub(super) fn from_words(words: &[String]) -> Option<Self> {
        let has = |list| words.iter().any(|word| is_in(list, word));
        // "Net" or "gross" decides, unless the heading has both or neither. Then a word for the tax decides: "excl.
        // VAT" is net, and "incl. VAT" is gross. "Price VAT" has no qualifier, and counts as gross too.
        Some(match (has(NET), has(GROSS), has(TAX)) {
            (true, false, _) => Self::Net,
            (false, true, _) => Self::Gross,
            (.., true) if has(WITHOUT) => Self::Net,
            (.., true) if has(WITH) || has(PRICE) => Self::Gross,
            (.., true) => return None,
            _ => Self::Unstated,
        })
    }
}
