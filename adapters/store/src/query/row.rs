//! Reads a row into a struct whose fields have the names of the columns.
//!
//! A field may be a number, a truth value, text, an enum by its name, or anything that the column holds as JSON. sqlx's
//! `derive(FromRow)` would need its macros, which build the drivers a second time.

use serde::de::{Deserialize, DeserializeOwned, Deserializer, IntoDeserializer, Visitor, value::MapDeserializer};
use serde_json::Error;
use sqlx::{
    Column as _, Row as _, ValueRef as _,
    any::{AnyRow, AnyTypeInfoKind},
};
use symphony_adapters::sql::DatabaseError;
use symphony_model::item::weight::Weight;

/// Reads all columns by their names.
pub(crate) fn named<T: DeserializeOwned>(row: &AnyRow) -> Result<T, DatabaseError> {
    let cells = row.columns().iter().enumerate().map(|(place, column)| Ok((column.name(), cell(row, place)?)));
    let cells: Vec<_> = cells.collect::<sqlx::Result<_>>()?;
    T::deserialize(MapDeserializer::new(cells.into_iter())).map_err(|error| damaged(row, &error))
}

/// Reads the only column.
pub(crate) fn single<T: DeserializeOwned>(row: &AnyRow) -> Result<T, DatabaseError> {
    T::deserialize(cell(row, 0)?).map_err(|error| damaged(row, &error))
}

/// Reads JSON that was fetched as text.
pub fn parse<'a, T: Deserialize<'a>>(json: &'a str) -> Result<T, DatabaseError> {
    serde_json::from_str(json).map_err(|error| DatabaseError::Unavailable(format!("stored JSON: {error}")))
}

/// Returns the weight of all texts of a row. Those that begin like an object count as JSON.
pub(crate) fn weight(row: &AnyRow) -> Weight {
    let weigh = |place| match cell(row, place) {
        Ok(Cell::Text(json)) if json.starts_with('{') => Weight::from_json(json.as_bytes()),
        Ok(Cell::Text(text)) => Weight { bytes: text.len(), values: 0 },
        Ok(Cell::Null | Cell::Number(_)) | Err(_) => Weight::default(),
    };
    (0..row.len()).map(weigh).sum()
}

/// Returns the bytes of all texts of a row, as the weight of one that is not parsed.
pub(crate) fn size(row: &AnyRow) -> Weight {
    let len = |place| if let Ok(Cell::Text(text)) = cell(row, place) { text.len() } else { 0 };
    Weight { bytes: (0..row.len()).map(len).sum(), values: 0 }
}

/// Describes a value that only a change by hand can cause. The first column names its row.
fn damaged(row: &AnyRow, error: &Error) -> DatabaseError {
    let column = row.columns().first().map_or("", |column| column.name());
    let key = match cell(row, 0) {
        Ok(Cell::Number(number)) => number.to_string(),
        Ok(Cell::Text(text)) => format!("{text:.100}"),
        Ok(Cell::Null) | Err(_) => "NULL".to_owned(),
    };
    DatabaseError::Unavailable(format!("stored values of the row with {column} = {key}: {error}"))
}

#[derive(Clone, Copy)]
enum Cell<'a> {
    Null,
    Number(i64),
    Text(&'a str),
}

fn cell(row: &AnyRow, place: usize) -> sqlx::Result<Cell<'_>> {
    Ok(match row.try_get_raw(place)?.type_info().kind() {
        AnyTypeInfoKind::Null => Cell::Null,
        AnyTypeInfoKind::Bool => Cell::Number(row.try_get::<bool, _>(place)?.into()),
        AnyTypeInfoKind::Text => Cell::Text(row.try_get(place)?),
        _ => Cell::Number(row.try_get(place)?),
    })
}

impl<'a> Cell<'a> {
    fn json<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Self::Text(json) => serde_json::Deserializer::from_str(json).deserialize_any(visitor),
            _ => self.deserialize_any(visitor),
        }
    }
}

impl<'a> Deserializer<'a> for Cell<'a> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Self::Null => visitor.visit_none(),
            Self::Number(number) => visitor.visit_i64(number),
            Self::Text(text) => visitor.visit_borrowed_str(text),
        }
    }

    fn deserialize_option<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        if matches!(self, Self::Null) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_bool<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        if let Self::Number(number) = self { visitor.visit_bool(number != 0) } else { self.deserialize_any(visitor) }
    }

    fn deserialize_enum<V: Visitor<'a>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        if let Self::Text(name) = self {
            visitor.visit_enum(name.into_deserializer())
        } else {
            self.deserialize_any(visitor)
        }
    }

    fn deserialize_struct<V: Visitor<'a>>(self, _: &str, _: &[&str], visitor: V) -> Result<V::Value, Error> {
        self.json(visitor)
    }

    fn deserialize_map<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.json(visitor)
    }

    fn deserialize_seq<V: Visitor<'a>>(self, visitor: V) -> Result<V::Value, Error> {
        self.json(visitor)
    }

    serde::forward_to_deserialize_any! {
        <W: Visitor<'a>> i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct
        newtype_struct tuple tuple_struct identifier ignored_any
    }
}

impl<'a> IntoDeserializer<'a, Error> for Cell<'a> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}
