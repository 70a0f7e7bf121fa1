//! Reads the products that a page declares with schema.org: in JSON-LD, microdata or RDFa.

pub(crate) mod json_ld;
pub(crate) mod microdata;
mod offer_terms;
pub(crate) mod schema_org;
