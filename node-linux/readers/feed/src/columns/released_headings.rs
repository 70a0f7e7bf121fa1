//! The headings that release 0.2 knows.
//!
//! That release stored any other column as a text field. Such a column keeps its text field, even if it now has a role.

use std::collections::BTreeMap;

use symphony_model::feed::{ColumnRole, FeedSettings};

use super::roles::KEYS;
use crate::{cell::Row, vocabulary::compact};

/// The headings of each role but the price. Those of an earlier group are preferred.
const HEADINGS: [(ColumnRole, &[&str]); 6] = [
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

/// Returns the columns to which the release gives a role by their headings; none if it finds no key, and refuses the
/// list.
pub(crate) fn released_columns(headings: &Row, settings: &FeedSettings) -> Option<Vec<usize>> {
    let mut roles = BTreeMap::new();
    for (role, groups) in HEADINGS.iter().filter(|(role, _)| !settings.columns.contains_key(role)) {
        let rank = |text: &str| {
            let before_brackets = text.split(['(', '[']).next().unwrap_or_default();
            let forms = [&text.replace('#', "no"), text, before_brackets].map(compact);
            groups.iter().flat_map(|group| group.split(' ')).position(|word| forms.iter().any(|form| form == word))
        };
        let free = headings.filled().filter(|(column, _)| !roles.values().any(|taken| taken == column));
        let best = free.filter_map(|(column, cell)| Some((rank(&cell.text)?, column))).min();
        roles.extend(best.map(|(_, column)| (*role, column)));
    }
    let is_key = |role| roles.contains_key(role) || settings.columns.contains_key(role);
    (!settings.key.is_empty() || KEYS.iter().any(is_key)).then(|| roles.into_values().collect())
}
