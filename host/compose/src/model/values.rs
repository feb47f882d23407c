//! Values that have several forms, such as `A=1` and `A: 1`, and values with a unit, such as
//! `1m30s` and `64m`.
use std::collections::BTreeMap;
use std::fmt;

use minicloud_core::units::{parse_duration_ms, parse_size};
use serde::de::{self, Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};

/// `[A=1, B]` or `{A: 1, B: null}`. A name without a value has `None`.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyValues(pub BTreeMap<String, Option<String>>);

/// `x`, `[x, y]`, or an empty value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Named<T>(pub Vec<T>);

pub type StringOrList = Named<String>;

/// A command: one string that is split as a shell does, or a list of words.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Words(pub Vec<String>);

/// A duration such as `1m30s`, in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Milliseconds(pub u64);

/// A size such as `64m`, in bytes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Bytes(pub u64);

/// A number of cores such as `0.5`, in thousandths of a core.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Cores(pub u32);

/// A ratio such as `0.25`, in thousandths.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ratio(pub u32);

/// `true` or `false`, or `{name: x}` in old files.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct External {
    pub external: bool,
    pub name: Option<String>,
}

impl<T> Default for Named<T> {
    fn default() -> Self {
        Named(Vec::new())
    }
}

impl<'de> Deserialize<'de> for KeyValues {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Pairs;

        impl<'de> Visitor<'de> for Pairs {
            type Value = KeyValues;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a mapping or a list of NAME=VALUE")
            }

            fn visit_unit<E: de::Error>(self) -> Result<KeyValues, E> {
                Ok(KeyValues::default())
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<KeyValues, A::Error> {
                let mut pairs = BTreeMap::new();
                while let Some(text) = seq.next_element::<String>()? {
                    match text.split_once('=') {
                        Some((name, value)) => {
                            pairs.insert(name.to_owned(), Some(value.to_owned()));
                        }
                        None => {
                            pairs.insert(text, None);
                        }
                    }
                }
                Ok(KeyValues(pairs))
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<KeyValues, A::Error> {
                let mut pairs = BTreeMap::new();
                while let Some((name, value)) = map.next_entry::<String, Option<String>>()? {
                    pairs.insert(name, value);
                }
                Ok(KeyValues(pairs))
            }
        }

        deserializer.deserialize_any(Pairs)
    }
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Named<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct OneOrMore<T>(std::marker::PhantomData<T>);

        impl<'de, T: Deserialize<'de>> Visitor<'de> for OneOrMore<T> {
            type Value = Named<T>;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a string or a list")
            }

            fn visit_unit<E: de::Error>(self) -> Result<Named<T>, E> {
                Ok(Named(Vec::new()))
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Named<T>, E> {
                T::deserialize(de::value::StrDeserializer::new(text)).map(|one| Named(vec![one]))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Named<T>, A::Error> {
                let mut list = Vec::new();
                while let Some(item) = seq.next_element()? {
                    list.push(item);
                }
                Ok(Named(list))
            }
        }

        deserializer.deserialize_any(OneOrMore(std::marker::PhantomData))
    }
}

impl<'de> Deserialize<'de> for Words {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Line;

        impl<'de> Visitor<'de> for Line {
            type Value = Words;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("a command or a list of its words")
            }

            fn visit_unit<E: de::Error>(self) -> Result<Words, E> {
                Ok(Words::default())
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Words, E> {
                crate::words::split(text)
                    .map(Words)
                    .ok_or_else(|| E::custom(format!("missing closing quote in '{text}'")))
            }

            fn visit_seq<A: SeqAccess<'de>>(self, mut seq: A) -> Result<Words, A::Error> {
                let mut words = Vec::new();
                while let Some(word) = seq.next_element::<Option<String>>()? {
                    words.push(word.unwrap_or_default());
                }
                Ok(Words(words))
            }
        }

        deserializer.deserialize_any(Line)
    }
}

impl<'de> Deserialize<'de> for External {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;

        impl<'de> Visitor<'de> for Either {
            type Value = External;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("true or false")
            }

            fn visit_unit<E: de::Error>(self) -> Result<External, E> {
                Ok(External::default())
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<External, E> {
                match text.to_ascii_lowercase().as_str() {
                    "true" | "yes" | "on" => Ok(External {
                        external: true,
                        name: None,
                    }),
                    "false" | "no" | "off" => Ok(External::default()),
                    _ => Err(E::custom(format!("expected true or false, found '{text}'"))),
                }
            }

            fn visit_map<A: MapAccess<'de>>(self, mut map: A) -> Result<External, A::Error> {
                let mut name = None;
                while let Some((key, value)) = map.next_entry::<String, String>()? {
                    if key != "name" {
                        return Err(de::Error::custom(format!(
                            "unknown key '{key}' in external: use 'external: true'"
                        )));
                    }
                    name = Some(value);
                }
                Ok(External {
                    external: true,
                    name,
                })
            }
        }

        deserializer.deserialize_any(Either)
    }
}

/// Implements `Deserialize` for types that a function reads from a string.
macro_rules! from_text {
    ($($type:ident $read:ident),+) => {$(
        impl<'de> Deserialize<'de> for $type {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let text = String::deserialize(deserializer)?;
                $read(&text).map($type).map_err(de::Error::custom)
            }
        }
    )+};
}

from_text!(Milliseconds parse_duration_ms, Bytes parse_size, Cores cores, Ratio ratio);

/// Reads a number from 0 to `max`, in thousandths.
fn thousandths(text: &str, max: f64) -> Option<u32> {
    let number: f64 = text.trim().parse().ok()?;
    if !(0.0..=max).contains(&number) {
        return None;
    }
    Some((number * 1_000.0).round() as u32)
}

fn cores(text: &str) -> Result<u32, String> {
    thousandths(text, 1e6)
        .ok_or_else(|| format!("invalid number of CPUs '{text}': use for example 0.5 or 2"))
}

fn ratio(text: &str) -> Result<u32, String> {
    thousandths(text, 1.0)
        .ok_or_else(|| format!("invalid ratio '{text}': use a number from 0 to 1, such as 0.25"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn cores_and_ratios() {
        assert_eq!(
            (cores("0.5"), cores("2"), ratio("0.25")),
            (Ok(500), Ok(2_000), Ok(250))
        );
        assert!(
            cores("-1").is_err()
                && cores("half").is_err()
                && ratio("1.5").is_err()
                && cores("nan").is_err()
        );
    }
}
