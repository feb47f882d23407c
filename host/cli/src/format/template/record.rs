//! The data that a template sees: records with named fields, like the structs of Docker.
use std::collections::BTreeMap;

use minicloud_core::spec::Labels;

use super::scope::Headings;

/// An object that `inspect` or a similar command shows.
pub(crate) trait Object {
    fn record(&self) -> Record;
}

/// A field of a list: its name, its heading in a table, and its value for a row.
pub(crate) type Column<T> = (&'static str, &'static str, fn(&T) -> Field);

/// A row of a list.
pub(crate) trait Row: Sized + 'static {
    const FIELDS: &'static [Column<Self>];

    /// The labels for `{{.Label "KEY"}}`, if this kind of row has any.
    fn labels(&self) -> Option<&Labels> {
        None
    }
}

#[derive(Clone, Debug)]
pub(crate) enum Field {
    /// Like `nil` in Go.
    Unset,
    /// The value cannot be known for this reason. A template that reads it fails, so that a script
    /// does not continue with a wrong value.
    Unknown(&'static str),
    Bool(bool),
    Int(i64),
    Float(f64),
    Text(String),
    /// A value such as a duration, whose JSON is not its text.
    Typed {
        text: String,
        json: serde_json::Value,
    },
    List(Vec<Field>),
    /// Values with any keys, such as labels. A missing key is no error.
    Map(BTreeMap<String, Field>),
    Record(Record),
}

#[derive(Clone, Debug, Default)]
pub(crate) struct Record {
    pub(super) entries: Vec<(Name, Field)>,
    pub(super) labels: Option<Labels>,
}

/// Templates can use both names of a field.
#[derive(Clone, Copy, Debug)]
pub(super) struct Name {
    pub field: &'static str,
    pub json: &'static str,
}

/// Creates a [`Record`]. `"ID" as "Id"` gives a field another name in JSON.
macro_rules! record {
    ($($name:literal $(as $json:literal)? => $value:expr),* $(,)?) => {{
        let mut record = $crate::format::template::Record::default();
        $(record.add($name, [$($json,)? $name][0], $value.into());)*
        record
    }};
}
pub(crate) use record;

impl Record {
    pub(crate) fn add(&mut self, field: &'static str, json: &'static str, value: Field) {
        self.entries.push((Name { field, json }, value));
    }

    pub(super) fn of_row<T: Row>(row: &T) -> Record {
        let mut record = Record {
            entries: Vec::new(),
            labels: row.labels().cloned(),
        };
        for (name, _, value) in T::FIELDS {
            record.add(name, name, value(row));
        }
        record
    }

    /// A row whose values are the headings.
    pub(super) fn of_headings(headings: &Headings) -> Record {
        let mut record = Record::default();
        for (name, heading) in headings {
            record.add(name, name, Field::from(*heading));
            if *name == "Labels" {
                record.labels = Some(Labels::new());
            }
        }
        record
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &'static str> {
        self.entries.iter().map(|(name, _)| name.field)
    }
}

/// Names of fields for a message: `.ID, .Name`.
pub(super) fn listed(names: impl Iterator<Item = &'static str>) -> String {
    let names: Vec<String> = names.map(|name| format!(".{name}")).collect();
    names.join(", ")
}

impl Field {
    pub(crate) fn text(value: impl ToString) -> Field {
        Field::Text(value.to_string())
    }

    pub(crate) fn list<T: Into<Field>>(items: impl IntoIterator<Item = T>) -> Field {
        Field::List(items.into_iter().map(Into::into).collect())
    }
}

impl From<bool> for Field {
    fn from(value: bool) -> Field {
        Field::Bool(value)
    }
}

macro_rules! from_numbers {
    ($($number:ty),*) => { $(
        impl From<$number> for Field {
            fn from(value: $number) -> Field {
                Field::Int(i64::try_from(i128::from(value)).unwrap_or(i64::MAX))
            }
        }
    )* };
}
from_numbers!(u16, i32, u32, u64);

impl From<usize> for Field {
    fn from(value: usize) -> Field {
        Field::from(value as u64)
    }
}

impl From<&str> for Field {
    fn from(text: &str) -> Field {
        Field::Text(text.to_owned())
    }
}

impl From<&String> for Field {
    fn from(text: &String) -> Field {
        Field::Text(text.clone())
    }
}

impl From<String> for Field {
    fn from(text: String) -> Field {
        Field::Text(text)
    }
}

impl From<&Labels> for Field {
    fn from(labels: &Labels) -> Field {
        let entries = labels.iter().map(|(key, text)| (key.clone(), text.into()));
        Field::Map(entries.collect())
    }
}

impl From<Record> for Field {
    fn from(record: Record) -> Field {
        Field::Record(record)
    }
}

impl<T: Into<Field>> From<Option<T>> for Field {
    fn from(value: Option<T>) -> Field {
        value.map_or(Field::Unset, Into::into)
    }
}

impl Object for Record {
    fn record(&self) -> Record {
        self.clone()
    }
}
