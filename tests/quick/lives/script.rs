//! Draws the products of one shop, and what happens to them, from a seed.

use std::{env, fmt, ops::Range};

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};
use serde_json::{Value, json};

/// The names of the products, which are also those of their sites and rules.
pub(super) const NAMES: [&str; 3] = ["kettle", "rug", "lamp"];

pub(super) const SIZES: [&str; 2] = ["small", "large"];

/// The name of the site that reads the whole shop.
pub(super) const WHOLE_SHOP: &str = "shop";

/// The name of the rule for all items.
pub(super) const GENERAL_RULE: &str = "general";

/// The least fall of all rules that have one.
pub(super) const FALL_PERCENT: u32 = 10;

pub(super) struct Script {
    seed: u64,
    pub(super) first_pages: Vec<Page>,
    pub(super) steps: Vec<Step>,
}

/// A `usize` is the place of a product in [`NAMES`].
#[derive(Clone, Debug)]
pub(super) enum Step {
    Add(usize, Wishes),
    AddGeneralRule,
    AddWholeShop,
    /// The page changes, and stays until the schedule has had it checked.
    Show(usize, Page),
    /// A check stores the prices of the page `during`, and suffers a fault before its result.
    Interrupt {
        product: usize,
        fault: Fault,
        during: Page,
        after: Page,
    },
}

#[derive(Clone, Copy, Debug)]
pub(super) enum Fault {
    ScraperDies,
    LeaderAndScraperDie,
    QueueIsAway,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Wishes {
    /// The place of the chosen variant.
    pub(super) size: Option<usize>,
    pub(super) target: u32,
    pub(super) has_percentage: bool,
    pub(super) rises: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Page {
    pub(super) variants: Vec<Variant>,
    /// A part of the SKUs.
    pub(super) series: u32,
}

#[derive(Clone, Copy, Debug)]
pub(super) struct Variant {
    pub(super) euros: u32,
    /// None if the page does not tell it.
    pub(super) in_stock: Option<bool>,
}

impl Script {
    pub(super) fn new(seed: u64, len: usize) -> Self {
        let rng = &mut StdRng::seed_from_u64(seed);
        let first_pages = Vec::from(NAMES.map(|_| Page::draw(rng)));
        let mut pages = first_pages.clone();
        let mut added: Vec<Wishes> = Vec::new();
        let mut steps = Vec::new();
        while steps.len() < len {
            if added.is_empty() || (added.len() < NAMES.len() && rng.random_bool(0.2)) {
                let wishes = Wishes::draw(rng, &pages[added.len()]);
                steps.push(Step::Add(added.len(), wishes));
                added.push(wishes);
                continue;
            }

            let product = rng.random_range(0..added.len());
            let page = &mut pages[product];
            if rng.random_bool(0.2) {
                let fault = *[Fault::ScraperDies, Fault::LeaderAndScraperDie, Fault::QueueIsAway].choose(rng).unwrap();
                page.reprice_all(rng);
                let during = page.clone();
                page.edit(rng, added[product]);
                steps.push(Step::Interrupt { product, fault, during, after: page.clone() });
            } else {
                page.edit(rng, added[product]);
                steps.push(Step::Show(product, page.clone()));
            }
        }
        for overlap in [Step::AddGeneralRule, Step::AddWholeShop] {
            steps.insert(rng.random_range(0..len / 2), overlap);
        }
        Self { seed, first_pages, steps }
    }
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "seed {}, from {:?}", self.seed, self.first_pages)?;
        self.steps.iter().try_for_each(|step| writeln!(f, "  {step:?}"))
    }
}

impl Wishes {
    /// Returns the settings of the product's site.
    pub(super) fn site(self, shop_url: &str, product: usize) -> Value {
        let name = NAMES[product];
        let query = self.size.map(|size| format!("?size={}", SIZES[size])).unwrap_or_default();
        json!({"name": name, "start": [format!("{shop_url}/product/{name}{query}")], "products_only": true})
    }

    fn draw(rng: &mut StdRng, page: &Page) -> Self {
        let size = (page.variants.len() > 1 && rng.random()).then(|| rng.random_range(0..SIZES.len()));
        Self { size, target: rng.random_range(80..120), has_percentage: rng.random(), rises: rng.random() }
    }
}

impl Page {
    pub(super) fn sku(&self, product: usize, size: usize) -> String {
        format!("{}-{}-{}", NAMES[product], SIZES[size], self.series)
    }

    fn draw(rng: &mut StdRng) -> Self {
        let variants = vec![Variant { euros: 0, in_stock: Some(true) }; rng.random_range(1..=SIZES.len())];
        let mut page = Self { variants, series: 0 };
        page.reprice_all(rng);
        page
    }

    fn edit(&mut self, rng: &mut StdRng, wishes: Wishes) {
        let size = rng.random_range(0..self.variants.len());
        let has_sizes = self.variants.len() > 1;
        let is_stock_known = self.variants.iter().all(|variant| variant.in_stock.is_some());
        let in_stock = &mut self.variants[size].in_stock;
        match rng.random_range(0..10) {
            0..=2 => *in_stock = Some(*in_stock != Some(true)),
            // Which of several variants with an unknown stock has returned is left to the program.
            3 if !has_sizes || wishes.size.is_some() => *in_stock = None,
            4 if has_sizes && is_stock_known => self.series += 1,
            5 | 6 => self.reprice(rng, size),
            7 | 8 => self.reprice_all(rng),
            _ => {}
        }
    }

    fn reprice_all(&mut self, rng: &mut StdRng) {
        (0..self.variants.len()).for_each(|size| self.reprice(rng, size));
    }

    /// Draws another price. No two variants cost the same.
    fn reprice(&mut self, rng: &mut StdRng, size: usize) {
        let free: Vec<_> = (75..130).filter(|euros| self.variants.iter().all(|it| it.euros != *euros)).collect();
        self.variants[size].euros = *free.choose(rng).unwrap();
    }
}

pub(super) fn title(product: usize, size: usize) -> String {
    format!("Acme {}, {}", NAMES[product], SIZES[size])
}

/// Returns the manufacturer's number, by which the offers of two sites match.
pub(super) fn mpn(product: usize, size: usize) -> String {
    format!("AC{product}7{size}")
}

/// Returns the seeds that an environment variable names.
pub(super) fn seeds(variable: &str) -> Option<Range<u64>> {
    let text = env::var(variable).ok()?;
    let (first, end) = text.split_once("..").expect("seeds are a range such as 7..8");
    Some(first.parse().unwrap()..end.parse().unwrap())
}
