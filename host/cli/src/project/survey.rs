//! Looks at the images of all services before anything is built. It lists what stands in the way, all at once, and
//! fits the services to their images.
mod images;
mod switch;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use minicloud_build::{Findings, Following, Plan};
use minicloud_client::Client;
use minicloud_compose::{
    DOCKERFILE_LABEL, Loaded, Place, Project, Service, Source, health_of_image,
};
use minicloud_core::spec::UpdateOrder;
use tokio::task::spawn_blocking;

use super::image;
use crate::image::build::job;
use crate::terminal::output::shown;

pub struct Survey<'a> {
    /// The names of the images that the cluster has. `None` without a cluster.
    known: Option<BTreeSet<String>>,
    data_dir: &'a Path,
    /// By the key of each service.
    pub findings: BTreeMap<String, Findings>,
    plans: BTreeMap<String, Plan>,
}

/// Whether builds are examined even if they have neither a Dockerfile nor a command. That installs their packages.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Depth {
    Quick,
    Full,
}

/// Prints the notes, and fails with the obstacles.
pub async fn for_cluster(
    client: &Client,
    loaded: &mut Loaded,
    project: &mut Project,
) -> anyhow::Result<()> {
    let mut survey = quick(client, loaded, project).await?;
    switch::check(client, loaded, project, &mut survey).await?;
    survey.report()
}

/// Like [`for_cluster`], for a command that changes no service.
pub async fn of_builds(
    client: &Client,
    loaded: &mut Loaded,
    project: &mut Project,
) -> anyhow::Result<()> {
    quick(client, loaded, project).await?.report()
}

async fn quick<'a>(
    client: &'a Client,
    loaded: &mut Loaded,
    project: &mut Project,
) -> anyhow::Result<Survey<'a>> {
    let known = client.images().await?.into_iter().map(|image| image.name);
    let mut survey = Survey::new(Some(known.collect()), client.data_dir());
    survey.examine(loaded, project, Depth::Quick).await?;
    Ok(survey)
}

impl<'a> Survey<'a> {
    pub fn new(known: Option<BTreeSet<String>>, data_dir: &'a Path) -> Survey<'a> {
        Survey {
            known,
            data_dir,
            findings: BTreeMap::new(),
            plans: BTreeMap::new(),
        }
    }

    pub async fn examine(
        &mut self,
        loaded: &mut Loaded,
        project: &mut Project,
        depth: Depth,
    ) -> anyhow::Result<()> {
        for service in &project.services {
            if matches!(service.source, Source::Build(_)) {
                self.plan(loaded, service, depth).await?;
            }
        }

        let mut dependents = BTreeMap::<String, Vec<String>>::new();
        for service in &project.services {
            for needed in &service.needs {
                dependents
                    .entry(needed.key.clone())
                    .or_default()
                    .push(service.key.clone());
            }
        }

        for service in &mut project.services {
            let findings = self.findings.entry(service.key.clone()).or_default();
            let is_built = matches!(service.source, Source::Build(_));
            let is_single = match is_built.then(|| self.plans.get(&service.key)) {
                Some(Some(plan)) => {
                    if let Some(following) = plan.following() {
                        follow(loaded, service, &following, findings);
                    }
                    switch::fit_command(loaded, service, plan)?;
                    !plan.has_programs()
                }
                Some(None) => false,
                None => {
                    let dependents = dependents.remove(&service.key).unwrap_or_default();
                    images::examine(service, &dependents, self.known.as_ref(), findings)
                }
            };
            if is_single {
                drop_program_keys(loaded, service, findings)?;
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
            image::options(loaded, service, source)?,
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
        let named = loaded.program_keys(&service.key)?.dockerfile;
        if let Some(path) = named.filter(|path| !source.folder.join(path).exists()) {
            findings.note(format!(
                "{path} does not exist, so the build follows no Dockerfile: correct or remove the key 'dockerfile'"
            ));
        }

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

    pub fn report(&self) -> anyhow::Result<()> {
        let mut services_by_note = BTreeMap::<String, Vec<&str>>::new();
        for (key, findings) in &self.findings {
            for note in findings.notes() {
                services_by_note.entry(note).or_default().push(key);
            }
        }
        for (note, keys) in services_by_note {
            eprintln!("note: {}: {}", keys.join(", "), shown(&note));
        }

        let mut all = Findings::default();
        for (key, findings) in &self.findings {
            for warning in &findings.warnings {
                eprintln!("warning: service {key}: {}", shown(warning));
            }
            for obstacle in &findings.obstacles {
                all.obstacle(format!("service {key}: {obstacle}"));
            }
        }
        all.check()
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
    if service.change(loaded).settings.share_volumes == Some(true) && !service.is_job() {
        service.update.order.get_or_insert(UpdateOrder::StartFirst);
    }

    let has_own = loaded.compose.services[&service.key]
        .value
        .healthcheck
        .is_some();
    if let Some((test, options, line)) = following.health.filter(|_| !has_own) {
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
        match health_of_image(test, options, &env, &at) {
            Ok(health) => service.health = health,
            Err(error) => findings.obstacle(format!(
                "{error}; give the service a 'healthcheck' of its own, or 'healthcheck: {{disable: true}}'"
            )),
        }
    }
}

fn drop_program_keys(
    loaded: &mut Loaded,
    service: &Service,
    findings: &mut Findings,
) -> anyhow::Result<()> {
    let keys = loaded.program_keys(&service.key)?;
    let places = [
        ("entrypoint", keys.entrypoint.map(|it| it.at)),
        ("working_dir", keys.working_dir.map(|it| it.at)),
    ];
    for (key, at) in places {
        if let Some(at) = at {
            findings.note(format!(
                "{at}: '{key}' is ignored, because this image is a single program"
            ));
            loaded.remove_key(&service.key, key);
        }
    }
    Ok(())
}
