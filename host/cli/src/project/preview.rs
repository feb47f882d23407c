//! Follows a preview, for `deploy --preview` and `preview`.

use minicloud_client::types::{PreviewQuery, PreviewSummary};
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
