//! A connection that takes statements in PostgreSQL's SQL.
//!
//! A constant statement stays prepared, so PostgreSQL can keep its plan. A composed one is planned for its values each time,
//! because the best plan of a search or a list depends on them.

use std::{borrow::Cow, collections::HashMap};

use futures_util::future::BoxFuture;
use serde::{Deserialize, de::DeserializeOwned};
use sqlx::{
    Any, AssertSqlSafe,
    any::{AnyArguments, AnyRow},
    query::Query,
};
use symphony_adapters::sql::{self, Answer, DatabaseError};
use symphony_model::item::weight::Weight;

use crate::dialect::Dialect;
use crate::heavy;
use crate::query::row;
use crate::query::value::{Parameter, Values};

/// The values of `$1`, `$2` and so on.
pub(crate) type Parameters<'a> = &'a [&'a dyn Parameter];

/// A connection from the pool. A transaction that has not ended is rolled back when this is dropped.
pub struct Session {
    pub(crate) connection: sql::Session,
    /// The spelling of this database.
    pub dialect: &'static Dialect,
}

/// The result of a statement.
pub struct Rows(Answer);

/// The first rows of a query: as many as fit into a weight, and at least one if there is any.
pub struct FirstRows<T> {
    /// The rows that fit.
    pub rows: Vec<T>,
    /// Whether the query has further rows.
    pub(crate) is_cut: bool,
    /// How many such rows the next query should ask for. They take half of the weight, so that it is rarely cut.
    pub(crate) len_next: usize,
}

impl Session {
    /// Runs a statement. The future is boxed, or the compiler would generate its code again for each caller.
    pub fn run(
        &mut self,
        statement: &'static str,
        parameters: Parameters<'_>,
    ) -> BoxFuture<'_, Result<Rows, DatabaseError>> {
        let values = Values::new(parameters);
        Box::pin(async move { self.run_with(statement, values?).await })
    }

    /// Works like [`Session::run`] for values that are collected already.
    pub(crate) async fn run_with(&mut self, statement: &'static str, values: Values) -> Result<Rows, DatabaseError> {
        self.connection.query(self.query(statement.into(), values)).await.map(Rows)
    }

    /// Runs a statement that is composed of constants. Input from outside belongs in `values`.
    pub async fn run_composed(&mut self, statement: String, values: Values) -> Result<Rows, DatabaseError> {
        self.connection.query(self.query(statement.into(), values)).await.map(Rows)
    }

    /// Works like [`Session::run_composed`] for a statement that is the same at each call, so that it is planned once.
    pub(crate) async fn run_recurring(&mut self, statement: String, values: Values) -> Result<Rows, DatabaseError> {
        self.connection.query(self.query(statement.into(), values).persistent(true)).await.map(Rows)
    }

    /// Runs a constant or composed query that reads items or changes, whose size only their publisher
    /// decides. Rows beyond the weight `max` are neither kept nor parsed.
    pub(crate) async fn read_within<T: DeserializeOwned>(
        &mut self,
        statement: impl Into<Cow<'static, str>>,
        values: Values,
        max: Weight,
    ) -> Result<FirstRows<T>, DatabaseError> {
        self.read_weighed(statement, values, max, row::weight).await
    }

    /// Works like [`Session::read_within`], with another scale for the rows.
    pub(crate) async fn read_weighed<T: DeserializeOwned>(
        &mut self,
        statement: impl Into<Cow<'static, str>>,
        values: Values,
        max: Weight,
        weigh: fn(&AnyRow) -> Weight,
    ) -> Result<FirstRows<T>, DatabaseError> {
        let query = self.query(statement.into(), values);
        let mut count = 0_usize;
        let mut weight = Weight::default();
        let fits = |found: &AnyRow| {
            count += 1;
            weight += weigh(found);
            count == 1 || !weight.exceeds(max)
        };
        let answer = self.connection.query_while(query, fits).await?;
        if weight.exceeds(Weight::STEP_MAX) {
            heavy::admit().await;
        }

        // How many rows of the average weight fill half of `max`. If 10 rows had 1 MB and `max` is 2 MB, that is 10.
        let half_of = |max: usize, used: usize| (max / 2).saturating_mul(count).checked_div(used).unwrap_or(usize::MAX);
        let len_next = half_of(max.bytes, weight.bytes).min(half_of(max.values, weight.values)).max(1);
        Ok(FirstRows { is_cut: answer.is_cut, len_next, rows: Rows(answer).all()? })
    }

    fn query(&self, statement: Cow<'static, str>, values: Values) -> Query<'static, Any, AnyArguments> {
        let is_constant = matches!(statement, Cow::Borrowed(_));
        sqlx::query_with(AssertSqlSafe(self.dialect.translate(statement.into_owned())), values.0)
            .persistent(is_constant)
    }
}

impl<T> FirstRows<T> {
    pub(crate) fn map<U>(self, convert: impl FnMut(T) -> U) -> FirstRows<U> {
        FirstRows { rows: self.rows.into_iter().map(convert).collect(), is_cut: self.is_cut, len_next: self.len_next }
    }
}

impl Rows {
    /// Returns the number of rows that were inserted, updated or deleted.
    pub(crate) fn changed(&self) -> u64 {
        self.0.rows_changed
    }

    pub(crate) fn is_empty(&self) -> bool {
        !self.0.has_rows()
    }

    /// Returns each row as a struct.
    pub fn all<T: DeserializeOwned>(self) -> Result<Vec<T>, DatabaseError> {
        self.0.rows.into_iter().map(|found| row::named(&found)).collect()
    }

    /// Returns each row as a struct, by the text in its first column.
    pub fn by_key<T: DeserializeOwned>(self) -> Result<HashMap<String, T>, DatabaseError> {
        self.0.rows.iter().map(|found| Ok((row::single(found)?, row::named(found)?))).collect()
    }

    /// Returns the first row as a struct.
    pub fn first<T: DeserializeOwned>(self) -> Result<Option<T>, DatabaseError> {
        self.0.rows.first().map(row::named).transpose()
    }

    /// Returns each row as a struct, and the value of the column `total`.
    pub(crate) fn with_total<T: DeserializeOwned>(self) -> Result<(Vec<T>, u64), DatabaseError> {
        #[derive(Deserialize)]
        struct TotalRow {
            total: u64,
        }
        let total = self.0.rows.first().map(row::named).transpose()?.map_or(0, |TotalRow { total }| total);
        Ok((self.all()?, total))
    }

    /// Returns the only column of each row.
    pub fn column<T: DeserializeOwned>(self) -> Result<Vec<T>, DatabaseError> {
        self.0.rows.iter().map(row::single).collect()
    }

    /// Returns the only column of the first row; none if there is no row, or the value is `NULL`.
    pub fn value<T: DeserializeOwned>(self) -> Result<Option<T>, DatabaseError> {
        self.0.rows.first().map_or(Ok(None), row::single)
    }

    /// Returns the number in the first column of each row, and the bytes in the second.
    pub(crate) fn numbered_bytes(self) -> Result<Vec<(i64, Vec<u8>)>, DatabaseError> {
        Ok(self.0.all()?)
    }

    /// Returns the bytes in the only column of the first row.
    pub(crate) fn bytes(self) -> Result<Option<Vec<u8>>, DatabaseError> {
        Ok(self.0.all()?.pop().map(|(bytes,)| bytes))
    }
}
