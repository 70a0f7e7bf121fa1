//! Columns, cells and rows mean what the buyer sees in them, or the report says what is in doubt.

// Helpers of tests may panic.

use std::ops::ControlFlow;

use proptest::prelude::*;
use serde_json::json;
use symphony_feed::{Scope, check_next};
use symphony_model::lists::FeedMemory;

use crate::reading::{assert_plain, read, read_next, read_with};

#[test]
fn what_is_no_price_or_not_the_buyers_is_not_chosen() {
    assert_plain(&[
        ("SKU;Weight net;Gross weight;List price|a;2.50;2.70;8.00", "8.00"),
        ("SKU;Brutto kg;Listenpreis|a;2,50;8,00", "8.00"),
        ("SKU;List price;Price change;Price group;Price date|a;8.00;0.50;3;2026-01-01", "8.00"),
        ("SKU;Preiserhöhung;Preis alt;Preis neu|a;0,50;7,50;8,00", "8.00"),
        ("SKU;Price xy;List price|a;4%;8.00", "8.00"),
        ("SKU;Was price;Previous price;Price;Shipping price|a;9;9;8;4", "8.00"),
        ("SKU;UVP;Händlerpreis|a;12,00;8,00", "8.00"),
        ("SKU;MSRP;Dealer|a;$12.00;$8.00", "8.00"),
        ("SKU;Prix TTC;Prix HT;Prix public conseillé|a;9,60;8,00;12,00", "8.00"),
        ("SKU;Preis inkl. 19% MwSt.;Preis zzgl. MwSt.|a;9,52;8,00", "8.00"),
        ("SKU;Brutto;Netto|a;9,52 €;8,00 €", "8.00"),
        ("SKU;Price;Discount;Your price|a;10.00;20;8.00", "8.00"),
        ("SKU;Your price;List price|a;;8.00", "8.00"),
        ("SKU;P.V.P.;P.U. HT|a;12,00;8,00", "8.00"),
        ("SKU;UVP;EKNetto|a;12,00;8,00", "8.00"),
        ("SKU;Preço c/ IVA;Preço s/ IVA;Peso líquido;Peso|a;9,84;8,00;3,10;3,20", "8.00"),
        ("SKU;Grundpreis;Preis|a;16,00;8,00", "8.00"),
        ("SKU;Price USD;Price EUR;RRP|a;;8.00;9.00", "8.00"),
    ]);
}

#[test]
fn a_doubtful_choice_is_named_with_its_rival_and_the_setting() {
    for (list, prices, named) in [
        ("SKU;Price;Dealer price|a;10.00;8.00", "8.00", "\"Price\""),
        ("SKU;Price;Cost|a;10.00;8.00", "10.00", "\"Cost\""),
        ("SKU;PU;List price|a;5;8.00", "8.00", ""),
        ("SKU;Netto;Listenpreis|a;25,00;8,00", "8.00", ""),
        ("SKU;Price 10+;Price 1+|a;7.00;8.00", "8.00", "\"Price 10+\""),
        ("SKU;Brutto;Netto|a;9,52;8,00", "8.00", "\"Brutto\""),
        ("SKU;Net;Gross;List price|a;5.50;5.70;8.00", "8.00", ""),
        ("SKU;Preis inkl. Pfand;Grundpreis/l|a;18,00;1,50", "18.00", "Grundpreis"),
        ("SKU;RRP|a;8.00", "8.00", "recommended"),
        ("SKU;List price;Hinta|a;8.00 €;6.00 €", "8.00", "\"Hinta\""),
        ("SKU;Listenpreis;Rabatt %|a;8,00;25", "8.00", "\"Rabatt %\""),
    ] {
        let it = read(list);
        let said = it.doubts() + &it.report.notes.concat();
        assert!(it.prices() == prices && said.contains(named) && !said.is_empty(), "{list}: {it:?}");
        assert!(named.is_empty() || it.doubts().contains("`columns = { price = "), "{list}: {it:?}");
    }
    let confirmed = read_with("SKU;Price;Dealer price|a;10.00;8.00", json!({"columns": {"price": "Price"}}));
    assert_eq!((confirmed.prices(), confirmed.doubts()), ("10.00".into(), String::new()));
}

#[test]
fn prices_that_are_equally_likely_or_only_former_ones_are_refused() {
    for list in ["SKU;Price 2026;Price 2027|a;7;8", "SKU;Price;Price|a;7;8", "SKU;Old price|a;7", "SKU;Net (kg)|a;7"] {
        assert!(read(list).report.refusal.is_some_and(|it| it.contains("`columns.price`")), "{list}");
    }
}

#[test]
fn a_sale_price_counts_where_it_is_filled() {
    assert_plain(&[
        ("SKU;Preis;Aktionspreis|a;10,00;8,00|b;5,00;|c;6,00;0,00", "8.00 5.00 6.00"),
        ("SKU;Sale price|a;8.00", "8.00"),
        ("SKU;Price;On sale|a;8.00;1", "8.00"),
    ]);
    let list = "SKU;Price;Offer price|a;10.00;8.00";
    assert_eq!(read_with(list, json!({"columns": {"sale_price": ""}})).prices(), "10.00");
    assert_eq!(read("SKU;Purchase price;Sale price|a;8.00;14.00").prices(), "8.00");
    assert_eq!(read("SKU;Price;New price|a;10.00;11.00|b;5.00;").prices(), "11.00 5.00");
}

#[test]
fn a_price_is_that_of_one_piece_in_whole_units() {
    assert_plain(&[
        ("SKU;Preis;PE|a;25,00;1000|b;3,00;|c;4,00;100 Stk|d;2,00;100 g", "0.025 3.00 0.04 2.00"),
        ("SKU;Preis;pro|a;25,00;1,000|b;25,00;1.000|c;25,00;100,000", "25.00 0.025 0.25"),
        ("SKU;Price per 100|a;25.00", "0.25"),
        ("SKU;Preis/1.000 Stk.|a;25,00", "0.025"),
        ("SKU;€/100 m|a;25,00", "0.25"),
        ("SKU;Price per 100 g|a;2.50", "2.50"),
        ("SKU;Unit;Price|a;per 100;25.00|b;each;3.00|c;100 ml;4.00", "0.25 3.00 4.00"),
        ("SKU;Price|a;99 ct|b;1.50", "0.99 1.50"),
        ("SKU;price_in_cents|a;2599", "25.99"),
        (
            "SKU;Price|a;25.00 €/100 pcs|b;1.20 € per m|c;3.00 each|d;4.00 € excl. VAT|e;5.00 €*",
            "0.25 1.20 3.00 4.00 5.00",
        ),
    ]);
    let units = read_with("SKU;Price;UOM|a;4.50;C|b;0.10;E|c;450.00;M", json!({"columns": {"price_unit": "UOM"}}));
    assert_eq!(units.prices(), "0.045 0.10 0.45");
    assert_eq!(read_with("SKU;Price per 100|a;25.00", json!({"price_per": 1})).prices(), "25.00");
    assert_eq!(read("SKU;Price|a;1.00|b;5/7|c;5 € / 6 $|d;5 per cent").bad_rows(), [3, 4, 5]);
    for list in ["All prices per 100 pieces||SKU;Price|a;25.00", "SKU;Name;Price|a;Nut;25.00||Preise je 100 Stück"] {
        assert!(read(list).doubts().contains("`price_per`"), "{list}");
        assert_eq!(read_with(list, json!({"price_per": 100})).prices(), "0.25");
    }
    assert!(read("SKU;Preis;Preiseinheit|a;25,00;2|b;3,00;0").doubts().contains("codes"));
}

#[test]
fn what_cannot_be_decided_is_a_doubt_that_causes_one_mail() {
    for (list, settings, cause) in [
        ("SKU;ME;Preis|a;100 Stk;12,00", json!({}), "`columns.price_unit`"),
        ("SKU;Price;PE|a;12.00;6", json!({}), "`columns.price_unit`"),
        ("SKU;Price;UOM|a;4.50;C|b;0.10;E", json!({}), "`columns.price_unit`"),
        ("SKU;price;special_price;special_price_to_date|a;9;8;2/10/26", json!({}), "`columns.sale_price"),
        ("SKU;Price in thousands|a;12", json!({}), "thousands"),
        ("SKU;Pack;Price;Weight|a;2,50;0,3", json!({}), "fewer cells"),
        ("SKU;Name;Price|a;Oil;5.00|;Total Rubia;7.00", json!({}), "left out"),
        ("a;Oil;5.00|SKU;Name;Price|b;Wax;7.00", json!({}), "`heading_rows`"),
        ("SKU;Price;Art.-Nr.;Preis|a;1.00;b;2.00", json!({"columns": {"price": "Price"}}), "second block"),
    ] {
        let it = read_with(list, settings);
        let reading = it.report.reading.as_ref().unwrap();
        assert!(it.doubts().contains(cause) && it.report.warnings.concat().contains(cause), "{list}: {it:?}");
        assert!(reading.has_new_doubt(None) && !reading.has_new_doubt(Some(reading)));
    }
}

#[test]
fn a_cell_of_stock_means_what_it_says() {
    for (stock, cells) in [
        (
            "in_stock",
            ">0|> 10|≥1|<5|10+|1-5|12 pcs|more than 20|Y|tak|есть|lieferbar in 1-2 Tagen|In stock, ships in 5 days",
        ),
        ("out_of_stock", "<1|< 1|<=0|0 Stk.|'-3|−3|3-|(3)|0,0|N|нет|less than 1"),
        (
            "preorder",
            "available in 2 weeks|in 10 Tagen lieferbar|in stock in 2 weeks|lieferbar KW 12|3-4 weeks|под заказ",
        ),
    ] {
        for cell in cells.split('|') {
            assert_eq!(read(&format!("SKU;Price;Stock|a;1,50;{cell}")).field("availability"), json!([stock]), "{cell}");
        }
    }
}

#[test]
fn a_flag_for_stock_overrules_the_count_beside_it() {
    for headings in ["Stock;In stock?", "qty;is_in_stock", "Bestand;Verfügbar"] {
        let it = read(&format!("SKU;Price;{headings}|a;1;;1|b;1;25;0|c;1;7;"));
        let expected = (json!(["in_stock", "out_of_stock", "in_stock"]), json!([null, 25, 7]));
        assert_eq!((it.field("availability"), it.field("stock")), expected, "{headings}");
    }
}

#[test]
fn the_quantity_of_an_order_form_is_no_stock() {
    for list in ["SKU;Price;Menge;Summe|a;2;3;6", "SKU;Price;Qty|a;2;0", "SKU;Price;Qty/Box|a;2;10"] {
        assert_eq!(read(list).field("availability"), json!([null]), "{list}");
    }
    let memory = read("SKU;Price;Qty|a;2;5").memory();
    assert_eq!(read_next("SKU;Price;Qty|a;2;0", json!({}), &memory).field("availability"), json!(["out_of_stock"]));
}

#[test]
fn notes_and_sums_are_no_items() {
    assert_plain(&[
        ("SKU,Name,Price|B1,Brush,1.50||Valid until May, errors excepted, no returns, no refunds", "1.50"),
        ("Name,Size,Price|Brush,S,1.50|All prices are net, delivery is free", "1.50"),
        ("Name,Price|Brush,1.50||All prices are net, delivery is free", "1.50"),
        ("SKU;Name;Price|B1;Brush;1.50|Contact:;Ann Lee;|B2;Comb;2.00||Phone;0123 456;", "1.50 2.00"),
        ("SKU;Name;Price|B1;Brush;1.50|B2;Comb;2.00|;;3.50", "1.50 2.00"),
        ("SKU;Name;Price|B1;Brush;1.50||B2;Large new comb;", "1.50 -"),
    ]);
    let it = read("SKU;Name;Price|B1;Brush;1.50||Minimum order value;;50.00");
    assert!(it.prices() == "1.50" && it.report.warnings.concat().contains("row 4"), "{it:?}");
}

#[test]
fn a_note_below_the_table_may_name_the_currency() {
    let settings = serde_json::from_value(json!({"name": "acme", "path": "*"})).unwrap();
    let list = "SKU;Name;Preis\n1;Axt;5,00\n\nAlle Preise in CHF";
    let (report, _) = check_next(crate::APPLICATION, list.into(), &settings, Scope::Whole, &FeedMemory::New);
    assert!(report.warnings.is_empty() && report.first_rows[1].outcome.contains("CHF"), "{report:?}");
}

#[test]
fn a_row_with_moved_cells_is_bad_and_has_lost_its_key() {
    let (head, tail) = ("SKU;Name;Pack;Price;Stock|A1;Bolt;10;1,50;7", "A3;Pin;5;0,90;12");
    for (rows, bad) in [
        ("A2;Nut;2,50;30", &[3][..]),
        ("A2;Nut;20;30", &[3]),
        ("Nut;20;2,50;30", &[3]),
        ("A2;Nut;2,50;30;", &[3]),
        ("A2;Nut|zinc;20;2,50;30", &[3, 4]),
        ("\"A2;Nut;20;2,50;30\"", &[3]),
    ] {
        let it = read(&format!("{head}|{rows}|{tail}"));
        assert_eq!((&*it.prices(), &*it.bad_rows(), it.has_damaged_key), ("1.50 0.90", bad, true), "{rows}");
    }
}

#[test]
fn a_row_that_only_ends_early_is_good() {
    assert_plain(&[
        ("SKU;Name;Price;Note|a;Bolt;1,50;new|b;Nut;2|c;Pin;0,90;", "1.50 2.00 0.90"),
        ("SKU;Price;RRP|a;1,50;2,00|b;2,50|c;0,90|d;0,80", "1.50 2.50 0.90 0.80"),
        ("SKU;Pack;Price;Stock|a;5;1.5;3|b;5;2.5;4|c;5;3;", "1.50 2.50 3.00"),
    ]);
}

#[test]
fn a_second_table_is_read_by_its_own_headings_or_not_at_all() {
    let first = "SKU;Name;Pack;Price|B1;Bit;100;1.50|";
    assert_plain(&[
        (&format!("{first}|SKU;Name;Price;Pack|S1;Saw;30.00;6|SKU;Name;Pack;Price|B2;Bit;50;2.00"), "1.50 30.00 2.00"),
        (&format!("{first}|Item no.;Description;Price|S1;Saw;30.00"), "1.50 30.00"),
        (&format!("{first}SKU;Saws;Pack;Price|S1;Saw;6;30.00"), "1.50 30.00"),
    ]);
    for headings in [
        "SKU;Name;Pack;Price per 100",
        "SKU;Name;Pack;RRP",
        "SKU;Name;Pack;Price USD",
        "Koodi;Nimi;Hinta;Paino",
        "Saws;;Price EUR;Weight",
        "Saws;;Net price;Weight",
    ] {
        let list = format!("{}|{headings}|S1;Saw;6;30.00", first.replace("Price", "Price EUR"));
        let it = read(&list);
        assert_eq!((&*it.prices(), it.bad_rows()), ("1.50", vec![5]), "{headings}");
    }
}

#[test]
fn words_about_a_price_in_its_cell_start_no_table() {
    for cell in ["from 5 €", "Sonderpreis", "net", "EUR"] {
        for gap in ["", "|"] {
            let it = read(&format!("SKU;Name;Price|A1;Bolt;{cell}|A2;Nut;2.00|{gap}A3;Pin;{cell}|A4;Rod;4.00"));
            assert_eq!((&*it.prices(), it.report.bad_rows), ("2.00 4.00", 2), "{cell}");
        }
    }
}

#[test]
fn variants_continue_the_row_above() {
    let list = "SKU;Name;Colour;Price|C1;Cap;red;7.00|;;blue;8.00|H1;Hat;red;9.00|;;blue;9.50";
    let it = read(list);
    assert_eq!((&*it.prices(), it.field("sku")), ("7.00 8.00 9.00 9.50", json!(["C1", "C1", "H1", "H1"])));
    // A feed that knows its items by their numbers keeps them, and is told the remedy.
    let known = read_next(list, json!({}), &FeedMemory::Items);
    assert_eq!((&*known.prices(), known.bad_rows()), ("7.00 9.00", vec![3, 5]));
    assert!(known.report.problems[0].text.contains(r#"`key = ["SKU", "Colour"]`"#));
    let unknown = list.replace("Colour", "Väri");
    assert_eq!(read(&unknown).bad_rows(), [3, 5]);
    assert_eq!(read_with(&unknown, json!({"key": ["SKU", "Väri"]})).ids(), it.ids());
}

#[test]
fn blocks_side_by_side_are_all_read_also_after_an_interruption() {
    let list = "SKU;Price;;SKU;Price\na;1.00;;c;3.00\nb;2.00;;;\n;;;d;4.00";
    assert_plain(&[(list, "1.00 3.00 2.00 4.00")]);
    let settings = serde_json::from_value(json!({"name": "acme", "path": "*"})).unwrap();
    let mut list = check_next(crate::APPLICATION, list.into(), &settings, Scope::Whole, &FeedMemory::New).1.unwrap();
    let mut complete = Vec::new();
    let collect = |row, _| {
        complete.push(row);
        ControlFlow::Continue(())
    };
    list.items(0, collect).unwrap();
    assert_eq!(complete, [1, 2, 3, 4]);
}

#[test]
fn a_row_without_its_key_is_bad() {
    let memory = read("SKU;Name;Price|a;Key;2.00|b;Lock;9.00").memory();
    for row in [";Lock;9.00", "-;Lock;9.00", "#BEZUG!;Lock;9.00", ";;9.00", ";;2.00"] {
        let it = read_next(&format!("SKU;Name;Price|a;Key;2.00|{row}"), json!({}), &memory);
        assert_eq!((it.bad_rows(), it.has_damaged_key), (vec![3], true), "{row}");
    }
}

#[test]
fn the_exports_of_shops_and_their_feeds_need_no_settings() {
    let shopify = "Handle,Title,Option1 Name,Option1 Value,Variant SKU,Variant Grams,Variant Inventory Qty,Variant Price,\
                   Variant Compare At Price,Image Src,Cost per item,Price / International|\
                   mug,Mug,Size,S,M-S,200,4,8.00,9.00,1.jpg,3.00,9.50|mug,,,L,M-L,300,0,11.00,,2.jpg,4.00,|mug,,,,,,,,,3.jpg,,|\
                   pot,Pot,Title,Default Title,P,900,1,20.00,,4.jpg,,";
    let without_numbers = shopify.replace("M-S", "").replace("M-L", "");
    assert_plain(&[
        (shopify, "8.00 11.00 20.00"),
        (&without_numbers, "8.00 11.00 20.00"),
        (
            "ID,Type,SKU,Name,Is featured?,Date sale price starts,In stock?,Stock,Weight (kg),Sale price,Regular price,Parent|\
             7,variable,tee,Tee,0,,1,,,,,|8,variation,,Tee - S,0,,1,,.5,18,20,tee|9,variation,tee-l,Tee - L,0,,0,0,.6,,22,tee",
            "- 18.00 22.00",
        ),
        (
            "sku,store_view_code,attribute_set_code,name,weight,price,special_price,special_price_from_date,msrp_price,qty,is_in_stock|\
             B1,,Bag,Bag,1,34.000000,32.000000,,40,100.0000,1|B1,de,Bag,Tasche,,,,,,,|B2,,Bag,Pack,1,38.000000,,,,0.0000,0",
            "32.00 38.00",
        ),
        (
            "Product ID;Image;Name;Reference;Category;Price (tax excl.);Price (tax incl.);Quantity|1;a.jpg;Mug;d1;Home;11.900000;14.28;300",
            "11.90",
        ),
        (
            "Product ID;Name *;Price tax excluded;Tax rules ID;Wholesale price;On sale (0/1);Reference #;Unit price;Show price (0 = No, 1 = Yes)|\
             1;Pod;102.04;1;80;0;RP-1;5;1",
            "102.04",
        ),
        (
            "id;parent_id;product_number;active;stock;name;price_net;price_gross;purchase_prices_net;tax_rate|0a1f;;SW1;1;5;Mug;10;11.9;6;19",
            "10.00",
        ),
        (
            "ordernumber;mainnumber;name;tax;price_EK;pseudoprice_EK;baseprice_EK;price_H;instock|SW1;SW1;Mug;19;11.9;14;6;9;5",
            "11.90",
        ),
        (
            "id,title,link,availability,price,sale_price,sale_price_effective_date,unit_pricing_measure,cost_of_goods_sold|\
             1,Hat,https://a.example/1,in stock,15.00 EUR,12.00 EUR,,1 ct,5.00 EUR",
            "12.00",
        ),
        ("g:id,g:title,g:price,g:sale_price|1,Hat,15.00 EUR,12.00 EUR|2,Cap,9.00 EUR,", "12.00 9.00"),
        ("sku;brand;title;eans;price;formerPrice;basePrice;deliveryCosts_dhl|1;Ax;Oil;;9.90;12.00;19.80;4.90", "9.90"),
        (
            "aw_deep_link,product_name,merchant_product_id,search_price,store_price,rrp_price,delivery_cost|u,Oil,7,9.90,9.90,12,4",
            "9.90",
        ),
    ]);
    let it = read(shopify);
    assert_eq!((it.key(), it.field("name")), (vec!["Variant SKU".to_owned()], json!(["Mug", "Mug", "Pot"])));
    assert_eq!(read(&without_numbers).key(), ["Handle", "Option1 Value"]);
}

#[test]
fn headings_are_known_in_many_languages_and_with_units() {
    for headings in [
        "Artikelnr.;Omschrijving;Prijs excl. btw;Voorraad",
        "Codice articolo;Descrizione;Prezzo unitario;Giacenza",
        "Código;Descrição;Preço (R$);Estoque",
        "Indeks;Nazwa towaru;Cena netto [zł];Ilość",
        "Артикул;Наименование;Цена, руб.;Остаток, шт.",
        "Код товару;Назва;Ціна, грн;Наявність",
        "Réf. / Item no.;Désignation / Description;Prix / Price (€/pc);Stock (pcs)",
        "\"Artikelnummer\nItem number\";\"Bezeichnung\nDescription\";\"Preis\nPrice\";\"Bestand\nStock\"",
        "Koodi / Code;Nimi / Name;Hinta / Price;Varasto / Stock",
        "Art;Name;Preis;Bestand",
        "Item;Description;EUR/Stk;Stock in pcs",
    ] {
        let it = read(&format!("{headings}|A1;Bolt;1,50;7"));
        let fields = ["sku", "name", "stock"].map(|name| it.field(name));
        assert_eq!((&*it.prices(), json!(fields)), ("1.50", json!([["A1"], ["Bolt"], [7]])), "{headings}: {it:?}");
        assert_eq!(it.doubts(), "", "{headings}");
    }
}

#[test]
fn the_key_of_a_new_feed_is_filled_and_unique() {
    for (list, key) in [
        ("SKU;EAN;Name;Price|;4006381333931;Pen;1|;4012345678901;Pen;2", &["EAN"][..]),
        ("id;title;price;mpn|1;Pen;1;X|2;Ink;2;X", &["id"]),
        ("SKU;Name;Size;Price|a;Cap;S;1|a;Cap;M;2", &["SKU", "Size"]),
        ("Code;Name;Price|x;Pen;1|x;Ink;2|y;Pad;3|y;Box;4", &["Name"]),
        ("SKU;Name;Price|a;Pen;1|;Ink;2", &["SKU"]),
    ] {
        let it = read(list);
        assert_eq!((it.key(), it.bad_rows()), (key.iter().map(ToString::to_string).collect(), vec![]), "{list}");
    }
}

#[test]
fn a_feed_keeps_its_ids_whatever_the_next_list_allows() {
    let first = read("SKU;Name;Price|;Pen;1|;Ink;2");
    let next = read_next("Art.-Nr.;Bezeichnung;Preis|a;Pen;1|b;Ink;2", json!({}), &first.memory());
    assert_eq!(next.ids(), first.ids());
    let numbered = "SKU;Name;Price|a;Pen;1|b;Ink;2";
    for settings in [json!({"columns": {"sku": "SKU"}}), json!({"key": ["SKU"]})] {
        assert_eq!(read_next(numbered, settings, &first.memory()).ids(), read(numbered).ids());
    }
}

#[test]
fn a_feed_that_remembers_no_key_keeps_the_one_that_its_headings_gave() {
    let ids = |list, settings| read_next(list, settings, &FeedMemory::Items).ids().concat();
    let by_name = read("Name;Price|Pen;1").ids().concat();
    for list in [
        "Title;Variant SKU;Price|Pen;P1;1",
        "Artikel;Bezeichnung;Preis|100;Pen;1",
        "mpn;id;title;link;price|Pen;1;A;u;1",
    ] {
        assert_eq!(ids(list, json!({})), by_name, "{list}");
    }
    // This column was no EAN, so its digits were not filled up.
    let list = "Kod kreskowy;Price|4006381333931;1";
    assert_eq!(ids(list, json!({"key": ["Kod kreskowy"]})), read("SKU;Price|4006381333931;1").ids().concat());
}

#[test]
fn headings_may_take_two_rows() {
    assert_plain(&[
        ("SKU;Name;Price;;Stock|;;gross;net;|a;Zip;2.38;2.00;4", "2.00"),
        (";;Weight;;Price;|SKU;Name;net;gross;net;gross|a;Zip;1.90;2.10;2.00;2.38", "2.00"),
        ("Artikel;Artikel;Preis|Nr.;Name;EUR|a;Zip;2,00", "2.00"),
        ("SKU;Name;Price|;;per 100|a;Zip;200.00", "2.00"),
    ]);
}

#[test]
fn every_table_has_a_remedy() {
    let letters = json!({"columns": {"sku": "A", "price": "C"}});
    for (list, settings, prices) in [
        ("a;Rake;14,50|b;Hoe;12,00", letters.clone(), "14.50 12.00"),
        ("Spring|a,Rake,on request|b,Hoe,12.00", letters.clone(), "- 12.00"),
        ("Koodi;Nimi;Hinta|a;Rake;14,50", letters, "14.50"),
        ("a;14,50|b;12,00", json!({"heading_rows": [], "key": ["A"], "columns": {"price": "B"}}), "14.50 12.00"),
        ("SKU;Price;Price|a;119;100", json!({"columns": {"price": "C"}}), "100.00"),
        ("SKU;Price;|;gross;net|a;119;100", json!({"columns": {"price": "gross"}}), "119.00"),
        (
            "Koodi;Hinta;|;x;y|a;119;100",
            json!({"heading_rows": [1, 2], "columns": {"sku": "A", "price": "Hinta y"}}),
            "100.00",
        ),
        ("SKU;Price|a;1||SKU;RRP|b;2", json!({"heading_rows": [4]}), "2.00"),
    ] {
        let it = read_with(list, settings);
        assert_eq!((&*it.prices(), it.report.bad_rows), (prices, 0), "{list}: {it:?}");
    }
    assert!(read("a;Rake;14,50 €").report.refusal.unwrap().contains(r#"`columns = { sku = "A", price = "C" }`"#));
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(100))]

    #[test]
    fn no_table_panics(cells in prop::collection::vec(
        prop::sample::select(vec![
            ";", ";", ";", ";", "|", "|", "SKU", "Name", "Price", "Size", "net", "PE", "Stock", "Handle", "Sale price", "/", " ",
            "1", "100", "2,50", "€", "ä", "%", "-", "(", ">", "Total",
        ]),
        0..60,
    )) {
        read(&format!("SKU;Price;{}", cells.concat()));
    }
}
