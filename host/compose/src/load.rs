//! Loads compose files into one typed model, in the order of compose-go: interpolate each file,
//! resolve its `include` and `extends`, merge the files, and read the result as types.
mod extends;
mod include;
mod name;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use crate::canonical::canonical;
use crate::de::{self, Ignored};
use crate::files::{Files, normal};
use crate::interpolate::Variables;
use crate::merge::{merge, remove_reset};
use crate::model::Compose;
use crate::parse::documents;
use crate::place::{Error, Place, Result, Warning};
use crate::tree::{Kind, Node};
use crate::{dotenv, paths, unique};

/// How deep `include` and `extends` may be nested.
const NESTING_MAX: usize = 32;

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
    let mut env = loader.environment(&request.env, &request.env_files, &folder)?;
    let name = loader.project_name(request, &env, &folder)?;
    env.insert(name::VARIABLE.to_owned(), name.clone());

    let mut merged = None;
    for path in &request.files {
        loader.add_file(&mut merged, path, &folder, &env, &mut Vec::new())?;
    }
    let mut tree = merged.ok_or_else(no_file)?;

    remove_reset(&mut tree);
    paths::set_build_contexts(&mut tree, &folder);
    canonical(&mut tree)?;
    unique::enforce(&mut tree);

    let ignored = Ignored::default();
    let compose: Compose = de::read(&tree, &ignored)?;
    loader.warnings.extend(ignored.warnings());

    Ok(Loaded {
        name,
        folder,
        compose,
        tree,
        env,
        included_values: loader.included_values,
        warnings: loader.warnings,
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
    warnings: Vec<Warning>,
}

impl<'a> Loader<'a> {
    fn new(request: &'a Request, files: &'a dyn Files) -> Self {
        Loader {
            files,
            working_folder: &request.folder,
            home: request.home.as_deref(),
            included_values: BTreeMap::new(),
            warnings: Vec::new(),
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
        self.files
            .read(path)
            .map_err(|error| Error::new(format!("cannot read {}: {error}", self.shown(path))))
    }

    /// Returns the variables of `outer` and of the env files. Those of `outer` take precedence.
    ///
    /// The env files are `named`, or `.env` in `folder` if `named` is empty.
    fn environment(
        &self,
        outer: &BTreeMap<String, String>,
        named: &[PathBuf],
        folder: &Path,
    ) -> Result<BTreeMap<String, String>> {
        let default = folder.join(".env");
        let files: &[PathBuf] = if named.is_empty() && self.files.is_file(&default) {
            &[default]
        } else {
            named
        };

        let mut variables = BTreeMap::new();
        for path in files {
            let lookup = |name: &str| outer.get(name).cloned();
            let read =
                dotenv::parse_after(&variables, &self.shown(path), &self.read(path)?, &lookup)?;
            variables.extend(read);
        }
        variables.extend(outer.clone());
        Ok(variables)
    }

    /// Merges one file into `merged`, with everything that it includes and extends.
    ///
    /// `stack` holds the files whose `include` led to this one.
    fn add_file(
        &mut self,
        merged: &mut Option<Node>,
        path: &Path,
        folder: &Path,
        env: &BTreeMap<String, String>,
        stack: &mut Vec<PathBuf>,
    ) -> Result<()> {
        stack.push(path.to_owned());
        for mut document in self.documents(path)? {
            self.interpolate(&mut document, env)?;
            paths::resolve(&mut document, folder, self.home);

            let mut document = self.include(document, folder, env, stack)?;
            self.extend_all(&mut document, path, env)?;
            merge_into(merged, document)?;
        }
        stack.pop();
        Ok(())
    }

    /// Parses one file. Each of its YAML documents overrides the ones before it.
    fn documents(&self, path: &Path) -> Result<Vec<Node>> {
        let documents = documents(&self.shown(path), &self.read(path)?)?;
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
        let lookup = |name: &str| env.get(name).cloned();
        let mut variables = Variables {
            lookup: &lookup,
            warnings: &mut self.warnings,
        };
        variables.interpolate(node)
    }
}

/// Merges a document into the earlier ones, if there are any.
fn merge_into(merged: &mut Option<Node>, document: Node) -> Result<()> {
    *merged = Some(match merged.take() {
        None => document,
        Some(base) => merge(base, document, &mut Vec::new())?,
    });
    Ok(())
}
