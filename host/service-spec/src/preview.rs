//! Turns the services of a stack into those of a preview, and notes what they lose.
//!
//! The result passes the rules in `state/preview/confinement.rs` of the core, which protect the cluster even if this
//! module errs. The node has chosen the networks, secrets and configs before.

mod data;
mod routes;

use std::collections::{BTreeMap, BTreeSet};

use minicloud_client::image::ImageDefaults;
use minicloud_client::types::CreateService;
use minicloud_core::deployment::STACK_LABEL;
use minicloud_core::id::{FileId, NetworkId};
use minicloud_core::limits::{
    PREVIEW_IDLE_TIMEOUT_DEFAULT, TASK_MEMORY_DEFAULT_BYTES, VOLUME_SIZE_DEFAULT_BYTES,
};
use minicloud_core::preview::{Allowance, Preview};
use minicloud_core::spec::{
    Automation, EgressRule, FILE_MODE_DEFAULT, FileKind, FileReference, Image, Labels, MountKind,
    ServiceMode, ServiceSpec,
};

use crate::{SpecError, detached_spec};
pub use data::{clones, scrub_steps};

/// Tasks find the name of their preview in this variable.
const NAME_VARIABLE: &str = "MINICLOUD_PREVIEW";

pub struct Confiner<'a> {
    preview: &'a Preview,
    allowance: &'a Allowance,
    /// The networks and files of the preview, by the names that the request has for them.
    pub networks: BTreeMap<String, NetworkId>,
    pub files: BTreeMap<(FileKind, String), (FileId, String)>,
    /// The name that the original has for each new name.
    originals: BTreeMap<(&'static str, String), String>,
    /// What the preview has not got, each with the remedy.
    pub left_out: BTreeSet<String>,
}

impl<'a> Confiner<'a> {
    pub fn new(preview: &'a Preview, allowance: &'a Allowance) -> Confiner<'a> {
        Confiner {
            preview,
            allowance,
            networks: BTreeMap::new(),
            files: BTreeMap::new(),
            originals: BTreeMap::new(),
            left_out: BTreeSet::new(),
        }
    }

    /// Returns the spec without its routes and ports changed, or `None` if the preview cannot have the service.
    /// [`Confiner::route`] must follow.
    pub fn service(
        &mut self,
        request: CreateService,
        image: Image,
        defaults: ImageDefaults,
    ) -> Result<Option<ServiceSpec>, SpecError> {
        let (networks, is_external) = (
            request.networks.clone(),
            request.image == minicloud_core::external::IMAGE,
        );
        let mut spec = detached_spec(request, image, defaults)
            .map_err(|body| SpecError::invalid(body.error))?;
        let original = spec.name.clone();

        if spec.automation.schedule.is_some() && !self.allowance.schedules {
            self.leave_out(format!("the scheduled job {original}"), "", "--schedules");
            return Ok(None);
        }
        if is_external
            && !spec
                .task
                .egress
                .rules
                .iter()
                .all(|rule| self.allowance.allows(rule))
        {
            let own = "give the preview a server of its own in compose.preview.yml";
            self.leave_out(
                format!("the external service {original}"),
                own,
                "--egress HOST:PORT",
            );
            return Ok(None);
        }

        spec.name = self.rename("service", &original)?;
        spec.labels = self.labels(&spec.labels);
        spec.task
            .env
            .insert(NAME_VARIABLE.to_owned(), self.preview.name.clone());
        self.shrink(&mut spec, &original);
        self.attach(&mut spec, &networks, &original)?;
        self.mount(&mut spec)?;
        self.refer_to_files(&mut spec);
        self.close(&mut spec);
        Ok(Some(spec))
    }

    /// Returns the name of an object in the preview. Fails if two objects would get the same one.
    pub fn rename(&mut self, noun: &'static str, original: &str) -> Result<String, SpecError> {
        let name = self.preview.name_for(original);
        let first = self
            .originals
            .entry((noun, name.clone()))
            .or_insert_with(|| original.to_owned());
        if first != original {
            return Err(SpecError::invalid(format!(
                "the {noun}s '{first:.100}' and '{original:.100}' would both be '{name:.100}' in the preview; rename one in compose.preview.yml"
            )));
        }
        Ok(name)
    }

    pub fn labels(&self, given: &Labels) -> Labels {
        labels(self.preview, given)
    }

    /// `own` says how the preview gets its own, and `flag` how it gets that of the original. One can be empty.
    pub fn leave_out(&mut self, what: String, own: &str, flag: &str) {
        let allow = format!(
            "an administrator can run 'minicloud preview allow {flag} {}'",
            self.preview.origin
        );
        self.left_out.insert(match (own, flag) {
            (own, "") => format!("{what}; {own}"),
            ("", _) => format!("{what}; {allow}"),
            (own, _) => format!("{what}; {own}, or {allow}"),
        });
    }

    fn shrink(&mut self, spec: &mut ServiceSpec, original: &str) {
        let replicas_max = self.allowance.replicas();
        spec.mode = match spec.mode {
            ServiceMode::Replicated { replicas } => ServiceMode::Replicated {
                replicas: replicas.min(replicas_max),
            },
            ServiceMode::Global => ServiceMode::Replicated { replicas: 1 },
            ServiceMode::ReplicatedJob {
                total,
                max_concurrent,
            } => ServiceMode::ReplicatedJob {
                total: total.min(replicas_max),
                max_concurrent,
            },
            ServiceMode::GlobalJob => ServiceMode::ReplicatedJob {
                total: 1,
                max_concurrent: 0,
            },
        };
        let schedule = spec.automation.schedule.take();
        spec.automation = Automation::default();
        spec.automation.schedule = schedule;

        let (memory_max, cpu_max) = (self.allowance.memory_bytes(), self.allowance.cpu_millis());
        let resources = &mut spec.task.resources;
        if resources.limit_memory_bytes > memory_max {
            let what = format!("the memory of {original} above {} MiB", memory_max >> 20);
            self.leave_out(what, "", "--memory SIZE");
        }
        let or = |limit: u64, default: u64| if limit == 0 { default } else { limit };
        resources.limit_memory_bytes =
            or(resources.limit_memory_bytes, TASK_MEMORY_DEFAULT_BYTES).min(memory_max);
        resources.limit_cpu_millis = match resources.limit_cpu_millis {
            0 => cpu_max,
            limit => limit.min(cpu_max),
        };
        (resources.reserve_memory_bytes, resources.reserve_cpu_millis) = (0, 0);

        // It would lose its keys, such as sessions, each time that it sleeps.
        let is_in_memory = spec.task.image.name == "redis" && spec.task.volumes().next().is_none();
        let settings = &mut spec.task.settings;
        for bytes in settings.tmpfs.values_mut() {
            *bytes = VOLUME_SIZE_DEFAULT_BYTES.min(*bytes);
        }
        if !spec.mode.is_job() && !spec.task.console && !is_in_memory {
            settings
                .idle_timeout_ms
                .get_or_insert(PREVIEW_IDLE_TIMEOUT_DEFAULT.as_millis() as u64);
        }
    }

    /// The name of the original stays an alias, so that an address such as `http://shop_db` leads into the preview.
    fn attach(
        &self,
        spec: &mut ServiceSpec,
        names: &[String],
        original: &str,
    ) -> Result<(), SpecError> {
        for (attachment, name) in spec.networks.iter_mut().zip(names) {
            let id = self.networks.get(name);
            attachment.network =
                *id.ok_or_else(|| SpecError::not_found(format!("no such network: {name}")))?;
            if self.allowance.networks.contains(name) {
                attachment.aliases.clear();
            } else if original != spec.name
                && !attachment.aliases.iter().any(|alias| alias == original)
            {
                attachment.aliases.push(original.to_owned());
            }
        }
        Ok(())
    }

    fn mount(&mut self, spec: &mut ServiceSpec) -> Result<(), SpecError> {
        for mut mount in std::mem::take(&mut spec.task.mounts) {
            match mount.kind {
                MountKind::Volume => mount.source = self.rename("volume", &mount.source)?,
                MountKind::Bind if self.allowance.binds.contains(&mount.source) => {}
                MountKind::Bind => {
                    let own = format!(
                        "mount a volume or a config at {} in compose.preview.yml",
                        mount.target
                    );
                    self.leave_out(
                        format!("the bind mount {}", mount.source),
                        &own,
                        "--bind PATH",
                    );
                    continue;
                }
            }
            (mount.size_bytes, mount.copies) = (None, None);
            spec.task.mounts.push(mount);
        }
        Ok(())
    }

    fn refer_to_files(&self, spec: &mut ServiceSpec) {
        let task = &mut spec.task;
        for (kind, files) in [
            (FileKind::Secret, &mut task.secrets),
            (FileKind::Config, &mut task.configs),
        ] {
            files.retain_mut(|file| match self.files.get(&(kind, file.name.clone())) {
                Some(own) => {
                    (file.id, file.name) = own.clone();
                    true
                }
                None => false,
            });
        }

        for bucket in &mut task.keyvalue {
            let secret = bucket.spec.password_secret.take();
            if let Some((id, name)) = secret
                .and_then(|name| self.files.get(&(FileKind::Secret, name)))
                .cloned()
            {
                bucket.spec.password_secret = Some(name.clone());
                bucket.password = Some(FileReference {
                    id,
                    name,
                    target: String::new(),
                    mode: FILE_MODE_DEFAULT,
                });
            }
        }
    }

    fn close(&mut self, spec: &mut ServiceSpec) {
        let mut rules = Vec::new();
        for rule in std::mem::take(&mut spec.task.egress.rules) {
            match rule {
                EgressRule::None => {}
                rule if self.allowance.allows(&rule) => rules.push(rule),
                EgressRule::Default | EgressRule::Public if !self.allowance.egress.is_empty() => {
                    rules.extend(self.allowance.egress.iter().cloned());
                }
                EgressRule::Default | EgressRule::Public => {
                    self.leave_out("outgoing connections".to_owned(), "", "--egress RULE");
                }
                rule => self.leave_out(format!("connections to {rule}"), "", "--egress RULE"),
            }
        }

        spec.task.egress.rules = if rules.is_empty() {
            vec![EgressRule::None]
        } else {
            rules
        };
        spec.task.settings.no_routes = !self.allowance.routes;
        spec.task.settings.spares_disk = true;
    }
}

fn labels(preview: &Preview, given: &Labels) -> Labels {
    let mut labels = given.clone();
    labels.retain(|key, _| {
        !key.starts_with("com.docker.compose.") && key != minicloud_core::copies::EXTERNAL_LABEL
    });
    labels.insert(STACK_LABEL.to_owned(), preview.stack.clone());
    labels
}
