//! The keys of a service that concern Dockerfiles and programs.
//!
//! The types of `model` are released and cannot gain fields, so these keys are read from the tree.
use std::collections::BTreeMap;

use serde::de::DeserializeOwned;

use crate::de::{self, Refused};
use crate::health::{Health, health};
use crate::limits::Budget;
use crate::load::Loaded;
use crate::model::{At, HealthModel, Milliseconds, StringOrList, Test, Words, milliseconds};
use crate::place::{Error, Place, Result};
use crate::tree::Node;

/// The type of the model that the reader is in, and a key that it leaves to this module.
pub const KEYS: [(&str, &str); 9] = [
    ("ServiceModel", "entrypoint"),
    ("ServiceModel", "working_dir"),
    ("BuildModel", "dockerfile"),
    ("BuildModel", "dockerfile_inline"),
    ("BuildModel", "target"),
    ("MinicloudModel", "dockerfile"),
    ("MinicloudModel", "skip"),
    ("MinicloudModel", "share_volumes"),
    ("MinicloudModel", "external"),
];

#[derive(Clone, Debug, Default)]
pub struct ProgramKeys {
    pub entrypoint: Option<At<Vec<String>>>,
    pub working_dir: Option<At<String>>,
    pub dockerfile: Option<String>,
    pub dockerfile_inline: Option<String>,
    pub target: Option<String>,
    /// `x-minicloud.dockerfile`
    pub follows_dockerfile: Option<bool>,
    pub skip: Vec<String>,
    pub share_volumes: Option<bool>,
    /// `HOST:PORT`
    pub external: Option<At<String>>,
}

impl Loaded {
    /// `service` is the key of a service. `translate` reports the errors.
    pub fn program_keys(&self, service: &str) -> Result<ProgramKeys> {
        let Some(node) = self.tree.get("services").and_then(|all| all.get(service)) else {
            return Ok(ProgramKeys::default());
        };
        let (own, build, extension) = (Some(node), node.get("build"), node.get("x-minicloud"));

        let entrypoint = read::<At<Words>>(own, "entrypoint")?;
        Ok(ProgramKeys {
            entrypoint: entrypoint.map(|At { value, at }| At { value: value.0, at }),
            working_dir: read(own, "working_dir")?,
            dockerfile: read(build, "dockerfile")?,
            dockerfile_inline: read(build, "dockerfile_inline")?,
            target: read::<String>(build, "target")?.filter(|target| !target.is_empty()),
            follows_dockerfile: read(extension, "dockerfile")?,
            skip: read::<StringOrList>(extension, "skip")?
                .unwrap_or_default()
                .0,
            share_volumes: read(extension, "share_volumes")?,
            external: read(extension, "external")?,
        })
    }

    /// Removes a key of a service that does not apply to its image.
    pub fn remove_key(&mut self, service: &str, key: &str) {
        let services = self
            .tree
            .as_map_mut()
            .and_then(|top| top.get_mut("services"));
        if let Some(service) = services.and_then(|all| all.as_map_mut()?.get_mut(service)) {
            service.remove(key);
        }
    }
}

/// Translates the `HEALTHCHECK` of a Dockerfile. `test` has the form of a compose file. The durations and retries of
/// `own` take precedence.
pub fn health_of_image(
    test: &[String],
    options: &BTreeMap<String, String>,
    own: &HealthModel,
    env: &BTreeMap<String, String>,
    skip: &[String],
    at: &Place,
) -> Result<Option<Health>> {
    let invalid = |name: &str| {
        Error::at(
            at,
            format!(
                "invalid value '{:.40}' of {name}: correct it",
                options[name]
            ),
        )
    };
    let duration = |name: &str| {
        let parse = |text: &String| {
            milliseconds(text)
                .map(Milliseconds)
                .map_err(|_| invalid(name))
        };
        options.get(name).map(parse).transpose()
    };
    let retries = options
        .get("retries")
        .map(|count| count.parse().map_err(|_| invalid("retries")));

    let value = HealthModel {
        test: Some(At {
            value: Test::List(test.to_vec()),
            at: at.clone(),
        }),
        interval: own.interval.or(duration("interval")?),
        timeout: own.timeout.or(duration("timeout")?),
        retries: own.retries.or(retries.transpose()?),
        start_period: own.start_period.or(duration("start_period")?),
        disable: false,
    };
    let at = at.clone();
    health(&At { value, at }, env, skip, &Budget::default())
}

fn read<T: DeserializeOwned>(parent: Option<&Node>, key: &str) -> Result<Option<T>> {
    let node = parent
        .and_then(|parent| parent.get(key))
        .filter(|node| !node.is_null());
    node.map(|node| de::read(node, &Refused::default()))
        .transpose()
}
