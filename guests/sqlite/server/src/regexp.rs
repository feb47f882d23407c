//! The SQL function behind `text REGEXP pattern`. SQLite leaves it to the application, and a client cannot
//! add one. The time of a search is linear in the length of the text.
#![expect(unsafe_code, reason = "implements a callback of SQLite")]

use std::borrow::Cow;
use std::ffi::{c_int, c_void};

use libsqlite3_sys as ffi;
use regex::{Regex, RegexBuilder};

use crate::limits::{PATTERN_BYTES_MAX, REGEXP_BYTES_MAX, REGEXP_DEPTH_MAX};

/// # Safety
///
/// SQLite calls it with two arguments: the pattern and the text.
pub unsafe extern "C" fn regexp(
    context: *mut ffi::sqlite3_context,
    _: c_int,
    arguments: *mut *mut ffi::sqlite3_value,
) {
    unsafe {
        let (Some(pattern), Some(text)) = (text(*arguments), text(*arguments.add(1))) else {
            return ffi::sqlite3_result_null(context);
        };

        // SQLite keeps the compiled form for as long as the pattern is the same.
        if let Some(regex) = ffi::sqlite3_get_auxdata(context, 0)
            .cast::<Regex>()
            .as_ref()
        {
            return ffi::sqlite3_result_int(context, regex.is_match(&text).into());
        }
        match compile(&pattern) {
            Ok(regex) => {
                ffi::sqlite3_result_int(context, regex.is_match(&text).into());
                let kept = Box::into_raw(Box::new(regex)).cast();
                ffi::sqlite3_set_auxdata(context, 0, kept, Some(free));
            }
            Err(reason) => {
                let message = format!("invalid pattern of REGEXP: {reason}");
                ffi::sqlite3_result_error(context, message.as_ptr().cast(), message.len() as c_int);
            }
        }
    }
}

fn compile(pattern: &str) -> Result<Regex, String> {
    if pattern.len() > PATTERN_BYTES_MAX as usize {
        return Err(format!("it is longer than {PATTERN_BYTES_MAX} bytes"));
    }

    let built = RegexBuilder::new(pattern)
        .size_limit(REGEXP_BYTES_MAX)
        .nest_limit(REGEXP_DEPTH_MAX)
        .build();
    built.map_err(|error| {
        // The lines before the last one quote the pattern.
        let lines = error.to_string();
        let reason = lines.lines().last().unwrap_or_default();
        reason.trim_start_matches("error: ").to_owned()
    })
}

/// Returns `None` for NULL. The text lives until the callback returns.
unsafe fn text<'a>(value: *mut ffi::sqlite3_value) -> Option<Cow<'a, str>> {
    unsafe {
        let start = ffi::sqlite3_value_text(value);
        let length = ffi::sqlite3_value_bytes(value) as usize;
        (!start.is_null())
            .then(|| String::from_utf8_lossy(std::slice::from_raw_parts(start, length)))
    }
}

unsafe extern "C" fn free(regex: *mut c_void) {
    drop(unsafe { Box::from_raw(regex.cast::<Regex>()) });
}
