//! The templates of tasks. A template is stored once for each version of a service, and the tasks
//! of this version refer to it.
//!
//! If the template contains placeholders, a task gets a copy of its own when it is assigned to a
//! node.
use std::cell::Cell;
use std::sync::{Arc, LazyLock};

use serde::{Deserialize, Serialize};

use crate::id::{Index, ServiceId};
use crate::limits;
use crate::spec::{Digest, Image, Placeholder, TaskTemplate};
use crate::state::Rule;

use super::{ClusterState, Node, Row, RowKey, Service, Task, Writer};

/// The template that the tasks of one version of a service share.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SharedTemplate {
    pub service: ServiceId,
    /// The template version of the service.
    pub version: Index,
    pub template: Arc<TaskTemplate>,
}

/// The values of the placeholders are too long.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TooLong;

/// Used for a task whose template is missing, which is a bug that `check` reports. The image does
/// not exist, so only this task fails, and the planner and the managers continue to work.
static MISSING: LazyLock<Arc<TaskTemplate>> = LazyLock::new(|| {
    Arc::new(TaskTemplate::new(Image {
        name: "missing".to_owned(),
        digest: Digest([0; 32]),
    }))
});

impl ClusterState {
    /// Returns the template of a task. Before the task is assigned to a node, the template can
    /// contain placeholders.
    pub fn template<'a>(&'a self, task: &'a Task) -> &'a Arc<TaskTemplate> {
        if let Some(own) = &task.own_template {
            return own;
        }
        let shared = self.templates.get(&(task.service, task.template_version));
        shared.map_or(&MISSING, |shared| &shared.template)
    }

    /// Returns the template of a task with the placeholders replaced. Without a node, the
    /// placeholders for the node remain.
    pub fn expanded_template(
        &self,
        task: &Task,
        node: Option<&Node>,
    ) -> Result<Arc<TaskTemplate>, TooLong> {
        let template = self.template(task);
        if !template.has_placeholders() {
            return Ok(Arc::clone(template));
        }

        let limit = if !self.follows(Rule::TaskTextLimit) {
            usize::MAX
        } else {
            limits::TASK_TEXT_BYTES_MAX
        };
        let total = Cell::new(0_usize);
        let service = self.services.get(&task.service).map(|service| &**service);
        let expanded = template.expanded(|placeholder| {
            let value = value_of(placeholder, service, task, node)?;
            total.set(total.get().saturating_add(value.len()));
            Some(if total.get() > limit {
                String::new()
            } else {
                value
            })
        });

        if total.get() > limit {
            Err(TooLong)
        } else {
            Ok(Arc::new(expanded))
        }
    }
}

/// Returns the value of a placeholder, or `None` if it is not known yet.
fn value_of(
    placeholder: &Placeholder,
    service: Option<&Service>,
    task: &Task,
    node: Option<&Node>,
) -> Option<String> {
    match placeholder {
        Placeholder::NodeId => Some(node?.id.to_string()),
        Placeholder::NodeHostname => Some(node?.hostname.clone()),
        // Quoted text can contain braces, so it is replaced only in the last step.
        Placeholder::Text(text) => node.map(|_| text.clone()),

        // Below cluster version 0.3, the other placeholders are replaced when a task is created.
        _ if task.own_template.is_some() => None,
        Placeholder::ServiceName => Some(service?.spec.name.clone()),
        Placeholder::ServiceId => Some(task.service.to_string()),
        Placeholder::ServiceLabel(label) => {
            let labels = &service?.spec.labels;
            Some(labels.get(label).cloned().unwrap_or_default())
        }
        Placeholder::TaskId => Some(task.id.to_string()),
        Placeholder::TaskName => {
            let name = &service?.spec.name;
            Some(format!("{name}.{}.{}", task.slot, task.id))
        }
        Placeholder::TaskSlot => Some(task.slot.to_string()),
    }
}

impl Writer<'_> {
    /// Stores the current template of a service, unless it is stored already.
    pub(super) fn keep_template(&mut self, id: ServiceId) {
        if !self.state.follows(Rule::SharedTemplates) {
            return;
        }
        let Some(service) = self.state.services.get(&id) else {
            return;
        };
        let version = service.template_version;
        if self.state.templates.contains_key(&(id, version)) {
            return;
        }

        let template = Arc::new(service.spec.task.clone());
        self.put(Row::Template(Arc::new(SharedTemplate {
            service: id,
            version,
            template,
        })));
    }

    /// Removes a template, unless the service or one of its tasks uses it.
    pub(super) fn forget_template(&mut self, id: ServiceId, version: Index) {
        if !self.state.templates.contains_key(&(id, version)) {
            return;
        }
        let service = self.state.services.get(&id);
        let is_current = service.is_some_and(|service| service.template_version == version);
        if !is_current && !self.state.has_task_with_template(id, version) {
            self.remove(RowKey::Template(id, version));
        }
    }
}
