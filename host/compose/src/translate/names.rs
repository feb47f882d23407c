//! The names of services, networks, volumes, secrets and configs in the cluster.
//!
//! These names are in lower case, so two things of the file can get the same one. That is an error.
use std::collections::HashMap;

use minicloud_core::limits::{FILE_NAME_CHARS_MAX, HOST_NAME_CHARS_MAX, NAME_CHARS_MAX};

use super::{Context, DEFAULT_NETWORK};
use crate::model::{At, External, ServiceModel, VolumeKind};
use crate::place::{Error, Place, Result};

/// The names of one kind that are in use.
struct Taken {
    noun: &'static str,
    owners: HashMap<String, Owner>,
}

struct Owner {
    /// Owners with the same identity mean the same thing.
    identity: String,
    /// The owner in a message.
    shown: String,
    at: Place,
}

impl Context<'_> {
    /// The name in the cluster: `project_key`.
    pub(super) fn full_name(&self, key: &str) -> String {
        format!("{}_{}", self.loaded.name, key.to_lowercase())
    }

    /// The name in the cluster of a network, volume, secret or config that the file declares.
    ///
    /// `name` and `external` are the keys of the declaration, `at` is its position.
    pub(super) fn declared_name(
        &self,
        key: &str,
        name: Option<&At<String>>,
        external: &External,
        at: &Place,
        noun: &str,
    ) -> Result<String> {
        let at = name.map_or(at, |name| &name.at);
        let name =
            given_name(key, name, external).map_or_else(|| self.full_name(key), str::to_owned);
        check_name(&name, noun, at)?;
        Ok(name)
    }

    /// Fails if two things would share a name. Disabled services count too, because they can run later.
    pub(super) fn check_clashes(&self) -> Result<()> {
        let compose = &self.loaded.compose;

        let mut services = Taken::new("service");
        for (key, At { at, .. }) in &compose.services {
            self.take(&mut services, key, None, at)?;
        }

        let mut networks = Taken::new("network");
        for (key, At { value, at }) in &compose.networks {
            self.take(
                &mut networks,
                key,
                given_name(key, value.name.as_ref(), &value.external),
                at,
            )?;
        }
        if !compose.networks.contains_key(DEFAULT_NETWORK)
            && let Some(user) = compose
                .services
                .values()
                .find(|model| uses_default_network(&model.value))
        {
            self.take(&mut networks, DEFAULT_NETWORK, None, &user.at)?;
        }

        for (noun, declared) in [("secret", &compose.secrets), ("config", &compose.configs)] {
            let mut files = Taken::new(noun);
            for (key, At { value, at }) in declared {
                self.take(
                    &mut files,
                    key,
                    given_name(key, value.name.as_ref(), &value.external),
                    at,
                )?;
            }
        }
        self.check_volume_clashes()
    }

    fn check_volume_clashes(&self) -> Result<()> {
        let compose = &self.loaded.compose;
        let mut volumes = Taken::new("volume");

        for (key, model) in &compose.services {
            for At { value: mount, at } in &model.value.volumes {
                let has_source = mount
                    .source
                    .as_ref()
                    .is_some_and(|source| !source.is_empty());
                // A longer key is reported as an invalid name.
                if mount.kind != VolumeKind::Volume || has_source || key.len() > NAME_CHARS_MAX {
                    continue;
                }

                let target = mount.target.as_deref().unwrap_or_default();
                let shown = format!("the volume of service '{key}' at {target}");
                let owner = Owner {
                    identity: shown.clone(),
                    shown,
                    at: at.clone(),
                };
                volumes.add(self.unnamed_volume(key, target), owner)?;
            }
        }

        for (key, At { value, at }) in &compose.volumes {
            match given_name(key, value.name.as_ref(), &value.external) {
                // A file can ask for the volume of another service by its name.
                Some(name) if volumes.owners.get(name).is_some_and(Owner::is_unnamed) => {}
                given => self.take(&mut volumes, key, given, at)?,
            }
        }
        Ok(())
    }

    /// Takes the name of a declaration. Its identity is its name in Docker Compose, which keeps the case.
    fn take(&self, taken: &mut Taken, key: &str, given: Option<&str>, at: &Place) -> Result<()> {
        let (name, identity) = match given {
            Some(name) => (name.to_owned(), name.to_owned()),
            None => (self.full_name(key), format!("{}_{key}", self.loaded.name)),
        };
        let shown = format!("{} '{key}'", taken.noun);
        taken.add(
            name,
            Owner {
                identity,
                shown,
                at: at.clone(),
            },
        )
    }
}

impl Owner {
    fn is_unnamed(&self) -> bool {
        self.identity == self.shown
    }
}

impl Taken {
    fn new(noun: &'static str) -> Taken {
        Taken {
            noun,
            owners: HashMap::new(),
        }
    }

    fn add(&mut self, name: String, owner: Owner) -> Result<()> {
        let Some(other) = self.owners.get(&name) else {
            self.owners.insert(name, owner);
            return Ok(());
        };
        if other.identity == owner.identity {
            return Ok(());
        }

        let advice = if other.is_unnamed() {
            "mount a named volume instead"
        } else {
            "rename one of them, because names in the cluster are in lower case"
        };
        Err(Error::at(
            &owner.at,
            format!(
                "{} and {} ({}:{}) would both be named '{name}': {advice}",
                owner.shown, other.shown, other.at.file, other.at.line
            ),
        ))
    }
}

/// The name in the cluster, if the declaration sets it.
pub(super) fn given_name<'a>(
    key: &'a str,
    name: Option<&'a At<String>>,
    external: &'a External,
) -> Option<&'a str> {
    let name = name.map(|name| name.value.as_str());
    name.or(external.name.as_deref())
        .or(external.external.then_some(key))
}

fn uses_default_network(model: &ServiceModel) -> bool {
    let networks = model.networks.as_ref();
    networks.is_none_or(|networks| networks.contains_key(DEFAULT_NETWORK))
}

/// Checks the characters and the length of a name in the cluster. Secrets and configs can have all names
/// that Docker allows.
pub(super) fn check_name(name: &str, noun: &str, at: &Place) -> Result<()> {
    let (max, has_capitals) = match noun {
        "secret" | "config" => (FILE_NAME_CHARS_MAX, true),
        "alias" => (HOST_NAME_CHARS_MAX, false),
        _ => (NAME_CHARS_MAX, false),
    };

    let is_letter_or_digit = |c: char| c.is_ascii_alphanumeric();
    let is_allowed = |c: char| match c {
        'a'..='z' | '0'..='9' | '-' | '_' | '.' => true,
        'A'..='Z' => has_capitals,
        _ => false,
    };
    if name.len() <= max
        && name.starts_with(is_letter_or_digit)
        && name.ends_with(is_letter_or_digit)
        && name.chars().all(is_allowed)
    {
        return Ok(());
    }

    let letters = if has_capitals {
        "letters"
    } else {
        "lowercase letters"
    };
    Err(Error::at(
        at,
        format!(
            "invalid {noun} name '{name}': use 1 to {max} {letters}, digits, hyphens, underscores and dots, and start and end with a letter or digit"
        ),
    ))
}
