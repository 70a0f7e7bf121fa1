//! Infers the style of an element from its tag, classes and `style` attribute: hidden, crossed out, raised.
//!
//! Style sheets are not read.

use scraper::ElementRef;

use crate::html::Attributes as _;

/// Most bytes of a `class` or `style` attribute that are read.
const ATTRIBUTE_MAX: usize = 1024;

/// How a part of a text is shown.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Style {
    pub(crate) role: Role,
    /// Raised or small, like cents and footnote marks.
    pub(crate) raised: bool,
    /// Only for screen readers.
    pub(crate) for_screen_readers: bool,
}

/// What an amount stands for. Earlier roles are more likely the price to pay.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Role {
    /// "Now", or a sale price.
    Current,
    #[default]
    Plain,
    /// The price to pay, unless there is a lower one.
    Regular,
    /// A unit price, an instalment, or a remark.
    Secondary,
    /// "Was", or a recommended price.
    Former,
    CrossedOut,
    /// Shipping or a deposit.
    Fee,
    /// A discount, or the limit for free shipping.
    Saving,
}

impl Style {
    /// Returns the style of a child of an element that has this style.
    pub(crate) fn for_child(self, child: ElementRef<'_>) -> Self {
        let classes = Classes::from_element(child);
        let role =
            if self.role == Role::CrossedOut { self.role } else { role_of(child, &classes).unwrap_or(self.role) };
        let raised = matches!(child.value().name(), "sup" | "sub" | "small")
            || has_style(child, "vertical-align", &["super", "top", "text-top"])
            || classes.iter().any(|class| has(class, CENTS));
        let for_screen_readers = classes.iter().any(is_for_screen_readers);
        Self { role, raised: self.raised || raised, for_screen_readers: self.for_screen_readers || for_screen_readers }
    }
}

/// Returns whether the element itself is crossed out: by its tag, by its inline style, or by a class such as
/// `old-price`.
pub fn is_crossed_out(element: ElementRef<'_>) -> bool {
    role_of(element, &Classes::from_element(element)) == Some(Role::CrossedOut)
}

/// Returns whether the element itself is hidden: by the `hidden` attribute, by its inline style, or by a class such as
/// `d-none`. Text for screen readers is not hidden, and neither is an element that only some screens hide.
pub fn is_hidden(element: ElementRef<'_>) -> bool {
    let classes = || attribute(element, "class").split_ascii_whitespace();
    let hides = |class: &str| {
        let name = ["is-", "is_", "u-", "js-", "ng-", "a-", "aok-", "tw-"].iter().find_map(|it| class.strip_prefix(it));
        matches!(name.unwrap_or(class), "hidden" | "hide" | "invisible" | "d-none" | "display-none" | "isHidden")
            || class.ends_with("--hidden")
    };
    // `d-none d-md-block` and `hidden md:inline` are shown on wide screens.
    let shows = |class: &str| {
        (class.contains(':') || class.starts_with("d-"))
            && ["block", "inline", "flex", "grid"].iter().any(|it| class.ends_with(it))
    };
    is_hidden_inline(element) || (classes().any(hides) && !classes().any(shows))
}

/// Returns whether the `hidden` or `style` attribute hides the element.
pub(crate) fn is_hidden_inline(element: ElementRef<'_>) -> bool {
    element.attribute("hidden").is_some_and(|value| value != "until-found")
        || has_style(element, "display", &["none"])
        || has_style(element, "visibility", &["hidden", "collapse"])
}

/// Returns whether the content of the element is code or a template.
pub(crate) fn is_code(element: ElementRef<'_>) -> bool {
    matches!(element.value().name(), "script" | "style" | "template" | "noscript")
}

/// Returns whether browsers never show the text in the element. Icon fonts draw a picture in place of its name.
pub(crate) fn has_no_text(element: ElementRef<'_>) -> bool {
    let is_icon = |class: &str| class.starts_with("material-icons") || class.starts_with("material-symbols");
    match element.value().name() {
        "title" | "desc" | "metadata" => element.value().name.ns == html5ever::ns!(svg),
        "iframe" | "noembed" | "noframes" => true,
        _ => is_code(element) || attribute(element, "class").split_ascii_whitespace().any(is_icon),
    }
}

/// Returns whether the element's tag, classes or id announce something else than the price to pay.
pub(crate) fn announces_other_amount(element: ElementRef<'_>) -> bool {
    let names = Classes::from_names(&format!("{} {}", attribute(element, "class"), attribute(element, "id")));
    role_of(element, &names).is_some_and(|role| role > Role::Plain)
        || names.iter().any(|name| has(name, &["discount", "coupon", "rabatt", "fee", "tax"]))
}

fn role_of(element: ElementRef<'_>, classes: &Classes) -> Option<Role> {
    let struck = matches!(element.value().name(), "del" | "s" | "strike")
        || has_style(element, "text-decoration", &["line-through"])
        || has_style(element, "text-decoration-line", &["line-through"])
        || element.value().attrs().any(|attribute| attribute == ("data-a-strike", "true"));
    let has_price = classes.iter().any(names_price);
    let roles: Vec<Role> = classes.iter().filter_map(|class| role_of_class(class, has_price)).collect();
    if struck || roles.contains(&Role::CrossedOut) {
        return Some(Role::CrossedOut);
    }
    let named = [Role::Regular, Role::Current, Role::Secondary].into_iter().find(|role| roles.contains(role));
    named.or((element.value().name() == "ins").then_some(Role::Current))
}

fn names_price(class: &str) -> bool {
    ["pric", "preis", "prix", "prezz", "precio", "preco", "amount", "money"].iter().any(|it| class.contains(it))
}

/// `has_price` says whether any class of the element names a price, as in `price old`.
fn role_of_class(class: &str, has_price: bool) -> Option<Role> {
    // `has-old-price` describes a container.
    if has(class, &["has", "with", "without", "no", "not", "show"]) {
        return None;
    }

    let is_price = names_price(class) || (has_price && !class.trim_start_matches("is-").contains('-'));
    let names = |words: &[&str]| is_price && has(class, words);
    if has(class, STRUCK)
        || class.contains("line-through")
        || class.contains("compare-at")
        || matches!(class, "old" | "was")
        || names(FORMER)
    {
        Some(Role::CrossedOut)
    } else if has(class, SECONDARY) || names(&["unit", "per"]) {
        Some(Role::Secondary)
    } else if names(&["regular", "reg", "original", "orig", "list", "retail", "normal", "standard", "compare"]) {
        Some(Role::Regular)
    } else if names(&["now", "sale", "special", "current", "final", "new", "discounted"]) {
        Some(Role::Current)
    } else {
        None
    }
}

fn is_for_screen_readers(class: &str) -> bool {
    let names =
        ["sr-only", "screen-reader", "screenreader", "visually-hidden", "visuallyhidden", "offscreen", "for-sr"];
    names.iter().any(|name| class.contains(name)) || has(class, &["a11y", "assistive"])
}

const CENTS: &[&str] = &[
    "cents",
    "cent",
    "centavos",
    "centimes",
    "decimal",
    "decimals",
    "dec",
    "fraction",
    "fractional",
    "frac",
    "mantissa",
    "minor",
    "pence",
    "penny",
    "sup",
    "super",
    "superscript",
];

const STRUCK: &[&str] = &[
    "strike",
    "striked",
    "strikethrough",
    "strikeout",
    "struck",
    "crossed",
    "crossedout",
    "linethrough",
    "slashed",
    "oldprice",
    "priceold",
    "wasprice",
    "streichpreis",
    "rrp",
    "msrp",
    "uvp",
];

/// Words that mean a former price if the element's classes name a price.
const FORMER: &[&str] = &["old", "was", "before", "previous", "prev", "former", "barre", "ancien", "anterior", "alter"];

const SECONDARY: &[&str] = &[
    "save",
    "saved",
    "saving",
    "savings",
    "shipping",
    "delivery",
    "installment",
    "installments",
    "instalment",
    "monthly",
    "grundpreis",
    "unitprice",
    "ppu",
    "rating",
    "review",
    "reviews",
    "count",
    "qty",
    "quantity",
    "stock",
    "percent",
];

/// The classes of an element in lower case, with hyphens between their words: `oldPrice` becomes `old-price`.
struct Classes(String);

impl Classes {
    fn from_element(element: ElementRef<'_>) -> Self {
        Self::from_names(attribute(element, "class"))
    }

    fn from_names(names: &str) -> Self {
        let mut classes = String::with_capacity(names.len());
        let mut previous = ' ';
        for c in names.chars() {
            if c.is_ascii_uppercase() && previous.is_ascii_lowercase() {
                classes.push('-');
            }
            classes.push(if c == '_' { '-' } else { c.to_ascii_lowercase() });
            previous = c;
        }
        Self(classes)
    }

    /// Leaves out conditional classes such as `hover:line-through`.
    fn iter(&self) -> impl Iterator<Item = &str> {
        self.0.split_ascii_whitespace().filter(|class| !class.contains(':'))
    }
}

fn has(class: &str, words: &[&str]) -> bool {
    class.split('-').any(|word| words.contains(&word))
}

fn has_style(element: ElementRef<'_>, property: &str, values: &[&str]) -> bool {
    let declarations = attribute(element, "style").split(';').filter_map(|it| it.split_once(':'));
    let mut matching = declarations.filter(|(name, _)| name.trim().eq_ignore_ascii_case(property));
    matching.next_back().is_some_and(|(_, value)| {
        let mut words = value.split(|c: char| c.is_whitespace() || c == '!');
        words.any(|word| values.iter().any(|value| word.eq_ignore_ascii_case(value)))
    })
}

fn attribute<'a>(element: ElementRef<'a>, name: &str) -> &'a str {
    let value = element.attribute(name).unwrap_or_default();
    value.get(..value.floor_char_boundary(ATTRIBUTE_MAX)).unwrap_or_default()
}
