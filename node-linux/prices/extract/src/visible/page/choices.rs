//! Reads which variant is selected. A *tile* is one of a row of similar elements, each of which selects a variant.

use std::ops::Range;

use scraper::ElementRef;
use symphony_extract::{html::Attributes as _, text::text_of};
use symphony_model::{stock::Stock, text::Phrases};

use super::{NEAR_PIECES_MAX, Page, buttons::is_disabled};
use crate::visible::{
    outline::{Part, only},
    vocabulary::{CHOOSE, CONDITIONAL, VARIANT_LABEL},
};

/// Most pieces of a tile, and most elements between it and its mark of selection.
const TILE_PIECES_MAX: usize = 12;
const TILE_DEPTH: usize = 5;

/// Most rows, and most tiles of a row or elements of a tile, that are examined.
const ROWS_MAX: usize = 50;
const TILES_MAX: usize = 100;

static SELECTED_NAME: Phrases = Phrases::new("selected|active|checked|chosen");
static UNAVAILABLE_NAME: Phrases = Phrases::new("unavailable|sold out|soldout|out of stock");
static ROW_NAME: Phrases = Phrases::new("size|sizes|swatch*|variant*|variation*|colors|colours|options");

/// The name of a field that selects no variant.
static OTHER_FIELD: Phrases = Phrases::new("qty|quantity|country|currency|store|rating|sort*|shipping|warranty|gift*");

/// The state of one list or row of variants.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Choice {
    Made,
    Open,
    /// No variant can be chosen.
    Exhausted,
}

impl<'a> Page<'a> {
    /// Returns the pieces of the tiles beside a selected one with a price.
    pub(crate) fn unselected_tiles(&self) -> Vec<Range<usize>> {
        let outline = &self.outline;
        let marks = outline.parts.iter().filter(|it| !self.layout.is_foreign(it.index) && is_selected(it));
        let mut tiles = Vec::new();
        for mark in marks.take(ROWS_MAX) {
            let label = outline.parts.get(mark.end).filter(|it| mark.tag() == "input" && it.tag() == "label");
            let around = outline.ancestors(label.unwrap_or(mark).index).take(TILE_DEPTH);
            let mut small =
                around.take_while(|it| it.pieces.len() <= TILE_PIECES_MAX && !self.layout.holds_heading(it));
            let Some(tile) = small.find(|it| self.other_tiles(it).next().is_some()) else { continue };

            // A preselected subscription does not replace the price of one purchase.
            let has_price = self.own_amounts(tile.pieces.clone()).next().is_some();
            if has_price && !CONDITIONAL.occur_in(outline.lower(&tile.pieces)) {
                tiles.extend(
                    self.other_tiles(tile).filter(|it| !self.holds(it, is_selected)).map(|it| it.pieces.clone()),
                );
            }
        }
        tiles
    }

    /// Returns whether a part is about one of several variants, as in `<li>XL <button>Notify me</button></li>`.
    pub(super) fn is_in_tile(&self, part: &Part<'_>) -> bool {
        let mut around = self.outline.ancestors(part.index).take(3);
        around.any(|it| it.tag() == "li" && it.pieces.start < part.pieces.start && !self.layout.holds_heading(it))
    }

    /// Returns whether a variant has yet to be chosen near a button, and one can be.
    pub(super) fn awaits_choice(&self, button: &Part<'_>) -> bool {
        let outline = &self.outline;
        let heading = self.heading().map_or(0, |it| it.pieces.start);
        let end = button.pieces.end + 2;
        let near = if heading < end {
            heading.max(end.saturating_sub(NEAR_PIECES_MAX))..end
        } else {
            button.pieces.start..heading + NEAR_PIECES_MAX
        };
        let is_near = |it: &Part<'_>| {
            !self.layout.is_foreign(it.index) && it.pieces.start < near.end && it.pieces.end >= near.start
        };

        let lists = outline.selects.iter().filter(|(_, owner)| outline.parts.get(*owner).is_some_and(is_near));
        let lists = lists.filter_map(|(select, _)| choice_in_list(*select));
        let rows = outline.parts.iter().filter(|it| is_near(it)).filter_map(|it| self.choice_in_row(it, button));
        let choices: Vec<_> = lists.chain(rows).take(ROWS_MAX).collect();
        if choices.is_empty() {
            let mut texts = near.map(|piece| outline.lower(&only(piece)));
            return CHOOSE.occur_in(outline.lower(&button.pieces))
                || texts.any(|it| CHOOSE.occur_in(it) && VARIANT_LABEL.occur_in(it));
        }
        choices.contains(&Choice::Open) && !choices.contains(&Choice::Exhausted)
    }

    /// Returns none unless the children of a part are tiles.
    fn choice_in_row(&self, row: &Part<'_>, button: &Part<'_>) -> Option<Choice> {
        let outline = &self.outline;
        let children = || outline.children(row.index).take(TILES_MAX).filter(|it| !it.contains(button.index));
        let mut tiles: Vec<_> = children().filter(|it| self.holds(it, is_radio)).collect();
        let mut labels = (row.pieces.start.saturating_sub(1)..=row.pieces.start).map(|it| outline.lower(&only(it)));
        let is_named = ROW_NAME.occur_in(&row.names) || labels.any(|it| VARIANT_LABEL.occur_in(it));
        if tiles.is_empty() && is_named {
            let is_tile = |it: &&Part<'_>| {
                outline.text(&it.pieces).contains(char::is_alphanumeric)
                    && (it.tag() == "li" || self.holds(it, is_control))
            };
            tiles.extend(children().filter(is_tile).filter(|it| it.pieces.len() <= 3 && it.index < button.index));
        }
        if tiles.len() < 2 || OTHER_FIELD.occur_in(&row.names) {
            return None;
        }

        let is_out = |tile: &&Part<'_>| {
            self.holds(tile, |it| is_disabled(it) || UNAVAILABLE_NAME.occur_in(&it.names))
                || is_sold_out(outline.text(&tile.pieces))
        };
        Some(Choice::new(tiles.iter().any(|it| self.holds(it, is_selected)), tiles.iter().all(is_out)))
    }

    /// Returns the siblings of a part that make a row of tiles with it.
    fn other_tiles(&self, tile: &Part<'_>) -> impl Iterator<Item = &Part<'a>> {
        let siblings = tile.parent.into_iter().flat_map(|parent| self.outline.children(parent)).take(TILES_MAX);
        siblings.filter(move |it| {
            let is_alike = || {
                let has_same_names = !it.names.is_empty() && tile.names.contains(&it.names);
                let are_radios = self.holds(it, is_radio) && self.holds(tile, is_radio);
                matches!(it.tag(), "li" | "label" | "a") || is_control(it) || has_same_names || are_radios
            };
            let buys = || self.buttons.iter().any(|button| it.pieces.contains(button));
            it.index != tile.index
                && it.tag() == tile.tag()
                && it.pieces.len() <= TILE_PIECES_MAX
                && is_alike()
                && !buys()
        })
    }

    fn holds(&self, part: &Part<'_>, test: impl Fn(&Part<'a>) -> bool) -> bool {
        self.outline.inside(part).iter().take(TILES_MAX).any(test)
    }
}

impl Choice {
    fn new(is_made: bool, are_all_out: bool) -> Self {
        match (is_made, are_all_out) {
            (_, true) => Self::Exhausted,
            (true, false) => Self::Made,
            (false, false) => Self::Open,
        }
    }
}

/// Returns none for a `select` without variants.
fn choice_in_list(select: ElementRef<'_>) -> Option<Choice> {
    let options: Vec<_> =
        select.descendent_elements().filter(|it| it.value().name() == "option").take(TILES_MAX).collect();
    let name = select.attribute("name").or(select.attribute("id")).unwrap_or_default().to_lowercase();
    if OTHER_FIELD.occur_in(&name) {
        return None;
    }

    let is_prompt = |option: &ElementRef<'_>| {
        let text = text_of(*option).to_lowercase();
        option.attribute("value") == Some("")
            || CHOOSE.occur_in(&text)
            || VARIANT_LABEL.strip(&text) == Some("")
            || !text.contains(char::is_alphanumeric)
    };
    let selected = options.iter().find(|it| it.attribute("selected").is_some()).or(options.first())?;
    let mut variants = options.iter().filter(|it| !is_prompt(it)).peekable();
    // A script may have yet to fill the list.
    let are_all_out = variants.peek().is_some()
        && variants.all(|it| it.attribute("disabled").is_some() || is_sold_out(&text_of(*it)));
    Some(Choice::new(!is_prompt(selected), are_all_out))
}

fn is_sold_out(text: &str) -> bool {
    Stock::from_statement(text) == Some(Stock::OutOfStock)
}

fn is_selected(part: &Part<'_>) -> bool {
    let is_marked = part.element.value().attrs().any(|(name, value)| match name {
        "aria-pressed" | "aria-checked" | "aria-selected" | "aria-current" | "data-selected" => value == "true",
        "checked" => is_radio(part),
        _ => false,
    });
    is_marked || SELECTED_NAME.find(&part.names).is_some_and(|(before, _)| !before.ends_with("not "))
}

fn is_radio(part: &Part<'_>) -> bool {
    ["type", "role"].into_iter().any(|name| part.element.attribute(name) == Some("radio"))
}

fn is_control(part: &Part<'_>) -> bool {
    part.tag() == "button" || matches!(part.element.attribute("role"), Some("button" | "option" | "radio"))
}
