//! Finds out from which commit and which directory a deployment comes.
use std::path::Path;
use std::process::{Command, Stdio};

use minicloud_client::types::DeploymentSummary;

use crate::project::ownership::Owner;

/// The variables in which GitHub Actions and GitLab name the commit. Their images need not contain git.
const COMMIT_VARIABLES: [&str; 2] = ["GITHUB_SHA", "CI_COMMIT_SHA"];

/// The commit that is checked out in the folder. It ends with `-dirty` if files there differ from it.
pub(crate) fn commit(folder: &Path) -> Option<String> {
    let Some(commit) = git(folder, &["rev-parse", "--verify", "HEAD"]) else {
        let mut values = COMMIT_VARIABLES
            .iter()
            .filter_map(|name| std::env::var(name).ok());
        return values
            .find(|value| !value.is_empty() && value.bytes().all(|c| c.is_ascii_hexdigit()));
    };

    let changes = git(folder, &["status", "--porcelain", "--", "."]);
    let is_clean = changes.is_some_and(|changes| changes.is_empty());
    Some(if is_clean {
        commit
    } else {
        format!("{commit}-dirty")
    })
}

fn git(folder: &Path, arguments: &[&str]) -> Option<String> {
    let mut command = Command::new("git");
    command
        .arg("--no-optional-locks")
        .args(arguments)
        .current_dir(folder);
    let output = command.stdin(Stdio::null()).output().ok()?;
    output
        .status
        .success()
        .then(|| String::from_utf8_lossy(&output.stdout).trim().to_owned())
}

/// Returns a warning if the last deployment came from another project on this machine. It is no error, because
/// some teams check out each release in a new directory.
pub(crate) fn other_directory(history: &[DeploymentSummary], owner: &Owner) -> Option<String> {
    let other = Path::new(history.last()?.origin.file.as_ref()?);
    let is_other = other.parent() != owner.file.as_ref()?.parent() && other.is_file();
    is_other.then(|| {
        let name = &owner.name;
        format!(
            "{name} was last deployed from {}; if that is another application, undo this with 'minicloud stack rollback {name}', and choose another name",
            other.display()
        )
    })
}
