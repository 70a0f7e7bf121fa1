//! Reads a heading word by word, if it is not known as a whole. "Distributor product code" hints at an article number.
//!
//! A hint counts only if the cells agree, so these lists can be generous. A `*` stands for any letters: it covers
//! inflections and compounds.

use super::{
    CODES, MEASURES, QUANTITY, is_in,
    money_heading::{MoneyHeading, denies_price, kind::MoneyKind},
    words::{currency_in, words},
};

/// Longest heading that is read, in bytes.
const HEADING_SIZE_MAX: usize = 120;

/// Words for a price.
pub const PRICE: &str = "price* prc pricing preis* prix prijs* precio* prezz* preco* cen cena ceny cene cijen* цен* цін* \
    праис *pris priser *hinta hinnat hind kaina ar ara *egysegar listaar pret pretul fiyat* harga gia presyo τιμη* *价* *價* \
    *価* *値段* *가격* 단가 판매가 *ราคา* *سعر* قیمت מחיר मूल्य cost costs coste costo custo cout kosten koszt tarif* стоим* \
    вартість rrp srp msrp mrp pvp uvp ek vk";

/// Words beside which one of [`PRICE`] is a number or a further charge, as in "Customs tariff" and "Cost centre".
const NO_PRICE: &str =
    "customs zoll* douan* hs commodity centre center centro number nr handling setup recycling frakt* kargo";

/// Words for a price in some lists, and for a quantity or a percentage in others.
const AMOUNT: &str = "rate rates amount amt fee valor vlr vl importe importo montant monto betrag bedrag";

/// The English for words that say which price a column has.
const TRANSLATIONS: [(&str, &str); 6] = [
    ("vat", "moms mva alv dph ddv pdv pvm pvn afa kdv ppn φπα ддс"),
    ("excl", "ekskl eks utan uden uten fara haric χωρισ"),
    ("incl", "med sis cu dahil με"),
    ("net", "veroton exgst exvat"),
    ("gross", "verollinen incgst incvat"),
    ("unit", "birim satuan unitar styck"),
];

const GTIN: &str = "ean* gtin* upc* jan isbn barcode* barkod* barras barre barres *strichcode штрих* *条码* *条形码*";

const SKU: &str = "sku* артикул* арт mpn pn plu cikkszam* *品番* *型番* *货号* *料号* 품번 מקט";

const CODE: &str = "*code codes cod codi* kod* *kod *kode *koodi kood sifra код* κωδ* ref refer* rif clave cve indeks* \
    symbol* ma *编码* *编号* *コード* *코드* *รหัส* كود رمز";

/// Words for a code that precede their subject.
const LEADING_CODE: &str = "code codigo codice kod код";

/// Units and measures that are spelled like a word for a code, as in "Current (mA)".
const MEASURED: &str = "ma snr cod jan";

/// Words for an article number only beside one of [`ARTICLE`]. Alone, they count the rows.
const NUMBER: &str = "no n *nr *nro num *number *nummer *numero numer id cislo номер*";

const ARTICLE: &str = "item* art arti* arty* prod product products producto* produkt* produit* produto* prodott* produs* \
    part parts model* modell* material* goods service servicio* servizio usluga leistung ware vare* vara tuote* tuotte* \
    towar* tovar* zbozi termek* urun* barang produk товар* продук* модел* издели* услуг* προιον* *商品* *产品*";

/// Beside these words too, one of `NUMBER` means an article number, as in "Catalog no".
const CATALOGUE: &str = "cat kat catalog* katalog* кат каталож* order bestell* objednaci stock mfr mfg herst*";

const NAME: &str = "*name names title* titel titre titul* *bezeichnung* bez *naam nom nome nombre* libel* design \
    designa* denom* denumire nazw* nazev nazov naziv* *namn *navn benamning *nimi nimike nimetus pavadinimas nosaukums \
    megnevezes *nev adi nama ten наим* назв* номенклат* ονομα* *名称* *名稱* *品名* *품명* *ชื่อ* *اسم* שם";

const DESCRIPTION: &str = "desc descr* *beschreib* *schrijving omschr beskriv* opis* popis* опис* kuvaus aciklama* \
    particulars detalle concepto *text περιγραφη";

const STOCK: &str = "stock stocks stok stoc soh qoh avail* inventory *bestand *lager lagermenge lagerstatus lagerstand lagerantal lagernd \
    verfug* verfueg* dispon* exist* \
    *voorraad giacenz* estoque dostepn* magazyn* sklad* *saldo keszlet налич* остат* наявн* залиш* *库存* *在庫* *재고*";

/// Words beside which one of [`STOCK`] is not about the pieces that can be ordered now.
const NO_STOCK: &str = "min* max* reorder melde* soll* safety low alert threshold incoming next expected reserv* out not no \
    non nicht sin from ab since until days value wert manage* track* policy *platz *ort мин* ожид* резерв* \
    control* gestion* average avg medio moyen target opening initial inicial order* backorder* bestell* transit due \
    allocated committed damaged sold pickup collection rent* *temperatur*";

const URL: &str = "url link lien enlace ссылка посилання";
const PAGE: &str = "page web website shop";

/// Whose name or code a column has, unless the heading also names the article.
const PARTY: &str = "supplier* vendor* manufactur* customer* client* store* shop* seller* company lieferant* hersteller* \
    kunde* fournisseur* fabrica* proveedor* fornitore fornecedor producent* dostawc* поставщ* производит* виробн*";

/// Subjects that are neither the article itself nor its price.
pub const OTHER_SUBJECTS: &str = "categ* kateg* катег* *group *gruppe *grupp grup* групп* famil* class* brand* marke marque \
    marca marka merk бренд* parent* related replace* alternat* old image* img photo* foto* picture* bild* file* фото* \
    color* colour* farb* couleur kolor* цвет* size* date* datum \
    fecha data дата year* time* hs hsn ncm taric customs zoll* country origin* location* bin shelf note* remark* \
    comment* bemerk* observ* uwagi примеч* коммент* rating* score phone* tel zip postal batch lot serial currency \
    shipping freight versand* fracht* deposit pfand discount* rabat* remise descuento sconto скидк* percent margin* \
    total* option* attribute* meta seo contact* *zeit regal *fach rack aisle pos position lfd sr sl seq row \
    pant pantti statiegeld consigne kaucja korting desconto sleva alennus iskonto indirim disc *steuer* surcharge duty";

/// The other subjects that are measured.
pub const DIMENSIONS: &str = "*weight* wt *gewicht* poids peso waga вес масса вага paino vikt vekt vaegt hmotnost suly agirlik \
    berat *重量* length width height depth lange breite hohe volum* dimension* *temperatur* temp celsius fahrenheit";

/// Further subjects, which also stand in headings of prices, as in "Cost per pack with tax".
const QUANTITIES: &str = "qty quantit* *menge anzahl cantidad aantal antal ilosc кол колич* moq pack* carton case outer \
    box vpe unit units uom *einheit unidad tax vat gst mwst tva iva btw moms alv dph kdv ндс mm cm";

/// What the words of a heading say about its column.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Hint {
    /// An amount of money.
    Price,
    /// A price, unless another column is.
    Amount,
    /// An EAN or a similar number.
    Gtin,
    /// An article number.
    Sku,
    /// A code, perhaps of the article.
    Code,
    /// The name of the article.
    Name,
    /// A longer text about the article.
    Description,
    /// The article's name or its number.
    Article,
    /// The stock.
    Stock,
    /// The URL of the article.
    Url,
    /// Something that has no role, such as a weight or a brand.
    Other,
    /// No word is known.
    Unknown,
}

/// What a heading says about the digits below it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberHeading {
    /// The column is the stock.
    Stock,
    /// A price or a measure, such as "Net weight (kg)".
    Quantity,
    /// A code, such as "Firmware version".
    Code,
    Unknown,
}

impl NumberHeading {
    /// Reads the heading of a column without a role. Its last word counts: a "Weight class" is no weight. Only
    /// "Code client" and its like have that word first.
    pub(crate) fn from_heading(heading: &str) -> Self {
        if heading.len() > HEADING_SIZE_MAX {
            return Self::Unknown;
        }
        let last_word = |text: &str| words(text).into_iter().rfind(|word| word.len() > 1);
        let before_unit = heading.split(['(', '[']).next().unwrap_or(heading);
        let mut last_words: Vec<_> = [heading, before_unit].into_iter().filter_map(last_word).collect();
        last_words.retain(|word| !is_in(MEASURED, word));
        let begins_with_code = words(heading).first().is_some_and(|word| is_in(LEADING_CODE, word));
        let has = |list| has_any(&last_words, list);

        let is_price = Hint::from_heading(heading) == Hint::Price && (has(PRICE) || money_heading(heading).is_some());
        if begins_with_code || [CODES, CODE, NUMBER, SKU, GTIN].into_iter().any(has) {
            Self::Code
        } else if is_price || [AMOUNT, DIMENSIONS, MEASURES, QUANTITY].into_iter().any(has) {
            Self::Quantity
        } else {
            Self::Unknown
        }
    }
}

impl Hint {
    /// Reads a heading word by word.
    pub fn from_heading(heading: &str) -> Self {
        if heading.len() > HEADING_SIZE_MAX {
            return Self::Other;
        }
        let words = words(&heading.replace(['#', '№', 'º', '°'], " no "));
        let has = |list| has_any(&words, list);
        let is_about_article = has(ARTICLE);
        match () {
            () if has(PRICE) && (has(NO_PRICE) || denies_price(&translated(heading))) => Self::Other,
            () if has(PRICE) => Self::Price,
            () if has(OTHER_SUBJECTS) || has(DIMENSIONS) => Self::Other,
            () if has(STOCK) && ![NO_STOCK, CODE, NUMBER, NAME].into_iter().any(has) => Self::Stock,
            () if has(AMOUNT) && (has("unit*") || !has(QUANTITIES)) => Self::Amount,
            () if has(QUANTITIES) || words.last().is_some_and(|word| is_in(MEASURES, word)) => Self::Other,
            () if has(GTIN) => Self::Gtin,
            () if has(URL) && (is_about_article || has(PAGE)) => Self::Url,
            () if has(NAME) && (is_about_article || !has(PARTY)) => Self::Name,
            () if has(DESCRIPTION) => Self::Description,
            () if has(SKU) || ((has(CODE) || has(NUMBER)) && (is_about_article || has(CATALOGUE))) => Self::Sku,
            () if has(CODE) => Self::Code,
            () if has(PARTY) || has(STOCK) || has(URL) => Self::Other,
            () if is_about_article => Self::Article,
            () if currency_in(heading).is_some() => Self::Amount,
            () => Self::Unknown,
        }
    }

    /// Returns whether the words point to a role.
    pub(crate) fn names_role(self) -> bool {
        !matches!(self, Self::Other | Self::Unknown)
    }
}

/// Returns the meaning of a heading with [`Hint::Price`], if all of its words are understood.
pub(crate) fn money_heading(heading: &str) -> Option<MoneyHeading> {
    let parsed = MoneyHeading::parse(&translated(heading)).filter(|it| it.kind != MoneyKind::Other)?;
    Some(MoneyHeading { sign: currency_in(heading), ..parsed })
}

/// Returns whether one of some folded words is in a list of patterns.
pub fn has_any(words: &[String], patterns: &str) -> bool {
    words.iter().any(|word| matches_any(word, patterns))
}

/// Returns whether a folded word is in a list of patterns.
pub(crate) fn matches_any(word: &str, patterns: &str) -> bool {
    patterns.split(' ').any(|pattern| {
        let stem = pattern.trim_matches('*');
        match (pattern.starts_with('*'), pattern.ends_with('*')) {
            (true, true) => word.contains(stem),
            (true, false) => word.ends_with(stem),
            (false, true) => word.starts_with(stem),
            (false, false) => word == stem,
        }
    })
}

/// Returns the heading of a price in words that [`MoneyHeading`] knows. A compound stays, because it says more.
pub fn translated(heading: &str) -> String {
    const PLAIN_PRICE: &str = "prc pris hinta hind kaina ar ara pret fiyat fiyati harga gia cijena τιμη 价格 单价 價格 単価 価格 \
                               가격 단가 ราคา السعر سعر قیمت מחיר";
    let english = |word: String| {
        let mut all = TRANSLATIONS.into_iter().chain([("price", PLAIN_PRICE)]);
        all.find(|(_, list)| is_in(list, &word)).map_or(word, |(english, _)| english.to_owned())
    };
    words(heading).into_iter().map(english).collect::<Vec<_>>().join(" ")
}
