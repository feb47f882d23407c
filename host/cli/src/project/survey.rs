//! Looks at the images of all services before anything is built. It lists what stands in the way, all at once, and
//! fits the services to their images.
mod env_files;
mod images;
mod queues;
mod redis;
mod report;
mod switch;
mod volumes;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use minicloud_build::{Findings, Following, Plan};
use minicloud_client::Client;
use minicloud_compose::{
    DOCKERFILE_LABEL, Flavour, KEYS, Loaded, Place, Project, Service, Source, health_of_image,
};
use tokio::task::spawn_blocking;

use super::image;
use crate::image::build::job;
use images::Kind;
pub(crate) use volumes::{ANONYMOUS_LABEL, OF_IMAGE_LABEL, unnamed_targets};

pub(crate) struct Survey<'a> {
    /// The names of the images that the cluster has. `None` without a cluster.
    known: Option<BTreeSet<String>>,
    data_dir: &'a Path,
    /// By the key of each service.
    pub findings: BTreeMap<String, Findings>,
    plans: BTreeMap<String, Plan>,
}

/// Whether builds are examined even if they have neither a Dockerfile nor a command. That installs their packages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Depth {
    Quick,
    Full,
}

/// Prints the notes, and fails with the obstacles.
pub(crate) async fn for_cluster(
    client: &Client,
    loaded: &Loaded,
    project: &mut Project,
) -> anyhow::Result<()> {
    let mut survey = quick(client, loaded, project).await?;
    switch::check(client, loaded, project, &mut survey).await?;
    survey.report()?;

    env_files::add(project, &survey.plans);
    Ok(())
}

/// Like [`for_cluster`], for a command that changes no service, or for a preview, which receives no env files.
pub(crate) async fn of_builds(
    client: &Client,
    loaded: &Loaded,
    project: &mut Project,
) -> anyhow::Result<()> {
    quick(client, loaded, project).await?.report()
}

async fn quick<'a>(
    client: &'a Client,
    loaded: &Loaded,
    project: &mut Project,
) -> anyhow::Result<Survey<'a>> {
    let known = client.images().await?.into_iter().map(|image| image.name);
    let mut survey = Survey::new(Some(known.collect()), client.data_dir());
    survey.examine(loaded, project, Depth::Quick).await?;
    Ok(survey)
}

impl<'a> Survey<'a> {
    pub(crate) fn new(known: Option<BTreeSet<String>>, data_dir: &'a Path) -> Survey<'a> {
        Survey {
            known,
            data_dir,
            findings: BTreeMap::new(),
            plans: BTreeMap::new(),
        }
    }

    pub(crate) async fn examine(
        &mut self,
        loaded: &Loaded,
        project: &mut Project,
        depth: Depth,
    ) -> anyhow::Result<()> {
        for service in &project.services {
            if matches!(service.source, Source::Build(_)) {
                self.plan(loaded, service, depth).await?;
            }
        }

        let services = project.services.clone();
        for service in &mut project.services {
            let findings = self.findings.entry(service.key.clone()).or_default();
            for obstacle in project.obstacles.get(&service.key).into_iter().flatten() {
                findings.obstacle(obstacle);
            }

            let is_single = match (&service.source, self.plans.get(&service.key)) {
                (_, Some(plan)) => {
                    if let Some(following) = plan.following() {
                        follow(loaded, service, &following, findings);
                        if project.flavour == Flavour::Compose {
                            volumes::mark_anonymous(loaded, service, &mut project.volumes);
                            for target in following.volumes {
                                let all = &mut project.volumes;
                                volumes::add_for_image(service, loaded, target, all, findings);
                            }
                        }
                    }
                    // The build of a site has judged the keys for nginx.
                    if plan.following().is_some() && !plan.has_programs() {
                        (service.settings.entrypoint, service.settings.workdir) = (None, None);
                    }
                    !plan.has_programs()
                }
                (Source::Build(_), None) => false,
                (Source::Image(_), None) => {
                    let kind =
                        images::examine(service, &services, loaded, self.known.as_ref(), findings);
                    if kind == Kind::Redis {
                        redis::replace(service, findings);
                        // In a stack, each task would get a new volume.
                        if project.flavour == Flavour::Compose && redis::saves_data(service) {
                            let all = &mut project.volumes;
                            volumes::add_for_image(service, loaded, redis::DATA, all, findings);
                        }
                    }
                    kind != Kind::Other
                }
            };
            if is_single {
                refuse_program_keys(loaded, service, findings);
            }
            // In Swarm, each task is a new container.
            let keeps_files = !is_single && project.flavour == Flavour::Compose;
            service.settings.keeps_files = keeps_files.then_some(true);
        }

        for service in &project.services {
            if let Some(plan) = self.plans.get(&service.key) {
                let findings = self.findings.entry(service.key.clone()).or_default();
                queues::examine(project, service, plan.skip(), findings);
            }
        }
        Ok(())
    }

    async fn plan(
        &mut self,
        loaded: &Loaded,
        service: &Service,
        depth: Depth,
    ) -> anyhow::Result<()> {
        let Source::Build(source) = &service.source else {
            return Ok(());
        };
        let (options, folder) = (
            image::options(loaded, service, source),
            source.folder.clone(),
        );
        let has_command = options
            .start
            .iter()
            .any(|it| it.has_command() || it.folder.is_some());
        let job = job(&options, self.data_dir);

        let surveying = spawn_blocking(move || {
            let plan = minicloud_build::plan(&folder, &options)?;
            match depth == Depth::Full || has_command || plan.following().is_some() {
                true => minicloud_build::survey(plan, &job),
                false => Ok(plan),
            }
        });
        let findings = self.findings.entry(service.key.clone()).or_default();

        match surveying.await? {
            Ok(plan) => {
                findings.extend(plan.findings());
                self.plans.insert(service.key.clone(), plan);
            }
            Err(error) if depth == Depth::Full => findings.obstacle(format!("{error:#}")),
            // The image may exist already. Otherwise its build fails with this error.
            Err(_) => {}
        }
        Ok(())
    }

    /// Prints the notes, and fails with the obstacles.
    pub(crate) fn report(&self) -> anyhow::Result<()> {
        report::report(&self.findings)
    }

    /// One line for each thing that nothing has looked at.
    pub(crate) fn unchecked(&self) -> Vec<String> {
        report::unchecked(&self.findings)
    }
}

/// Gives a service what its Dockerfile says and its image cannot store.
fn follow(
    loaded: &Loaded,
    service: &mut Service,
    following: &Following<'_>,
    findings: &mut Findings,
) {
    service
        .labels
        .insert(DOCKERFILE_LABEL.to_owned(), following.file.to_owned());
    if let Some(home) = &following.home {
        service.env.entry("HOME".to_owned()).or_insert(home.clone());
    }

    let model = &loaded.compose.services[&service.key].value;
    if let Some((test, options, line)) = following.health.filter(|_| !model.has_own_health()) {
        let own = model
            .healthcheck
            .clone()
            .map(|it| it.value)
            .unwrap_or_default();
        let at = Place {
            file: following.file.into(),
            line,
            column: 1,
        };
        let env = following
            .env
            .clone()
            .into_iter()
            .chain(service.env.clone())
            .collect();
        match health_of_image(test, options, &own, &env, &service.skip, &at) {
            Ok(health) => service.health = health,
            Err(error) => findings.obstacle(format!(
                "{error}; give the service a 'healthcheck' of its own, or 'healthcheck: {{disable: true}}'"
            )),
        }
    }
}

/// An image that is a single program has no use for them.
fn refuse_program_keys(loaded: &Loaded, service: &mut Service, findings: &mut Findings) {
    let model = &loaded.compose.services[&service.key].value;
    let entrypoint = service
        .settings
        .entrypoint
        .take()
        .and(model.entrypoint.as_ref());
    let folder = service
        .settings
        .workdir
        .take()
        .and(model.working_dir.as_ref());

    for (key, at) in [
        ("entrypoint", entrypoint.map(|it| &it.at)),
        ("working_dir", folder.map(|it| &it.at)),
    ] {
        let Some(at) = at else { continue };
        let remedy = "this image is a single program, so give it arguments with 'command'";
        findings.refuse(
            &at.to_string(),
            &KEYS.refuse(key, key, remedy),
            &service.skip,
        );
    }
}
