//! A client for the test guests that answer each line with one line.
use std::io::{self, BufRead, BufReader, Write};
use std::net::{SocketAddr, TcpStream};
use std::time::Duration;

use crate::support::Node;

pub(crate) const PORT: u16 = 7000;
/// A connection to a node that was killed gets no reset.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(20);

pub(crate) struct LineClient(BufReader<TcpStream>);

impl LineClient {
    pub(crate) fn connect(node: &Node) -> io::Result<LineClient> {
        LineClient::connect_to((node.ip, PORT).into(), ANSWER_TIMEOUT)
    }

    pub(crate) fn connect_to(address: SocketAddr, timeout: Duration) -> io::Result<LineClient> {
        let stream = TcpStream::connect_timeout(&address, timeout)?;
        stream.set_read_timeout(Some(timeout))?;
        stream.set_nodelay(true)?;
        Ok(LineClient(BufReader::new(stream)))
    }

    pub(crate) fn with_timeout(&mut self, timeout: Duration) -> &mut LineClient {
        self.0.get_ref().set_read_timeout(Some(timeout)).unwrap();
        self
    }

    pub(crate) fn ask(&mut self, line: &str) -> io::Result<String> {
        self.send(line)?;
        self.receive()
    }

    pub(crate) fn send(&mut self, line: &str) -> io::Result<()> {
        self.0.get_mut().write_all(format!("{line}\r\n").as_bytes())
    }

    pub(crate) fn receive(&mut self) -> io::Result<String> {
        let mut line = String::new();
        self.0.read_line(&mut line)?;
        if !line.ends_with('\n') {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        Ok(line.trim_end().to_owned())
    }
}
