//! A request and its answer as plain data, without WASI types.

use std::borrow::Cow;
use std::fs::File;
use std::io::{self, Read};
use std::ops::Range;
use std::rc::Rc;
use std::time::SystemTime;

/// The most bytes of its body that a response holds in memory.
const CHUNK_BYTES: usize = 64 * 1024;

/// A request. Headers and the time are functions, because each costs a call to the host.
pub struct Request<'a> {
    pub method: &'a str,
    /// The path with its query.
    pub target: &'a str,
    pub headers: &'a dyn Fn(&str) -> Option<String>,
    pub now: fn() -> SystemTime,
}

impl Request<'_> {
    pub fn path_and_query(&self) -> (&str, Option<&str>) {
        match self.target.split_once('?') {
            Some((path, query)) => (path, Some(query)),
            None => (self.target, None),
        }
    }

    /// The values of a header, joined by commas.
    pub fn header(&self, name: &str) -> Option<String> {
        (self.headers)(name)
    }
}

/// A response. For `HEAD`, the caller leaves out the body.
pub struct Answer {
    pub status: u16,
    pub headers: Vec<(Cow<'static, str>, Cow<'static, str>)>,
    pub body: Body,
}

/// The bytes of a response that have not been sent yet.
pub enum Body {
    Memory(Rc<[u8]>, Range<usize>),
    /// An open file at the position of the next byte.
    Disk(io::Take<File>),
}

impl Answer {
    /// Creates a response without a body.
    pub fn new(status: u16) -> Self {
        Self {
            status,
            headers: Vec::with_capacity(10),
            body: Body::Memory(Rc::default(), 0..0),
        }
    }

    /// Creates a response with one line of text.
    pub fn text(status: u16, line: &str) -> Self {
        let text = format!("{line}\n");
        let body = Body::Memory(text.as_bytes().into(), 0..text.len());

        Self::new(status)
            .header("cache-control", crate::file_name::REVALIDATE)
            .content("text/plain; charset=utf-8", body)
    }

    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<Cow<'static, str>>) -> Self {
        self.headers.push((name.into(), value.into()));
        self
    }

    /// Sets the body, and the headers that describe it.
    #[must_use]
    pub fn content(mut self, content_type: impl Into<Cow<'static, str>>, body: Body) -> Self {
        let length = body.remaining().to_string();
        self.body = body;

        self.header("content-type", content_type)
            .header("content-length", length)
            .header("x-content-type-options", "nosniff")
    }
}

impl Body {
    /// The number of bytes that are left.
    pub fn remaining(&self) -> u64 {
        match self {
            Self::Memory(_, range) => range.len() as u64,
            Self::Disk(file) => file.limit(),
        }
    }

    /// Replaces the content of `chunk` with the next bytes. Fails if the file has become shorter.
    pub fn read_chunk(&mut self, chunk: &mut Vec<u8>) -> io::Result<()> {
        let length = self.remaining().min(CHUNK_BYTES as u64) as usize;
        chunk.clear();

        match self {
            Self::Memory(bytes, range) => {
                chunk.extend_from_slice(&bytes[range.start..][..length]);
                range.start += length;
                Ok(())
            }
            Self::Disk(file) => {
                chunk.resize(length, 0);
                file.read_exact(chunk)
            }
        }
    }
}
