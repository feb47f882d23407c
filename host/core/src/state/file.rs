//! Secrets and configs: their rows, the services that use them, and the key that encrypts secrets.
//!
//! Nothing here encrypts or decrypts a secret. The state contains only the fingerprint of the key,
//! and managers keep the key itself.
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::access::ObjectKey;
use crate::command::Rejection;
use crate::id::{FileId, Index};
use crate::limits;
use crate::spec::{FileKind, FileSpec, Fingerprint, Labels, TaskTemplate};
use crate::state::Object;
use crate::time::Timestamp;

use super::cluster::no_cluster;
use super::{ClusterState, Row, RowKey, Writer, validate};

/// A secret or config.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct File {
    pub id: FileId,
    pub spec: FileSpec,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    pub version: Index,
}

impl Writer<'_> {
    /// Sets the key that encrypts secrets from now on. The managers get the key before this command
    /// is proposed.
    pub(super) fn set_seal_key(
        &mut self,
        fingerprint: &Fingerprint,
        replaces: Option<Fingerprint>,
    ) -> Result<(), Rejection> {
        let mut row = self.state.cluster.clone().ok_or_else(no_cluster)?;
        let cluster = Arc::make_mut(&mut row);
        if cluster.seal_key == Some(*fingerprint) {
            return Ok(());
        }
        if cluster.seal_key != replaces {
            return Err(key_changed());
        }

        let secret = self
            .state
            .files
            .values()
            .find(|file| file.spec.kind == FileKind::Secret);
        if let Some(secret) = secret
            && cluster.seal_key.is_some()
        {
            return Err(Rejection::Conflict(format!(
                "the key that encrypts secrets cannot be replaced while there are secrets, such as '{}'",
                secret.spec.name
            )));
        }
        if self.state.has_issued_certificates() {
            let text =
                "the key that encrypts secrets cannot be replaced while there are certificates";
            return Err(Rejection::Conflict(text.to_owned()));
        }

        if cluster.seal_key.is_some() {
            self.forget_acme_account(&mut cluster.acme);
        }
        cluster.seal_key = Some(*fingerprint);
        cluster.version = self.index;
        self.put(Row::Cluster(row));
        Ok(())
    }

    pub(super) fn create_file(&mut self, id: FileId, spec: &FileSpec) -> Result<(), Rejection> {
        validate::file(spec)?;
        let (kind, name) = (spec.kind, &spec.name);
        self.state
            .check_preview_labels(&kind.to_string(), name, &spec.labels)?;
        if self.state.file_named(kind, name).is_some() {
            return Err(Rejection::Conflict(format!(
                "{kind} '{name}' already exists, and its content cannot change; choose another name, or remove it with 'minicloud {kind} rm {name}'"
            )));
        }
        validate::fresh_id(&kind.to_string(), self.state.files.contains_key(&id))?;

        let cluster = self.state.cluster.as_ref();
        let key = cluster.and_then(|cluster| cluster.seal_key);
        if kind == FileKind::Secret && (spec.sealed_with.is_none() || spec.sealed_with != key) {
            return Err(key_changed());
        }
        self.check_room(spec)?;

        let file = File {
            id,
            spec: spec.clone(),
            created_at: self.at,
            updated_at: self.at,
            version: self.index,
        };
        self.put(Row::File(Arc::new(file)));
        self.record_owner(ObjectKey::File(id));
        Ok(())
    }

    /// Checks that the cluster has room for another file. The room is limited, because every
    /// manager keeps all files in memory.
    fn check_room(&self, spec: &FileSpec) -> Result<(), Rejection> {
        let files = &self.state.files;
        let bytes: u64 = files.values().map(|file| file.spec.data.len() as u64).sum();
        if files.len() >= limits::FILES_MAX
            || bytes + spec.data.len() as u64 > limits::FILES_BYTES_MAX
        {
            return Err(Rejection::Conflict(format!(
                "the cluster has reached its limit of {} secrets and configs or {} MiB in total; remove some that no service uses",
                limits::FILES_MAX,
                limits::FILES_BYTES_MAX >> 20
            )));
        }
        Ok(())
    }

    /// Replaces the labels of a file. Nothing else about a file can change.
    pub(super) fn label_file(&mut self, id: FileId, labels: &Labels) -> Result<(), Rejection> {
        validate::labels(labels)?;
        let Some(old) = self.state.files.get(&id).cloned() else {
            return Err(no_such_file(id));
        };

        let FileSpec { kind, name, .. } = &old.spec;
        self.state
            .check_preview_labels(&kind.to_string(), name, labels)?;

        let at = self.at;
        self.edit_file(id, |file| {
            file.spec.labels.clone_from(labels);
            file.updated_at = at;
        });
        self.follow_label(ObjectKey::File(id), Object::file(&old).label());
        Ok(())
    }

    pub(super) fn remove_file(&mut self, id: FileId) -> Result<(), Rejection> {
        let file = self.state.files.get(&id).ok_or_else(|| no_such_file(id))?;
        let users = self.state.users_of_file(id);
        let users: Vec<&str> = users.iter().map(String::as_str).collect();
        if let Some(users) = validate::list_services(&users) {
            let FileSpec { kind, name, .. } = &file.spec;
            return Err(Rejection::Conflict(format!(
                "{kind} '{name}' is used by {users}; first run 'minicloud service update --{kind}-rm {name} SERVICE'"
            )));
        }

        self.state.check_file_not_deploying(id)?;
        self.remove(RowKey::File(id));
        Ok(())
    }
}

impl ClusterState {
    pub fn file_named(&self, kind: FileKind, name: &str) -> Option<&Arc<File>> {
        self.files
            .values()
            .find(|file| file.spec.kind == kind && file.spec.name == name)
    }

    /// Returns the names of the services that use the file, sorted. A service uses a file if its
    /// spec or a task that has not ended refers to it.
    pub fn users_of_file(&self, id: FileId) -> Vec<String> {
        let refers = |template: &TaskTemplate| template.files().any(|(_, file)| file.id == id);

        let mut names = Vec::new();
        for service in self.services.values() {
            let in_spec = !service.removing && refers(&service.spec.task);
            let in_task = self
                .tasks_of_service(service.id)
                .any(|task| !task.status.state.is_final() && refers(self.template(task)));
            if in_spec || in_task {
                names.push(service.spec.name.clone());
            }
        }
        names.sort_unstable();
        names
    }

    /// Returns the first file of the template that does not exist, such as `secret 'password'`.
    pub(crate) fn missing_file(&self, template: &TaskTemplate) -> Option<String> {
        for (kind, reference) in template.files() {
            let file = self.files.get(&reference.id);
            if file.is_none_or(|file| file.spec.kind != kind) {
                return Some(format!("{kind} '{}'", reference.name));
            }
        }
        None
    }
}

fn key_changed() -> Rejection {
    Rejection::Stale("the key that encrypts secrets has changed; try again".to_owned())
}

fn no_such_file(id: FileId) -> Rejection {
    Rejection::NotFound(format!(
        "no such secret or config: {id}; see 'minicloud secret ls' and 'minicloud config ls'"
    ))
}
