//! The roles of columns follow from headings and values, and stay for later lists. Dates limit sales and stock.

// Helpers of tests may panic.

use serde_json::json;
use symphony_model::lists::FeedMemory;

use crate::reading::{Read, TODAY_MS, assert_plain, read, read_at, read_next, read_with};

const DAY_MS: i64 = 24 * 3600 * 1000;

fn currencies(it: &Read) -> Vec<String> {
    it.items.iter().map(|item| item.price().unwrap().1.currency).collect()
}

#[test]
fn a_heading_is_known_by_its_words() {
    for headings in [
        "Vendor Part Code;Full Item Name;Price;Free stock",
        "Lief.-Art.-Nr.;Artikelbez.;Preis;Bestand Hauptlager",
        "Cód. Item;Descr. do produto;Preço;Estoque atual",
        "Каталожный номер;Название изделия;Цена;Свободный остаток",
        "Varenr.;Varenavn;Pris ekskl. moms;Lagersaldo",
        "Stok Kodu;Ürün Adı;Birim Fiyatı;Stok",
        "商品编码;商品名称;单价;库存",
        "Item;Item Desc;Price;Qty Avail",
    ] {
        let it = read(&format!("{headings}|17;Bolt;1,50;7"));
        let fields = ["sku", "name", "stock"].map(|name| it.field(name));
        assert_eq!((&*it.prices(), json!(fields)), ("1.50", json!([["17"], ["Bolt"], [7]])), "{headings}");
        assert_eq!(it.doubts(), "", "{headings}");
    }
}

#[test]
fn a_column_about_something_else_gets_no_role() {
    let it = read(
        "No.;Name;Category code;Carton EAN;Min stock;Xa;Xb;Xc;Xd;Price|\
         1;Bolt;C1;4006381333931;5;1.jpg;250ml/can;2026-01-02;1200;1,50|2;Nut;C2;4012345678901;5;2.jpg;500ml/can;2026-01-03;3400;2,50",
    );
    assert!(it.report.reading.unwrap().headings.keys().eq(["name", "price"]));
    let it = read("Xa;Xb;Xc;Xd|3;USD;K-1;4,20|0;CHF;K-2;7,90");
    assert_eq!((it.field("sku"), it.field("name")), (json!(["K-1", "K-2"]), json!([null, null])));
}

#[test]
fn values_show_their_roles_and_the_report_says_so() {
    let rows = "R-1;4006381333931;Steel rake;14,50;USD;3|R-2;4012345678901;Hoe;12,00;CHF;0|R-3;;Garden twine;3,10;€;8";
    for start in ["Xa;Xb;Xc;Xd;Xe;Xf|", "Spring;2026||Xa;Xb;Xc;Xd;Xe;Xf|", ""] {
        let list = format!("{start}{rows}");
        let it = read(&list);
        let fields: Vec<_> = it.report.columns.iter().take(5).map(|column| &column.field).collect();
        assert_eq!(fields, ["sku", "gtin", "name", "price", "currency"], "{start}");
        assert_eq!((&*it.prices(), &*currencies(&it).join(" ")), ("14.50 12.00 3.10", "USD CHF EUR"));
        let said = it.report.notes.concat() + &it.doubts();
        assert!(fields.iter().all(|role| said.contains(&format!("`columns.{role}`"))), "{said}");
        assert!(it.doubts().contains("`columns.price`"));
        assert_eq!(read_next(&list, json!({}), &it.memory()).items, it.items);
    }
}

#[test]
fn a_price_that_is_not_clear_is_a_question() {
    for list in [
        "SKU;Xa;Xb|a;1,50;2,50|b;3,50;4,50",
        "SKU;Xa;Xb|a;0,5;25|b;1,2;40",
        "SKU;Ostohinta;Myyntihinta|a;1,50;2,50|b;3,50;4,50",
        "SKU;Shipping weight|a;1,50|b;3,50",
        "SKU;Xa;Xb|a;19,00;25|b;19,00;40",
        "SKU;Xa;Xb|a;0,25;25|b;0,15;40",
        "SKU;Customs tariff|a;73181500|b;73181600",
        "SKU;Cost centre|a;4100|b;4200",
        "SKU;Statiegeld|a;3,90|b;1,50",
        "SKU;Old cost|a;1,50|b;3,50",
        "SKU;Xa|a;5|b;12",
        "Rake;9;14,50 €;15,60 €|Hoe;8;12,20 €;13,10 €|Saw;7;3,10 €;4,20 €",
        "SKU;Price|a;soon",
    ] {
        assert!(read(list).report.refusal.is_some_and(|it| it.contains("`columns.price`")), "{list}");
    }
    assert!(read("SKU;List price;Jobber|a;5,00;2,50|b;9,00;4,50").doubts().contains("Jobber"));
    assert!(read("Tuote;Netto;Hinta|Saha;0,80;9,50").doubts().contains("Hinta"));
    assert!(read("Tuote;Hinta;Xa|Saha;9,50;1|Naula;4,00;100").doubts().contains("`columns.price_unit`"));
}

#[test]
fn a_feed_with_items_gains_no_role() {
    let list = "Vendor part code;Name;Xa;Price|A1;Bolt;4006381333931;1,50|A2;Nut;4012345678901;2,50";
    let before = read_with(list, json!({"columns": {"sku": "", "gtin": ""}}));
    assert_ne!(read(list).ids(), before.ids());
    for memory in [FeedMemory::Items, before.memory()] {
        assert_eq!(read_next(list, json!({}), &memory).items, before.items);
        assert!(read_next("Name;Xa|Bolt;0,25|Nut;0,15", json!({}), &memory).report.refusal.is_some());
    }
}

#[test]
fn a_feed_keeps_its_inferred_columns_whatever_the_next_values_are() {
    let first = read("Xa;Xb|A1;1,50|A2;2,50");
    let next = read_next("Xc;Xd;Xa;Xb|B1;0,25;A1;2|B2;0,75;A2;3", json!({}), &first.memory());
    assert_eq!((next.ids(), &*next.prices()), (first.ids(), "2.00 3.00"));
}

#[test]
fn further_texts_tell_repeated_names_apart() {
    let it = read("Drink;Cup;Price|Latte;small;3.00|Latte;large;4.00|Tea;small;2.00|Tea;large;2.50");
    assert_eq!((it.key().join(" "), it.items.len()), ("Drink Cup".to_owned(), 4));
}

#[test]
fn a_currency_that_may_belong_to_another_column_is_a_doubt() {
    for list in ["SKU;Price EUR;Xa|a;5;USD", "SKU;Price;RRP;RRP cur|a;5;9;USD", "SKU;Price;Xa;Xb|a;5;USD;CHF"] {
        let it = read(list);
        assert!(currencies(&it) == ["EUR"] && it.doubts().contains("`columns.currency`"), "{list}");
    }
    assert_eq!(currencies(&read("SKU;Price;Xa;Xb|a;5;KGS;L|b;6;CUP;S")), ["EUR", "EUR"]);
    let known = read_next("SKU;Price;Xa|a;5;|b;6;usd/m", json!({}), &FeedMemory::Items);
    assert_eq!((&*currencies(&known).join(" "), known.field("xa")), ("EUR USD", json!([null, "usd/m"])));
}

#[test]
fn an_empty_cell_of_the_key_means_what_it_has_meant_to_the_feed() {
    for first in ["Make", "SKU"] {
        let key = || json!({"key": [first, "Kind"]});
        let list = |rows: &str| format!("{first};Kind;Price|{rows}");
        let id = |rows: &str, memory| read_next(&list(rows), key(), memory).items.pop().unwrap().id;
        let empty = id(";Y;7", &FeedMemory::New);
        let inherited = id("A;Y;7", &FeedMemory::New);

        let rows = "A;X;5|;Y;7";
        let upgraded = read_next(&list(rows), key(), &FeedMemory::Items).memory();
        let stored = json!({"key": {"columns": [{"heading": first}, {"heading": "Kind"}], "is_set": true}});
        let of_0_2_1 = FeedMemory::Reading(serde_json::from_value(stored).unwrap());
        assert_eq!(id(rows, &FeedMemory::Items), empty);
        assert_eq!(id(rows, &upgraded), empty);
        assert_eq!(id(rows, &of_0_2_1), inherited);
        assert_eq!(id(rows, &FeedMemory::New), if first == "SKU" { inherited } else { empty });
    }
}

#[test]
fn a_price_that_a_release_has_stored_as_text_keeps_that_field() {
    assert_eq!(read("SKU;Sale price;Regular price|a;8;10").field("regular_price"), json!(["10"]));
    assert_eq!(read("SKU;Preis;Ihr Preis|a;10;8").field("ihr_preis"), json!(["8"]));
    assert_eq!(read("SKU;Regular price|a;10").field("regular_price"), json!([null]));
}

#[test]
fn a_brand_called_total_is_no_sum() {
    for (list, key) in [
        ("Brand;SKU;Price|Acme;A1;5|Total;A2;7|Total;;12", json!(["Brand", "SKU"])),
        ("Brand;Kind;Price|Acme;X;5|TOTAL;Y;7|Acme;Total;5", json!(["Brand", "Kind"])),
        ("SKU;Brand;Name;Price|A1;Acme;Wax;5|;Total;Oil;7|;;Total;12", json!([])),
    ] {
        let it = read_with(list, json!({"key": key}));
        assert_eq!((&*it.prices(), it.report.bad_rows), ("5.00 7.00", 0), "{list}");
    }
}

#[test]
fn a_sale_price_counts_within_its_dates() {
    for (headings, cells) in [
        ("Date sale price starts;Date sale price ends", "2026-06-15 0:00:00;2026-06-16 23:59:59"),
        ("special_from_date;special_to_date", "6/15/26;6/16/26"),
        ("Aktionspreis von;Aktionspreis bis", "15.06.2026;16.6.26"),
        ("Valid from;Valid until", "15 Jun 2026;June 16th, 2026"),
        ("Début promo;Fin promo", "20260615;20260616"),
        ("sale_price_effective_date", "2026-06-15T00:00-0800/2026-06-16T15:30-0800"),
    ] {
        let list = format!("SKU;Price;Sale price;{headings}|a;10;8;{cells}");
        let end_ms = TODAY_MS + 2 * DAY_MS;
        for (now_ms, price, until_ms) in
            [(TODAY_MS - 1, "10.00", Some(TODAY_MS)), (end_ms - 1, "8.00", Some(end_ms)), (end_ms, "10.00", None)]
        {
            let it = read_at(&list, json!({}), &FeedMemory::New, now_ms);
            assert_eq!((&*it.prices(), &*it.doubts()), (price, ""), "{headings}");
            assert_eq!(it.report.reading.unwrap().valid_until_ms, until_ms, "{headings}");
        }
    }
    assert_plain(&[
        ("SKU;Offer price;Offer ends|a;8;2026-06-15|b;8;2026-06-14", "8.00 -"),
        ("SKU;Price;Sale price;Sale ends|a;10;8;|b;10;8;0000-00-00|c;10;8;31.12.9999", "8.00 8.00 8.00"),
        ("SKU;Price;Sale price;Sale ends|a;10;8;02/10/2026|b;10;8;30/01/2026", "8.00 10.00"),
    ]);
}

#[test]
fn goods_from_a_later_day_are_not_in_stock() {
    let stock = |cells: &str| read(&format!("SKU;Price;Stock;Available from|a;1;{cells}")).field("availability");
    for cells in ["available from 2026-07-01;", "ab 01.07.2026 lieferbar;", "in stock on 1 July 2026;", "yes;1.7.26"] {
        assert_eq!(stock(cells), json!(["preorder"]), "{cells}");
    }
    for cell in ["lieferbar Ende Juli", "available in July", "disponible à partir du 01/07", "available 15/07"] {
        assert_ne!(stock(&format!("{cell};")), json!(["in_stock"]), "{cell}");
    }
    for cells in
        ["yes;15.6.26", "in stock, ships on Monday;", "in stock, best before 2027-07-01;", "in stock (2026-06-01);"]
    {
        assert_eq!(stock(cells), json!(["in_stock"]), "{cells}");
    }
}

#[test]
fn a_position_a_place_or_a_size_is_no_key() {
    for (heading, [one, two, three]) in [
        ("Item Sr. No", ["1", "2", "3"]),
        ("Xa", ["001", "002", "003"]),
        ("Xa", ["1.", "2.", "3."]),
        ("Xa", ["1.1.1", "1.1.2", "1.2.1"]),
        ("Xa", ["1-2", "3-5", "5-7"]),
        ("Xa", ["10x20", "20x30", "600x400"]),
        ("Regal", ["A-1", "A-2", "B-1"]),
        ("Product type code", ["T1", "T1", "T2"]),
    ] {
        let it = read(&format!("{heading};Name;Price|{one};Bolt;1,50|{two};Nut;2,50|{three};Saw;4,00"));
        assert_eq!(it.key(), ["Name"], "{heading} {one}");
    }
}

#[test]
fn a_second_column_of_text_adds_to_a_name_and_does_not_replace_it() {
    assert_eq!(read("SKU;Xa;Xb;Price|a;Tea;loose leaf;3|b;Oil;mild;4").field("name"), json!([null, null]));
    assert_eq!(read("Saw;Acme;5.50|Saw;Apex;6.50|Hoe;Acme;7.50").prices(), "5.50 6.50 7.50");
}

#[test]
fn a_column_that_only_mentions_the_stock_gives_none() {
    for heading in
        ["Lagerfach", "Lagertemperatur", "Stock medio", "Control stock", "Stock on order", "Available for pickup"]
    {
        assert_eq!(read(&format!("SKU;Price;{heading}|a;1;0")).field("availability"), json!([null]), "{heading}");
    }
}

#[test]
fn only_the_day_on_which_goods_come_makes_a_preorder() {
    let stock = |cells: &str| read(&format!("SKU;Price;Stock;Release date|a;1;{cells}")).field("availability");
    for cells in [
        "in stock (as of 12/10);",
        "auf Lager (Nachschub 15.03.2027);",
        "5 in stock, restock 2027-03-01;",
        "in stock Luton;",
        "в наличии Липецк;",
        "yes;2026-01-01",
    ] {
        assert_eq!(stock(cells), json!(["in_stock"]), "{cells}");
    }
    for cells in ["available 2027-03;", "lieferbar (ab 1.7.2026);", "available July 1, 2026;", "yes;2027-05-01"] {
        assert_eq!(stock(cells), json!(["preorder"]), "{cells}");
    }
}

#[test]
fn a_price_has_the_currency_that_the_list_means() {
    for (list, expected) in [
        ("SKU;Price;Manufacturer|a;5;NOK|b;6;NOK", "EUR EUR"),
        ("SKU;Price;Xa|a;5;NOK|b;6;Acme", "EUR EUR"),
        ("SKU;Price;Xa|a;5;US Dollars|b;6;Pound Sterling|c;7;Swiss francs", "USD GBP CHF"),
        ("SKU;Price ($)|a;5", "USD"),
        ("SKU;价格（元）|a;5", "CNY"),
        ("SKU;Fiyat (TL)|a;5", "TRY"),
        ("SKU;Nettó ár (Ft)|a;500", "HUF"),
        ("SKU;Price/Ft|a;5", "EUR"),
    ] {
        assert_eq!(currencies(&read(list)).join(" "), expected, "{list}");
    }
}

#[test]
fn a_sum_is_no_item_in_further_languages() {
    assert_plain(&[
        ("Tuote;Hinta|Saha;5,00|Naula;7,00|Yhteensä;12,00", "5.00 7.00"),
        ("Ürün;Fiyat|Vida;5,00|Somun;7,00|Toplam;12,00", "5.00 7.00"),
        ("商品名称;单价|甲;5.00|乙;7.00|合计;12.00", "5.00 7.00"),
    ]);
}
