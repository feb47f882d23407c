//! Compares two specs of a service, setting by setting. `deploy --dry-run` and `stack diff` show the result.

use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::types::SettingDifference;
use minicloud_core::spec::{FileReference, ServiceSpec};
use serde_json::{Value, json};

/// Each setting of a service by its path, such as `env.LOG`.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Settings(BTreeMap<String, String>);

impl Settings {
    /// Has names in place of ids, because the networks and files may not exist. `networks` are in the order of the spec.
    pub fn of(spec: &ServiceSpec, networks: &[String]) -> Settings {
        let task = &spec.task;
        let files = |files: &[FileReference]| {
            Value::from_iter(
                files
                    .iter()
                    .map(|file| (file.target.clone(), file.name.clone())),
            )
        };
        let aliases = spec
            .networks
            .iter()
            .map(|attachment| attachment.aliases.clone());

        let mut value = serde_json::to_value(spec).expect("a spec has only text as keys");
        value["networks"] = Value::from_iter(networks.iter().cloned().zip(aliases));
        value["task"]["image"] = json!(format!("{:.19}", task.image.digest.to_string()));
        value["task"]["secrets"] = files(&task.secrets);
        value["task"]["configs"] = files(&task.configs);
        value["task"]["keyvalue"] =
            Value::from_iter(task.keyvalue.iter().map(|bucket| bucket.spec.to_string()));
        value["task"]["force_update"] = Value::Null;

        let mut settings = Settings::default();
        settings.add("", &value);
        settings
    }

    pub fn differences(&self, new: &Settings) -> Vec<SettingDifference> {
        let mut differences = Vec::new();
        for name in BTreeSet::from_iter(self.0.keys().chain(new.0.keys())) {
            let (old, new) = (self.0.get(name).cloned(), new.0.get(name).cloned());
            if old != new {
                differences.push(SettingDifference {
                    name: name.clone(),
                    old,
                    new,
                });
            }
        }
        differences
    }

    fn add(&mut self, path: &str, value: &Value) {
        match value {
            Value::Null => {}
            Value::Object(fields) => {
                for (name, field) in fields {
                    match path {
                        "" | "task" => self.add(name, field),
                        _ => self.add(&format!("{path}.{name}"), field),
                    }
                }
            }
            _ => drop(self.0.insert(path.to_owned(), value.to_string())),
        }
    }
}
