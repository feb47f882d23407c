//! Newtypes for ids, so that no function takes a bare `u64`.
//!
//! An id is a string in JSON, and a number in the log and between nodes.
use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A position in the replicated log. It is also the version of every row that the entry at this
/// index wrote.
#[derive(
    Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize,
)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(transparent)]
pub struct Index(pub u64);

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The text is not an id of the expected kind.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid id '{0}'")]
pub struct ParseIdError(pub String);

macro_rules! ids {
    ($($(#[$doc:meta])* $name:ident $write:ident $read:ident;)*) => { $(
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(value_type = String))]
        pub struct $name(pub u64);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(&$write(self.0))
            }
        }

        impl From<u64> for $name {
            fn from(value: u64) -> Self {
                $name(value)
            }
        }

        impl FromStr for $name {
            type Err = ParseIdError;

            fn from_str(text: &str) -> Result<Self, ParseIdError> {
                $read(text).map($name).ok_or_else(|| ParseIdError(text.to_owned()))
            }
        }

        impl Serialize for $name {
            fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                if serializer.is_human_readable() {
                    serializer.collect_str(self)
                } else {
                    serializer.serialize_u64(self.0)
                }
            }
        }

        impl<'de> Deserialize<'de> for $name {
            fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                if deserializer.is_human_readable() {
                    String::deserialize(deserializer)?.parse().map_err(de::Error::custom)
                } else {
                    u64::deserialize(deserializer).map($name)
                }
            }
        }
    )* };
}

ids! {
    /// The id of a node: the log index of the entry that added the node, so no id is used twice.
    /// Its text has the form `n7`.
    NodeId ordinal_text ordinal_value;
    /// The id of a service. It is random, and its text has 12 characters of base 36.
    ServiceId random_text random_value;
    /// The id of a task. It is random, and its text has 12 characters of base 36.
    TaskId random_text random_value;
    /// The id of an overlay network. It is random, and its text has 12 characters of base 36.
    NetworkId random_text random_value;
    /// The id of a volume. It is random, and its text has 12 characters of base 36.
    VolumeId random_text random_value;
    /// The id of a secret or config. It is random, and its text has 12 characters of base 36.
    FileId random_text random_value;
    /// The id of a certificate for routes. It is random, and its text has 12 characters of base 36.
    CertificateId random_text random_value;
    /// The id of a user. It is random, and its text has 12 characters of base 36.
    UserId random_text random_value;
    /// The id of a session of the dashboard. It is random, and its text has 12 characters of base 36.
    SessionId random_text random_value;
    /// The id of a deployment. It is random, and its text has 12 characters of base 36.
    DeploymentId random_text random_value;
    /// The id of a preview. It is random, and its text has 12 characters of base 36.
    PreviewId random_text random_value;
    /// The id of a cluster. It is random, and its text has 12 characters of base 36.
    ClusterId random_text random_value;
    /// Identifies a request of a client, so that a retry is not applied again. It is random.
    RequestKey random_text random_value;
}

/// The source of new ids: a random source in production, and a counter in golden tests.
pub trait IdSource {
    /// Returns a value below [`RANDOM_ID_END`] that this source has not returned before.
    fn next_id(&mut self) -> u64;
}

impl<F: FnMut() -> u64> IdSource for F {
    fn next_id(&mut self) -> u64 {
        self() % RANDOM_ID_END
    }
}

const RANDOM_ID_CHARS: usize = 12;
/// The first number that is too large for an id: 36^12, because an id has 12 characters of base 36.
pub const RANDOM_ID_END: u64 = 36u64.pow(RANDOM_ID_CHARS as u32);
const DIGITS: &[u8; 36] = b"0123456789abcdefghijklmnopqrstuvwxyz";

fn ordinal_text(value: u64) -> String {
    format!("n{value}")
}

fn ordinal_value(text: &str) -> Option<u64> {
    text.strip_prefix('n')?.parse().ok()
}

fn random_text(mut value: u64) -> String {
    // A `u64` beyond `RANDOM_ID_END` has 13 characters.
    let mut text = [b'0'; RANDOM_ID_CHARS + 1];
    let mut first = text.len();
    while value > 0 && first > 0 {
        first -= 1;
        text[first] = DIGITS[(value % 36) as usize];
        value /= 36;
    }

    let start = first.min(text.len() - RANDOM_ID_CHARS);
    text[start..].iter().copied().map(char::from).collect()
}

fn random_value(text: &str) -> Option<u64> {
    if text.len() < RANDOM_ID_CHARS || text.bytes().any(|c| c.is_ascii_uppercase()) {
        return None;
    }
    u64::from_str_radix(text, 36).ok()
}

/// The place of a task in its service.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Slot {
    /// The number of a replica. The first replica has number 1.
    Replica(u32),
    /// The task of a global service on this node.
    Node(NodeId),
}

impl fmt::Display for Slot {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Slot::Replica(number) => number.fmt(f),
            Slot::Node(node) => node.fmt(f),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_is_parsed_from_its_text() {
        for value in [0, 1, 35, 36, RANDOM_ID_END - 1, u64::MAX] {
            assert_eq!(TaskId(value).to_string().parse(), Ok(TaskId(value)));
        }

        assert_eq!(NodeId(7).to_string(), "n7");
        assert_eq!("n7".parse(), Ok(NodeId(7)));
        assert!("7".parse::<NodeId>().is_err());
    }
}
