//! Where the component of a service comes from: a build or an image, and when the image is pulled.
use std::collections::BTreeMap;
use std::path::PathBuf;

use minicloud_core::units::parse_duration_ms;

use super::Context;
use crate::model::{At, BuildModel, ServiceModel};
use crate::paths::is_remote;
use crate::place::{Error, Place, Result};
use crate::project::{Build, Pull, Source};
use crate::suggest::hint_or_list;

impl Context<'_> {
    pub(super) fn source(&mut self, key: &str, model: &ServiceModel, at: &Place) -> Result<Source> {
        let image = model.image.as_ref().filter(|image| !image.value.is_empty());

        match (&model.build, image) {
            (Some(build), image) if self.builds => {
                let context = build.value.context.as_deref().unwrap_or_default();
                if is_remote(context) {
                    return Err(Error::at(
                        &build.at,
                        "the build context must be a local directory: download the sources first",
                    ));
                }

                let policy = model.pull_policy.as_ref();
                Ok(Source::Build(Build {
                    folder: PathBuf::from(context),
                    args: self.build_args(build)?,
                    image: image.map(|image| image.value.clone()),
                    always: policy.is_some_and(|policy| policy.value == "build"),
                    at: build.at.clone(),
                }))
            }
            (Some(build), Some(image)) => {
                self.warn(
                    &build.at,
                    "'build' is ignored: a stack does not build images; build and push the image first",
                );
                Ok(Source::Image(image.value.clone()))
            }
            (None, Some(image)) => Ok(Source::Image(image.value.clone())),
            (Some(build), None) => Err(Error::at(
                &build.at,
                format!(
                    "service '{key}' has no image, and a stack does not build images: build and push an image, then set 'image'"
                ),
            )),
            (None, None) => Err(Error::at(
                at,
                format!(
                    "service '{key}' has neither an image nor a build context: set image or build"
                ),
            )),
        }
    }

    /// The variables of the build. One without a value gets that of the environment, or is left out
    /// if it is not set there.
    fn build_args(&self, model: &At<BuildModel>) -> Result<BTreeMap<String, String>> {
        let mut args = BTreeMap::new();
        for (name, value) in &model.value.args.0 {
            let value = match value {
                Some(value) => Some(value.clone()),
                None => self.copy(name, &model.at)?,
            };
            args.extend(value.map(|value| (name.clone(), value)));
        }
        Ok(args)
    }
}

pub(super) fn pull(model: &ServiceModel) -> Result<Option<Pull>> {
    const KNOWN: [&str; 8] = [
        "always",
        "missing",
        "if_not_present",
        "never",
        "build",
        "refresh",
        "daily",
        "weekly",
    ];

    let Some(At { value: policy, at }) = &model.pull_policy else {
        return Ok(None);
    };
    match policy.as_str() {
        "always" => Ok(Some(Pull::Always)),
        "missing" | "if_not_present" => Ok(Some(Pull::Missing)),
        "never" => Ok(Some(Pull::Never)),
        // Instead of pulling at intervals, minicloud asks the registry each time, which costs
        // little.
        "" | "build" | "refresh" | "daily" | "weekly" => Ok(None),
        other => {
            let interval = other.strip_prefix("every_");
            if interval.is_some_and(|interval| parse_duration_ms(interval).is_ok()) {
                return Ok(None);
            }
            let hint = hint_or_list(other, &KNOWN);
            Err(Error::at(
                at,
                format!("invalid pull policy '{other}'{hint}"),
            ))
        }
    }
}
