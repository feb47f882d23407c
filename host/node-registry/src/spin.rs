//! The description of the application in an image that `spin registry push` has made.
//!
//! Such an image has a layer for each component, layers with static files, and this description.
//! A task gets the component and its environment variables. An image of minicloud has no files, so
//! the user is warned about the rest.
use std::collections::BTreeMap;

use oci_client::manifest::{OciDescriptor, OciImageManifest};
use serde::Deserialize;
use serde::de::IgnoredAny;

use super::Found;
use super::error::one_line;

const MEDIA_TYPE: &str = "application/vnd.fermyon.spin.application.v1+config";
const NAMES_SHOWN_MAX: usize = 5;

#[derive(Deserialize)]
struct Application {
    components: Vec<Component>,
}

#[derive(Deserialize)]
struct Component {
    #[serde(default)]
    env: BTreeMap<String, String>,
    #[serde(default)]
    files: Vec<File>,
    /// The variables that the component can read.
    #[serde(default)]
    config: BTreeMap<String, IgnoredAny>,
}

#[derive(Deserialize)]
struct File {
    path: String,
}

/// Returns the blob with the description. Old versions of Spin use the configuration for it.
pub(crate) fn description(manifest: &OciImageManifest) -> Option<&OciDescriptor> {
    let mut blobs = manifest.layers.iter().chain([&manifest.config]);
    blobs.find(|blob| blob.media_type == MEDIA_TYPE)
}

/// Adds the settings in a description to the image, and warnings for those that a task cannot have.
pub(crate) fn apply(description: &[u8], found: &mut Found) {
    let application = serde_json::from_slice::<Application>(description);
    let components = application.map(|application| application.components);
    // Several components can share the one layer, each with its own settings.
    let Ok([component]) = <[Component; 1]>::try_from(components.unwrap_or_default()) else {
        found.warnings.push(
            "the Spin application does not describe exactly one component, so tasks do not get its environment variables and files".to_owned(),
        );
        return;
    };

    for (name, value) in component.env {
        found.defaults.env.entry(name).or_insert(value);
    }
    if !component.files.is_empty() {
        let paths = component.files.iter().map(|file| format!("/{}", file.path));
        found.warnings.push(format!(
            "tasks do not get the files of the Spin application ({}): provide them with --config or in a volume",
            list(paths)
        ));
    }
    if !component.config.is_empty() {
        found.warnings.push(format!(
            "tasks do not get the variables of the Spin application ({}): provide them with --config",
            list(component.config.into_keys())
        ));
    }
}

fn list(names: impl ExactSizeIterator<Item = String>) -> String {
    let hidden = names.len().saturating_sub(NAMES_SHOWN_MAX);
    let shown = one_line(&names.take(NAMES_SHOWN_MAX).collect::<Vec<_>>().join(", "));
    match hidden {
        0 => shown,
        _ => format!("{shown} and {hidden} more"),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn applied(description: &Value) -> Found {
        let mut found = Found {
            manifest: String::new(),
            defaults: Default::default(),
            warnings: Vec::new(),
            layer: OciDescriptor::default(),
        };
        apply(description.to_string().as_bytes(), &mut found);
        found
    }

    #[test]
    fn a_task_gets_the_environment_and_the_user_a_warning_about_the_rest() {
        let plain = applied(&json!({"components": [{"id": "a", "env": {"A": "1"}}]}));
        assert_eq!(
            (plain.defaults.env["A"].as_str(), plain.warnings.len()),
            ("1", 0)
        );

        let files: Vec<Value> = (1..=7).map(|n| json!({"path": format!("{n}")})).collect();
        let full =
            applied(&json!({"components": [{"files": files, "config": {"key": "{{ key }}"}}]}));
        assert!(
            full.warnings[0].contains("(/1, /2, /3, /4, /5 and 2 more)"),
            "{full:?}"
        );
        assert!(
            full.warnings[1].contains("variables of the Spin application (key)"),
            "{full:?}"
        );
    }

    #[test]
    fn settings_that_are_unclear_are_not_used() {
        let two = json!({"components": [{"env": {"A": "1"}}, {"env": {"A": "2"}}]});
        for description in [two, json!("unknown")] {
            let found = applied(&description);
            assert_eq!((found.defaults.env.len(), found.warnings.len()), (0, 1));
        }
    }
}
