//! Creates the secrets and configs of a project.
//!
//! Their content cannot change in the cluster. If the content of a file changes, a new secret with
//! a number in its name is created, and the services use it from then on. The old one is removed
//! when no service uses it any more.
use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Context, bail};
use minicloud_client::Client;
use minicloud_client::types::{Base64, CreateFile, ErrorKind, FileUse, Outcome};
use minicloud_compose::{Content, FileMount, Project, ProjectFile, Service};
use minicloud_core::spec::{FileKind, Labels};

use crate::input::content;

pub(crate) const KINDS: [FileKind; 2] = [FileKind::Secret, FileKind::Config];

/// The names of secrets and configs in the cluster, by their kind and their name in the project.
#[derive(Default)]
pub(crate) struct Names(BTreeMap<(FileKind, String), String>);

/// A secret or config that was created or removed.
pub(crate) struct ChangedFile {
    pub kind: FileKind,
    pub name: String,
}

/// The kind with a capital letter, for the beginning of a line.
pub(crate) fn title(kind: FileKind) -> &'static str {
    match kind {
        FileKind::Secret => "Secret",
        FileKind::Config => "Config",
    }
}

/// Creates the secrets and configs that the services use and that do not exist yet. External ones
/// must exist. Returns all names, and those that were created.
pub(crate) async fn declare(
    client: &Client,
    project: &Project,
) -> anyhow::Result<(Names, Vec<ChangedFile>)> {
    let mut names = Names::default();
    let mut created = Vec::new();

    for kind in KINDS {
        for file in used(project, kind) {
            let name = match request(file, kind)? {
                None => external(client, kind, file).await?,
                Some(request) => {
                    let declared = client
                        .declare_file(kind, &request)
                        .await
                        .with_context(|| format!("{}: {kind} '{}'", file.at, file.key))?;
                    if declared.outcome == Outcome::Created {
                        created.push(ChangedFile {
                            kind,
                            name: declared.name.clone(),
                        });
                    }
                    declared.name
                }
            };
            names.0.insert((kind, file.name.clone()), name);
        }
    }
    Ok((names, created))
}

/// Returns the names that [`declare`] would, and creates nothing. A file that it would create has the
/// name from the project with a remark.
pub(crate) async fn find(client: &Client, project: &Project) -> anyhow::Result<Names> {
    let mut names = Names::default();
    for kind in KINDS {
        for file in used(project, kind) {
            let name = match request(file, kind)? {
                None => external(client, kind, file).await?,
                Some(request) => match client.find_declared_file(kind, &request).await? {
                    Some(found) => found.name,
                    None => format!("{} (new content)", file.name),
                },
            };
            names.0.insert((kind, file.name.clone()), name);
        }
    }
    Ok(names)
}

/// Fails if the file of a secret or config has changed. Docker mounts that file, so a restart there would apply it.
pub(crate) async fn check_unchanged(client: &Client, project: &Project) -> anyhow::Result<()> {
    for kind in KINDS {
        let of_files =
            used(project, kind).filter(|it| matches!(it.content, Some(Content::File(_))));
        for file in of_files {
            if let Ok(Some(request)) = request(file, kind)
                && client.find_declared_file(kind, &request).await?.is_none()
            {
                bail!(
                    "the {kind} '{}' has changed, and a restart would keep its old content: run 'minicloud compose up -d'",
                    file.key
                );
            }
        }
    }
    Ok(())
}

/// Returns `None` if the file is external.
pub(crate) fn request(file: &ProjectFile, kind: FileKind) -> anyhow::Result<Option<CreateFile>> {
    Ok(content(file, kind)?.map(|data| CreateFile {
        name: file.name.clone(),
        labels: file.labels.clone(),
        data,
    }))
}

/// Fails if an external secret or config does not exist.
pub(crate) async fn check_external(client: &Client, project: &Project) -> anyhow::Result<()> {
    for kind in KINDS {
        for file in used(project, kind).filter(|file| file.content.is_none()) {
            external(client, kind, file).await?;
        }
    }
    Ok(())
}

/// The secrets or configs that a service uses.
pub(crate) fn used(project: &Project, kind: FileKind) -> impl Iterator<Item = &ProjectFile> {
    let mut names = BTreeSet::new();
    for service in &project.services {
        names.extend(mounts(service, kind).iter().map(|mount| &mount.name));
        if kind == FileKind::Secret {
            names.extend(
                service
                    .keyvalue
                    .iter()
                    .flat_map(|bucket| &bucket.password_secret),
            );
        }
    }

    let declared = match kind {
        FileKind::Secret => &project.secrets,
        FileKind::Config => &project.configs,
    };
    declared
        .iter()
        .filter(move |file| names.contains(&file.name))
}

fn mounts(service: &Service, kind: FileKind) -> &[FileMount] {
    match kind {
        FileKind::Secret => &service.secrets,
        FileKind::Config => &service.configs,
    }
}

/// The content of a secret or config, or `None` if it is external.
fn content(file: &ProjectFile, kind: FileKind) -> anyhow::Result<Option<Base64>> {
    match &file.content {
        None => Ok(None),
        Some(Content::Text(text)) => Ok(Some(Base64(text.clone().into_bytes()))),
        Some(Content::File(path)) => {
            let content = content::read(kind, &file.name, path);
            let content = content.with_context(|| file.at.to_string())?;
            Ok(Some(Base64(content)))
        }
    }
}

/// The name of an external secret or config. Fails if it does not exist.
async fn external(client: &Client, kind: FileKind, file: &ProjectFile) -> anyhow::Result<String> {
    let (at, name) = (&file.at, &file.name);
    match client.file(kind, name).await {
        Ok(found) => Ok(found.summary.name),
        Err(error) if error.kind() == Some(ErrorKind::NotFound) => {
            bail!(
                "{at}: the external {kind} '{name}' does not exist; create it with 'minicloud {kind} create {name} FILE'"
            )
        }
        Err(error) => Err(error.into()),
    }
}

impl Names {
    /// The secrets or configs of a service, as the API expects them.
    pub(crate) fn uses(&self, service: &Service, kind: FileKind) -> Vec<FileUse> {
        let name = |name: &String| self.0.get(&(kind, name.clone())).unwrap_or(name).clone();
        let file = |mount: &FileMount| FileUse {
            source: name(&mount.name),
            target: Some(mount.target.clone()),
            mode: None,
        };
        mounts(service, kind).iter().map(file).collect()
    }

    /// The key-value buckets of a service, as the API expects them.
    pub(crate) fn buckets(&self, service: &Service) -> Vec<String> {
        let mut buckets = Vec::new();
        for mut bucket in service.keyvalue.iter().cloned() {
            if let Some(secret) = &mut bucket.password_secret
                && let Some(name) = self.0.get(&(FileKind::Secret, secret.clone()))
            {
                secret.clone_from(name);
            }
            buckets.push(bucket.to_string());
        }
        buckets
    }

    /// Whether this contains a secret or config, by its name in the cluster.
    fn contains(&self, kind: FileKind, name: &str) -> bool {
        self.0
            .iter()
            .any(|((other, _), known)| *other == kind && known == name)
    }
}

/// Removes the secrets and configs of the project that `kept` does not contain. This skips those
/// that a task still uses; a later call removes them.
pub(crate) async fn prune(
    client: &Client,
    is_own: impl Fn(&Labels) -> bool,
    kept: &Names,
) -> anyhow::Result<Vec<ChangedFile>> {
    let mut removed = Vec::new();
    for kind in KINDS {
        for file in client.files(kind).await? {
            if !is_own(&file.labels) || kept.contains(kind, &file.name) {
                continue;
            }

            match client.remove_file(kind, &file.name).await {
                Ok(_) => removed.push(ChangedFile {
                    kind,
                    name: file.name,
                }),
                Err(error)
                    if matches!(
                        error.kind(),
                        Some(ErrorKind::Conflict | ErrorKind::NotFound)
                    ) => {}
                Err(error) => return Err(error.into()),
            }
        }
    }
    Ok(removed)
}
