//! The headings of prices that release 0.2 knows.
//!
//! That release stored any other column as a text field. Such a column keeps its text field, even if it now is the price.

use symphony_feed::{
    cell::Row,
    columns::roles::forms,
    vocabulary::{compact, is_in, words::split_words},
};

/// The headings of prices have four ranks, the best first: these plain words, `USUAL_PRICES`, any other heading that
/// contains a plain word, and `LIST_PRICES`.
const PLAIN_PRICES: &str = "price preis prix precio";

const USUAL_PRICES: &str = "\
    unitprice priceperunit priceeach netprice pricenet yourprice cost costprice unitcost purchaseprice tradeprice \
    dealerprice wholesaleprice sellingprice salesprice saleprice grossprice pricegross priceexclvat priceinclvat \
    priceexvat priceincvat einzelpreis stuckpreis stueckpreis preisstuck preisprostuck nettopreis preisnetto netto \
    bruttopreis preisbrutto brutto ek ekpreis eknetto einkaufspreis ihrpreis handlerpreis haendlerpreis hek vk \
    vkpreis vknetto vkbrutto verkaufspreis prixunitaire prixht prixttc prixnet prixunitaireht prixunitairettc puht \
    pu prixdachat prixachat prixdevente tarif tarifht preciounitario precioneto preciosiniva precioconiva \
    preciodecompra preciodeventa precioventa preciounidad coste costo pvd tarifa";

const LIST_PRICES: &str = "listprice retailprice rrp msrp uvp listenpreis prixpublic prixconseille pvp";

/// Words that keep a heading from the third rank, as "group" does in "Price group".
const NOT_PRICE: &str = "list liste lista group gruppe groupe grupo date datum fecha unit einheit unite unidad code type \
                         change old alt alter ancien anterior previous total per pro par por";

/// Most words of a heading of the third rank.
const PRICE_WORDS_MAX: usize = 6;

/// Returns the column that the release takes for the price; none if it refuses the list.
pub(super) fn find(headings: &Row) -> Option<usize> {
    let rank = |text: &str| {
        let forms = forms(text);
        let words: Vec<_> = split_words(text).map(compact).collect();
        let is_listed = |list| forms.iter().any(|form| is_in(list, form));
        let has = |list| words.iter().any(|word| is_in(list, word));
        let is_other =
            words.len() <= PRICE_WORDS_MAX && has(PLAIN_PRICES) && !has(NOT_PRICE) && !is_listed(LIST_PRICES);
        [is_listed(PLAIN_PRICES), is_listed(USUAL_PRICES), is_other, is_listed(LIST_PRICES)]
            .iter()
            .position(|fits| *fits)
    };
    let ranked: Vec<_> = headings.filled().filter_map(|(column, cell)| Some((rank(&cell.text)?, column))).collect();
    let (best, column) = ranked.iter().min()?;
    (ranked.iter().filter(|(rank, _)| rank == best).count() == 1).then_some(*column)
}
