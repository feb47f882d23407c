//! Decides which files of a folder are migrations, and puts them in the order of their tool.
//!
//! A file that must not run does not fail here. It gets an objection, which counts only for a database that
//! does not have the file yet.

use serde_json::Value;

use crate::folder::{self, Files, Migration};
use crate::marker::Style;
use crate::name::{Direction, Form, Name};
use crate::script::Script;

const DRIZZLE_JOURNAL: &str = "meta/_journal.json";
const PRISMA_LOCK: &str = "migration_lock.toml";
/// The extensions of migrations that are programs.
const PROGRAMS: [&str; 10] = [
    "go", "java", "kt", "py", "js", "mjs", "cjs", "ts", "rb", "sh",
];
/// The files that Flyway runs around the migrations, by the start of their names.
const FLYWAY_CALLBACKS: [&str; 8] = [
    "beforeMigrate",
    "beforeEachMigrate",
    "beforeRepeatables",
    "afterEachMigrate",
    "afterVersioned",
    "afterMigrate",
    "beforeConnect",
    "afterConnect",
];

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Tool {
    /// Files without a sign of a tool. The simple migrations of sqlx look like this too.
    #[default]
    Plain,
    Flyway,
    Goose,
    Dbmate,
    /// golang-migrate, or the reversible migrations of sqlx.
    UpFiles,
    Diesel,
    Prisma,
    Drizzle,
}

#[derive(Default)]
pub struct Layout {
    pub tool: Tool,
    pub entries: Vec<Entry>,
    /// The paths of the files that undo a migration.
    pub undos: Vec<String>,
    /// The paths of the other files that never run, each with the reason.
    pub left_out: Vec<(String, &'static str)>,
}

pub struct Entry {
    pub migration: Migration,
    pub name: Name,
    /// For the checksums of other tools.
    pub bytes: Vec<u8>,
    /// Why it must not run.
    pub objection: Option<String>,
    /// Its position in Drizzle's journal, and its time there in Unix milliseconds.
    pub journal: Option<(usize, u64)>,
}

impl Layout {
    pub fn of(mut files: Files) -> Result<Self, String> {
        let content = files.remove(DRIZZLE_JOURNAL);
        let content = content.filter(|content| !content.as_ref().is_ok_and(Vec::is_empty));
        let journal = content.map(journal).transpose()?;
        let paths = Vec::from_iter(files.keys().cloned());
        let mut sql_names = Vec::from_iter(paths.iter().map(|path| Name::of(path)));
        sql_names.retain(|name| name.extension == "sql");

        let (mut layout, mut programs) = (Self::default(), Vec::new());
        for path in paths {
            let name = Name::of(&path);
            if name.extension == "sql" {
                let content = files.remove(&path).expect("the path is a key");
                let mut entry = Entry::read(&path, content);
                entry.journal =
                    journal
                        .iter()
                        .flatten()
                        .enumerate()
                        .find_map(|(index, (listed, when))| {
                            (*listed == path).then_some((index, *when))
                        });
                layout.add(entry, &sql_names);
            } else if PROGRAMS.contains(&name.extension.as_str())
                && (name.number().is_some() || name.is_of_flyway())
                && !name.stem.ends_with("_test")
            {
                programs.push(path);
            }
        }

        for (path, _) in journal.iter().flatten() {
            if !layout.entries.iter().any(|entry| entry.path() == path) {
                return Err(format!(
                    "{DRIZZLE_JOURNAL} lists {path}, which is missing: restore it"
                ));
            }
        }
        layout.tool = match journal {
            Some(_) => Tool::Drizzle,
            None => layout.detect(&files),
        };

        layout.add_programs(programs);
        layout.leave_out_strangers();
        if layout.entries.is_empty() {
            let advice = "add a file such as 0001_tables.sql";
            return Err(format!("the image has no migrations: {advice}"));
        }
        if layout.tool == Tool::Flyway {
            for entry in &mut layout.entries {
                entry.check_for_flyway(&files);
            }
        }
        layout.sort();
        Ok(layout)
    }

    fn add(&mut self, mut entry: Entry, all: &[Name]) {
        let path = entry.path().to_owned();
        let says_forward = entry.migration.script.has_up_marker || entry.journal.is_some();

        match entry.name.direction(all) {
            Direction::Undo if entry.journal.is_none() => return self.undos.push(path),
            _ if entry.name.form == Form::Nested && entry.journal.is_none() => {
                let reason = "in a folder, only migration.sql, up.sql and Flyway's files do";
                return self.left_out.push((path, reason));
            }
            Direction::Doubtful if !says_forward => entry.object(format!(
                "{path} has the name of a file that undoes a migration: \
                 remove it if it does, and otherwise rename it, with the same version"
            )),
            _ => {}
        }
        self.entries.push(entry);
    }

    fn detect(&self, files: &Files) -> Tool {
        let has = |form| self.entries.iter().any(|entry| entry.name.form == form);
        let mut numbered = Vec::from_iter(&self.entries);
        numbered.retain(|entry| entry.name.number().is_some());
        let styles = Vec::from_iter(numbered.iter().flat_map(|one| one.migration.script.style));
        let has_only = |style| !styles.is_empty() && styles.iter().all(|one| *one == style);

        if self.entries.iter().any(|entry| entry.name.is_of_flyway()) {
            Tool::Flyway
        } else if has(Form::Diesel) {
            Tool::Diesel
        } else if has(Form::Folder) && files.contains_key(PRISMA_LOCK) {
            Tool::Prisma
        } else if has_only(Style::Goose) {
            Tool::Goose
        } else if has_only(Style::Dbmate) {
            Tool::Dbmate
        } else if has(Form::UpFile) && !numbered.is_empty() {
            Tool::UpFiles
        } else {
            Tool::Plain
        }
    }

    /// goose and Flyway would run these, so the later files may need them.
    fn add_programs(&mut self, paths: Vec<String>) {
        for path in paths {
            let name = Name::of(&path);
            let is_of_goose = self.tool == Tool::Goose && name.form == Form::File;
            if name.is_of_flyway() || (is_of_goose && name.extension == "go") {
                let objection = format!("{path} is a program: write this migration in SQL");
                self.entries.push(Entry::read(&path, Err(objection)));
            } else {
                self.left_out.push((path, "it is not SQL"));
            }
        }
    }

    /// Takes out the files that the tool would not run, such as `schema.sql`.
    fn leave_out_strangers(&mut self) {
        for mut entry in std::mem::take(&mut self.entries) {
            let (path, name) = (entry.path().to_owned(), &entry.name);
            let is_numbered = name.number().is_some();
            let event = name.stem.split("__").next().unwrap_or_default();
            let is_callback = FLYWAY_CALLBACKS.iter().any(|one| event.starts_with(one));

            let reason = match self.tool {
                Tool::Plain => None,
                Tool::Drizzle if entry.journal.is_some() => None,
                Tool::Drizzle => Some("meta/_journal.json does not list it"),
                Tool::Flyway if name.is_of_flyway() || name.form == Form::Undo => None,
                Tool::Flyway if is_callback && !event.ends_with("Error") => {
                    entry.object(format!(
                        "{path} is a callback of Flyway, which the job does not run: \
                         move its statements to a migration"
                    ));
                    None
                }
                Tool::Flyway if is_numbered || (name.prefix == "v" && !name.version.is_empty()) => {
                    entry.object(format!(
                        "{path} is not named as Flyway's files beside it are: \
                         use a name such as V2__prices.sql"
                    ));
                    None
                }
                Tool::Flyway => Some("it is not named as Flyway's files beside it are"),
                _ if is_numbered || name.form != Form::File => None,
                _ => Some("its name does not begin with a version, unlike the others"),
            };
            match reason {
                Some(reason) => self.left_out.push((path, reason)),
                None => self.entries.push(entry),
            }
        }
    }

    fn sort(&mut self) {
        let entries = &mut self.entries;
        match self.tool {
            Tool::Drizzle => entries.sort_by_key(|entry| entry.journal),
            Tool::Diesel => entries.sort_by_key(|entry| entry.name.diesel_version()),
            Tool::Prisma | Tool::Dbmate => entries.sort_by_key(|entry| entry.name.stem.clone()),
            Tool::Flyway => entries.sort_by_key(|Entry { name, .. }| match name.form {
                Form::Repeatable => (true, Vec::new(), name.stem.replace('_', " ")),
                _ => (false, name.version.clone(), name.stem.clone()),
            }),
            Tool::Plain | Tool::Goose | Tool::UpFiles => entries.sort_by_key(|entry| {
                let (name, path) = (&entry.name, entry.path().to_owned());
                (name.prefix.clone(), name.version.clone(), path)
            }),
        }
    }

    /// Whether the tool takes two names for the same migration.
    pub fn is_same_version(&self, one: &Name, other: &Name) -> bool {
        match self.tool {
            Tool::Plain | Tool::Prisma | Tool::Drizzle => false,
            Tool::Flyway => one.form != Form::Repeatable && one.has_version_of(other),
            Tool::Diesel => one.diesel_version() == other.diesel_version(),
            Tool::Goose | Tool::Dbmate | Tool::UpFiles => {
                one.number().is_some() && one.number() == other.number()
            }
        }
    }
}

impl Entry {
    pub fn new(migration: Migration, bytes: Vec<u8>) -> Self {
        let objection = migration.script.objection.as_ref();
        Self {
            objection: objection.map(|reason| format!("{}:{reason}", migration.name)),
            name: Name::of(&migration.name),
            migration,
            bytes,
            journal: None,
        }
    }

    fn read(path: &str, content: Result<Vec<u8>, String>) -> Self {
        let (migration, bytes) = match content {
            Ok(bytes) => (Migration::new(path, &bytes), bytes),
            Err(reason) => (Err(reason), Vec::new()),
        };

        match migration {
            Ok(migration) => Self::new(migration, bytes),
            Err(reason) => {
                let (name, sha256, script) = (path.to_owned(), String::new(), Script::default());
                let unreadable = Migration {
                    name,
                    sha256,
                    script,
                };
                let mut entry = Self::new(unreadable, bytes);
                entry.object(reason);
                entry
            }
        }
    }

    pub fn path(&self) -> &str {
        &self.migration.name
    }

    /// An editor saves a new file before it has content, and `compose watch` runs the job at once.
    pub fn is_empty(&self) -> bool {
        let is_unreadable = self.migration.sha256.is_empty();
        self.migration.script.is_empty() && !is_unreadable
    }

    fn object(&mut self, reason: String) {
        self.objection.get_or_insert(reason);
    }

    /// Flyway reads settings for `NAME.sql` from `NAME.sql.conf`.
    fn check_for_flyway(&mut self, files: &Files) {
        let path = self.path().to_owned();
        let settings = files.get(&format!("{path}.conf"));
        let settings = settings.and_then(|content| folder::text(content.as_ref().ok()?));
        let settings = settings.unwrap_or_default().replace(' ', "");
        let has = |start: &str| settings.lines().any(|line| line.starts_with(start));

        if has("shouldExecute=") && !has("shouldExecute=true") {
            self.object(format!(
                "{path}.conf has shouldExecute, which the job does not support: remove it or {path}"
            ));
        }

        let mut statements = self.migration.script.statements.iter();
        let has_placeholder = |sql: &str| {
            sql.split_once("${")
                .is_some_and(|(_, rest)| rest.contains('}'))
        };
        if let Some(line) = statements.find_map(|one| has_placeholder(&one.sql).then_some(one.line))
            && !has("placeholderReplacement=false")
        {
            self.object(format!(
                "{path}:{line}: the job does not replace Flyway's placeholders: \
                 write the value, or put placeholderReplacement=false in {path}.conf"
            ));
        }
    }
}

/// Returns the path and the time of each migration.
fn journal(content: Result<Vec<u8>, String>) -> Result<Vec<(String, u64)>, String> {
    let read = |bytes: &[u8]| -> Option<Vec<_>> {
        let journal: Value = serde_json::from_str(&folder::text(bytes)?).ok()?;
        let entry = |one: &Value| {
            Some((
                format!("{}.sql", one["tag"].as_str()?),
                one["when"].as_u64()?,
            ))
        };
        journal["entries"].as_array()?.iter().map(entry).collect()
    };
    read(&content?)
        .ok_or_else(|| format!("{DRIZZLE_JOURNAL} is not a journal of Drizzle: restore it"))
}
