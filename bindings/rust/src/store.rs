//! The SQL database in which a service can keep its state. `docs/store.md` is the guide.

use std::ffi::{c_char, CString};
use std::fmt;

use crate::{ffi, sys, Error, Result};

/// An argument of a statement, or a value in its result.
#[derive(Clone, Debug, PartialEq)]
#[allow(missing_docs)]
pub enum Value {
    Null,
    Integer(i64),
    Real(f64),
    /// In a result, bytes that are not UTF-8 are replaced.
    Text(String),
    Blob(Vec<u8>),
}

impl Value {
    /// Returns the integer, or `None` for another type.
    pub fn integer(&self) -> Option<i64> {
        match self {
            Self::Integer(integer) => Some(*integer),
            _ => None,
        }
    }

    /// Returns the text, or `None` for another type.
    pub fn text(&self) -> Option<&str> {
        match self {
            Self::Text(text) => Some(text),
            _ => None,
        }
    }

    fn json(&self) -> serde_json::Value {
        match self {
            Self::Null => serde_json::Value::Null,
            Self::Integer(integer) => (*integer).into(),
            Self::Real(real) => (*real).into(),
            Self::Text(text) => text.as_str().into(),
            Self::Blob(blob) => blob.as_slice().into(),
        }
    }

    /// The result points into `self`.
    fn raw(&self) -> sys::tern_sql_value {
        let (kind, integer, real, bytes): (_, _, _, &[u8]) = match self {
            Self::Null => (sys::TERN_SQL_NULL, 0, 0.0, &[]),
            Self::Integer(integer) => (sys::TERN_SQL_INTEGER, *integer, 0.0, &[]),
            Self::Real(real) => (sys::TERN_SQL_REAL, 0, *real, &[]),
            Self::Text(text) => (sys::TERN_SQL_TEXT, 0, 0.0, text.as_bytes()),
            Self::Blob(blob) => (sys::TERN_SQL_BLOB, 0, 0.0, blob),
        };
        let bytes = sys::tern_bytes { data: bytes.as_ptr().cast(), length: bytes.len() };
        sys::tern_sql_value { type_: kind as i32, integer, real, bytes }
    }

    /// # Safety
    /// The bytes of `raw` must be valid.
    unsafe fn copy(raw: &sys::tern_sql_value) -> Self {
        // SAFETY: The caller guarantees it.
        let bytes = unsafe { raw.bytes.as_slice() };
        match raw.type_ as sys::tern_sql_type {
            sys::TERN_SQL_INTEGER => Self::Integer(raw.integer),
            sys::TERN_SQL_REAL => Self::Real(raw.real),
            sys::TERN_SQL_TEXT => Self::Text(String::from_utf8_lossy(bytes).into()),
            sys::TERN_SQL_BLOB => Self::Blob(bytes.into()),
            _ => Self::Null,
        }
    }
}

macro_rules! value_from {
    ($($source:ty => $variant:ident),*) => {$(
        impl From<$source> for Value {
            fn from(value: $source) -> Self {
                Self::$variant(value.into())
            }
        }
    )*};
}
value_from!(i64 => Integer, i32 => Integer, u32 => Integer, bool => Integer, f64 => Real);
value_from!(&str => Text, String => Text, &[u8] => Blob, Vec<u8> => Blob);

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// The result of a statement.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Rows {
    /// Each has a value for each column.
    pub rows: Vec<Vec<Value>>,
    /// The number of rows that an INSERT, UPDATE or DELETE has changed.
    pub changes: i64,
    /// The names of the columns. It is empty if there is no row.
    pub columns: Vec<String>,
}

impl Rows {
    /// Returns the first value of the first row, if there is one.
    pub fn value(&self) -> Option<&Value> {
        self.rows.first()?.first()
    }

    /// Fills a struct from each row, by the names of the columns.
    pub fn parse<T: serde::de::DeserializeOwned>(&self) -> serde_json::Result<Vec<T>> {
        let field = |(name, value): (&String, &Value)| (name.clone(), value.json());
        let object = |row: &Vec<Value>| self.columns.iter().zip(row).map(field).collect();
        self.rows.iter().map(|row| serde_json::from_value(object(row))).collect()
    }
}

/// A statement has failed.
#[derive(Clone, Debug, Eq, PartialEq)]
#[non_exhaustive]
pub struct SqlError {
    /// SQLite's extended result code, or 0 if the statement did not reach SQLite.
    pub code: i32,
    /// The reason, for people.
    pub message: String,
}

impl SqlError {
    /// Returns whether it has violated a CHECK, UNIQUE, NOT NULL or foreign key constraint.
    pub fn is_constraint(&self) -> bool {
        const SQLITE_CONSTRAINT: i32 = 19;
        self.code & 0xFF == SQLITE_CONSTRAINT
    }
}

impl fmt::Display for SqlError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl std::error::Error for SqlError {}

pub fn execute(cx: sys::tern_context, sql: &str, arguments: &[Value]) -> Result<Rows, SqlError> {
    let arguments: Vec<_> = arguments.iter().map(Value::raw).collect();
    let mut result: sys::tern_sql_result = ffi::Zeroed::zeroed();
    let (text, values) = (sql.as_ptr().cast(), arguments.as_ptr());
    // SAFETY: The library validates the context, the inputs are valid, and the output is writable.
    let status =
        unsafe { sys::tern_execute(cx, text, sql.len(), values, arguments.len(), &mut result) };
    if let Err(error) = ffi::check(status) {
        return Err(SqlError { code: result.error_code, message: error.to_string() });
    }
    let width = result.column_count;
    // SAFETY: The library has returned this many values, which are valid until its next call.
    let values = unsafe { std::slice::from_raw_parts(result.values, result.row_count * width) };
    // SAFETY: So are their bytes.
    let copy = |row: &[_]| row.iter().map(|raw| unsafe { Value::copy(raw) }).collect();
    // SAFETY: And so are the names.
    let name =
        |index| unsafe { String::from_utf8_lossy((*result.columns.add(index)).as_slice()).into() };
    let columns = (0..width.min(values.len())).map(name).collect();
    Ok(Rows {
        rows: values.chunks(width.max(1)).map(copy).collect(),
        changes: result.changes,
        columns,
    })
}

/// Calls `action` with the schema as the library takes it.
pub fn with_schema<T>(
    schema: &[&str],
    action: impl FnOnce(&[*const c_char]) -> Result<T>,
) -> Result<T> {
    let steps: Result<Vec<_>, _> = schema.iter().copied().map(CString::new).collect();
    let steps = steps.map_err(|_| Error::invalid("a step of SCHEMA contains a zero byte"))?;
    action(&steps.iter().map(|step| step.as_ptr()).collect::<Vec<_>>())
}
