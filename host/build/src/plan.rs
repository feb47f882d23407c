//! What a build would do, as a value. `build --plan` prints it.
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};

use minicloud_client::image::ImageDefaults;

use crate::dockerfile::{Base, Recipe, Source};
use crate::providers::{Project, Provider, generated};
use crate::settings::BuildCommand;
use crate::{Findings, Options};

pub struct Plan {
    pub(crate) provider: &'static dyn Provider,
    pub(crate) folder: PathBuf,
    /// The file or the pattern in the folder by which the provider has recognised the project.
    pub(crate) sign: PathBuf,
    /// What must be installed on this machine.
    pub(crate) needs: Option<&'static str>,
    pub(crate) steps: Vec<String>,
    pub(crate) command: Option<BuildCommand>,
    pub(crate) defaults: ImageDefaults,
    pub(crate) options: Options,
    pub(crate) findings: Findings,
    /// Set if the survey has found that a JavaScript project becomes a site.
    pub(crate) is_site: bool,
    /// Set if the build follows a Dockerfile.
    pub(crate) dockerfile: Option<Box<(Source, Recipe)>>,
}

/// What a Dockerfile says about the tasks of its image.
#[derive(Debug)]
pub struct Following<'a> {
    pub file: &'a str,
    pub folder: &'a str,
    pub command: Vec<String>,
    pub env: &'a BTreeMap<String, String>,
    pub ports: &'a [u16],
    /// The folders of `VOLUME`.
    pub volumes: &'a [String],
    /// The home folder of the user that the service names, unless a variable sets it.
    pub home: Option<String>,
    /// The env files that `COPY` leaves out: each path in the task, with the file of this machine.
    pub env_files: BTreeMap<String, PathBuf>,
    /// The test of `HEALTHCHECK` as a compose file has it, its options, and its line.
    pub health: Option<(&'a [String], &'a BTreeMap<String, String>, usize)>,
}

impl Plan {
    pub(crate) fn new(
        provider: &'static dyn Provider,
        project: &Project,
        sign: impl Into<PathBuf>,
        steps: &[&str],
    ) -> Plan {
        Plan {
            provider,
            folder: project.folder.clone(),
            sign: sign.into(),
            needs: None,
            steps: steps.iter().map(|step| (*step).to_owned()).collect(),
            command: None,
            defaults: project.settings.image.clone().unwrap_or_default(),
            options: project.options.clone(),
            findings: Findings::default(),
            is_site: false,
            dockerfile: None,
        }
    }

    pub fn findings(&self) -> &Findings {
        &self.findings
    }

    /// What the user has accepted with `skip`.
    pub fn skip(&self) -> &[String] {
        &self.options.skip
    }

    /// Whether the image has programs, so that its command, entrypoint and folder count.
    pub fn has_programs(&self) -> bool {
        self.provider.has_programs(self)
    }

    /// Whether services with other commands or variables need another image.
    pub(crate) fn depends_on_start(&self) -> bool {
        let base = self.dockerfile.as_deref().map(|(_, it)| it.stage.base);
        matches!(base, Some(Base::Go | Base::Nginx))
    }

    pub fn following(&self) -> Option<Following<'_>> {
        let (source, Recipe { stage, .. }) = self.dockerfile.as_deref()?;
        let start = self.options.start.clone().unwrap_or_default();
        let health = stage.health.as_ref();
        Some(Following {
            file: &source.name,
            folder: &stage.process.folder,
            command: stage.process.args(start.entrypoint.as_deref(), &start.args),
            env: &stage.process.env,
            ports: &self.defaults.ports,
            volumes: &self.defaults.volumes,
            home: (start.user.as_ref())
                .filter(|_| !stage.has_own_home)
                .and_then(|user| stage.home_of(user)),
            env_files: match self.has_programs() {
                true => stage.env_files(&start),
                false => BTreeMap::new(),
            },
            health: health.map(|health| (&health.test[..], &health.options, health.line)),
        })
    }

    /// The file that the user's build command writes, if there is one.
    pub fn command_output(&self) -> Option<PathBuf> {
        Some(self.folder.join(&self.command.as_ref()?.output))
    }

    /// The real path of the folder.
    pub(crate) fn real_folder(&self) -> anyhow::Result<PathBuf> {
        real(&self.folder)
    }
}

pub(crate) fn real(path: &Path) -> anyhow::Result<PathBuf> {
    anyhow::Context::with_context(path.canonicalize(), || path.display().to_string())
}

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (name, sign) = (self.provider.name(), self.sign.display());
        writeln!(f, "project:   {name}, because of {sign}")?;
        writeln!(f, "needs:     {}", self.needs.unwrap_or("no other program"))?;
        for (number, step) in (1..).zip(&self.steps) {
            writeln!(f, "step {number}:    {step}")?;
        }

        if let Some(following) = self.following().filter(|_| self.has_programs()) {
            writeln!(f, "folder:    {}", following.folder)?;
            writeln!(f, "command:   {:?}", following.command)?;
            for (name, value) in following.env {
                writeln!(f, "variable:  {name}={value}")?;
            }
            if let Some((test, ..)) = following.health {
                writeln!(f, "health:    {test:?}")?;
            }
        }
        for note in self.findings.notes() {
            writeln!(f, "note:      {note}")?;
        }
        for obstacle in &self.findings.obstacles {
            writeln!(f, "obstacle:  {obstacle}")?;
        }

        let mut defaults = self.defaults.clone();
        defaults.health = None;
        let defaults = serde_json::to_value(defaults).unwrap_or_default();
        for (name, value) in defaults.as_object().into_iter().flatten() {
            writeln!(f, "default:   {name} = {value}")?;
        }

        let mut unwatched = Vec::from_iter(generated(&self.folder).into_iter().map(str::to_owned));
        unwatched.extend(
            self.command
                .iter()
                .map(|it| it.output.display().to_string()),
        );
        write!(f, "unwatched: {}", unwatched.join(" "))
    }
}
