//! Installs the working tree as users install a commit: with `cargo install --git`.
use std::fs;
use std::path::{Path, PathBuf};

use crate::run;

/// Returns the path of the binary. Cargo does nothing if no file has changed since the last call.
pub(super) fn install() -> anyhow::Result<PathBuf> {
    let folder = run::target_dir().join("installed");
    let root = folder.display().to_string();
    let repository = format!("{root}/source.git");
    commit_working_tree(&repository)?;
    forget_own_packages(&folder)?;

    let url = format!("file://{repository}");
    let source = ["install", "--locked", "--git", &url, "minicloud"];
    run::cargo(&[&source[..], &["--root", &root, "--target-dir", &root]].concat())?;
    Ok(folder.join("bin/minicloud"))
}

/// Uses a repository of its own, so that the history and the index of the user stay as they are.
fn commit_working_tree(repository: &str) -> anyhow::Result<()> {
    run::quietly("git", &["init", "--bare", repository])?;
    let git = [
        ["--git-dir", repository],
        ["--work-tree", "."],
        ["-c", "user.name=xtask"],
        ["-c", "user.email=xtask@localhost"],
    ];
    let with = |arguments: &[&'static str]| [git.as_flattened(), arguments].concat();

    run::quietly("git", &with(&["add", "--all"]))?;
    let is_unchanged = run::output("git", &with(&["diff", "--cached", "--quiet"])).is_some();
    if is_unchanged {
        return Ok(());
    }
    let commit = ["commit", "--no-verify", "--no-gpg-sign", "--message=Test"];
    run::quietly("git", &with(&commit))
}

/// The dependencies stay for the next run. Cargo would also reuse our own packages from another commit.
fn forget_own_packages(target: &Path) -> anyhow::Result<()> {
    let fingerprints = fs::read_dir(target.join("release/.fingerprint"));
    for entry in fingerprints.into_iter().flatten() {
        let entry = entry?;
        if entry.file_name().to_string_lossy().starts_with("minicloud") {
            fs::remove_dir_all(entry.path())?;
        }
    }
    Ok(())
}
