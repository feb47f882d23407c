//! Tests of the job against the real server, in one process.

mod histories;
mod layouts;

use std::path::Path;
use std::time::Duration;

use sqlite_server::server::Server;
use sqlite_server::{pipeline, platform};

use crate::client::{Host, Stream, rows, statement};
use crate::folder::{self, Migration};
use crate::layout::{Entry, Layout};
use crate::script::Script;
use crate::settings::Settings;

type Files<'a> = &'a [(&'a str, &'a str)];
/// Runs after the server has answered the request with this number. Returns whether the response arrives.
type Network<'a> = &'a dyn Fn(usize) -> bool;

const TABLE: (&str, &str) = ("1.sql", "create table t(a)");
const ROW: (&str, &str) = ("2.sql", "insert into t values (1)");

struct TestHost<'a> {
    server: &'a Server,
    network: Network<'a>,
    requests: usize,
    log: String,
}

impl Host for TestHost<'_> {
    fn post(&mut self, body: &[u8]) -> Result<(u16, Vec<u8>), String> {
        let response = match platform::run(pipeline::answer(self.server, body.to_vec())) {
            Ok((body, _)) => (200, body),
            Err(error) => (error.status(), error.to_json().into()),
        };
        self.requests += 1;
        let arrives = (self.network)(self.requests);
        arrives.then_some(response).ok_or("lost".into())
    }

    fn now(&self) -> Duration {
        platform::now()
    }

    fn sleep(&mut self, time: Duration) {
        platform::pass(time);
    }

    fn log(&mut self, line: &str) {
        self.log.push_str(line);
        self.log.push('\n');
    }
}

fn server() -> Server {
    platform::erase_volume();
    Server::new(sqlite_server::settings::Settings::read(|_| None).unwrap()).unwrap()
}

fn host<'a>(server: &'a Server, network: Network<'a>) -> TestHost<'a> {
    TestHost {
        server,
        network,
        requests: 0,
        log: String::new(),
    }
}

fn migrate_over(server: &Server, files: Files, network: Network) -> Result<(), String> {
    let read = |(name, text): &(&str, &str)| Migration::new(name, text.as_bytes());
    let migrations = files.iter().map(read).collect::<Result<Vec<_>, _>>()?;
    let entry = |migration| Entry::new(migration, Vec::new());
    let layout = Layout {
        entries: migrations.into_iter().map(entry).collect(),
        ..Layout::default()
    };
    crate::apply::layout(&mut host(server, network), &layout, Duration::from_secs(60))
}

/// The paths of the migrations in a folder, in their order.
fn migrations_in(folder: &Path) -> Result<Vec<String>, String> {
    let entries = Layout::of(folder::files(folder)?)?.entries.into_iter();
    let checked = |entry: Entry| entry.objection.map_or(Ok(entry.migration.name), Err);
    entries.map(checked).collect()
}

fn migrate(server: &Server, files: Files) -> Result<(), String> {
    migrate_over(server, files, &|_| true)
}

/// Runs the job on a folder with these files, and returns its output.
fn run(server: &Server, files: Files) -> Result<String, String> {
    let file = |(path, text): &(&str, &str)| ((*path).to_owned(), Ok(text.as_bytes().to_vec()));
    run_files(server, files.iter().map(file).collect())
}

fn run_files(server: &Server, files: folder::Files) -> Result<String, String> {
    let mut host = host(server, &|_| true);
    crate::apply::layout(&mut host, &Layout::of(files)?, Duration::from_secs(60))?;
    Ok(host.log)
}

/// Like [`run`], and checks that a failure has changed nothing.
fn refusal_or(server: &Server, files: Files) -> Result<String, String> {
    let state = || {
        query(
            server,
            "select name from sqlite_schema union all select file from runs",
        )
    };
    let before = state();
    run(server, files).inspect_err(|error| assert_eq!(state(), before, "{error}"))
}

fn server_with_runs() -> Server {
    let server = server();
    execute(&server, "create table runs(file)");
    server
}

/// A migration that adds a row to the table `runs`.
fn note(text: &str) -> String {
    format!("insert into runs values ('{text}')")
}

fn execute(server: &Server, sql: &str) {
    let statements = sql.split(';').map(|one| statement(one, &[])).collect();
    let result = Stream::new(&mut host(server, &|_| true)).once("", statements);
    assert!(result.is_ok(), "{sql}");
}

fn query(server: &Server, sql: &str) -> String {
    let mut host = host(server, &|_| true);
    let steps = Stream::new(&mut host).batch(vec![statement(sql, &[])]);
    rows(&steps.ok().unwrap().ok().unwrap()[0])
        .concat()
        .join(" ")
}

#[test]
fn each_file_is_applied_once_and_must_not_change() {
    let server = server();
    migrate(&server, &[TABLE]).unwrap();
    migrate(&server, &[TABLE, ROW]).unwrap();
    migrate(&server, &[TABLE, ROW]).unwrap();
    migrate(&server, &[TABLE]).unwrap();

    let changed = [("0.sql", ROW.1), TABLE, ("2.sql", "select 1")];
    let error = migrate(&server, &changed).unwrap_err();
    assert!(error.starts_with("2.sql has changed"), "{error}");
    assert_eq!(query(&server, "select count(*) from t"), "1");
}

#[test]
fn a_file_without_statements_can_get_them_later() {
    let server = server();
    for text in ["", "-- adds a row\n", ROW.1] {
        migrate(&server, &[TABLE, (ROW.0, text)]).unwrap();
    }
    assert_eq!(query(&server, "select count(*) from t"), "1");
    assert!(migrate(&server, &[TABLE, (ROW.0, "")]).is_err());
}

#[test]
fn a_failure_names_its_line_and_undoes_its_file() {
    let server = server();
    let broken = "BEGIN;\ninsert into t values (1);\nCOMMIT;\n-- a; b\ninsert into u\nvalues (1);";
    let error = migrate(&server, &[TABLE, ("2.sql", broken)]).unwrap_err();

    assert_eq!(error, "2.sql:5: no such table: u");
    assert_eq!(query(&server, "select count(*) from t"), "0");
    assert_eq!(
        query(&server, "select name from minicloud_migrations"),
        "1.sql"
    );
}

#[test]
fn a_lost_response_applies_nothing_twice() {
    for lost in 1..=16 {
        let server = server();
        migrate_over(&server, &[TABLE, ROW], &|number| number != lost).unwrap();
        assert_eq!(query(&server, "select count(*) from t"), "1", "{lost}");
    }

    let error = migrate_over(&server(), &[TABLE], &|_| false).unwrap_err();
    assert!(
        error.contains("not been available for 60 s (lost)"),
        "{error}"
    );
}

#[test]
fn another_job_can_run_at_any_moment() {
    for moment in 1..=16 {
        let server = server();
        let overtake = |number| number != moment || migrate(&server, &[TABLE, ROW]).is_ok();
        migrate_over(&server, &[TABLE, ROW], &overtake).unwrap();
        assert_eq!(query(&server, "select count(*) from t"), "1", "{moment}");
    }
}

#[test]
fn a_rebuilt_table_keeps_the_rows_that_refer_to_it() {
    let tables = "create table p(id integer primary key); insert into p values (1);
        create table c(p references p on delete cascade); insert into c values (1)";
    let rebuild = "CREATE TABLE `new`(id integer primary key, b)--> statement-breakpoint
        INSERT INTO `new` SELECT id, 2 FROM p;--> statement-breakpoint
        DROP TABLE p; ALTER TABLE `new` RENAME TO p; PRAGMA foreign_keys=ON;";
    let server = server();
    migrate(&server, &[("1.sql", tables), ("2.sql", rebuild)]).unwrap();
    assert_eq!(query(&server, "select p, b from c join p"), "1 2");

    let orphan = ("3.sql", "PRAGMA foreign_keys=OFF; delete from p");
    let error = migrate(&server, &[orphan]).unwrap_err();
    assert!(
        error.starts_with("3.sql: a row of c would refer"),
        "{error}"
    );

    migrate(&server, &[("3.sql", "delete from p")]).unwrap();
    assert_eq!(query(&server, "select count(*) from c"), "0");
}

#[test]
fn semicolons_in_quotes_comments_and_triggers_end_nothing() {
    let statements = [
        "select 'a;''b', \"c;\", `d;`, [e;] /* ; */ from ü",
        "CREATE TRIGGER x AFTER INSERT ON t BEGIN select case 1 when 1 then 2 end; select 3; END",
        "rollback to a",
    ];
    let text = format!(
        "{};;\n-- migrate:down\ndrop table t;",
        statements.join(";\n")
    );
    let script = Script::parse(&text).unwrap();
    assert_eq!(
        Vec::from_iter(script.statements.iter().map(|one| &one.sql)),
        statements
    );

    assert!(Script::parse("\nrollback;").unwrap_err().starts_with("2: "));
    for (end, _) in text.char_indices() {
        Script::parse(&text[..end]).ok();
    }
}

#[test]
fn encodings_and_line_ends_do_not_change_a_file() {
    let sha256 = |bytes: &[u8]| Migration::new("a.sql", bytes).map(|one| one.sha256);
    let saved = "\u{feff}select 'ü';\r\n";
    let utf16 = Vec::from_iter(saved.encode_utf16().flat_map(u16::to_le_bytes));

    let plain = sha256("select 'ü';\n".as_bytes());
    assert_eq!(sha256(saved.as_bytes()), plain);
    assert_eq!(sha256(&utf16), plain);
    assert!(sha256(b"select '\xfc'").unwrap_err().contains("UTF-8"));
}

#[test]
fn files_are_ordered_by_their_numbers() {
    let root = std::env::temp_dir().join(format!("migrations ü {}", std::process::id()));
    let found = ["1 a.sql", "02_b.SQL", "3_c/migration.sql", "10_d.sql"];
    let ignored = ["meta/_journal.json", "1 a.down.sql", "._1.sql", "README.md"];
    for name in found.iter().chain(&ignored) {
        std::fs::create_dir_all(root.join(Path::new(name).parent().unwrap())).unwrap();
        std::fs::write(root.join(name), "").unwrap();
    }

    let (all, none) = (migrations_in(&root), migrations_in(&root.join("meta")));
    std::fs::remove_dir_all(root).unwrap();
    assert_eq!(all.unwrap(), found);
    assert!(none.err().unwrap().contains("no migrations"));
}

#[test]
fn the_url_is_checked() {
    let read = |url: &str| Settings::read(|name| (name == "DATABASE_URL").then(|| url.to_owned()));
    let settings = read("http://db:8080/a/\n").unwrap();
    assert_eq!(
        (&*settings.authority, &*settings.path),
        ("db:8080", "/a/v2/pipeline")
    );

    for url in [
        "",
        "db",
        "file:a.db",
        "http://",
        "http://a:secret@db",
        "http://d b",
    ] {
        let error = read(url).unwrap_err();
        assert!(
            error.contains("DATABASE_URL") && !error.contains("secret"),
            "{error}"
        );
    }
}

#[test]
fn a_file_with_only_cr_as_its_line_end_is_the_same_migration() {
    let sha256 = |text: &str| Migration::new("a.sql", text.as_bytes()).unwrap().sha256;
    assert_eq!(sha256("-- a\rselect 1;\r"), sha256("-- a\nselect 1;\n"));
    assert_ne!(sha256("select '\r';\n"), sha256("select '\n';\n"));
}

#[test]
fn a_scrub_runs_all_its_files_each_time_and_leaves_the_history_alone() {
    let server = server();
    migrate(&server, &[TABLE]).unwrap();
    let scrub = |text: &str| {
        let files = [("1.sql".to_owned(), Ok(text.as_bytes().to_vec()))];
        crate::apply::scrub_layout(&mut host(&server, &|_| true), &Layout::of(files.into())?)
    };

    scrub(ROW.1).unwrap();
    scrub(ROW.1).unwrap();
    assert!(
        scrub("delete from t; delete from missing")
            .unwrap_err()
            .contains("1.sql:1")
    );
    migrate(&server, &[TABLE]).unwrap();
    assert_eq!(query(&server, "select count(*) from t"), "2");
}
