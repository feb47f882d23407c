//! The default settings that an image contains. A registry stores them in the annotations of the
//! manifest.
use std::collections::BTreeMap;

use minicloud_core::spec::HealthCheck;
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use utoipa::ToSchema;

/// The default settings of an image. They apply unless the service has its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(
    remote = "Self",
    default,
    deny_unknown_fields,
    rename_all = "kebab-case"
)]
pub struct ImageDefaults {
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub args: Vec<String>,
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub env: BTreeMap<String, String>,
    /// The maximum number of requests that an HTTP component processes at the same time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub concurrency: Option<u32>,
    /// The port on which an HTTP component serves requests, at the address of its task.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub http_port: Option<u16>,
    /// The ports on which the tasks accept connections. They are only shown, not published.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub ports: Vec<u16>,
    /// The absolute paths that need a volume. If a service mounts nothing at such a path, it gets a
    /// new volume there.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub volumes: Vec<String>,
    #[serde(skip)]
    pub health: Option<HealthCheck>,
}

/// The name of an annotation is this prefix and the name of a field. Its value is the field as
/// JSON.
const PREFIX: &str = "minicloud.";

/// In JSON, the health check is this variable of `env`. Nodes and command lines of 0.5 reject another field.
const HEALTH: &str = "MINICLOUD_HEALTHCHECK";

impl Serialize for ImageDefaults {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut written = self.clone();
        if let Some(check) = &self.health {
            let json = serde_json::to_string(check).expect("a health check has only text as keys");
            written.env.insert(HEALTH.to_owned(), json);
        }
        ImageDefaults::serialize(&written, serializer)
    }
}

impl<'de> Deserialize<'de> for ImageDefaults {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut read = ImageDefaults::deserialize(deserializer)?;
        let json = read.env.remove(HEALTH);
        read.health = json.and_then(|json| serde_json::from_str(&json).ok());
        Ok(read)
    }
}

impl ImageDefaults {
    /// Returns the annotations for a manifest. Fields without a value have no annotation.
    pub fn annotations(&self) -> BTreeMap<String, String> {
        let mut annotations = BTreeMap::new();
        if let Ok(serde_json::Value::Object(fields)) = serde_json::to_value(self) {
            for (name, value) in fields {
                annotations.insert(format!("{PREFIX}{name}"), value.to_string());
            }
        }
        annotations
    }

    /// Reads the annotations that [`ImageDefaults::annotations`] returns. Other annotations are
    /// ignored.
    pub fn from_annotations(
        annotations: &BTreeMap<String, String>,
    ) -> Result<ImageDefaults, String> {
        let mut fields = serde_json::Map::new();
        for (key, text) in annotations {
            let Some(name) = key.strip_prefix(PREFIX) else {
                continue;
            };
            let value = serde_json::from_str(text)
                .map_err(|error| format!("invalid annotation '{key}': {error}"))?;
            fields.insert(name.to_owned(), value);
        }

        let defaults: ImageDefaults = serde_json::from_value(fields.into())
            .map_err(|error| format!("invalid annotations of the image: {error}"))?;
        defaults.check()?;
        Ok(defaults)
    }

    /// Returns an error if a service cannot have these settings.
    pub fn check(&self) -> Result<(), String> {
        if self.http_port == Some(0) {
            return Err("invalid http-port 0: use a port from 1 to 65535".to_owned());
        }
        for path in &self.volumes {
            if !path.starts_with('/') || path.len() < 2 {
                return Err(format!(
                    "invalid volume '{path}': use an absolute path in the task, such as /data"
                ));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use minicloud_core::spec::HealthProbe;

    use super::*;

    #[test]
    fn annotations_contain_exactly_the_fields_with_a_value() {
        let defaults = ImageDefaults {
            args: vec!["--port".into(), "a b".into()],
            env: [("DEBUG".to_owned(), "y".to_owned())].into(),
            concurrency: Some(1),
            http_port: Some(8080),
            ports: vec![8080],
            volumes: vec!["/data".into()],
            health: Some(HealthCheck::new(HealthProbe::Tcp { port: 8080 })),
        };

        let mut annotations = defaults.annotations();
        assert_eq!(annotations["minicloud.args"], r#"["--port","a b"]"#);
        assert!(annotations["minicloud.env"].contains(HEALTH));
        annotations.insert("org.opencontainers.image.title".into(), "not ours".into());
        assert_eq!(
            ImageDefaults::from_annotations(&annotations).unwrap(),
            defaults
        );

        assert_eq!(ImageDefaults::default().annotations(), BTreeMap::new());
    }

    #[test]
    fn invalid_settings_are_rejected() {
        let read = |key: &str, text: &str| {
            ImageDefaults::from_annotations(&[(key.to_owned(), text.to_owned())].into())
        };
        assert!(read("minicloud.concurrency", "many").is_err());
        assert!(read("minicloud.colour", "1").is_err());
        assert!(
            read("minicloud.http-port", "0")
                .unwrap_err()
                .contains("use a port from 1 to 65535")
        );
        assert!(
            read("minicloud.volumes", r#"["data"]"#)
                .unwrap_err()
                .contains("use an absolute path")
        );
    }
}
