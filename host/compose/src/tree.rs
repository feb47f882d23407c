//! A YAML document as a tree in which every value has its position. Scalars stay text until they
//! are read as a type.
use std::collections::HashMap;

use crate::place::{Place, Result};

#[derive(Clone, Debug, PartialEq)]
pub struct Node {
    pub kind: Kind,
    pub at: Place,
    pub mark: Mark,
}

#[derive(Clone, Debug, PartialEq)]
pub enum Kind {
    Scalar(Scalar),
    List(Vec<Node>),
    Map(Map),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Scalar {
    pub text: String,
    /// Written without quotes, so that `null` is a null and `8000` a number.
    pub plain: bool,
}

/// A tag that says how a value is merged with that of an earlier file.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Mark {
    #[default]
    None,
    /// `!reset`: removes the earlier value.
    Reset,
    /// `!override`: replaces the earlier value instead of being merged with it.
    Override,
}

/// Entries in the order of the file. Each key occurs once.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Map {
    pub entries: Vec<Entry>,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub key: String,
    pub key_at: Place,
    pub value: Node,
}

impl Node {
    pub fn new(kind: Kind, at: &Place) -> Self {
        Node {
            kind,
            at: at.clone(),
            mark: Mark::None,
        }
    }

    pub fn text(text: impl Into<String>, at: &Place) -> Self {
        let scalar = Scalar {
            text: text.into(),
            plain: false,
        };
        Node::new(Kind::Scalar(scalar), at)
    }

    pub fn null(at: &Place) -> Self {
        let scalar = Scalar {
            text: String::new(),
            plain: true,
        };
        Node::new(Kind::Scalar(scalar), at)
    }

    pub fn is_null(&self) -> bool {
        matches!(&self.kind, Kind::Scalar(scalar) if scalar.is_null())
    }

    /// The text of a scalar that is not null.
    pub fn as_text(&self) -> Option<&str> {
        match &self.kind {
            Kind::Scalar(scalar) if !scalar.is_null() => Some(&scalar.text),
            _ => None,
        }
    }

    pub fn as_map(&self) -> Option<&Map> {
        if let Kind::Map(map) = &self.kind {
            Some(map)
        } else {
            None
        }
    }

    pub fn as_map_mut(&mut self) -> Option<&mut Map> {
        if let Kind::Map(map) = &mut self.kind {
            Some(map)
        } else {
            None
        }
    }

    pub fn get(&self, key: &str) -> Option<&Node> {
        self.as_map()?.get(key)
    }

    /// An entry of a list.
    pub fn item(&self, index: usize) -> Option<&Node> {
        match &self.kind {
            Kind::List(list) => list.get(index),
            _ => None,
        }
    }

    /// Calls `visit` for each value at `path`, in which `*` matches every key.
    pub(crate) fn visit(&mut self, path: &[&str], visit: &mut dyn FnMut(&mut Node)) {
        let Some((key, rest)) = path.split_first() else {
            return visit(self);
        };
        let Some(map) = self.as_map_mut() else {
            return;
        };

        for entry in &mut map.entries {
            if *key == "*" || *key == entry.key {
                entry.value.visit(rest, visit);
            }
        }
    }

    /// Like [`Node::visit`], but no value is visited after an error.
    pub(crate) fn try_visit(
        &mut self,
        path: &[&str],
        visit: &mut dyn FnMut(&mut Node) -> Result<()>,
    ) -> Result<()> {
        let mut result = Ok(());
        self.visit(path, &mut |node| {
            if result.is_ok() {
                result = visit(node);
            }
        });
        result
    }

    /// Removes a key from a mapping.
    pub fn remove(&mut self, key: &str) {
        if let Kind::Map(map) = &mut self.kind {
            map.remove(key);
        }
    }

    /// Describes the value for an error message, as in "found a list".
    pub fn describe(&self) -> String {
        match &self.kind {
            Kind::Scalar(scalar) if scalar.is_null() => "an empty value".to_owned(),
            Kind::Scalar(scalar) => quoted(&scalar.text),
            Kind::List(_) => "a list".to_owned(),
            Kind::Map(_) => "a mapping".to_owned(),
        }
    }
}

/// The beginning of `text` in quotes, for an error message.
pub(crate) fn quoted(text: &str) -> String {
    let beginning: String = text.chars().take(40).collect();
    format!("'{beginning}'")
}

impl Scalar {
    pub fn is_null(&self) -> bool {
        self.plain && matches!(self.text.as_str(), "" | "~" | "null" | "Null" | "NULL")
    }
}

impl Map {
    /// Like [`Map::put`] for each entry, in linear time.
    pub(crate) fn from_entries(entries: Vec<Entry>) -> Map {
        let mut map = Map {
            entries: Vec::with_capacity(entries.len()),
        };
        let mut positions = HashMap::new();

        for entry in entries {
            let position = *positions
                .entry(entry.key.clone())
                .or_insert(map.entries.len());
            match map.entries.get_mut(position) {
                Some(earlier) => *earlier = entry,
                None => map.entries.push(entry),
            }
        }
        map
    }

    /// The index of each key in `entries`. [`Map::get`] searches all entries, so loops use this instead.
    pub(crate) fn positions(&self) -> HashMap<String, usize> {
        let keys = self.entries.iter().map(|entry| entry.key.clone());
        keys.zip(0..).collect()
    }

    pub fn get(&self, key: &str) -> Option<&Node> {
        self.entries
            .iter()
            .find(|entry| entry.key == key)
            .map(|entry| &entry.value)
    }

    pub fn get_mut(&mut self, key: &str) -> Option<&mut Node> {
        self.entries
            .iter_mut()
            .find(|entry| entry.key == key)
            .map(|entry| &mut entry.value)
    }

    pub fn remove(&mut self, key: &str) -> Option<Entry> {
        let at = self.entries.iter().position(|entry| entry.key == key)?;
        Some(self.entries.remove(at))
    }

    /// Replaces the entry with the same key, or adds the entry at the end.
    pub fn put(&mut self, entry: Entry) {
        match self.entries.iter_mut().find(|other| other.key == entry.key) {
            Some(other) => *other = entry,
            None => self.entries.push(entry),
        }
    }
}
