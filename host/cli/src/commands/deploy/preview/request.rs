//! Loads and builds a project for a preview. The private files of this machine, which are usually those of
//! production, stay out of it unless a file for previews names them.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use anyhow::Context;
use minicloud_client::Client;
use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{DeployPreview, DeployService, PreviewService};
use minicloud_compose::model::At;
use minicloud_compose::{Flavour, Loaded, Project, Service, Source, Wanted, start_order};
use minicloud_core::limits::PREVIEW_PRIVATE_VALUE_BYTES_MIN;
use minicloud_core::spec::{Digest, FileKind};

use super::super::{Deploy, let_awaited_services_end};
use crate::project::builds::Builds;
use crate::project::deployment::{awaited, new_id, origin};
use crate::project::files::{self, Names};
use crate::project::image::{self, Resolved};
use crate::project::load::{PREVIEW_ENV_FILE, print_warnings};
use crate::project::{check, declare, scrub, survey};

const NAME_VARIABLE: &str = "MINICLOUD_PREVIEW";
const DOMAIN_VARIABLE: &str = "MINICLOUD_PREVIEW_DOMAIN";

impl Deploy {
    /// Returns the name of the original, the request, and what it leaves out.
    pub(super) async fn preview_request(
        &self,
        client: &Client,
        name: &str,
        domain: &str,
    ) -> anyhow::Result<(String, DeployPreview, Vec<String>)> {
        let env = [(NAME_VARIABLE, name), (DOMAIN_VARIABLE, domain)]
            .map(|(name, value)| (name.to_owned(), value.to_owned()));
        let loaded = self.project.load_for_preview(BTreeMap::from(env));
        let mut loaded =
            loaded.map_err(|error| match format!("{error:#}").contains("variable") {
                true => error.context(format!(
                    "a preview gets its variables only from {PREVIEW_ENV_FILE} or --env-file"
                )),
                false => error,
            })?;
        loaded.share_builds();
        let mut left_out = drop_env_files(&mut loaded);
        if self.project.options.env_file.is_empty() && loaded.folder.join(".env").is_file() {
            left_out.insert(format!(
                "the variables of .env; write those of previews in {PREVIEW_ENV_FILE}"
            ));
        }
        let withheld = withhold_secrets(&mut loaded);

        let wanted = Wanted {
            builds_stack: true,
            ..Wanted::default()
        };
        let mut project = scrub::without(
            &loaded,
            &self.project.translate(&loaded, Flavour::Stack, wanted)?,
        );
        let_awaited_services_end(&loaded, &mut project);
        print_warnings(&project);
        check::project(&loaded, &project)?;
        survey::of_builds(client, &loaded, &mut project).await?;

        let flags = &self.preview;
        let scrub = scrub::in_files(&self.project, &loaded)?;
        let internal = project.networks.iter().filter(|network| network.internal);
        let mut request = DeployPreview {
            id: Some(new_id()),
            name: name.to_owned(),
            with_data: flags.with_data,
            reset_data: flags.reset_data,
            needs_scrub: scrub.is_some(),
            // For a single job, `needs_scrub` is enough, and nodes of version 0.5 know it.
            scrub_jobs: scrub.filter(|jobs| jobs.len() > 1).unwrap_or_default(),
            expires_in_ms: flags.expires,
            internal_networks: internal.map(|network| network.name.clone()).collect(),
            timeout_ms: self.timeout,
            commit: origin::commit(&project.folder),
            file: self
                .project
                .main_file()
                .map(|file| file.display().to_string()),
            ..DeployPreview::default()
        };
        for file in
            files::used(&project, FileKind::Secret).filter(|file| !withheld.contains(&file.key))
        {
            request
                .secrets
                .extend(files::request(file, FileKind::Secret)?);
        }
        for file in files::used(&project, FileKind::Config) {
            request
                .configs
                .extend(files::request(file, FileKind::Config)?);
        }
        request.services = services(client, &loaded, &project, name).await?;
        Ok((project.name, request, left_out.into_iter().collect()))
    }
}

/// Whether the name of the file, or of the compose file that names it, says that it is for previews.
fn is_for_previews(path: &At<String>) -> bool {
    let names =
        [&*path.at.file, &path.value].map(|path| Path::new(path).file_name().unwrap_or_default());
    names
        .iter()
        .any(|name| name.to_string_lossy().contains("preview"))
}

fn drop_env_files(loaded: &mut Loaded) -> BTreeSet<String> {
    let mut left_out = BTreeSet::new();
    for service in loaded.compose.services.values_mut() {
        for file in service
            .value
            .env_file
            .extract_if(.., |file| !is_for_previews(&file.path))
        {
            let path = Path::new(&file.path.value);
            let path = path.strip_prefix(&loaded.folder).unwrap_or(path).display();
            left_out.insert(format!("the env file {path}; name the files of previews with env_file in compose.preview.yml"));
        }
    }
    left_out
}

/// Returns the keys of the secrets that the request lacks. Their files need not exist.
fn withhold_secrets(loaded: &mut Loaded) -> BTreeSet<String> {
    let mut withheld = BTreeSet::new();
    for (key, At { value: secret, at }) in &mut loaded.compose.secrets {
        let is_private = secret
            .file
            .as_ref()
            .is_some_and(|file| !is_for_previews(file));
        let is_unset = secret
            .environment
            .as_ref()
            .is_some_and(|name| !loaded.env.contains_key(&name.value));

        // A file for previews can add another source to that of the main file.
        let has_own = secret.content.is_some()
            || (secret.environment.is_some() && !is_unset)
            || (secret.file.is_some() && !is_private);

        secret.file.take_if(|_| is_private);
        secret.environment.take_if(|_| is_unset);
        if has_own {
            secret.external.external = false;
        } else if !secret.external.external {
            secret.content = Some(At {
                value: "withheld".to_owned(),
                at: at.clone(),
            });
            withheld.insert(key.clone());
        }
    }
    withheld
}

async fn services(
    client: &Client,
    loaded: &Loaded,
    project: &Project,
    name: &str,
) -> anyhow::Result<Vec<PreviewService>> {
    let (awaited, mut services) = (awaited(project), Vec::new());
    let mut images = Images {
        client,
        loaded,
        project,
        builds: Builds::default(),
        uploaded: BTreeSet::new(),
    };

    for (group, members) in (0..).zip(start_order(&project.services)?) {
        for service in members {
            let (image, defaults) = images.resolve(service, name).await?;
            let deploy = DeployService {
                service: declare::request(loaded, service, &image, &Names::default()),
                group,
                is_awaited: awaited.contains(&service.key),
                ..DeployService::default()
            };
            services.push(PreviewService {
                deploy,
                defaults,
                private_variables: private_variables(loaded, service),
            });
        }
    }
    Ok(services)
}

fn private_variables(loaded: &Loaded, service: &Service) -> Vec<String> {
    let written = &loaded.compose.services[&service.key].value.environment.0;
    let is_set = |(name, value): &(&String, &String)| {
        value.len() >= PREVIEW_PRIVATE_VALUE_BYTES_MIN
            && !name.starts_with("COMPOSE_")
            && !name.starts_with(NAME_VARIABLE)
    };
    let inserted = Vec::from_iter(loaded.env.iter().filter(is_set).map(|(_, value)| value));
    let is_private = |(name, value): &(&String, &String)| {
        !written.contains_key(*name) || inserted.iter().any(|part| value.contains(*part))
    };
    service
        .env
        .iter()
        .filter(is_private)
        .map(|(name, _)| name.clone())
        .collect()
}

struct Images<'a> {
    client: &'a Client,
    loaded: &'a Loaded,
    project: &'a Project,
    builds: Builds,
    uploaded: BTreeSet<Digest>,
}

impl Images<'_> {
    /// A build gets no name on the node. It would replace an image of the original, and outlive the preview.
    async fn resolve(
        &mut self,
        service: &Service,
        preview: &str,
    ) -> anyhow::Result<(Resolved, Option<ImageDefaults>)> {
        let Images {
            client,
            loaded,
            project,
            ..
        } = *self;
        let Source::Build(source) = &service.source else {
            let named = image::resolve_unbuilt(client, loaded, project, service);
            return Ok((named.await?, None));
        };

        let name = format!("preview/{}:{preview}", service.key.to_lowercase());
        eprintln!("Building {name} in {}", source.folder.display());
        let about = || format!("{}: service {}", source.at, service.key);
        let built = self
            .builds
            .built(client, source, &image::options(loaded, service, source))
            .await
            .with_context(about)?;

        let digest = built.digest();
        if self.uploaded.insert(digest) {
            let earlier = [name.as_str(), &image::name(project, service)];
            client
                .import_next_image(None, &earlier, (digest, built.component.clone()))
                .await
                .with_context(about)?;
        }
        Ok((
            Resolved {
                image: digest.to_string(),
                name: Some(name),
                built: None,
            },
            Some(built.defaults.clone()),
        ))
    }
}
