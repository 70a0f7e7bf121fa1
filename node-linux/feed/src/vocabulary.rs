//! The words of price lists in English, German, French and Spanish: in lower case, without accents, spaces and dots.

use symphony_model::{feed::ColumnRole, text::fold};

/// The headings of each role. Those of an earlier group are preferred. Of the prices, two in one group are a conflict.
pub(crate) const HEADINGS: [(ColumnRole, &[&str]); 7] = [
    (
        ColumnRole::Sku,
        &[
            "sku articlenumber articleno articlenr artno artnr itemnumber itemno itemnr itemcode itemid productcode \
             productnumber productno productid articlecode articleid stockcode suppliersku artikelnummer artikelnr \
             artnummer artikelid artikelcode bestellnummer bestellnr bestnr produktnummer produktnr codearticle \
             codeproduit numerodarticle numeroarticle ndarticle nodarticle narticle noarticle refarticle referencearticle \
             referenceproduit refproduit referencefournisseur codigodearticulo codigoarticulo codarticulo \
             numerodearticulo ndearticulo narticulo noarticulo codigodeproducto codigoproducto",
            "reference ref referencia partnumber partno catalognumber catalogueno catno materialnummer materialnr \
             teilenummer sachnummer code codigo cod",
            "mpn herstellernummer id",
        ],
    ),
    (
        ColumnRole::Gtin,
        &["gtin ean ean13 ean8 gtin13 gtin14 gtin12 gtin8 eancode eannummer eannr eannumber eangtin gtinean eanupc \
           upcean upc upccode barcode strichcode codeean codeean13 codebarre codebarres codeabarres gencod gencode \
           codigoean codigodebarras codigobarras"],
    ),
    (
        ColumnRole::Name,
        &[
            "name productname itemname articlename title producttitle artikelname produktname bezeichnung \
             artikelbezeichnung produktbezeichnung bezeichnung1 titel nom nomduproduit nomproduit nomdelarticle designation \
             libelle libellearticle libelleproduit intitule nombre nombredelproducto nombreproducto nombredelarticulo \
             denominacion titulo",
            "product produkt produit producto item article artikel articulo kurztext benennung artikeltext",
            "description productdescription itemdescription shortdescription beschreibung artikelbeschreibung descripcion",
        ],
    ),
    (
        ColumnRole::Price,
        &[
            "price preis prix precio",
            "unitprice priceperunit priceeach netprice pricenet yourprice cost costprice unitcost purchaseprice tradeprice \
             dealerprice wholesaleprice sellingprice salesprice saleprice grossprice pricegross priceexclvat priceinclvat \
             priceexvat priceincvat einzelpreis stuckpreis stueckpreis preisstuck preisprostuck nettopreis preisnetto netto \
             bruttopreis preisbrutto brutto ek ekpreis eknetto einkaufspreis ihrpreis handlerpreis haendlerpreis hek vk \
             vkpreis vknetto vkbrutto verkaufspreis prixunitaire prixht prixttc prixnet prixunitaireht prixunitairettc puht \
             pu prixdachat prixachat prixdevente tarif tarifht preciounitario precioneto preciosiniva precioconiva \
             preciodecompra preciodeventa precioventa preciounidad coste costo pvd tarifa",
            "listprice retailprice rrp msrp uvp listenpreis prixpublic prixconseille pvp",
        ],
    ),
    (ColumnRole::Currency, &["currency currencycode curr ccy wahrung waehrung whg wkz devise monnaie moneda divisa"]),
    (
        ColumnRole::Availability,
        &[
            "availability stock instock stocklevel stockqty stockquantity stockstatus qtyinstock quantityinstock onhand \
             qtyonhand inventory available availableqty qtyavailable quantityavailable bestand lagerbestand verfugbarkeit \
             verfuegbarkeit verfugbar verfuegbar lieferbar lieferbarkeit lieferstatus auflager lagermenge disponibilite \
             disponible dispo enstock quantiteenstock quantitedisponible stockdisponible existencias existencia \
             disponibilidad inventario qteenstock qtestock qtedisponible qtedispo stockdispo stockactuel stockactual \
             cantidaddisponible cantidadenstock unidadesdisponibles stockonhand availablequantity availablestock \
             unitsinstock quantityonhand verfugbaremenge verfuegbaremenge bestandsmenge lagerstand",
            "qty quantity lager menge quantite qte cantidad",
        ],
    ),
    (ColumnRole::Url, &["url link producturl productlink deeplink produktlink lien enlace"]),
];

/// Words that make any heading that of a price, unless it also has one of [`NOT_PRICE`].
pub(crate) const PRICE: &str = "price preis prix precio";
pub(crate) const NOT_PRICE: &str = "list liste lista group gruppe groupe grupo date datum fecha unit einheit unite unidad \
                                    code type change old alt alter ancien anterior previous total per pro par por";

/// Labels of a row with sums.
pub(crate) const TOTALS: &str = "total totals subtotal grandtotal sum summe gesamt gesamtsumme gesamtergebnis insgesamt \
                                 zwischensumme ergebnis totaux totalgeneral soustotal somme suma totales sumatotal";

/// What stands in the place of a price that is not given. A dash has no letters, and counts too.
pub(crate) const NO_PRICE: &str = "onrequest priceonrequest poa na tba tbd call aufanfrage preisaufanfrage aa surdemande \
                                   prixsurdemande surdevis nousconsulter consultar aconsultar bajopedido";

/// Returns a text in the form of these lists.
pub(crate) fn compact(text: &str) -> String {
    fold(text).chars().filter(|char| char.is_alphanumeric() && *char != 'º').collect()
}

/// Returns the place of a compact text in a list.
pub(crate) fn place(list: &str, text: &str) -> Option<usize> {
    list.split(' ').position(|word| word == text)
}
