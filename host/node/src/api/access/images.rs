//! Which images a deployer may use and name, and which registries it may make the node contact.
//!
//! Every user can list digests, and an image can contain files. So knowing a digest is not enough to run it.
use std::collections::VecDeque;

use minicloud_client::image::Reference;
use minicloud_core::access::Grants;
use minicloud_core::id::UserId;
use minicloud_core::spec::{Digest, EgressRule};
use parking_lot::Mutex;

use super::super::Context;
use super::super::error::ApiError;
use crate::limits::PROVEN_IMAGES_MAX;

const HTTPS_PORT: u16 = 443;

/// The components that users have recently uploaded or pulled through this node.
#[derive(Default)]
pub(in crate::api) struct ProvenImages(Mutex<VecDeque<(UserId, Digest)>>);

impl Context {
    /// Notes that the caller has the content of this component.
    pub(in crate::api) fn note_image(&self, digest: Digest) {
        let Some(user) = self.user() else {
            return;
        };
        let mut proven = self.proven_images.0.lock();
        proven.retain(|known| *known != (user.id, digest));
        proven.push_front((user.id, digest));
        proven.truncate(PROVEN_IMAGES_MAX);
    }

    pub(in crate::api) fn may_use_image(&self, digest: Digest) -> bool {
        let (Some(user), Some(grants)) = (self.user(), self.limits()) else {
            return true;
        };
        let is_of_own_service = || {
            let state = self.cluster.get().map(|cluster| cluster.state());
            let state = state.unwrap_or_default();
            let mut own = state.services.values();
            own.any(|row| row.spec.task.image.digest == digest && grants.owns(&row.spec.name))
        };

        self.images.is_bundled(digest)
            || self.proven_images.0.lock().contains(&(user.id, digest))
            || (self.images.names_of(digest).iter()).any(|name| owns_name(grants, name))
            || is_of_own_service()
    }

    pub(in crate::api) fn check_image(&self, name: &str, digest: Digest) -> Result<(), ApiError> {
        if self.may_use_image(digest) {
            return Ok(());
        }
        Err(self.refuse(format!(
            "image '{name:.100}' is not in your stacks; build or pull it yourself"
        )))
    }

    /// The last part of the name counts, so that `registry.example/team/shop_web` can be pushed.
    pub(in crate::api) fn check_image_name(&self, reference: &Reference) -> Result<(), ApiError> {
        self.check_owns("image", last_part(&reference.path))
    }

    /// Refuses a registry outside the cluster at an address that is closed to tasks.
    pub(in crate::api) async fn check_registry(&self, registry: &str) -> Result<(), ApiError> {
        if self.limits().is_none() {
            return Ok(());
        }
        let state = self.read().await?;
        let authority = registry.parse::<http::uri::Authority>();
        let authority = authority.map_err(|error| ApiError::invalid(error.to_string()))?;
        let host = authority.host().trim_matches(['[', ']']);
        let port = authority.port_u16().unwrap_or(HTTPS_PORT);

        let addresses = tokio::net::lookup_host((host, port)).await;
        let addresses = addresses.map_err(|error| {
            ApiError::unavailable(format!("cannot resolve the registry {registry}: {error}"))
        })?;
        for ip in addresses.map(|address| address.ip()) {
            let opens = |rule: &EgressRule| {
                matches!(rule, EgressRule::Range { range, port: only }
                    if range.contains(&ip) && only.is_none_or(|only| only == port))
            };
            if !state.is_public(ip) && !state.egress().rules.iter().any(opens) {
                return Err(self.refuse(format!(
                    "the registry {registry} has the closed address {ip}; ask an administrator to open it with 'minicloud update --egress'"
                )));
            }
        }
        Ok(())
    }
}

fn owns_name(grants: &Grants, name: &str) -> bool {
    let reference = name.parse::<Reference>();
    reference.is_ok_and(|reference| grants.owns(last_part(&reference.path)))
}

fn last_part(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path)
}
