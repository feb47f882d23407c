//! How the engine reports each change to a volume, so that the node can repeat it on other copies.
use std::fmt;
use std::fs::File;
use std::io;
use std::pin::Pin;
use std::sync::Arc;

use minicloud_core::copies::DiskFault;

use crate::Usage;

/// Resolves when the task may continue.
pub type Waiting = Pin<Box<dyn Future<Output = ()> + Send + Sync>>;

/// One volume of a running task.
pub trait Recorder: fmt::Debug + Send + Sync {
    /// Blocks while the copies are too far behind. Fails if the writer has lost the volume.
    fn wait_for_room(&self) -> io::Result<()> {
        Ok(())
    }

    /// The last step of [`crate::Change::begin`]. No other change runs until the result is dropped.
    ///
    /// Fails if the change must not happen.
    fn begin(&self, need: Need) -> io::Result<Box<dyn Recording + '_>>;

    /// Asks the other copies to make all changes so far durable. Returns `None` if there are none.
    fn sync(&self) -> Option<Waiting>;

    /// Returns `Some` if no code of the task may run, because another node could take over.
    fn suspension(&self) -> Option<Waiting>;

    /// The space that the volume uses. The default is right only if the task is its only writer.
    fn usage(&self) -> Arc<Usage> {
        Arc::default()
    }

    /// Whether [`Recorder::wait_for_room`] is far from blocking.
    fn has_room(&self) -> bool {
        true
    }

    /// Lets another copy take over, if there is one. The task is then suspended for good.
    fn report(&self, fault: DiskFault);
}

/// A change that has begun. If it has no effect, drop this.
pub trait Recording {
    /// Shows the file before a write. Afterwards, nobody could see that it was too short.
    fn inspect(&mut self, _: &File) {}

    /// Shows the path before a call that can create or truncate its file, for the same reason.
    fn inspect_entry(&mut self, _: Entry<'_>) {}

    fn finish(self: Box<Self>, effect: Effect<'_>);
}

/// What a change needs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Need {
    Nothing,
    /// A new name in a folder.
    Entry,
}

/// A path as the guest has given it, and the open folder at which it starts.
pub type Entry<'a> = (&'a File, &'a str);

/// What a change has done.
#[derive(Clone, Copy, Debug)]
pub enum Effect<'a> {
    /// Without an offset, the bytes were appended.
    Wrote {
        file: &'a File,
        offset: Option<u64>,
        bytes: &'a [u8],
    },
    /// A write of so many bytes has failed, perhaps after a part of them.
    WroteUnknown {
        file: &'a File,
        offset: Option<u64>,
        count: u64,
    },
    /// The length, the times or the mode of an open file or folder have changed.
    Changed(&'a File),
    /// The times of an entry have changed, or those of the target if it is a symbolic link.
    Touched(Entry<'a>),
    /// The file was opened in a way that can create or truncate it.
    Opened {
        at: Entry<'a>,
        file: &'a File,
    },
    /// A folder or a symbolic link was created.
    Created(Entry<'a>),
    /// The entry is a further name of a file.
    Linked(Entry<'a>),
    Renamed {
        from: Entry<'a>,
        to: Entry<'a>,
    },
    Removed(Entry<'a>),
}
