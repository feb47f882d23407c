//! How many instances of its component an HTTP task may have.
use std::fmt;
use std::str::FromStr;

use serde::de::{self, Deserializer, Visitor};
use serde::{Deserialize, Serialize, Serializer};

use crate::limits::TASK_INSTANCES_MAX;

const AUTO: &str = "auto";

/// The value of `--instances`: `auto`, or a number. In JSON, it is that text or that number.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Instances {
    /// As many as the requests need and the limits of the task allow.
    Auto,
    AtMost(u32),
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("invalid number of instances '{0:.40}': use {AUTO}, or 1 to {TASK_INSTANCES_MAX}")]
pub struct ParseInstancesError(String);

impl Instances {
    pub fn count_max(self) -> u32 {
        match self {
            Instances::Auto => TASK_INSTANCES_MAX,
            Instances::AtMost(count) => count.clamp(1, TASK_INSTANCES_MAX),
        }
    }
}

impl FromStr for Instances {
    type Err = ParseInstancesError;

    fn from_str(text: &str) -> Result<Instances, ParseInstancesError> {
        match text.parse() {
            Ok(count @ 1..=TASK_INSTANCES_MAX) => Ok(Instances::AtMost(count)),
            _ if text.eq_ignore_ascii_case(AUTO) => Ok(Instances::Auto),
            _ => Err(ParseInstancesError(text.to_owned())),
        }
    }
}

impl fmt::Display for Instances {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Instances::Auto => f.write_str(AUTO),
            Instances::AtMost(count) => count.fmt(f),
        }
    }
}

impl Serialize for Instances {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Instances::Auto => serializer.serialize_str(AUTO),
            Instances::AtMost(_) => serializer.serialize_u32(self.count_max()),
        }
    }
}

impl<'de> Deserialize<'de> for Instances {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Instances, D::Error> {
        struct TextOrNumber;

        impl Visitor<'_> for TextOrNumber {
            type Value = Instances;

            fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str("auto or a number")
            }

            fn visit_str<E: de::Error>(self, text: &str) -> Result<Instances, E> {
                text.parse().map_err(E::custom)
            }

            fn visit_u64<E: de::Error>(self, number: u64) -> Result<Instances, E> {
                self.visit_str(&number.to_string())
            }

            fn visit_i64<E: de::Error>(self, number: i64) -> Result<Instances, E> {
                self.visit_str(&number.to_string())
            }
        }

        deserializer.deserialize_any(TextOrNumber)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn json_has_a_text_or_a_number() {
        for (value, json) in [
            (Instances::Auto, json!("auto")),
            (Instances::AtMost(4), json!(4)),
        ] {
            assert_eq!(serde_json::to_value(value).unwrap(), json);
            assert_eq!(serde_json::from_value::<Instances>(json).unwrap(), value);
        }

        for json in [json!(0), json!(-1), json!(257), json!("many"), json!("")] {
            let error = serde_json::from_value::<Instances>(json).unwrap_err();
            assert!(error.to_string().ends_with("use auto, or 1 to 256"));
        }
    }
}
