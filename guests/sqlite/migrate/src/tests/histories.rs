//! Databases that another tool, the job of 0.4 or an earlier run has migrated.

use sqlite_server::transfer::Import;

use super::*;

const OLD: &str = "insert into runs values ('old')";
const NEW: &str = "insert into runs values ('new')";
const OLD_SHA384: &str = "ca7e95d8ccafbd7d433bce5c8b5566013f21ac3cebb0cf0dd2b6d479df61d08974a8243f816b50309aa542e6f4bccfdb";
const OLD_CRC32: i32 = -665_692_575;

const FLYWAY: &str =
    "create table flyway_schema_history(installed_rank, version, type, script, checksum, success)";
const GOOSE: &str = "create table goose_db_version(id integer primary key, version_id, is_applied)";
const GOLANG_MIGRATE: &str = "create table schema_migrations(version uint64, dirty bool)";
const SQLX: &str = "create table _sqlx_migrations(version, success, checksum)";
const PRISMA: &str = "create table _prisma_migrations(migration_name, finished_at, rolled_back_at)";
const DRIZZLE: &str = "create table __drizzle_migrations(id, hash, created_at numeric)";
const JOURNAL: &str =
    r#"{"entries": [{"tag": "0000_a", "when": 5}, {"tag": "0001_b", "when": 6}]}"#;

/// Runs a folder with an old and a new file, twice, and returns which of them have run.
fn continued(
    table: &str,
    rows: &str,
    marker: &str,
    [old, new]: [&str; 2],
) -> Result<String, String> {
    let server = server_with_runs();
    let name = table.split([' ', '(']).nth(2).unwrap();
    execute(
        &server,
        &format!("{table}; insert into {name} values {rows}"),
    );

    let texts = [OLD, NEW].map(|text| format!("{marker}{text}"));
    let mut files = vec![(old, texts[0].as_str()), (new, texts[1].as_str())];
    if old == "0000_a.sql" {
        files.push(("meta/_journal.json", JOURNAL));
    }
    for _ in 0..2 {
        refusal_or(&server, &files)?;
    }
    Ok(query(&server, "select file from runs"))
}

#[test]
fn the_job_goes_on_where_another_tool_has_stopped() {
    let (flyway, plain) = (["V1.1__a.sql", "V2__b.sql"], ["001_a.sql", "002_b.sql"]);
    let folders = [
        "20240101000000_a/migration.sql",
        "20240102000000_b/migration.sql",
    ];
    let undone = "(2, '2', 'SQL', '', 0, 1), (3, '2', 'UNDO_SQL', '', 0, 1)";

    for (table, rows, marker, paths) in [
        (
            FLYWAY,
            &*format!("(1, '1.1', 'SQL', '', {OLD_CRC32}, 1), {undone}"),
            "",
            flyway,
        ),
        (FLYWAY, "(1, '1.5', 'BASELINE', '', null, 1)", "", flyway),
        (
            FLYWAY,
            &format!("(1, null, 'SQL', 'R__a.sql', {OLD_CRC32}, 1)"),
            "",
            ["R__a.sql", "R__b.sql"],
        ),
        (
            GOOSE,
            "(1, 0, 1), (2, 1, 1), (3, 2, 1), (4, 2, 0)",
            "-- +goose Up\n",
            plain,
        ),
        (
            "create table schema_migrations(version)",
            "('001')",
            "-- migrate:up\n",
            plain,
        ),
        (GOLANG_MIGRATE, "(5, 0)", "", ["3_a.up.sql", "6_b.up.sql"]),
        (SQLX, &format!("(1, 1, x'{OLD_SHA384}')"), "", plain),
        (
            "create table __diesel_schema_migrations(version, run_on)",
            "('20260131140000', 0)",
            "",
            ["2026-01-31-140000_a/up.sql", "2026-02-01-090000_b/up.sql"],
        ),
        (
            PRISMA,
            "('20240101000000_a', 1, null), ('20240102000000_b', null, 1)",
            "",
            folders,
        ),
        (DRIZZLE, "(1, '', 5)", "", ["0000_a.sql", "0001_b.sql"]),
        (DRIZZLE, "(1, '', 1704067200123)", "", folders),
        (
            "create table __drizzle_migrations(hash, created_at, name)",
            "('', 1, '20240101000000_a')",
            "",
            folders,
        ),
        (
            "create table migrations(id, name, up, down)",
            "(1, '', '', '')",
            "-- Up\n",
            plain,
        ),
        (
            "create table gorp_migrations(id, applied_at)",
            "('001_a.sql', 0)",
            "",
            plain,
        ),
        (
            "create table d1_migrations(name, applied_at)",
            "('001_a.sql', 0)",
            "",
            plain,
        ),
    ] {
        assert_eq!(
            continued(table, rows, marker, paths).as_deref(),
            Ok("new"),
            "{table} {rows}"
        );
    }

    let unrelated = continued(
        "create table migrations(id, bird)",
        "(1, 'stork')",
        "",
        plain,
    );
    assert_eq!(unrelated.unwrap(), "old new");
}

#[test]
fn what_another_tool_would_refuse_is_refused() {
    let (flyway, plain) = (["V1__a.sql", "V2__b.sql"], ["1_a.sql", "2_b.sql"]);
    for (table, rows, marker, paths, reason) in [
        (
            FLYWAY,
            "(1, '1', 'SQL', '', 7, 1)",
            "",
            flyway,
            "changed since Flyway",
        ),
        (
            FLYWAY,
            "(1, '1', 'SQL', '', 7, 0)",
            "",
            flyway,
            "not finished",
        ),
        (SQLX, "(1, 1, x'00')", "", plain, "changed since sqlx"),
        (GOLANG_MIGRATE, "(1, 1)", "", plain, "not finished"),
        (PRISMA, "('1_a', null, null)", "", plain, "not finished"),
        (
            GOOSE,
            "(1, 2, 1)",
            "-- +goose Up\n",
            plain,
            "the later 2_b.sql is applied",
        ),
        (GOOSE, "(1, 1, 1)", "", plain, "not in the format of goose"),
    ] {
        let error = continued(table, rows, marker, paths).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn the_table_of_alembic_says_how_much_of_its_script_runs() {
    let first = "CREATE TABLE alembic_version (version_num TEXT);
        -- Running upgrade  -> a1
        insert into runs values ('a1'); INSERT INTO alembic_version VALUES ('a1');";
    let both = format!(
        "{first}
        -- Running upgrade a1 -> b2
        insert into runs values ('b2'); UPDATE alembic_version SET version_num='b2';"
    );

    let server = server_with_runs();
    for text in [first, &both, &both, first] {
        run(&server, &[("alembic.sql", text)]).unwrap();
    }
    assert_eq!(query(&server, "select file from runs"), "a1 b2");

    let server = server_with_runs();
    execute(
        &server,
        "create table alembic_version(version_num); insert into alembic_version values ('z9')",
    );
    assert!(
        refusal_or(&server, &[("alembic.sql", &both)])
            .unwrap_err()
            .contains("revision z9")
    );
    execute(&server, "update alembic_version set version_num = 'a1'");
    run(&server, &[("alembic.sql", &both)]).unwrap();
    assert_eq!(query(&server, "select file from runs"), "b2");
}

#[test]
fn a_renamed_file_does_not_run_again() {
    let server = server_with_runs();
    run(&server, &[("1_a.sql", OLD)]).unwrap();
    let error = refusal_or(&server, &[("2_a.sql", OLD)]).unwrap_err();
    assert!(error.contains("applied under the name 1_a.sql"), "{error}");
    let error = refusal_or(&server, &[("1_b.up.sql", NEW)]).unwrap_err();
    assert!(error.contains("has the version of 1_a.sql"), "{error}");
    run(&server, &[("0001_better.sql", OLD)]).unwrap();

    // Two services can each have a folder for one database.
    run(&server, &[("1_other.sql", NEW)]).unwrap();
    execute(
        &server,
        "update minicloud_migrations set sha256 = '' where name = '1_other.sql'",
    );
    run(&server, &[("1_other.sql", "select 'changed'")]).unwrap();
    assert_eq!(query(&server, "select file from runs"), "old new");
}

#[test]
fn a_repeatable_file_runs_after_each_change_and_a_late_baseline_never() {
    let server = server_with_runs();
    for text in [OLD, OLD, NEW, NEW] {
        run(&server, &[("R__views.sql", text)]).unwrap();
    }
    run(
        &server,
        &[("B2__all.sql", "nonsense"), ("V2__b.sql", &note("V2"))],
    )
    .unwrap();
    assert_eq!(query(&server, "select file from runs"), "old new V2");
}

/// Imports a database that the released program has migrated, and runs its folder with one more file.
fn after_0_4(name: &str, new: &str) -> (String, String) {
    let golden = Path::new(env!("CARGO_MANIFEST_DIR")).join("golden/v0.4");
    let server = server();
    let mut import = Import::begin(&server).unwrap();
    import
        .append(&std::fs::read(golden.join(format!("{name}.db"))).unwrap())
        .unwrap();
    platform::run(import.finish()).unwrap();

    let mut files = folder::files(&golden.join(name)).unwrap();
    files.insert(new.to_owned(), Ok(NEW.into()));
    let log = run_files(&server, files).unwrap();

    // The job of 0.4 can still add its records.
    execute(
        &server,
        "INSERT INTO minicloud_migrations (name, sha256) VALUES ('99.sql', 'ab')",
    );
    (query(&server, "select file from runs"), log)
}

#[test]
fn the_job_goes_on_where_0_4_has_stopped() {
    let (runs, log) = after_0_4("plain", "11_new.sql");
    assert_eq!(runs, "1 2 3 3 down 4 4 down 10 new");
    assert!(!log.contains("warning"), "{log}");

    let (runs, log) = after_0_4("flyway", "V3__new.sql");
    assert_eq!(runs, "R U1 V1 V2.1 V2 after new");
    assert!(!log.contains("warning"), "{log}");
}
