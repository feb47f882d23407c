//! A serde deserializer for the tree. Errors name their position, and the error for an unknown key
//! suggests the most similar known key.
//!
//! Except for null, the type of a scalar does not depend on its quotes: a number may have quotes,
//! and a string may look like a number, as in the schema of the specification.
mod at;
mod refused;
mod word;

use std::fmt;

use serde::de::value::StrDeserializer;
use serde::de::{
    self, DeserializeOwned, DeserializeSeed, Deserializer, IntoDeserializer, MapAccess, SeqAccess,
    Unexpected, Visitor,
};

use crate::keys;
use crate::place::{Error, Result};
use crate::suggest::{hint, hint_or_list};
use crate::tree::{Entry, Kind, Node, Scalar, quoted};
pub use at::At;
use at::{AT, AtAccess};
pub(crate) use refused::{Refused, RefusedKey};
use word::Word;

/// Reads a value of type `T`. Keys that are obstacles are added to `refused`.
pub(crate) fn read<T: DeserializeOwned>(node: &Node, refused: &Refused) -> Result<T> {
    T::deserialize(Reader { node, refused })
}

pub(crate) fn boolean(text: &str) -> Option<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" | "y" | "1" => Some(true),
        "false" | "no" | "off" | "n" | "0" => Some(false),
        _ => None,
    }
}

impl de::Error for Error {
    fn custom<T: fmt::Display>(message: T) -> Self {
        Error::new(message.to_string())
    }

    fn invalid_type(found: Unexpected<'_>, expected: &dyn de::Expected) -> Self {
        let found = match found {
            Unexpected::Unit | Unexpected::Option => "an empty value".to_owned(),
            Unexpected::Str(text) => quoted(text),
            Unexpected::Seq => "a list".to_owned(),
            Unexpected::Map => "a mapping".to_owned(),
            other => other.to_string(),
        };
        Error::new(format!("expected {expected}, found {found}"))
    }

    fn unknown_variant(variant: &str, expected: &'static [&'static str]) -> Self {
        let hint = hint_or_list(variant, expected);
        Error::new(format!("invalid value '{variant}'{hint}"))
    }

    fn missing_field(field: &'static str) -> Self {
        Error::new(format!("missing key '{field}'"))
    }
}

#[derive(Clone, Copy)]
struct Reader<'a> {
    node: &'a Node,
    refused: &'a Refused,
}

impl<'a> Reader<'a> {
    fn unexpected(&self, expected: &str) -> Error {
        Error::at(
            &self.node.at,
            format!("expected {expected}, found {}", self.node.describe()),
        )
    }

    fn scalar(&self, expected: &str) -> Result<&'a Scalar> {
        match &self.node.kind {
            Kind::Scalar(scalar) if !scalar.is_null() => Ok(scalar),
            _ => Err(self.unexpected(expected)),
        }
    }

    fn number<T: std::str::FromStr>(&self, expected: &str) -> Result<T> {
        self.scalar(expected)?
            .text
            .trim()
            .parse()
            .map_err(|_| self.unexpected(expected))
    }

    /// The entries of a mapping. A key without a value, as in `networks:`, has none.
    fn entries(&self) -> Result<&'a [Entry]> {
        match &self.node.kind {
            Kind::Map(map) => Ok(&map.entries),
            Kind::Scalar(scalar) if scalar.is_null() => Ok(&[]),
            _ => Err(self.unexpected("a mapping")),
        }
    }

    /// Adds the position of the value to an error that has none.
    fn located<T>(&self, result: Result<T>) -> Result<T> {
        result.map_err(|error| error.or_at(&self.node.at))
    }
}

/// Methods that read a number of one type each.
macro_rules! numbers {
    ($($method:ident $visit:ident $expected:literal),+) => {$(
        fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
            self.located(visitor.$visit(self.number($expected)?))
        }
    )+};
}

impl<'de> Deserializer<'de> for Reader<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        match &self.node.kind {
            Kind::Scalar(scalar) if scalar.is_null() => self.located(visitor.visit_unit()),
            Kind::Scalar(scalar) => self.located(visitor.visit_str(&scalar.text)),
            Kind::List(_) => self.deserialize_seq(visitor),
            Kind::Map(_) => self.deserialize_map(visitor),
        }
    }

    numbers!(
        deserialize_i8 visit_i8 "an integer",
        deserialize_i16 visit_i16 "an integer",
        deserialize_i32 visit_i32 "an integer",
        deserialize_i64 visit_i64 "an integer",
        deserialize_u8 visit_u8 "a number from 0 to 255",
        deserialize_u16 visit_u16 "a number from 0 to 65535",
        deserialize_u32 visit_u32 "a non-negative integer",
        deserialize_u64 visit_u64 "a non-negative integer",
        deserialize_f32 visit_f32 "a number",
        deserialize_f64 visit_f64 "a number"
    );

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        const EXPECTED: &str = "true or false";
        let value =
            boolean(&self.scalar(EXPECTED)?.text).ok_or_else(|| self.unexpected(EXPECTED))?;
        self.located(visitor.visit_bool(value))
    }

    fn deserialize_str<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.located(visitor.visit_str(&self.scalar("a string")?.text))
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        self.deserialize_str(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        if self.node.is_null() {
            self.located(visitor.visit_none())
        } else {
            self.located(visitor.visit_some(self))
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        visitor: V,
    ) -> Result<V::Value> {
        if name == AT {
            visitor.visit_map(AtAccess {
                reader: self,
                step: 0,
            })
        } else {
            self.located(visitor.visit_newtype_struct(self))
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let items: &[Node] = match &self.node.kind {
            Kind::List(list) => list,
            // A key without a value, as in `ports:`.
            Kind::Scalar(scalar) if scalar.is_null() => &[],
            _ => return Err(self.unexpected("a list")),
        };

        self.located(visitor.visit_seq(Items {
            items: items.iter(),
            refused: self.refused,
        }))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        let access = Entries {
            entries: self.entries()?.iter(),
            value: None,
            refused: self.refused,
            known: None,
        };
        self.located(visitor.visit_map(access))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        name: &'static str,
        fields: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let access = Entries {
            entries: self.entries()?.iter(),
            value: None,
            refused: self.refused,
            known: Some((name, fields)),
        };
        self.located(visitor.visit_map(access))
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value> {
        let word = Word(&self.scalar("a string")?.text);
        self.located(visitor.visit_enum(word))
    }

    fn deserialize_ignored_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value> {
        visitor.visit_unit()
    }

    serde::forward_to_deserialize_any! { char bytes byte_buf unit unit_struct tuple tuple_struct identifier i128 u128 }
}

struct Items<'a> {
    items: std::slice::Iter<'a, Node>,
    refused: &'a Refused,
}

impl<'de> SeqAccess<'de> for Items<'_> {
    type Error = Error;

    fn next_element_seed<T: DeserializeSeed<'de>>(&mut self, seed: T) -> Result<Option<T::Value>> {
        let Some(node) = self.items.next() else {
            return Ok(None);
        };

        let reader = Reader {
            node,
            refused: self.refused,
        };
        reader.located(seed.deserialize(reader)).map(Some)
    }
}

struct Entries<'a> {
    entries: std::slice::Iter<'a, Entry>,
    /// The entry whose key was read last.
    value: Option<&'a Entry>,
    refused: &'a Refused,
    /// Name and keys of the struct that is read. `None`: every key is allowed.
    known: Option<(&'static str, &'static [&'static str])>,
}

impl<'a> Entries<'a> {
    /// Returns the next entry that the struct has a field for. Extensions (`x-…`) and the keys
    /// of `compose.keys` are skipped.
    fn next_known(&mut self) -> Result<Option<&'a Entry>> {
        for entry in self.entries.by_ref() {
            let Some((name, fields)) = self.known else {
                return Ok(Some(entry));
            };
            let key = entry.key.as_str();
            if fields.contains(&key) {
                return Ok(Some(entry));
            }

            if key.starts_with("x-") {
                continue;
            }
            let Some(listed) = keys::of(name).find(|it| it.written == key) else {
                let known = (fields.iter().copied()).chain(keys::of(name).map(|it| it.written));
                let hint = hint(key, known);
                return Err(Error::at(
                    &entry.key_at,
                    format!("unknown key '{key}' in {}{hint}", described(name)),
                ));
            };
            if let Err(obstacle) = keys::KEYS.check(listed.name)
                && asks_for_something(&entry.value)
            {
                self.refused.add(&entry.key_at, obstacle);
            }
        }
        Ok(None)
    }
}

fn asks_for_something(value: &Node) -> bool {
    match &value.kind {
        Kind::Scalar(scalar) => {
            !scalar.is_null() && !["", "false", "private"].contains(&&*scalar.text)
        }
        Kind::List(items) => !items.is_empty(),
        Kind::Map(map) => !map.entries.is_empty(),
    }
}

/// Describes a type of the model for an error message.
fn described(model: &str) -> &str {
    match model {
        "Compose" => "a compose file",
        "ServiceModel" => "a service",
        "BuildModel" => "a build",
        "DeployModel" => "deploy",
        "DevelopModel" => "develop",
        "WatchModel" => "a rule of watch",
        "NetworkModel" => "a network",
        "AttachmentModel" => "a network of a service",
        "VolumeModel" => "a volume",
        "VolumeMountModel" => "a volume of a service",
        "PortModel" => "a port",
        "HealthModel" => "a health check",
        "FileModel" => "a secret or config",
        "FileMountModel" => "a secret or config of a service",
        "DependencyModel" => "a dependency",
        "MinicloudModel" | "MinicloudVolumeModel" => "x-minicloud",
        _ => "this mapping",
    }
}

impl<'de> MapAccess<'de> for Entries<'_> {
    type Error = Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>> {
        let Some(entry) = self.next_known()? else {
            return Ok(None);
        };

        self.value = Some(entry);
        let key: StrDeserializer<'_, Error> = entry.key.as_str().into_deserializer();
        seed.deserialize(key)
            .map(Some)
            .map_err(|error| error.or_at(&entry.key_at))
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value> {
        let entry = self
            .value
            .take()
            .ok_or_else(|| Error::new("a value was read before its key"))?;

        let reader = Reader {
            node: &entry.value,
            refused: self.refused,
        };
        self.refused.path.borrow_mut().push(entry.key.clone());
        let value = reader.located(seed.deserialize(reader));
        self.refused.path.borrow_mut().pop();
        value
    }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    use super::*;
    use crate::parse::parse;

    #[derive(Debug, Deserialize, PartialEq)]
    struct ServiceModel {
        image: At<String>,
        #[serde(default)]
        scale: Option<u32>,
    }

    fn service(text: &str) -> (Result<ServiceModel>, Vec<RefusedKey>) {
        let refused = Refused::default();
        let service = read(&parse("f.yml", text).unwrap(), &refused);
        (service, refused.into_keys())
    }

    #[test]
    fn values_have_their_position() {
        let (read, _) = service("scale: \"3\"\nimage: 7\nx-own: 1\n");
        let read = read.unwrap();
        assert_eq!(read.image.value, "7");
        assert_eq!((read.image.at.line, read.image.at.column), (2, 8));
        assert_eq!(read.scale, Some(3));
    }

    #[test]
    fn errors_name_the_mistake_and_suggest_a_key() {
        let error = |text: &str| service(text).0.unwrap_err().to_string();
        assert_eq!(
            error("imgae: x\n"),
            "f.yml:1:1: unknown key 'imgae' in a service; did you mean 'image'?"
        );
        assert_eq!(
            error("image: x\nscale: many\n"),
            "f.yml:2:8: expected a non-negative integer, found 'many'"
        );
        assert_eq!(
            error("image: [x]\n"),
            "f.yml:1:8: expected a string, found a list"
        );
        assert_eq!(error("scale: 1\n"), "f.yml:1:1: missing key 'image'");
        assert_eq!(
            error("priviledged: true\n"),
            "f.yml:1:1: unknown key 'priviledged' in a service; did you mean 'privileged'?"
        );
    }

    #[test]
    fn a_refused_key_is_an_obstacle_unless_it_is_empty() {
        let (read, refused) = service("image: x\npid: host\nread_only: true\ndevices: []\n");
        assert!(read.is_ok());

        let names = Vec::from_iter(refused.iter().map(|it| (it.at.line, it.obstacle.name())));
        assert_eq!(names, [(2, "compose:pid")]);
    }
}
