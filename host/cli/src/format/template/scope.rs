//! The state of a template while it runs for one object.
//!
//! The values of the library have no types: a record and a set of labels are both maps, and a
//! duration is a string. The library shares values instead of copying them, so the scope finds what
//! it knows about a value by its address.
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use gotmpl::{Result, TemplateError, Value};
use minicloud_core::spec::Labels;

use super::record::{Field, Name, Record, listed};
use super::{Template, WORK_BYTES_MAX};

/// What a value costs besides its text. It stands for memory and for time.
pub(super) const VALUE_BYTES: usize = 64;

/// The name of each field with its heading.
pub(super) type Headings = Vec<(&'static str, &'static str)>;

pub(super) struct Scope {
    is_table: bool,
    /// What is left of [`WORK_BYTES_MAX`].
    bytes_left: usize,
    /// Present while the template runs for the headings of a table.
    headings: Option<Headings>,
    /// The records, by the address of their map.
    shapes: HashMap<usize, Shape>,
    /// The JSON of typed values, by the address of their text.
    typed: HashMap<usize, serde_json::Value>,
    /// The empty text that stands for a missing key of a map.
    no_value: Arc<str>,
}

/// What the map of a record does not contain.
struct Shape {
    /// All fields, including those without a value.
    names: Vec<Name>,
    /// The reason for each unknown value.
    unknown: BTreeMap<&'static str, &'static str>,
    labels: Option<Labels>,
}

pub(super) fn failure(message: impl Into<String>) -> TemplateError {
    TemplateError::Exec(message.into())
}

fn address<T: ?Sized>(value: &Arc<T>) -> usize {
    Arc::as_ptr(value).addr()
}

impl Scope {
    pub(super) fn new(template: &Template) -> Scope {
        Scope {
            is_table: template.is_table,
            bytes_left: WORK_BYTES_MAX,
            headings: None,
            shapes: HashMap::new(),
            typed: HashMap::new(),
            no_value: Arc::from(String::new()),
        }
    }

    /// Prepares a run for `record`. The caller must keep the returned value until the run has ended.
    pub(super) fn start(&mut self, record: &Record) -> Value {
        self.reset();
        self.record_value(record)
    }

    /// Prepares a run in which each field gives its heading.
    pub(super) fn start_headings(&mut self, headings: Headings) {
        self.reset();
        self.headings = Some(headings);
    }

    fn reset(&mut self) {
        self.bytes_left = WORK_BYTES_MAX;
        self.headings = None;
        self.shapes.clear();
        self.typed.clear();
    }

    pub(super) fn is_for_headings(&self) -> bool {
        self.headings.is_some()
    }

    /// Counts work against the limit.
    pub(super) fn charge(&mut self, bytes: usize) -> Result<()> {
        let left = self.bytes_left.checked_sub(bytes);
        self.bytes_left = left.ok_or(TemplateError::RangeIterLimit)?;
        Ok(())
    }

    /// The value of `base.A.B` for the path `A`, `B`.
    pub(super) fn field(&self, base: &Value, path: &[&str]) -> Result<Value> {
        if let (Some(headings), Some(last)) = (&self.headings, path.last()) {
            let heading = headings.iter().find(|(name, _)| name == last);
            let heading = heading.map_or_else(|| last.to_uppercase(), |(_, text)| (*text).into());
            return Ok(heading.into());
        }

        let mut value = base.clone();
        for length in 1..=path.len() {
            value = self.last_field(&value, &path[..length])?;
        }
        Ok(value)
    }

    /// The field of `parent` that the end of `path` names.
    fn last_field(&self, parent: &Value, path: &[&str]) -> Result<Value> {
        let (wanted, before) = path.split_last().expect("the caller passes a name");
        let (whole, before) = (path.join("."), before.join("."));

        let Some(shape) = self.shape(parent) else {
            return match parent {
                Value::Map(map) => Ok(map.get(*wanted).cloned().unwrap_or_else(|| self.missing())),
                Value::Nil => Err(failure(format!(
                    "cannot read .{whole}, because .{before} is not set: check it with 'if' or 'with'"
                ))),
                Value::List(_) => Err(failure(format!(
                    "cannot read .{whole} from a list: use 'range' or 'index'"
                ))),
                other => Err(failure(format!(
                    "cannot read .{whole} from a value of the type {}",
                    other.type_name()
                ))),
            };
        };

        let is_wanted = |name: &&Name| name.field == *wanted || name.json == *wanted;
        let Some(name) = shape.names.iter().find(is_wanted) else {
            let known = listed(shape.names.iter().map(|name| name.field));
            let key = format!("unknown field .{whole}: use one of {known}");
            return Err(TemplateError::MissingKey { key });
        };
        if let Some(reason) = shape.unknown.get(name.field) {
            return Err(failure(format!("cannot read .{whole}: {reason}")));
        }
        Ok(parent.field(name.field).cloned().unwrap_or(Value::Nil))
    }

    /// The value of `row.Label "key"`.
    pub(super) fn label(&self, row: &Value, key: &str) -> Result<Value> {
        if self.is_for_headings() {
            let name = key.rsplit('.').next().unwrap_or(key);
            return Ok(name.replace(['-', '_'], " ").into());
        }

        match self.shape(row).and_then(|shape| shape.labels.as_ref()) {
            Some(labels) => Ok(self.text_value(labels.get(key).map_or("", String::as_str))),
            None => Err(failure(
                ".Label exists only in lists that have .Labels: use 'index' for the labels of an object",
            )),
        }
    }

    /// The value of `index container key`. A missing label is empty, as in Go.
    pub(super) fn index(&self, container: &Value, key: &Value) -> Result<Value> {
        let is_labels = matches!(container, Value::Map(_)) && self.shape(container).is_none();
        match container.index(key)? {
            Value::Nil if is_labels => Ok("".into()),
            value => Ok(value),
        }
    }

    /// The text that an action prints for a value.
    pub(super) fn printed(&self, value: &Value) -> Value {
        match value {
            Value::String(text) if Arc::ptr_eq(text, &self.no_value) => "<no value>".into(),
            Value::String(_) => value.clone(),
            other => other.to_string().into(),
        }
    }

    pub(super) fn json(&self, value: &Value) -> serde_json::Value {
        match value {
            Value::Bool(value) => (*value).into(),
            Value::Int(number) => (*number).into(),
            Value::Uint(number) => (*number).into(),
            Value::Float(number) => (*number).into(),
            Value::String(text) if Arc::ptr_eq(text, &self.no_value) => serde_json::Value::Null,
            Value::String(text) => match self.typed.get(&address(text)) {
                Some(json) => json.clone(),
                None => text.as_ref().into(),
            },
            Value::List(items) => items.iter().map(|item| self.json(item)).collect(),
            Value::Map(map) => {
                let names = self.shape(value).map_or(&[][..], |shape| &shape.names);
                let mut object = serde_json::Map::new();
                for (key, item) in map.iter() {
                    let name = names.iter().find(|name| name.field == &**key);
                    let key = name.map_or(&**key, |name| name.json);
                    object.insert(key.to_owned(), self.json(item));
                }
                object.into()
            }
            _ => serde_json::Value::Null,
        }
    }

    fn missing(&self) -> Value {
        Value::String(self.no_value.clone())
    }

    fn shape(&self, value: &Value) -> Option<&Shape> {
        match value {
            Value::Map(map) => self.shapes.get(&address(map)),
            _ => None,
        }
    }

    fn value(&mut self, field: &Field) -> Value {
        match field {
            Field::Unset | Field::Unknown(_) => Value::Nil,
            Field::Bool(value) => Value::Bool(*value),
            Field::Int(number) => Value::Int(*number),
            Field::Float(number) => Value::Float(*number),
            Field::Text(text) => self.text_value(text),
            Field::Typed { text, json } => {
                let value = self.text_value(text);
                if let Value::String(text) = &value {
                    self.typed.insert(address(text), json.clone());
                }
                value
            }
            Field::List(items) => Value::List(items.iter().map(|item| self.value(item)).collect()),
            Field::Map(entries) => {
                let entries = entries.iter();
                let map = entries.map(|(key, item)| (key.as_str().into(), self.value(item)));
                Value::Map(Arc::new(map.collect()))
            }
            Field::Record(record) => self.record_value(record),
        }
    }

    /// In a table, a value cannot start a new cell or row.
    fn text_value(&self, text: &str) -> Value {
        if self.is_table {
            text.replace(['\t', '\n'], " ").into()
        } else {
            text.into()
        }
    }

    fn record_value(&mut self, record: &Record) -> Value {
        let mut map = BTreeMap::new();
        let mut unknown = BTreeMap::new();
        for (name, field) in &record.entries {
            match field {
                Field::Unset => {}
                Field::Unknown(reason) => {
                    unknown.insert(name.field, *reason);
                }
                field => {
                    map.insert(Arc::from(name.field), self.value(field));
                }
            }
        }

        let map = Arc::new(map);
        let shape = Shape {
            names: record.entries.iter().map(|(name, _)| *name).collect(),
            unknown,
            labels: record.labels.clone(),
        };
        self.shapes.insert(address(&map), shape);
        Value::Map(map)
    }
}
