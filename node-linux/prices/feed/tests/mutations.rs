//! No damage to a file of any format makes its reader panic, or its report disagree with its items.

// Helpers of tests may panic.

use std::{collections::BTreeSet, fs, path::Path};

use proptest::{prelude::*, sample::Index};

use crate::{
    acme::{GERMAN, read},
    samples::{self, fuzzing},
};

/// Pieces that mean something in one of the formats.
const PIECES: [&[u8]; 12] =
    [b"", b"\"", b"\\", b"\n", b"<", b"</", b"&", b"0", b"4294967295", b"99999999999999999999", b"\xff\xff", b"\0\0"];

/// Returns the kept inputs of the fuzz target `lists`.
fn corpus() -> Vec<Vec<u8>> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/fuzz/corpus/lists");
    let mut inputs: Vec<_> =
        fs::read_dir(folder).unwrap().map(|file| fs::read(file.unwrap().path()).unwrap()).collect();
    inputs.sort();
    inputs
}

#[test]
fn the_corpus_has_a_valid_list_for_each_reader() {
    let valid = corpus().into_iter().filter(|input| !samples::read(fuzzing::file(input)).1.is_empty());
    let readers: BTreeSet<_> = valid.map(|input| fuzzing::reader(&input)).collect();
    assert_eq!(readers, ["csv", "xls", "xlsx", "ods", "excel-xml", "html", "xml"].into());
}

proptest! {
    #[test]
    fn no_text_panics(place in 0..GERMAN.len(), junk in "[;,.\"\r\n €ä=E+0-9-]{0,8}") {
        let mut content = GERMAN.as_bytes().to_vec();
        content.splice(place..place, junk.bytes());
        read(content);
    }

    #[test]
    fn no_damage_panics(file: Index, changes in prop::collection::vec((any::<[Index; 3]>(), 0..8_usize), 0..4)) {
        let mut content = file.get(&corpus()).clone();
        for ([place, piece, source], len) in changes {
            let (start, source) = (place.index(content.len()), source.index(content.len()));
            let copied = content[source..].iter().take(60).copied().collect::<Vec<_>>();
            let piece = PIECES.get(piece.index(PIECES.len() + 4)).copied().unwrap_or(&copied);
            // Records of XLS keep their places only if the length stays.
            let len = if len > 3 { piece.len() } else { len };
            content.splice(start..content.len().min(start + len), piece.iter().copied());
        }
        fuzzing::read_list(&content);
    }
}
