//! A file that saves calls of the host: it knows its length, and can join adjacent writes.
//!
//! SQLite writes the header and the page of each frame separately, and in either order.

use std::cell::{Cell, OnceCell, RefCell};
use std::io::{self, ErrorKind};
use std::rc::Rc;

use crate::limits::WRITE_BUFFER_BYTES_MAX;
use crate::platform::{File, Folder};

pub struct Buffered {
    /// A full volume can refuse a new file. It then counts as empty, and the first write creates it.
    file: OnceCell<File>,
    folder: Rc<Folder>,
    name: String,
    /// The length on the disk.
    length: Cell<u64>,
    /// The writes that the host has not got yet, in their order.
    pending: RefCell<Vec<Run>>,
}

struct Run {
    offset: u64,
    bytes: Vec<u8>,
}

impl Run {
    fn end(&self) -> u64 {
        self.offset + self.bytes.len() as u64
    }
}

impl Buffered {
    /// Creates the file if it is missing, and the volume has room for that.
    pub fn open(folder: &Rc<Folder>, name: &str) -> io::Result<Self> {
        let (length, file) = match folder.open(name) {
            Ok(file) => (file.length()?, OnceCell::from(file)),
            Err(error)
                if error.kind() == ErrorKind::StorageFull && folder.length(name)?.is_none() =>
            {
                (0, OnceCell::new())
            }
            Err(error) => return Err(error),
        };

        Ok(Self {
            file,
            folder: Rc::clone(folder),
            name: name.to_owned(),
            length: Cell::new(length),
            pending: RefCell::default(),
        })
    }

    pub fn length(&self) -> u64 {
        let pending = self.pending.borrow();
        pending
            .iter()
            .map(Run::end)
            .fold(self.length.get(), u64::max)
    }

    pub fn read(&self, offset: u64, buffer: &mut [u8]) -> io::Result<usize> {
        let end = offset + buffer.len() as u64;
        let overlaps = |run: &Run| run.offset < end && offset < run.end();
        if self.pending.borrow().iter().any(overlaps) {
            self.flush()?;
        }
        self.file
            .get()
            .map_or(Ok(0), |file| file.read(offset, buffer))
    }

    pub fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.created()?.write(offset, bytes)?;
        let end = offset + bytes.len() as u64;
        self.length.update(|length| length.max(end));
        Ok(())
    }

    pub fn write_later(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        let waiting = self
            .pending
            .borrow()
            .iter()
            .map(|run| run.bytes.len())
            .sum::<usize>();
        if waiting + bytes.len() > WRITE_BUFFER_BYTES_MAX {
            self.flush()?;
        }

        // Only the latest writes are joined, so those that overlap keep their order.
        let mut pending = self.pending.borrow_mut();
        let bytes = bytes.to_vec();
        let mut new = Run { offset, bytes };
        while let Some(last) =
            pending.pop_if(|last| last.end() == new.offset || new.end() == last.offset)
        {
            let (mut first, second) = match last.offset < new.offset {
                true => (last, new),
                false => (new, last),
            };
            first.bytes.extend_from_slice(&second.bytes);
            new = first;
        }
        pending.push(new);
        Ok(())
    }

    /// After a failure, the writes stay pending: their transaction can go on.
    pub fn flush(&self) -> io::Result<()> {
        for run in self.pending.borrow().iter() {
            self.write(run.offset, &run.bytes)?;
        }
        self.discard();
        Ok(())
    }

    pub fn discard(&self) {
        self.pending.borrow_mut().clear();
    }

    pub fn set_length(&self, length: u64) -> io::Result<()> {
        self.flush()?;
        if length > 0 || self.file.get().is_some() {
            self.created()?.set_length(length)?;
        }
        self.length.set(length);
        Ok(())
    }

    /// Syncs what has been flushed.
    pub fn sync(&self) -> io::Result<()> {
        self.file.get().map_or(Ok(()), File::sync)
    }

    fn created(&self) -> io::Result<&File> {
        if let Some(file) = self.file.get() {
            return Ok(file);
        }

        let file = self.folder.open(&self.name)?;
        self.folder.sync()?;
        Ok(self.file.get_or_init(|| file))
    }
}
