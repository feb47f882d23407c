//! Makes the image of a job that applies the SQL files of a folder to a database.
//!
//! The job decides what runs. The image has the content of the files that can run or describe the layout,
//! and only the names of those that the job may have to warn about.
use std::fs;
use std::path::Path;

use anyhow::bail;
use minicloud_bundled::migrator;

use super::{Project, Provider, Tools};
use crate::{Job, Output, Plan, folder};

/// Besides SQL: the order of Drizzle's files, and the sign of Prisma's.
const DESCRIPTIONS: [&str; 2] = ["meta/_journal.json", "migration_lock.toml"];
/// The extensions of migrations that are programs.
const PROGRAMS: [&str; 10] = [
    "go", "java", "kt", "py", "js", "mjs", "cjs", "ts", "rb", "sh",
];
/// So many levels of folders are searched for SQL, to tell migrations from any other folder.
const SEARCH_DEPTH_MAX: usize = 3;

pub(super) struct Migrations;

impl Provider for Migrations {
    fn name(&self) -> &'static str {
        "migrations"
    }

    /// Beside a Dockerfile, SQL files are for a database of its own.
    fn detect(&self, project: &Project) -> anyhow::Result<Option<Plan>> {
        let step = "add the SQL files to the job that applies them";
        let is_own = are_in(&project.folder) && !project.has("Dockerfile");
        Ok(is_own.then(|| Plan::new(&Migrations, project, "*.sql", &[step])))
    }

    fn build(&self, plan: &mut Plan, _: &Tools, job: &Job) -> anyhow::Result<Output> {
        image(&plan.folder, job).map(Output::Image)
    }
}

fn image(migrations: &Path, job: &Job) -> anyhow::Result<Vec<u8>> {
    let shown = migrations.display();
    if is_of_alembic(migrations) {
        bail!(
            "{shown} has Alembic's migrations, which are programs; write them to a folder of their own \
             with 'alembic upgrade head --sql > FOLDER/alembic.sql', and build that"
        );
    }

    let is_wanted = |path: &Path| {
        let is_folder = !is_hidden(path) && migrations.join(path).is_dir();
        is_folder || (!is_hidden(path) && (is_sql(path) || is_setting(path) || is_program(path)))
    };
    let mut files = folder::read(migrations, job, is_wanted)?;
    if !files.keys().any(|path| can_run(Path::new(path))) {
        bail!(
            "{shown} has no migrations, only SQL files in its folders; build one of these, or name the \
             files NAME.sql, NAME/migration.sql, NAME/up.sql, or V1__NAME.sql as in Flyway"
        );
    }

    for (path, content) in &mut files {
        if !can_run(Path::new(path)) && !is_setting(Path::new(path)) {
            content.clear();
        }
    }
    folder::append(migrator(), &files)
}

/// Whether [`image`] is the one to accept or refuse this folder.
fn are_in(folder: &Path) -> bool {
    is_of_alembic(folder) || has_sql(folder, SEARCH_DEPTH_MAX)
}

fn has_sql(folder: &Path, depth: usize) -> bool {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten();
    let mut paths = entries.map(|entry| entry.path());
    paths.any(|path| {
        !is_hidden(&path) && (is_sql(&path) || (depth > 0 && has_sql(&path, depth - 1)))
    })
}

fn is_of_alembic(folder: &Path) -> bool {
    folder.join("env.py").is_file() && folder.join("versions").is_dir() && !has_sql(folder, 0)
}

/// Flyway's names have two underscores, and only it looks into all folders.
fn can_run(path: &Path) -> bool {
    let name = name_of(path).to_lowercase();
    let can_run_here = match path.iter().count() {
        1 => true,
        2 => name == "migration.sql" || name == "up.sql",
        _ => false,
    };
    is_sql(path) && (can_run_here || name.contains("__"))
}

fn is_sql(path: &Path) -> bool {
    name_of(path).to_lowercase().ends_with(".sql")
}

fn is_setting(path: &Path) -> bool {
    DESCRIPTIONS.iter().any(|one| path == Path::new(one)) || name_of(path).ends_with(".sql.conf")
}

fn is_program(path: &Path) -> bool {
    let name = name_of(path);
    let has_version = match name.strip_prefix('V') {
        Some(rest) => rest.contains("__"),
        None => path.iter().count() == 1 && name.starts_with(|first: char| first.is_ascii_digit()),
    };
    has_version
        && PROGRAMS
            .iter()
            .any(|one| path.extension() == Some(one.as_ref()))
}

fn is_hidden(path: &Path) -> bool {
    let name = name_of(path);
    name.starts_with('.') || name == "node_modules"
}

fn name_of(path: &Path) -> String {
    let name = path.file_name().unwrap_or_default();
    name.to_string_lossy().into_owned()
}
