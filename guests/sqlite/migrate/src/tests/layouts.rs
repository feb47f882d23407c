//! Which files and which parts of them run on a new database, and in which order.

use super::*;

/// Each file only notes that it has run.
fn runs(paths: &[&str]) -> Result<String, String> {
    let server = server_with_runs();
    let texts = Vec::from_iter(paths.iter().map(|path| note(path)));
    let files = Vec::from_iter(paths.iter().copied().zip(texts.iter().map(String::as_str)));
    refusal_or(&server, &files).map(|_| query(&server, "select file from runs"))
}

#[test]
fn a_file_that_undoes_a_migration_never_runs() {
    for (up, down) in [
        ("1_notes.sql", "1_notes_down.sql"),
        ("1_notes_up.sql", "1_notes_down.sql"),
        ("1-notes-up.sql", "1-notes-DOWN.SQL"),
        ("1_notes.up.sql", "1_notes.down.sql"),
        ("1_notes.sql", "1_notes.rollback.sql"),
        ("1_notes.sql", "1_revert_notes.sql"),
        ("1_notes.sql", "down_1_notes.sql"),
        ("1_notes.sql", "down/1_notes.sql"),
        ("1notesUp.sql", "1notesDown.sql"),
        ("1.do.notes.sql", "1.undo.notes.sql"),
        ("1_scale_down_up.sql", "1_scale_down_down.sql"),
        ("V1__notes.sql", "U1__remove.sql"),
        ("1_notes/up.sql", "1_notes/down.sql"),
        ("1_notes/migration.sql", "1_notes/down.sql"),
    ] {
        assert_eq!(runs(&[up, down]).as_deref(), Ok(up), "{down}");
    }

    for (up, doubtful) in [
        ("1_notes.sql", "2_notes_down.sql"),
        ("1_notes.sql", "1_undo_it.sql"),
        ("1_notes.sql", "rollback.sql"),
        ("1_create_notes.sql", "1_drop_notes.sql"),
        ("1_notes.sql", "teardown.sql"),
        ("1_notes/migration.sql", "1_notes_down/migration.sql"),
        ("V1__notes.sql", "U2__other.sql"),
    ] {
        let error = runs(&[up, doubtful]).unwrap_err();
        assert!(
            error.starts_with(&format!("{doubtful} has the name")),
            "{error}"
        );
    }

    let ordinary = [
        "1_downloads.sql",
        "2_down_payments.sql",
        "3_drop_fax.sql",
        "4_cool_down.up.sql",
    ];
    assert_eq!(runs(&ordinary).unwrap(), ordinary.join(" "));
}

#[test]
fn the_part_that_undoes_a_migration_never_runs() {
    for (up, down) in [
        ("-- Up", "-- Down"),
        ("", "--   down"),
        ("-- Up Migration", "-- Down Migration"),
        ("--migrate:up", "--migrate:down transaction:false"),
        ("--+goose Up", "--\t+goose down"),
        ("-- +migrate Up notransaction", "-- +migrate Down"),
        ("-- !Ups", "-- !Downs"),
        ("/* up */", "/* ==== DOWN ==== */"),
        ("", "---- create above / drop below ----"),
        ("", "-- //@UNDO"),
    ] {
        let server = server();
        let text = format!("{up}\ncreate table t(a);\n\n{down}\ndrop table t;\n");
        run(&server, &[("1.sql", &text)]).unwrap();
        assert_eq!(query(&server, "select count(*) from t"), "0", "{down}");
    }

    let statements = |text: &str| {
        let script = Script::parse(text).unwrap();
        let all = Vec::from_iter(script.statements.into_iter().map(|one| one.sql));
        script.objection.map_or(Ok(all.join(" ")), Err)
    };
    for (text, expected) in [
        (
            "-- migrate:up\na;\n-- migrate:down\nb;\n-- migrate:up\nc;",
            "a c",
        ),
        ("-- Up\na\n-- Down\nb", "a"),
        (
            "a(\n-- up\nb,\n-- down\nc); d; -- down\ne",
            "a(\n-- up\nb,\n-- down\nc) d e",
        ),
        ("a;\n-- Down payments\nb;", "a b"),
        ("-- Revert that\ndrop a;", "drop a"),
        (
            "-- +goose Up\n-- +goose StatementBegin\na\n-- +goose StatementEnd\nb",
            "a b",
        ),
    ] {
        assert_eq!(statements(text).as_deref(), Ok(expected));
    }
    for text in [
        "a;\n-- Rollback\ndrop a;",
        "a;\n-- Down: remove the table\ndrop a;",
        "a;\n-- +goose Up\nb;",
        "-- +goose Up\n-- +goose ENVSUB ON\na;",
    ] {
        assert!(statements(text).unwrap_err().starts_with("2: "), "{text}");
    }
}

#[test]
fn files_run_in_the_order_of_their_tool() {
    for paths in [
        &[
            "V1__a.sql",
            "V2__b.sql",
            "z/V2.1__c.sql",
            "V2_2__d.sql",
            "a/b/V2.10__e.sql",
            "R__a.sql",
        ][..],
        &["1.2_a.sql", "1.10_b.sql", "2_c.SQL", "10_d.sql", "seed.sql"],
        &["2024-1-5_a.sql", "2024-01-20_b.sql", "2024-10-01_c.sql"],
        &["9_a.up.sql", "10_b.up.sql"],
        &[
            "00000000000000_a/up.sql",
            "20170101000000_b/up.sql",
            "2026-01-31-140000_c/up.sql",
        ],
    ] {
        assert_eq!(runs(paths).unwrap(), paths.join(" "));
    }

    let prisma = [
        "0_init/migration.sql",
        "20240101120000_a/migration.sql",
        "20240201_b/migration.sql",
    ];
    let with_lock = [&prisma[..], &["migration_lock.toml"]].concat();
    assert_eq!(runs(&with_lock).unwrap(), prisma.join(" "));

    let baselines = [
        "V1__a.sql",
        "B1__a.sql",
        "V2__b.sql",
        "B2__b.sql",
        "V3__c.sql",
    ];
    assert_eq!(runs(&baselines).unwrap(), "B2__b.sql V3__c.sql");

    for (paths, reason) in [
        (["V1__a.sql", "V1.0__b.sql"], "the same version"),
        (["1_a.up.sql", "01_b.up.sql"], "the same version"),
        (["9_a/up.sql", "10_b/up.sql"], "the same length"),
        (["V1__a.sql", "V2_b.sql"], "not named as Flyway's"),
        (["V1__a.sql", "afterMigrate.sql"], "callback"),
        (["V1__a.sql", "V2__b.java"], "is a program"),
        (["V1__a.sql", "V2__${b}.sql"], "placeholders"),
    ] {
        let error = runs(&paths).unwrap_err();
        assert!(error.contains(reason), "{error}");
    }
}

#[test]
fn sql_that_does_not_run_gets_a_warning() {
    let journal =
        r#"{"entries": [{"tag": "0001_calm_down", "when": 1}, {"tag": "0000_b", "when": 2}]}"#;
    let (server, first, second) = (server_with_runs(), note("first"), note("second"));
    let files = [
        ("meta/_journal.json", journal),
        ("0001_calm_down.sql", &first),
        ("0000_b.sql", &second),
        ("0002_abandoned.sql", "nonsense"),
        ("old/1.sql", ""),
    ];

    let log = run(&server, &files).unwrap();
    assert_eq!(query(&server, "select file from runs"), "first second");
    for path in ["0002_abandoned.sql", "old/1.sql"] {
        assert!(
            log.contains(&format!("warning: {path} does not run")),
            "{log}"
        );
    }
    assert!(
        run(&server, &files[..2])
            .unwrap_err()
            .contains("0000_b.sql, which is missing")
    );
}

#[test]
fn no_statement_deletes_the_rows_of_another_table_by_accident() {
    let tables = "create table p(id integer primary key, fax); insert into p values (1, 0);
        create table c(p references p on delete cascade); insert into c values (1)";

    for text in [
        "create temp table saved as select id from p; drop table p;
         create table p(id integer primary key); insert into p select id from saved; drop table saved",
        "insert or replace into p values (1, 1)",
        "-- +goose Up\ndelete from p; insert into p values (1, 1)",
        "-- +goose NO TRANSACTION\n-- +goose Up\nvacuum;",
    ] {
        let server = server();
        let log = run(&server, &[("1.sql", tables), ("2.sql", text)]).unwrap();
        assert!(log.contains("applied 2.sql") && !log.contains("warning"), "{log}");
        assert_eq!(query(&server, "select count(*) from c"), "1", "{text}");
    }

    let server = server();
    let error = run(&server, &[("1.sql", tables), ("2.sql", "drop table p")]).unwrap_err();
    assert!(
        error.starts_with("2.sql: a row of c would refer"),
        "{error}"
    );

    // A row that referred to a missing one before stops nothing.
    execute(
        &server,
        "pragma foreign_keys = off; insert into c values (7)",
    );
    run(&server, &[("2.sql", "replace into p values (1, 2)")]).unwrap();
}

#[test]
fn a_large_file_is_one_transaction_and_has_limits() {
    let server = server();
    let rows = |count| "insert into t values (1);\n".repeat(count);
    let error = run(&server, &[TABLE, ("2.sql", &(rows(2500) + "nonsense"))]).unwrap_err();
    assert!(error.starts_with("2.sql:2501: "), "{error}");

    let error = run(&server, &[TABLE, ("2.sql", &rows(65_537))]).unwrap_err();
    assert_eq!(
        error,
        "2.sql:65537: the file has more than 65536 statements: split it"
    );
    run(&server, &[TABLE, ("2.sql", &rows(2500))]).unwrap();
    assert_eq!(query(&server, "select count(*) from t"), "2500");

    let root = std::env::temp_dir().join(format!("large migration {}", std::process::id()));
    std::fs::create_dir_all(&root).unwrap();
    let file = std::fs::File::create(root.join("1.sql")).unwrap();
    file.set_len((16 << 20) + 1).unwrap();
    let error = migrations_in(&root).err();
    std::fs::remove_dir_all(root).unwrap();
    assert_eq!(error.unwrap(), "1.sql is larger than 16 MiB: split it");
}
