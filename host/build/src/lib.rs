//! Builds the component of an image from a project, or from a ready file. It needs no node.
//!
//! [`plan`] only reads files, and says what a build would do. [`build`] does it. Each kind of project has a
//! provider in `providers`.
mod adapter;
mod cache;
mod componentize;
mod dockerfile;
mod dockerignore;
pub mod embedded;
mod findings;
mod folder;
mod git;
mod job;
mod nginx;
mod options;
mod plan;
mod private;
mod programs;
mod providers;
mod proxy;
mod settings;

use std::path::{Path, PathBuf};

use anyhow::Context;
use bytes::Bytes;
use minicloud_client::image::ImageDefaults;
use minicloud_core::image_sections;
use minicloud_core::spec::Digest;
use minicloud_keys::SKIP_VARIABLE;
use sha2::{Digest as _, Sha256};

pub use componentize::{World, run as componentize};
pub use findings::{Findings, Obstacles};
pub use job::{Job, Terminal};
pub use options::{Dockerfile, Options};
pub use plan::{Following, Plan};
pub use private::keep_out;
pub use programs::start::Start;
pub use providers::{generated, plan, survey};
pub use proxy::Proxy;

/// The result of a build.
pub struct Built {
    pub component: Bytes,
    /// Known if the component had to be converted.
    world: Option<World>,
    /// Default settings for the services that use this image.
    pub defaults: ImageDefaults,
    /// Whether it fits only services with the [`Start`] that it was built for.
    pub depends_on_start: bool,
}

/// What a provider has made.
enum Output {
    /// A component, a core module or their text.
    File(PathBuf),
    Image(Vec<u8>),
}

/// Carries out a plan. The output of build tools goes to standard error.
pub async fn build(plan: Plan, job: Job) -> anyhow::Result<Built> {
    minicloud_bundled::require_build_tools()?;

    let (data_dir, depends_on_start) = (job.data_dir.clone(), plan.depends_on_start());
    let compiling = tokio::task::spawn_blocking(move || compile(plan, &job));
    let (output, defaults) = compiling.await.context("the build panicked")??;

    let (component, world) = match output {
        Output::Image(image) => (image, None),
        Output::File(path) => {
            let shown = || path.display().to_string();
            let input = std::fs::read(&path).with_context(shown)?;
            let (component, world) = componentize(&input, &data_dir).await.with_context(shown)?;
            (component, Some(world))
        }
    };
    Ok(Built {
        component: component.into(),
        world,
        defaults,
        depends_on_start,
    })
}

fn compile(plan: Plan, job: &Job) -> anyhow::Result<(Output, ImageDefaults)> {
    let mut plan = providers::survey_for_build(plan, job)?;
    // The caller has shown the notes about a service.
    if plan.options.start.is_none() {
        plan.findings.notes().iter().for_each(|note| job.note(note));
    }
    plan.findings.check()?;

    if let Some(names) = plan.options.skipped_keys().filter(|_| plan.has_programs()) {
        plan.defaults.env.insert(SKIP_VARIABLE.to_owned(), names);
    }

    let provider = plan.provider;
    let tools = provider.install(&plan, job)?;

    match provider.build(&mut plan, &tools, job) {
        Ok(output) => Ok((output, plan.defaults)),
        Err(error) => match provider.advice(&plan, job) {
            Some(advice) => anyhow::bail!("{error:#}; {advice}"),
            None => Err(error),
        },
    }
}

impl Built {
    /// The interfaces that the component imports and exports.
    pub async fn world(&self, data_dir: &Path) -> anyhow::Result<World> {
        if let Some(world) = &self.world {
            return Ok(world.clone());
        }

        let sections = image_sections::split(&self.component).map_err(anyhow::Error::msg)?;
        let code = sections.map_or_else(|| self.component.to_vec(), |split| split.code.concat());
        Ok(componentize(&code, data_dir).await?.1)
    }

    pub fn digest(&self) -> Digest {
        Digest(Sha256::digest(&self.component).into())
    }
}
