//! The platform in tests. Each thread has its own clock and its own disk.
//!
//! Nothing wakes a future here: [`run_all`] polls all of them in turn while time passes.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::hash::{BuildHasher, RandomState};
use std::io::{self, ErrorKind};
use std::pin::Pin;
use std::rc::{Rc, Weak};
use std::task::{Context, Poll, Waker};
use std::time::Duration;

/// The time that passes with each look at the clock, and with each round of [`run_all`].
const TICK: Duration = Duration::from_micros(100);

thread_local! {
    static NOW: Cell<Duration> = const { Cell::new(Duration::ZERO) };
    static VOLUME: RefCell<Folder> = RefCell::default();
    pub static DISK: Disk = Disk::default();
}

/// The controls of the disk.
#[derive(Default)]
pub struct Disk {
    /// Whether files cannot grow.
    pub is_full: Cell<bool>,
    /// After so many changes and syncs, each further one fails.
    pub calls_left: Cell<Option<usize>>,
    pub syncs: Cell<usize>,
    pub sync_time: Cell<Duration>,
}

pub fn now() -> Duration {
    pass(TICK);
    NOW.get()
}

pub fn unix() -> Duration {
    now()
}

pub fn pass(time: Duration) {
    NOW.set(NOW.get() + time);
}

pub fn fill_random(bytes: &mut [u8]) {
    bytes.fill_with(|| RandomState::new().hash_one(0) as u8);
}

/// Runs the futures concurrently, and returns their results.
pub fn run_all<T>(mut futures: Vec<Pin<Box<dyn Future<Output = T> + '_>>>) -> Vec<T> {
    let mut results: Vec<_> = futures.iter().map(|_| None).collect();
    let mut context = Context::from_waker(Waker::noop());

    while results.iter().any(Option::is_none) {
        for (future, result) in futures.iter_mut().zip(&mut results) {
            if result.is_none()
                && let Poll::Ready(value) = future.as_mut().poll(&mut context)
            {
                *result = Some(value);
            }
        }
        pass(TICK);
    }
    results.into_iter().flatten().collect()
}

pub fn run<T>(future: impl Future<Output = T>) -> T {
    run_all(vec![Box::pin(future)]).remove(0)
}

async fn until(is_done: impl Fn() -> bool) {
    poll_fn(|_| match is_done() {
        true => Poll::Ready(()),
        false => Poll::Pending,
    })
    .await;
}

pub async fn let_others_run() {
    let has_waited = Cell::new(false);
    until(|| has_waited.replace(true)).await;
}

pub async fn sleep(time: Duration) {
    let end = NOW.get() + time;
    until(|| NOW.get() >= end).await;
}

pub struct Alarm {
    _alive: Rc<()>,
}

pub struct Sleeper(Weak<()>);

pub fn alarm() -> (Alarm, Sleeper) {
    let _alive = Rc::new(());
    let sleeper = Sleeper(Rc::downgrade(&_alive));
    (Alarm { _alive }, sleeper)
}

impl Sleeper {
    pub async fn wait(self, timeout: Duration) {
        let end = NOW.get() + timeout;
        until(|| self.0.strong_count() == 0 || NOW.get() >= end).await;
    }
}

/// Something on the disk, and its state at the last sync.
#[derive(Default)]
struct Stored<T> {
    current: RefCell<T>,
    synced: RefCell<T>,
}

impl<T: Clone> Stored<T> {
    fn change(&self) -> io::Result<std::cell::RefMut<'_, T>> {
        match DISK.with(|disk| disk.calls_left.get()) {
            Some(0) => return Err(ErrorKind::Other.into()),
            left => DISK.with(|disk| disk.calls_left.set(left.map(|left| left - 1))),
        }
        Ok(self.current.borrow_mut())
    }

    fn sync(&self) -> io::Result<()> {
        self.synced.replace(self.change()?.clone());
        DISK.with(|disk| disk.syncs.update(|count| count + 1));
        pass(DISK.with(|disk| disk.sync_time.get()));
        Ok(())
    }

    fn revert(&self) {
        self.current.replace(self.synced.borrow().clone());
    }
}

#[derive(Clone, Default)]
pub struct Folder(Rc<Stored<BTreeMap<String, File>>>);

/// Loses all that has not been synced.
pub fn lose_power() {
    let volume = VOLUME.with_borrow(Folder::clone);
    volume.0.revert();
    for file in volume.0.current.borrow().values() {
        file.0.revert();
    }
}

pub fn erase_volume() {
    VOLUME.take();
}

impl Folder {
    pub fn mounted(path: &str) -> Option<Self> {
        match path {
            "/data" => Some(VOLUME.with_borrow(Self::clone)),
            _ => Some(Self::default()),
        }
    }

    pub fn open(&self, name: &str) -> io::Result<File> {
        if let Some(file) = self.0.current.borrow().get(name) {
            return Ok(file.clone());
        }
        Ok(self.0.change()?.entry(name.into()).or_default().clone())
    }

    pub fn length(&self, name: &str) -> io::Result<Option<u64>> {
        self.0
            .current
            .borrow()
            .get(name)
            .map(File::length)
            .transpose()
    }

    pub fn remove(&self, name: &str) -> io::Result<()> {
        self.0.change()?.remove(name);
        Ok(())
    }

    pub fn rename(&self, old: &str, new: &str) -> io::Result<()> {
        let mut files = self.0.change()?;
        let file = files.remove(old).ok_or(ErrorKind::NotFound)?;
        files.insert(new.into(), file);
        Ok(())
    }

    pub fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
}

#[derive(Clone, Default)]
pub struct File(Rc<Stored<Vec<u8>>>);

impl File {
    pub fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let bytes = self.0.current.borrow();
        io::Read::read(&mut bytes.get(offset as usize..).unwrap_or(&[]), buffer)
    }

    pub fn write(&self, offset: u64, new: &[u8]) -> io::Result<()> {
        let (start, end) = (offset as usize, offset as usize + new.len());
        let mut bytes = self.0.change()?;
        if end > bytes.len() {
            if DISK.with(|disk| disk.is_full.get()) {
                return Err(ErrorKind::StorageFull.into());
            }
            let zeros = vec![0; end - bytes.len()];
            bytes.extend_from_slice(&zeros);
        }

        bytes[start..end].copy_from_slice(new);
        Ok(())
    }

    pub fn length(&self) -> io::Result<u64> {
        Ok(self.0.current.borrow().len() as u64)
    }

    pub fn set_length(&self, length: u64) -> io::Result<()> {
        self.0.change()?.resize(length as usize, 0);
        Ok(())
    }

    pub fn sync(&self) -> io::Result<()> {
        self.0.sync()
    }
}
