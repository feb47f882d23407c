//! Changes the files in `/data` as its client asks. Each line on TCP port 7000 gets one line as its answer.
//!
//! | command | effect |
//! |---|---|
//! | `random SEED COUNT` | makes random calls, and answers how many of each kind have succeeded |
//! | `list` | answers with everything that a task can find out about the files |
//! | `sync [PATH]` | syncs one file |
//! | `write PATH OFFSET COUNT SEED` | writes so many random bytes |
//! | `read PATH SIZE` | reads a file in pieces of this size |
//! | `put PATH TEXT`, `get PATH`, `mkdir PATH`, `exists PATH` | the usual |
mod random;

use std::fs::{self, File};
use std::hash::{DefaultHasher, Hasher};
use std::io::{self, BufRead, BufReader, Read, Seek, SeekFrom, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;

use random::Random;

fn main() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:7000")?;
    loop {
        if let Ok((client, _)) = listener.accept() {
            serve(&client).ok();
        }
    }
}

fn serve(mut client: &TcpStream) -> io::Result<()> {
    for line in BufReader::new(client).lines() {
        let answer = execute(&line?).unwrap_or_else(|error| format!("error {error}"));
        client.write_all(format!("{answer}\n").as_bytes())?;
    }
    Ok(())
}

fn execute(line: &str) -> io::Result<String> {
    let number = |text: &str| text.parse::<u64>().map_err(io::Error::other);
    match *line.split(' ').collect::<Vec<_>>() {
        ["random", seed, count] => return Ok(Random(number(seed)?).calls(number(count)?)),
        ["list"] => return list(Path::new("/data")),
        ["get", path] => return fs::read_to_string(path),
        ["exists", path] => return Ok(fs::exists(path)?.to_string()),
        ["sync"] => File::create("/data/synced")?.sync_all()?,
        ["sync", path] => File::open(path)?.sync_all()?,
        ["put", path, ref words @ ..] => fs::write(path, words.join(" "))?,
        ["read", path, size] => {
            let (mut file, mut piece) = (File::open(path)?, vec![0; number(size)? as usize]);
            while file.read(&mut piece)? > 0 {}
        }
        ["mkdir", path] => fs::create_dir_all(path)?,
        ["write", path, offset, count, seed] => {
            write(path, number(offset)?, number(count)?, Random(number(seed)?))?;
        }
        _ => return Err(io::Error::other("unknown command")),
    }
    Ok("ok".to_owned())
}

fn write(path: &str, offset: u64, count: u64, mut random: Random) -> io::Result<()> {
    const PIECE_BYTES: u64 = 256 << 10;
    let mut file = File::options()
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    file.seek(SeekFrom::Start(offset))?;

    let mut piece = random.bytes(count.min(PIECE_BYTES));
    for done in (0..count).step_by(PIECE_BYTES as usize) {
        piece.rotate_left(1);
        file.write_all(&piece[..(count - done).min(PIECE_BYTES) as usize])?;
    }
    Ok(())
}

fn list(path: &Path) -> io::Result<String> {
    let status = fs::symlink_metadata(path)?;
    let mut text = format!("{} {:?} ", path.display(), status.modified()?);

    if status.is_symlink() {
        text += &format!("-> {};", fs::read_link(path)?.display());
    } else if status.is_file() {
        let mut hasher = Hashing(DefaultHasher::new());
        io::copy(
            &mut BufReader::with_capacity(256 << 10, File::open(path)?),
            &mut hasher,
        )?;
        text += &format!("{} {:x};", status.len(), hasher.0.finish());
    } else {
        let entries = fs::read_dir(path)?.map(|entry| Ok(entry?.path()));
        let mut paths = entries.collect::<io::Result<Vec<_>>>()?;
        paths.sort();

        text += "folder;";
        for path in paths {
            text += &list(&path)?;
        }
    }
    Ok(text)
}

struct Hashing(DefaultHasher);

impl Write for Hashing {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
