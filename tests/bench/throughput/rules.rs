//! The alert rules against which the leader checks every item of the benchmark.

/// Number of rules.
pub(super) const RULES: usize = 1000;

/// Number of the first item that a rule reports. A smaller number would be a part of too many titles.
pub(super) const FIRST_REPORTED: usize = 1000;

/// Returns the rules, in TOML. They choose items in every way. Each fifth reports a few of the benchmark's items.
pub(super) fn toml() -> String {
    let rule = |number: usize| {
        let choice = match number % 5 {
            0 => format!("text = \"product {}\"\nprice_below = \"20 EUR\"", FIRST_REPORTED + number),
            1 => format!("text = \"oak table {number}\"\nprice_below = \"{number} EUR\""),
            2 => format!("field = \"category\"\nvalue = \"Chairs {number}\"\nnew = true\ngone = true"),
            3 => format!("site = \"shop\"\ntext = \"product {number}\"\nprice_fell = 10\nback_in_stock = true"),
            _ => format!("site = \"shop {number}\"\nnew = true\nchanged = [\"rating\"]"),
        };
        format!("[[alerts]]\nname = \"rule {number}\"\n{choice}\nto = [\"user{number}@example.org\"]\n")
    };
    (0..RULES).map(rule).collect()
}
