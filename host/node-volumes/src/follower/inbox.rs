//! Receives the messages of a leader while the disk of the follower is busy, and joins their entries.
//!
//! A task that writes much thus needs one sync for several messages, and the network does not wait for the disk.
use std::collections::VecDeque;
use std::io;
use std::pin::pin;

use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};
use tokio::io::AsyncRead;

use crate::limits::COPY_MESSAGES_AHEAD_MAX;
use crate::message::{self, ToFollower};
use crate::packing::unpack;

pub(super) struct Inbox<'a> {
    /// It keeps a message of which only a part has arrived, and ends after an error.
    incoming: BoxStream<'a, io::Result<ToFollower>>,
    waiting: VecDeque<io::Result<ToFollower>>,
}

impl<'a> Inbox<'a> {
    pub(super) fn new(reader: impl AsyncRead + Send + Unpin + 'a) -> Inbox<'a> {
        let incoming = try_unfold(reader, |mut reader| async {
            let message = unpack(message::read(&mut reader).await?)?;
            Ok(Some((message, reader)))
        });
        Inbox {
            incoming: incoming.fuse().boxed(),
            waiting: VecDeque::new(),
        }
    }

    /// Returns the next message, and the number of the leader's messages that it contains.
    pub(super) async fn next(&mut self) -> io::Result<(ToFollower, usize)> {
        let first = match self.waiting.pop_front() {
            None => self.incoming.next().await,
            waiting => waiting,
        };
        let mut message = first.ok_or(io::ErrorKind::UnexpectedEof)??;

        let mut count = 1;
        while let Some(Ok(later)) = self.waiting.front()
            && join(&mut message, later)
        {
            self.waiting.pop_front();
            count += 1;
        }
        Ok((message, count))
    }

    /// Receives messages until the work is complete. An error of the stream waits for its turn, too.
    pub(super) async fn receive_during<T>(&mut self, work: impl Future<Output = T>) -> T {
        let mut work = pin!(work);
        loop {
            let has_room = self.waiting.len() < COPY_MESSAGES_AHEAD_MAX;
            tokio::select! {
                biased;
                result = &mut work => return result,
                Some(message) = self.incoming.next(), if has_room => self.waiting.push_back(message),
            }
        }
    }
}

/// Returns `false` unless `later` continues the entries of `message`.
fn join(message: &mut ToFollower, later: &ToFollower) -> bool {
    if let ToFollower::Entries {
        after,
        entries,
        committed,
    } = message
        && let ToFollower::Entries {
            after: later_after,
            entries: later_entries,
            committed: later_committed,
        } = later
        && after.checked_add(entries.len() as u64) == Some(*later_after)
    {
        entries.extend_from_slice(later_entries);
        *committed = *later_committed;
        return true;
    }
    false
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use minicloud_node_transport::frame;
    use tokio::io::AsyncWriteExt;

    use super::*;

    fn entry(after: u64) -> Vec<u8> {
        let message = ToFollower::Entries {
            after,
            entries: vec![after.to_string().into_bytes().into()],
            committed: after,
        };
        frame::to_bytes(&message).unwrap()
    }

    async fn wait_for_disk(inbox: &mut Inbox<'_>) {
        let disk = tokio::time::sleep(Duration::from_secs(1));
        inbox.receive_during(disk).await;
    }

    #[tokio::test(start_paused = true)]
    async fn entries_are_joined_up_to_a_gap_another_message_or_an_error() {
        let other = frame::to_bytes(&ToFollower::FinishRepair).unwrap();
        let bytes = [entry(0), entry(1), entry(3), other, entry(4), vec![9]].concat();
        let mut inbox = Inbox::new(&bytes[..]);
        wait_for_disk(&mut inbox).await;

        for expected in [
            r#"(Entries { after: 0, entries: [b"0", b"1"], committed: 1 }, 2)"#,
            r#"(Entries { after: 3, entries: [b"3"], committed: 3 }, 1)"#,
            "(FinishRepair, 1)",
            r#"(Entries { after: 4, entries: [b"4"], committed: 4 }, 1)"#,
        ] {
            assert_eq!(format!("{:?}", inbox.next().await.unwrap()), expected);
            wait_for_disk(&mut inbox).await;
        }
        let error = inbox.next().await.unwrap_err();
        assert_eq!(error.to_string(), "stream ended inside a frame's header");
    }

    #[tokio::test(start_paused = true)]
    async fn a_leader_cannot_fill_the_memory_of_a_follower_with_a_slow_disk() {
        let bytes = Vec::from_iter((0..100).flat_map(entry));
        let mut inbox = Inbox::new(&bytes[..]);
        wait_for_disk(&mut inbox).await;

        assert_eq!(inbox.next().await.unwrap().1, COPY_MESSAGES_AHEAD_MAX);
    }

    #[tokio::test(start_paused = true)]
    async fn half_a_message_is_kept_when_the_disk_has_finished() {
        let (mut leader, follower) = tokio::io::duplex(1_000);
        let (mut inbox, bytes) = (Inbox::new(follower), entry(7));
        leader.write_all(&bytes[..10]).await.unwrap();
        wait_for_disk(&mut inbox).await;
        leader.write_all(&bytes[10..]).await.unwrap();

        let (message, _) = inbox.next().await.unwrap();
        assert!(matches!(message, ToFollower::Entries { after: 7, .. }));
    }
}
