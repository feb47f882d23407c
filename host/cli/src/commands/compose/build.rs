//! `compose build` and `compose pull`: prepare the images of a project.
use clap::Args;
use minicloud_compose::{Flavour, Project, Service, Source, Wanted};

use super::node::ProjectNode;
use crate::local_node::data_dir::Choice;
use crate::project::builds::Builds;
use crate::project::load::{ProjectArgs, print_warnings};
use crate::project::{image, survey};
use crate::runtime::block_on;

#[derive(Args, Debug)]
pub(super) struct Build {
    /// Services to build [default: all with a 'build' section]
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

#[derive(Args, Debug)]
pub(super) struct Pull {
    /// Services whose images are pulled [default: all with an 'image']
    #[arg(value_name = "SVC")]
    services: Vec<String>,
    #[command(flatten)]
    project: ProjectArgs,
}

impl Build {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let args = self.project.within(outer);
        let wanted = Wanted {
            services: self.services.clone(),
            ..Wanted::default()
        };
        let loaded = args.load()?;
        let mut project = args.translate(&loaded, Flavour::Compose, wanted)?;
        print_warnings(&project);
        if !project.services.iter().any(is_built) {
            eprintln!("No services to build");
            return Ok(());
        }

        let (_, client) = ProjectNode::ensure(choice, &project.name, None)?;
        project.services.retain(|it| {
            is_built(it) && (self.services.is_empty() || self.services.contains(&it.key))
        });
        block_on(async {
            survey::of_builds(&client, &loaded, &mut project).await?;
            let mut builds = Builds::default();
            for service in &project.services {
                builds.build(&client, &loaded, &project, service).await?;
            }
            Ok::<_, anyhow::Error>(())
        })
    }
}

impl Pull {
    pub(super) fn run(self, choice: &Choice, outer: &ProjectArgs) -> anyhow::Result<()> {
        let project = self.project.within(outer).project(Wanted {
            services: self.services.clone(),
            ..Wanted::default()
        })?;
        let (_, client) = ProjectNode::ensure(choice, &project.name, None)?;
        block_on(async {
            for service in chosen(&project, &self.services) {
                if is_built(service) {
                    continue;
                }
                match image::pull(&client, service).await? {
                    Some(image) => eprintln!(
                        "Service {}  pulled {} ({})",
                        service.key, image.summary.name, image.summary.digest
                    ),
                    None => eprintln!("Service {}  image is already on this node", service.key),
                }
            }
            Ok::<_, anyhow::Error>(())
        })
    }
}

fn is_built(service: &Service) -> bool {
    matches!(service.source, Source::Build(_))
}

/// The services that the user named, without their dependencies, or all services.
fn chosen<'a>(project: &'a Project, keys: &'a [String]) -> impl Iterator<Item = &'a Service> {
    project
        .services
        .iter()
        .filter(move |service| keys.is_empty() || keys.contains(&service.key))
}
