//! The types of values that a key can have.

use crate::limits::ARGUMENT_BYTES;
use crate::zset::SortedSet;
use indexmap::{IndexMap, IndexSet};
use std::collections::VecDeque;
use std::hash::RandomState;

/// A hash table whose entries also have positions, for cursors and random samples.
pub type Table<K, V> = IndexMap<K, V, RandomState>;

pub type Text = Vec<u8>;
pub type List = VecDeque<Vec<u8>>;
pub type Hash = Table<Vec<u8>, Vec<u8>>;
pub type Set = IndexSet<Vec<u8>, RandomState>;

/// A value of any type.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    Text(Text),
    List(List),
    Hash(Hash),
    Set(Set),
    SortedSet(SortedSet),
}

impl Value {
    /// The name of the type, as `TYPE` returns it.
    pub fn type_name(&self) -> &'static str {
        match self {
            Self::Text(_) => "string",
            Self::List(_) => "list",
            Self::Hash(_) => "hash",
            Self::Set(_) => "set",
            Self::SortedSet(_) => "zset",
        }
    }

    /// Estimates the size in bytes from the number of elements and the size of one of them.
    pub fn weight(&self) -> usize {
        let estimate = |elements: usize, example: Option<usize>| {
            elements.saturating_mul(example.unwrap_or(0) + ARGUMENT_BYTES)
        };
        match self {
            Self::Text(text) => text.len(),
            Self::List(list) => estimate(list.len(), list.front().map(Vec::len)),
            Self::Hash(hash) => {
                let example = hash.iter().next();
                estimate(
                    hash.len(),
                    example.map(|(field, value)| field.len() + value.len()),
                )
            }
            Self::Set(set) => estimate(set.len(), set.iter().next().map(Vec::len)),
            Self::SortedSet(set) => {
                let example = set.iter().next();
                estimate(set.len(), example.map(|(member, _)| member.len()))
            }
        }
    }

    /// Estimates how many bytes the table allocates at once when elements are added. `bytes` is the
    /// length of the added text.
    pub fn growth(&self, elements: usize, bytes: usize) -> usize {
        let table = |len: usize, capacity: usize, element: usize| {
            if len + elements > capacity {
                3 * capacity * element
            } else {
                0
            }
        };
        match self {
            Self::Text(text) => 2 * (text.len() + bytes),
            Self::List(list) => table(list.len(), list.capacity(), size_of::<Vec<u8>>()),
            Self::Hash(hash) => table(hash.len(), hash.capacity(), 2 * size_of::<Vec<u8>>()),
            Self::Set(set) => table(set.len(), set.capacity(), size_of::<(usize, Vec<u8>)>()),
            Self::SortedSet(set) => set.growth(elements),
        }
    }

    /// Returns whether the value has no elements, so that its key must be deleted. An empty string
    /// is never empty in this sense.
    pub fn is_empty(&self) -> bool {
        match self {
            Self::Text(_) => false,
            Self::List(list) => list.is_empty(),
            Self::Hash(hash) => hash.is_empty(),
            Self::Set(set) => set.is_empty(),
            Self::SortedSet(set) => set.is_empty(),
        }
    }
}

/// A type of value that commands can request.
pub trait Kind: Default + Sized {
    fn of(value: &Value) -> Option<&Self>;
    fn of_mut(value: &mut Value) -> Option<&mut Self>;
    fn into_value(self) -> Value;
}

macro_rules! kind {
    ($type:ty, $variant:ident) => {
        impl Kind for $type {
            fn of(value: &Value) -> Option<&Self> {
                if let Value::$variant(inner) = value {
                    Some(inner)
                } else {
                    None
                }
            }

            fn of_mut(value: &mut Value) -> Option<&mut Self> {
                if let Value::$variant(inner) = value {
                    Some(inner)
                } else {
                    None
                }
            }

            fn into_value(self) -> Value {
                Value::$variant(self)
            }
        }
    };
}

kind!(Text, Text);
kind!(List, List);
kind!(Hash, Hash);
kind!(Set, Set);
kind!(SortedSet, SortedSet);
