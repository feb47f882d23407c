//! Pipes: order of the bytes, end of the stream, resets, back-pressure and bounded memory.
use std::io::IoSlice;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::task::{Context, Wake, Waker};

use bytes::Bytes;
use minicloud_net::limits::{COALESCE_BELOW_BYTES, PIPE_BYTES_DEFAULT};
use minicloud_net::{NetError, PipeReader, PipeWriter, pipe};
use proptest::prelude::*;
use tokio::io::{AsyncRead, ReadBuf};

use crate::support::{poll_now, read_all, write_all};

/// Counts how often it was woken.
#[derive(Default)]
struct Wakes(AtomicUsize);

impl Wake for Wakes {
    fn wake(self: Arc<Self>) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }
}

impl Wakes {
    fn new() -> (Arc<Wakes>, Waker) {
        let wakes = Arc::new(Wakes::default());
        (wakes.clone(), Waker::from(wakes))
    }

    fn count(&self) -> usize {
        self.0.load(Ordering::SeqCst)
    }
}

fn write_now(writer: &mut PipeWriter, bytes: &[u8]) -> Option<Result<usize, NetError>> {
    poll_now(|cx| writer.poll_write(cx, bytes))
}

fn read_now(reader: &mut PipeReader, max: usize) -> Option<Result<Bytes, NetError>> {
    poll_now(|cx| reader.poll_read_bytes(cx, max))
}

#[test]
fn bytes_written_before_the_end_of_the_stream_can_still_be_read() {
    for finish in [PipeWriter::close, drop] {
        let (mut writer, mut reader) = pipe(100);
        writer.push(Bytes::from_static(b"last words")).unwrap();
        finish(writer);

        assert_eq!(read_now(&mut reader, 100).unwrap().unwrap(), "last words");
        assert_eq!(read_now(&mut reader, 100), Some(Ok(Bytes::new())));
        assert_eq!(
            read_now(&mut reader, 100),
            Some(Ok(Bytes::new())),
            "further reads return the end of the stream again"
        );
    }
}

#[test]
fn gathered_slices_arrive_together_and_wake_the_reader_once() {
    for (sizes, capacity) in [
        (vec![3, 0, 4], 100),
        (vec![100, 9_000, 1], 20_000),
        (vec![10, 50, 10], 32),
    ] {
        let mut slices: Vec<Vec<u8>> = Vec::new();
        for (index, size) in sizes.iter().enumerate() {
            slices.push(vec![index as u8; *size]);
        }

        let (mut writer, mut reader) = pipe(capacity);
        let (wakes, waker) = Wakes::new();
        assert!(
            reader
                .poll_readable(&mut Context::from_waker(&waker))
                .is_pending()
        );

        let borrowed: Vec<IoSlice<'_>> = slices.iter().map(|slice| IoSlice::new(slice)).collect();
        let count = poll_now(|cx| writer.poll_write_gathered(cx, &borrowed))
            .unwrap()
            .unwrap();

        assert_eq!(count, sizes.iter().sum::<usize>().min(capacity));
        assert_eq!(wakes.count(), 1);
        assert_eq!(
            read_now(&mut reader, capacity).unwrap().unwrap(),
            slices.concat()[..count]
        );
    }
}

#[test]
fn an_async_read_fills_the_buffer_from_several_chunks() {
    let (mut writer, mut reader) = pipe(100_000);
    writer.push(vec![1; 5_000].into()).unwrap();
    writer.push(vec![2; 10].into()).unwrap();
    writer.push(vec![3; 5_000].into()).unwrap();
    writer.close();

    let mut space = [0; 6_000];
    let mut read = |length: usize| {
        let mut buffer = ReadBuf::new(&mut space[..length]);
        poll_now(|cx| AsyncRead::poll_read(Pin::new(&mut reader), cx, &mut buffer))
            .unwrap()
            .unwrap();
        buffer.filled().to_vec()
    };

    assert_eq!(
        read(5_500),
        [vec![1; 5_000], vec![2; 10], vec![3; 490]].concat()
    );
    assert!(read(0).is_empty());
    assert_eq!(read(6_000), vec![3; 4_510]);
    assert!(read(10).is_empty(), "end of the stream");
}

#[test]
fn a_reset_discards_unread_bytes() {
    let (mut writer, mut reader) = pipe(100);
    writer.push(Bytes::from_static(b"never read")).unwrap();
    writer.reset();

    assert_eq!(read_now(&mut reader, 100), Some(Err(NetError::Reset)));
    assert_eq!(
        poll_now(|cx| reader.poll_read(cx, &mut [0; 4])),
        Some(Err(NetError::Reset))
    );
}

#[test]
fn a_finished_stream_cannot_be_reset() {
    let (mut writer, mut reader) = pipe(100);
    writer.push(Bytes::from_static(b"sent")).unwrap();
    writer.finish();
    assert_eq!(
        writer.push(Bytes::from_static(b"more")),
        Err(NetError::Broken)
    );

    writer.reset();
    assert_eq!(read_now(&mut reader, 100).unwrap().unwrap(), "sent");
    assert_eq!(read_now(&mut reader, 100), Some(Ok(Bytes::new())));
}

#[test]
fn writes_fail_after_the_reader_is_dropped() {
    let (mut writer, reader) = pipe(100);
    writer.push(Bytes::from_static(b"unread")).unwrap();
    drop(reader);

    assert_eq!(write_now(&mut writer, b"x"), Some(Err(NetError::Reset)));
    assert_eq!(writer.push(Bytes::from_static(b"x")), Err(NetError::Reset));
    assert_eq!(poll_now(|cx| writer.poll_drained(cx)), Some(()));
    assert_eq!(poll_now(|cx| writer.poll_closed(cx)), Some(()));
}

#[test]
fn a_full_pipe_accepts_no_bytes_until_it_is_read() {
    let (mut writer, mut reader) = pipe(10);
    assert_eq!(write_now(&mut writer, b"0123456789abc"), Some(Ok(10)));
    assert_eq!(write_now(&mut writer, b"abc"), None);
    assert_eq!(
        writer.push(Bytes::from_static(b"a")),
        Err(NetError::WouldBlock)
    );

    assert_eq!(read_now(&mut reader, 4).unwrap().unwrap(), "0123");
    assert_eq!(write_now(&mut writer, b"abcdefgh"), Some(Ok(4)));
    assert_eq!(writer.room(), Ok(0));
}

#[test]
fn a_waiting_writer_is_woken_once_a_quarter_of_the_pipe_is_free() {
    let (mut writer, mut reader) = pipe(100);
    write_now(&mut writer, &[7; 100]).unwrap().unwrap();

    let (wakes, waker) = Wakes::new();
    assert!(
        writer
            .poll_writable(&mut Context::from_waker(&waker))
            .is_pending()
    );

    read_now(&mut reader, 24).unwrap().unwrap();
    assert_eq!(wakes.count(), 0);
    read_now(&mut reader, 1).unwrap().unwrap();
    assert_eq!(wakes.count(), 1);
    assert_eq!(poll_now(|cx| writer.poll_writable(cx)), Some(Ok(25)));
}

#[test]
fn every_action_of_the_writer_wakes_a_waiting_reader() {
    type Action = fn(PipeWriter) -> Option<PipeWriter>;
    let actions: [Action; 5] = [
        |mut writer| {
            writer.push(Bytes::from_static(b"x")).unwrap();
            Some(writer)
        },
        |mut writer| {
            write_now(&mut writer, b"x").unwrap().unwrap();
            Some(writer)
        },
        |mut writer| {
            writer.finish();
            Some(writer)
        },
        |mut writer| {
            writer.reset();
            None
        },
        |writer| {
            drop(writer);
            None
        },
    ];

    for (index, action) in actions.into_iter().enumerate() {
        let (writer, mut reader) = pipe(100);
        let (wakes, waker) = Wakes::new();
        assert!(
            reader
                .poll_read_bytes(&mut Context::from_waker(&waker), 10)
                .is_pending()
        );

        let writer = action(writer);
        assert_eq!(wakes.count(), 1, "action {index}");
        assert!(read_now(&mut reader, 10).is_some(), "action {index}");
        drop(writer);
    }
}

#[test]
fn a_waiting_writer_is_woken_when_the_reader_is_dropped() {
    let (mut writer, reader) = pipe(4);
    write_now(&mut writer, b"full").unwrap().unwrap();

    let (wakes, waker) = Wakes::new();
    assert!(
        writer
            .poll_writable(&mut Context::from_waker(&waker))
            .is_pending()
    );

    drop(reader);
    assert_eq!(wakes.count(), 1);
    assert_eq!(
        poll_now(|cx| writer.poll_writable(cx)),
        Some(Err(NetError::Reset))
    );
}

#[test]
fn only_the_newest_waker_of_a_reader_is_woken() {
    let (mut writer, mut reader) = pipe(100);
    let (old, old_waker) = Wakes::new();
    let (new, new_waker) = Wakes::new();
    assert!(
        reader
            .poll_readable(&mut Context::from_waker(&old_waker))
            .is_pending()
    );
    assert!(
        reader
            .poll_readable(&mut Context::from_waker(&new_waker))
            .is_pending()
    );

    // A read that does not wait keeps the waker.
    assert_eq!(reader.try_read_bytes(10), Ok(None));
    writer.push(Bytes::from_static(b"x")).unwrap();
    assert_eq!((old.count(), new.count()), (0, 1));
}

#[test]
fn a_writer_can_wait_until_everything_is_read() {
    let (mut writer, mut reader) = pipe(100);
    write_now(&mut writer, b"abc").unwrap().unwrap();
    writer.finish();

    let (wakes, waker) = Wakes::new();
    assert!(
        writer
            .poll_drained(&mut Context::from_waker(&waker))
            .is_pending()
    );

    read_now(&mut reader, 100).unwrap().unwrap();
    assert_eq!(wakes.count(), 1);
    assert_eq!(poll_now(|cx| writer.poll_drained(cx)), Some(()));
}

#[test]
fn small_writes_are_read_in_large_chunks() {
    let (mut writer, mut reader) = pipe(PIPE_BYTES_DEFAULT);
    for index in 0..PIPE_BYTES_DEFAULT {
        let byte = [index as u8];
        if index % 2 == 0 {
            assert_eq!(write_now(&mut writer, &byte), Some(Ok(1)));
        } else {
            writer.push(Bytes::copy_from_slice(&byte)).unwrap();
        }
    }
    assert_eq!(writer.room(), Ok(0));

    let mut chunks = 0;
    let mut bytes = 0;
    while let Some(Ok(chunk)) = read_now(&mut reader, usize::MAX) {
        for byte in &chunk {
            assert_eq!(*byte, bytes as u8);
            bytes += 1;
        }
        chunks += 1;
    }

    assert_eq!(bytes, PIPE_BYTES_DEFAULT);
    assert!(
        chunks <= 2 * PIPE_BYTES_DEFAULT / COALESCE_BELOW_BYTES,
        "{chunks} chunks"
    );
}

#[test]
fn mixed_small_and_large_writes_use_few_chunks() {
    let (mut writer, mut reader) = pipe(PIPE_BYTES_DEFAULT);
    while writer.room().unwrap() > COALESCE_BELOW_BYTES {
        writer.push(Bytes::from_static(b"x")).unwrap();
        writer
            .push(Bytes::from(vec![0; COALESCE_BELOW_BYTES]))
            .unwrap();
    }

    let chunks = std::iter::from_fn(|| read_now(&mut reader, usize::MAX)).count();
    assert!(
        chunks <= 2 * PIPE_BYTES_DEFAULT / COALESCE_BELOW_BYTES,
        "{chunks} chunks"
    );
}

#[test]
fn reading_zero_bytes_does_not_look_like_the_end_of_the_stream() {
    let (_writer, mut reader) = pipe(10);
    assert_eq!(
        read_now(&mut reader, 0),
        Some(Err(NetError::InvalidArgument))
    );
    assert_eq!(poll_now(|cx| reader.poll_read(cx, &mut [])), Some(Ok(0)));
}

/// One operation of the writer or the reader.
#[derive(Clone, Debug)]
enum Step {
    Write(usize),
    Push(usize),
    Read(usize),
    ReadInto(usize),
}

fn step() -> impl Strategy<Value = Step> {
    let size = prop_oneof![
        1usize..20,
        1000usize..10_000,
        Just(COALESCE_BELOW_BYTES),
        60_000usize..80_000
    ];
    prop_oneof![
        size.clone().prop_map(Step::Write),
        size.clone().prop_map(Step::Push),
        size.clone().prop_map(Step::Read),
        size.prop_map(Step::ReadInto),
    ]
}

/// Checks that the bytes are read in the order they were written. The byte at position `n` has the
/// value `n % 251`.
struct Checker {
    capacity: usize,
    written: usize,
    read: usize,
}

impl Checker {
    fn next_bytes(&self, count: usize) -> Vec<u8> {
        (self.written..self.written + count)
            .map(|position| (position % 251) as u8)
            .collect()
    }

    fn check(&mut self, bytes: &[u8]) {
        for byte in bytes {
            assert_eq!(*byte, (self.read % 251) as u8, "byte {}", self.read);
            self.read += 1;
        }
    }

    fn apply(&mut self, step: &Step, writer: &mut PipeWriter, reader: &mut PipeReader) {
        match *step {
            Step::Write(count) => match write_now(writer, &self.next_bytes(count)) {
                Some(accepted) => self.written += accepted.unwrap(),
                None => assert_eq!(
                    self.written - self.read,
                    self.capacity,
                    "the writer waits only if the pipe is full"
                ),
            },
            Step::Push(count) => match writer.push(self.next_bytes(count).into()) {
                Ok(()) => self.written += count,
                Err(error) => {
                    assert_eq!(error, NetError::WouldBlock);
                    assert!(self.written - self.read + count > self.capacity);
                }
            },
            Step::Read(max) => match read_now(reader, max) {
                Some(bytes) => self.check(&bytes.unwrap()),
                None => assert_eq!(
                    self.written, self.read,
                    "the reader waits only if the pipe is empty"
                ),
            },
            Step::ReadInto(max) => {
                let mut buffer = vec![0; max];
                let available = max.min(self.written - self.read);
                match poll_now(|cx| reader.poll_read(cx, &mut buffer)) {
                    Some(count) => {
                        assert_eq!(count, Ok(available), "all available bytes are copied");
                        self.check(&buffer[..available]);
                    }
                    None => assert_eq!(available, 0),
                }
            }
        }

        assert_eq!(
            writer.room(),
            Ok(self.capacity - (self.written - self.read))
        );
    }
}

proptest! {
    #[test]
    fn any_sequence_of_steps_keeps_every_byte_in_order(
        capacity in prop_oneof![1usize..64, 1000usize..300_000],
        steps in prop::collection::vec(step(), 1..200),
    ) {
        let (mut writer, mut reader) = pipe(capacity);
        let mut checker = Checker { capacity, written: 0, read: 0 };
        for step in &steps {
            checker.apply(step, &mut writer, &mut reader);
        }

        drop(writer);
        loop {
            let bytes = read_now(&mut reader, usize::MAX).unwrap().unwrap();
            if bytes.is_empty() {
                break;
            }
            checker.check(&bytes);
        }

        prop_assert_eq!(checker.written, checker.read);
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_byte_and_no_wake_up_is_lost_between_two_threads() {
    const BYTES: usize = 4 << 20;
    for (capacity, write_size) in [(1, 1), (100, 7), (64 << 10, 5000), (256 << 10, 200_000)] {
        let total = if capacity == 1 { 20_000 } else { BYTES };
        let (mut writer, mut reader) = pipe(capacity);
        let data: Vec<u8> = (0..total).map(|position| (position % 251) as u8).collect();
        let expected = data.clone();

        let writing = tokio::spawn(async move {
            for part in data.chunks(write_size) {
                write_all(&mut writer, part).await.unwrap();
            }
        });
        let reading = tokio::spawn(async move { read_all(&mut reader).await.unwrap() });

        let read = tokio::time::timeout(std::time::Duration::from_secs(30), reading)
            .await
            .expect("no wake-up is lost");
        assert!(
            read.unwrap() == expected,
            "capacity {capacity}, writes of {write_size}"
        );
        writing.await.unwrap();
    }
}
