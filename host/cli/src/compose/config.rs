//! `compose config`: prints the final compose file.
use clap::Args;
use minicloud_compose::{Flavour, Node, Source, Wanted, yaml};

use super::project::{ProjectArgs, print_warnings};
use crate::output::{self, say};

#[derive(Args, Debug)]
pub struct Config {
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

impl Config {
    pub fn run(self, outer: &ProjectArgs) -> anyhow::Result<()> {
        let args = self.project.within(outer);
        let loaded = args.load()?;
        let project = args.translate(&loaded, Flavour::Compose, Wanted::default())?;
        print_warnings(&project);
        if self.quiet {
            return Ok(());
        }

        if !(self.services || self.volumes || self.images) {
            let text = yaml(&without_name(&loaded.tree));
            return output::text(&format!("name: {}\n{text}", project.name));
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
                    Source::Build(_) => say!("{}", super::image::name(&project, service)),
                }
            }
        }
        Ok(())
    }
}

/// The tree without the key `name`, which is printed separately.
fn without_name(tree: &Node) -> Node {
    let mut tree = tree.clone();
    tree.remove("name");
    tree
}
