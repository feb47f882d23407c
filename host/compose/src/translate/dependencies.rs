//! Translates `depends_on` and `links`.
use std::collections::{BTreeMap, BTreeSet};

use minicloud_core::limits::ALIASES_MAX;

use super::{Context, check_name};
use crate::limits::Size;
use crate::model::{ConditionValue, ServiceModel};
use crate::place::{Error, Result};
use crate::project::{Condition, Dependency, Service};

impl Context<'_> {
    /// Applies `links`: each gives the other service an alias, and adds a dependency on it.
    pub(super) fn link(&self, services: &mut [Service]) -> Result<()> {
        let declared = &self.loaded.compose.services;
        let mut aliases: BTreeMap<&str, Vec<String>> = BTreeMap::new();

        for service in &mut *services {
            let key = &service.key;
            let model = &declared[key].value;
            let mut needed: BTreeSet<&str> = model.depends_on.keys().map(String::as_str).collect();

            for link in &model.links {
                let text = link.value.as_str();
                let (other, alias) = text.split_once(':').unwrap_or((text, text));

                if !declared.contains_key(other) {
                    let hint = self.service_hint(other);
                    return Err(Error::at(
                        &link.at,
                        format!("service '{key}' links to undefined service '{other}'{hint}"),
                    ));
                }

                let alias = alias.to_lowercase();
                check_name(&alias, "alias", &link.at)?;
                let known = aliases.entry(other).or_default();
                if !known.contains(&alias) {
                    known.push(alias);
                }
                if known.len() > ALIASES_MAX {
                    return Err(Error::at(
                        &link.at,
                        format!(
                            "links give service '{other}' more than {ALIASES_MAX} aliases: use fewer names for it"
                        ),
                    ));
                }

                if needed.insert(other) {
                    service.needs.push(Dependency {
                        key: other.to_owned(),
                        condition: Condition::Started,
                        required: true,
                    });
                }
            }
        }

        for service in services {
            for alias in aliases.get(service.key.as_str()).into_iter().flatten() {
                self.add_alias(service, alias)?;
            }
        }
        Ok(())
    }

    /// Adds an alias in all networks of the service.
    fn add_alias(&self, service: &mut Service, alias: &str) -> Result<()> {
        for network in &mut service.networks {
            if !network.aliases.iter().any(|known| known == alias) {
                self.budget
                    .charge_at(Size::value(alias.len()), &service.at)?;
                network.aliases.push(alias.to_owned());
            }
        }
        Ok(())
    }
}

pub(super) fn dependencies(model: &ServiceModel) -> Vec<Dependency> {
    let mut dependencies = Vec::new();
    for (key, dependency) in &model.depends_on {
        dependencies.push(Dependency {
            key: key.clone(),
            condition: match dependency.value.condition {
                ConditionValue::ServiceStarted => Condition::Started,
                ConditionValue::ServiceHealthy => Condition::Healthy,
                ConditionValue::ServiceCompletedSuccessfully => Condition::Completed,
            },
            required: dependency.value.required != Some(false),
        });
    }
    dependencies
}
