//! Follows a preview, for `deploy --preview` and `preview`.

use anyhow::bail;
use minicloud_client::types::{ErrorKind, PreviewQuery, PreviewSummary};
use minicloud_client::{Client, ClientError};

use super::deployment::persist;

/// Waits for a change, or for some seconds. Returns `None` if the preview is gone.
pub(crate) async fn next(
    client: &Client,
    last: &PreviewSummary,
) -> Result<Option<PreviewSummary>, ClientError> {
    let query = PreviewQuery {
        id: Some(last.id),
        after: Some(last.revision),
        ..PreviewQuery::default()
    };
    Ok(persist(async || client.previews(&query).await).await?.pop())
}

/// For the answer to a request that names no object. An old node does not know its path.
pub(crate) fn supported<T>(answer: Result<T, ClientError>) -> anyhow::Result<T> {
    match answer {
        Err(error) if error.kind() == Some(ErrorKind::NotFound) => {
            bail!("this needs version 0.5 on all nodes; upgrade them first")
        }
        answer => Ok(answer?),
    }
}
