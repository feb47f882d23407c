//! Compares the rows of two states, and records the events.
//!
//! | type | actions |
//! |---|---|
//! | cluster | `founded`, `token_rotated`, and those of `deployment`; the node adds `leader_changed` |
//! | node | `joined`, `ready`, `down`, `active`, `paused`, `drained`, `promoted`, `demoted`, `disk_failed`, `disk_recovered`, `updated`, `removed`; the node adds `copy_refused` |
//! | service | `created`, `updated`, `scaled`, `update_started`, `update_paused`, `update_completed`, `rollback_started`, `rollback_paused`, `rollback_completed`, `removing`, `removed`, and those of `automation` |
//! | task | the states from `pending` to `orphaned`, and `healthy`, `unhealthy`, `moving` |
//! | network | `created`, `removed` |
//! | volume | `created`, `bound`, `removing`, `removed`, and those of `copies` |
//! | secret, config | `created`, `updated`, `removed` |
//! | certificate | `created`, `ordered`, `issued`, `renewed`, `failed`, `removed` |
use crate::id::NodeId;
use crate::spec::{
    Availability, FileKind, Labels, NodeStatus, Role, ServiceMode, UpdateProgress, UpdateState,
};
use crate::state::{Cluster, File, Network, Node, RowKey, Service, Task, Volume};
use crate::task::{Health, TaskState};

use super::{Event, Recorder, Subject};

impl Recorder<'_> {
    /// Records the events of a row that may have changed.
    pub(super) fn row(&mut self, key: RowKey) {
        let (before, after) = (self.before, self.after);
        match key {
            RowKey::Cluster => self.cluster(before.cluster.as_deref(), after.cluster.as_deref()),
            RowKey::Node(id) => self.node(
                before.nodes.get(&id).map(|row| &**row),
                after.nodes.get(&id).map(|row| &**row),
            ),
            RowKey::Service(id) => self.service(
                before.services.get(&id).map(|row| &**row),
                after.services.get(&id).map(|row| &**row),
            ),
            RowKey::Task(id) => self.task(
                before.tasks.get(&id).map(|row| &**row),
                after.tasks.get(&id).map(|row| &**row),
            ),
            RowKey::Network(id) => self.network(
                before.networks.get(&id).map(|row| &**row),
                after.networks.get(&id).map(|row| &**row),
            ),
            RowKey::Volume(id) => self.volume(
                before.volumes.get(&id).map(|row| &**row),
                after.volumes.get(&id).map(|row| &**row),
            ),
            RowKey::File(id) => self.file(
                before.files.get(&id).map(|row| &**row),
                after.files.get(&id).map(|row| &**row),
            ),
            RowKey::Certificate(id) => self.certificate(id),
            RowKey::Deployment(id) => self.deployment(id),
            RowKey::Answer(_)
            | RowKey::Template(..)
            | RowKey::Preview(_)
            | RowKey::PreviewSettings
            | RowKey::Sso
            | RowKey::User(_)
            | RowKey::Ownership(_)
            | RowKey::Session(_)
            | RowKey::Audit(..) => {}
        }
    }

    fn cluster(&mut self, old: Option<&Cluster>, new: Option<&Cluster>) {
        let Some(new) = new.map(|row| &row.settings) else {
            return;
        };
        let name = new.id.to_string();
        let Some(old) = old.map(|row| &row.settings) else {
            self.add(Subject::Cluster, "founded", new.id, &name);
            return;
        };

        if old.manager_secret_hash != new.manager_secret_hash {
            self.add(Subject::Cluster, "token_rotated", new.id, &name)
                .detail = "join token of managers".to_owned();
        }
        if old.worker_secret_hash != new.worker_secret_hash {
            self.add(Subject::Cluster, "token_rotated", new.id, &name)
                .detail = "join token of workers".to_owned();
        }
    }

    fn node(&mut self, old: Option<&Node>, new: Option<&Node>) {
        match (old, new) {
            (None, Some(new)) => {
                self.add_for_node("joined", new, format!("{}, {}", new.role, new.address))
            }
            (Some(old), None) => self.add_for_node("removed", old, String::new()),
            (Some(old), Some(new)) => self.node_changed(old, new),
            (None, None) => {}
        }
    }

    fn node_changed(&mut self, old: &Node, new: &Node) {
        if old.role != new.role {
            let action = match new.role {
                Role::Manager => "promoted",
                Role::Worker => "demoted",
            };
            self.add_for_node(action, new, format!("now a {}", new.role));
        }
        if old.availability != new.availability {
            let action = match new.availability {
                Availability::Active => "active",
                Availability::Pause => "paused",
                Availability::Drain => "drained",
            };
            self.add_for_node(action, new, String::new());
        }
        if old.status != new.status {
            match new.status {
                NodeStatus::Ready => self.add_for_node("ready", new, String::new()),
                NodeStatus::Down => self.add_for_node("down", new, String::new()),
                NodeStatus::Unknown => {}
            }
        }
        if old.description.disk_problem != new.description.disk_problem {
            match new.description.disk_problem {
                Some(problem) => {
                    self.add_for_node("disk_failed", new, format!("the disk {problem}"))
                }
                None => self.add_for_node("disk_recovered", new, String::new()),
            }
        }

        if old.hostname != new.hostname {
            let detail = format!("hostname {}, was {}", new.hostname, old.hostname);
            self.add_for_node("updated", new, detail);
        }
        if old.address != new.address {
            let detail = format!("address {}, was {}", new.address, old.address);
            self.add_for_node("updated", new, detail);
        }
        if old.labels != new.labels {
            self.add_for_node("updated", new, labels(&new.labels));
        }
    }

    fn add_for_node(&mut self, action: &'static str, node: &Node, detail: String) {
        let event = self.add(Subject::Node, action, node.id, &node.hostname);
        event.node = Some(node.hostname.clone());
        event.detail = detail;
    }

    fn service(&mut self, old: Option<&Service>, new: Option<&Service>) {
        match (old, new) {
            (None, Some(new)) => {
                let image = &new.spec.task.image.name;
                let detail = format!("image {image}, {}", mode(new.spec.mode));
                self.add_for_service("created", new, detail);
            }
            (Some(old), None) => self.add_for_service("removed", old, String::new()),
            (Some(old), Some(new)) => self.service_changed(old, new),
            (None, None) => {}
        }
    }

    fn service_changed(&mut self, old: &Service, new: &Service) {
        if new.removing && !old.removing {
            self.add_for_service("removing", new, String::new());
            return;
        }

        let identity = |update: &UpdateProgress| (update.state, update.started_at);
        let has_new_progress =
            old.update.as_ref().map(identity) != new.update.as_ref().map(identity);
        let progress = new.update.as_ref().filter(|_| has_new_progress);

        // A rollback also changes the spec, but it has an event of its own below.
        let is_rollback =
            progress.is_some_and(|update| update.state == UpdateState::RollbackStarted);
        if old.spec != new.spec && !is_rollback {
            self.spec_changed(old, new);
        }
        if let Some(update) = progress {
            self.add_for_service(update_action(update.state), new, update.message.clone());
        }
        self.automation(old, new);
    }

    fn spec_changed(&mut self, old: &Service, new: &Service) {
        let (old_spec, new_spec) = (&old.spec, &new.spec);
        if old_spec.mode != new_spec.mode {
            let mut detail = format!("{}, was {}", mode(new_spec.mode), old_mode(old_spec.mode));
            if let Some(sizing) = new.sizing.as_ref().filter(|_| new.sizing != old.sizing) {
                detail = format!("{detail}: {}", sizing.reason);
            }
            self.add_for_service("scaled", new, detail);
        }

        let mut old_scaled = (**old_spec).clone();
        old_scaled.mode = new_spec.mode;
        if old_scaled == **new_spec {
            return;
        }
        let (old_image, new_image) = (&old_spec.task.image, &new_spec.task.image);
        let detail = if old_image == new_image {
            String::new()
        } else {
            format!("image {}, was {}", new_image.name, old_image.name)
        };
        self.add_for_service("updated", new, detail);
    }

    pub(super) fn add_for_service(
        &mut self,
        action: &'static str,
        service: &Service,
        detail: String,
    ) {
        let name = &service.spec.name;
        let event = self.add(Subject::Service, action, service.id, name);
        event.service = Some(name.clone());
        event.detail = detail;
    }

    fn task(&mut self, old: Option<&Task>, new: Option<&Task>) {
        // The removal of a task that has ended is not an event.
        let Some(new) = new else { return };
        let status = &new.status;
        let old_status = old.map(|old| &old.status);

        let is_new_state = old_status.is_none_or(|old| old.state != status.state);
        let is_new_health = old_status.is_none_or(|old| old.health != status.health);
        let is_new_message = old_status.is_some_and(|old| old.message != status.message)
            && !status.message.is_empty();
        let became_unhealthy = is_new_health && status.health == Some(Health::Unhealthy);

        // The event for an unhealthy task contains the message, so it is not reported twice.
        let is_news = is_new_state || (is_new_message && !became_unhealthy);
        if is_news && status.state > TaskState::New {
            let mut detail = status.message.clone();
            if let Some(code) = status.exit_code
                && code != 0
                && detail.is_empty()
            {
                detail = format!("exit code {code}");
            }
            self.add_for_task(status.state.to_string(), new, detail);
        }
        if is_new_health && status.health == Some(Health::Healthy) {
            self.add_for_task("healthy".to_owned(), new, String::new());
        }
        if became_unhealthy {
            self.add_for_task("unhealthy".to_owned(), new, status.message.clone());
        }

        let is_new_move = old.is_some_and(|old| old.destination != new.destination);
        if let Some(node) = self.hostname(new.destination).filter(|_| is_new_move) {
            self.add_for_task(
                "moving".to_owned(),
                new,
                format!("to {node}, to even out the load"),
            );
        }
    }

    fn add_for_task(&mut self, action: String, task: &Task, detail: String) {
        // The service may have been removed together with its last task.
        let state = if self.after.services.contains_key(&task.service) {
            self.after
        } else {
            self.before
        };
        let service = state.services.get(&task.service);
        let service_name = service.map(|service| service.spec.name.clone());
        let node = self.hostname(task.node);

        let event = self.add(Subject::Task, action, task.id, &state.task_name(task));
        event.service = service_name;
        event.node = node;
        event.detail = detail;
    }

    fn network(&mut self, old: Option<&Network>, new: Option<&Network>) {
        match (old, new) {
            (None, Some(new)) => {
                self.add(Subject::Network, "created", new.id, &new.spec.name);
            }
            (Some(old), None) => {
                self.add(Subject::Network, "removed", old.id, &old.spec.name);
            }
            _ => {}
        }
    }

    fn volume(&mut self, old: Option<&Volume>, new: Option<&Volume>) {
        match (old, new) {
            (None, Some(new)) => self.add_for_volume("created", new),
            (Some(old), new) if old.deletion().is_some() => self.deleted_volume(old, new),
            (Some(old), Some(new)) if new.deletion().is_some() => {
                self.deleted_volume(old, Some(new))
            }
            (Some(old), None) => self.add_for_volume("removed", old),
            (Some(old), Some(new)) => {
                if old.node != new.node && old.copy_set.is_none() {
                    self.add_for_volume("bound", new);
                }
                self.copies(old, new);
                if new.removing && !old.removing {
                    self.add_for_volume("removing", new);
                }
            }
            (None, None) => {}
        }
    }

    /// For users, the volume is `removed` when its name is free. Its data is `purged` or `dropped` later.
    fn deleted_volume(&mut self, old: &Volume, new: Option<&Volume>) {
        let is_gone = new.is_none_or(|new| new.removing);
        let (action, name, detail) = match (old.deletion(), new.and_then(Volume::deletion)) {
            _ if old.removing => return,
            (None, Some(now)) => (
                "removed",
                &now.name,
                "its data is kept for a while".to_owned(),
            ),
            (_, Some(now)) if now.dropped_by.is_some() => {
                let node = self.hostname(now.dropped_by).unwrap_or_default();
                (
                    "dropped",
                    &now.name,
                    format!(
                        "its data was deleted early, because the disk of {node} is nearly full"
                    ),
                )
            }
            (Some(before), _) if is_gone => ("purged", &before.name, String::new()),
            (Some(before), None) => (
                "undeleted",
                new.map_or(&before.name, |new| &new.spec.name),
                String::new(),
            ),
            _ => return,
        };

        let node = self.hostname(old.node);
        let event = self.add(Subject::Volume, action, old.id, name);
        (event.node, event.detail) = (node, detail);
    }

    fn add_for_volume(&mut self, action: &'static str, volume: &Volume) {
        let node = self.hostname(volume.node);
        self.add(Subject::Volume, action, volume.id, &volume.spec.name)
            .node = node;
    }

    fn file(&mut self, old: Option<&File>, new: Option<&File>) {
        match (old, new) {
            (None, Some(new)) => {
                self.add_for_file("created", new);
            }
            (Some(old), None) => {
                self.add_for_file("removed", old);
            }
            (Some(old), Some(new)) if old.spec.labels != new.spec.labels => {
                self.add_for_file("updated", new).detail = labels(&new.spec.labels);
            }
            _ => {}
        }
    }

    fn add_for_file(&mut self, action: &'static str, file: &File) -> &mut Event {
        let subject = match file.spec.kind {
            FileKind::Secret => Subject::Secret,
            FileKind::Config => Subject::Config,
        };
        self.add(subject, action, file.id, &file.spec.name)
    }

    /// Returns the hostname of a node, or its id if the node was removed earlier.
    pub(super) fn hostname(&self, node: Option<NodeId>) -> Option<String> {
        let id = node?;
        let now = self.after.nodes.get(&id);
        let row = now.or_else(|| self.before.nodes.get(&id));
        Some(match row {
            Some(row) => row.hostname.clone(),
            None => id.to_string(),
        })
    }
}

fn mode(mode: ServiceMode) -> String {
    match mode {
        ServiceMode::Replicated { replicas: 1 } => "1 replica".to_owned(),
        ServiceMode::Replicated { replicas } => format!("{replicas} replicas"),
        ServiceMode::Global => "global".to_owned(),
        ServiceMode::ReplicatedJob { total: 1, .. } => "a job of 1 task".to_owned(),
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent: 0,
        } => format!("a job of {total} tasks"),
        ServiceMode::ReplicatedJob {
            total,
            max_concurrent,
        } => format!("a job of {total} tasks, {max_concurrent} at a time"),
        ServiceMode::GlobalJob => "a global job".to_owned(),
    }
}

/// The previous mode, as in `3 replicas, was 2`.
fn old_mode(old: ServiceMode) -> String {
    match old {
        ServiceMode::Replicated { replicas } => replicas.to_string(),
        other => mode(other),
    }
}

fn update_action(state: UpdateState) -> &'static str {
    match state {
        UpdateState::Updating => "update_started",
        UpdateState::Paused => "update_paused",
        UpdateState::Completed => "update_completed",
        UpdateState::RollbackStarted => "rollback_started",
        UpdateState::RollbackPaused => "rollback_paused",
        UpdateState::RollbackCompleted => "rollback_completed",
    }
}

fn labels(labels: &Labels) -> String {
    if labels.is_empty() {
        return "no labels".to_owned();
    }
    let pairs: Vec<String> = labels
        .iter()
        .map(|(key, value)| format!("{key}={value}"))
        .collect();
    format!("labels {}", pairs.join(", "))
}
