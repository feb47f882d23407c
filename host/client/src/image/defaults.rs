//! The default settings that an image contains. A registry stores them in the annotations of the
//! manifest.
use std::collections::BTreeMap;

use minicloud_core::spec::HealthCheck;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

/// The default settings of an image. They apply unless the service has its own.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(default, deny_unknown_fields, rename_all = "kebab-case")]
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
}

/// The name of an annotation is this prefix and the name of a field. Its value is the field as
/// JSON.
const PREFIX: &str = "minicloud.";

/// The variable in `env` that holds the health check as JSON. Released programs know no further field.
const HEALTH: &str = "MINICLOUD_HEALTHCHECK";

impl ImageDefaults {
    pub fn set_health(&mut self, check: &HealthCheck) {
        let json = serde_json::to_string(check).expect("a health check has only text as keys");
        self.env.insert(HEALTH.to_owned(), json);
    }

    /// Removes the health check, so that `env` has only variables.
    pub fn take_health(&mut self) -> Option<HealthCheck> {
        serde_json::from_str(&self.env.remove(HEALTH)?).ok()
    }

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
        };

        let mut annotations = defaults.annotations();
        assert_eq!(annotations["minicloud.args"], r#"["--port","a b"]"#);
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
