//! Notices a database or an upload in the root folder of a task, which ends with the task.
use std::fs::{self, File};
use std::path::Path;

use minicloud_core::unsaved::Unsaved;

use super::root::COMPLETE;
use super::tree::path_segments;

/// What is below these can be made again.
const DISPOSABLE: [&str; 5] = ["tmp", "cache", ".cache", "__pycache__", "staticfiles"];
const UPLOADS: [&str; 5] = ["attachments", "media", "mediafiles", "upload", "uploads"];
/// These, and the files of [`STORED`], count only outside [`ASSETS`], which a start often generates.
const DATA: [&str; 8] = [
    "avatars",
    "data",
    "datastore",
    "documents",
    "files",
    "images",
    "photos",
    "storage",
];
const STORED: [&str; 15] = [
    ".csv", ".dat", ".dbm", ".duckdb", ".gif", ".jpeg", ".jpg", ".json", ".jsonl", ".pdf",
    ".pickle", ".pkl", ".png", ".webp", ".xlsx",
];
const ASSETS: [&str; 6] = ["assets", "build", "dist", "public", "static", "static_root"];
const DATABASES: [&str; 3] = [".db", ".sqlite", ".sqlite3"];
const CODE: [&str; 4] = ["py", "js", "mjs", "rb"];
/// A folder with code has some among its first entries.
const ENTRIES_READ_MAX: usize = 200;

/// `file` is open for writing, at `path` below `root`. Blocks.
pub(super) fn recognise(root: &Path, path: &str, file: &File) -> Option<Unsaved> {
    let names = path_segments(path);
    let (name, folders) = names.split_last()?;
    if folders
        .iter()
        .any(|it| DISPOSABLE.contains(it) || *it == "..")
    {
        return None;
    }

    // The name of an upload is private.
    let is_asset = folders.iter().any(|it| ASSETS.contains(it));
    let is_code = |count: usize| has_code(&root.join(folders[..count].join("/")));
    let is_for_data =
        |index: &usize| !is_asset && DATA.contains(&folders[*index]) && !is_code(index + 1);
    let of_uploads = folders.iter().position(|it| UPLOADS.contains(it));
    let is_database = name.ends_with("-journal") || DATABASES.iter().any(|it| name.ends_with(it));
    let of_data = || {
        (0..folders.len())
            .find(is_for_data)
            .filter(|_| !is_database && !name.contains(".log"))
    };
    if let Some(last) = of_uploads.or_else(of_data) {
        let folder = format!("/{}", folders[..=last].join("/"));
        return Some(Unsaved::in_folder(&folder, &folder));
    }

    // SQLite also opens a file for writing that it only reads. It has a journal only for a change.
    let copied = || {
        fs::metadata(root.with_file_name(COMPLETE))
            .and_then(|it| it.modified())
            .ok()
    };
    let is_changed = || {
        file.metadata()
            .is_ok_and(|own| own.len() == 0 || own.modified().ok() > copied())
    };
    // The root has an empty file in place of one that is mounted.
    let is_mounted = |name| {
        let found = fs::metadata(root.join(folders.join("/")).join(name));
        found.is_ok_and(|it| it.len() == 0 && it.modified().ok() <= copied())
    };
    let database = match name.strip_suffix("-journal") {
        // Celery computes its schedule again.
        _ if name.starts_with("celerybeat-schedule") => return None,
        Some(database) if is_mounted(database) => return None,
        Some(database) => database,
        None if DATABASES.iter().any(|it| name.ends_with(it)) && is_changed() => name,
        None if STORED.iter().any(|it| name.ends_with(it)) && !is_asset => name,
        None => return None,
    };

    let folder = folders.join("/");
    let path = Path::new("/").join(&folder).join(database);
    let path = path.to_string_lossy();
    Some(match folders.is_empty() || has_code(&root.join(&folder)) {
        true => Unsaved::beside_code(&path),
        false => Unsaved::in_folder(&path, &format!("/{folder}")),
    })
}

fn has_code(folder: &Path) -> bool {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = entries.take(ENTRIES_READ_MAX).map(|entry| entry.path());
    paths.any(|path| {
        path.extension()
            .is_some_and(|own| CODE.iter().any(|it| own == *it))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_advice_never_hides_the_code_and_a_database_that_is_only_read_is_no_loss() {
        let scratch = tempfile::tempdir().unwrap();
        let root = scratch.path().join("root");
        fs::create_dir_all(root.join("app/instance")).unwrap();
        fs::write(root.join("app/manage.py"), "pass").unwrap();
        fs::write(root.join("app/mounted.db"), "").unwrap();
        fs::write(root.with_file_name(COMPLETE), "").unwrap();
        let full = File::open(root.join("app/manage.py")).unwrap();
        let empty = tempfile::tempfile().unwrap();
        let found = |path, file| recognise(&root, path, file);

        let beside_code = Some(Unsaved::beside_code("/app/db.sqlite3"));
        assert_eq!(found("app/db.sqlite3", &empty), beside_code);
        assert_eq!(found("app/db.sqlite3-journal", &empty), beside_code);
        assert_eq!(
            found("app/instance/shop-journal", &empty),
            Some(Unsaved::in_folder("/app/instance/shop", "/app/instance"))
        );
        assert_eq!(
            found("app/media/2027/passport.jpg", &empty),
            Some(Unsaved::in_folder("/app/media", "/app/media"))
        );

        assert_eq!(
            found("app/todo.json", &empty),
            Some(Unsaved::beside_code("/app/todo.json"))
        );
        assert_eq!(
            found("srv/data/a/b", &empty),
            Some(Unsaved::in_folder("/srv/data", "/srv/data"))
        );

        assert_eq!(found("app/places.db", &full), None);
        for path in [
            "app/static/images/a.png",
            "app/mounted.db-journal",
            "data/server.log",
            "tmp/a.db",
            "app/staticfiles/media/a.png",
            "app/log.txt",
            "",
        ] {
            assert_eq!(found(path, &empty), None, "{path}");
        }

        // As after `compose exec`, whose task has written it.
        full.set_modified(std::time::SystemTime::now() + std::time::Duration::from_secs(1))
            .unwrap();
        assert_eq!(found("app/db.sqlite3", &full), beside_code);
    }
}
