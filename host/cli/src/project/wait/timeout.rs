//! How long a command waits for a service that makes no progress.
use std::time::Duration;

use minicloud_client::types::Progress;
use minicloud_core::task::TaskState;

/// Without `--timeout`, a command waits this long for a node that fetches or compiles an image.
const PREPARATION_TIMEOUT: Duration = Duration::from_secs(20 * 60);

#[derive(Clone, Copy, Debug)]
pub(crate) enum ProgressTimeout {
    /// The user has set it, so it has no exception.
    Chosen(Duration),
    /// A task that is preparing gets longer, because its node reports no progress until the image is compiled.
    Default(Duration),
}

impl ProgressTimeout {
    pub(crate) fn from_flag(chosen_ms: Option<u64>, default: Duration) -> ProgressTimeout {
        match chosen_ms {
            Some(chosen_ms) => ProgressTimeout::Chosen(Duration::from_millis(chosen_ms)),
            None => ProgressTimeout::Default(default),
        }
    }

    pub(crate) fn usual(self) -> Duration {
        let (ProgressTimeout::Chosen(usual) | ProgressTimeout::Default(usual)) = self;
        usual
    }

    /// How long the service may stay as it is.
    pub(crate) fn after(self, progress: &Progress) -> Duration {
        let mut tasks = progress.tasks.iter();
        let is_preparing = tasks.any(|task| task.state == TaskState::Preparing);
        match self {
            ProgressTimeout::Default(_) if is_preparing => PREPARATION_TIMEOUT,
            _ => self.usual(),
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
        let after = |state| ProgressTimeout::from_flag(None, MINUTE).after(&service_with(state));
        assert_eq!(after(TaskState::Pending), MINUTE);
        assert!(after(TaskState::Preparing) > 10 * MINUTE);
    }

    #[test]
    fn a_chosen_timeout_also_ends_the_wait_for_a_compilation_and_names_it() {
        let compiling = service_with(TaskState::Preparing);
        let chosen = ProgressTimeout::from_flag(Some(2_000), MINUTE);
        assert_eq!(chosen.after(&compiling), Duration::from_secs(2));
        assert_eq!(
            reason(&compiling),
            "0 of 1 tasks are running; db.1: its node is still fetching or compiling the image"
        );
    }
}
