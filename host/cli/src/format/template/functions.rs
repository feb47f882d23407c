//! The functions of templates: those that Docker adds to Go, and those that `rewrite` inserts.
//!
//! A function whose result can be much larger than its arguments pays for it before it allocates.
use std::sync::Arc;

use gotmpl::{FuncMap, Result, Value};
use parking_lot::Mutex;

use super::scope::{Scope, VALUE_BYTES, failure};

/// All functions that users can call.
pub(super) const NAMES: &[&str] = &[
    "and", "eq", "ge", "gt", "html", "index", "join", "js", "json", "le", "len", "lower", "lt",
    "ne", "not", "or", "pad", "print", "printf", "println", "slice", "split", "title", "truncate",
    "upper", "urlquery",
];

// Users cannot call these functions, because their names contain a space.
/// Reads a path of fields from a value.
pub(super) const FIELD: &str = "read field";
/// Reads a label from a row.
pub(super) const LABEL: &str = "read label";
/// Turns the result of an action into text.
pub(super) const SHOW: &str = "show value";

/// Functions that leave a heading unchanged.
const NOT_FOR_HEADINGS: &[&str] = &[
    "index", "join", "json", "lower", "split", "title", "truncate", "upper",
];
/// Maximum width and precision in the format of `printf`.
const WIDTH_MAX: usize = 4096;
/// What a call of a function of the library costs, because it needs a template of its own.
const LIBRARY_CALL_BYTES: usize = 1024;

type Function = fn(&mut Scope, &[Value]) -> Result<Value>;

const FUNCTIONS: &[(&str, Function)] = &[
    (FIELD, field),
    (LABEL, label),
    (SHOW, show),
    ("html", |scope, args| library(scope, "html", args)),
    ("index", index),
    ("join", join),
    ("js", |scope, args| library(scope, "js", args)),
    ("json", json),
    ("lower", |_, args| {
        Ok(text("lower", args)?.to_lowercase().into())
    }),
    ("pad", pad),
    ("print", |scope, args| library(scope, "print", args)),
    ("printf", printf),
    ("println", |scope, args| library(scope, "println", args)),
    ("split", split),
    ("title", title),
    ("truncate", truncate),
    ("upper", |_, args| {
        Ok(text("upper", args)?.to_uppercase().into())
    }),
    ("urlquery", |scope, args| library(scope, "urlquery", args)),
];

pub(super) fn all(scope: &Arc<Mutex<Scope>>) -> FuncMap {
    let mut functions = FuncMap::new();
    for &(name, function) in FUNCTIONS {
        let scope = scope.clone();
        let charged = move |args: &[Value]| {
            let mut scope = scope.lock();
            let result = match args.first() {
                Some(heading) if scope.is_for_headings() && NOT_FOR_HEADINGS.contains(&name) => {
                    heading.clone()
                }
                _ => function(&mut scope, args)?,
            };
            scope.charge(copied_size(&result))?;
            Ok(result)
        };
        functions.insert(name.to_owned(), Arc::new(charged));
    }
    functions
}

/// An upper bound for what `slice` copies from a value, and for what `eq` compares.
fn copied_size(value: &Value) -> usize {
    match value {
        Value::String(text) => VALUE_BYTES + text.len(),
        Value::List(items) => VALUE_BYTES + size_of_val::<[Value]>(items),
        _ => VALUE_BYTES,
    }
}

/// About the length of a value as text, if each part of it is padded to `width`.
fn printed_size(value: &Value, width: usize) -> usize {
    let content = match value {
        Value::String(text) => text.len(),
        Value::List(items) => items.iter().map(|item| printed_size(item, width)).sum(),
        Value::Map(map) => {
            let entries = map.iter();
            let sizes = entries.map(|(key, item)| key.len() + printed_size(item, width));
            sizes.sum()
        }
        _ => 0,
    };
    VALUE_BYTES + width + content
}

fn wrong_arguments(example: &str) -> gotmpl::TemplateError {
    failure(format!(
        "wrong arguments: use for example {{{{{example}}}}}"
    ))
}

/// The argument of a function that takes one text.
fn text<'a>(name: &str, args: &'a [Value]) -> Result<&'a str> {
    match args {
        [Value::String(text)] => Ok(text),
        _ => Err(wrong_arguments(&format!("{name} .Name"))),
    }
}

fn field(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let (base, path) = args.split_first().expect("`rewrite` passes the base");
    let path: Vec<&str> = path.iter().filter_map(Value::as_str).collect();
    scope.field(base, &path)
}

fn label(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    match args {
        [row, Value::String(key)] => scope.label(row, key),
        _ => Err(wrong_arguments(r#".Label "KEY""#)),
    }
}

fn show(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    Ok(scope.printed(args.first().unwrap_or(&Value::Nil)))
}

fn index(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let [container, keys @ ..] = args else {
        return Err(wrong_arguments(r#"index .Labels "KEY""#));
    };

    let mut value = container.clone();
    for key in keys {
        value = scope.index(&value, key)?;
    }
    Ok(value)
}

fn json(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    match args {
        [value] => Ok(scope.json(value).to_string().into()),
        _ => Err(wrong_arguments("json .")),
    }
}

fn join(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let wrong = || wrong_arguments(r#"join LIST ", ""#);
    let [items, Value::String(separator)] = args else {
        return Err(wrong());
    };

    let mut texts: Vec<String> = match items {
        Value::List(items) => items.iter().map(Value::to_string).collect(),
        Value::Map(map) => map.values().map(Value::to_string).collect(),
        Value::Nil => Vec::new(),
        _ => return Err(wrong()),
    };
    if matches!(items, Value::Map(_)) {
        texts.sort();
    }

    scope.charge(texts.len().saturating_mul(separator.len()))?;
    Ok(texts.join(separator).into())
}

fn split(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let [Value::String(text), Value::String(separator)] = args else {
        return Err(wrong_arguments(r#"split .Image ":""#));
    };

    let mut parts = Vec::new();
    for part in text.split(&**separator) {
        // An empty separator gives the characters, without empty parts at both ends.
        if !(separator.is_empty() && part.is_empty()) {
            scope.charge(VALUE_BYTES + part.len())?;
            parts.push(Value::from(part));
        }
    }
    Ok(parts.into())
}

fn title(_: &mut Scope, args: &[Value]) -> Result<Value> {
    let mut result = String::new();
    let mut is_in_word = false;
    for c in text("title", args)?.chars() {
        if is_in_word {
            result.push(c);
        } else {
            result.extend(c.to_uppercase());
        }
        is_in_word = c.is_alphanumeric() || c == '_';
    }
    Ok(result.into())
}

/// Puts spaces before and after a text that is not empty.
fn pad(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let [
        Value::String(text),
        Value::Int(before @ 0..),
        Value::Int(after @ 0..),
    ] = args
    else {
        return Err(wrong_arguments("pad .Name 1 2"));
    };
    if text.is_empty() {
        return Ok("".into());
    }

    let (before, after) = (*before as usize, *after as usize);
    scope.charge(before.saturating_add(after))?;
    Ok(format!("{}{text}{}", " ".repeat(before), " ".repeat(after)).into())
}

fn truncate(_: &mut Scope, args: &[Value]) -> Result<Value> {
    let [Value::String(text), Value::Int(length @ 0..)] = args else {
        return Err(wrong_arguments("truncate .ID 6"));
    };
    let start: String = text.chars().take(*length as usize).collect();
    Ok(start.into())
}

/// Each verb can print the largest argument, because verbs such as `%[1]s` can repeat one.
fn printf(scope: &mut Scope, args: &[Value]) -> Result<Value> {
    let [Value::String(format), values @ ..] = args else {
        return Err(wrong_arguments(r#"printf "%-20s" .Name"#));
    };

    let width = largest_width(format, values);
    if width > WIDTH_MAX {
        return Err(failure(format!(
            "printf: a width of {width} is too large: the maximum is {WIDTH_MAX}"
        )));
    }

    let mut largest = 0;
    for value in values {
        let size = printed_size(value, width);
        scope.charge(size)?;
        largest = largest.max(size);
    }
    if format.contains('[') {
        scope.charge(format.matches('%').count().saturating_mul(largest))?;
    }
    library(scope, "printf", args)
}

/// The largest number within the verbs of a format, including those that `*` takes from `values`.
fn largest_width(format: &str, values: &[Value]) -> usize {
    let mut largest = 0;
    let mut has_star = false;
    for verb in format.split('%').skip(1) {
        let end = verb.find(|c: char| !c.is_ascii_digit() && !"+-# .*[]".contains(c));
        let flags = &verb[..end.unwrap_or(verb.len())];
        has_star |= flags.contains('*');

        for digits in flags.split(|c: char| !c.is_ascii_digit()) {
            if !digits.is_empty() {
                largest = largest.max(digits.parse().unwrap_or(usize::MAX));
            }
        }
    }

    if has_star {
        for number in values.iter().filter_map(Value::as_int) {
            largest = largest.max(number.unsigned_abs() as usize);
        }
    }
    largest
}

/// Calls a function of the library. It offers them only to templates.
fn library(scope: &mut Scope, name: &str, args: &[Value]) -> Result<Value> {
    scope.charge(LIBRARY_CALL_BYTES)?;
    let mut call = format!("{{{{{name}");
    for (position, arg) in args.iter().enumerate() {
        scope.charge(printed_size(arg, 0))?;
        call.push_str(&format!(" (index . {position})"));
    }
    call.push_str("}}");

    Ok(gotmpl::execute(&call, &args.to_vec().into())?.into())
}
