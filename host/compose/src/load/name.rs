//! The name of a project. It is determined before the files are loaded, because they can use it as
//! a variable.
use std::collections::BTreeMap;
use std::path::Path;

use super::{Loader, Request};
use crate::limits::PROJECT_NAME_CHARS_MAX;
use crate::place::{Error, Result};
use crate::tree::Node;

/// The variable that sets the name, and that holds it in the files.
pub(super) const VARIABLE: &str = "COMPOSE_PROJECT_NAME";

impl Loader<'_> {
    /// `parsed` has the documents of each file of the request.
    pub(super) fn project_name(
        &mut self,
        request: &Request,
        parsed: &[Vec<Node>],
        env: &BTreeMap<String, String>,
        folder: &Path,
    ) -> Result<String> {
        let given = request.name.as_ref().or_else(|| env.get(VARIABLE));
        if let Some(name) = given.filter(|name| !name.is_empty()) {
            if valid_part(name) != *name {
                return Err(Error::new(format!(
                    "invalid project name '{name}': use lowercase letters, digits, hyphens and underscores, and start with a letter or digit"
                )));
            }
            return not_too_long(name.clone());
        }

        let name = valid_part(&self.name_in_files(parsed, env)?);
        if !name.is_empty() {
            return not_too_long(name);
        }

        let name = valid_part(&folder.file_name().unwrap_or_default().to_string_lossy());
        if name.is_empty() {
            return Err(Error::new(format!(
                "cannot derive a project name from the directory {}: set a name with -p",
                folder.display()
            )));
        }
        Ok(name)
    }

    /// Returns the last `name` of the files, or an empty string.
    fn name_in_files(
        &mut self,
        parsed: &[Vec<Node>],
        env: &BTreeMap<String, String>,
    ) -> Result<String> {
        let mut last = None;
        for document in parsed.iter().flatten() {
            if let Some(name) = document.get("name")
                && name.as_text().is_some_and(|text| !text.is_empty())
            {
                last = Some(name.clone());
            }
        }

        let Some(mut name) = last else {
            return Ok(String::new());
        };
        self.interpolate(&mut name, env)?;
        Ok(name.as_text().unwrap_or_default().to_owned())
    }
}

fn not_too_long(name: String) -> Result<String> {
    if name.len() > PROJECT_NAME_CHARS_MAX {
        return Err(Error::new(format!(
            "the project name is too long: use at most {PROJECT_NAME_CHARS_MAX} characters"
        )));
    }
    Ok(name)
}

/// Returns `text` in lowercase, without the characters that a project name cannot have.
fn valid_part(text: &str) -> String {
    let mut name = text.to_lowercase();
    name.retain(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    name.trim_start_matches(['-', '_']).to_owned()
}
