//! Decides what a compose file may replace and remove.
//!
//! Labels say which project or stack has created an object. That is not enough: a stack and a project can have the
//! same name, so can the projects of two directories, and a file can declare as external what it once created.
use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_client::types::{ServiceSummary, UpdateFile};
use minicloud_compose::{Declarations, Flavour, Loaded, Project, declarations};
use minicloud_core::spec::Labels;

use super::disk::Disk;
use super::files::KINDS;
use super::load::ProjectArgs;
use super::stack::NAMESPACE;

/// Label with the name of the project.
pub(crate) const PROJECT: &str = "com.docker.compose.project";
/// Label of the service of `compose run` or `compose exec`, with the name of its project.
pub(crate) const ONE_OFF_OF: &str = "minicloud.compose.run";
/// Label with the path of the compose file that has created a volume, or has last declared a service of `compose`.
pub(crate) const FILE: &str = "minicloud.compose.file";
/// Label of a service with the volumes and networks that its project has created and now declares as external. The
/// labels of a network cannot change, and `stack rm` has no file.
const EXTERNAL: &str = "minicloud.compose.external";

/// The project or stack for which a command acts.
pub(crate) struct Owner {
    pub name: String,
    pub flavour: Flavour,
    /// The real path of the first compose file, unless there is none on the disk.
    pub file: Option<PathBuf>,
    /// `None` if the command has only a name.
    pub declared: Option<Declarations>,
    /// Whether the user has chosen the name with a flag.
    is_chosen: bool,
}

impl Owner {
    pub(crate) fn new(args: &ProjectArgs, loaded: &Loaded, flavour: Flavour) -> Owner {
        let file = args.main_file().filter(|file| file.is_file());
        Owner {
            name: loaded.name.clone(),
            flavour,
            file: file.and_then(|file| file.canonicalize().ok()),
            declared: Some(declarations(loaded, &Disk)),
            is_chosen: args.options.project_name.is_some(),
        }
    }

    pub(crate) fn named(name: &str, flavour: Flavour) -> Owner {
        Owner {
            name: name.to_owned(),
            flavour,
            file: None,
            declared: None,
            is_chosen: true,
        }
    }

    /// Whether a project of this name and flavour has created the object.
    pub(crate) fn has_created(&self, labels: &Labels) -> bool {
        labels.get(self.label()) == Some(&self.name)
    }

    /// The compose file from which an object comes, if that is another one and still exists.
    pub(crate) fn other_file<'a>(&self, labels: &'a Labels) -> Option<&'a Path> {
        let (own, other) = (self.file.as_ref()?, Path::new(labels.get(FILE)?));
        (other != own && other.is_file()).then_some(other)
    }

    /// Fails if the project would replace what is not its own. Otherwise labels what it will create.
    pub(crate) async fn claim(&self, client: &Client, project: &mut Project) -> anyhow::Result<()> {
        let existing = client.services().await?;
        for service in &existing {
            self.check_service(service, project)?;
        }
        self.check_directory(client, &existing).await?;

        let mut own = Labels::new();
        let external = self.created_and_external(client).await?;
        if !external.is_empty() {
            own.insert(EXTERNAL.to_owned(), external.join(","));
        }
        if let Some(file) = &self.file {
            let label = (FILE.to_owned(), file.display().to_string());
            for volume in &mut project.volumes {
                volume.labels.extend([label.clone()]);
            }
            // A stack is deployed from many machines, which must not change its services.
            own.extend((self.flavour == Flavour::Compose).then_some(label));
        }

        for service in &mut project.services {
            service.labels.extend(own.clone());
        }
        Ok(())
    }

    /// Fails if the name is in use by the project of another directory, unless the user has chosen it.
    pub(crate) async fn check_directory(
        &self,
        client: &Client,
        services: &[ServiceSummary],
    ) -> anyhow::Result<()> {
        if self.is_chosen || self.flavour == Flavour::Stack {
            return Ok(());
        }

        let volumes = client.volumes().await?;
        let mut labels = Vec::from_iter(services.iter().map(|service| &service.labels));
        labels.retain(|labels| self.has_created(labels));
        // The services tell who has the project now. A volume only tells who has created it.
        if labels.is_empty() {
            labels.extend(volumes.iter().map(|volume| &volume.labels));
            labels.retain(|labels| self.has_created(labels));
        }

        let (name, directory) = (&self.name, self.file.as_deref().and_then(Path::parent));
        let mut others = labels.iter().filter_map(|labels| self.other_file(labels));
        if let Some(other) = others.find(|other| other.parent() != directory) {
            bail!(
                "the project {name} belongs to {}; give this one another name with 'name:' in its file, or take that one over with '-p {name}'",
                other.display()
            );
        }
        Ok(())
    }

    /// The external objects as `KIND/NAME`: those of the file, or without one, those that `services` have noted.
    pub(crate) fn external(&self, services: &[ServiceSummary]) -> BTreeSet<String> {
        if let Some(declared) = &self.declared {
            let external = declared.external.iter();
            return BTreeSet::from_iter(external.map(|(noun, name)| format!("{noun}/{name}")));
        }

        let labels = services.iter().map(|service| &service.labels);
        let noted = labels.filter_map(|labels| labels.get(EXTERNAL));
        BTreeSet::from_iter(noted.flat_map(|list| list.split(',')).map(str::to_owned))
    }

    /// Takes the label of the project from the secrets and configs that the file declares as external, so that
    /// no command removes them with the project.
    pub(crate) async fn release_external_files(&self, client: &Client) -> anyhow::Result<()> {
        let external = self.external(&[]);
        if external.is_empty() {
            return Ok(());
        }

        let change = UpdateFile {
            labels_rm: vec![self.label().to_owned()],
            ..UpdateFile::default()
        };
        for kind in KINDS {
            for file in client.files(kind).await? {
                let name = &file.name;
                if self.has_created(&file.labels) && external.contains(&format!("{kind}/{name}")) {
                    let updated = client.update_file(kind, name, &change).await;
                    updated.with_context(|| format!("cannot make the {kind} {name} external"))?;
                }
            }
        }
        Ok(())
    }

    fn label(&self) -> &'static str {
        match self.flavour {
            Flavour::Compose => PROJECT,
            Flavour::Stack => NAMESPACE,
        }
    }

    fn check_service(&self, existing: &ServiceSummary, project: &Project) -> anyhow::Result<()> {
        let (name, labels) = (&self.name, &existing.labels);
        if self.has_created(labels) {
            return Ok(());
        }

        if labels.get(NAMESPACE) == Some(name) {
            bail!(
                "{name} is deployed on this cluster; develop it on a node of its own with '--data-dir DIR', or remove it with 'minicloud stack rm {name}'"
            );
        }
        if labels.get(PROJECT) == Some(name) {
            bail!(
                "{name} runs on this cluster as a compose project; deploy it under another name, or first run 'minicloud compose -p {name} down', which keeps the volumes"
            );
        }

        let taken = &existing.name;
        if project.services.iter().all(|own| own.name != *taken) {
            return Ok(());
        }
        let owner = match (labels.get(NAMESPACE), labels.get(PROJECT)) {
            (Some(stack), _) => format!("belongs to the stack {stack}"),
            (None, Some(project)) => format!("belongs to the project {project}"),
            (None, None) => "was not created from a compose file".to_owned(),
        };
        bail!(
            "the service {taken} exists, and {owner}; rename the service in the file, or remove that one with 'minicloud service rm {taken}'"
        )
    }

    async fn created_and_external(&self, client: &Client) -> anyhow::Result<Vec<String>> {
        let external = self.external(&[]);
        if external.is_empty() {
            return Ok(Vec::new());
        }

        let (volumes, networks) = tokio::try_join!(client.volumes(), client.networks())?;
        let volumes = volumes.iter().map(|it| ("volume", &it.name, &it.labels));
        let networks = networks.iter().map(|it| ("network", &it.name, &it.labels));
        let mut created = BTreeSet::new();
        for (noun, name, labels) in volumes.chain(networks) {
            if self.has_created(labels) {
                created.insert(format!("{noun}/{name}"));
            }
        }
        Ok(created.intersection(&external).cloned().collect())
    }
}
