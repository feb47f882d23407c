//! The follower's side of a verification. It runs beside the session with the leader, and only reads.
use std::convert::Infallible;
use std::io;
use std::sync::Arc;

use minicloud_node_transport::{BoxStream, frame};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use super::empty_if_lost;
use crate::host::blocking;
use crate::limits::{
    COPY_REQUEST_TIMEOUT, REPAIR_ANSWER_TIMEOUT, REPAIR_ROUND_BYTES, REPAIR_ROUND_FILES,
};
use crate::message::{self, Check, Checked, Span, hash_blocks};
use crate::record::invalid;
use crate::store::Reader;

/// Answers until the leader ends the stream. `follows` says whether this copy still has its role.
pub(crate) async fn serve(
    reader: io::Result<Reader>,
    follows: impl Fn() -> bool,
    mut stream: BoxStream,
) -> io::Result<()> {
    let Err(error) = answer(reader, follows, &mut stream).await;
    let refusing = async {
        frame::write(&mut stream, &Checked::Err(error.to_string())).await?;
        stream.shutdown().await
    };
    timeout(COPY_REQUEST_TIMEOUT, refusing).await?
}

async fn answer(
    reader: io::Result<Reader>,
    follows: impl Fn() -> bool,
    stream: &mut BoxStream,
) -> io::Result<Infallible> {
    let (reader, mut values) = (Arc::new(reader?), Vec::new());
    loop {
        // Otherwise its files may have been removed while they were read.
        if !follows() {
            return Err(io::Error::other("its role has changed"));
        }
        let exchange = async {
            frame::write(stream, &Checked::Ok(values)).await?;
            message::read::<(Check, Vec<Span>)>(stream).await
        };
        let (check, spans) = timeout(2 * REPAIR_ANSWER_TIMEOUT, exchange).await??;
        let total: u64 = spans.iter().map(|span| u64::from(span.count)).sum();
        if spans.len() > REPAIR_ROUND_FILES || total > REPAIR_ROUND_BYTES {
            return Err(invalid("the leader compares too much at once"));
        }

        let reader = Arc::clone(&reader);
        let answer = move |span| {
            let content = empty_if_lost(reader.read(span))?;
            Ok(match check {
                Check::Hash => hash_blocks(&content),
                Check::Read => content.into(),
            })
        };
        values = blocking(move || spans.into_iter().map(answer).collect()).await?;
    }
}
