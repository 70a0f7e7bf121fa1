//! The words of tables in English, German, French, Spanish, Dutch, Italian, Portuguese, Polish, Russian and
//! Ukrainian, as [`compact`] returns them. Those for the headings of amounts are in [`money_heading`].

pub mod hint;
pub mod minor_units;
pub mod money_heading;
pub mod words;

use std::{collections::HashSet, sync::OnceLock};

use symphony_model::{
    feed::ColumnRole,
    text::{Phrases, fold},
};

/// The headings of each role. Those of an earlier group are preferred.
///
/// The words before a `|` choose the key of a feed that remembers none. Add words only after it, or ids would change.
pub(crate) const HEADINGS: [(ColumnRole, &[&str]); 7] = [
    (
        ColumnRole::Sku,
        &[
            "sku articlenumber articleno articlenr artno artnr itemnumber itemno itemnr itemcode itemid productcode \
             productnumber productno productid articlecode articleid stockcode suppliersku artikelnummer artikelnr \
             artnummer artikelid artikelcode bestellnummer bestellnr bestnr produktnummer produktnr codearticle \
             codeproduit numerodarticle numeroarticle ndarticle nodarticle narticle noarticle refarticle referencearticle \
             referenceproduit refproduit referencefournisseur codigodearticulo codigoarticulo codarticulo \
             numerodearticulo ndearticulo narticulo noarticulo codigodeproducto codigoproducto \
             | variantsku productsku itemsku skucode skuid shopsku sellersku merchantsku vendorsku ordercode \
             ordernumber orderno ordernr stocknumber stockno supplieraid supplierpid supplieritemnumber \
             merchantproductid offerid aid artikelnummerimshop lieferantenartikelnummer ugs artikelno productnummer \
             productnr bestelnummer bestelnr codicearticolo codart codarticolo codiceprodotto codigodoproduto \
             codigoproduto codproduto codigodoartigo codigoartigo kodproduktu kodtowaru indeks nrkatalogowy \
             numerkatalogowy nrartykulu numerartykulu артикул арт кодтовара кодтовару",
            "reference ref referencia partnumber partno catalognumber catalogueno catno materialnummer materialnr \
             teilenummer sachnummer code codigo cod \
             | partnr partcode vendorcode supplierreference referentie codice riferimento kod symbol код",
            "mpn herstellernummer id \
             | awproductid uniqueid identifier идентификатор ідентифікатор",
        ],
    ),
    (
        ColumnRole::Gtin,
        &["gtin ean ean13 ean8 gtin13 gtin14 gtin12 gtin8 eancode eannummer eannr eannumber eangtin gtinean eanupc \
           upcean upc upccode barcode strichcode codeean codeean13 codebarre codebarres codeabarres gencod gencode \
           codigoean codigodebarras codigobarras \
             | eans variantbarcode gtinupceanorisbn eanbarcode barcodes streepjescode codiceean codiceabarre kodean \
             kodkreskowy штрихкод"],
    ),
    (
        ColumnRole::Name,
        &[
            "name productname itemname articlename title producttitle artikelname produktname bezeichnung \
             artikelbezeichnung produktbezeichnung bezeichnung1 titel nom nomduproduit nomproduit nomdelarticle designation \
             libelle libellearticle libelleproduit intitule nombre nombredelproducto nombreproducto nombredelarticulo \
             denominacion titulo \
             | naam productnaam artikelnaam omschrijving artikelomschrijving nome nomeprodotto titolo nomedoproduto \
             designacao nazwa nazwaproduktu nazwatowaru наименование название наименованиетовара названиетовара \
             названиепозиции номенклатура наименування назва назватовару назвапозиціі",
            "product produkt produit producto item article artikel articulo kurztext benennung artikeltext \
             | descriptionshort articolo prodotto produto artigo towar товар",
            "description productdescription itemdescription shortdescription beschreibung artikelbeschreibung descripcion \
             | desc text beschrijving descrizione descricao opis описание опис art",
        ],
    ),
    (
        ColumnRole::Currency,
        &["currency currencycode curr ccy wahrung waehrung whg wkz devise monnaie moneda divisa \
             currencyid pricecurrency valuta munt moeda waluta валюта"],
    ),
    (
        ColumnRole::Availability,
        &[
            "availability stock instock stocklevel stockqty stockquantity stockstatus qtyinstock quantityinstock onhand \
             qtyonhand inventory available availableqty qtyavailable quantityavailable bestand lagerbestand verfugbarkeit \
             verfuegbarkeit verfugbar verfuegbar lieferbar lieferbarkeit lieferstatus auflager lagermenge disponibilite \
             disponible dispo enstock quantiteenstock quantitedisponible stockdisponible existencias existencia \
             disponibilidad inventario qteenstock qtestock qtedisponible qtedispo stockdispo stockactuel stockactual \
             cantidaddisponible cantidadenstock unidadesdisponibles stockonhand availablequantity availablestock \
             unitsinstock quantityonhand verfugbaremenge verfuegbaremenge bestandsmenge lagerstand \
             isinstock vorratig stockcount inventoryqty inventoryquantity quantitytosellonfacebook voorraad \
             opvoorraad beschikbaarheid beschikbaar leverbaar disponibilita disponibile giacenza estoque emestoque \
             disponibilidade dostepnosc stanmagazynowy наличие вналичии остаток остатки наявність внаявності залишок \
             залишки",
            "qty quantity lager menge quantite qte cantidad \
             count aantal magazzino quantita qta quantidade qtd stan ilosc количество колво кількість склад",
        ],
    ),
    (
        ColumnRole::Url,
        &["url link producturl productlink deeplink produktlink lien enlace \
             produkturl externalurl merchantdeeplink landingurl awdeeplink ссылка посилання"],
    ),
    (
        ColumnRole::PriceUnit,
        &[
            "priceunit priceper pricequantity priceqty pricebasis per preiseinheit preiseinh preismenge preisbasis preisje \
           preispro preisper pe je pro unitedeprix prixpar preciopor prijseenheid prijsper prezzoper cenaza ценаза",
        ],
    ),
];

/// Headings over an article's name, or over its number if the cells look like one.
pub(crate) const ARTICLE: &str = "product produkt produit producto item article artikel articulo articolo artigo produto \
                                  prodotto towar товар art";

/// Headings of a column that all variants of a product share.
pub(crate) const PRODUCT_GROUP: &str = "handle urlhandle";

/// Headings of columns that tell the variants of a product apart.
pub(crate) const VARIANT: &str = "\
    size color colour length width diameter dimensions variant variation option version finish flavour flavor packsize \
    option1value option2value option3value storeviewcode minqty minquantity fromqty fromquantity qtyfrom quantityfrom \
    grosse groesse farbe lange laenge breite durchmesser abmessung abmessungen variante ausfuhrung ausfuehrung gebinde \
    abmenge mengeab staffel staffelmenge taille couleur longueur declinaison talla tamano longitud medida maat kleur \
    lengte uitvoering taglia colore lunghezza misura tamanho cor comprimento rozmiar kolor dlugosc wariant размер цвет \
    длина вариант розмір колір довжина варіант";

/// Headings that only the export of a shop has. Its price is the plain one, whatever the shop has paid.
pub const SHOP: &str = "handle urlhandle isfeatured attributesetcode taxrulesid taxruleid pricetaxexcl parentid \
                               mainnumber imagelink awdeeplink";

/// Headings over the pieces in stock, or over the pieces that somebody orders.
pub(crate) const QUANTITY: &str = "qty quantity menge quantite qte cantidad aantal quantita qta quantidade qtd ilosc \
                                   количество колво кількість";

/// Headings that show a row to be a line of an order or an invoice. Some are also headings of article numbers.
pub(crate) const ORDER: &str = "\
    order orderid orderno ordernr ordernumber orderref orderdate orderline orderstatus salesorder salesorderid purchaseorder \
    po ponumber lineno linenumber lineitem invoice invoiceid invoiceno invoicenumber invoicedate receipt transactionid \
    customer customerid customerno customername bestellung bestellnummer bestellnr bestelldatum auftrag auftragsnummer \
    auftragsnr rechnung rechnungsnummer rechnungsnr beleg belegnummer belegnr lieferschein kunde kundennummer kundennr \
    commande numerodecommande facture client pedido factura cliente bestelling ordernummer factuur klant ordine fattura \
    encomenda fatura zamowienie faktura klient заказ номерзаказа замовлення";

/// Headings over the value of an order's row, beside [`TOTALS`].
pub(crate) const ORDER_VALUE: &str = "amount linetotal totalprice ordertotal ordervalue betrag gesamtpreis bestellwert \
                                      montant prixtotal totalht importe bedrag importo wartosc";

/// Headings over digits that are no number, beside those of article numbers and EANs.
pub(crate) const CODES: &str = "zip zipcode postcode postalcode plz postleitzahl codepostal phone telephone telefon tel fax \
                                ip ipaddress ipadresse version firmware serial serialnumber serialno seriennummer";

/// Words in the names of sheets that are not about goods.
pub(crate) static FREIGHT: Phrases = Phrases::new(
    "freight|shipping|delivery|postage|carriage|surcharge*|fees|terms|fracht*|versand*|porto|lieferkosten|zuschlag*|\
     konditionen|transport*|frais|livraison|port|portes|envio*|verzend*|vracht*|spedizion*|trasporto|frete|dostaw*|\
     wysylk*|доставк*",
);

/// Units that are counted.
pub(crate) const PIECES: &str = "\
    piece pieces pc pcs each ea unit units item items stuck stueck stk stck st einheit unite unites unitaire unidad \
    unidades ud uds un und u stuk stuks eenheid pezzo pezzi pz unidade peca szt sztuka sztuke sztuk шт штуку штук ед \
    единицу од одиницю";

/// Units of length and area, and packages. A price for 100 of them is divided, as for pieces.
pub(crate) const OTHER_UNITS: &str = "m meter metre meters metres lfm mb m2 m² qm sqm m3 m³ ft м pair paar set pack box \
                                      case roll rolle carton karton pkg ve vpe уп упак";

/// Units of weight and volume. A price for 100 g is not divided.
pub(crate) const MEASURES: &str = "g gr gram gramm kg kilo t lb lbs oz ml cl l ltr liter litre г кг мл л";

/// Labels of a row with sums.
pub(crate) const TOTALS: &str = "total totals subtotal grandtotal sum summe gesamt gesamtsumme gesamtergebnis insgesamt \
                                 zwischensumme ergebnis totaux totalgeneral soustotal somme suma totales sumatotal \
                                 totaal subtotaal totale razem ogolem итого всего сумма разом всього сума \
                                 yhteensa totalt ialt celkem spolu ukupno osszesen toplam geneltoplam jumlah συνολο \
                                 合计 总计 小计 合計 小計";

/// What stands in the place of a price that is not given. A dash has no letters, and counts too.
const NO_PRICE: &str = "onrequest priceonrequest poa na tba tbd call aufanfrage preisaufanfrage aa surdemande \
                                   prixsurdemande surdevis nousconsulter consultar aconsultar bajopedido \
                                   callforprice opaanvraag prijsopaanvraag surichiesta arichiesta sobconsulta \
                                   nazapytanie позапросу договорная запитом зазапитом договірна";

/// Most letters of a word in [`NO_PRICE`]. A longer text need not be folded, which is slow unless it is ASCII.
const NO_PRICE_LETTERS_MAX: usize = 15;

/// The words of some lists, for a question that is asked of each row. [`is_in`] reads its whole list.
pub(crate) struct WordSet {
    lists: &'static [&'static str],
    words: OnceLock<HashSet<&'static str>>,
}

impl WordSet {
    /// Returns a set, which is filled at its first use.
    pub(crate) const fn new(lists: &'static [&'static str]) -> Self {
        Self { lists, words: OnceLock::new() }
    }

    pub(crate) fn contains(&self, word: &str) -> bool {
        self.words.get_or_init(|| self.lists.iter().flat_map(|list| list.split(' ')).collect()).contains(word)
    }
}

/// Returns a text in the form of these lists.
pub fn compact(text: &str) -> String {
    let mut folded = fold(text);
    folded.retain(|char| char.is_alphanumeric() && char != 'º');
    folded
}

/// Returns whether a list has a compact text.
pub fn is_in(list: &str, text: &str) -> bool {
    list.as_bytes().split(|byte| *byte == b' ').any(|word| word == text.as_bytes())
}

/// Returns whether a text is a label of a sum.
pub fn is_total(text: &str) -> bool {
    static WORDS: WordSet = WordSet::new(&[TOTALS]);
    text.len() < 20 && !text.bytes().any(|byte| byte.is_ascii_digit()) && WORDS.contains(&compact(text))
}

/// Returns whether the first word of a text is a label of a sum.
pub fn starts_as_total(text: &str) -> bool {
    text.split([' ', ':']).next().is_some_and(is_total)
}

/// Returns whether a text is one of [`NO_PRICE`], or has no letters and digits.
pub(crate) fn says_no_price(text: &str) -> bool {
    static WORDS: WordSet = WordSet::new(&[NO_PRICE, ""]);
    text.bytes().filter(u8::is_ascii_alphabetic).count() <= NO_PRICE_LETTERS_MAX && WORDS.contains(&compact(text))
}

/// Returns whether a word is a unit.
pub(crate) fn is_unit(word: &str) -> bool {
    static WORDS: WordSet = WordSet::new(&[PIECES, OTHER_UNITS, MEASURES]);
    WORDS.contains(word)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_word_for_no_price_is_recognised() {
        assert_eq!(NO_PRICE.split(' ').find(|word| !says_no_price(word)), None);
    }

    #[test]
    fn every_word_is_in_the_form_that_is_looked_up() {
        let headings = HEADINGS.iter().flat_map(|(_, groups)| groups.iter().copied());
        let others = [ARTICLE, VARIANT, SHOP, QUANTITY, ORDER, ORDER_VALUE, CODES, PIECES, MEASURES, TOTALS, NO_PRICE];
        for word in headings.chain(others).flat_map(|list| list.split(' ')).filter(|word| *word != "|") {
            assert_eq!(compact(word), word);
        }
    }
}
