//! Seeded histories of suppliers whose true prices are known. `HISTORIES` names the seeds, such as `7` or `0..1000`.

mod supplier;

use std::{collections::BTreeMap, ops::Range};

use self::supplier::Supplier;
use crate::buyer::{Buyer, Fate};

/// The ordinary lists after the first. Each is followed by one with a mishap, which a copy of the feed receives.
const LISTS: usize = 4;

#[test]
fn no_wrong_price_is_stored_in_silence_and_no_ordinary_list_is_held() {
    let mut counts = BTreeMap::<_, u32>::new();
    for seed in seeds() {
        let mut supplier = Supplier::new(seed);
        let mut buyer = Buyer::new(supplier.settings(), &supplier.file());
        for _ in 0..LISTS {
            supplier.trade();
            let file = supplier.file();
            let before = buyer.clone();
            let fate = buyer.receive(&file);
            assert!(fate <= Fate::Told, "seed {seed}: {:?}\n{file}", buyer.list.report.differences);
            assert!(is_true(&buyer, &before, &supplier), "seed {seed}: {:?}\n{file}", buyer.prices());
            assert_eq!(buyer.items.len(), supplier.true_prices().len(), "seed {seed}\n{file}");
            *counts.entry((None, fate)).or_default() += 1;

            let (mishap, next, file) = supplier.next_with_mishap();
            let mut copy = buyer.clone();
            let fate = copy.receive(&file);
            assert!(fate != Fate::Stored || is_true(&copy, &buyer, &next), "seed {seed}: {mishap:?}\n{file}");
            *counts.entry((Some(mishap), fate)).or_default() += 1;
        }
    }
    for ((mishap, fate), count) in counts {
        println!("{count:5} {fate:?}: {}", mishap.map_or("ordinary".to_owned(), |it| format!("{it:?}")));
    }
}

/// Returns whether each item has its true price, and the id that it had before.
fn is_true(buyer: &Buyer, before: &Buyer, supplier: &Supplier) -> bool {
    let truth = supplier.true_prices();
    let keeps_ids =
        buyer.items.values().all(|new| before.items.values().all(|old| (old.id == new.id) == (old.title == new.title)));
    keeps_ids && buyer.prices().iter().all(|(name, price)| truth.get(name) == Some(price))
}

fn seeds() -> Range<u64> {
    let text = std::env::var("HISTORIES").unwrap_or("0..10".to_owned());
    match text.split_once("..") {
        Some((first, end)) => first.parse().unwrap()..end.parse().unwrap(),
        None => text.parse().map(|seed| seed..seed + 1).unwrap(),
    }
}
