//! The page of a product: what it offers, and its HTML.

use std::fmt;

use serde_json::{Value, json};

/// The names of the variants, by their places.
pub(crate) const SIZES: [&str; 3] = ["Small", "Medium", "Large"];

/// A second amount on a plain page, which the user may pick by mistake. No product is that cheap.
pub(crate) const DEPOSIT_CENTS: u32 = 175;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Currency {
    Euro,
    Pound,
}

impl Currency {
    pub(crate) const ALL: [Self; 2] = [Self::Euro, Self::Pound];

    pub(crate) fn code(self) -> &'static str {
        match self {
            Self::Euro => "EUR",
            Self::Pound => "GBP",
        }
    }

    pub(crate) fn symbol(self) -> char {
        match self {
            Self::Euro => '€',
            Self::Pound => '£',
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Price {
    pub(crate) cents: u32,
    pub(crate) currency: Currency,
}

impl Price {
    /// Reads an amount such as `89` or `1,089.50`.
    pub(crate) fn parse(amount: &str, currency: Currency) -> Option<Self> {
        let amount: f64 = amount.replace(',', "").parse().ok()?;
        Some(Self { cents: (amount * 100.0).round() as u32, currency })
    }

    /// Returns the first price in a text such as "back in stock, €89".
    pub(crate) fn find(text: &str) -> Option<Self> {
        let text = &text[text.find(Currency::ALL.map(Currency::symbol))?..];
        let currency = Currency::ALL.into_iter().find(|currency| text.starts_with(currency.symbol()))?;
        let amount: String = text.chars().skip(1).take_while(|char| matches!(char, '0'..='9' | '.' | ',')).collect();
        Self::parse(&amount, currency)
    }

    pub(crate) fn amount(self) -> String {
        format!("{}.{:02}", self.cents / 100, self.cents % 100)
    }
}

impl fmt::Debug for Price {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.currency.symbol(), self.amount())
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Style {
    /// JSON-LD with one offer and an SKU.
    Declared,
    /// JSON-LD with an offer for each size.
    Variants,
    /// No data, so the user picks the price. Sold out, it shows only the prices of recommendations.
    Plain,
}

/// A response in place of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Fault {
    Status(u16),
    RedirectToCategory,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Variant {
    pub(crate) cents: u32,
    /// The price outside a sale. A sale shows it crossed out.
    pub(crate) regular_cents: u32,
    pub(crate) is_in_stock: bool,
    pub(crate) is_listed: bool,
}

/// All that a shop serves at the URL of one product.
#[derive(Clone, Debug)]
pub(crate) struct Page {
    pub(crate) url: String,
    /// The titles of the product and of its successor.
    pub(crate) titles: [String; 2],
    /// Whether the URL redirects to the successor.
    pub(crate) is_replaced: bool,
    pub(crate) style: Style,
    pub(crate) has_new_layout: bool,
    pub(crate) is_reworded: bool,
    pub(crate) currency: Currency,
    pub(crate) variants: Vec<Variant>,
    pub(crate) fault: Option<Fault>,
}

impl Page {
    pub(crate) fn title(&self) -> &str {
        &self.titles[usize::from(self.is_replaced)]
    }

    /// Returns an amount as the page shows it. A successor costs half as much, so that it meets targets.
    pub(crate) fn price(&self, cents: u32) -> Price {
        Price { cents: if self.is_replaced { cents / 2 } else { cents }, currency: self.currency }
    }

    /// Returns the URL after a redirect.
    pub(crate) fn final_url(&self) -> String {
        if self.is_replaced { self.url.replace("/p/", "/successor/") } else { self.url.clone() }
    }

    pub(crate) fn html(&self) -> String {
        let title = format!("{}{}", self.title(), if self.is_reworded { " - bestseller" } else { "" });
        let shown = self.variants.iter().find(|variant| variant.is_listed).unwrap();
        let data = match self.style {
            Style::Plain => String::new(),
            Style::Declared | Style::Variants => {
                format!("<script type=\"application/ld+json\">{}</script>", self.data(&title))
            }
        };
        let recommendations = match shown.is_in_stock {
            true => String::new(),
            false => format!("<section class=related><h2>You may also like</h2>{}</section>", cards(2, self.currency)),
        };
        document(&title, &format!("{data}{}{recommendations}", self.buy_box(shown)))
    }

    fn buy_box(&self, variant: &Variant) -> String {
        let class = if self.has_new_layout { "product-price" } else { "price" };
        let price = self.price(variant.cents);
        let regular = self.price(variant.regular_cents);
        let prices = match price.cents < regular.cents {
            true => format!("<s><span class={class}>{regular:?}</span></s> <span class=sale>{price:?}</span>"),
            false => format!("<span class={class}>{price:?}</span>"),
        };

        let deposit = self.price(DEPOSIT_CENTS);
        let content = match (self.style, variant.is_in_stock) {
            (Style::Plain, true) => {
                format!("<p>{prices}</p><button>Add to cart</button><p>Deposit: <i class=deposit>{deposit:?}</i></p>")
            }
            (Style::Plain, false) => "<p>Sold out</p>".to_owned(),
            (_, true) => format!("<p>{prices}</p><button>Add to cart</button>"),
            (_, false) => format!("<p>{prices}</p><p>Sold out</p>"),
        };
        match self.has_new_layout {
            true => format!("<p>Made to last.</p><form class=purchase><div>{content}</div></form>"),
            false => format!("<div class=buy>{content}</div>"),
        }
    }

    fn data(&self, title: &str) -> Value {
        let sku = self.title().to_uppercase().replace(' ', "-");
        let listed = self.variants.iter().enumerate().filter(|(_, variant)| variant.is_listed);
        let offers = listed.map(|(place, variant)| {
            let stock = if variant.is_in_stock { "InStock" } else { "OutOfStock" };
            let mut offer = json!({
                "@type": "Offer",
                "price": self.price(variant.cents).amount(),
                "priceCurrency": self.currency.code(),
                "availability": format!("https://schema.org/{stock}"),
            });
            if self.style == Style::Variants {
                offer["name"] = json!(SIZES[place]);
                offer["sku"] = json!(format!("{sku}-{place}"));
                offer["url"] = json!(format!("{}?variant=10{place}", self.final_url()));
            }
            offer
        });

        let offers: Vec<_> = offers.collect();
        let mut product =
            json!({"@context": "https://schema.org", "@type": "Product", "name": title, "offers": offers});
        if self.style == Style::Declared {
            product["sku"] = json!(sku);
        }
        product
    }
}

/// Returns the page of a category.
pub(crate) fn category() -> String {
    document("All accessories", &format!("<div class=grid>{}</div>", cards(6, Currency::Euro)))
}

/// Returns links to other products, whose prices have the class of the product's own.
fn cards(count: usize, currency: Currency) -> String {
    let card = |(name, euros): (&str, u32)| {
        let price = Price { cents: euros * 100 + 33, currency };
        format!("<div class=card><a href=\"/other/{name}\">{name}</a> <span class=price>{price:?}</span></div>")
    };
    ["Brush", "Strap", "Hook", "Cable", "Cloth", "Pouch"].into_iter().zip(3..).take(count).map(card).collect()
}

fn document(title: &str, body: &str) -> String {
    format!("<!doctype html><html lang=en><title>{title}</title><main><h1>{title}</h1>{body}</main>")
}
