//! The names that a file declares, for commands that remove things.
//!
//! Such a command must work although a secret or an env file is missing, so it cannot translate the project.
use std::collections::BTreeSet;

use super::Context;
use super::names::given_name;
use crate::files::Files;
use crate::limits::Budget;
use crate::load::Loaded;
use crate::model::{At, External, VolumeKind};
use crate::project::Flavour;

/// Names in the cluster. They include those of services that are not enabled.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Declarations {
    pub services: BTreeSet<String>,
    /// The volumes, including the external ones and those that are mounted without a declaration.
    pub volumes: BTreeSet<String>,
    /// What the file uses but does not own: `volume`, `network`, `secret` or `config`, and the name.
    pub external: BTreeSet<(&'static str, String)>,
}

pub fn declarations(loaded: &Loaded, files: &dyn Files) -> Declarations {
    let context = Context {
        loaded,
        flavour: Flavour::Compose,
        builds: false,
        files,
        budget: Budget::default(),
        warnings: Vec::new(),
        obstacles: Default::default(),
    };
    let (compose, mut found) = (&loaded.compose, Declarations::default());

    let mut add = |noun, key: &str, name: &Option<At<String>>, external: &External| {
        let name = given_name(key, name.as_ref(), external);
        let name = name.map_or_else(|| context.full_name(key), str::to_owned);
        if noun == "volume" {
            found.volumes.insert(name.clone());
        }
        if external.external {
            found.external.insert((noun, name));
        }
    };
    for (key, At { value, .. }) in &compose.volumes {
        add("volume", key, &value.name, &value.external);
    }
    for (key, At { value, .. }) in &compose.networks {
        add("network", key, &value.name, &value.external);
    }
    for (noun, declared) in [("secret", &compose.secrets), ("config", &compose.configs)] {
        for (key, At { value, .. }) in declared {
            add(noun, key, &value.name, &value.external);
        }
    }

    for (key, service) in &compose.services {
        found.services.insert(context.full_name(key));
        for At { value: mount, .. } in &service.value.volumes {
            let source = mount.source.as_deref().unwrap_or_default();
            if mount.kind == VolumeKind::Volume && source.is_empty() {
                let target = mount.target.as_deref().unwrap_or_default();
                found.volumes.insert(context.unnamed_volume(key, target));
            }
        }
    }
    found
}
