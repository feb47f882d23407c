//! Finds rows by what a user types: a name, an id, or the first characters of an id. A text that is
//! the name of one row and the id of another is an error.
use std::fmt;
use std::str::FromStr;
use std::sync::Arc;

use imbl::OrdMap;

use crate::command::Rejection;
use crate::copies::SNAPSHOT_SEPARATOR;
use crate::id::NodeId;
use crate::spec::FileKind;

use super::{ClusterState, File, Network, Node, Service, Slot, Task, Volume};

/// Marks a text as the id of a node, in case it is also a hostname.
const ID_PREFIX: &str = "id:";

impl ClusterState {
    /// Finds a service by its name, its id or a unique prefix of its id.
    pub fn find_service(&self, text: &str) -> Result<&Arc<Service>, Rejection> {
        if let Some(named) = self.service_named(text) {
            return only(text, "service", named, with_id(&self.services, text));
        }
        let rows = self.services.iter().map(|(id, row)| (id.to_string(), row));
        by_id(text, "service", rows)
    }

    /// Finds a node by its id, such as `n7`, or by its hostname. Fails if the text is the id of one
    /// node and the hostname of another, or if several nodes have this hostname. With the prefix
    /// `id:`, only the id counts.
    pub fn find_node(&self, text: &str) -> Result<&Arc<Node>, Rejection> {
        if let Some(id) = text.strip_prefix(ID_PREFIX) {
            return with_id(&self.nodes, id).ok_or_else(|| no_such("node", text));
        }
        let id: Option<NodeId> = text.parse().ok();
        let is_named =
            |node: &Node| Some(node.id) == id || node.hostname.eq_ignore_ascii_case(text);

        let named: Vec<_> = self.nodes.values().filter(|node| is_named(node)).collect();
        match named.as_slice() {
            [node] => Ok(node),
            [] => Err(no_such("node", text)),
            several => {
                let mut nodes = Vec::new();
                for node in several {
                    nodes.push(format!("{} (hostname {})", node.id, node.hostname));
                }
                Err(Rejection::Conflict(format!(
                    "'{text}' names {} nodes: {}; use an id, for example {ID_PREFIX}{}",
                    nodes.len(),
                    nodes.join(", "),
                    several[0].id
                )))
            }
        }
    }

    /// Finds a network by its name, its id or a unique prefix of its id.
    pub fn find_network(&self, text: &str) -> Result<&Arc<Network>, Rejection> {
        if let Some(named) = self.network_named(text) {
            return only(text, "network", named, with_id(&self.networks, text));
        }
        let rows = self.networks.iter().map(|(id, row)| (id.to_string(), row));
        by_id(text, "network", rows)
    }

    /// Finds a volume by its name, its id or a unique prefix of its id.
    pub fn find_volume(&self, text: &str) -> Result<&Arc<Volume>, Rejection> {
        let is_present = |row: &Volume| !row.removing && row.deletion().is_none();
        if let Some(named) = self.volume_named(text).filter(|row| is_present(row)) {
            return only(text, "volume", named, with_id(&self.volumes, text));
        }
        if text.contains(SNAPSHOT_SEPARATOR) {
            return Err(no_such("snapshot", text));
        }
        let volumes = self.volumes.iter().filter(|(_, row)| is_present(row));
        by_id(
            text,
            "volume",
            volumes.map(|(id, row)| (id.to_string(), row)),
        )
    }

    /// Finds a secret or config by its name, its id or a unique prefix of its id.
    pub fn find_file(&self, kind: FileKind, text: &str) -> Result<&Arc<File>, Rejection> {
        if let Some(named) = self.file_named(kind, text) {
            let other = with_id(&self.files, text).filter(|file| file.spec.kind == kind);
            return only(text, &kind.to_string(), named, other);
        }
        let files = self.files.iter().filter(|(_, row)| row.spec.kind == kind);
        let rows = files.map(|(id, row)| (id.to_string(), row));
        by_id(text, &kind.to_string(), rows)
    }

    /// Finds a task by `SERVICE.SLOT`, its id or a unique prefix of its id. If a slot has several
    /// tasks, returns the live one, or else the newest one.
    pub fn find_task(&self, text: &str) -> Result<&Arc<Task>, Rejection> {
        if let Some((service, slot)) = text.rsplit_once('.')
            && let Some(service) = self.service_named(service)
            && let Some(slot) = self.find_slot(slot)
        {
            let task = self
                .tasks_of_slot(service.id, slot)
                .max_by_key(|task| (task.is_live(), task.created, task.id));
            return task.ok_or_else(|| no_such("task", text));
        }

        let rows = self.tasks.iter().map(|(id, row)| (id.to_string(), row));
        by_id(text, "task", rows)
    }

    /// Finds a slot by its number, or by the id or hostname of its node. An id comes first, because
    /// the names of tasks contain ids.
    fn find_slot(&self, text: &str) -> Option<Slot> {
        if let Ok(number) = text.parse() {
            return Some(Slot::Replica(number));
        }

        let id: Option<NodeId> = text.parse().ok();
        match id.filter(|id| self.nodes.contains_key(id)) {
            Some(id) => Some(Slot::Node(id)),
            None => self.find_node(text).ok().map(|node| Slot::Node(node.id)),
        }
    }

    /// Returns the name of a task that users see: `worker.3`, or `rng.n2` for a global service.
    pub fn task_name(&self, task: &Task) -> String {
        match self.services.get(&task.service) {
            Some(service) => format!("{}.{}", service.spec.name, task.slot),
            None => format!("{}.{}", task.service, task.slot),
        }
    }
}

fn with_id<'a, Id: FromStr + Ord, T>(
    rows: &'a OrdMap<Id, Arc<T>>,
    text: &str,
) -> Option<&'a Arc<T>> {
    let id: Id = text.parse().ok()?;
    rows.get(&id)
}

/// Returns the row with this name, unless the text is also the id of another row.
fn only<'a, T>(
    text: &str,
    noun: &str,
    named: &'a Arc<T>,
    other: Option<&Arc<T>>,
) -> Result<&'a Arc<T>, Rejection> {
    if other.is_none_or(|other| Arc::ptr_eq(other, named)) {
        return Ok(named);
    }
    Err(Rejection::Conflict(format!(
        "'{text}' is the name of one {noun} and the id of another; use the id of the first or the name of the second, see 'minicloud {noun} ls'"
    )))
}

/// Finds the row whose id starts with `text`. `noun` is the kind of the row.
fn by_id<'a, T>(
    text: &str,
    noun: &str,
    rows: impl Iterator<Item = (String, &'a T)>,
) -> Result<&'a T, Rejection> {
    if text.is_empty() {
        return Err(Rejection::Invalid(format!(
            "the name of the {noun} is empty; use a name or an id"
        )));
    }

    let mut matches = rows.filter(|(id, _)| id.starts_with(text));
    let Some((first, row)) = matches.next() else {
        return Err(no_such(noun, text));
    };
    match matches.next() {
        None => Ok(row),
        Some((second, _)) => Err(Rejection::Conflict(format!(
            "several {noun} ids begin with '{text}', such as {first} and {second}; use more characters"
        ))),
    }
}

/// The rejection for a name or an id that does not exist.
pub(super) fn no_such(noun: &str, text: impl fmt::Display) -> Rejection {
    let list = match noun {
        "task" => "service ps SERVICE".to_owned(),
        "snapshot" => "volume snapshot ls".to_owned(),
        noun => format!("{noun} ls"),
    };
    Rejection::NotFound(format!("no such {noun}: {text}; see 'minicloud {list}'"))
}
