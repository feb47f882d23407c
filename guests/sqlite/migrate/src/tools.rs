//! The tables in which other tools record migrations, and which files their rows stand for.

use sha2::{Digest, Sha256, Sha384};

use crate::folder;
use crate::layout::Entry;
use crate::marker::Style;
use crate::name::{Form, version};

pub struct Table {
    pub name: &'static str,
    pub tool: &'static str,
    /// The columns by which it is recognised.
    pub columns: &'static str,
    /// Selects the fields of [`Row`].
    pub query: &'static str,
    kind: Kind,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Flyway,
    GolangMigrate,
    Sqlx,
    Diesel,
    Drizzle,
    Alembic,
    /// The key is the number of a file that has the comments of this style.
    Numbers(Style),
    /// The key is the name of a file or of its folder.
    Names,
}

/// Of two with the same name, the first that fits counts.
pub static TABLES: [Table; 13] = [
    Table {
        name: "flyway_schema_history",
        tool: "Flyway",
        columns: "installed_rank version script checksum success type",
        query: "SELECT coalesce(version, script), checksum, type, NOT success FROM flyway_schema_history \
            WHERE installed_rank IN (SELECT max(installed_rank) FROM flyway_schema_history \
            GROUP BY coalesce(version, script)) AND type NOT IN ('DELETE', 'SCHEMA') \
            AND (type NOT LIKE 'UNDO%' OR NOT success)",
        kind: Kind::Flyway,
    },
    Table {
        name: "goose_db_version",
        tool: "goose",
        columns: "id version_id is_applied",
        query: "SELECT version_id FROM goose_db_version WHERE is_applied AND version_id > 0 \
            AND id IN (SELECT max(id) FROM goose_db_version GROUP BY version_id)",
        kind: Kind::Numbers(Style::Goose),
    },
    Table {
        name: "schema_migrations",
        tool: "golang-migrate",
        columns: "version dirty",
        query: "SELECT version, '', '', dirty IN (1, 'true') FROM schema_migrations",
        kind: Kind::GolangMigrate,
    },
    Table {
        name: "schema_migrations",
        tool: "dbmate",
        columns: "version",
        query: "SELECT version FROM schema_migrations",
        kind: Kind::Numbers(Style::Dbmate),
    },
    Table {
        name: "_sqlx_migrations",
        tool: "sqlx",
        columns: "version checksum success",
        query: "SELECT version, lower(hex(checksum)), '', NOT success FROM _sqlx_migrations",
        kind: Kind::Sqlx,
    },
    Table {
        name: "__diesel_schema_migrations",
        tool: "Diesel",
        columns: "version",
        query: "SELECT version FROM __diesel_schema_migrations",
        kind: Kind::Diesel,
    },
    Table {
        name: "_prisma_migrations",
        tool: "Prisma",
        columns: "migration_name finished_at rolled_back_at",
        query: "SELECT migration_name, '', '', finished_at IS NULL FROM _prisma_migrations \
            WHERE rolled_back_at IS NULL",
        kind: Kind::Names,
    },
    Table {
        name: "__drizzle_migrations",
        tool: "Drizzle",
        columns: "hash created_at name",
        query: "SELECT CAST(created_at AS INTEGER), hash, \
            coalesce(name, strftime('%Y%m%d%H%M%S', created_at / 1000, 'unixepoch')) \
            FROM __drizzle_migrations",
        kind: Kind::Drizzle,
    },
    Table {
        name: "__drizzle_migrations",
        tool: "Drizzle",
        columns: "hash created_at",
        query: "SELECT CAST(created_at AS INTEGER), hash, \
            strftime('%Y%m%d%H%M%S', created_at / 1000, 'unixepoch') FROM __drizzle_migrations",
        kind: Kind::Drizzle,
    },
    Table {
        name: "alembic_version",
        tool: "Alembic",
        columns: "version_num",
        query: "SELECT version_num FROM alembic_version",
        kind: Kind::Alembic,
    },
    Table {
        name: "migrations",
        tool: "the package sqlite",
        columns: "id name up down",
        query: "SELECT id FROM migrations",
        kind: Kind::Numbers(Style::Words),
    },
    Table {
        name: "gorp_migrations",
        tool: "sql-migrate",
        columns: "id applied_at",
        query: "SELECT id FROM gorp_migrations",
        kind: Kind::Names,
    },
    Table {
        name: "d1_migrations",
        tool: "Wrangler",
        columns: "name applied_at",
        query: "SELECT name FROM d1_migrations",
        kind: Kind::Names,
    },
];

/// The content of one of these tables.
pub struct Ledger {
    pub table: &'static Table,
    rows: Vec<Row>,
}

struct Row {
    key: String,
    checksum: String,
    detail: String,
    has_failed: bool,
}

/// What a table says about a file.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    Unknown,
    Applied,
    /// It was applied with another content.
    Changed,
    /// The tool has passed over it, and would never run it.
    PassedOver,
    /// The table has its version, but the tool would not read such a file.
    Doubtful,
}

impl Ledger {
    pub fn new(table: &'static Table, rows: Vec<Vec<String>>) -> Self {
        let row = |values: Vec<String>| {
            let value = |index: usize| values.get(index).cloned().unwrap_or_default();
            Row {
                key: value(0),
                checksum: value(1),
                detail: value(2),
                has_failed: value(3) == "1",
            }
        };
        let rows = rows.into_iter().map(row).collect();
        Self { table, rows }
    }

    pub fn has_rows(&self) -> bool {
        !self.rows.is_empty()
    }

    /// The migration that the tool has begun and not finished.
    pub fn failed(&self) -> Option<&str> {
        let row = self.rows.iter().find(|row| row.has_failed)?;
        Some(&row.key)
    }

    /// The revisions at which Alembic has left the database.
    pub fn heads(&self) -> Option<Vec<&str>> {
        let keys = self.rows.iter().map(|row| row.key.as_str());
        (self.table.kind == Kind::Alembic).then(|| keys.collect())
    }

    /// Whether the tool never runs a file that is older than an applied one.
    pub fn needs_order(&self) -> bool {
        self.table.kind == Kind::GolangMigrate
    }

    pub fn verdict(&self, entry: &Entry) -> Verdict {
        let verdicts = Vec::from_iter(self.rows.iter().map(|row| self.compare(row, entry)));
        let ranked = [
            Verdict::Applied,
            Verdict::Changed,
            Verdict::PassedOver,
            Verdict::Doubtful,
        ];
        let best = ranked.into_iter().find(|one| verdicts.contains(one));
        best.unwrap_or(Verdict::Unknown)
    }

    fn compare(&self, row: &Row, entry: &Entry) -> Verdict {
        let (name, key) = (&entry.name, row.key.as_str());
        let numbers = name.number().zip(key.parse::<u128>().ok());
        let has_number = numbers.is_some_and(|(own, recorded)| own == recorded);
        let has_name = key == entry.path() || key == name.stem;
        let applied_or = |is_applied, other| match is_applied {
            true => Verdict::Applied,
            false => other,
        };

        match self.table.kind {
            Kind::Flyway => compare_for_flyway(row, entry),
            Kind::Drizzle => compare_for_drizzle(row, entry),
            Kind::GolangMigrate if numbers.is_some_and(|(own, last)| own <= last) => {
                applied_or(name.form == Form::UpFile, Verdict::Doubtful)
            }
            Kind::Sqlx if has_number => {
                applied_or(has_digest::<Sha384>(entry, &row.checksum), Verdict::Changed)
            }
            Kind::Diesel if key == name.diesel_version() => {
                applied_or(name.form == Form::Diesel, Verdict::Doubtful)
            }
            Kind::Numbers(style) if has_number => {
                let has_style = entry.migration.script.style == Some(style);
                applied_or(has_style || name.extension == "go", Verdict::Doubtful)
            }
            // People who write their own tool often choose the name of dbmate's table.
            Kind::Numbers(_) | Kind::Names if has_name => Verdict::Applied,
            _ => Verdict::Unknown,
        }
    }
}

fn compare_for_flyway(row: &Row, entry: &Entry) -> Verdict {
    let name = &entry.name;
    let has_checksum = || row.checksum.is_empty() || flyway_checksum(entry) == row.checksum;

    if name.form == Form::Repeatable {
        let script = row.key.rsplit(['/', '\\']).next().unwrap_or_default();
        return match script == format!("{}.sql", name.stem) && has_checksum() {
            true => Verdict::Applied,
            false => Verdict::Unknown,
        };
    }

    let recorded = version(&row.key);
    let is_baseline = row.detail.ends_with("BASELINE");
    let is_covered = name.version == recorded || (is_baseline && name.version < recorded);
    match name.form {
        _ if name.version.is_empty() || !is_covered => Verdict::Unknown,
        Form::Baseline => Verdict::Applied,
        Form::Versioned if is_baseline || name.extension != "sql" || has_checksum() => {
            Verdict::Applied
        }
        Form::Versioned => Verdict::Changed,
        _ => Verdict::Doubtful,
    }
}

/// Drizzle 0 runs what is newer than its last row. Drizzle 1 has a folder for each migration, whose name
/// begins with that time.
fn compare_for_drizzle(row: &Row, entry: &Entry) -> Verdict {
    let name = &entry.name;
    let has_hash = || has_digest::<Sha256>(entry, &row.checksum);

    match (entry.journal, row.key.parse::<u64>()) {
        (Some((_, when)), Ok(recorded)) if when == recorded => Verdict::Applied,
        (Some((_, when)), Ok(recorded)) if when < recorded && has_hash() => Verdict::Applied,
        (Some((_, when)), Ok(recorded)) if when < recorded => Verdict::PassedOver,
        (Some(_), _) => Verdict::Unknown,
        _ if row.detail == name.stem || row.detail == name.diesel_version() => Verdict::Applied,
        _ if name.form == Form::File && has_hash() => Verdict::Doubtful,
        _ => Verdict::Unknown,
    }
}

/// git can have changed the line ends since the tool read the file.
fn has_digest<D: Digest>(entry: &Entry, digest: &str) -> bool {
    let is_of = |bytes: &[u8]| guest_common::hex::lower(&D::digest(bytes)) == digest;
    let is_of_text =
        |text: String| is_of(text.as_bytes()) || is_of(text.replace('\n', "\r\n").as_bytes());
    is_of(&entry.bytes) || folder::text(&entry.bytes).is_some_and(is_of_text)
}

/// The CRC-32 of the text without its line ends, as a signed number.
fn flyway_checksum(entry: &Entry) -> String {
    let text = folder::text(&entry.bytes).unwrap_or_default();
    let sum = crc32fast::hash(text.replace(['\r', '\n'], "").as_bytes());
    sum.cast_signed().to_string()
}
