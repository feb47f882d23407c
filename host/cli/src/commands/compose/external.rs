//! Notes on the volumes of a project which of them have become external, for a later `down -v` without the file.
use std::collections::BTreeSet;

use anyhow::Context;
use minicloud_client::Client;
use minicloud_client::types::{ErrorKind, ExternalVolume};
use minicloud_core::copies::EXTERNAL_LABEL;

use crate::project::ownership::Owner;
use crate::terminal::output::warn;

/// `external` is the result of [`Owner::external`]. A volume keeps its label until a file declares it as its own.
pub(super) async fn label_volumes(
    client: &Client,
    owner: &Owner,
    external: &BTreeSet<String>,
) -> anyhow::Result<()> {
    for volume in client.volumes().await? {
        let name = &volume.name;
        let request = ExternalVolume {
            is_external: external.contains(&format!("volume/{name}")),
        };
        let is_declared = owner.declared.iter().any(|it| it.volumes.contains(name));
        let must_change = match volume.labels.contains_key(EXTERNAL_LABEL) {
            true => is_declared && !request.is_external,
            false => request.is_external,
        };
        if !must_change || !owner.has_created(&volume.labels) {
            continue;
        }

        match client.set_volume_external(name, &request).await {
            Err(error)
                if matches!(
                    error.kind(),
                    Some(ErrorKind::NotFound | ErrorKind::Conflict)
                ) =>
            {
                warn(&[format!(
                    "a cluster before version 0.5 cannot note that the volume {name} is external; run 'compose down -v' only with the file"
                )]);
            }
            result => _ = result.with_context(|| format!("cannot label the volume {name}"))?,
        }
    }
    Ok(())
}
