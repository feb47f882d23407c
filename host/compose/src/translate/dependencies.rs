//! Translates `depends_on` and `links`.
use std::collections::BTreeSet;

use super::{Context, check_name};
use crate::model::{ConditionValue, ServiceModel};
use crate::place::{Error, Result};
use crate::project::{Condition, Dependency, Service};

impl Context<'_> {
    /// Applies `links`: each gives the other service an alias, and adds a dependency on it.
    pub(super) fn link(&self, services: &mut [Service], enabled: &BTreeSet<&str>) -> Result<()> {
        let declared = &self.loaded.compose.services;
        for (key, model) in declared {
            if !enabled.contains(key.as_str()) {
                continue;
            }

            for link in &model.value.links {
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

                for service in &mut *services {
                    if service.key == other {
                        add_alias(service, &alias);
                    }
                    if service.key == *key {
                        add_dependency(service, other);
                    }
                }
            }
        }
        Ok(())
    }
}

/// Adds an alias in all networks of the service.
fn add_alias(service: &mut Service, alias: &str) {
    for network in &mut service.networks {
        if !network.aliases.iter().any(|known| known == alias) {
            network.aliases.push(alias.to_owned());
        }
    }
}

fn add_dependency(service: &mut Service, key: &str) {
    if service.needs.iter().any(|need| need.key == key) {
        return;
    }
    service.needs.push(Dependency {
        key: key.to_owned(),
        condition: Condition::Started,
        required: true,
    });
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
