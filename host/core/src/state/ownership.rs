//! Writes the records of ownership. `crate::access::Ownership` is the row, and `stacks/owners.rs` has the rules.
//!
//! Nothing is written below cluster version 0.5.
use std::collections::BTreeSet;
use std::sync::Arc;

use super::find::no_such;
use super::{ClusterState, Row, RowKey, Volume, Writer};
use crate::access::names::{is_ambiguous, is_named_after};
use crate::access::{ObjectKey, ObjectKind, Owner, Ownership, check_stack};
use crate::command::Rejection;
use crate::copies::Fill;
use crate::id::{ServiceId, VolumeId};
use crate::limits::IMAGE_OWNERS_MAX;
use crate::spec::{FileKind, ServiceSpec, TaskTemplate};
use crate::state::Object;

impl Writer<'_> {
    /// Records the stack of a row that was just created.
    pub(super) fn record_owner(&mut self, key: ObjectKey) {
        if let Some(owner) = self.state.first_owner(key) {
            self.put_owner(key, None, owner);
        }
    }

    /// Corrects the record of a volume that the planner has created for a mount.
    pub(super) fn give_to_creator(&mut self, id: VolumeId) {
        let volume = self.state.volumes.get(&id);
        let volume = volume.filter(|volume| is_ambiguous(&volume.spec.name));
        let stack = volume.and_then(|volume| self.state.stack_of_creator(volume));
        if let Some(owner) = stack.map(Owner::of) {
            self.put_owner(ObjectKey::Volume(id), None, owner);
        }
    }

    /// Corrects the record of a clone, or of a volume that a restore creates.
    pub(super) fn give_to_source(&mut self, fill: &Fill) {
        if let Some(owner) = self.state.stack_of_copy(fill).map(Owner::of) {
            self.put_owner(ObjectKey::Volume(fill.volume), None, owner);
        }
    }

    /// Records what a new spec uses. An image that an administrator has named gets its record only here, because
    /// it is built before its stack exists.
    pub(super) fn note_uses(&mut self, service: ServiceId, template: &TaskTemplate) {
        self.note_mounts(service, template);

        let name = Object::image(&template.image.name).name;
        let stack = self.state.owners.stack_of(ObjectKey::Service(service));
        if stack.is_some() && stack == self.state.stack_by_name(name, &[]) {
            // Beyond the limit, the name alone decides.
            let _ = self.claim_image(name);
        }
    }

    /// Moves a row to the stack that its label names, if that has changed from `old`.
    pub(super) fn follow_label(&mut self, key: ObjectKey, old: Option<&str>) {
        let new = self.state.object(key).and_then(Object::label);
        if let Some(owner) = new.filter(|new| old != Some(*new)).map(Owner::of) {
            self.put_owner(key, None, owner);
        }
    }

    /// Gives a volume the record of the one whose data it has.
    pub(super) fn copy_owner(&mut self, from: VolumeId, to: VolumeId) {
        if let Some(row) = self.state.owners.rows.get(&ObjectKey::Volume(from)) {
            self.put_owner(ObjectKey::Volume(to), None, row.owner.clone());
        }
    }

    /// Removes the record of a row that is removed.
    pub(super) fn forget_owner(&mut self, row: RowKey) {
        let key = match row {
            RowKey::Service(id) => ObjectKey::Service(id),
            RowKey::Network(id) => ObjectKey::Network(id),
            RowKey::Volume(id) => ObjectKey::Volume(id),
            RowKey::File(id) => ObjectKey::File(id),
            _ => return,
        };
        if let Some(row) = self.state.owners.rows.get(&key).cloned() {
            self.remove(RowKey::Ownership(key));
            if let Some(stack) = &row.owner.stack {
                self.end_if_empty(stack);
            }
        }
    }

    /// Notes the volumes of other stacks that a service was allowed to mount. Later grants then do not stop it.
    pub(super) fn note_mounts(&mut self, service: ServiceId, template: &TaskTemplate) {
        for name in template.volumes() {
            if let Some(volume) = self.state.volume_named(name).cloned() {
                self.note_mount(service, &volume);
            }
        }
    }

    /// Does nothing if the name has a record, or needs none.
    pub(super) fn claim_image(&mut self, name: &str) -> Result<(), Rejection> {
        let Some(owner) = self.state.image_claim(name).map(Owner::of) else {
            return Ok(());
        };
        if self.state.owners.images().len() >= IMAGE_OWNERS_MAX {
            return Err(Rejection::Conflict(format!(
                "the cluster has reached its limit of {IMAGE_OWNERS_MAX} image names with several underscores; use an earlier name with a new tag"
            )));
        }
        self.set_owner(Object::image(name), owner);
        Ok(())
    }

    /// Gives objects to a stack, and volumes together with their snapshots. Services keep what they use.
    pub(super) fn assign_objects(
        &mut self,
        stack: &str,
        kind: ObjectKind,
        names: &[String],
    ) -> Result<(), Rejection> {
        check_stack(stack).map_err(Rejection::Invalid)?;
        if kind == ObjectKind::Stack {
            return self.assign_stacks(stack, names);
        }

        let before = self.state.clone();
        let objects = names.iter().map(|name| before.find_object(kind, name));
        let objects = objects.collect::<Result<Vec<_>, _>>()?;

        // The commands for a stack find its services by their label.
        for object in objects.iter().filter(|_| kind == ObjectKind::Service) {
            if let Some(label) = object.label().filter(|label| *label != stack) {
                let name = object.name;
                return Err(Rejection::Conflict(format!(
                    "service '{name}' has the label of stack '{label:.100}'; to move it, run 'minicloud service update --label-add com.docker.stack.namespace={stack} {name}'"
                )));
            }
        }

        for object in objects {
            self.set_owner(object, Owner::of(stack));
            let Some(ObjectKey::Volume(id)) = object.key else {
                continue;
            };

            let old = before.owner_of(object, &[]).stack;
            for snapshot in before.snapshots_of(object.name) {
                if before.owner_of(Object::volume(snapshot), &[]).stack == old {
                    self.copy_owner(id, snapshot.id);
                }
            }
            self.keep_mounts(&before, |_, volume| volume.id == id);
        }
        Ok(())
    }

    /// Ends the conflicts of all objects that have a stack.
    pub(super) fn accept_owners(&mut self) {
        for row in self.state.owners.rows.clone().values() {
            if row.owner.stack.is_some() && !row.owner.rivals.is_empty() {
                let mut owner = row.owner.clone();
                owner.rivals.clear();
                self.put_owner(row.object, row.name.clone(), owner);
            }
        }
    }

    /// Gives stacks that have got their first deployer the objects without a record, and lists as conflicts those
    /// that a stack with a shorter name has, or loses as the founder.
    pub(super) fn adopt(&mut self, stacks: &[String]) {
        let before = self.state.clone();
        if !before.records_owners() || stacks.is_empty() {
            return;
        }

        let mut adopted = BTreeSet::new();
        for object in before.objects() {
            let claims = stacks.iter().filter(|new| is_named_after(object.name, new));
            let claims = Vec::from_iter(claims);
            if claims.is_empty() {
                continue;
            }

            let mut owner = before.owner_of(object, &[]);
            let is_rival = |new: &&String| {
                let own = owner.stack.as_deref();
                own.is_none_or(|own| own != new.as_str() && !is_named_after(own, new))
            };
            let rivals = Vec::from_iter(claims.into_iter().filter(is_rival).cloned());
            owner.rivals.extend(rivals);

            let own = owner.stack.as_ref().filter(|own| stacks.contains(own));
            let founder = own.and_then(|own| before.founder_of(own));
            owner.rivals.extend(founder.map(str::to_owned));

            if before.owners.of(object).is_none() {
                adopted.extend(object.key);
            }
            self.set_owner(object, owner);
        }

        for stack in stacks {
            self.forget_founder(stack);
        }
        self.keep_mounts(&before, |service, volume| {
            adopted.contains(&ObjectKey::Service(service))
                || adopted.contains(&ObjectKey::Volume(volume.id))
        });
    }

    /// Lets services continue to mount what they have mounted, after the records of the chosen pairs have changed.
    pub(super) fn keep_mounts(
        &mut self,
        before: &ClusterState,
        is_chosen: impl Fn(ServiceId, &Volume) -> bool,
    ) {
        for service in before.services.values() {
            let used = before.used_by(&service.spec).into_iter();
            let named = used.filter(|object| object.kind == ObjectKind::Volume);
            let mut names = BTreeSet::from_iter(named.map(|object| object.name));
            for task in before.tasks_of_service(service.id) {
                if task.node.is_some() {
                    names.extend(before.template(task).volumes().map(String::as_str));
                }
            }

            for volume in names.iter().filter_map(|name| before.volume_named(name)) {
                if is_chosen(service.id, volume)
                    && before.refusal_of_mount(service.id, volume).is_none()
                {
                    self.note_mount(service.id, volume);
                }
            }
        }
    }

    fn note_mount(&mut self, service: ServiceId, volume: &Volume) {
        let Some(stack) = self.state.owners.stack_of(ObjectKey::Service(service)) else {
            return;
        };
        if let Some(owner) = self.state.other_owner(Object::volume(volume), stack) {
            let mut owner = owner.clone();
            owner.mounted_by.insert(stack.to_owned());
            self.put_owner(ObjectKey::Volume(volume.id), None, owner);
        }
    }

    pub(super) fn set_owner(&mut self, object: Object, owner: Owner) {
        let name = object.key.is_none().then(|| object.name.to_owned());
        self.put_owner(self.state.owners.key_for(object), name, owner);
    }

    fn put_owner(&mut self, object: ObjectKey, name: Option<String>, owner: Owner) {
        let row = Ownership {
            object,
            name,
            owner,
        };
        let old = self.state.owners.rows.get(&object).cloned();
        if self.state.records_owners() && old.as_deref() != Some(&row) {
            self.put(Row::Ownership(Arc::new(row)));
            if let Some(stack) = old.as_ref().and_then(|old| old.owner.stack.as_ref()) {
                self.end_if_empty(stack);
            }
        }
    }
}

impl ClusterState {
    /// Returns the stack that must claim the name of an image before a deployer uses it. Another stack could
    /// otherwise get the image by coming into existence.
    pub fn image_claim<'a>(&'a self, reference: &'a str) -> Option<&'a str> {
        let image = Object::image(reference);
        let is_open = self.records_owners() && self.owners.of(image).is_none();
        let stack = self.stack_by_name(image.name, &[]);
        let stack = stack.filter(|_| is_open && is_ambiguous(image.name))?;
        Some(self.lasting_stack(stack))
    }

    /// Fails if the spec begins to use an object that only seems to be of its stack.
    pub(super) fn check_uses(&self, spec: &ServiceSpec) -> Result<(), Rejection> {
        let Some(stack) = self.stack_of_spec(spec) else {
            return Ok(());
        };
        let old = self.service_named(&spec.name);
        let old = old.filter(|old| self.stack_of_spec(&old.spec) == Some(stack));

        for object in self.used_by(spec) {
            if let Some(refusal) = self.refusal_of_use(object, stack)
                && (object.kind == ObjectKind::Volume
                    || old.is_none_or(|old| !self.uses(old, object)))
            {
                return Err(Rejection::Invalid(refusal));
            }
        }
        Ok(())
    }

    fn first_owner(&self, key: ObjectKey) -> Option<Owner> {
        let object = self.object(key).filter(|_| self.records_owners())?;
        if let Some(origin) = self.origin_of(object) {
            return self.owners.of(origin).map(|row| row.owner.clone());
        }
        let stack = object.label();
        let stack = stack.or_else(|| self.stack_by_name(object.name, &[]));
        stack.map(Owner::of)
    }

    /// Returns the stack of a task that waits for this new volume, if the volume is named after that stack.
    fn stack_of_creator(&self, volume: &Volume) -> Option<&str> {
        let name = &volume.spec.name;
        let node = volume.node.and_then(|node| self.nodes.get(&node));
        let waits = |service: ServiceId| {
            let mut tasks = self.tasks_of_service(service);
            tasks.any(|task| {
                let template = || self.expanded_template(task, node.map(|node| &**node));
                task.node.is_none() && template().is_ok_and(|it| it.mounts_volume(name))
            })
        };

        let services = self.services.keys();
        let stacks =
            services.filter_map(|id| Some((*id, self.owners.stack_of(ObjectKey::Service(*id))?)));
        let fitting = Vec::from_iter(stacks.filter(|(_, stack)| is_named_after(name, stack)));

        // Usually only the stack that the name suggests fits, and no task needs to be examined.
        let suggested = self.stack_by_name(name, &[]);
        if fitting.iter().all(|(_, stack)| Some(*stack) == suggested) {
            return None;
        }
        let waiting = fitting.into_iter().filter(|(id, _)| waits(*id));
        waiting
            .map(|(_, stack)| stack)
            .max_by_key(|stack| stack.len())
    }

    fn object(&self, key: ObjectKey) -> Option<Object<'_>> {
        match key {
            ObjectKey::Service(id) => self.services.get(&id).map(|row| Object::service(row)),
            ObjectKey::Network(id) => self.networks.get(&id).map(|row| Object::network(row)),
            ObjectKey::Volume(id) => self.volumes.get(&id).map(|row| Object::volume(row)),
            ObjectKey::File(id) => self.files.get(&id).map(|row| Object::file(row)),
            ObjectKey::Image(_) | ObjectKey::Stack(_) => None,
        }
    }

    fn find_object<'a>(&'a self, kind: ObjectKind, text: &'a str) -> Result<Object<'a>, Rejection> {
        Ok(match kind {
            ObjectKind::Service => Object::service(self.find_service(text)?),
            ObjectKind::Network => match self.find_network(text)? {
                network if network.is_ingress() => {
                    let text = "network 'ingress' is built in, and belongs to no stack";
                    return Err(Rejection::Invalid(text.to_owned()));
                }
                network => Object::network(network),
            },
            ObjectKind::Volume => match (self.find_volume(text), self.find_deleted_volume(text)) {
                (Err(_), Ok((deleted, _))) => Object::volume(deleted),
                (found, _) => Object::volume(found?),
            },
            ObjectKind::Secret => Object::file(self.find_file(FileKind::Secret, text)?),
            ObjectKind::Config => Object::file(self.find_file(FileKind::Config, text)?),
            ObjectKind::Stack => Object::stack(text),
            ObjectKind::Image => match Object::image(text) {
                image if image.name.is_empty() => return Err(no_such("image", text)),
                image => image,
            },
        })
    }
}
