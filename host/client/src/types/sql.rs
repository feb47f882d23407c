//! One statement for a service with the image `sqlite`.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// `POST /v1/services/{service}/sql`
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields)]
pub struct RunSql {
    /// Exactly one statement.
    pub sql: String,
    /// Without this, the database refuses a statement that changes anything.
    pub write: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default)]
pub struct SqlResult {
    pub columns: Vec<String>,
    /// Each value is a text or `null`. A blob has the form `x'00ff'`. A very long value ends with `…`.
    pub rows: Vec<Vec<Option<String>>>,
    /// Whether the statement has further rows.
    pub is_cut: bool,
    pub changed_rows: u64,
}
