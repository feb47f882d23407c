//! Data that a task stores among the files of its image, where it ends with the task.
//!
//! The engine notices it, and the message in the status of the task carries it to the managers. `why` and each update
//! read it from there, so they need not ask a node.
use std::fmt;

use crate::id::ServiceId;
use crate::state::ClusterState;

const PROBLEM: &str = " is on no volume, so an update or a restart loses it: ";
/// Between the parts of the message of a task.
pub const SEPARATOR: &str = "; ";
const PATH_CHARS_MAX: usize = 200;

/// A database, or a folder with uploads.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Unsaved {
    pub path: String,
    /// A sentence without its capital letter and its end.
    pub advice: String,
}

impl Unsaved {
    /// A volume at `folder` would keep the data.
    pub fn in_folder(path: &str, folder: &str) -> Unsaved {
        Unsaved {
            path: printable(path),
            advice: format!("mount a volume at {}", printable(folder)),
        }
    }

    /// A volume at the folder of the file would also keep the code, and hide each new version of it.
    pub fn beside_code(path: &str) -> Unsaved {
        Unsaved {
            path: printable(path),
            advice: "mount a volume at /data, and let the application keep the file there"
                .to_owned(),
        }
    }

    fn in_message(message: &str) -> impl Iterator<Item = Unsaved> {
        message.split(SEPARATOR).filter_map(|part| {
            let (path, advice) = part.split_once(PROBLEM)?;
            Some(Unsaved {
                path: path.to_owned(),
                advice: advice.to_owned(),
            })
        })
    }
}

impl fmt::Display for Unsaved {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{PROBLEM}{}", self.path, self.advice)
    }
}

impl ClusterState {
    /// Returns what the running tasks of a service would lose.
    pub fn unsaved(&self, service: ServiceId) -> Vec<Unsaved> {
        let running = self
            .tasks_of_service(service)
            .filter(|task| task.is_running());
        let mut all =
            Vec::from_iter(running.flat_map(|task| Unsaved::in_message(&task.status.message)));
        all.sort();
        all.dedup();
        all
    }
}

/// The task chooses its paths, and must not add a part to its message.
fn printable(path: &str) -> String {
    let replace = |c: char| {
        if c.is_control() || matches!(c, ';' | ':') {
            '?'
        } else {
            c
        }
    };
    path.chars().take(PATH_CHARS_MAX).map(replace).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_with_other_parts_gives_the_same_data_again() {
        let all = [
            Unsaved::beside_code(&format!("/app/a{PROBLEM}b; c\n.db")),
            Unsaved::in_folder("/app/media", "/app/media"),
        ];
        let message = format!("connection refused; use --egress; {}; {}", all[0], all[1]);
        assert_eq!(Vec::from_iter(Unsaved::in_message(&message)), all);
    }
}
