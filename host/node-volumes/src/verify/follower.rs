//! The follower's side of a verification. It runs beside the session with the leader, and only reads.
use std::io;
use std::sync::Arc;

use minicloud_node_transport::{BoxStream, frame};
use tokio::io::AsyncWriteExt;
use tokio::time::timeout;

use crate::host::blocking;
use crate::limits::{REPAIR_ANSWER_TIMEOUT, REPAIR_ROUND_BYTES, REPAIR_ROUND_FILES};
use crate::message::{self, Check, Checked, Span, hash_blocks};
use crate::record::invalid;
use crate::store::Reader;

/// Answers until the leader ends the stream.
pub async fn serve(reader: io::Result<Reader>, mut stream: BoxStream) -> io::Result<()> {
    let reader = match reader {
        Ok(reader) => Arc::new(reader),
        Err(error) => {
            frame::write(&mut stream, &Checked::Err(error.to_string())).await?;
            return stream.shutdown().await;
        }
    };

    let mut values = Vec::new();
    loop {
        let exchange = async {
            frame::write(&mut stream, &Checked::Ok(values)).await?;
            message::read::<(Check, Vec<Span>)>(&mut stream).await
        };
        let (check, spans) = timeout(2 * REPAIR_ANSWER_TIMEOUT, exchange).await??;
        let total: u64 = spans.iter().map(|span| u64::from(span.count)).sum();
        if spans.len() > REPAIR_ROUND_FILES || total > REPAIR_ROUND_BYTES {
            return Err(invalid("the leader compares too much at once"));
        }

        let reader = Arc::clone(&reader);
        let answer = move |span| {
            let content = reader.read(span).unwrap_or_default();
            match check {
                Check::Hash => hash_blocks(&content),
                Check::Read => content.into(),
            }
        };
        values = blocking(move || Ok(spans.into_iter().map(answer).collect())).await?;
    }
}
