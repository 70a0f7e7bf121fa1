//! Five weeks of a watchlist: 30 products that are added one by one and checked daily, at five shops.
//!
//! One shop is restless, and one blocks on and off. The user must hear of each reached target and each real sale, in a third of
//! the mails that release 0.2.2 sends.

use std::ops::Range;

use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use symphony_tests::{
    mailbox::Mail,
    servers::{clock::FakeClock, missing},
};

use crate::{
    Outcome,
    machine::{Incident, Machine},
    page::{Currency, Fault, Page, Price, Style, Variant},
    shop::Shop,
    user::Form,
};

const DAYS: usize = 35;

/// The mails that release 0.2.2 sends in this story.
const RELEASED_MAILS: usize = 74;

/// The user adds products in the morning, in the afternoon and at night.
const TIMES_OF_DAY: usize = 3;

const SHOPS: usize = 5;
const RESTLESS_SHOP: usize = 3;
const BLOCKING_SHOP: usize = 4;

/// Each shop has six of these, in their order. No name is a part of another.
const THINGS: [&str; 30] = [
    "Headphones",
    "Vacuum",
    "Monitor",
    "Keyboard",
    "Router",
    "Speaker",
    "Skillet",
    "Kettle",
    "Blender",
    "Toaster",
    "Grinder",
    "Teapot",
    "Tent",
    "Rucksack",
    "Lantern",
    "Hammock",
    "Paddle",
    "Compass",
    "Charger",
    "Webcam",
    "Tripod",
    "Printer",
    "Scanner",
    "Projector",
    "Drill",
    "Ladder",
    "Chisel",
    "Sander",
    "Workbench",
    "Jigsaw",
];

/// The products with a target, and its share of their usual price in percent. The others have the default alert.
const TARGETS: [(usize, u32); 5] = [(0, 85), (8, 90), (13, 80), (20, 90), (26, 85)];

/// The product whose price is raised by half, and then cut a little.
const FALSE_SALE: usize = 1;

/// Products, days, and their price in percent of the usual one.
const SALES: [(Range<usize>, Range<usize>, u32); 8] = [
    (0..1, 20..26, 82),
    (2..3, 5..9, 88),
    (6..12, 10..14, 80),
    (6..12, 29..33, 85),
    (12..15, 16..35, 90),
    (13..14, 31..35, 75),
    (18..22, 24..27, 78),
    (24..27, 14..22, 80),
];

#[tokio::test(flavor = "multi_thread")]
#[ignore = "takes ten minutes, and needs faketime"]
async fn a_month_tells_every_target_and_sale_in_a_third_of_the_mails() {
    assert!(missing(&[FakeClock::PROGRAM]).is_empty(), "install faketime");
    let mails = live().await.unwrap();
    for mail in &mails {
        println!("Subject: {}\n\n{}\n", mail.subject, mail.text);
    }
    println!("{} mails", mails.len());

    for (products, _, percent) in SALES {
        for product in products {
            let target = TARGETS.iter().find(|(own, _)| *own == product).map(|(_, target)| *target);
            let verdict = if target.is_some() { "Target reached" } else { "Good price" };
            let is_wanted = target.is_none_or(|target| percent <= target);
            let is_told = verdicts(&mails, product, percent).any(|line| line.contains(verdict));
            assert_eq!(is_told, is_wanted, "{} at {percent} %", THINGS[product]);
        }
    }
    assert!(verdicts(&mails, FALSE_SALE, 127).all(|line| line.contains("above the usual")));
    assert!(mails.len() * 3 <= RELEASED_MAILS);
}

/// Returns the mails that the program sends.
async fn live() -> Outcome<Vec<Mail>> {
    let mut machine = Machine::start(&[Incident::NextWeek]).await?;
    let mut shops = Vec::new();
    for shop in 0..SHOPS {
        shops.push(Shop::start(format!("127.0.99.{}", 100 + shop)).await);
    }

    let mut dice = StdRng::seed_from_u64(1);
    for day in 0..=DAYS {
        let is_blocking = day > 0 && dice.random_bool(0.45);
        for product in 0..THINGS.len() {
            let shop = &shops[shop_of(product)];
            let mut page = page(product, shop.url(product), cents(product, day, &mut dice));
            page.fault = (is_blocking && shop_of(product) == BLOCKING_SHOP).then_some(Fault::Status(403));
            shop.publish(product, &page);
        }

        for time_of_day in 0..TIMES_OF_DAY {
            for product in (time_of_day..THINGS.len()).step_by(TIMES_OF_DAY).filter(|_| day == 0) {
                add(&machine, product, &shops[shop_of(product)]).await?;
            }
            for shop in &shops {
                machine.wait_for_checks(&shop.host).await?;
            }
            machine.wait_for_mails().await?;
            machine.suffer(Incident::ClockStep((24 / TIMES_OF_DAY) as i64)).await?;
        }
    }
    Ok(machine.mailbox.mails_after(0))
}

async fn add(machine: &Machine, product: usize, shop: &Shop) -> Outcome {
    let review = machine.user.paste(&shop.url(product)).await?.text().await?;
    let mut form = Form::parse(&review, "below")?.with("every", "1day").with("scope", "product").with("action", "save");
    if let Some((_, percent)) = TARGETS.iter().find(|(own, _)| *own == product) {
        form = form.with("below", &price(product, *percent).amount());
    }
    machine.user.submit(form).await?;
    machine.wait_for_checks(&shop.host).await
}

fn shop_of(product: usize) -> usize {
    product / (THINGS.len() / SHOPS)
}

/// Returns a price in percent of the product's usual one.
fn price(product: usize, percent: u32) -> Price {
    Price { cents: (40 + 10 * product as u32) * percent, currency: Currency::Euro }
}

/// Returns the price on a day. The restless shop draws it anew each day, within 2 % of the usual one.
fn cents(product: usize, day: usize, dice: &mut StdRng) -> u32 {
    let sale = SALES.iter().rfind(|(products, days, _)| products.contains(&product) && days.contains(&day));
    match (sale, day) {
        (Some((.., percent)), _) => price(product, *percent).cents,
        (None, 22..27) if product == FALSE_SALE => price(product, 150).cents,
        (None, 27..) if product == FALSE_SALE => price(product, 127).cents,
        (None, _) if shop_of(product) == RESTLESS_SHOP => {
            dice.random_range(price(product, 98).cents..=price(product, 102).cents)
        }
        (None, _) => price(product, 100).cents,
    }
}

fn page(product: usize, url: String, cents: u32) -> Page {
    Page {
        url,
        titles: [THINGS[product].to_owned(), String::new()],
        is_replaced: false,
        style: Style::Declared,
        has_new_layout: false,
        is_reworded: false,
        currency: Currency::Euro,
        variants: vec![Variant { cents, regular_cents: cents, is_in_stock: true, is_listed: true }],
        fault: None,
    }
}

/// Returns the line below each one that tells of a product's step to a price.
fn verdicts(mails: &[Mail], product: usize, percent: u32) -> impl Iterator<Item = &str> {
    let lines = || mails.iter().flat_map(|mail| mail.text.lines());
    let tells = move |line: &str| {
        let new_price = line.split_once('→').and_then(|(_, rest)| Price::find(rest));
        line.starts_with(THINGS[product]) && new_price == Some(price(product, percent))
    };
    lines().zip(lines().skip(1)).filter_map(move |(line, next)| tells(line).then_some(next))
}
