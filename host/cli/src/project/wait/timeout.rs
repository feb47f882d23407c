//! How long a command waits for a service that makes no progress.
use std::time::Duration;

use minicloud_client::types::Progress;
use minicloud_core::task::TaskState;

/// A command waits this long for a node that fetches or compiles an image.
const PREPARATION_TIMEOUT: Duration = Duration::from_secs(20 * 60);

/// A task that is preparing gets longer, because its node reports no progress until the image is compiled.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ProgressTimeout(pub Duration);

impl ProgressTimeout {
    /// How long the service may stay as it is.
    pub(crate) fn after(self, progress: &Progress) -> Duration {
        let mut tasks = progress.tasks.iter();
        match tasks.any(|task| task.state == TaskState::Preparing) {
            true => PREPARATION_TIMEOUT,
            false => self.0,
        }
    }
}

#[cfg(test)]
mod tests {
    use minicloud_client::types::ProgressTask;
    use minicloud_core::id::TaskId;

    use super::*;
    use crate::project::wait::reason;

    const MINUTE: Duration = Duration::from_secs(60);

    fn service_with(state: TaskState) -> Progress {
        let task = ProgressTask {
            id: TaskId(1),
            slot: Some(1),
            name: "db.1".into(),
            state,
            node: None,
            error: String::new(),
        };
        Progress {
            desired: 1,
            tasks: vec![task],
            ..Progress::default()
        }
    }

    #[test]
    fn a_compilation_may_take_longer_than_the_search_for_a_node() {
        let after = |state| ProgressTimeout(MINUTE).after(&service_with(state));
        assert_eq!(after(TaskState::Pending), MINUTE);
        assert!(after(TaskState::Preparing) > 10 * MINUTE);
    }

    #[test]
    fn the_reason_names_a_compilation() {
        let compiling = service_with(TaskState::Preparing);
        assert_eq!(
            reason(&compiling),
            "0 of 1 tasks are running; db.1: its node is still fetching or compiling the image"
        );
    }
}
