//! The parameters of a statement whose text is built step by step.

use sqlx::{Any, AssertSqlSafe, Encode, Type, any::AnyArguments, query::Query};

use super::super::DatabaseError;

#[derive(Default)]
pub(super) struct Values(AnyArguments);

impl Values {
    /// Adds a value, and returns its placeholder.
    pub(super) fn bind<'v>(&mut self, value: impl Encode<'v, Any> + Type<Any>) -> Result<String, DatabaseError> {
        use sqlx::Arguments as _;
        self.0.add(value).map_err(sqlx::Error::Encode)?;
        Ok(format!("${}", self.0.len()))
    }

    /// Returns the statement with its values.
    pub(super) fn into_query(self, sql: String) -> Query<'static, Any, AnyArguments> {
        sqlx::query_with(AssertSqlSafe(sql), self.0)
    }
}
