//! Converts between the values of SQLite and those of JavaScript.
use std::ffi::c_int;

use libsqlite3_sys as ffi;
use rquickjs::{BigInt, Ctx, FromJs, IntoJs, Result, TypedArray, Value};

use crate::text::append_utf8;
use crate::values::Bytes;

const SAFE_INTEGER_MAX: u64 = (1 << 53) - 1;

/// A value on its way to SQLite.
pub enum Cell {
    Null,
    Integer(i64),
    Real(f64),
    Text(Vec<u8>),
    Blob(Vec<u8>),
}

#[derive(Clone, Copy)]
pub enum Integers {
    /// A number if that is exact, and otherwise a bigint.
    Exact,
    Big,
}

impl<'js> FromJs<'js> for Integers {
    fn from_js(ctx: &Ctx<'js>, value: Value<'js>) -> Result<Self> {
        bool::from_js(ctx, value).map(|is_big| if is_big { Self::Big } else { Self::Exact })
    }
}

impl<'js> FromJs<'js> for Cell {
    fn from_js(ctx: &Ctx<'js>, value: Value<'js>) -> Result<Self> {
        Ok(if value.is_null() {
            Self::Null
        } else if let Some(number) = value.as_number() {
            Self::Real(number)
        } else if let Some(integer) = value.as_big_int() {
            Self::Integer(integer.clone().to_i64()?)
        } else if let Some(text) = value.as_string() {
            let mut bytes = Vec::new();
            append_utf8(text, &mut bytes)?;
            Self::Text(bytes)
        } else {
            Self::Blob(Bytes::from_js(ctx, value)?.get().to_vec())
        })
    }
}

impl Cell {
    pub unsafe fn bind(&self, to: *mut ffi::sqlite3_stmt, at: c_int) -> c_int {
        let copy = ffi::SQLITE_TRANSIENT();
        unsafe {
            match self {
                Self::Null => ffi::sqlite3_bind_null(to, at),
                Self::Integer(it) => ffi::sqlite3_bind_int64(to, at, *it),
                Self::Real(it) => ffi::sqlite3_bind_double(to, at, *it),
                Self::Text(it) => {
                    ffi::sqlite3_bind_text(to, at, it.as_ptr().cast(), it.len() as c_int, copy)
                }
                Self::Blob(it) => {
                    ffi::sqlite3_bind_blob(to, at, it.as_ptr().cast(), it.len() as c_int, copy)
                }
            }
        }
    }

    pub unsafe fn set_result(&self, of: *mut ffi::sqlite3_context) {
        let copy = ffi::SQLITE_TRANSIENT();
        unsafe {
            match self {
                Self::Null => ffi::sqlite3_result_null(of),
                Self::Integer(it) => ffi::sqlite3_result_int64(of, *it),
                Self::Real(it) => ffi::sqlite3_result_double(of, *it),
                Self::Text(it) => {
                    ffi::sqlite3_result_text(of, it.as_ptr().cast(), it.len() as c_int, copy);
                }
                Self::Blob(it) => {
                    ffi::sqlite3_result_blob(of, it.as_ptr().cast(), it.len() as c_int, copy);
                }
            }
        }
    }
}

/// Without threads, these functions of SQLite also take the value of a column.
pub unsafe fn to_js<'js>(
    ctx: &Ctx<'js>,
    raw: *mut ffi::sqlite3_value,
    integers: Integers,
) -> Result<Value<'js>> {
    unsafe {
        match ffi::sqlite3_value_type(raw) {
            ffi::SQLITE_INTEGER => integer(ctx, ffi::sqlite3_value_int64(raw), integers),
            ffi::SQLITE_FLOAT => Ok(Value::new_float(
                ctx.clone(),
                ffi::sqlite3_value_double(raw),
            )),
            ffi::SQLITE_TEXT => {
                String::from_utf8_lossy(bytes(raw, ffi::sqlite3_value_text(raw))?).into_js(ctx)
            }
            ffi::SQLITE_BLOB => {
                let bytes = bytes(raw, ffi::sqlite3_value_blob(raw).cast())?;
                TypedArray::<u8>::new_copy(ctx.clone(), bytes).map(TypedArray::into_value)
            }
            _ => Ok(Value::new_null(ctx.clone())),
        }
    }
}

pub fn integer<'js>(ctx: &Ctx<'js>, value: i64, integers: Integers) -> Result<Value<'js>> {
    match integers {
        Integers::Exact if value.unsigned_abs() <= SAFE_INTEGER_MAX => {
            Ok(Value::new_number(ctx.clone(), value as f64))
        }
        _ => BigInt::from_i64(ctx.clone(), value).map(BigInt::into_value),
    }
}

unsafe fn bytes<'a>(raw: *mut ffi::sqlite3_value, start: *const u8) -> Result<&'a [u8]> {
    match unsafe { ffi::sqlite3_value_bytes(raw) } as usize {
        0 => Ok(&[]),
        _ if start.is_null() => Err(rquickjs::Error::Allocation),
        length => Ok(unsafe { std::slice::from_raw_parts(start, length) }),
    }
}
