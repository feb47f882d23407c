//! Notes on the volumes of a project which of them have become external, for a later `down -v` without the file.
use std::collections::BTreeSet;

use anyhow::Context;
use minicloud_client::Client;
use minicloud_client::types::ExternalVolume;
use minicloud_core::copies::EXTERNAL_LABEL;

use crate::project::ownership::Owner;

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

        let changed = client.set_volume_external(name, &request).await;
        changed.with_context(|| format!("cannot label the volume {name}"))?;
    }
    Ok(())
}
