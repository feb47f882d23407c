//! Creates the spec of a service whose networks, secrets and configs do not have to exist, so that it
//! can be checked before anything is created. The ids in such a spec refer to nothing.
use std::mem::take;

use minicloud_client::image::ImageDefaults;
use minicloud_client::types::{CreateService, ErrorBody, FileUse};
use minicloud_core::id::{FileId, NetworkId};
use minicloud_core::spec::{
    Bucket, BucketSpec, EgressRule, FileKind, FileReference, Image, NetworkAttachment, ServiceSpec,
};
use minicloud_core::state::ClusterState;

use super::create;
use super::names::reference_to;
use crate::SpecError;

/// Returns the spec that an up-to-date cluster would make of the request. It is only good for checks.
pub fn detached_spec(
    request: CreateService,
    image: Image,
    defaults: ImageDefaults,
) -> Result<ServiceSpec, ErrorBody> {
    let mut spec = detached(request, image, defaults)?;
    if spec.task.egress.rules.is_empty() {
        spec.task.egress.rules.push(EgressRule::Default);
    }
    Ok(spec)
}

pub fn detached(
    mut request: CreateService,
    image: Image,
    defaults: ImageDefaults,
) -> Result<ServiceSpec, SpecError> {
    let mut buckets = Vec::new();
    for text in take(&mut request.keyvalue) {
        let spec = text.parse::<BucketSpec>();
        buckets.push(Bucket {
            spec: spec.map_err(|error| SpecError::invalid(error.to_string()))?,
            password: None,
        });
    }

    let mut aliases = take(&mut request.aliases);
    let mut networks = Vec::new();
    for (id, name) in (0..).zip(take(&mut request.networks)) {
        networks.push(NetworkAttachment {
            network: NetworkId(id),
            aliases: aliases.remove(&name).unwrap_or_default(),
        });
    }

    let secrets = references(FileKind::Secret, &take(&mut request.secrets));
    let configs = references(FileKind::Config, &take(&mut request.configs));
    request.foreground = false;

    let mut spec = create(&ClusterState::default(), request, image, defaults)?;
    spec.networks = networks;
    spec.task.secrets = secrets;
    spec.task.configs = configs;
    spec.task.keyvalue = buckets;
    Ok(spec)
}

fn references(kind: FileKind, uses: &[FileUse]) -> Vec<FileReference> {
    let reference = |file: &FileUse| reference_to(FileId(0), &file.source, kind, file);
    uses.iter().map(reference).collect()
}
