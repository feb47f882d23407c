//! Which images a deployer may use and name, and which registries it may make the node contact.
//!
//! Every user can list digests, and an image can contain files. So knowing a digest is not enough to run it.
//! The default settings belong to a name, because two stacks can use the same component with their own values.
use std::collections::VecDeque;

use minicloud_client::image::{ImageDefaults, Reference};
use minicloud_core::command::AccessCommand;
use minicloud_core::id::UserId;
use minicloud_core::spec::{Digest, EgressRule, Image};
use minicloud_core::state::Object;
use parking_lot::Mutex;

use super::super::Context;
use super::super::error::ApiError;
use crate::limits::{PRIVATE_NAMES_MAX, PROVEN_IMAGES_MAX};
use crate::worker::images::Named;

const HTTPS_PORT: u16 = 443;

/// What users have recently uploaded or pulled through this node.
#[derive(Default)]
pub(in crate::api) struct ProvenImages {
    components: Mutex<VecDeque<(UserId, Digest)>>,
    /// The names outside their stacks that deployers have pulled. They do not affect other users.
    private_names: Mutex<VecDeque<(UserId, String, Named)>>,
}

impl Context {
    /// Notes that the caller has the content of this component.
    pub(in crate::api) fn note_image(&self, digest: Digest) {
        let Some(user) = self.user() else {
            return;
        };
        let mut proven = self.proven_images.components.lock();
        proven.retain(|known| *known != (user.id, digest));
        proven.push_front((user.id, digest));
        proven.truncate(PROVEN_IMAGES_MAX);
    }

    pub(in crate::api) fn may_use_image(&self, digest: Digest) -> bool {
        let (Some(user), Some(grants)) = (self.user(), self.limits()) else {
            return true;
        };
        let state = self.local_state();
        let is_of_own_service = || {
            let mut own = state.services.values();
            own.any(|row| {
                row.spec.task.image.digest == digest
                    && grants.owns_object(&state, Object::service(row))
            })
        };

        self.images.is_bundled(digest)
            || self
                .proven_images
                .components
                .lock()
                .contains(&(user.id, digest))
            || (self.images.names_of(digest).iter())
                .any(|name| grants.owns_object(&state, Object::image(name)))
            || is_of_own_service()
    }

    pub(in crate::api) fn check_image(&self, name: &str, digest: Digest) -> Result<(), ApiError> {
        if self.may_use_image(digest) {
            return Ok(());
        }
        Err(self.refuse_image(name))
    }

    /// Gives an image a name that the caller owns.
    pub(in crate::api) async fn store_name(
        &self,
        reference: &Reference,
        named: Named,
    ) -> Result<(), ApiError> {
        let name = &reference.path;
        if self.limits().is_some() && self.local_state().image_claim(name).is_some() {
            let claim = AccessCommand::ClaimImage { name: name.clone() };
            self.change(claim.into()).await?;
        }
        self.check_image_name(reference)?;
        Ok(self.images.store_name(reference, named).await?)
    }

    /// Gives a pulled image its name.
    pub(in crate::api) async fn name_pulled(
        &self,
        reference: &Reference,
        named: Named,
    ) -> Result<(), ApiError> {
        let Some(user) = self.user().filter(|_| !self.owns_image(reference)) else {
            return self.store_name(reference, named).await;
        };

        self.note_image(named.digest);
        let (name, mut names) = (
            reference.to_string(),
            self.proven_images.private_names.lock(),
        );
        names.retain(|(owner, known, _)| (*owner, known) != (user.id, &name));
        names.push_front((user.id, name, named));
        names.truncate(PRIVATE_NAMES_MAX);
        Ok(())
    }

    /// Returns what a name stands for, if the caller owns the name or has pulled it.
    pub(in crate::api) fn own_named(&self, reference: &Reference) -> Option<Named> {
        if self.owns_image(reference) {
            return self.images.named(reference);
        }

        let (user, name) = (self.user()?.id, reference.to_string());
        let names = self.proven_images.private_names.lock();
        let own = names
            .iter()
            .find(|(owner, known, _)| (*owner, known) == (user, &name));
        own.map(|(_, _, named)| named.clone())
    }

    /// Whether the name has defaults that the caller must not get. Those of bundled images are public.
    pub(in crate::api) fn is_foreign_name(&self, reference: &Reference) -> bool {
        self.images.named(reference).is_some() && self.own_named(reference).is_none()
    }

    pub(in crate::api) fn check_defaults(&self, reference: &Reference) -> Result<(), ApiError> {
        if self.is_foreign_name(reference) {
            return Err(self.refuse_image(&reference.short()));
        }
        Ok(())
    }

    /// Like `Images::resolve`, but returns only defaults that are meant for the caller.
    pub(in crate::api) async fn resolve_image(
        &self,
        image: &str,
        shown: Option<&str>,
    ) -> Result<(Image, ImageDefaults), ApiError> {
        let (found, defaults) = self.images.resolve(image, shown).await?;
        if image.parse::<Digest>().is_ok() {
            let defaults = self.defaults_of(&found);
            return Ok((found, defaults));
        }

        if let Ok(reference) = image.parse() {
            self.check_defaults(&reference)?;
        }
        Ok((found, defaults))
    }

    /// For an image that was given by its digest or as a file. An administrator gets the defaults of a deployer
    /// only by naming its image.
    fn defaults_of(&self, image: &Image) -> ImageDefaults {
        let state = self.local_state();
        let is_trusted = |name: &&String| {
            let mut grants = state.users.values().map(|user| &user.grants);
            self.limits().is_some()
                || !grants.any(|grants| {
                    !grants.is_administrator() && grants.owns_object(&state, Object::image(name))
                })
        };

        let others = self.images.names_of(image.digest);
        let names = [&image.name]
            .into_iter()
            .chain(others.iter().filter(is_trusted));
        let mut own = names.filter_map(|name| self.own_named(&name.parse().ok()?));
        match own.find(|named| named.digest == image.digest) {
            Some(named) => named.defaults,
            None => self.images.bundled_defaults(image.digest),
        }
    }

    fn owns_image(&self, reference: &Reference) -> bool {
        self.owns(&self.local_state(), Object::image(&reference.path))
    }

    fn refuse_image(&self, name: &str) -> ApiError {
        self.refuse(format!(
            "image '{name:.100}' is not in your stacks; build or pull it yourself"
        ))
    }

    pub(in crate::api) fn check_image_name(&self, reference: &Reference) -> Result<(), ApiError> {
        self.check_owns(&self.local_state(), Object::image(&reference.path))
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
