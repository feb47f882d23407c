//! The secrets and configs that a project declares, and where their content comes from.
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use super::Context;
use crate::limits::Size;
use crate::model::{At, FileModel};
use crate::place::{Error, Place, Result};
use crate::project::{Content, ProjectFile, Service};

impl Context<'_> {
    pub(super) fn secrets(&self, services: &[Service]) -> Result<Vec<ProjectFile>> {
        let mut used = BTreeSet::new();
        for service in services {
            used.extend(service.secrets.iter().map(|mount| &mount.name));
            for bucket in &service.keyvalue {
                used.extend(&bucket.password_secret);
            }
        }
        self.files(&self.loaded.compose.secrets, &used, "secret")
    }

    pub(super) fn configs(&self, services: &[Service]) -> Result<Vec<ProjectFile>> {
        let mounts = services.iter().flat_map(|service| &service.configs);
        let used: BTreeSet<_> = mounts.map(|mount| &mount.name).collect();
        self.files(&self.loaded.compose.configs, &used, "config")
    }

    /// Translates all secrets or all configs. `noun` is `secret` or `config`.
    fn files(
        &self,
        declared: &BTreeMap<String, At<FileModel>>,
        used: &BTreeSet<&String>,
        noun: &str,
    ) -> Result<Vec<ProjectFile>> {
        let mut files = Vec::new();
        for (key, At { value: model, at }) in declared {
            let name = self.declared_name(key, model.name.as_ref(), &model.external, at, noun)?;

            // The secret of a disabled service need not exist.
            if !used.contains(&name) && self.is_missing(model) {
                continue;
            }

            files.push(ProjectFile {
                key: key.clone(),
                name,
                content: self.content(key, model, at, noun)?,
                labels: self.labels(&model.labels, noun, key),
                at: at.clone(),
            });
        }
        Ok(files)
    }

    /// Whether the file or variable with the content does not exist.
    fn is_missing(&self, model: &FileModel) -> bool {
        match (&model.file, &model.environment) {
            (Some(file), None) => !self.files.is_file(Path::new(&file.value)),
            (None, Some(variable)) => self.value(variable).is_none(),
            _ => false,
        }
    }

    /// The value of a variable in the project of the file that names it.
    fn value(&self, variable: &At<String>) -> Option<&String> {
        let included = self.loaded.included_values.get(&variable.at);
        included.or_else(|| self.loaded.env.get(&variable.value))
    }

    /// Where the content comes from. `None`: the secret or config is external.
    fn content(
        &self,
        key: &str,
        model: &FileModel,
        at: &Place,
        noun: &str,
    ) -> Result<Option<Content>> {
        let external = model.external.external;
        match (&model.file, &model.environment, &model.content) {
            (None, None, None) if external => Ok(None),
            (Some(file), None, None) if !external => {
                let path = PathBuf::from(&file.value);
                if !self.files.is_file(&path) {
                    return Err(Error::at(
                        &file.at,
                        format!(
                            "file {} of {noun} '{key}' not found: create it or correct the path",
                            path.display()
                        ),
                    ));
                }
                Ok(Some(Content::File(path)))
            }
            (None, Some(variable), None) if !external => {
                let value = self.value(variable).ok_or_else(|| {
                    Error::at(
                        &variable.at,
                        format!(
                            "variable {} of {noun} '{key}' is not set: set it in the environment or in .env",
                            variable.value
                        ),
                    )
                })?;
                self.budget
                    .charge_at(Size::text(value.len()), &variable.at)?;
                Ok(Some(Content::Text(value.clone())))
            }
            (None, None, Some(content)) if !external => {
                Ok(Some(Content::Text(content.value.clone())))
            }
            (None, None, None) => Err(Error::at(
                at,
                format!(
                    "{noun} '{key}' has no content: set file, environment or content, or 'external: true'"
                ),
            )),
            _ => Err(Error::at(
                at,
                format!(
                    "{noun} '{key}' has more than one source: set only one of file, environment, content and external"
                ),
            )),
        }
    }
}
