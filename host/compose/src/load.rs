//! Loads compose files into one typed model, in the order of compose-go: interpolate each file,
//! resolve its `include` and `extends`, merge the files, and read the result as types.
pub(crate) mod extends;
pub(crate) mod include;
mod name;
pub(crate) mod private;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::canonical::canonical;
use crate::de::{self, Refused, RefusedKey};
use crate::files::{self, Files, normal};
use crate::interpolate::{Unset, Variables};
use crate::limits::{Budget, DECLARATIONS_MAX, LOADS_MAX, OVERRIDES_MAX, Size};
use crate::merge::{merge, remove_reset};
use crate::model::Compose;
use crate::parse::documents;
use crate::place::{Error, Place, Result, Warning};
use crate::tree::{Kind, Node};
use crate::{dotenv, paths, traefik, unique};

/// Which files to load, and the environment of the user.
#[derive(Clone, Debug, Default)]
pub struct Request {
    /// Working folder of the user, absolute. Messages show paths relative to it.
    pub folder: PathBuf,
    /// The compose files, absolute. Each file overrides the ones before it.
    pub files: Vec<PathBuf>,
    /// Base folder of relative paths. `None`: the folder of the first file.
    pub project_folder: Option<PathBuf>,
    /// Name of the project. `None`: `COMPOSE_PROJECT_NAME`, else `name:` in the files, else the
    /// name of the folder.
    pub name: Option<String>,
    /// Files with variables. Empty: `.env` in the folder of the project.
    pub env_files: Vec<PathBuf>,
    /// Environment variables of the user. They take precedence over those of files.
    pub env: BTreeMap<String, String>,
    /// The home folder, which replaces `~`.
    pub home: Option<PathBuf>,
}

/// All files of a project, merged into one model.
#[derive(Clone, Debug)]
pub struct Loaded {
    pub name: String,
    /// Base folder of relative paths.
    pub folder: PathBuf,
    pub compose: Compose,
    /// The same content as a tree, for `config`.
    pub tree: Node,
    /// Variables of the user and of `.env`.
    pub env: BTreeMap<String, String>,
    /// Values of the variables that secrets and configs of included files name, by the position of
    /// the name. They are not in `tree`, because `config` must not print secrets.
    pub included_values: BTreeMap<Place, String>,
    pub warnings: Vec<Warning>,
    /// The files of the request, as messages show them.
    pub files: Vec<String>,
    pub(crate) refused: Vec<RefusedKey>,
    /// An override can have removed the service that these come from.
    pub(crate) traefik: traefik::Settings,
}

/// Loads the files of a project.
pub fn load(request: &Request, files: &dyn Files) -> Result<Loaded> {
    let no_file = || Error::new("no compose file specified: specify one with -f");

    let first = request.files.first().ok_or_else(no_file)?;
    let folder = match &request.project_folder {
        Some(folder) => normal(&request.folder.join(folder)),
        None => first
            .parent()
            .map_or_else(|| request.folder.clone(), normal),
    };

    let mut loader = Loader::new(request, files);
    let mut env = loader
        .environment(&request.env, &request.env_files, &folder)?
        .into_owned();

    // Each file is read only once, because it may be a pipe.
    let mut parsed = Vec::new();
    for path in &request.files {
        parsed.push(loader.documents(path)?);
    }
    let name = loader.project_name(request, &parsed, &env, &folder)?;
    env.insert(name::VARIABLE.to_owned(), name.clone());

    let mut merged = Merged::default();
    for (path, documents) in request.files.iter().zip(parsed) {
        loader.add_file(&mut merged, path, documents, &folder, &env, &mut Vec::new())?;
    }
    let mut tree = merged.tree.ok_or_else(no_file)?;

    remove_reset(&mut tree);
    count_declarations(&tree)?;
    paths::set_build_contexts(&mut tree, &folder, &loader.budget)?;
    canonical(&mut tree, &loader.budget)?;
    unique::enforce(&mut tree);

    let refused = Refused::default();
    let compose: Compose = de::read(&tree, &refused)?;

    Ok(Loaded {
        files: request
            .files
            .iter()
            .map(|path| loader.shown(path))
            .collect(),
        name,
        folder,
        compose,
        tree,
        env,
        included_values: loader.included_values,
        warnings: loader.unset.warnings,
        refused: refused.into_keys(),
        traefik: loader.traefik,
    })
}

/// Returns the files that `COMPOSE_FILE` names, in the environment of the user or in an env file.
/// The files of `request` are not used.
pub fn files_from_variable(request: &Request, files: &dyn Files) -> Result<Vec<PathBuf>> {
    let mut folder = request.folder.clone();
    folder.extend(&request.project_folder);
    let env = Loader::new(request, files).environment(&request.env, &request.env_files, &folder)?;

    let value = |name: &str| env.get(name).filter(|value| !value.is_empty());
    let Some(paths) = value("COMPOSE_FILE") else {
        return Ok(Vec::new());
    };
    let separator = value("COMPOSE_PATH_SEPARATOR").map_or(":", String::as_str);
    Ok(paths
        .split(separator)
        .map(|path| request.folder.join(path))
        .collect())
}

struct Loader<'a> {
    files: &'a dyn Files,
    /// Working folder of the user.
    working_folder: &'a Path,
    home: Option<&'a Path>,
    included_values: BTreeMap<Place, String>,
    unset: Unset,
    budget: Budget,
    /// How often `include` and `extends` have loaded a file.
    loads: usize,
    traefik: traefik::Settings,
}

impl<'a> Loader<'a> {
    fn new(request: &'a Request, files: &'a dyn Files) -> Self {
        Loader {
            files,
            working_folder: &request.folder,
            home: request.home.as_deref(),
            included_values: BTreeMap::new(),
            unset: Unset::default(),
            budget: Budget::default(),
            loads: 0,
            traefik: traefik::Settings::default(),
        }
    }

    /// Returns `path` for a message: relative if it is in the working folder of the user, otherwise
    /// unchanged.
    fn shown(&self, path: &Path) -> String {
        path.strip_prefix(self.working_folder)
            .ok()
            .filter(|path| !path.as_os_str().is_empty())
            .unwrap_or(path)
            .display()
            .to_string()
    }

    fn read(&self, path: &Path) -> Result<String> {
        files::read(self.files, path, &self.shown(path), &self.budget)
    }

    /// Returns the variables of `outer` and of the env files. Those of `outer` take precedence.
    ///
    /// The env files are `named`, or `.env` in `folder` if `named` is empty.
    fn environment<'e>(
        &self,
        outer: &'e BTreeMap<String, String>,
        named: &[PathBuf],
        folder: &Path,
    ) -> Result<Cow<'e, BTreeMap<String, String>>> {
        let default = folder.join(".env");
        let files: &[PathBuf] = if named.is_empty() && self.files.is_file(&default) {
            &[default]
        } else {
            named
        };

        if files.is_empty() {
            return Ok(Cow::Borrowed(outer));
        }

        let mut variables = BTreeMap::new();
        for path in files {
            let reader = dotenv::Reader {
                file: &self.shown(path),
                lookup: &|name| outer.get(name).cloned(),
                budget: &self.budget,
            };
            reader.read(&self.read(path)?, &mut variables)?;
        }

        for (name, value) in outer {
            self.budget.charge(Size::value(name.len() + value.len()))?;
            variables.insert(name.clone(), value.clone());
        }
        Ok(Cow::Owned(variables))
    }

    /// Merges one file into `merged`, with everything that it includes and extends.
    ///
    /// `stack` holds the files whose `include` led to this one.
    fn add_file(
        &mut self,
        merged: &mut Merged,
        path: &Path,
        documents: Vec<Node>,
        folder: &Path,
        env: &BTreeMap<String, String>,
        stack: &mut Vec<PathBuf>,
    ) -> Result<()> {
        stack.push(path.to_owned());
        for mut document in documents {
            self.interpolate(&mut document, env)?;
            paths::resolve(&mut document, folder, self.home, &self.budget)?;

            let mut document = self.include(document, folder, env, stack)?;
            self.extend_all(&mut document, path, env)?;
            self.traefik.note(&document, self.files, &self.budget)?;
            merged.add(document)?;
        }
        stack.pop();
        Ok(())
    }

    /// Parses a file that `include` or `extends` names.
    fn other_documents(&mut self, path: &Path) -> Result<Vec<Node>> {
        self.loads += 1;
        if self.loads > LOADS_MAX {
            return Err(Error::new(format!(
                "'include' and 'extends' load more than {LOADS_MAX} files: use fewer files, and include each one only once"
            )));
        }
        self.documents(path)
    }

    /// Parses one file. Each of its YAML documents overrides the ones before it.
    fn documents(&self, path: &Path) -> Result<Vec<Node>> {
        let documents = documents(&self.shown(path), &self.read(path)?, &self.budget)?;
        for node in &documents {
            if node.is_null() {
                return Err(Error::at(
                    &node.at,
                    "the compose file is empty: add a services section",
                ));
            }
            if !matches!(node.kind, Kind::Map(_)) {
                return Err(Error::at(
                    &node.at,
                    format!(
                        "expected a mapping with a services section, found {}",
                        node.describe()
                    ),
                ));
            }
        }
        Ok(documents)
    }

    fn interpolate(&mut self, node: &mut Node, env: &BTreeMap<String, String>) -> Result<()> {
        crate::scalars::respell(node);

        let lookup = |name: &str| env.get(name).cloned();
        let mut variables = Variables {
            lookup: &lookup,
            unset: &mut self.unset,
            budget: &self.budget,
        };
        variables.interpolate(node)
    }
}

/// Documents of which each overrides the ones before it.
#[derive(Default)]
struct Merged {
    tree: Option<Node>,
    documents: usize,
}

impl Merged {
    fn add(&mut self, document: Node) -> Result<()> {
        self.documents += 1;
        if self.documents > OVERRIDES_MAX {
            return Err(Error::at(
                &document.at,
                format!(
                    "more than {OVERRIDES_MAX} files or YAML documents override each other: combine some of them"
                ),
            ));
        }

        self.tree = Some(match self.tree.take() {
            None => document,
            Some(base) => merge(base, document, &mut Vec::new())?,
        });
        Ok(())
    }
}

fn count_declarations(tree: &Node) -> Result<()> {
    for section in ["services", "networks", "volumes", "secrets", "configs"] {
        let declared = tree.get(section).and_then(Node::as_map);
        if let Some(entry) = declared.and_then(|map| map.entries.get(DECLARATIONS_MAX)) {
            return Err(Error::at(
                &entry.key_at,
                format!(
                    "the project has more than {DECLARATIONS_MAX} {section}: split it into several projects"
                ),
            ));
        }
    }
    Ok(())
}
