//! The least that a commit with copies can do, to show what this machine allows.
//!
//! One thread sends a frame to each follower over TCP. All write it to a file and sync it, and the followers answer.
//! There is no database, WebAssembly, encryption or checksum.
use std::fs::File;
use std::io::{self, Read, Write};
use std::net::{Ipv4Addr, TcpListener, TcpStream};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::thread::scope;

use super::{COMMITS, seconds};

/// A page of SQLite with its header in the write-ahead log.
type Frame = [u8; FRAME_BYTES];
const FRAME_BYTES: usize = 4_120;

pub(super) fn commits_per_second(folder: &Path, copies: usize) -> anyhow::Result<f64> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let own = written_file(folder)?;

    scope(|scope| {
        let mut followers = Vec::new();
        for _ in 1..copies {
            let stream = TcpStream::connect(listener.local_addr()?)?;
            stream.set_nodelay(true)?;
            followers.push(stream);
            let ((leader, _), file) = (listener.accept()?, written_file(folder)?);
            scope.spawn(move || follow(leader, &file));
        }
        Ok(f64::from(COMMITS) / seconds(|| Ok(lead(&followers, &own)?))?)
    })
}

fn lead(followers: &[TcpStream], file: &File) -> io::Result<()> {
    for number in 0..COMMITS {
        let frame = [number as u8; FRAME_BYTES];
        for mut follower in followers {
            follower.write_all(&frame)?;
        }
        store(file, number, &frame)?;
        for mut follower in followers {
            follower.read_exact(&mut [0])?;
        }
    }
    Ok(())
}

/// The leader notices a failure, because the stream ends.
fn follow(mut leader: TcpStream, file: &File) -> io::Result<()> {
    leader.set_nodelay(true)?;
    let mut frame = [0; FRAME_BYTES];
    for number in 0..COMMITS {
        leader.read_exact(&mut frame)?;
        store(file, number, &frame)?;
        leader.write_all(&[0])?;
    }
    Ok(())
}

fn store(file: &File, number: u32, frame: &Frame) -> io::Result<()> {
    file.write_all_at(frame, u64::from(number) * FRAME_BYTES as u64)?;
    file.sync_data()
}

/// A file that has all its blocks is the fastest to sync.
fn written_file(folder: &Path) -> io::Result<File> {
    let mut file = tempfile::tempfile_in(folder)?;
    for _ in 0..COMMITS {
        file.write_all(&[0; FRAME_BYTES])?;
    }
    file.sync_all()?;
    Ok(file)
}
