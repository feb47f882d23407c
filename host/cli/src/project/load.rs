//! Loads the project for a command: its compose files, its name, and the flags for both.
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use clap::Args;
use minicloud_build::keep_out;
use minicloud_compose::{
    Flavour, Loaded, Project, Request, Wanted, discover, files_from_variable, load, parse_env_file,
    translate,
};
use minicloud_node_base::text_file;

use super::disk::{Disk, NotingDisk};
use super::{check, directories};
use crate::terminal::output::warn;

pub(crate) const PREVIEW_ENV_FILE: &str = ".env.preview";

#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Project")]
pub(crate) struct ProjectArgs {
    /// Path to a compose file, or '-' for standard input; can be repeated, later files override
    /// earlier ones [default: compose.yaml or compose.yml]
    #[arg(short, long, value_name = "FILE")]
    pub file: Vec<PathBuf>,
    #[command(flatten)]
    pub options: ProjectOptions,
}

/// The same flags for a command in which `-f` has another meaning.
#[derive(Args, Clone, Debug, Default)]
#[command(next_help_heading = "Project")]
pub(crate) struct LongProjectArgs {
    /// Path to a compose file; can be repeated, later files override earlier ones [default:
    /// compose.yaml or compose.yml]
    #[arg(long, value_name = "FILE")]
    pub file: Vec<PathBuf>,
    #[command(flatten)]
    pub options: ProjectOptions,
}

#[derive(Args, Clone, Debug, Default)]
pub(crate) struct ProjectOptions {
    /// Project name [default: 'name' in the file, or the name of its directory]
    #[arg(short, long, value_name = "NAME")]
    pub project_name: Option<String>,
    /// Enable a profile; can be repeated
    #[arg(long, value_name = "PROFILE")]
    pub profile: Vec<String>,
    /// Path to an environment file to use instead of .env
    #[arg(long, value_name = "FILE")]
    pub env_file: Vec<PathBuf>,
    /// Directory for relative paths in the file [default: the directory of the file]
    #[arg(long, value_name = "DIR")]
    pub project_directory: Option<PathBuf>,
}

impl From<LongProjectArgs> for ProjectArgs {
    fn from(args: LongProjectArgs) -> Self {
        ProjectArgs {
            file: args.file,
            options: args.options,
        }
    }
}

impl ProjectArgs {
    /// Combines the flags before and after the subcommand. `outer` has those before it.
    pub(crate) fn within(&self, outer: &ProjectArgs) -> ProjectArgs {
        let (inner, before) = (&self.options, &outer.options);
        let project_name = inner.project_name.as_ref().or(before.project_name.as_ref());
        let project_directory = inner
            .project_directory
            .as_ref()
            .or(before.project_directory.as_ref());

        ProjectArgs {
            file: [&outer.file[..], &self.file].concat(),
            options: ProjectOptions {
                project_name: project_name.cloned(),
                profile: [&before.profile[..], &inner.profile].concat(),
                env_file: [&before.env_file[..], &inner.env_file].concat(),
                project_directory: project_directory.cloned(),
            },
        }
    }

    /// Loads the compose files.
    pub(crate) fn load(&self) -> anyhow::Result<Loaded> {
        self.load_discovered(Ok)
    }

    /// Loads the compose files for a deployment. Unless the user names them, the file for production takes
    /// the place of the override file, which is for development.
    pub(crate) fn load_for_production(&self) -> anyhow::Result<Loaded> {
        self.load_discovered(|files| with_override(files, "production"))
    }

    /// Loads the compose files for a preview. Of the variables of the shell and of `.env`, only `COMPOSE_*` count.
    pub(crate) fn load_for_preview(
        &self,
        mut env: BTreeMap<String, String>,
    ) -> anyhow::Result<Loaded> {
        let mut request = self.request()?;
        if request.files.is_empty() {
            request.files = with_override(discover_files(&self.start(&request))?, "preview")?;
        }

        let beside = request
            .files
            .first()
            .and_then(|file| file.parent())
            .map(Path::to_path_buf);
        let folder = beside
            .filter(|_| self.options.project_directory.is_none())
            .unwrap_or_else(|| self.start(&request));
        let usual = text_file::read(&folder.join(".env")).unwrap_or_default();
        let usual = parse_env_file(".env", &usual, &|_| None).unwrap_or_default();
        env.extend(
            usual
                .into_iter()
                .chain(request.env)
                .filter(|(name, _)| name.starts_with("COMPOSE_")),
        );
        request.env = env;

        // Without any file, the loader would read `.env`.
        let own = Some(folder.join(PREVIEW_ENV_FILE)).filter(|path| path.is_file());
        if request.env_files.is_empty() {
            request
                .env_files
                .push(own.unwrap_or_else(|| "/dev/null".into()));
        }
        load_noting(&request)
    }

    fn load_discovered(
        &self,
        choose: fn(Vec<PathBuf>) -> anyhow::Result<Vec<PathBuf>>,
    ) -> anyhow::Result<Loaded> {
        let mut request = self.request()?;
        if request.files.is_empty() {
            request.files = choose(discover_files(&self.start(&request))?)?;
        }

        load_noting(&request)
    }

    /// The first compose file, if the user names one or the directory has one.
    pub(crate) fn main_file(&self) -> Option<PathBuf> {
        let request = self.request().ok()?;
        let discovered = || discover(&Disk, &self.start(&request)).ok();
        let named = request.files.first().cloned();
        named.or_else(|| discovered()?.files.into_iter().next())
    }

    /// The directory in which the search for a compose file starts.
    fn start(&self, request: &Request) -> PathBuf {
        let mut start = request.folder.clone();
        start.extend(&self.options.project_directory);
        start
    }

    /// Has no files unless a flag or a variable names them.
    fn request(&self) -> anyhow::Result<Request> {
        let current = std::env::current_dir().context("cannot find the current directory")?;
        let env = environment();
        let options = &self.options;

        let env_files = options.env_file.iter().map(|file| current.join(file));
        let mut request = Request {
            files: self.file.iter().map(|file| current.join(file)).collect(),
            project_folder: options.project_directory.clone(),
            name: options.project_name.clone(),
            env_files: env_files.collect(),
            home: env.get("HOME").map(PathBuf::from),
            folder: current,
            env,
        };

        if request.files.is_empty() {
            request.files = files_from_variable(&request, &Disk)?;
        }
        Ok(request)
    }

    /// Loads the project, and prints its warnings.
    pub(crate) fn project(&self, wanted: Wanted) -> anyhow::Result<Project> {
        let loaded = self.load()?;
        let project = self.translate(&loaded, Flavour::Compose, wanted)?;
        print_warnings(&project);
        Ok(project)
    }

    /// Like [`Self::project`], but fails for every mistake that `up` can find without a cluster.
    pub(crate) fn checked(&self, wanted: Wanted) -> anyhow::Result<(Loaded, Project)> {
        let mut loaded = self.load()?;
        loaded.share_builds();
        self.check(loaded, wanted)
    }

    /// The same for files that stay as they were written.
    pub(crate) fn check(
        &self,
        loaded: Loaded,
        wanted: Wanted,
    ) -> anyhow::Result<(Loaded, Project)> {
        let project = self.translate(&loaded, Flavour::Compose, wanted)?;
        print_warnings(&project);

        check::project(&loaded, &project)?;
        directories::missing(&project)?;
        Ok((loaded, project))
    }

    /// Translates the loaded files into the services of the project.
    pub(crate) fn translate(
        &self,
        loaded: &Loaded,
        flavour: Flavour,
        mut wanted: Wanted,
    ) -> anyhow::Result<Project> {
        wanted.profiles.extend(self.options.profile.clone());
        if self.options.profile.is_empty()
            && let Some(profiles) = loaded.env.get("COMPOSE_PROFILES")
        {
            let profiles = profiles.split(',').filter(|profile| !profile.is_empty());
            wanted.profiles.extend(profiles.map(str::to_owned));
        }
        Ok(translate(loaded, flavour, &wanted, &Disk)?)
    }

    /// The name of the project: from `--project-name`, or from the files.
    pub(crate) fn name(&self) -> anyhow::Result<String> {
        match &self.options.project_name {
            Some(name) => Ok(name.clone()),
            None => Ok(self.load()?.name),
        }
    }
}

/// Also keeps the private files that it finds out of builds.
fn load_noting(request: &Request) -> anyhow::Result<Loaded> {
    let disk = NotingDisk::default();
    let loaded = load(request, &disk)?;
    keep_out(loaded.private_paths(), disk.0.take());
    Ok(loaded)
}

/// Replaces the override file, which is for development, with `compose.PURPOSE.yml` or `docker-compose.PURPOSE.yml`.
fn with_override(mut files: Vec<PathBuf>, purpose: &str) -> anyhow::Result<Vec<PathBuf>> {
    files.truncate(1);
    let mut found = Vec::new();
    for (prefix, extension) in [
        ("", "yaml"),
        ("", "yml"),
        ("docker-", "yaml"),
        ("docker-", "yml"),
    ] {
        let name = format!("{prefix}compose.{purpose}.{extension}");
        found.extend(
            files
                .first()
                .map(|main| main.with_file_name(name))
                .filter(|path| path.is_file()),
        );
    }

    if let [first, second, ..] = &found[..] {
        bail!(
            "both {} and {} exist: remove one, or name the files with -f",
            first.display(),
            second.display()
        );
    }
    files.extend(found);
    Ok(files)
}

/// Finds the compose files of the directory `start`, and warns about those that are not used.
fn discover_files(start: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let found = discover(&Disk, start)?;
    for path in &found.ignored {
        warn(&[format!(
            "{} is ignored; use -f to select it",
            path.display()
        )]);
    }
    Ok(found.files)
}

/// Prints the warnings about the compose files of a project.
pub(crate) fn print_warnings(project: &Project) {
    for warning in &project.warnings {
        warn(&[warning.to_string()]);
    }
}

/// The environment variables. Those that are not valid UTF-8 are left out.
fn environment() -> BTreeMap<String, String> {
    std::env::vars_os()
        .filter_map(|(name, value)| Some((name.into_string().ok()?, value.into_string().ok()?)))
        .collect()
}
