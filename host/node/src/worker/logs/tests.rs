use std::time::Duration;

use minicloud_core::time::Timestamp;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::time::timeout;

use super::*;
use crate::limits::{LOG_FILE_BYTES_MAX, LOG_LINE_BYTES_MAX};
use minicloud_client::types::LogQuery;

const TASK: TaskId = TaskId(7);

#[derive(Default)]
struct FakeClock(AtomicU64);

impl Clock for FakeClock {
    fn now(&self) -> Timestamp {
        Timestamp(self.0.load(Ordering::Relaxed))
    }
}

struct Fixture {
    logs: Logs,
    clock: Arc<FakeClock>,
    directory: tempfile::TempDir,
}

impl Fixture {
    fn new() -> Fixture {
        Fixture::on_disk(|_| true)
    }

    fn on_disk(has_space: fn(&File) -> bool) -> Fixture {
        let (directory, clock) = (tempfile::tempdir().unwrap(), Arc::new(FakeClock::default()));
        Fixture {
            logs: Logs::open(directory.path(), clock.clone(), has_space).unwrap(),
            clock,
            directory,
        }
    }

    fn write(&self, task: TaskId, at_ms: u64, text: &str) {
        self.clock.0.store(at_ms, Ordering::Relaxed);
        self.logs.sink(task)(LogStream::Stdout, format!("{text}\n").as_bytes());
    }
}

async fn next(source: &mut LogSource) -> LogEvent {
    timeout(Duration::from_secs(10), source.recv())
        .await
        .expect("an event should arrive within 10 s")
        .expect("the log should continue")
}

async fn next_text(source: &mut LogSource) -> String {
    match next(source).await {
        LogEvent::Line(_, record) => record.text,
        other => panic!("{other:?} is not a line"),
    }
}

/// Returns the texts of all events before `CaughtUp`.
async fn existing(source: &mut LogSource) -> Vec<String> {
    let mut texts = Vec::new();
    loop {
        match next(source).await {
            LogEvent::Line(_, record) => texts.push(record.text),
            LogEvent::CaughtUp => return texts,
            LogEvent::Problem(problem) => texts.push(problem),
        }
    }
}

#[tokio::test]
async fn tail_and_since_select_lines() {
    let fixture = Fixture::new();
    for at_ms in 1..=9 {
        fixture.write(TASK, at_ms, &format!("line {at_ms}"));
    }

    let read = |tail, since_ms| {
        read(
            &fixture.logs,
            TASK,
            LogQuery {
                tail,
                since_ms,
                ..Default::default()
            },
        )
    };

    assert_eq!(existing(&mut read(None, None)).await.len(), 9);
    assert_eq!(
        existing(&mut read(Some(2), None)).await,
        ["line 8", "line 9"]
    );
    assert_eq!(existing(&mut read(None, Some(9))).await, ["line 9"]);
    assert_eq!(
        existing(&mut read(Some(3), Some(8))).await,
        ["line 8", "line 9"]
    );
    assert_eq!(
        existing(&mut read(Some(0), None)).await,
        Vec::<String>::new()
    );

    let mut ended = read(Some(0), None);
    existing(&mut ended).await;
    assert_eq!(ended.recv().await, None);
}

#[tokio::test]
async fn a_follower_gets_new_lines_across_a_rotation() {
    let fixture = Fixture::new();
    fixture.write(TASK, 1, "before");
    let mut source = read(
        &fixture.logs,
        TASK,
        LogQuery {
            follow: true,
            ..Default::default()
        },
    );
    assert_eq!(existing(&mut source).await, ["before"]);

    let lines = 3 * LOG_FILE_BYTES_MAX as usize / 2 / LOG_LINE_BYTES_MAX;
    for number in 0..lines {
        fixture.write(
            TASK,
            2,
            &format!("{number} {}", "x".repeat(LOG_LINE_BYTES_MAX - 100)),
        );
        let text = next_text(&mut source).await;
        assert!(
            text.starts_with(&format!("{number} ")),
            "{number}: {}",
            &text[..20]
        );
    }

    assert!(file::rotated(fixture.directory.path(), TASK).exists());
    assert!(
        std::fs::metadata(file::current(fixture.directory.path(), TASK))
            .unwrap()
            .len()
            <= LOG_FILE_BYTES_MAX
    );
}

/// Writes a long line for each number in the range, and waits for each one, so that none is
/// dropped.
async fn write_full(fixture: &Fixture, numbers: std::ops::Range<usize>) {
    for number in numbers {
        fixture.write(
            TASK,
            2,
            &format!("{number} {}", "x".repeat(LOG_LINE_BYTES_MAX - 100)),
        );
        fixture.logs.flush().await;
    }
}

/// Reads a log from [`write_full`] to its end. Returns the numbers of its lines, and how many
/// problems were reported.
async fn numbers_and_problems(source: &mut LogSource) -> (Vec<usize>, usize) {
    let mut numbers = Vec::new();
    let mut problems = 0;
    while let Some(event) = timeout(Duration::from_secs(10), source.recv())
        .await
        .expect("an event should arrive within 10 s")
    {
        match event {
            LogEvent::Line(_, record) => {
                let number = record.text.split(' ').next().unwrap();
                numbers.push(number.parse().unwrap());
            }
            LogEvent::Problem(_) => problems += 1,
            LogEvent::CaughtUp => {}
        }
    }
    (numbers, problems)
}

#[tokio::test]
async fn a_slow_follower_gets_all_lines_that_are_kept_and_a_report_about_the_others() {
    let lines_per_file = LOG_FILE_BYTES_MAX as usize / LOG_LINE_BYTES_MAX;

    // The follower stops in the first or second file, because the maximum number of events is
    // waiting. Meanwhile more files are written.
    for (half_files, complete) in [(5, true), (10, false)] {
        let fixture = Fixture::new();
        fixture.write(TASK, 1, "before");
        let mut source = read(
            &fixture.logs,
            TASK,
            LogQuery {
                follow: true,
                until_end: true,
                ..Default::default()
            },
        );
        assert_eq!(existing(&mut source).await, ["before"]);

        let lines = half_files * lines_per_file / 2;
        write_full(&fixture, 0..lines).await;
        LogSink::ended(&fixture.logs, TASK);

        let (received, problems) = numbers_and_problems(&mut source).await;
        assert!(
            received.is_sorted()
                && received.first() == Some(&0)
                && received.last() == Some(&(lines - 1)),
            "{half_files} half files: {received:?}"
        );
        assert_eq!(
            (received.len() == lines, problems),
            (complete, usize::from(!complete)),
            "{half_files} half files: {} of {lines}",
            received.len()
        );
    }
}

#[tokio::test]
async fn a_reader_that_wants_every_line_gets_a_report_if_the_first_ones_are_gone() {
    let lines_per_file = LOG_FILE_BYTES_MAX as usize / LOG_LINE_BYTES_MAX;
    let all = LogQuery {
        until_end: true,
        ..Default::default()
    };
    for (half_files, query, missing) in [
        (3, all, false),
        (5, all, true),
        (
            5,
            LogQuery {
                tail: Some(1),
                ..all
            },
            false,
        ),
    ] {
        let fixture = Fixture::new();
        write_full(&fixture, 0..half_files * lines_per_file / 2).await;

        let mut source = read(&fixture.logs, TASK, query);
        let first = source.recv().await.unwrap();
        assert_eq!(
            matches!(&first, LogEvent::Problem(text) if text.contains("are not kept")),
            missing,
            "{half_files} half files: {first:?}"
        );
    }
}

#[tokio::test]
async fn a_follower_of_an_empty_log_gets_a_report_about_missing_lines() {
    let lines_per_file = LOG_FILE_BYTES_MAX as usize / LOG_LINE_BYTES_MAX;
    for (half_files, reported_max) in [(3, 0), (6, 1)] {
        let fixture = Fixture::new();
        let mut source = read(
            &fixture.logs,
            TASK,
            LogQuery {
                follow: true,
                until_end: true,
                ..Default::default()
            },
        );
        assert_eq!(existing(&mut source).await, Vec::<String>::new());

        // The follower stops after the first lines, because the maximum number of events is
        // waiting. Meanwhile the other lines are written.
        let lines = half_files * lines_per_file / 2;
        tokio::task::yield_now().await;
        write_full(&fixture, 0..lines).await;
        LogSink::ended(&fixture.logs, TASK);

        let (received, reported) = numbers_and_problems(&mut source).await;
        assert!(
            received.is_sorted() && received.last() == Some(&(lines - 1)),
            "{received:?}"
        );
        assert_eq!(
            received.len() == lines,
            reported == 0,
            "{half_files} half files: {} of {lines}, {reported} reported",
            received.len()
        );
        assert!(
            reported <= reported_max,
            "{half_files} half files: {reported}"
        );
    }
}

#[tokio::test]
async fn the_end_of_a_task_writes_its_unfinished_line_while_its_sink_still_exists() {
    let fixture = Fixture::new();
    let sink = fixture.logs.sink(TASK);
    sink(LogStream::Stdout, b"first\nlast");
    LogSink::ended(&fixture.logs, TASK);

    let mut source = read(&fixture.logs, TASK, LogQuery::default());
    assert_eq!(existing(&mut source).await, ["first", "last"]);
}

#[tokio::test]
async fn a_log_survives_a_restart_and_a_truncated_line_is_skipped() {
    let fixture = Fixture::new();
    fixture.write(TASK, 1, "first");
    fixture.logs.flush().await;

    let path = file::current(fixture.directory.path(), TASK);
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.extend_from_slice(b"{\"at_ms\":2,\"str");
    std::fs::write(&path, bytes).unwrap();

    let again = Logs::open(fixture.directory.path(), fixture.clock.clone(), |_| true).unwrap();
    again.sink(TASK)(LogStream::Stderr, b"second, without end");
    assert_eq!(
        existing(&mut read(&again, TASK, LogQuery::default())).await,
        ["first", "second, without end"]
    );
}

#[tokio::test]
async fn a_burst_is_limited_and_the_log_contains_the_number_of_dropped_lines() {
    let fixture = Fixture::new();
    let sink = fixture.logs.sink(TASK);
    let burst = "y".repeat(1_000) + "\n";
    sink(LogStream::Stdout, burst.repeat(100_000).as_bytes());

    let texts = existing(&mut read(&fixture.logs, TASK, LogQuery::default())).await;
    let notice = texts
        .iter()
        .find(|text| text.contains("lines were dropped"))
        .expect("the log should contain a notice");
    let dropped: usize = notice.split(' ').nth(1).unwrap().parse().unwrap();
    assert!(
        dropped > 0 && texts.len() - 1 + dropped <= 100_000,
        "{notice}"
    );
}

#[tokio::test]
async fn output_is_dropped_while_the_disk_has_no_space_for_tasks() {
    static HAS_SPACE: AtomicBool = AtomicBool::new(true);
    let fixture = Fixture::on_disk(|_| HAS_SPACE.load(Ordering::Relaxed));
    fixture.write(TASK, 1, "before");
    fixture.logs.flush().await;

    HAS_SPACE.store(false, Ordering::Relaxed);
    for at_ms in 2..=3 {
        fixture.write(TASK, at_ms, "dropped");
        fixture.logs.flush().await;
    }

    HAS_SPACE.store(true, Ordering::Relaxed);
    fixture.write(TASK, 4, "after");
    let texts = existing(&mut read(&fixture.logs, TASK, LogQuery::default())).await;
    assert_eq!(texts.len(), 4, "{texts:?}");
    assert_eq!((&*texts[0], &*texts[3]), ("before", "after"));
    assert!(texts[1].contains("is almost full"), "{texts:?}");
    assert!(texts[2].contains("has space again"), "{texts:?}");
}

#[tokio::test]
async fn logs_of_several_tasks_are_merged_in_chronological_order() {
    let fixture = Fixture::new();
    for at_ms in 1..=20 {
        fixture.write(TaskId(at_ms % 3), at_ms, &at_ms.to_string());
    }

    let query = LogQuery {
        follow: true,
        ..Default::default()
    };
    let (more, added) = mpsc::channel(1);
    let mut merged = merge(
        (0..3)
            .map(|task| read(&fixture.logs, TaskId(task), query))
            .collect(),
        Some(added),
    );
    let expected: Vec<_> = (1..=20).map(|at_ms: u64| at_ms.to_string()).collect();
    assert_eq!(existing(&mut merged).await, expected);

    fixture.write(TaskId(1), 21, "later");
    assert_eq!(next_text(&mut merged).await, "later");
    fixture.write(TaskId(9), 22, "of a new task");
    more.send(read(&fixture.logs, TaskId(9), query))
        .await
        .unwrap();
    assert_eq!(next_text(&mut merged).await, "of a new task");
}

#[tokio::test]
async fn a_merged_log_ends_with_its_sources() {
    let fixture = Fixture::new();
    fixture.write(TASK, 1, "only");
    let mut merged = merge(vec![read(&fixture.logs, TASK, LogQuery::default())], None);
    assert_eq!(existing(&mut merged).await, ["only"]);
    assert_eq!(merged.recv().await, None);

    assert_eq!(
        merge(Vec::new(), None).recv().await,
        Some(LogEvent::CaughtUp)
    );
}

#[tokio::test]
async fn another_node_sends_its_logs_until_the_reader_disconnects() {
    use minicloud_core::state::Role;
    use minicloud_node_transport::memory_stream;
    use minicloud_node_transport::router::StreamService;

    let fixture = Fixture::new();
    fixture.write(TASK, 1, "remote");
    let (mut near, far) = memory_stream::pair();
    let service = LogsService(fixture.logs.clone());
    let serving = tokio::spawn(async move {
        service
            .serve(memory_stream::peer(2, Role::Worker), far)
            .await
    });

    remote::ask(
        &mut near,
        vec![TASK],
        LogQuery {
            follow: true,
            ..Default::default()
        },
    )
    .await
    .unwrap();

    let first: LogEvent = minicloud_node_transport::frame::expect(&mut near)
        .await
        .unwrap();
    assert!(matches!(first, LogEvent::Line(TASK, record) if record.text == "remote"));
    assert_eq!(
        minicloud_node_transport::frame::expect::<LogEvent>(&mut near)
            .await
            .unwrap(),
        LogEvent::CaughtUp
    );

    drop(near);
    timeout(Duration::from_secs(10), serving)
        .await
        .expect("the service should end when the reader disconnects")
        .unwrap();
}

#[tokio::test]
async fn a_released_log_needs_no_memory_and_stays_readable() {
    let fixture = Fixture::new();
    let in_memory = || fixture.logs.shared.tasks.lock().len();
    let sink = fixture.logs.sink(TASK);
    sink(LogStream::Stdout, b"last words");
    fixture.logs.release(TASK);
    assert_eq!(in_memory(), 1);

    drop(sink);
    fixture.logs.flush().await;
    fixture.logs.release(TASK);
    assert_eq!(in_memory(), 0);

    let mut source = read(&fixture.logs, TASK, LogQuery::default());
    assert_eq!(existing(&mut source).await, ["last words"]);
}
