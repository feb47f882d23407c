//! `extends`: a service inherits the definition of another one, in the same file or in another.
use std::collections::{BTreeMap, HashMap};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use super::{Loader, Merged};
use crate::limits::{NESTING_MAX, Size};
use crate::merge::merge;
use crate::paths;
use crate::place::{Error, Place, Result};
use crate::suggest::hint;
use crate::tree::{Entry, Map, Node};

pub(crate) const KEYS: [&str; 2] = ["service", "file"];

/// A service that is being extended: its file and its name.
type Step = (PathBuf, String);

/// The services of one file.
struct Services {
    path: PathBuf,
    map: Map,
    positions: HashMap<String, usize>,
}

/// What resolving `extends` in one file needs to remember.
struct Search<'a> {
    env: &'a BTreeMap<String, String>,
    /// The other files that were loaded so far.
    files: HashMap<PathBuf, Rc<Services>>,
    /// The services whose `extends` led to the current one.
    steps: Vec<Step>,
}

impl Services {
    fn new(path: &Path, map: Map) -> Services {
        Services {
            path: path.to_owned(),
            positions: map.positions(),
            map,
        }
    }

    fn get(&self, name: &str) -> Option<&Node> {
        Some(&self.map.entries[*self.positions.get(name)?].value)
    }
}

impl Loader<'_> {
    /// Resolves `extends` in every service of the file `root`.
    pub(super) fn extend_all(
        &mut self,
        root: &mut Node,
        path: &Path,
        env: &BTreeMap<String, String>,
    ) -> Result<()> {
        let own = root.as_map_mut().and_then(|root| root.get_mut("services"));
        let Some(own) = own.and_then(Node::as_map_mut) else {
            return Ok(());
        };
        let extends = |entry: &Entry| entry.value.get("extends").is_some();
        if !own.entries.iter().any(extends) {
            return Ok(());
        }

        let services = Services::new(path, own.clone());
        let mut search = Search {
            env,
            files: HashMap::new(),
            steps: Vec::new(),
        };
        for entry in own.entries.iter_mut().filter(|entry| extends(entry)) {
            entry.value = self.extended(&services, &entry.key, &mut search)?;
        }
        Ok(())
    }

    /// Returns the service `name` of `services`, merged with the service that it extends.
    fn extended(&mut self, services: &Services, name: &str, search: &mut Search) -> Result<Node> {
        let service = services
            .get(name)
            .ok_or_else(|| Error::new(format!("no such service: {name}")))?;
        self.budget.charge_at(Size::of(service), &service.at)?;

        let mut service = service.clone();
        let Some(extends) = service.as_map_mut().and_then(|map| map.remove("extends")) else {
            return Ok(service);
        };
        let at = extends.value.at.clone();

        let step = (services.path.clone(), name.to_owned());
        if search.steps.contains(&step) {
            return Err(Error::at(
                &at,
                format!(
                    "service '{name}' extends itself, directly or through other services: remove one 'extends' of the cycle"
                ),
            ));
        }
        if search.steps.len() >= NESTING_MAX {
            return Err(Error::at(
                &at,
                format!("'extends' is nested more than {NESTING_MAX} levels deep"),
            ));
        }
        search.steps.push(step);

        let (base_name, file) = parse_extends(&extends.value)?;
        let base = match file {
            None => {
                self.check_base(services, &base_name, name, &at)?;
                self.extended(services, &base_name, search)?
            }
            Some(file) => {
                let services = self
                    .services(Path::new(&file), search)
                    .map_err(|error| error.or_at(&at))?;
                self.check_base(&services, &base_name, name, &at)?;
                self.extended(&services, &base_name, search)?
            }
        };
        search.steps.pop();

        // A tag on the whole service applies only to earlier files.
        let mark = std::mem::take(&mut service.mark);
        let mut merge_path = vec!["services".to_owned(), name.to_owned()];
        let merged = merge(base, service, &mut merge_path)?;
        Ok(Node { mark, ..merged })
    }

    /// Returns the services of a file that `extends` names.
    fn services(&mut self, path: &Path, search: &mut Search) -> Result<Rc<Services>> {
        if let Some(services) = search.files.get(path) {
            return Ok(Rc::clone(services));
        }

        let folder = path.parent().unwrap_or(Path::new("/"));
        let mut merged = Merged::default();
        for mut document in self.other_documents(path)? {
            self.interpolate(&mut document, search.env)?;
            paths::resolve(&mut document, folder, self.home, &self.budget)?;
            merged.add(document)?;
        }

        let map = merged.tree.as_ref().and_then(|root| root.get("services"));
        let map = map.and_then(Node::as_map).cloned().unwrap_or_default();
        let services = Rc::new(Services::new(path, map));
        search.files.insert(path.to_owned(), Rc::clone(&services));
        Ok(services)
    }

    /// Fails if `services` have no service `base`.
    fn check_base(&self, services: &Services, base: &str, name: &str, at: &Place) -> Result<()> {
        if services.get(base).is_some() {
            return Ok(());
        }

        let hint = hint(
            base,
            services.map.entries.iter().map(|entry| entry.key.as_str()),
        );
        Err(Error::at(
            at,
            format!(
                "cannot extend service '{name}': no service '{base}' in {}{hint}",
                self.shown(&services.path)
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
