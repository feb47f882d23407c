//! What survives a loss of power and a full disk; export and import.

use super::*;
use crate::platform::{DISK, erase_volume, lose_power, run, run_all};
use crate::transfer::{Export, Import};

fn fail_after(calls: Option<usize>) {
    DISK.with(|disk| disk.calls_left.set(calls));
}

fn set_full(is_full: bool) {
    DISK.with(|disk| disk.is_full.set(is_full));
}

fn export(server: &Server) -> Vec<u8> {
    let mut receiver = Receiver::new(usize::MAX);
    let export = run(Export::begin(server)).unwrap();
    let length = export.length;

    assert_eq!(sql(server, "insert into t values ('later')"), "");
    run(export.send(&mut receiver)).unwrap();
    assert_eq!(receiver.bytes.len() as u64, length);
    receiver.bytes
}

fn import(server: &Server, file: &[u8]) -> Result<()> {
    let mut import = Import::begin(server)?;
    import.append(file)?;
    run(import.finish())
}

/// Runs `work` with a disk that stops after 0, 1, 2, ... calls, until it succeeds. `check` then gets its
/// result and a new server, once after the end of the process and once after a loss of power.
fn crash_everywhere<T>(work: impl Fn(usize) -> (T, bool), check: impl Fn(&Server, T)) {
    for calls in 0.. {
        let mut has_finished = false;
        for crash in [|| (), lose_power] {
            erase_volume();
            let result;
            (result, has_finished) = work(calls);

            crash();
            fail_after(None);
            let server = server();
            assert_eq!(sql(&server, "pragma integrity_check"), "ok", "{calls}");
            check(&server, result);
        }
        if has_finished {
            return assert!(calls > 5);
        }
    }
}

#[test]
fn acknowledged_commits_survive_a_crash_at_any_moment() {
    let insert = "insert into t values (zeroblob(5000))";
    let texts = [
        "create table t(a)",
        insert,
        "pragma wal_checkpoint",
        insert,
        insert,
    ];

    let work = |calls| {
        fail_after(Some(calls));
        let Ok(server) = Server::new(Settings::read(|_| None).unwrap()) else {
            return (0, false);
        };
        let done = texts
            .iter()
            .take_while(|text| !sql(&server, text).starts_with("SQLITE_"));
        let done = Vec::from_iter(done);
        (
            done.iter().filter(|text| ***text == insert).count(),
            done.len() == texts.len(),
        )
    };
    crash_everywhere(work, |server, acknowledged| {
        let found = sql(server, "select count(*) from t").parse().unwrap_or(0);
        assert!((acknowledged..=acknowledged + 1).contains(&found));
    });
}

#[test]
fn concurrent_commits_share_one_sync() {
    let server = server_with_table();
    let syncs = || DISK.with(|disk| disk.syncs.get());
    let before = syncs();

    let inserts = (0..10).map(|_| Box::pin(once(&server, "insert into t values (1)")) as _);
    assert_eq!(run_all(inserts.collect()), [""; 10]);
    assert_eq!(syncs() - before, 1);

    drop(server);
    lose_power();
    assert_eq!(sql(&self::server(), "select count(*) from t"), "10");
}

#[test]
fn a_slow_sync_waits_for_commits_that_come_a_moment_later() {
    let server = server_with_table();
    DISK.with(|disk| disk.sync_time.set(Duration::from_millis(20)));
    let insert_after = async |delay_ms| {
        platform::sleep(Duration::from_millis(delay_ms)).await;
        once(&server, "insert into t values (1)").await
    };
    let syncs_of = |delays_ms: &[u64]| {
        let before = DISK.with(|disk| disk.syncs.get());
        let inserts = delays_ms.iter().map(|ms| Box::pin(insert_after(*ms)) as _);
        assert!(run_all(inserts.collect()).iter().all(String::is_empty));
        DISK.with(|disk| disk.syncs.get()) - before
    };

    assert_eq!(syncs_of(&[0, 3]), 2, "the time of a sync is not known yet");
    assert_eq!(syncs_of(&[0, 3]), 1);
    assert_eq!(syncs_of(&[0, 3, 6]), 2, "two commits were expected");

    let began = platform::now();
    assert_eq!(syncs_of(&[0]), 1);
    assert!(
        platform::now() - began < Duration::from_millis(25),
        "one client does not wait"
    );

    drop(server);
    lose_power();
    assert_eq!(sql(&self::server(), "select count(*) from t"), "8");
}

#[test]
fn a_commit_that_a_reader_has_seen_is_durable() {
    let server = server_with_table();
    let mut insert = Box::pin(once(&server, "insert into t values (1)"));
    let mut context = std::task::Context::from_waker(std::task::Waker::noop());
    assert!(insert.as_mut().poll(&mut context).is_pending());
    assert_eq!(sql(&server, "select a from t"), "1");

    drop(insert);
    drop(server);
    lose_power();
    assert_eq!(sql(&self::server(), "select a from t"), "1");
}

#[test]
fn a_failed_sync_is_never_followed_by_an_answer() {
    let server = server_with_table();
    fail_after(Some(1));
    assert_eq!(sql(&server, "insert into t values (1)"), "SQLITE_IOERR");

    fail_after(None);
    assert_eq!(sql(&server, "select a from t"), "SQLITE_IOERR");
    assert!(server.check_health().is_err());
}

#[test]
fn a_full_disk_fails_the_change_and_loses_nothing() {
    let server = server_with_table();
    sql(&server, "insert into t values (1)");

    set_full(true);
    for bytes in [1, 1_000_000] {
        let insert = format!("insert into t values (zeroblob({bytes}))");
        assert_eq!(sql(&server, &insert), "SQLITE_FULL");
    }
    assert_eq!(import(&server, b"SQLite").unwrap_err().status(), 507);
    assert_eq!(sql(&server, "select a from t"), "1");

    set_full(false);
    assert_eq!(sql(&server, "insert into t values (2)"), "");
    drop(server);
    lose_power();
    assert_eq!(sql(&self::server(), "select a from t"), "1 2");
}

#[test]
fn an_import_replaces_all_or_nothing() {
    let source = server_with_table();
    sql(
        &source,
        &format!("insert into t select zeroblob(1000) from {}", numbers(70)),
    );
    let file = export(&source);
    drop(source);

    let work = |calls| {
        let server = server_with_table();
        sql(&server, "insert into t values (1)");
        fail_after(Some(calls));
        let is_imported = import(&server, &file).is_ok();
        (is_imported, is_imported)
    };
    crash_everywhere(work, |server, is_imported| {
        let count = sql(server, "select count(*) from t");
        assert!(count == "70" || (count == "1" && !is_imported), "{count}");
    });
}

#[test]
fn an_import_is_checked_and_ends_all_streams() {
    let server = server_with_table();
    sql(&server, "insert into t values ('first')");
    let file = export(&server);
    let damaged = [&file[..4096], &[0xff; 4096]].concat();

    for bad in [
        &[][..],
        b"create table t(a);",
        &file[..100],
        &file[..8000],
        &damaged,
    ] {
        assert_eq!(import(&server, bad).unwrap_err().code, "IMPORT_INVALID");
    }
    assert_eq!(sql(&server, "select a from t"), "first later");

    let holder = Client::new(&server);
    holder.sql("begin immediate");
    let results = run_all(vec![
        Box::pin(once(&server, "insert into t values ('waiting')")),
        Box::pin(async { format!("{:?}", import(&server, &file)) }),
    ]);
    assert_eq!(results, ["STREAM_EXPIRED", "Ok(())"]);
    assert_eq!(holder.sql("commit"), "STREAM_EXPIRED");
    assert_eq!(sql(&server, "select a from t"), "first");
}

#[test]
fn an_import_repairs_a_database_that_cannot_be_opened() {
    let file = export(&server_with_table());
    erase_volume();
    let volume = platform::Folder::mounted("/data").unwrap();
    volume
        .open("sqlite.db")
        .unwrap()
        .write(0, &[1; 4096])
        .unwrap();

    let server = server();
    assert_eq!(sql(&server, "select 1"), "SQLITE_NOTADB");
    import(&server, &file).unwrap();
    assert_eq!(sql(&server, "select count(*) from t"), "0");
}
