//! A list is stored, stored with a notice, or held, by how it differs from the last one.

use std::ops::Range;

use serde_json::{Value, json};

use crate::buyer::{
    Buyer,
    Fate::{self, Held, Stored, Told},
    name, workbook,
};

/// Returns a list with a `row` for each of some goods. `POS` counts the rows, and `MORE` is above `COST`.
fn rows(head: &str, row: &str, goods: impl IntoIterator<Item = usize>) -> String {
    let line = |(place, number): (usize, usize)| {
        let cost = 40 + number % 50;
        let row = row.replace("POS", &(place + 1).to_string()).replace("NO", &(100 + number).to_string());
        row.replace("NAME", &name(number))
            .replace("COST", &format!("{cost}.25"))
            .replace("MORE", &format!("{}.75", cost + 9))
            + "\n"
    };
    format!("{head}\n{}", goods.into_iter().enumerate().map(line).collect::<String>())
}

fn plain(goods: impl IntoIterator<Item = usize>) -> String {
    rows("SKU;Name;Price", "KNO;NAME;COST", goods)
}

#[track_caller]
fn assert_fate(settings: &Value, first: &str, next: &str, expected: Fate) -> Buyer {
    let mut buyer = Buyer::new(settings.clone(), first);
    assert_eq!(buyer.receive(next), expected, "{:?}\n{next:.900}", buyer.list.report.differences);
    assert_eq!(buyer.list.evidence().is_empty(), expected == Stored);
    buyer
}

#[test]
fn a_row_without_its_key_protects_only_its_own_item() {
    for bad in [
        ";Folding bucket;50.00",
        "#REF!;FOLDING BUCKET;",
        "Folding bucket;42.25",
        "\"K102;Folding bucket;42.25\"",
        ";;42.25",
    ] {
        let next = plain(1..20).replace("K102;Folding bucket;42.25", bad);
        let prices = assert_fate(&json!({}), &plain(0..20), &next, Stored).prices();
        assert_eq!((prices.len(), &*prices["Folding bucket"]), (19, "42.25 EUR"), "{bad}");
    }
}

#[test]
fn a_row_with_neither_key_nor_name_protects_the_only_missing_item() {
    let next = plain(0..20).replace("K102;Folding bucket;42.25", ";;7.00");
    assert_eq!(assert_fate(&json!({}), &plain(0..20), &next, Stored).items.len(), 20);
}

#[test]
fn a_rounded_key_protects_the_items_with_its_digits() {
    let first = "EAN;Price\n4006381333931;1.50\n5901234123457;2.50\n9780201379624;3.50\n";
    let prices = assert_fate(&json!({}), first, "EAN;Price\n4,00638E+12;1.60\n9780201379624;3.50\n", Stored).prices();
    assert!(prices.keys().eq(["4006381333931", "9780201379624"]), "{prices:?}");
}

#[test]
fn a_row_without_its_key_does_not_lift_the_hold_for_missing_items() {
    assert_eq!(Buyer::new(json!({}), &plain(0..20)).receive(&(plain(15..20) + ";Wrapping;2.00\n")), Held);
}

#[test]
fn a_list_that_lacks_most_items_shows_some_and_its_other_differences() {
    let next = rows("SKU;Name;Price;Jan 2027", "KNO;NAME;COST;MORE", 15..20);
    let list = assert_fate(&json!({}), &plain(0..20), &next, Held).list;
    assert!(list.doubts.is_empty(), "{:?}", list.doubts);
    assert!(list.report.differences.iter().any(|it| it.reason.contains("Jan 2027")), "{list:?}");
    assert!(list.evidence().iter().any(|row| row.starts_with("Missing: ")), "{list:?}");
}

#[test]
fn differences_that_are_too_many_to_name_are_counted() {
    let years: Vec<_> = (2027..2039).map(|year| format!("Jan {year}")).collect();
    let head = format!("SKU;Name;Price;{}", years.join(";"));
    let next = rows(&head, &format!("KNO;NAME;COST{}", ";MORE".repeat(years.len())), 0..17);
    let list = assert_fate(&json!({}), &plain(0..20), &next, Told).list;
    assert_eq!(list.evidence().len(), 12);
    let differences = list.report.differences;
    assert_eq!((differences.len(), &*differences[7].reason), (8, "there are 6 more differences"));
    assert!(differences[6].reason.contains("incomplete"), "{differences:?}");
}

#[test]
fn a_copy_of_the_price_is_told_when_it_differs_far_down() {
    let first = rows("SKU;Name;Price 2026;Price 2027", "KNO;NAME;COST;COST", 0..300);
    let next = format!("{}99.00\n", first.strip_suffix("89.25\n").unwrap());
    let mut buyer = assert_fate(&json!({"columns": {"price": "Price 2026"}}), &first, &next, Told);
    assert_eq!(buyer.receive(&next), Stored);
    assert_eq!(buyer.receive(&rows("SKU;Name;Price 2026;Price 2027", "KNO;NAME;COST;MORE", 0..300)), Told);
}

#[test]
fn rows_that_are_numbered_anew_are_held() {
    let numbered = |goods: Vec<usize>, price| rows("Item No.;Name;Price", &format!("POS;NAME;{price}"), goods);
    for (len, at, price) in [(20, 0, "COST"), (20, 18, "COST"), (3000, 2997, "MORE")] {
        let first = numbered((0..len).collect(), "COST");
        assert_fate(&json!({}), &first, &numbered((0..at).chain([len]).chain(at..len).collect(), price), Held);
        assert_fate(&json!({}), &first, &numbered((0..at).chain(at + 1..len).collect(), price), Held);
    }
    assert_fate(&json!({}), &numbered((0..20).collect(), "COST"), &numbered((0..22).collect(), "MORE"), Stored);
}

#[test]
fn another_name_under_a_number_is_told_unless_it_is_reworded() {
    for (row, fate) in [
        ("Folding buckets;43.00", Stored),
        ("Folding bucket, 10 l;43.00", Stored),
        ("Tin pail;42.25", Stored),
        ("Vice;90.00", Told),
    ] {
        assert_fate(&json!({}), &plain(0..20), &plain(0..20).replace("Folding bucket;42.25", row), fate);
    }
}

#[test]
fn goods_under_new_numbers_are_held_unless_they_are_few() {
    let first = plain(0..30).replace("K10", "0010");
    assert_fate(&json!({}), &first, &first.replace("00101", "101"), Held);
    assert_fate(&json!({}), &first, &first.replace("K11", "X11"), Held);
    assert_fate(&json!({}), &first, &first.replace("K111", "X111"), Stored);
}

#[test]
fn a_name_that_several_pieces_share_tells_no_new_number() {
    let pieces = |numbers: Range<usize>| {
        let row = |number: usize| format!("U{number};{};{}.25\n", name(number % 10), 40 + number);
        format!("SKU;Name;Price\n{}", numbers.map(row).collect::<String>())
    };
    let with_stock = |pieces: String| pieces + plain(30..60).split_once('\n').unwrap().1;
    assert_fate(&json!({}), &pieces(0..40), &pieces(1..41), Stored);
    assert_fate(&json!({}), &pieces(0..40), &pieces(8..48), Stored);

    // Only one of the two lists has each name twice.
    assert_fate(&json!({}), &with_stock(pieces(0..10)), &with_stock(pieces(10..30)), Stored);
    assert_fate(&json!({}), &with_stock(pieces(10..30)), &with_stock(pieces(0..10)), Stored);
}

#[test]
fn sizes_of_one_name_under_new_numbers_are_held() {
    let bolts = rows("SKU;Name;Size;Price", "KNO;Hex bolt;M8xNO;COST", 0..30);
    assert_fate(&json!({}), &bolts, &bolts.replace("K11", "X11"), Held);
}

#[test]
fn a_note_that_leaves_with_the_last_goods_holds_no_list() {
    let season = plain(0..24) + "Only while stocks last\n";
    assert_fate(&json!({}), &season, &plain(0..20), Told);
    assert_fate(&json!({}), &season, plain(0..24).trim_end(), Stored);
    assert_fate(&json!({}), &season, plain(0..24).trim_end_matches("5\n"), Held);
}

#[test]
fn the_last_goods_leave_without_a_notice_if_the_format_would_show_a_cut() {
    let objects = |len| rows("", r#"{"sku": "KNO", "price": COST}"#, 0..len).trim_start().to_owned();
    let elements = |len| rows("<list>", "<item><sku>KNO</sku><price>COST</price></item>", 0..len) + "</list>";
    let array = |len| format!("[{}]", objects(len).trim_end().replace('\n', ",\n"));
    let sheet = |len| workbook(&[("May", &plain(0..len))]).replace("</Row>", "</Row>\n");
    for list in [&elements as &dyn Fn(usize) -> String, &array, &sheet] {
        assert_fate(&json!({}), &list(24), &list(20), Stored);

        let cut: String = list(24).split_inclusive('\n').take(21).collect();
        assert_eq!(Buyer::new(json!({}), &list(24)).receive(&cut), Fate::Refused, "{cut}");
    }
    assert_fate(&json!({}), &objects(24), &objects(20), Told);
}

#[test]
fn a_price_that_appears_beside_the_chosen_one_is_held_or_told() {
    let first = rows("SKU;Name;Price 2026", "KNO;NAME;COST", 0..20);
    for (heading, fate) in [
        ("Price 2027", Held),
        ("Sale price", Held),
        ("New price", Held),
        ("Jan 2027", Told),
        ("List price 2027", Told),
        ("RRP", Stored),
        ("Old price", Stored),
        ("Weight", Stored),
    ] {
        let next = rows(&format!("SKU;Name;Price 2026;{heading}"), "KNO;NAME;COST;MORE", 0..20);
        let mut buyer = assert_fate(&json!({"columns": {"price": "Price 2026"}}), &first, &next, fate);
        buyer.accept(&next);
        assert_eq!(buyer.receive(&next), Stored, "{heading} is known now");
    }
}

#[test]
fn a_new_month_in_the_headings_is_ordinary() {
    let first = rows("SKU;Name;Price May;List price May", "KNO;NAME;COST;99.00", 0..20);
    assert_fate(&json!({}), &first, &first.replace("May", "June").replace(".25", ".50"), Stored);
}

#[test]
fn columns_without_headings_that_move_are_held() {
    let settings = json!({"columns": {"sku": "A", "price": "C"}});
    let next = rows("", "KNO;NAME;MORE;COST", 0..20);
    assert_fate(&settings, &rows("", "KNO;NAME;COST", 0..20), &next, Held);
    assert_fate(&settings, &rows("", "KNO;NAME;COST;MORE", 0..20), &next, Held);
}

#[test]
fn a_title_or_note_that_changes_the_meaning_of_the_prices_is_held() {
    for (before, now, fate) in [
        ("Prices in EUR", "Prices in USD", Held),
        ("Price list", "Prices in USD", Held),
        ("Gross prices", "Net prices", Held),
        ("Preise inkl. 19 % MwSt., zzgl. Versand", "Preise zzgl. 19 % MwSt., zzgl. Versand", Held),
        ("Prices include VAT", "Prices do not include VAT", Held),
        ("Priser inkl. moms", "Priser exkl. moms", Held),
        ("Gross prices\nPayment 30 days net", "Net prices\nPayment 30 days net", Held),
        ("Price list 2026/100", "Price list 2026/101", Stored),
        ("Dealer prices", "Retail prices", Held),
        ("Price list", "Net prices", Told),
        ("Net prices in EUR, May 2026", "Prices excl. VAT in €, June 2026", Stored),
        ("Free delivery", "Free delivery from 500 CHF", Stored),
    ] {
        let dearer = plain(0..20).replace(".25", ".50");
        assert_fate(&json!({}), &format!("{before}\n{}", plain(0..20)), &format!("{now}\n{dearer}"), fate);
        assert_fate(&json!({}), &format!("{}\n{before}\n", plain(0..20)), &format!("{dearer}\n{now}\n"), fate);
    }
}

#[test]
fn an_accepted_list_has_the_currency_of_its_new_title() {
    let titled = |currency| format!("Prices in {currency}\n{}", plain(0..5));
    let mut buyer = assert_fate(&json!({}), &titled("EUR"), &titled("USD"), Held);
    buyer.accept(&titled("USD"));
    assert_eq!((buyer.receive(&titled("USD")), &*buyer.prices()["Garden saw"]), (Stored, "40.25 USD"));

    let overruled = assert_fate(&json!({}), &titled("USD"), &titled("USD"), Stored);
    assert_eq!(overruled.prices()["Garden saw"], "40.25 EUR");
}

#[test]
fn a_file_that_ends_within_a_row_is_held() {
    let whole = plain(0..20);
    for end in (whole.len() - 60..whole.len() - 1).filter(|end| !whole[*end - 1..=*end].contains('\n')) {
        assert_fate(&json!({}), &whole, &whole[..end], Held);
    }
    assert_fate(&json!({}), whole.trim_end(), &whole[..whole.len() - 5], Held);
    assert_fate(&json!({}), &whole, plain(2..20).trim_end(), Stored);
    assert_fate(&json!({}), &whole, &plain(0..15), Told);
    assert_fate(&json!({}), &whole, plain(0..19).trim_end(), Told);
    assert_fate(&json!({}), &whole, &whole.replace("59.25", "5"), Held);
    assert_fate(&json!({}), whole.trim_end(), whole.replace("59.25", "50.00").trim_end(), Stored);
}

#[test]
fn a_sheet_that_appears_beside_the_chosen_one_is_held_if_it_has_the_same_goods() {
    let may = plain(0..20);
    for (other, fate) in [(may.replace(".25", ".50"), Held), (plain(20..40), Told), ("Terms of sale".into(), Stored)] {
        assert_fate(
            &json!({"sheet": "May"}),
            &workbook(&[("May", &may)]),
            &workbook(&[("May", &may), ("June", &other)]),
            fate,
        );
    }
    assert_fate(&json!({}), &workbook(&[("May", &may)]), &workbook(&[("June", &may.replace(".25", ".50"))]), Stored);
}

#[test]
fn each_of_all_sheets_has_its_own_columns_and_is_judged_by_itself() {
    let all = json!({"sheet": "*"});
    let garden = rows("Net prices\nPrice;Name;SKU", "COST;NAME;KNO", 20..25);
    let book =
        |garden: &str| workbook(&[("Cover", "Price list\nCustomer;123"), ("Tools", &plain(0..20)), ("Garden", garden)]);
    assert_fate(&all, &book(&garden), &book(&garden.replace("Net", "Gross")), Held);
    assert_fate(&all, &book(&garden), &book(&garden.replace(".25", "25.00")), Held);

    let buyer =
        assert_fate(&all, &book(&garden), &book(&garden.replace("K121", "K101").replace("62.25", "61.00")), Stored);
    let problems = buyer.list.report.problems.iter().map(|it| (it.sheet.as_deref().unwrap(), it.row));
    assert!(problems.eq([("Tools", 3), ("Garden", 4)]));
    assert_eq!((buyer.items.len(), &*buyer.prices()[&name(22)]), (24, "61.00 EUR"));

    let regrouped = workbook(&[("Tools", &plain(0..5)), ("More", &plain(5..20)), ("Garden", &garden)]);
    assert_eq!(assert_fate(&all, &book(&garden), &regrouped, Stored).list.effect.changed, 0);
}

#[test]
fn the_time_of_export_alone_changes_no_item() {
    for (settings, heading, before, now, changed) in [
        (json!({}), "Exported at", "2026-05-04 06:00:0POS", "2026-05-05 06:00:0POS", 0),
        (json!({}), "Stand;Zeit", "04.05.2026;06:00", "05.05.2026;06:10", 0),
        (json!({}), "ts", "1781400000", "1781480000", 0),
        (json!({"columns": {"export_time": "Run"}}), "Run", "a", "b", 0),
        (json!({"columns": {"export_time": ""}}), "Stand", "04.05.2026", "05.05.2026", 5),
        (json!({}), "Valid from", "2026-05-04", "2026-05-05", 5),
        (json!({}), "Delivery", "2026-09-04 08:00", "2026-09-05 08:00", 5),
        (json!({}), "Harvest", "2026-04-0POS", "2026-05-0POS", 5),
    ] {
        let stamped = |time| rows(&format!("SKU;Name;Price;{heading}"), &format!("KNO;NAME;COST;{time}"), 0..5);
        assert_eq!(
            assert_fate(&settings, &stamped(before), &stamped(now), Stored).list.effect.changed,
            changed,
            "{heading}"
        );
    }
}

#[test]
fn the_items_get_the_new_time_of_export() {
    let stamped = |day| rows("SKU;Name;Price;Exported", &format!("KNO;NAME;COST;{day}"), 0..5);
    let buyer = assert_fate(&json!({}), &stamped("2026-05-04"), &stamped("2026-05-05"), Stored);
    assert!(buyer.items.values().all(|item| item.fields["exported"] == "2026-05-05"));
}

#[test]
fn a_field_stays_with_its_heading_while_others_come_and_go() {
    let mut buyer = Buyer::new(json!({"columns": {"price": ""}, "key": ["Tank"]}), "Tank;Fill\nT1;900\n");
    for (list, fields) in [
        ("Tank;Fill %;Fill\nT1;45;900\n", json!({"fill": "900", "fill_2": "45"})),
        ("Tank;Fill %\nT1;46\n", json!({"fill_2": "46"})),
        ("Tank;Fill #;Fill %\nT1;3;47\n", json!({"fill_2": "47", "fill_3": "3"})),
        ("Tank;FILL;;\nT1;910;;a\n", json!({"fill": "910", "unnamed": "a"})),
        ("Tank;FILL;;\nT1;910;b;a\n", json!({"fill": "910", "unnamed": "a", "unnamed_2": "b"})),
    ] {
        assert_eq!(buyer.receive(list), Stored, "{list}");
        let mut stored = buyer.items.values().next().unwrap().fields.clone();
        stored.remove("tank");
        assert_eq!(json!(stored), fields);
    }
}

#[test]
fn a_list_of_changes_that_may_rename_a_column_is_held_once() {
    let table = |headings: &str| format!("SKU;{headings}\nT1{}\n", ";5".repeat(headings.split(';').count()));
    for (changes_only, before, now, fate) in [
        (true, "Fill;Depth", "Fill level;Depth", Held),
        (true, "Fill;Depth", "Fill %;Depth", Held),
        (true, "Stock", "Level", Held),
        (true, "Level", "Stock", Held),
        (true, "Fill;Depth", "DEPTH;fill", Stored),
        (true, "Fill;Depth", "Depth", Stored),
        (true, "Fill", "Fill;Depth", Stored),
        (true, "Fill;Junk", "Fill;Depth", Stored),
        (false, "Fill;Depth", "Fill level;Depth", Stored),
    ] {
        let settings = json!({"columns": {"price": ""}, "changes_only": changes_only, "ignore": ["Junk"]});
        let mut buyer = assert_fate(&settings, &table(before), &table(now), fate);
        buyer.accept(&table(now));
        assert_eq!([before, now].map(|headings| buyer.receive(&table(headings))), [Stored; 2], "{now}");
    }
}

#[test]
fn variants_with_one_name_are_told_apart_by_their_sizes() {
    let bolts = |key: &str, goods| rows("Item No.;Name;Size;Price", &format!("{key};Hex bolt;M8xNO;COST"), goods);
    assert_fate(&json!({}), &bolts("POS", 0..20), &bolts("POS", 1..21), Held);
    assert_fate(&json!({}), &bolts("KNO", 0..20), &bolts("KNO", 6..26), Stored);
}

#[test]
fn the_heading_of_the_price_may_change_its_date_but_not_its_meaning() {
    for (before, now, price, fate) in [
        ("Price autumn 2026", "Price spring 2027", "MORE", Stored),
        ("Price 1st Dec", "Price 2nd Jan", "MORE", Stored),
        ("Price from 1 pcs", "Price from 100 pcs", "MORE", Held),
        ("Price incl. VAT", "Price excl. VAT", "COST", Held),
    ] {
        let list = |heading, price| rows(&format!("SKU;Name;{heading}"), &format!("KNO;NAME;{price}"), 0..9);
        assert_fate(&json!({}), &list(before, "COST"), &list(now, price), fate);
    }
}

#[test]
fn a_prepared_column_is_told_when_it_gets_its_own_prices() {
    let list = |next| rows("SKU;Name;Price;Price 2027", &format!("KNO;NAME;COST;{next}"), 0..9);
    for prepared in ["", "0.00", "COST"] {
        assert_fate(&json!({}), &list(prepared), &list("MORE"), Told);
    }
}

#[test]
fn a_column_of_prices_that_was_sorted_alone_is_told() {
    let first = rows("SKU;Price", "KPOS;COST", 0..9);
    assert_fate(&json!({}), &first, &rows("SKU;Price", "KPOS;COST", (0..9).rev()), Told);
}

#[test]
fn a_note_below_many_sections_is_compared() {
    let list = |tax| format!("{}{}{tax} prices\n", plain(0..9), "Tools\n".repeat(200));
    assert_fate(&json!({}), &list("Gross"), &list("Net"), Held);
}

#[test]
fn choosing_the_new_sheet_settles_a_held_list() {
    let may = plain(0..9);
    let both = workbook(&[("May", &may), ("June", &may.replace(".25", ".50"))]);
    let mut buyer = assert_fate(&json!({"sheet": "May"}), &workbook(&[("May", &may)]), &both, Held);
    buyer.list.settings.sheet = Some("June".to_owned());
    assert_eq!((buyer.receive(&both), &*buyer.prices()["Garden saw"]), (Stored, "40.50 EUR"));
}

#[test]
fn a_price_before_another_cell_is_not_cut_off() {
    let list = |goods| rows("SKU;Name;Price;Stock", "KNO;NAME;COST;7", goods);
    assert_fate(&json!({}), list(0..9).trim_end(), list(0..8).replace("47.25", "4.00").trim_end(), Stored);
}

/// Returns a table of open alarms. Each of seven pumps has had several.
fn alarms(head: &str, row: &str, numbers: Range<usize>) -> String {
    let line = |number: usize| row.replace("NO", &number.to_string()).replace("PUMP", &name(number % 7)) + "\n";
    format!("{head}{}", numbers.map(line).collect::<String>())
}

fn coming_and_going() -> Value {
    json!({"columns": {"price": ""}, "rows_come_and_go": true})
}

#[test]
fn rows_that_come_and_go_are_stored_however_many_have_left() {
    let text = |numbers| alarms("id,name,level\n", "ALNO,PUMP,2", numbers);
    let book = |numbers| workbook(&[("Open", &text(numbers).replace(',', ";"))]);
    let array = |numbers| {
        alarms("[", r#"{"id": "ALNO", "name": "PUMP", "level": 2},"#, numbers).trim_end_matches([',', '\n']).to_owned()
            + "]"
    };
    let object = |numbers| format!(r#"{{"alarms": {}}}"#, array(numbers));
    let xml = |numbers| alarms("<alarms>", "<alarm><id>ALNO</id><name>PUMP</name></alarm>", numbers) + "</alarms>";
    for list in [&text as &dyn Fn(Range<usize>) -> String, &book, &array, &object, &xml] {
        assert_fate(&json!({"columns": {"price": ""}}), &list(0..7), &list(5..8), Held);

        let mut buyer = Buyer::new(coming_and_going(), &list(0..7));
        for numbers in [7..14, 7..9, 8..9, 9..9, 9..9, 9..10, 20..27] {
            let next = list(numbers.clone());
            assert_eq!(buyer.receive(&next), Stored, "{next}\n{:?}", buyer.list.report);
            assert_eq!((buyer.items.len(), buyer.list.report.bad_rows), (numbers.len(), 0), "{next}");
        }
    }
}

#[test]
fn an_error_is_no_list_whose_rows_have_all_left() {
    let first = r#"[{"id": "AL1", "name": "Pump"}]"#;
    for error in
        ["", "[", r#"{"error": "down", "details": []}"#, "<error code='503'/>", "<alarms>down</alarms>", "<alarms>"]
    {
        assert_eq!(Buyer::new(coming_and_going(), first).receive(error), Fate::Refused, "{error}");
    }
}

#[test]
fn an_empty_array_beside_other_members_counts_if_the_feed_names_it() {
    let mut settings = coming_and_going();
    settings["sheet"] = json!("alarms");
    let first = r#"{"count": 1, "alarms": [{"id": "AL1", "name": "Pump"}]}"#;
    assert!(assert_fate(&settings, first, r#"{"count": 0, "alarms": []}"#, Stored).items.is_empty());
}

#[test]
fn a_reply_a_single_row_or_cut_headings_are_no_list_without_rows() {
    let first = "id,name,level\nA1,Pump,5\nA2,Fan,2\n";
    for text in [r#"<response status="503" message="down"/>"#, r#"{"errors": []}"#, "id,na", "id,name", "id,name,lev"] {
        let mut buyer = Buyer::new(coming_and_going(), first);
        assert_ne!(buyer.receive(text), Stored, "{text}");
        assert_eq!(buyer.items.len(), 2, "{text}");
    }
    let single_row = r#"<alarm id="A9" name="Fire" level="9"/>"#;
    assert_eq!(assert_fate(&coming_and_going(), first, single_row, Stored).items.len(), 1);
    for text in ["id,name,level", r#"<alarms xmlns="urn:plant" version="2" count="0"/>"#] {
        assert!(assert_fate(&coming_and_going(), first, text, Stored).items.is_empty(), "{text}");
    }
}

#[test]
fn a_named_empty_array_beside_an_error_is_refused() {
    let mut settings = coming_and_going();
    settings["sheet"] = json!("alarms");
    let first = r#"{"alarms": [{"id": "AL1", "name": "Pump"}]}"#;
    for (member, fate) in
        [(r#""error": "down""#, Fate::Refused), (r#""status": 503"#, Fate::Refused), (r#""error": null"#, Stored)]
    {
        let next = format!(r#"{{{member}, "alarms": []}}"#);
        assert_eq!(Buyer::new(settings.clone(), first).receive(&next), fate, "{next}");
    }
}
