//! Words for the names and descriptions of products.

/// A department of the shop.
pub(crate) struct Department {
    pub(crate) name: &'static str,
    pub(crate) slug: &'static str,
    /// Two letters of the SKU.
    pub(crate) code: &'static str,
    pub(crate) blurb: &'static str,
    pub(crate) materials: &'static [&'static str],
    /// Noun and usual price in euros.
    pub(crate) nouns: &'static [(&'static str, u64)],
    /// A sentence each; one ends up in a product's description.
    pub(crate) uses: &'static [&'static str],
}

/// The length is prime, so that combinations with the other lists rarely repeat.
pub(crate) const ADJECTIVES: &[&str] =
    &["Nordic", "Harbour", "Alder", "Hollow", "Quiet", "Meadow", "Northern", "Little", "Everyday", "Juniper", "Dune"];

pub(crate) const MAKERS: &[&str] = &[
    "Made in small batches by a family workshop in Porto.",
    "Made by hand in a studio of six people near Ghent.",
    "Finished by hand; no two pieces are quite the same.",
    "Designed in Turku and made a short drive from there.",
    "Made to be repaired: every part can be ordered singly.",
    "Made by a cooperative that has done little else since 1954.",
    "Packed without plastic, sent within two working days.",
];

pub(crate) const CARES: &[&str] = &[
    "Ages well and asks for little.",
    "Wipe with a damp cloth; that is all it needs.",
    "Comes with a care card and a spare part.",
    "Five years of guarantee.",
    "Looks better in the second year than in the first.",
];

pub(crate) const DEPARTMENTS: &[Department] = &[
    Department {
        name: "Kitchen",
        slug: "kitchen",
        code: "KI",
        blurb: "Pans, bowls and boards that stay on the table.",
        materials: &["Stoneware", "Cast Iron", "Olive Wood", "Enamel", "Copper", "Oak", "Porcelain", "Steel"],
        nouns: &[
            ("Mixing Bowl", 29),
            ("Frying Pan", 64),
            ("Storage Jar", 18),
            ("Salad Bowl", 38),
            ("Casserole", 119),
            ("Oil Bottle", 24),
            ("Spice Jar Set", 32),
            ("Sauté Pan", 89),
            ("Pasta Bowl", 22),
            ("Milk Bottle", 16),
        ],
        uses: &[
            "Goes from the stove to the table without apology.",
            "Heavy enough to stay put, light enough for one hand.",
            "The size that turns out to be right on most days.",
        ],
    },
    Department {
        name: "Tea & Coffee",
        slug: "tea-and-coffee",
        code: "TC",
        blurb: "For the first cup and the one after lunch.",
        materials: &["Stoneware", "Glass", "Porcelain", "Enamel", "Terracotta", "Speckled Clay", "Steel", "Brass"],
        nouns: &[
            ("Mug", 17),
            ("Teapot", 54),
            ("Coffee Canister", 27),
            ("Espresso Cup", 12),
            ("Gooseneck Kettle", 79),
            ("Travel Cup", 26),
            ("Tea Caddy", 21),
            ("Breakfast Mug", 19),
            ("Cold Brew Bottle", 34),
        ],
        uses: &[
            "Keeps its warmth through a long conversation.",
            "Pours without a drip, even in a hurry.",
            "The handle has room for three fingers.",
        ],
    },
    Department {
        name: "Lighting",
        slug: "lighting",
        code: "LI",
        blurb: "Warm light for reading, eating and finding the keys.",
        materials: &["Linen", "Brass", "Smoked Glass", "Paper", "Ash Wood", "Ceramic", "Opal Glass", "Blackened Steel"],
        nouns: &[
            ("Table Lamp", 98),
            ("Pendant", 139),
            ("Storm Lantern", 46),
            ("Reading Lamp", 112),
            ("Candle Lantern", 28),
            ("Kitchen Pendant", 159),
            ("Bedside Lamp", 74),
        ],
        uses: &[
            "Throws a soft, even light that flatters the room.",
            "Dims down to the glow of a single candle.",
            "Comes with a two-metre textile cable.",
        ],
    },
    Department {
        name: "Textiles",
        slug: "textiles",
        code: "TX",
        blurb: "Wool, linen and cotton for sofas and cold feet.",
        materials: &["Wool", "Linen", "Washed Cotton", "Mohair", "Alpaca", "Herringbone", "Waffle", "Merino"],
        nouns: &[
            ("Throw", 89),
            ("Cushion", 39),
            ("Picnic Blanket", 69),
            ("Floor Cushion", 84),
            ("Bedspread", 149),
            ("Bolster", 44),
            ("Baby Blanket", 49),
        ],
        uses: &[
            "Soft from the first day and softer after every wash.",
            "Large enough to share, if it must be.",
            "Woven slowly on looms older than most of us.",
        ],
    },
    Department {
        name: "Garden",
        slug: "garden",
        code: "GA",
        blurb: "For balconies, beds and windowsills.",
        materials: &["Terracotta", "Galvanised", "Beech", "Zinc", "Glazed", "Copper", "Fibre Clay", "Forged"],
        nouns: &[
            ("Planter", 34),
            ("Watering Can", 42),
            ("Hand Trowel", 19),
            ("Herb Pot", 14),
            ("Hand Fork", 21),
            ("Window Box", 46),
            ("Indoor Watering Can", 29),
            ("Plant Mister", 18),
        ],
        uses: &[
            "Stands a winter outside without complaint.",
            "Balanced so that a full one still pours gently.",
            "Drains well, which is most of the secret.",
        ],
    },
    Department {
        name: "Outdoors",
        slug: "outdoors",
        code: "OU",
        blurb: "Light things for long walks and short nights.",
        materials: &["Canvas", "Ripstop", "Titanium", "Waxed", "Recycled", "Insulated", "Featherlight", "Aluminium"],
        nouns: &[
            ("Trail Tent", 289),
            ("Water Bottle", 27),
            ("Camp Mug", 18),
            ("Camp Lantern", 44),
            ("Bivouac", 169),
            ("Camp Pan", 36),
            ("Tarp", 98),
            ("Stove Pot", 48),
            ("Camp Blanket", 76),
        ],
        uses: &[
            "Packs down to the size of a loaf of bread.",
            "Tested through one very wet week in Wales.",
            "Weighs less than the snacks you will bring.",
        ],
    },
    Department {
        name: "Stationery",
        slug: "stationery",
        code: "ST",
        blurb: "Paper that likes ink, and pens that like paper.",
        materials: &["Linen-Bound", "Dotted", "Brass", "Recycled", "Cloth", "Walnut", "Ruled", "Kraft"],
        nouns: &[
            ("Notebook", 16),
            ("Fountain Pen", 58),
            ("Sketchbook", 22),
            ("Pencil Set", 14),
            ("Desk Diary", 28),
            ("Rollerball", 36),
            ("Ink Bottle", 13),
            ("Address Book", 19),
        ],
        uses: &[
            "Opens flat and stays that way.",
            "The kind that makes you write a letter again.",
            "Fits a coat pocket, with room for a pencil.",
        ],
    },
    Department {
        name: "Play",
        slug: "play",
        code: "PL",
        blurb: "Toys without batteries, for more than one child.",
        materials: &["Beech", "Maple", "Felt", "Rainbow", "Lime Wood", "Cork", "Painted", "Cotton"],
        nouns: &[
            ("Building Blocks", 34),
            ("Stacking Tower", 26),
            ("Picture Book", 15),
            ("Play Tent", 96),
            ("Story Cards", 18),
            ("Marble Run", 58),
            ("Tea Party Set", 38),
            ("Puzzle Blocks", 24),
        ],
        uses: &[
            "Survives being thrown, and often is.",
            "Painted with colours that are safe to chew.",
            "Keeps two children quiet for the length of a coffee.",
        ],
    },
];
