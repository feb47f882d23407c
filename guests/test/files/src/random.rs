//! Random calls of the file system. There are few names, so that many calls meet existing files.
use std::fs::{self, File, FileTimes};
use std::io::{self, Seek, SeekFrom, Write};
use std::time::{Duration, UNIX_EPOCH};

const KINDS: usize = 12;
const NAMES: [&str; 5] = ["a", "b", "c", "d", "é f"];
const OPEN_FILES_MAX: usize = 4;

pub struct Random(pub u64);

impl Random {
    /// Returns how many calls of each kind have succeeded.
    pub fn calls(mut self, count: u64) -> String {
        let (mut open, mut successes) = (Vec::new(), [0_u32; KINDS]);
        for _ in 0..count {
            let kind = self.below(KINDS as u64) as usize;
            successes[kind] += u32::from(self.call(kind, &mut open).is_ok());
            if open.len() > OPEN_FILES_MAX {
                open.remove(0);
            }
        }
        format!("{successes:?}")
    }

    pub fn bytes(&mut self, count: u64) -> Vec<u8> {
        (0..count).map(|_| self.below(256) as u8).collect()
    }

    /// The files in `open` can have been renamed or removed since.
    #[expect(
        deprecated,
        reason = "the other function for symbolic links is unstable on WASI"
    )]
    fn call(&mut self, kind: usize, open: &mut Vec<File>) -> io::Result<()> {
        let (path, other) = (self.path(), self.path());
        let (size, which) = (
            self.below(9_000),
            self.below(OPEN_FILES_MAX as u64) as usize,
        );
        let file = open.get(which).ok_or(io::ErrorKind::NotFound);

        match kind {
            0 => fs::create_dir(path)?,
            1 => open.push(File::create(path)?),
            2 => open.push(File::options().append(true).create(true).open(path)?),
            3 => open.push(File::options().write(true).open(path)?),
            4 => {
                file?.seek(SeekFrom::Start(self.below(20_000)))?;
                file?.write_all(&self.bytes(size))?;
            }
            5 => file?.set_len(size)?,
            6 => fs::rename(path, other)?,
            7 => fs::hard_link(path, other)?,
            8 => fs::soft_link(&path["/data/".len()..], other)?,
            9 => fs::remove_file(path)?,
            10 => fs::remove_dir(path)?,
            _ => {
                let time = UNIX_EPOCH + Duration::from_millis(size * 1_001);
                File::open(path)?.set_times(FileTimes::new().set_modified(time))?;
            }
        }
        Ok(())
    }

    fn path(&mut self) -> String {
        let mut path = "/data".to_owned();
        for _ in 0..=self.below(3) {
            path += match self.below(24) {
                0 => "/../",
                1 => "/./",
                2 => "//",
                _ => "/",
            };
            path += NAMES[self.below(NAMES.len() as u64) as usize];
        }
        match self.below(20) {
            0 => path + "/",
            1 => path + "/.",
            _ => path,
        }
    }

    fn below(&mut self, limit: u64) -> u64 {
        self.0 = self
            .0
            .wrapping_mul(6_364_136_223_846_793_005)
            .wrapping_add(1);
        (self.0 >> 33) % limit
    }
}
