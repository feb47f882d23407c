//! Reads the JSON messages of Cargo. A library for JSON would delay the first command.

/// The text after `key` in a JSON object, or `None` if it has no such text.
pub(crate) fn value<'a>(object: &'a str, key: &str) -> Option<&'a str> {
    let (_, rest) = object.split_once(&format!("\"{key}\":\""))?;
    let (value, _) = rest.split_once('"')?;
    Some(value)
}
