//! Chooses the networks, secrets and configs of a preview, and keeps the values of the original out of it.

use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::types::{Base64, CreateFile, DeployPreview, PreviewService};
use minicloud_core::id::{FileId, NetworkId};
use minicloud_core::limits::PREVIEW_PRIVATE_VALUE_BYTES_MIN;
use minicloud_core::preview::{Allowance, Preview};
use minicloud_core::spec::{BucketSpec, FileKind, FileSpec, Labels, NetworkSpec};
use minicloud_core::state::ClusterState;
use minicloud_service_spec::preview::Confiner;
use sha2::{Digest, Sha256};

use super::super::error::ApiError;
use super::super::{Context, file};
use crate::limits::PREVIEW_SECRET_BYTES;

/// Marks a secret whose value the manager has chosen. Later deployments keep it.
const RANDOM_LABEL: &str = "minicloud.preview.random";

pub(super) struct Objects<'a> {
    api: &'a Context,
    state: &'a ClusterState,
    row: &'a Preview,
    allowance: &'a Allowance,
    /// The hashes of the variables and the secrets of the original.
    private: BTreeSet<[u8; 32]>,
    /// What does not exist yet.
    pub networks: Vec<(NetworkId, NetworkSpec)>,
    pub files: Vec<(FileId, FileSpec)>,
}

impl<'a> Objects<'a> {
    /// Only the owners of the original have their values compared with its own. Others could confirm guesses that way.
    pub(super) async fn new(
        api: &'a Context,
        state: &'a ClusterState,
        row: &'a Preview,
        allowance: &'a Allowance,
    ) -> Result<Objects<'a>, ApiError> {
        let is_owner = api
            .limits()
            .is_none_or(|grants| grants.has_stack(state, &row.origin));
        let mut private = BTreeSet::new();
        for service in state.services_of_stack(&row.origin).filter(|_| is_owner) {
            let task = &service.spec.task;
            let values = task
                .env
                .values()
                .filter(|value| value.len() >= PREVIEW_PRIVATE_VALUE_BYTES_MIN);
            private.extend(values.map(|value| hash(value.as_bytes())));
            for (_, secret) in task.files().filter(|(kind, _)| *kind == FileKind::Secret) {
                private.extend(
                    file::content(api, state, secret.id)
                        .await?
                        .map(|content| hash(&content)),
                );
            }
        }
        Ok(Objects {
            api,
            state,
            row,
            allowance,
            private,
            networks: Vec::new(),
            files: Vec::new(),
        })
    }

    pub(super) async fn prepare(
        &mut self,
        request: &DeployPreview,
        confiner: &mut Confiner<'_>,
    ) -> Result<(), ApiError> {
        let (mut networks, mut files) = (BTreeSet::new(), BTreeSet::new());
        for service in request.services.iter().map(|wanted| &wanted.deploy.service) {
            networks.extend(&service.networks);
            files.extend(
                service
                    .secrets
                    .iter()
                    .map(|it| (FileKind::Secret, it.source.clone())),
            );
            files.extend(
                service
                    .configs
                    .iter()
                    .map(|it| (FileKind::Config, it.source.clone())),
            );
            let buckets = service
                .keyvalue
                .iter()
                .filter_map(|text| text.parse::<BucketSpec>().ok());
            files.extend(
                buckets.filter_map(|bucket| Some((FileKind::Secret, bucket.password_secret?))),
            );
        }

        for name in networks {
            let id = self.network(name, request.internal_networks.contains(name), confiner)?;
            confiner.networks.insert(name.clone(), id);
        }

        let secrets = request
            .secrets
            .iter()
            .map(|file| ((FileKind::Secret, &file.name), file));
        let configs = request
            .configs
            .iter()
            .map(|file| ((FileKind::Config, &file.name), file));
        let given = BTreeMap::from_iter(secrets.chain(configs));
        for (kind, name) in files {
            if let Some(own) = self
                .file(kind, &name, given.get(&(kind, &name)).copied(), confiner)
                .await?
            {
                confiner.files.insert((kind, name), own);
            }
        }
        Ok(())
    }

    pub(super) fn drop_variables(&self, wanted: &mut PreviewService, confiner: &mut Confiner<'_>) {
        let env = &mut wanted.deploy.service.env;
        for name in &wanted.private_variables {
            if env
                .get(name)
                .is_some_and(|value| self.private.contains(&hash(value.as_bytes())))
            {
                env.remove(name);
                let own = "set another value, or write this one in compose.preview.yml";
                confiner.leave_out(
                    format!(
                        "the variable {name:.100}, which has a value of {}",
                        self.row.origin
                    ),
                    own,
                    "",
                );
            }
        }
    }

    /// No key of a compose file gives this name, because it has a dot.
    pub(super) fn scrub_network(&mut self) -> NetworkId {
        let labels = Confiner::new(self.row, self.allowance).labels(&Labels::new());
        self.own_network(format!("{}_scrub.data", self.row.stack), labels, true)
    }

    fn network(
        &mut self,
        name: &str,
        is_internal: bool,
        confiner: &mut Confiner<'_>,
    ) -> Result<NetworkId, ApiError> {
        if self.allowance.networks.iter().any(|shared| shared == name) {
            return Ok(self.state.find_network(name)?.id);
        }

        let own = confiner.rename("network", name)?;
        if !name.starts_with(&format!("{}_", self.row.origin)) {
            let what = format!("the other services on the network {name:.100}");
            confiner.leave_out(what, "add them in compose.preview.yml", "--network NAME");
        }
        let mut existing = self.state.networks.values().map(|network| &network.spec);
        if existing.any(|spec| spec.name == own && spec.internal != is_internal) {
            return Err(ApiError::conflict(format!(
                "'internal' of the network {own} cannot change; run 'minicloud preview rm {}' first",
                self.row.stack
            )));
        }
        Ok(self.own_network(own, confiner.labels(&Labels::new()), is_internal))
    }

    fn own_network(&mut self, name: String, labels: Labels, internal: bool) -> NetworkId {
        if let Some(existing) = self
            .state
            .networks
            .values()
            .find(|network| network.spec.name == name)
        {
            return existing.id;
        }

        let id = NetworkId(self.api.random_id());
        self.networks.push((
            id,
            NetworkSpec {
                name,
                labels,
                subnet: None,
                internal,
                attachable: false,
            },
        ));
        id
    }

    async fn file(
        &mut self,
        kind: FileKind,
        name: &str,
        given: Option<&CreateFile>,
        confiner: &mut Confiner<'_>,
    ) -> Result<Option<(FileId, String)>, ApiError> {
        if given.is_none() && self.allowance.shares(kind, name) {
            let shared = self.state.find_file(kind, name)?;
            return Ok(Some((shared.id, shared.spec.name.clone())));
        }

        let noun = if kind == FileKind::Secret {
            "secret"
        } else {
            "config"
        };
        let mut own = CreateFile {
            name: confiner.rename(noun, name)?,
            labels: confiner.labels(&Labels::new()),
            ..CreateFile::default()
        };
        let (advice, flag) = (
            "declare another one in compose.preview.yml",
            format!("--{kind} NAME"),
        );
        match given.filter(|file| !self.private.contains(&hash(&file.data.0))) {
            Some(given) => own.data = given.data.clone(),
            None if kind == FileKind::Config => {
                confiner.leave_out(format!("the config {name:.100}"), advice, &flag);
                return Ok(None);
            }
            None => {
                confiner.leave_out(
                    format!("the secret {name:.100}, which has a random value instead"),
                    advice,
                    &flag,
                );
                own.labels.insert(RANDOM_LABEL.to_owned(), own.name.clone());
                let mut files = self.state.files.values();
                if let Some(earlier) =
                    files.find(|file| file.spec.kind == kind && file.spec.labels == own.labels)
                {
                    return Ok(Some((earlier.id, earlier.spec.name.clone())));
                }
                own.data = self.random_value();
            }
        }

        let (id, name, new) = file::prepare(self.api, self.state, kind, own, &self.files).await?;
        self.files.extend(new.map(|spec| (id, spec)));
        Ok(Some((id, name)))
    }

    /// Hexadecimal digits are valid in most keys, passwords and URLs.
    fn random_value(&self) -> Base64 {
        let mut bytes = [0; PREVIEW_SECRET_BYTES];
        self.api.random.fill(&mut bytes);
        Base64(String::from_iter(bytes.map(|byte| format!("{byte:02x}"))).into_bytes())
    }
}

/// A file usually has a line end that a variable lacks.
fn hash(value: &[u8]) -> [u8; 32] {
    Sha256::digest(value.trim_ascii()).into()
}
