//! `compose config`: checks and prints the final compose file.
use anyhow::Context;
use clap::{Args, ValueEnum};
use minicloud_compose::{Loaded, Project, Source, Wanted, json, yaml};

use crate::project::image;
use crate::project::load::ProjectArgs;
use crate::terminal::output::{self, say, warn};

#[derive(Args, Debug)]
pub(super) struct Config {
    /// Format of the output
    #[arg(long, value_name = "FORMAT", value_enum, default_value = "yaml")]
    format: Format,
    /// Only validate the file, and print nothing
    #[arg(short, long)]
    quiet: bool,
    /// Print the service names, one on each line
    #[arg(long)]
    services: bool,
    /// Print the volume names, one on each line
    #[arg(long)]
    volumes: bool,
    /// Print the image names, one on each line
    #[arg(long)]
    images: bool,
    #[command(flatten)]
    project: ProjectArgs,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
enum Format {
    Yaml,
    Json,
}

impl Config {
    pub(super) fn run(self, outer: &ProjectArgs) -> anyhow::Result<()> {
        let args = self.project.within(outer);
        let (mut loaded, project) = args.check(args.load()?, Wanted::default())?;
        check_builds(&loaded, &project)?;
        if self.quiet {
            return Ok(());
        }

        if !(self.services || self.volumes || self.images) {
            let text = match self.format {
                Format::Json => json(&loaded, &project),
                Format::Yaml => {
                    loaded.tree.remove("name");
                    format!("name: {}\n{}", project.name, yaml(&loaded.tree))
                }
            };
            return output::text(&text);
        }

        if self.services {
            for service in &project.services {
                say!("{}", service.key);
            }
        }
        if self.volumes {
            for volume in &project.volumes {
                say!("{}", volume.key);
            }
        }
        if self.images {
            for service in &project.services {
                match &service.source {
                    Source::Image(image) => say!("{image}"),
                    Source::Build(_) => say!("{}", image::name(&project, service)),
                }
            }
        }
        Ok(())
    }
}

/// Reports the builds that cannot start. `up` skips a build if the node has its image, so only one that
/// always runs is an error.
fn check_builds(loaded: &Loaded, project: &Project) -> anyhow::Result<()> {
    for service in &project.services {
        let Source::Build(build) = &service.source else {
            continue;
        };

        let options = image::options(loaded, service, build);
        let found = minicloud_build::plan(&build.folder, &options)
            .with_context(|| format!("{}: services.{}.build", build.at, service.key));
        match found {
            Ok(_) => {}
            Err(error) if build.always => return Err(error),
            Err(error) => warn(&[format!("{error:#}")]),
        }
    }
    Ok(())
}
