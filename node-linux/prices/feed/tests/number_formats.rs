//! A number format gives a price its places, its currency and its unit, and tells dates from durations.

// Helpers of tests may panic.

use quick_xml::escape::escape;
use symphony_feed::Scope;
use symphony_model::{feed::FeedSettings, item::Item};

use crate::samples::{excel_xml, only_sheet, read, read_with, xlsx, zipped};

/// Returns a list whose only price has a format.
fn list(heading: &str, code: &str, value: &str) -> Vec<u8> {
    let styles = format!(r#"<numFmts><numFmt numFmtId="200" formatCode="{}"/></numFmts>"#, escape(code))
        + r#"<cellXfs><xf/><xf numFmtId="200"/></cellXfs>"#;
    let sheet = format!(
        r#"<sheetData><row><c t="str"><v>SKU</v></c><c t="str"><v>{heading}</v></c></row>
           <row><c><v>7</v></c><c s="1"><v>{value}</v></c></row></sheetData>"#
    );
    xlsx(sheet.as_bytes(), b"", styles.as_bytes())
}

fn price(file: Vec<u8>) -> String {
    let (report, items) = read(file);
    assert_eq!(items.len(), 1, "{report:?}");
    let (_, money) = items[0].price().unwrap();
    format!("{} {}", money.amount, money.currency)
}

#[test]
fn rounding_keeps_the_places_of_the_currency_and_all_but_half_a_per_cent() {
    for (code, value, expected) in [
        ("0.00", "16.5917", "16.59 EUR"),
        ("#,##0", "2.49", "2.49 EUR"),
        ("0.0", "1216.5917", "1216.59 EUR"),
        ("0.00", "0.0149", "0.0149 EUR"),
        ("0.00", "0.8039", "0.80 EUR"),
        ("0.00", "0.8041", "0.8041 EUR"),
        ("0.00", "16.5917", "16.592 KWD"),
        ("0", "1216.497", "1216.00 JPY"),
        ("0", "12.4", "12.40 JPY"),
    ] {
        let (_, currency) = expected.split_once(' ').unwrap();
        assert_eq!(price(list(&format!("Price {currency}"), code, value)), expected, "{code}");
    }
}

#[test]
fn a_unit_in_the_format_counts_as_in_a_text() {
    for (heading, code, expected) in [
        ("Price", r#"0.00" €/100 St.""#, "0.042 EUR"),
        ("Price", r"0.00\ \€\/\1\0\0\ \S\t\.", "0.042 EUR"),
        ("Price", "0.00 €/100", "0.042 EUR"),
        ("Price", r#"[$£-809]#,##0.00" per 1,000";-0"#, "0.0042 GBP"),
        ("Price", r#"General" CHF je 10 Stück""#, "0.42 CHF"),
        ("Price", r#"0.00" USD/kg""#, "4.20 USD"),
        ("Price EUR", r#"0.00"/100 m""#, "0.042 EUR"),
        ("Price per 100", r#"0.00" €/100 St.""#, "0.042 EUR"),
        ("Price EUR", r#"0.0" ct""#, "0.042 EUR"),
        ("Price EUR cents", r#"0.0" ct""#, "0.042 EUR"),
        ("Price", r#"[=0]"on request";0.00" €/100 m""#, "0.042 EUR"),
        ("Price", r#"[>50]0" €/100 m";0.00" €""#, "4.20 EUR"),
        ("Price EUR", "# ??/100", "4.20 EUR"),
    ] {
        assert_eq!(price(list(heading, code, "4.2")), expected, "{heading}: {code}");
    }
    assert_eq!(read(list("Price", r#"0.00" €/kg""#, "4.2")).1[0].fields["price_per"], "kg");
}

#[test]
fn an_unclear_unit_causes_a_warning_until_price_per_is_set() {
    let warns = |code, price_per| {
        let settings = FeedSettings { price_per, ..FeedSettings::default() };
        let (report, _) = read_with(list("Price EUR", code, "4.2"), &settings, Scope::Whole);
        report.warnings.iter().any(|text| text.contains("`price_per`"))
    };
    for code in [r#"0.00" € (50er)""#, r#"0.0" T€""#, r#"0.00" ct/kWh""#, r#"[>50]0" €/100 m";0.00"#] {
        assert!(warns(code, None) && !warns(code, Some(1)), "{code}");
    }
    for code in
        ["General", "GENERAL", "G/標準", "@", "0.00E+00", r#"0",- €""#, r#"_-* #,##0.00\ "€"_-"#, r#"0.00" € net""#]
    {
        assert!(!warns(code, None), "{code}");
    }
}

#[test]
fn opendocument_shows_a_price_by_the_section_for_positive_numbers() {
    for (kind, condition, expected) in [
        ("number-style", ">0", "0.12492 EUR"),
        ("currency-style", ">=0", "0.12492 EUR"),
        ("text-style", ">0", "0.12492 EUR"),
        ("number-style", ">10", "12.4917 EUR"),
        ("number-style", "&lt;0", "12.49 EUR"),
    ] {
        let content = format!(
            r#"<{kind} name="N"><number decimal-places="0"/>
                 <map condition="value(){condition}" apply-style-name="P"/></{kind}>
               <number-style name="P"><number decimal-places="3"/><text> €/100 St.</text></number-style>
               <style name="price" data-style-name="N"/>
               <spreadsheet><table name="A">
                 <table-row><table-cell><p>SKU</p></table-cell><table-cell><p>Price EUR</p></table-cell></table-row>
                 <table-row><table-cell><p>a</p></table-cell>
                   <table-cell style-name="price" value-type="float" value="12.4917"/></table-row>
               </table></spreadsheet>"#
        );
        assert_eq!(price(zipped(&[("mimetype", b""), ("content.xml", content.as_bytes())])), expected, "{condition}");
    }
}

#[test]
fn a_duration_or_a_time_of_day_is_no_date() {
    for (code, days, date, expected) in [
        ("[h]:mm", "1.5", "1900-01-01T12:00:00.000", "36:00:00"),
        ("[HH]", "100", "1900-04-09T00:00:00.000", "2400:00:00"),
        ("h:mm AM/PM", "0.53125", "1899-12-31T12:45:00.000", "12:45:00"),
        ("mm:ss.0", "0.003125", "1899-12-31T00:04:30.000", "00:04:30"),
        ("h:mm", "46154.5", "2026-05-12T12:00:00.000", "2026-05-12 12:00:00"),
        ("[Magenta]d-mmm", "46154", "2026-05-12T00:00:00.000", "2026-05-12"),
    ] {
        assert_eq!(only_sheet(&list("Time", code, days))[&(2, 1)], expected);
        let style = format!(r#"<Style ID="s"><NumberFormat Format="{code}"/></Style>"#);
        let row = format!(r#"<Row><Cell StyleID="s"><Data Type="DateTime">{date}</Data></Cell></Row>"#);
        assert_eq!(only_sheet(&excel_xml(&style, &row))[&(1, 0)], expected);
    }
}

#[test]
fn a_field_has_the_unit_that_the_format_shows_and_all_digits() {
    for (code, value, expected) in [
        ("0%", "0.95", "95%"),
        ("0%", "0.955", "96%"),
        ("0%", "-0.001", "0%"),
        ("0.00%", "0.07", "7.00%"),
        ("0.0 %;[Red]-0.0 %", "-1.2345", "-123.5 %"),
        (r#"0.00"%""#, "0.95", "0.95%"),
        (r#"0.0" kg""#, "2.25", "2.25 kg"),
        (r#"General" °C""#, "95", "95 °C"),
        (r#"0.0," t""#, "2500.5", "2500.5"),
        (r#""Bin "0"#, "2.5", "2.5"),
        ("0.00", "0.95", "0.95"),
    ] {
        for heading in ["Fill", "Stock"] {
            assert_eq!(
                without_price(list(heading, code, value))[0].fields[&heading.to_lowercase()],
                expected,
                "{heading} {code}"
            );
        }
    }
    for (code, value, expected) in [
        ("0", "1234567890123450", "1234567890123450"),
        ("yyyy-mm-dd hh:mm:ss.000", "46000.500008681", "2025-12-09 12:00:00.750"),
        ("yyyy-mm-dd hh:mm:ss.0", "46000", "2025-12-09 00:00:00.0"),
    ] {
        assert_eq!(without_price(list("Value", code, value))[0].fields["value"], expected);
    }
}

#[test]
fn a_format_changes_no_id_and_a_key_that_may_have_lost_digits_is_bad() {
    let ids = |code, value| {
        let settings = serde_json::from_str(r#"{"name": "a", "columns": {"price": ""}, "key": ["Rate"]}"#).unwrap();
        Vec::from_iter(read_with(list("Rate", code, value), &settings, Scope::Whole).1.into_iter().map(|item| item.id))
    };
    assert_eq!(ids("0%", "0.19"), ids("0.00", "0.19"));
    assert_eq!([ids("0", "123456789012345").len(), ids("0", "1234567890123450").len()], [1, 0]);
}

#[test]
fn opendocument_shows_percentages_and_units_too() {
    let content = r#"<percentage-style name="p"><number decimal-places="1"/><text> %</text></percentage-style>
        <number-style name="k"><number decimal-places="0"/><text> kg</text></number-style>
        <style name="P" data-style-name="p"/><style name="K" data-style-name="k"/>
        <spreadsheet><table name="A"><table-row><table-cell><p>SKU</p></table-cell><table-cell><p>Fill</p></table-cell>
        <table-cell><p>Load</p></table-cell></table-row><table-row><table-cell><p>T1</p></table-cell>
        <table-cell style-name="P" value-type="percentage" value="0.95"/>
        <table-cell style-name="K" value-type="float" value="2"/></table-row></table></spreadsheet>"#;
    let items = without_price(zipped(&[("mimetype", b""), ("content.xml", content.as_bytes())]));
    assert_eq!([&items[0].fields["fill"], &items[0].fields["load"]], ["95.0 %", "2 kg"]);
}

fn without_price(file: Vec<u8>) -> Vec<Item> {
    let settings = serde_json::from_str(r#"{"name": "acme", "columns": {"price": ""}}"#).unwrap();
    read_with(file, &settings, Scope::Whole).1
}
