//! Prices in markup and text. An expectation is the price, then `was` and the old price, then the doubt.

use symphony_extract::money;

use crate::{Page, compare, show};

fn check(cases: &[(&str, &str)]) {
    compare(cases, |markup| Page::around(markup).price());
}

#[test]
fn money_is_read_whatever_the_place_it_comes_from() {
    check(&[
        ("€ 1.234,50", "1234.50 EUR"),
        ("1,234.50 USD", "1234.50 USD"),
        ("12.30 €", "12.30 EUR"),
        ("£5", "5.00 GBP"),
        ("€1.234", "1234.00 EUR"),
        ("$1,234", "1234.00 USD"),
        ("KWD 1.234", "1.234 KWD"),
        ("1 234,50\u{a0}€", "1234.50 EUR"),
        ("CHF 1'234.50", "1234.50 CHF"),
        ("Fr. 12.–", "12.00 CHF"),
        ("12,- €", "12.00 EUR"),
        ("₹12,34,567.00", "1234567.00 INR"),
        ("¥1,200", "1200 JPY"),
        ("¥ 980", "980 JPY"),
        ("-€5.00", "-5.00 EUR"),
        ("€ -5", "-5.00 EUR"),
        ("- 5,20 EUR", "-5.20 EUR"),
        ("-€0.00", "0.00 EUR"),
        ("Price: US$ 9.99 incl. VAT", "9.99 USD"),
        ("$5 CAD", "5.00 CAD"),
        ("2 for €5", "5.00 EUR"),
        ("€5 – €8", "5.00 EUR"),
        ("All 7 for 12.30 EUR", "12.30 EUR"),
        ("129,00 zł", "129.00 PLN"),
        ("1 299 Kč", "1299.00 CZK"),
        ("199 kr", "199.00 XXX Currency"),
        ("12.30", "12.30 XXX Currency"),
        ("EUR 0,1234", "0.1234 EUR"),
        ("19.9900 EUR", "19.99 EUR"),
        ("5 euros", "5.00 EUR"),
        ("5 Euromillions", "5.00 XXX NoPrice"),
    ]);
}

#[test]
fn cents_that_are_set_apart_belong_to_the_price() {
    check(&[
        ("$39<sup>85</sup>", "39.85 USD"),
        ("<sup>$</sup>1,039<sup>85</sup>", "1039.85 USD"),
        ("<small>€</small>1.039<small>85</small>", "1039.85 EUR"),
        ("<b>8</b><i>29</i> €", "8.29 EUR"),
        ("<b>8</b> <i>29</i> <i>€</i>", "8.29 EUR"),
        ("<b>8</b><i>29 €</i>", "8.29 EUR"),
        ("<p>£8</p><p>29</p>", "8.29 GBP"),
        ("Only $8<i>29</i>", "8.29 USD"),
        ("$8 <i class=priceCents>29</i> each", "8.29 USD"),
        ("$8<sup>29/lb</sup>", "8.29 USD"),
        ("34€<sup>50</sup>", "34.50 EUR"),
        ("34<sup>€50</sup>", "34.50 EUR"),
        ("34 € <sup>50</sup>", "34.50 EUR"),
        ("34<sup>€</sup><sub>,50</sub>", "34.50 EUR"),
        ("<b>34</b> <b>€</b> <b>50</b>", "34.50 EUR"),
        ("34€50", "34.50 EUR"),
        ("<b>1 034,</b>\n <b>50</b> zł", "1034.50 PLN"),
        ("34,\n 50 zł", "34.50 PLN"),
        ("<b>$16</b> <b>.25</b>", "16.25 USD"),
        ("<b>$16</b> <b>.</b> <b>25</b>", "16.25 USD"),
        ("<p>£</p><p>16.</p><p>25</p>", "16.25 GBP"),
        ("$<b>16<i>.</i></b><b>25</b>", "16.25 USD"),
        ("$<!-- -->16<!-- -->.<!-- -->25", "16.25 USD"),
        ("$<i>1</i><i>,</i><i>216</i><i>.</i><i>25</i>", "1216.25 USD"),
        ("<i>1</i> <i>216</i> Kč", "1216.00 CZK"),
        ("€<i>1</i><i>6</i><i>,</i><i>2</i><i>5</i>", "16.25 EUR"),
        ("$16²⁵", "16.25 USD"),
        ("KD 16<sup>250</sup>", "16.250 KWD"),
        ("16<small>.900</small> ₫", "16900 VND"),
        ("16:50 kr", "16.50 XXX Currency"),
        ("16<sup>,-</sup> €", "16.00 EUR"),
        ("19,85<sup>2</sup> €", "19.85 EUR"),
        ("19,85<sup>12</sup> €", "19.85 EUR"),
        ("19<sup>2</sup> €", "19.00 EUR"),
        ("19<sup>1,2</sup> €", "19.00 EUR"),
        ("19 €<sup>2)</sup>", "19.00 EUR"),
        ("19,85² €", "19.85 EUR"),
        ("19,85* €", "19.85 EUR"),
        ("980<sup>12</sup>円", "980 JPY"),
        ("<b>Size 42</b><b>90 €</b>", "90.00 EUR Digits"),
        ("$39 85", "39.00 USD Digits"),
        ("<i>$</i><i>39</i><i>85</i>", "39.85 USD"),
        ("<b>1 039</b><sup>85</sup> <b>zł</b>", "1039.85 PLN"),
        ("<b>1,039</b><b>.</b><b>85</b> USD", "1039.85 USD"),
        ("R$ <b>1.039</b><b>,85</b>", "1039.85 BRL"),
        ("£39.<sup>85</sup>", "39.85 GBP"),
        ("£39<sup>85p</sup>", "39.85 GBP"),
        ("$0<sup>85</sup>", "0.85 USD"),
        ("$39<sup>85*</sup>", "39.85 USD"),
        ("$39<sup>85</sup><sup>1</sup>", "39.85 USD"),
        ("<b>39,</b><b>85 €</b> inkl. MwSt.", "39.85 EUR"),
        ("<b>39,</b> <b>85</b>", "39.85 XXX Currency"),
        ("<s>49€<sup>90</sup></s> 39€<sup>85</sup>", "39.85 EUR was 49.90"),
        ("<b class=price>$39</b><b class=price-unit>85</b>", "39.00 USD"),
        ("¥39<sup>85</sup> CNY", "39.85 CNY"),
    ]);
}

#[test]
fn neighboring_text_is_not_part_of_the_price() {
    check(&[
        ("<b>€13.49</b><b>15% off</b>", "13.49 EUR"),
        ("<b>€13</b><b>15% off</b>", "13.00 EUR"),
        ("<b>€13</b><b>15</b>%", "13.00 EUR"),
        ("<b>-15%</b><b>13,49 €</b>", "13.49 EUR"),
        ("<b>$13</b><b>15 sold</b>", "13.00 USD"),
        ("<b>$13</b> <b>150</b> reviews", "13.00 USD"),
        ("<b>$13</b><b class=review-count>15</b>", "13.00 USD"),
        ("<b>4.5</b><b>$13</b>", "13.00 USD"),
        ("<b>Size 42</b><b>€130</b>", "130.00 EUR"),
        ("Size 42 €90", "90.00 EUR"),
        ("$15 100% cotton", "15.00 USD"),
        ("€5 500 g", "5.00 EUR"),
        ("12,99 € 500 g", "12.99 EUR"),
        ("<p>2</p><p>499 Kč</p>", "499.00 CZK"),
        ("<b hidden>€1.00</b>€4.10", "4.10 EUR"),
        ("<b style='DISPLAY : none !important'>€1.00</b>€4.10", "4.10 EUR"),
        ("<b class='a d-none'>€1.00</b>€4.10", "4.10 EUR"),
        ("<b class='d-none d-md-block'>€4.10</b>", "4.10 EUR"),
        ("<b class=overflow-hidden>€4.10</b>", "4.10 EUR"),
        ("<template><b>€1.00</b></template><svg><title>€2</title></svg>€4.10", "4.10 EUR"),
        ("<b hidden>€4.10</b>", "4.10 EUR NotShown"),
        ("<b class=a-offscreen>$17.30</b><b aria-hidden=true>$17<i>30</i></b>", "17.30 USD"),
        ("<b class=visually-hidden>$17.30</b><b aria-hidden=true>$1730</b>", "17.30 USD"),
        ("<b class=sr-only>17 dollars and 30 cents</b><b aria-hidden=true>$17.30</b>", "17.30 USD"),
        ("<b class=sr-only>$17.30</b>", "17.30 USD"),
        ("<b>$17.30</b><b>$17.30</b>", "17.30 USD"),
        ("<b class=sr-only>Now 17 dollars 30</b><b aria-hidden=true>$17.30</b>", "17.30 USD"),
        ("<b>$9</b><b>2 left</b>", "9.00 USD"),
        ("<b>$9.99</b><b>2</b>", "9.99 USD"),
        ("<b>9,99</b><b>€</b><b>12 Stück</b>", "9.99 EUR"),
        ("<b>9</b><b>€</b><b>12 Stück</b>", "9.00 EUR"),
        ("<b>3</b><b>$9.99</b>", "9.99 USD"),
        ("<b>3</b><b>9,99 €</b>", "9.99 EUR"),
        ("<b>SKU 12</b><b>$49</b>", "49.00 USD"),
        ("<b>12</b><b>$49</b>", "49.00 USD"),
        ("<b>12</b><b>€49</b>", "12.49 EUR Digits"),
        ("$9<br>12 colors", "9.00 USD"),
    ]);
}

#[test]
fn an_old_price_is_not_the_price() {
    check(&[
        ("<del>€70</del> <ins>€55</ins>", "55.00 EUR was 70.00"),
        ("<b>€55</b><strike>€70</strike>", "55.00 EUR was 70.00"),
        ("<s>70</s><b>55</b> €", "55.00 EUR was 70.00"),
        ("€ <s>70</s> 55", "55.00 EUR was 70.00"),
        ("<s>70,00 €</s>55,00 €", "55.00 EUR was 70.00"),
        ("<s>$70<sup>50</sup></s>$55<sup>25</sup>", "55.25 USD was 70.50"),
        ("<b style='color:red;text-decoration: red line-through'>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=line-through>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=price--old>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=Tile_wasPrice__x1>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=compare-at-price>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=regular-price>€70</b> €55", "55.00 EUR was 70.00"),
        ("<b class=regular-price>€70</b>", "70.00 EUR"),
        ("<b class='has-old-price gold-price'>€55</b>", "55.00 EUR"),
        ("<s>$0.00</s> $55", "55.00 USD"),
        ("Was £12.00 Now £9.00", "9.00 GBP was 12.00"),
        ("£9.00 RRP £12.00", "9.00 GBP was 12.00"),
        ("UVP 70,00 € 55,00 €", "55.00 EUR was 70.00"),
        ("55 € statt 70 €", "55.00 EUR was 70.00"),
        ("statt 70,- nur 55,- €", "55.00 EUR was 70.00"),
        ("55 € au lieu de 70 €", "55.00 EUR was 70.00"),
        ("De R$ 70,00 por R$ 55,00", "55.00 BRL was 70.00"),
        ("Regular price $70 Sale price $55", "55.00 USD was 70.00"),
        ("Regular price $70", "70.00 USD"),
        ("<del>€70</del><b class=screen-reader-text>Original price was: €70.</b><ins>€55</ins>", "55.00 EUR was 70.00"),
        ("<del>€70</del>", "70.00 EUR NotShown"),
        ("<del>€70</del> 3 left", "was 70.00 NotShown"),
        ("<b class='price is-old'>€70</b><b class=price>€55</b>", "55.00 EUR was 70.00"),
        ("<b class='original-price current-price'>€70</b><b class=current-price>€55</b>", "55.00 EUR was 70.00"),
        ("<b class=prev>€55</b>", "55.00 EUR"),
        ("<del>70</del> <ins>55</ins>", "55.00 XXX was 70.00 Currency"),
        ("<del>$70</del> - $55", "55.00 USD was 70.00"),
        ("<del>$90</del><del>$70</del>$55", "55.00 USD was 90.00"),
        ("$55 (was $70)", "55.00 USD was 70.00"),
        ("Was: <s>$70</s> Save: $15 $55", "55.00 USD was 70.00"),
        ("<del>70 €</del><b>-21%</b><b>55 €</b>", "55.00 EUR was 70.00"),
    ]);
}

#[test]
fn savings_fees_and_unit_prices_are_not_the_price() {
    check(&[
        ("Save €5 €20", "20.00 EUR"),
        ("€20 You save: €5 (20%)", "20.00 EUR"),
        ("$5 off $20", "20.00 USD"),
        ("Save 20% $40", "40.00 USD"),
        ("20% off $40", "40.00 USD"),
        ("$20 -$5", "20.00 USD"),
        ("Discount price $20", "20.00 USD"),
        ("Free shipping $20", "20.00 USD"),
        ("$20 + $5 shipping", "20.00 USD"),
        ("$20 Free shipping over $50", "20.00 USD"),
        ("20 € zzgl. Versand", "20.00 EUR"),
        ("(9,98 €/kg) 4,99 €", "4.99 EUR"),
        ("4,99 € 1 kg = 9,98 €", "4.99 EUR"),
        ("£1.20 per 100g £3.00", "3.00 GBP"),
        ("$4.99/lb", "4.99 USD"),
        ("3 for $10 or $4 each", "4.00 USD"),
        ("12x de R$ 10,00 R$ 110,00", "110.00 BRL"),
        ("€10 (£8.50)", "10.00 EUR"),
        ("from €10", "10.00 EUR"),
        ("Shipping: €4.95", "4.95 EUR NoPrice"),
        ("<b>$20</b><b>$15</b>", "20.00 USD SeveralPrices"),
        ("20 € 15 €", "20.00 EUR SeveralPrices"),
        ("20€ 15€", "20.00 EUR SeveralPrices"),
        ("20 € UVP 15 €", "20.00 EUR SeveralPrices"),
    ]);
}

#[test]
fn the_dot_of_an_abbreviation_is_not_decimal() {
    check(&[
        ("Rs.349", "349.00 XXX Currency"),
        ("Rs. 1,349/-", "1349.00 XXX Currency"),
        ("<b>Rs.</b><b>49</b>", "49.00 XXX Currency"),
        ("Rs<b>.49</b>", "49.00 XXX Currency"),
        ("₹.349", "349.00 INR"),
        ("Rp.250.000", "250000.00 IDR"),
        ("Fr.35", "35.00 CHF"),
        ("S/.35", "35.00 PEN"),
        ("Tk.35", "35.00 BDT"),
        ("د.إ.35", "35.00 AED"),
        ("ca.35 €", "35.00 EUR"),
        ("only...35 €", "35.00 EUR"),
        ("$.35", "0.35 USD"),
        ("$<sup>.35</sup>", "0.35 USD"),
        ("35¢", "0.35 USD"),
        ("35p", "0.35 GBP"),
        ("$1.2M", "1200000.00 USD"),
        ("$12 M", "12.00 USD"),
        ("1,5 Mio. €", "1500000.00 EUR"),
        ("1.2万円", "12000 JPY"),
        ("1万2000円", "12000 JPY"),
    ]);
}

#[test]
fn only_a_minus_makes_a_price_negative() {
    check(&[
        ("Small - $11", "11.00 USD"),
        ("Small-$11", "11.00 USD"),
        ("Small – 11 €", "11.00 EUR"),
        ("<b>Small</b><b>-</b><b>$11</b>", "11.00 USD"),
        ("Pack of 6 - 20 €", "20.00 EUR"),
        ("500 g - 20 €", "20.00 EUR"),
        ("Size 10 - $20", "20.00 USD"),
        ("11,00 - 21,00 €", "11.00 EUR"),
        ("9-21 €", "9.00 EUR"),
        ("9€-21€", "9.00 EUR"),
        ("$9-$21", "9.00 USD"),
        ("$9 to $21 CAD", "9.00 CAD"),
        ("9,- – 21,- €", "9.00 EUR"),
        ("1,000円～2,000円", "1000 JPY"),
        ("<s>$30 – $40</s> $9 – $21", "9.00 USD was 30.00"),
        ("−4 €", "-4.00 EUR"),
        ("$-4", "-4.00 USD"),
        ("Balance: -$4", "-4.00 USD"),
        ("$9.99 - $15", "9.99 USD"),
        ("Small — $11", "11.00 USD"),
        ("Size 2-$11", "11.00 USD"),
        ("Blue (S) - 11 €", "11.00 EUR"),
        ("$11 - in stock", "11.00 USD"),
        ("USD - 11", "11.00 USD"),
    ]);
}

#[test]
fn the_text_names_the_currency() {
    check(&[
        ("NZD $14", "14.00 NZD"),
        ("$14 (AUD)", "14.00 AUD"),
        ("$14 US", "14.00 USD"),
        ("Price in CAD: $14", "14.00 CAD"),
        ("NZ $14", "14.00 NZD"),
        ("Can$14", "14.00 CAD"),
        ("14,00 $ CA", "14.00 CAD"),
        ("AR$ 1.400", "1400.00 ARS"),
        ("CLP$14.990", "14990 CLP"),
        ("JP¥1,400", "1400 JPY"),
        ("CN¥14.50", "14.50 CNY"),
        ("¥14.50", "14.5 JPY Currency"),
        ("14元", "14.00 CNY"),
        ("14,000원", "14000 KRW"),
        ("1,400円(税込)", "1400 JPY"),
        ("1 400 ГРН", "1400.00 UAH"),
        ("1 400 р.", "1400.00 RUB"),
        ("14.000đ", "14000 VND"),
        ("RM14.90", "14.90 MYR"),
        ("R 140", "140.00 ZAR"),
        ("14 usd", "14.00 USD"),
        ("ALL 3 FOR $14", "14.00 USD"),
        ("$14 TOP", "14.00 USD"),
        ("\u{200f}14.90\u{a0}\u{200f}₪", "14.90 ILS"),
        ("$1\u{200b}4", "14.00 USD"),
        ("١٬٢٣٤٫٥٠ ر.س", "1234.50 SAR"),
        ("۱۴۰٬۰۰۰ تومان", "140000.00 XXX Currency"),
        ("₹१,४००", "1400.00 INR"),
        ("๑๔๐ บาท", "140.00 THB"),
        ("＄１４．５０", "14.50 USD"),
        ("C $14", "14.00 CAD"),
        ("Vitamin C $14", "14.00 USD"),
        ("R<b>$</b> 14,00", "14.00 BRL"),
        ("5 LB £14", "14.00 GBP"),
        ("<b>HK</b><b>$</b><b>14</b>", "14.00 HKD"),
        ("<b>$14</b> <b>CAD</b>", "14.00 CAD"),
        ("14 $ US", "14.00 USD"),
        ("EUR14", "14.00 EUR"),
        ("14 ZŁ", "14.00 PLN"),
        ("1 400 Ft", "1400.00 HUF"),
        ("14 د.إ", "14.00 AED"),
    ]);
}

#[test]
fn a_number_that_is_no_price_yields_none() {
    check(&[
        ("free", ""),
        ("€", ""),
        ("1.2.3 €", ""),
        ("25 % Rabatt", ""),
        ("Save up to 25%", ""),
        ("Only 3 left", ""),
        ("In stock: 3", ""),
        ("Ships in 3-5 days", ""),
        ("2-year warranty", ""),
        ("4.5 stars", ""),
        ("4.5/5", ""),
        ("Buy 1 get 1 free", ""),
        ("Call 555-0134 for price", ""),
        ("Item #4711", ""),
        ("Available from 12.03.2027", ""),
        ("<b hidden>€0.00</b>Sold out", ""),
        ("Save €5", "NoPrice"),
        ("Free shipping over $50", "NoPrice"),
        ("%25 indirim", ""),
        ("(12 reviews)", ""),
        ("Save 1/3", ""),
        ("Tel. 030 1234", ""),
    ]);
}

#[test]
fn the_look_of_the_selected_element_does_not_count() {
    let cases = [
        ("<s class=v>€70</s>", "70.00 EUR"),
        ("<b class=v hidden>€70</b>", "70.00 EUR"),
        ("<b class='v old-price'><s>€70</s></b>", "70.00 EUR"),
        ("<b class='v savings'>Save €5</b>", "5.00 EUR"),
    ];
    compare(&cases, |markup| Page::new(markup).price());
}

#[test]
fn the_first_match_that_is_shown_has_the_price() {
    let cases = [
        ("<b class=v>new</b><b class=v>€5</b><b class=v>€6</b>", "5.00 EUR"),
        ("<del><b class=v>€7</b></del><b class=v>€5</b>", "5.00 EUR"),
        ("<b class=v hidden>€7</b><b class=v>€5</b>", "5.00 EUR"),
        ("<div hidden><s class=v>€7</s><b class=v>€5</b></div>", "5.00 EUR"),
        ("<s class=v>€7</s><s class=v>€5</s>", "7.00 EUR"),
    ];
    compare(&cases, |markup| Page::new(markup).price());
}

#[test]
fn a_point_in_data_is_decimal() {
    let page = Page::new("");
    let cases = [
        ("19.990|EUR", "19.99 EUR"),
        ("1.500|usd", "1.50 USD"),
        ("1.299,00|EUR", "1299.00 EUR"),
        ("1,299|USD", "1299.00 USD"),
        ("19,99|€", "19.99 EUR"),
        ("$5|", "5.00 USD"),
        ("$5|CAD", "5.00 CAD"),
        ("5|", "5.00 XXX Currency"),
        ("5|BTC", "5.00 XXX Currency"),
        ("1.5e3|JPY", "1500 JPY"),
        ("19.990000000000002|EUR", "19.99 EUR"),
        ("19.990|CLP", "19.99 CLP Separator"),
        ("NaN|EUR", ""),
        ("|EUR", ""),
    ];
    compare(&cases, |data| {
        let (amount, currency) = data.split_once('|').unwrap();
        show(&money::from_data(amount, Some(currency), &page.locale()))
    });
}

#[test]
fn a_currency_is_found_in_any_text() {
    for (text, expected) in
        [("ab 5 €", true), ("CHF", true), ("R 50", true), ("ALL Europe", false), ("50 krill", false)]
    {
        assert_eq!(money::has_currency(text), expected, "{text}");
    }
}
