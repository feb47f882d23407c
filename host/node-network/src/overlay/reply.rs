//! The reply of a node to the header of an overlay connection.
use std::io;

use minicloud_net::limits::{PIPE_BYTES_MAX, PIPE_BYTES_MIN};
use minicloud_node_transport::BoxStream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const REFUSED: u8 = 1;
const UNREACHABLE: u8 = 2;
/// The capacity follows in four bytes.
const ACCEPTED: u8 = 3;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Reply {
    /// Each direction can hold so many unread bytes, and starts with as much credit.
    Accepted {
        capacity_bytes: usize,
    },
    Refused,
    Unreachable,
}

impl Reply {
    pub(super) async fn write(self, stream: &mut BoxStream) -> io::Result<()> {
        match self {
            Reply::Accepted { capacity_bytes } => {
                let [a, b, c, d] = (capacity_bytes as u32).to_be_bytes();
                stream.write_all(&[ACCEPTED, a, b, c, d]).await
            }
            Reply::Refused => stream.write_u8(REFUSED).await,
            Reply::Unreachable => stream.write_u8(UNREACHABLE).await,
        }
    }

    pub(super) async fn read(stream: &mut BoxStream) -> io::Result<Reply> {
        let invalid = |what: String| Err(io::Error::new(io::ErrorKind::InvalidData, what));
        match stream.read_u8().await? {
            ACCEPTED => match stream.read_u32().await? as usize {
                capacity_bytes @ PIPE_BYTES_MIN..=PIPE_BYTES_MAX => {
                    Ok(Reply::Accepted { capacity_bytes })
                }
                other => invalid(format!("invalid capacity of a connection: {other}")),
            },
            REFUSED => Ok(Reply::Refused),
            UNREACHABLE => Ok(Reply::Unreachable),
            other => invalid(format!("invalid reply to a connection request: {other}")),
        }
    }
}
