//! `extends`: a service inherits the definition of another one, in the same file or in another.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::{Loader, NESTING_MAX, merge_into};
use crate::merge::merge;
use crate::paths;
use crate::place::{Error, Place, Result};
use crate::suggest::hint;
use crate::tree::{Map, Node};

const KEYS: [&str; 2] = ["service", "file"];

/// A service that is being extended: its file and its name.
type Step = (PathBuf, String);

impl Loader<'_> {
    /// Resolves `extends` in every service of the file `root`.
    pub(super) fn extend_all(
        &mut self,
        root: &mut Node,
        path: &Path,
        env: &BTreeMap<String, String>,
    ) -> Result<()> {
        let Some(services) = root.get("services").and_then(Node::as_map).cloned() else {
            return Ok(());
        };

        for entry in &services.entries {
            if entry.value.get("extends").is_none() {
                continue;
            }

            let extended = self.extended(&services, &entry.key, path, env, &mut Vec::new())?;
            let service = root
                .as_map_mut()
                .and_then(|root| root.get_mut("services"))
                .and_then(Node::as_map_mut)
                .and_then(|services| services.get_mut(&entry.key));
            if let Some(service) = service {
                *service = extended;
            }
        }
        Ok(())
    }

    /// Returns the service `name` of `services`, merged with the service that it extends.
    ///
    /// `steps` holds the services whose `extends` led to this one.
    fn extended(
        &mut self,
        services: &Map,
        name: &str,
        path: &Path,
        env: &BTreeMap<String, String>,
        steps: &mut Vec<Step>,
    ) -> Result<Node> {
        let mut service = services
            .get(name)
            .cloned()
            .ok_or_else(|| Error::new(format!("no such service: {name}")))?;
        let Some(extends) = service.as_map_mut().and_then(|map| map.remove("extends")) else {
            return Ok(service);
        };
        let at = extends.value.at.clone();

        let step = (path.to_owned(), name.to_owned());
        if steps.contains(&step) {
            return Err(Error::at(
                &at,
                format!(
                    "service '{name}' extends itself, directly or through other services: remove one 'extends' of the cycle"
                ),
            ));
        }
        if steps.len() >= NESTING_MAX {
            return Err(Error::at(
                &at,
                format!("'extends' is nested more than {NESTING_MAX} levels deep"),
            ));
        }
        steps.push(step);

        let (base_name, file) = parse_extends(&extends.value)?;
        let base = match file {
            None => {
                self.check_base(services, &base_name, name, path, &at)?;
                self.extended(services, &base_name, path, env, steps)?
            }
            Some(file) => {
                let other = PathBuf::from(file);
                let services = self
                    .services(&other, env)
                    .map_err(|error| error.or_at(&at))?;
                self.check_base(&services, &base_name, name, &other, &at)?;
                self.extended(&services, &base_name, &other, env, steps)?
            }
        };
        steps.pop();

        // A tag on the whole service applies only to earlier files.
        let mark = std::mem::take(&mut service.mark);
        let mut merge_path = vec!["services".to_owned(), name.to_owned()];
        let merged = merge(base, service, &mut merge_path)?;
        Ok(Node { mark, ..merged })
    }

    /// Returns the services of a file that `extends` names.
    fn services(&mut self, path: &Path, env: &BTreeMap<String, String>) -> Result<Map> {
        let folder = path.parent().unwrap_or(Path::new("/"));
        let mut merged = None;
        for mut document in self.documents(path)? {
            self.interpolate(&mut document, env)?;
            paths::resolve(&mut document, folder, self.home);
            merge_into(&mut merged, document)?;
        }

        let services = merged.as_ref().and_then(|root| root.get("services"));
        Ok(services.and_then(Node::as_map).cloned().unwrap_or_default())
    }

    /// Fails if `services`, which come from the file `path`, have no service `base`.
    fn check_base(
        &self,
        services: &Map,
        base: &str,
        name: &str,
        path: &Path,
        at: &Place,
    ) -> Result<()> {
        if services.get(base).is_some() {
            return Ok(());
        }

        let hint = hint(
            base,
            services.entries.iter().map(|entry| entry.key.as_str()),
        );
        Err(Error::at(
            at,
            format!(
                "cannot extend service '{name}': no service '{base}' in {}{hint}",
                self.shown(path)
            ),
        ))
    }
}

/// Returns the service that `extends` names, and its file if it is another one.
fn parse_extends(extends: &Node) -> Result<(String, Option<String>)> {
    if let Some(service) = extends.as_text() {
        return Ok((service.to_owned(), None));
    }

    if let Some(map) = extends.as_map() {
        for entry in &map.entries {
            if !KEYS.contains(&entry.key.as_str()) {
                let hint = hint(&entry.key, KEYS);
                return Err(Error::at(
                    &entry.key_at,
                    format!("unknown key '{}' in extends{hint}", entry.key),
                ));
            }
        }
    }

    let text = |key| extends.get(key).and_then(Node::as_text).map(str::to_owned);
    let service = text("service").ok_or_else(|| {
        Error::at(
            &extends.at,
            "missing key 'service' in extends: set it to the service to extend",
        )
    })?;
    Ok((service, text("file")))
}
