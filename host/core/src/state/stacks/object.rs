//! The things that can belong to a stack, in one form for all their kinds.

use crate::access::names::{mount_source, stack_label};
use crate::access::{ObjectKey, ObjectKind};
use crate::spec::{FileKind, Labels, ServiceSpec};
use crate::state::{ClusterState, File, Network, Service, Volume};
use crate::time::Timestamp;

/// A row, or the name of an image or a stack.
#[derive(Clone, Copy, Debug)]
pub struct Object<'a> {
    pub(crate) kind: ObjectKind,
    pub(crate) name: &'a str,
    /// This and the following fields are `None` unless it is a row.
    pub(crate) key: Option<ObjectKey>,
    pub(crate) labels: Option<&'a Labels>,
    pub(in crate::state) created_at: Option<Timestamp>,
}

impl<'a> Object<'a> {
    pub fn service(row: &'a Service) -> Object<'a> {
        Object {
            kind: ObjectKind::Service,
            name: &row.spec.name,
            key: Some(ObjectKey::Service(row.id)),
            labels: Some(&row.spec.labels),
            created_at: Some(row.created_at),
        }
    }

    pub fn network(row: &'a Network) -> Object<'a> {
        Object {
            kind: ObjectKind::Network,
            name: &row.spec.name,
            key: Some(ObjectKey::Network(row.id)),
            labels: Some(&row.spec.labels),
            created_at: Some(row.created_at),
        }
    }

    pub fn volume(row: &'a Volume) -> Object<'a> {
        Object {
            kind: ObjectKind::Volume,
            name: row.deletion().map_or(&row.spec.name, |old| &old.name),
            key: Some(ObjectKey::Volume(row.id)),
            labels: Some(&row.spec.labels),
            created_at: Some(row.created_at),
        }
    }

    pub fn file(row: &'a File) -> Object<'a> {
        Object {
            kind: row.spec.kind.into(),
            name: &row.spec.name,
            key: Some(ObjectKey::File(row.id)),
            labels: Some(&row.spec.labels),
            created_at: Some(row.created_at),
        }
    }

    /// The last part of the name counts, so that `registry.example/team/shop_web:v1` can be pushed.
    pub fn image(reference: &'a str) -> Object<'a> {
        let path = reference.split('@').next().unwrap_or(reference);
        let last = path.rsplit('/').next().unwrap_or(path);
        Object {
            kind: ObjectKind::Image,
            name: last.split(':').next().unwrap_or(last),
            key: None,
            labels: None,
            created_at: None,
        }
    }

    pub(crate) fn stack(name: &'a str) -> Object<'a> {
        Object {
            kind: ObjectKind::Stack,
            name,
            key: None,
            labels: None,
            created_at: None,
        }
    }

    /// The stack that the labels name.
    pub(crate) fn label(self) -> Option<&'a str> {
        stack_label(self.labels?)
    }
}

impl ClusterState {
    /// Returns all rows that can belong to a stack, and the names of images that have a record.
    pub(crate) fn objects(&self) -> impl Iterator<Item = Object<'_>> {
        let services = self.services.values().map(|row| Object::service(row));
        let networks = self.networks.values().map(|row| Object::network(row));
        let volumes = self.volumes.values().map(|row| Object::volume(row));
        let files = self.files.values().map(|row| Object::file(row));
        let images = self.owners.images().map(Object::image);
        let rows = services.chain(networks).chain(volumes).chain(files);
        rows.chain(images)
    }

    /// Every name of an image counts as existing, because each manager has its own images.
    pub(crate) fn object_named<'a>(
        &'a self,
        kind: ObjectKind,
        name: &'a str,
    ) -> Option<Object<'a>> {
        let file = |kind| self.file_named(kind, name).map(|row| Object::file(row));
        match kind {
            ObjectKind::Service => self.service_named(name).map(|row| Object::service(row)),
            ObjectKind::Network => self.network_named(name).map(|row| Object::network(row)),
            ObjectKind::Volume => self.volume_named(name).map(|row| Object::volume(row)),
            ObjectKind::Secret => file(FileKind::Secret),
            ObjectKind::Config => file(FileKind::Config),
            ObjectKind::Image => Some(Object::image(name)),
            ObjectKind::Stack => None,
        }
    }

    /// Returns the existing objects that a service names, except volumes whose names depend on the task.
    pub(crate) fn used_by<'a>(&'a self, spec: &'a ServiceSpec) -> Vec<Object<'a>> {
        let mut used = vec![Object::image(&spec.task.image.name)];
        for attachment in &spec.networks {
            let network = self.networks.get(&attachment.network);
            used.extend(network.map(|row| Object::network(row)));
        }
        for (_, file) in spec.task.files() {
            used.extend(self.files.get(&file.id).map(|row| Object::file(row)));
        }
        for source in spec.task.volumes() {
            let volume = self.volume_named(&mount_source(spec, source));
            used.extend(volume.map(|row| Object::volume(row)));
        }
        used
    }
}
