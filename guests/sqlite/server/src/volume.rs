//! The names of the files in `/data`, and the replacement of the database by another file.
//!
//! A new database is written under the name [`STAGED`]. Renaming it to [`ACCEPTED`] is the moment of
//! the replacement: whoever opens the volume afterwards completes it. The WAL of the old database must
//! be gone before the new one gets its name, or SQLite would apply it to the wrong file.

use std::io;
use std::rc::Rc;

use crate::connection::Connection;
use crate::error::{Error, Result};
use crate::platform::{File, Folder};
use crate::vfs::{Files, Vfs};

const PATH: &str = "/data";
const MAIN: &str = "sqlite.db";
const WAL: &str = "sqlite.db-wal";
const STAGED: &str = "import.partial";
/// SQLite needs a WAL to open the staged file. It stays empty.
const STAGED_WAL: &str = "import.partial-wal";
const ACCEPTED: &str = "import.complete";

pub struct Volume {
    folder: Rc<Folder>,
    memory_bytes: i64,
}

impl Volume {
    pub fn mounted(memory_bytes: i64) -> Result<Self> {
        let Some(folder) = Folder::mounted(PATH) else {
            let message = format!("no volume at {PATH}: mount one there");
            return Err(Error::new("SQLITE_CANTOPEN", message));
        };

        let volume = Self {
            folder: Rc::new(folder),
            memory_bytes,
        };
        volume.discard_staged().map_err(failed)?;
        Ok(volume)
    }

    /// Opens the files of the database. Creates it if it is missing.
    pub fn open(&self) -> Result<Rc<Vfs>> {
        self.complete_replacement().map_err(failed)?;

        if self.folder.length(MAIN).map_err(failed)?.unwrap_or(0) == 0 {
            // Switching to WAL mode writes the first page.
            drop(self.connect_to_staged()?);
            self.accept_staged().map_err(failed)?;
            self.complete_replacement().map_err(failed)?;
        }

        let vfs = self.register(MAIN, WAL)?;
        self.folder.sync().map_err(failed)?;
        Ok(vfs)
    }

    pub fn create_staged(&self) -> io::Result<File> {
        self.discard_staged()?;
        self.folder.open(STAGED)
    }

    pub fn connect_to_staged(&self) -> Result<Connection> {
        Connection::open(&self.register(STAGED, STAGED_WAL)?, self.memory_bytes)
    }

    pub fn discard_staged(&self) -> io::Result<()> {
        self.folder.remove(STAGED)?;
        self.folder.remove(STAGED_WAL)
    }

    /// The old database must not be used after this, even if it fails.
    pub fn accept_staged(&self) -> io::Result<()> {
        self.folder.open(STAGED)?.sync()?;
        self.folder.remove(STAGED_WAL)?;
        self.folder.rename(STAGED, ACCEPTED)
    }

    fn complete_replacement(&self) -> io::Result<()> {
        if self.folder.length(ACCEPTED)?.is_none() {
            return Ok(());
        }

        self.folder.sync()?;
        self.folder.remove(WAL)?;
        self.folder.sync()?;
        self.folder.rename(ACCEPTED, MAIN)?;
        self.folder.sync()
    }

    fn register(&self, main: &str, wal: &str) -> Result<Rc<Vfs>> {
        let files = Files::open(&self.folder, main, wal).map_err(failed)?;
        Ok(Vfs::register(files))
    }
}

fn failed(error: io::Error) -> Error {
    Error::file("open the database in /data", &error)
}
