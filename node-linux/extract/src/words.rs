//! Words that say what the number beside them is, in the languages of most shops.

use crate::{
    line::{is_gap, is_letter},
    style::Role,
};

/// Words in lower case, separated by spaces.
#[derive(Clone, Copy)]
pub(crate) struct Words(&'static str);

impl Words {
    /// Returns whether a word in lower case is one of these. In scripts without spaces, it may be a part of `word`.
    pub(crate) fn has(self, word: &str) -> bool {
        let unspaced = !word.chars().all(is_letter);
        self.0.split(' ').any(|it| it == word || (unspaced && !it.starts_with(is_letter) && word.contains(it)))
    }

    /// Returns whether a text starts with one of these, after any gap.
    pub(crate) fn start(self, text: &str) -> bool {
        first_word(text).is_some_and(|(word, _)| self.has(&word))
    }
}

/// Returns the words of a text in lower case.
pub(crate) fn words(text: &str) -> impl DoubleEndedIterator<Item = String> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty()).map(str::to_lowercase)
}

/// Returns the word that a text starts with after any gap, in lower case, and the rest.
pub(crate) fn first_word(text: &str) -> Option<(String, &str)> {
    let text = text.trim_start_matches(is_gap);
    let (word, rest) = text.split_at(text.find(|c: char| !c.is_alphabetic()).unwrap_or(text.len()));
    (!word.is_empty()).then(|| (word.to_lowercase(), rest))
}

/// Returns whether the text after a number makes it a percentage, a measure or a count.
pub(crate) fn is_quantity(after: &str) -> bool {
    let after = after.trim_start_matches(is_gap);
    after.starts_with(['%', '×', '"', '″', '°', '★']) || UNITS.start(after.trim_start_matches(['-', '+']))
}

/// Returns whether a word is usual beside a price.
pub(crate) fn is_label(word: &str) -> bool {
    PRICE.has(word) || NEUTRAL.has(word) || role_of(word).is_some()
}

/// Returns the role that a word gives to an amount.
pub(crate) fn role_of(word: &str) -> Option<Role> {
    ROLES.iter().find(|(words, _)| words.has(word)).map(|&(_, role)| role)
}

const ROLES: &[(Words, Role)] = &[
    (
        Words(
            "was were rrp msrp srp mrp old previous previously formerly originally before compare instead statt anstatt \
             uvp vorher bisher ehemals alter avant lieu ancien conseillé antes anterior pvpr prima anziché listino \
             adviesprijs tidigare før förr ovh zamiast původně было старая 原价 原價 定価 参考価格 정가",
        ),
        Role::Former,
    ),
    (
        Words(
            "regular reg list original orig retail normal normally usually regulär regulärer normaler normalpreis \
             listenpreis habituel habitual normale ord ordinarie regularna 通常",
        ),
        Role::Regular,
    ),
    (
        Words(
            "now sale special current our today deal jetzt aktueller sonderpreis angebotspreis verkaufspreis maintenant \
             soldé ahora oferta agora ora adesso nu nå nyt teraz nyní сейчас 现价 特价 特價 特価 セール 할인가",
        ),
        Role::Current,
    ),
    (
        Words(
            "save saves saved saving savings off discount coupon cashback over above spend sparen spare sparst gespart \
             ersparnis rabatt économisez économie économies remise réduction ahorra ahorro ahorras descuento economize \
             desconto risparmi risparmia sconto bespaar korting spara spar oszczędzasz ušetříte sleva скидка экономия",
        ),
        Role::Saving,
    ),
    (
        Words(
            "shipping delivery postage deposit fee versand versandkosten pfand livraison envío frete spedizione \
             verzendkosten frakt dostawa доставка 送料 运费 배송비",
        ),
        Role::Fee,
    ),
    (
        Words("unit grundpreis approx payments installments instalments cuotas raten lowest niedrigster"),
        Role::Secondary,
    ),
];

/// Words for "price".
pub(crate) const PRICE: Words = Words(
    "price prices cost total preis prix precio preço prezzo prijs pris hinta cena ár preț fiyat цена ціна 価格 价格 가격",
);

/// Words beside prices that do not change their role.
const NEUTRAL: Words = Words(
    "from only just starting at is each ea incl inc excl ex vat tax net gross ab nur inkl zzgl mwst dès de partir ttc ht \
     desde solo da iva por vanaf van voor btw från fra od от 税込",
);

/// Words that cancel a fee: "free shipping".
pub(crate) const FREE: Words =
    Words("free incl included including includes gratis grátis gratuite kostenloser kostenlose inkl");

/// Words between a count and its price: "3 for".
pub(crate) const FOR: Words = Words("for für pour por per voor för za за");

/// Words between a price and its unit.
pub(crate) const PER: Words = Words("per pro je par por le al за");

/// Units that are the item itself.
pub(crate) const EACH: Words = Words("each ea item piece pc pcs stück stk st pièce unidad un pezzo stuk szt ks шт");

/// Words between the ends of a range.
pub(crate) const TO: Words = Words("to bis à a al até hasta tot till til do до and und et");

/// Words before numbers that are no prices.
pub(crate) const NO_PRICE: Words = Words(
    "call phone tel telefon anrufen appelez llame sku item art artikel model ref code no nr size größe taille talla qty \
     quantity stock lager buy get top rated rating available ships page",
);

const UNITS: Words = Words(
    "x mg g gr kg lb lbs oz fl ml cl l mm cm m km ft inch inches gb tb w v mah pc pcs piece pieces pack packs pk count \
     item items left sold available remaining review reviews rating ratings star stars out votes points colors colours \
     sizes options offers units hour hours day days week weeks month months year years business working percent stück \
     stk tage tagen werktage wochen monate jahre bewertungen sterne prozent avis jours pièces días unidades opiniones \
     giorni pezzi dagen stuks szt шт отзывов 件 個 个 개",
);
