//! Draws the pages and the steps of a story from its seed. Nothing here depends on what the program answers.

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng, seq::IndexedRandom as _};

use crate::{
    oracle::{self, Cause, Oracle, Tracked, Tracking},
    page::{Currency, Fault, Page, Price, SIZES, Style, Variant},
    series::Wishes,
};

/// The shop of each product of a story.
pub(crate) const SHOP_OF: [usize; 3] = [0, 0, 1];

/// What each product and its successor are. No two have a word in common.
const THINGS: [[&str; 2]; 3] =
    [["steel kettle", "picnic basket"], ["wool rug", "garden hose"], ["floor lamp", "camping stove"]];

/// No sale goes below this, which is above the prices of recommendations.
const CENTS_MIN: u32 = 2_000;

/// What happens to a product.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Step {
    /// Its page changes, and the user checks it.
    Page(Edit),
    /// All pages of its shop change, and the user checks them together.
    Shop(Edit),
    /// The user adds it, perhaps after a removal. After a wrong pick, the user picks again.
    Add {
        variant: Option<usize>,
        wishes: Wishes,
        picks_wrongly: bool,
    },
    /// The user pastes it although it is tracked.
    AddDuplicate,
    PickAgain,
    SetWishes(Wishes),
    Pause,
    Resume,
    Remove,
    AcceptSuccessor,
}

/// A change of a page. A `usize` is the place of a variant.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Edit {
    Nothing,
    Sale { percent: u32 },
    EndOfSale,
    Reprice { variant: usize, cents: u32 },
    FlapCent,
    OtherCurrency,
    ToggleStock(usize),
    ToggleVariant(usize),
    OtherLayout,
    Reword,
    ToggleSuccessor,
    Break(Fault),
    Repair,
}

impl Edit {
    pub(crate) fn apply(self, page: &mut Page) {
        let variants = &mut page.variants;
        match self {
            Self::Nothing => {}
            Self::Sale { percent } => {
                variants.iter_mut().for_each(|it| it.cents = CENTS_MIN.max(it.cents * (100 - percent) / 100));
            }
            Self::EndOfSale => variants.iter_mut().for_each(|it| it.cents = it.regular_cents),
            Self::Reprice { variant, cents } => {
                variants[variant] = Variant { cents, regular_cents: cents, ..variants[variant] }
            }
            Self::FlapCent => {
                for variant in variants {
                    variant.cents ^= 1;
                    variant.regular_cents ^= 1;
                }
            }
            Self::OtherCurrency => page.currency = Currency::ALL.into_iter().find(|it| *it != page.currency).unwrap(),
            Self::ToggleStock(variant) => variants[variant].is_in_stock ^= true,
            Self::ToggleVariant(variant) => {
                let is_last = variants.iter().filter(|it| it.is_listed).count() == 1;
                variants[variant].is_listed = is_last || !variants[variant].is_listed;
            }
            Self::OtherLayout => page.has_new_layout ^= true,
            Self::Reword => page.is_reworded ^= true,
            Self::ToggleSuccessor => page.is_replaced ^= true,
            Self::Break(fault) => page.fault = Some(fault),
            Self::Repair => page.fault = None,
        }
    }
}

/// The source of all chance in a story.
pub(crate) struct Author {
    rng: StdRng,
    /// The product of the last step. The next step mostly has the same, because faults show in sequences.
    product: usize,
    is_flapping: bool,
}

impl Author {
    pub(crate) fn new(seed: u64) -> Self {
        Self { rng: StdRng::seed_from_u64(seed), product: 0, is_flapping: false }
    }

    pub(crate) fn page(&mut self, product: usize, url: String) -> Page {
        let style = self.one_of(&[Style::Declared, Style::Variants, Style::Plain]);
        let count = if style == Style::Variants { SIZES.len() } else { 1 };
        let variants = (0..count).map(|_| {
            let cents = self.rng.random_range(80..200) * 100;
            let is_in_stock = style == Style::Plain || self.rng.random_bool(0.8);
            Variant { cents, regular_cents: cents, is_in_stock, is_listed: true }
        });
        Page {
            url,
            variants: variants.collect(),
            titles: THINGS[product].map(|thing| format!("{} {thing}", self.brand())),
            is_replaced: false,
            style,
            has_new_layout: false,
            is_reworded: false,
            currency: Currency::Euro,
            fault: None,
        }
    }

    /// Returns the step that adds a product for the first time.
    pub(crate) fn first_step(&mut self, page: &Page) -> Step {
        let names_variant = page.style == Style::Variants && self.rng.random();
        let variant = names_variant.then(|| self.rng.random_range(0..SIZES.len()));
        let wishes = self.wishes(oracle::offer(page, variant).and_then(|offer| offer.price).unwrap());
        Step::Add { variant, wishes, picks_wrongly: page.style == Style::Plain && self.rng.random_bool(0.3) }
    }

    /// Returns the product of the next step.
    pub(crate) fn next_product(&mut self) -> usize {
        if self.rng.random_bool(0.15) {
            self.product = self.rng.random_range(0..SHOP_OF.len());
        }
        self.product
    }

    pub(crate) fn next_step(&mut self, page: &Page, oracle: &Oracle) -> Step {
        let tracked = &oracle.products[&self.product];
        let mut choices = self.shop_steps(page, tracked);
        choices.extend(self.user_steps(page, tracked));

        let (_, step) = *choices.choose_weighted(&mut self.rng, |(weight, _)| *weight).unwrap();
        self.is_flapping = matches!(step, Step::Page(Edit::FlapCent));
        step
    }

    /// Returns a URL as people paste it.
    pub(crate) fn spell_url(&mut self, page: &Page, variant: Option<usize>) -> String {
        let query = variant.map(|place| format!("?variant=10{place}")).unwrap_or_default();
        let separator = if query.is_empty() { '?' } else { '&' };
        let url = format!("{}{query}", page.url);
        match self.rng.random_range(0..8) {
            0 => format!("{url}{separator}utm_source=newsletter&gclid=abc123"),
            1 => format!("{url}#reviews"),
            2 => format!("{}/{query}", page.url),
            3 => format!("Look what I found: {url} (so nice)"),
            _ => url,
        }
    }

    /// Returns a target as people type it. A bare amount is in the currency that the form shows.
    pub(crate) fn spell_target(&mut self, target: Price, may_be_bare: bool) -> String {
        match self.rng.random_range(0..4) {
            0 | 1 if may_be_bare => target.amount(),
            2 => format!("{} {}", target.amount(), target.currency.code()),
            _ => format!("{target:?}"),
        }
    }

    /// Returns what the shop can do, each with its weight.
    fn shop_steps(&mut self, page: &Page, tracked: &Tracked) -> Vec<(u32, Step)> {
        let percent = self.one_of(&[2, 10, 25]);
        let sale = Edit::Sale { percent };
        let outage = Edit::Break(Fault::Status(self.one_of(&[403, 403, 429, 503])));
        if let Some(cause) = tracked.cause(page) {
            let repair = if cause == Cause::OtherProduct { Edit::ToggleSuccessor } else { Edit::Repair };
            return vec![
                (60, Step::Shop(Edit::Nothing)),
                (20, Step::Page(sale)),
                (30, Step::Page(repair)),
                (40, Step::Shop(Edit::Repair)),
                (4, Step::Page(outage)),
            ];
        }

        let variant = self.rng.random_range(0..page.variants.len());
        let any_cents = self.rng.random_range(60..200) * 100;
        let target_cents = tracked.wishes.target.map_or(any_cents, |target| target.cents.max(CENTS_MIN));
        let cents = self.one_of(&[any_cents, any_cents, target_cents]);
        let missing = Edit::Break(Fault::Status(self.one_of(&[404, 410])));
        vec![
            (14, Step::Page(sale)),
            (6, Step::Shop(sale)),
            (6, Step::Page(Edit::EndOfSale)),
            (8, Step::Page(Edit::Reprice { variant, cents })),
            (if self.is_flapping { 150 } else { 4 }, Step::Page(Edit::FlapCent)),
            (if page.currency == Currency::Euro { 3 } else { 15 }, Step::Page(Edit::OtherCurrency)),
            (if page.variants[variant].is_in_stock { 8 } else { 40 }, Step::Page(Edit::ToggleStock(variant))),
            (if page.style == Style::Variants { 15 } else { 0 }, Step::Page(Edit::ToggleVariant(variant))),
            (3, Step::Page(Edit::OtherLayout)),
            (2, Step::Page(Edit::Reword)),
            (if page.is_replaced { 0 } else { 3 }, Step::Page(Edit::ToggleSuccessor)),
            (2, Step::Page(Edit::Break(Fault::RedirectToCategory))),
            (4, Step::Page(missing)),
            (4, Step::Shop(outage)),
        ]
    }

    /// Returns what the user can do, each with its weight.
    fn user_steps(&mut self, page: &Page, tracked: &Tracked) -> Vec<(u32, Step)> {
        let variant = tracked.variant;
        let cause = tracked.cause(page);
        let shown_price = oracle::offer(page, variant).and_then(|offer| offer.price);
        let own_price = shown_price.filter(|_| cause.is_none());
        match (tracked.tracking, own_price) {
            (Tracking::Paused, _) => return vec![(100, Step::Resume)],
            (Tracking::Removed, None) => return Vec::new(),
            (Tracking::Removed, Some(price)) => {
                return vec![(150, Step::Add { variant, wishes: self.wishes(price), picks_wrongly: false })];
            }
            (Tracking::Active, _) => {}
        }

        let mut steps = vec![(3, Step::Pause), (3, Step::Remove)];
        steps.extend(tracked.price().map(|price| (7, Step::SetWishes(self.wishes(price)))));
        steps.extend(own_price.map(|_| (3, Step::AddDuplicate)));
        if page.style == Style::Plain && own_price.is_some() {
            steps.push((3, Step::PickAgain));
        }
        if cause == Some(Cause::OtherProduct) && shown_price.is_some() && variant.is_none() {
            steps.push((50, Step::AcceptSuccessor));
        }
        steps
    }

    fn wishes(&mut self, price: Price) -> Wishes {
        let euros = price.cents / 100 * self.one_of(&[80, 95, 95, 110]) / 100;
        let target = self.rng.random_bool(0.6).then_some(Price { cents: euros * 100, ..price });
        Wishes {
            target,
            falls: target.is_none() && self.rng.random_bool(0.9),
            rises: self.rng.random_bool(0.25),
            back: self.rng.random_bool(0.7),
        }
    }

    /// Returns a word that tells a product from those of the other stories in a mail.
    fn brand(&mut self) -> String {
        let initial = self.rng.random_range('A'..='Z');
        let rest = (0..7).map(|_| self.rng.random_range('a'..='z'));
        [initial].into_iter().chain(rest).collect()
    }

    fn one_of<T: Copy>(&mut self, choices: &[T]) -> T {
        *choices.choose(&mut self.rng).unwrap()
    }
}
