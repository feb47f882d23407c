//! `new`: creates a project from one of the folders in `templates`.
use std::fs;
use std::io::{self, IsTerminal};
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::{Args, ValueEnum};
use minicloud_build::embedded;

use crate::local_node::data_dir::program;
use crate::terminal::output::say;
use crate::terminal::prompt::Prompt;
use crate::terminal::shell::shell_word;

/// The name that the templates have in their files.
const PLACEHOLDER: &str = "example-app";
/// The names of its services and volumes are longer, and must fit into a label of DNS.
const PROJECT_NAME_CHARS_MAX: usize = 40;

#[derive(Args, Debug)]
#[command(after_help = "Examples:
  minicloud new hono shop
  minicloud new              asks for the template and the name")]
pub(super) struct New {
    /// Kind of project
    #[arg(value_enum)]
    template: Option<Template>,
    /// Directory to create; its last part is the name of the project
    #[arg(value_name = "NAME")]
    folder: Option<PathBuf>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
enum Template {
    /// A web application in Rust
    Axum,
    /// A web application in TypeScript
    Hono,
    /// A web application for Node.js, in TypeScript
    Express,
    /// A web application in Svelte, rendered on the server
    Sveltekit,
    /// A web application in Python, with an admin site and uploads
    Django,
    /// A web application in Python, with a typed API
    Fastapi,
    /// A web application in Python (WSGI)
    Flask,
    /// A web application in Python (ASGI)
    Starlette,
    /// A web application in Go
    Go,
    /// A site of plain files
    Static,
    /// A Rust program that ends
    Job,
}

impl New {
    pub(super) fn run(self) -> anyhow::Result<()> {
        let (template, folder) = match (self.template, self.folder) {
            (Some(template), Some(folder)) => (template, folder),
            (template, _) if io::stdin().is_terminal() => ask(template)?,
            _ => bail!("give a template and a name, as in 'minicloud new hono shop'"),
        };

        let name = check(&folder)?;
        create(template, &folder, &name)
            .with_context(|| format!("cannot create {}", folder.display()))?;

        let (program, folder) = (program(), shell_word(&folder.display().to_string()));
        say!(
            "Created {name} from the template {}. Next:",
            template.name()
        );
        if folder != "." {
            say!("  cd {folder}");
        }
        say!("  {program} compose up --watch    run it here, and rebuild it on each save");
        say!("  {program} deploy                run it on a cluster");
        Ok(())
    }
}

impl Template {
    fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

fn ask(template: Option<Template>) -> anyhow::Result<(Template, PathBuf)> {
    let mut prompt = Prompt::new()?;
    let template = template.map_or_else(|| ask_template(&mut prompt), Ok)?;
    loop {
        let folder = PathBuf::from(prompt.answer("Name: ")?);
        match check(&folder) {
            Ok(_) => return Ok((template, folder)),
            Err(error) => eprintln!("{error:#}"),
        }
    }
}

fn ask_template(prompt: &mut Prompt) -> anyhow::Result<Template> {
    let templates = Template::value_variants();
    for (number, template) in (1..).zip(templates) {
        let help = template
            .to_possible_value()
            .and_then(|value| value.get_help().cloned());
        eprintln!(
            "  {number}  {:<10} {}",
            template.name(),
            help.unwrap_or_default()
        );
    }

    loop {
        let answer = prompt.answer("Template: ")?;
        let numbered = answer.parse::<usize>().ok();
        let numbered = numbered.and_then(|number| templates.get(number.checked_sub(1)?));
        match numbered.copied().or(Template::from_str(&answer, true).ok()) {
            Some(template) => return Ok(template),
            None => eprintln!("Type a number or a name from the list."),
        }
    }
}

/// Returns the name of the project. It must suit a host, a crate and a package of npm.
fn check(folder: &Path) -> anyhow::Result<String> {
    let resolved = folder
        .canonicalize()
        .ok()
        .filter(|_| folder.file_name().is_none());
    let name = resolved
        .as_deref()
        .unwrap_or(folder)
        .file_name()
        .unwrap_or_default()
        .to_string_lossy();
    let is_allowed = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    if !name.starts_with(|c: char| c.is_ascii_lowercase())
        || !name.chars().all(is_allowed)
        || name.ends_with('-')
        || name.len() > PROJECT_NAME_CHARS_MAX
    {
        bail!(
            "invalid name '{name:.80}': use up to {PROJECT_NAME_CHARS_MAX} small letters, digits and hyphens, with a letter first, such as my-shop"
        );
    }

    let is_empty = content_of(folder).is_ok_and(|paths| paths.is_empty());
    if folder.symlink_metadata().is_ok() && !is_empty {
        bail!(
            "{} already exists; choose another name, or an empty folder",
            folder.display()
        );
    }
    Ok(name.into_owned())
}

/// A new repository of Git counts as empty.
fn content_of(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path()));
    let mut paths = paths.collect::<io::Result<Vec<PathBuf>>>()?;
    paths.retain(|path| !path.ends_with(".git"));
    Ok(paths)
}

/// Leaves no half of a project behind.
fn create(template: Template, folder: &Path, name: &str) -> io::Result<()> {
    let existed = folder.exists();
    let written = write(template, folder, name);
    if written.is_err() {
        // A folder that existed may be the working directory of the user's shell.
        for path in content_of(folder).unwrap_or_default() {
            fs::remove_dir_all(&path)
                .or_else(|_| fs::remove_file(&path))
                .ok();
        }
        if !existed {
            fs::remove_dir(folder).ok();
        }
    }
    written
}

fn write(template: Template, folder: &Path, name: &str) -> io::Result<()> {
    for (path, content) in embedded::files(&format!("templates/{}", template.name())) {
        // With its dot, this file would apply to our own repository.
        let path = folder.join(if path == "gitignore" {
            ".gitignore"
        } else {
            path
        });
        fs::create_dir_all(path.parent().unwrap_or(folder))?;

        match str::from_utf8(content) {
            Ok(text) => fs::write(path, text.replace(PLACEHOLDER, name))?,
            Err(_) => fs::write(path, content)?,
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::project::load::ProjectArgs;

    #[test]
    fn each_template_is_a_valid_project_with_the_given_name() {
        for template in Template::value_variants() {
            let parent = tempfile::tempdir().unwrap();
            let folder = parent.path().join("shop");
            create(*template, &folder, &check(&folder).unwrap()).unwrap();
            assert!(check(&folder).unwrap_err().to_string().contains("exists"));

            let args = ProjectArgs {
                file: vec![folder.join("compose.yml")],
                ..ProjectArgs::default()
            };
            let (_, project) = args.checked(Default::default()).unwrap();
            assert_eq!((project.name.as_str(), project.warnings.len()), ("shop", 0));

            let readme = fs::read_to_string(folder.join("README.md")).unwrap();
            assert!(readme.contains("shop") && !readme.contains(PLACEHOLDER));
        }
    }

    #[test]
    fn a_new_repository_is_accepted_and_survives_a_failure() {
        let parent = tempfile::tempdir().unwrap();
        let folder = parent.path().join("shop");
        fs::create_dir_all(folder.join(".git")).unwrap();
        assert_eq!(check(&folder).unwrap(), "shop");

        fs::create_dir(folder.join("compose.yml")).unwrap();
        create(Template::Static, &folder, "shop").unwrap_err();
        assert!(folder.join(".git").exists() && check(&folder).is_ok());
    }

    #[test]
    fn a_name_must_suit_a_host() {
        for name in ["", ".", "..", "Shop", "my shop", "a_b", "1st", "a-", "ü"] {
            assert!(check(Path::new(name)).is_err(), "{name}");
        }
    }
}
