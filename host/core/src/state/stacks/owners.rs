//! Finds the stack to which an object belongs.
//!
//! A name cannot decide this: `shop_api_db` can be the service `api_db` of `shop`, or `db` of `shop_api`. So
//! `state/ownership.rs` writes a record when an object is created, and later names and grants do not change it.
//!
//! | a new object | belongs to |
//! |---|---|
//! | a snapshot | the stack of its volume |
//! | with the label of a stack | this stack |
//! | a volume that a task creates, named after the stack of its service | this stack |
//! | a clone or a restored volume, whose name suggests the same stack as its source's | the stack of its source |
//! | any other | the longest stack in its name that has a deployer or an object |
//!
//! If there is no such stack, the object gets its record when one is granted. Below cluster version 0.5 there
//! are no records, and `inferred` answers instead.
use std::sync::Arc;

use imbl::{OrdMap, OrdSet};

use crate::access::names::{is_named_after, prefixes, stack_label};
use crate::access::{ObjectKey, ObjectKind, Owner, Ownership};
use crate::copies::{Fill, SNAPSHOT_SEPARATOR};
use crate::state::{ClusterState, Object, Rule};

/// All records, with their lookup tables.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Owners {
    pub(crate) rows: OrdMap<ObjectKey, Arc<Ownership>>,
    images: OrdMap<String, ObjectKey>,
    founded: OrdMap<String, ObjectKey>,
    /// Only rows: the record of an image outlives its stack.
    by_stack: OrdSet<(String, Option<ObjectKey>)>,
}

impl Owners {
    pub(crate) fn put(&mut self, row: Arc<Ownership>) {
        self.remove(row.object);
        match (&row.name, &row.owner.stack) {
            (Some(name), _) => drop(self.names_mut(row.object).insert(name.clone(), row.object)),
            (None, Some(stack)) => drop(self.by_stack.insert((stack.clone(), Some(row.object)))),
            (None, None) => {}
        }
        self.rows.insert(row.object, row);
    }

    pub(crate) fn remove(&mut self, object: ObjectKey) {
        let Some(old) = self.rows.remove(&object) else {
            return;
        };
        if let Some(name) = &old.name {
            self.names_mut(object).remove(name);
        }
        if let Some(stack) = &old.owner.stack {
            self.by_stack.remove(&(stack.clone(), Some(object)));
        }
    }

    pub(crate) fn of(&self, object: Object) -> Option<&Arc<Ownership>> {
        let names = match object.kind {
            ObjectKind::Stack => &self.founded,
            _ => &self.images,
        };
        let key = object.key.or_else(|| names.get(object.name).copied());
        self.rows.get(&key?)
    }

    pub(crate) fn stack_of(&self, object: ObjectKey) -> Option<&str> {
        self.rows.get(&object)?.owner.stack.as_deref()
    }

    pub(crate) fn images(&self) -> impl ExactSizeIterator<Item = &str> {
        self.images.keys().map(String::as_str)
    }

    pub(crate) fn has_images(&self, stack: &str) -> bool {
        let mut keys = self.images.values();
        keys.any(|key| self.stack_of(*key) == Some(stack))
    }

    pub(crate) fn founded(&self) -> impl Iterator<Item = &str> {
        self.founded.keys().map(String::as_str)
    }

    /// Returns the key that the record of the object has, or would get.
    pub(crate) fn key_for(&self, object: Object) -> ObjectKey {
        if let Some(key) = object.key.or_else(|| Some(self.of(object)?.object)) {
            return key;
        }
        match (object.kind, self.rows.get_max()) {
            (ObjectKind::Stack, Some((ObjectKey::Stack(last), _))) => ObjectKey::Stack(last + 1),
            (ObjectKind::Stack, _) => ObjectKey::Stack(0),
            // These records are never removed.
            _ => ObjectKey::Image(self.images.len() as u64),
        }
    }

    fn names_mut(&mut self, object: ObjectKey) -> &mut OrdMap<String, ObjectKey> {
        match object {
            ObjectKey::Stack(_) => &mut self.founded,
            _ => &mut self.images,
        }
    }

    pub(crate) fn has_objects(&self, stack: &str) -> bool {
        let next = self.by_stack.get_next(&(stack.to_owned(), None));
        next.is_some_and(|(found, _)| found == stack)
    }
}

impl ClusterState {
    pub(crate) fn records_owners(&self) -> bool {
        self.follows(Rule::Ownership)
    }

    /// Returns the longest stack in the name that has a deployer or an object, or that is in `also`.
    pub(crate) fn stack_by_name<'a>(&self, name: &'a str, also: &[String]) -> Option<&'a str> {
        prefixes(name)
            .find(|stack| self.has_stack(stack) || also.iter().any(|listed| listed == stack))
    }

    /// Returns the stack of the source of a new volume, unless its label or its name says that the data moves.
    pub(crate) fn stack_of_copy(&self, fill: &Fill) -> Option<&str> {
        let source = Object::volume(self.volumes.get(&fill.source?)?);
        let stays = stack_label(&fill.labels).is_none()
            && !fill.name.contains(SNAPSHOT_SEPARATOR)
            && self.stack_by_name(&fill.name, &[]) == self.stack_by_name(source.name, &[]);

        let stack = self.owners.stack_of(source.key?)?;
        (stays && is_named_after(&fill.name, stack)).then_some(stack)
    }

    /// `also` has stacks that count as granted.
    pub(crate) fn owner_of(&self, object: Object, also: &[String]) -> Owner {
        if !self.records_owners() {
            return self.inferred_owner(object, also);
        }
        match self.owners.of(object) {
            Some(row) => row.owner.clone(),
            None => {
                let stack = object.label();
                let stack = stack.or_else(|| self.stack_by_name(object.name, also));
                stack.map(Owner::of).unwrap_or_default()
            }
        }
    }
}
