//! What a build would do, as a value. `build --plan` prints it.
use std::fmt;
use std::path::{Path, PathBuf};

use minicloud_client::image::ImageDefaults;

use crate::providers::{Project, Provider, generated};
use crate::settings::BuildCommand;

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
        }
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

        let defaults = serde_json::to_value(&self.defaults).unwrap_or_default();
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
