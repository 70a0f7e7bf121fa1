//! The products, which are combinations of words. They are the same in every shop.
//!
//! Products are computed from their place in their department, so a shop of any size takes the same memory.
//!
//! Each department has a *shelf*, and a product's *place* is its index there. A *model* is a name such as "Nordic Stoneware
//! Mixing Bowl". A shelf with more products than models repeats them in further *series*: "Nordic Stoneware Mixing Bowl No.
//! 2".

use std::{collections::HashMap, ops::Range};

use crate::words::{ADJECTIVES, CARES, DEPARTMENTS, Department, MAKERS};

/// Seed of all products.
const SEED: u64 = 0x5EED_0F5D;

/// What stands between the slug of a model and the number of its series.
const SERIES_MARK: &str = "-no-";

/// All products, by department.
pub(crate) struct Catalogue {
    shelves: Vec<Shelf>,
    /// The shelf of each model and its place there, by its slug.
    places: HashMap<String, (usize, usize)>,
}

/// The products of one department.
pub(crate) struct Shelf {
    pub(crate) department: &'static Department,
    /// Number of products.
    pub(crate) len: usize,
    /// Place of the department in the shop.
    number: usize,
    /// When these are used up, they repeat in another series.
    models: Vec<Model>,
    seed: u64,
}

/// A combination of words.
struct Model {
    name: String,
    slug: String,
    usual_euros: u64,
}

/// A product. Its price and its supply change over time: see [`crate::price`] and [`crate::supply`].
#[derive(Clone, Copy)]
pub(crate) struct Product<'a> {
    pub(crate) shelf: &'a Shelf,
    /// Place on the shelf.
    pub(crate) index: usize,
    /// Seed of this product.
    pub(crate) seed: u64,
    model: &'a Model,
    /// The first series is 1.
    series: usize,
}

impl Catalogue {
    pub(crate) fn new(size: usize) -> Self {
        let departments = DEPARTMENTS.len().max(1);
        let share = |number| size / departments + usize::from(number < size % departments);
        let shelves = DEPARTMENTS.iter().enumerate();
        let shelves: Vec<_> =
            shelves.map(|(number, department)| Shelf::new(department, number, share(number))).collect();
        let places = shelves.iter().flat_map(|shelf| {
            shelf.models.iter().enumerate().map(|(index, model)| (model.slug.clone(), (shelf.number, index)))
        });
        Self { places: places.collect(), shelves }
    }

    /// Returns a shelf for each department. Those of a very small shop may be empty.
    pub(crate) fn shelves(&self) -> &[Shelf] {
        &self.shelves
    }

    pub(crate) fn len(&self) -> usize {
        self.shelves.iter().map(|shelf| shelf.len).sum()
    }

    pub(crate) fn products(&self) -> impl Iterator<Item = Product<'_>> {
        self.range(0..self.len())
    }

    /// Returns a part of [`Catalogue::products`], without computing those before it.
    pub(crate) fn range(&self, mut range: Range<usize>) -> impl Iterator<Item = Product<'_>> {
        self.shelves.iter().flat_map(move |shelf| {
            let products = shelf.range(range.clone());
            range = range.start.saturating_sub(shelf.len)..range.end.saturating_sub(shelf.len);
            products
        })
    }

    pub(crate) fn by_slug(&self, slug: &str) -> Option<Product<'_>> {
        let (model, series) = slug.rsplit_once(SERIES_MARK).unwrap_or((slug, "1"));
        let &(shelf, first) = self.places.get(model)?;
        let shelf = self.shelves.get(shelf)?;
        let before = series.parse::<usize>().ok()?.checked_sub(1)?.checked_mul(shelf.models.len())?;
        // A product has one slug only, but a number can be written in several ways.
        shelf.get(before.checked_add(first)?).filter(|product| product.slug() == slug)
    }
}

impl Shelf {
    fn new(department: &'static Department, number: usize, len: usize) -> Self {
        let combinations = department.nouns.len() * department.materials.len() * ADJECTIVES.len();
        let models = (0..combinations.min(len)).filter_map(|index| Model::new(department, index)).collect();
        Self { department, len, number, models, seed: mix(SEED, hash(department.code)) }
    }

    pub(crate) fn get(&self, index: usize) -> Option<Product<'_>> {
        let model = self.models.get(index.checked_rem(self.models.len())?).filter(|_| index < self.len)?;
        let seed = mix(self.seed, u64::try_from(index).ok()?);
        Some(Product { shelf: self, index, seed, model, series: index / self.models.len() + 1 })
    }

    /// Returns the products at these places, as far as there are any.
    pub(crate) fn range(&self, range: Range<usize>) -> impl Iterator<Item = Product<'_>> {
        range.map_while(|index| self.get(index))
    }
}

impl Model {
    fn new(department: &Department, index: usize) -> Option<Self> {
        let round = index / department.nouns.len().max(1);
        let column = index % department.nouns.len().max(1);
        let (noun, usual_euros) = *department.nouns.get(column)?;
        // The numbers of materials and of adjectives have no common factor, so a noun gets the same pair again only after
        // all others.
        let material = pick(department.materials, round + column * 3)?;
        let adjective = pick(ADJECTIVES, round + column * 5)?;
        let name = format!("{adjective} {material} {noun}");
        Some(Self { slug: slug(&name), name, usual_euros })
    }
}

impl Product<'_> {
    pub(crate) fn name(&self) -> String {
        match self.series {
            1 => self.model.name.clone(),
            series => format!("{} No. {series}", self.model.name),
        }
    }

    pub(crate) fn slug(&self) -> String {
        match self.series {
            1 => self.model.slug.clone(),
            series => format!("{}{SERIES_MARK}{series}", self.model.slug),
        }
    }

    pub(crate) fn sku(&self) -> String {
        format!("{}-{:04}", self.shelf.department.code, self.index + 1)
    }

    /// Returns a GTIN-13 with the prefix 952, which GS1 keeps for demonstrations.
    pub(crate) fn gtin(&self) -> String {
        let digits = format!("952{}{:08}", self.shelf.number + 1, self.index + 1);
        let weighted = digits.bytes().zip([1, 3].into_iter().cycle());
        let sum: u32 = weighted.map(|(digit, weight)| u32::from(digit - b'0') * weight).sum();
        format!("{digits}{}", (10 - sum % 10) % 10)
    }

    pub(crate) fn description(&self) -> String {
        let sentence = |sentences, salt| pick_by(sentences, mix(self.seed, salt)).unwrap_or_default();
        [sentence(self.shelf.department.uses, 11), sentence(MAKERS, 12), sentence(CARES, 13)].join(" ")
    }

    /// Returns the first regular price: 70 to 144 percent of the usual one, rounded down to 50 cents, and at least €3. Half
    /// of the products then cost 10 cents less, as in €28.90.
    pub(crate) fn base_cents(&self) -> u64 {
        (self.model.usual_euros * (70 + mix(self.seed, 10) % 75) / 50 * 50).max(300) - 10 * (self.seed % 2)
    }

    /// Returns the rating in tenths of a star.
    pub(crate) fn rating_tenths(&self) -> u64 {
        35 + mix(self.seed, 14) % 16
    }

    /// `4.6`
    pub(crate) fn rating(&self) -> String {
        format!("{}.{}", self.rating_tenths() / 10, self.rating_tenths() % 10)
    }

    pub(crate) fn reviews(&self) -> u64 {
        3 + mix(self.seed, 15) % 400
    }
}

fn pick<'a>(words: &[&'a str], index: usize) -> Option<&'a str> {
    words.get(index % words.len().max(1)).copied()
}

fn pick_by<'a>(words: &[&'a str], random: u64) -> Option<&'a str> {
    pick(words, usize::try_from(random % 1024).ok()?)
}

/// Returns a pseudo-random number for two inputs (the finaliser of SplitMix64).
pub(crate) fn mix(seed: u64, salt: u64) -> u64 {
    let mut z = seed.wrapping_add(salt.wrapping_add(1).wrapping_mul(0x9E37_79B9_7F4A_7C15));
    z = (z ^ (z >> 30)).wrapping_mul(0xBF58_476D_1CE4_E5B9);
    z = (z ^ (z >> 27)).wrapping_mul(0x94D0_49BB_1331_11EB);
    z ^ (z >> 31)
}

fn hash(text: &str) -> u64 {
    text.bytes().fold(0, |hash, byte| mix(hash, u64::from(byte)))
}

/// `Sauté Pan No. 2` becomes `saute-pan-no-2`.
fn slug(name: &str) -> String {
    let plain = name.replace('é', "e").to_lowercase();
    let words: Vec<&str> = plain.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    words.join("-")
}

#[cfg(test)]
mod tests {
    use std::collections::HashSet;

    use super::*;

    #[test]
    fn every_product_has_a_name_of_its_own() {
        for size in [0, 1, 7, 240, 9000] {
            let catalogue = Catalogue::new(size);
            let slugs: HashSet<_> = catalogue.products().map(|product| product.slug()).collect();
            assert_eq!(slugs.len(), size, "slugs");
            let skus: HashSet<_> = catalogue.products().map(|product| product.sku()).collect();
            assert_eq!(skus.len(), size, "SKUs");
        }
    }

    #[test]
    fn a_product_is_found_by_its_slug_and_by_no_other() {
        let catalogue = Catalogue::new(9000);
        for product in catalogue.products() {
            assert_eq!(catalogue.by_slug(&product.slug()).map(|found| found.sku()), Some(product.sku()));
        }
        for series in ["0", "1", "02", "+2", "3", "", &usize::MAX.to_string()] {
            assert!(catalogue.by_slug(&format!("nordic-stoneware-mixing-bowl-no-{series}")).is_none(), "{series}");
        }
    }

    #[test]
    fn the_shop_is_the_same_every_time() {
        let names = |catalogue: &Catalogue| {
            catalogue.products().map(|product| (product.name(), product.base_cents())).collect::<Vec<_>>()
        };
        assert_eq!(names(&Catalogue::new(240)), names(&Catalogue::new(240)));
    }
}
