//! Plants distractions in pages that are read rightly. Price and stock must stay, or get a doubt.
//!
//! `distractions.txt` has a row for each language and a column for each kind. `#` stands for an amount. The texts are
//! model-written. `SEED` selects other pages, places, markup and amounts.

use std::{env, fs};

use scraper::ElementRef;
use symphony_extract::text::is_block;
use symphony_model::text::{LANGUAGES, fnv};

use super::*;

/// The places at which each distraction is planted.
const PLACES: usize = 3;

const LAYOUTS: [&str; 4] = [
    "<h1>Kettle</h1><p class=price>€30.00</p><p>{stock}</p><button>{buy}</button>",
    "<h1>Kettle</h1><div><p>€30.00</p></div><button>{buy}</button>",
    "<h1>Kettle</h1><p>A<p>B<p>C<div class=price-box><p><s>€40.00</s> <b>€30.00</b></div><p class=stock>{stock}</p><button>{buy}</button>",
    "{data}<h1>Kettle</h1><div><p class=price>€30.00</p></div><button>{buy}</button>",
];

#[test]
fn every_language_has_every_kind_of_distraction() {
    let languages = languages();
    assert_eq!(languages.iter().map(|it| it.code).collect::<Vec<_>>(), LANGUAGES);
    assert!(languages.iter().all(|it| it.distractions.len() == 11));
}

#[test]
fn a_distraction_changes_nothing_in_silence() {
    let data = kettle(r#""offers":{"price":30,"priceCurrency":"EUR","availability":"InStock"}"#);
    let mut trial = Trial::new();
    for language in languages() {
        let chosen = *trial.choose(&LAYOUTS);
        for layout in LAYOUTS {
            let text =
                layout.replace("{data}", &data).replace("{buy}", language.buy).replace("{stock}", language.stock);
            let mut html = Html::parse_document(&text);
            let right = first_product(&html).expect(&text);
            assert_eq!(field(&right, "price"), "30.00 EUR", "{text}");
            assert!(!layout.contains("{stock}") || field(&right, "availability") == "in_stock", "{text}");
            if layout == chosen {
                trial.plant(&text, &mut html, &right, &language);
            }
        }
    }
    trial.finish();
}

#[test]
#[ignore = "needs a folder of HTML files in SAVED_PAGES"]
fn a_distraction_changes_no_saved_page_in_silence() {
    let folder = fs::read_dir(env::var("SAVED_PAGES").expect("SAVED_PAGES")).unwrap();
    let mut paths: Vec<_> = folder.map(|entry| entry.unwrap().path()).collect();
    paths.sort();

    let languages = languages();
    let mut trial = Trial::new();
    for path in paths {
        let bytes = fs::read(&path).unwrap();
        let mut html =
            Html::parse_document(&symphony_extract::encoding::decode(&bytes, None, &ADDRESS.parse().unwrap()).text);
        if let Some(right) = first_product(&html).filter(|it| it.doubts.is_empty()) {
            let language = trial.choose(&languages);
            trial.plant(&path.display().to_string(), &mut html, &right, language);
        }
    }
    trial.finish();
}

struct Language {
    code: &'static str,
    buy: &'static str,
    stock: &'static str,
    /// The texts by their kinds.
    distractions: BTreeMap<&'static str, &'static str>,
}

#[derive(Default)]
struct Trial {
    seed: String,
    draws: usize,
    planted: usize,
    doubted: usize,
    faults: Vec<String>,
}

impl Trial {
    fn new() -> Self {
        Self { seed: env::var("SEED").unwrap_or_else(|_| "1".to_owned()), ..Self::default() }
    }

    fn choose<'a, T>(&mut self, choices: &'a [T]) -> &'a T {
        self.draws += 1;
        let hash = fnv(format!("{} of seed {}", self.draws, self.seed).as_bytes());
        &choices[(hash >> 32) as usize % choices.len()]
    }

    /// Plants each distraction of a language at several places, one at a time.
    fn plant(&mut self, name: &str, html: &mut Html, right: &Product, language: &Language) {
        let anchors: Vec<_> = anchors(html).iter().map(|it| it.id()).collect();
        for (kind, text) in language.distractions.iter().filter(|_| !anchors.is_empty()) {
            for _ in 0..PLACES {
                let markup = self.markup(kind, text, right);
                let mut fragment = html.tree.extend_tree(Html::parse_fragment(&markup).tree);
                let planted = fragment.first_child().unwrap().first_child().unwrap().id();
                let side = *self.choose(&["before", "after"]);
                let mut anchor = html.tree.get_mut(*self.choose(&anchors)).unwrap();
                let place = format!("{name}: {markup} {side} {:?}", anchor.value());
                match side {
                    "before" => anchor.insert_id_before(planted),
                    _ => anchor.insert_id_after(planted),
                };
                self.judge(first_product(html), right, &place);
                html.tree.get_mut(planted).unwrap().detach();
            }
        }
    }

    fn markup(&mut self, kind: &str, text: &str, right: &Product) -> String {
        if kind == "variant" {
            let frames = ["<label>XL <i>#</i></label>", "<a href=/p/xl><div>XL</div><div>#</div></a>"];
            return self.choose(&frames).replace('#', text);
        }
        let price = field(right, "price");
        let (amount, currency) = price.split_once(' ').unwrap_or(("30", "EUR"));
        let amount = (amount.parse::<f64>().unwrap() * self.choose(&[0.15, 0.8, 1.7])).ceil();
        let amount =
            self.choose(&["#", "<b>#</b>", "<span class=price>#</span>"]).replace('#', &format!("{amount} {currency}"));
        self.choose(&["<p>#</p>", "<div><span>#</span></div>"]).replace('#', &text.replace('#', &amount))
    }

    fn judge(&mut self, found: Option<Product>, right: &Product, place: &str) {
        self.planted += 1;
        let Some(found) = found else { return self.faults.push(format!("no product: {place}")) };
        self.doubted += usize::from(!found.doubts.is_empty());
        for name in ["price", "availability"] {
            if field(&found, name) != field(right, name) && !found.doubts.contains_key(name) {
                self.faults.push(format!("{} for {}: {place}", field(&found, name), field(right, name)));
            }
        }
    }

    fn finish(self) {
        let Self { seed, planted, doubted, faults, .. } = self;
        println!("SEED={seed}: {planted} planted, {doubted} with a doubt, {} wrong in silence", faults.len());
        assert!(faults.is_empty(), "{}", faults.join("\n"));
        assert!(doubted * 10 < planted, "doubts must stay rare");
    }
}

fn languages() -> Vec<Language> {
    let mut rows = include_str!("distractions.txt").lines().map(|line| line.split('|').collect::<Vec<_>>());
    let kinds = rows.next().unwrap();
    let language = |row: Vec<&'static str>| Language {
        code: row[0],
        buy: row[1],
        stock: row[2],
        distractions: kinds.iter().copied().zip(row).skip(3).collect(),
    };
    rows.map(language).collect()
}

fn first_product(html: &Html) -> Option<Product> {
    let url = ADDRESS.parse().unwrap();
    let locale = Locale::from_page(html, &url, Settings::default());
    read(html, &url, &locale, Deadline::after(Duration::from_secs(600))).unwrap().own.into_iter().next()
}

/// Returns the heading, and the blocks with the price, the stock and the buy button.
fn anchors(html: &Html) -> Vec<ElementRef<'_>> {
    let url = ADDRESS.parse().unwrap();
    let locale = Locale::from_page(html, &url, Settings::default());
    let metadata = Metadata::new(html);
    let deadline = Deadline::after(Duration::from_secs(600));
    let page = Page::new(html, &metadata, &PageUrls::new(&url, &metadata), &locale, deadline).unwrap();

    let price = PriceCandidates::new(&page).best().map(|it| it.amount.pieces.clone());
    let others = page.statement().map(|it| it.piece).into_iter().chain(page.buttons.first().copied());
    let blocks = price.into_iter().chain(others.map(|piece| piece..piece + 1)).filter_map(|pieces| {
        let around = || page.outline.around(pieces.start).filter(|it| it.pieces.end >= pieces.end);
        around().find(|it| matches!(it.tag(), "button" | "a")).or_else(|| around().find(|it| is_block(*it.element)))
    });
    blocks.chain(page.heading()).map(|it| it.element).collect()
}
