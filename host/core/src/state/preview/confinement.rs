//! The rules that keep a preview and the rest of the cluster apart.
//!
//! They are a part of `apply`, so they hold for every command and every user. An administrator relaxes them with an
//! [`Allowance`]. `minicloud-service-spec` rewrites the services of a compose file so that they pass.
use crate::access::names::{STACK_LABELS, fixed_start, is_named_after};
use crate::command::Rejection;
use crate::copies::Fill;
use crate::deployment::STACK_LABEL;
use crate::limits::VOLUME_SIZE_DEFAULT_BYTES;
use crate::preview::{Allowance, CLONE_LABEL, Preview, PreviewState};
use crate::spec::{Labels, MountKind, RouteAccess, ServiceMode, ServiceSpec};
use crate::state::ClusterState;

type Checked = Result<(), String>;

impl ClusterState {
    /// Checks the new spec of any service.
    pub fn check_confinement(&self, spec: &ServiceSpec) -> Result<(), Rejection> {
        self.check_preview_labels("service", &spec.name, &spec.labels)?;
        let Some(preview) = self.preview_of(&spec.name) else {
            return self.check_outside(spec).map_err(Rejection::Invalid);
        };

        let (stack, origin) = (&preview.stack, &preview.origin);
        if preview.state != PreviewState::Open {
            let mut scrub = preview.scrub.iter().flat_map(|it| it.needed_specs());
            if preview.state == PreviewState::Scrubbing && scrub.any(|own| own == spec) {
                return Ok(());
            }
            let state = preview.state;
            return Err(Rejection::Conflict(format!(
                "the preview {stack} is {state}, and takes no service; see 'minicloud preview ls'"
            )));
        }

        let allowance = self.preview_settings().allowance(origin);
        let checked = check_size(spec, &allowance)
            .and(check_connections(spec, &allowance))
            .and(self.check_own_objects(spec, preview, &allowance));
        checked.map_err(|what| {
            Rejection::Invalid(format!(
                "the preview {stack} cannot {what}; use 'minicloud deploy --preview {}', and see 'minicloud preview allow {origin}'",
                preview.name
            ))
        })
    }

    pub(in crate::state) fn check_preview_replicas(
        &self,
        service: &str,
        replicas: u32,
    ) -> Result<(), Rejection> {
        let Some(preview) = self.preview_of(service) else {
            return Ok(());
        };

        let (origin, replicas_max) = (
            &preview.origin,
            self.preview_settings()
                .allowance(&preview.origin)
                .replicas(),
        );
        if replicas > replicas_max {
            return Err(Rejection::Invalid(format!(
                "a service of a preview has at most {replicas_max} of its tasks; an administrator can change that with 'minicloud preview allow --replicas N {origin}'"
            )));
        }
        Ok(())
    }

    /// Checks that the name and the labels of an object agree on its preview.
    pub(in crate::state) fn check_preview_labels(
        &self,
        noun: &str,
        name: &str,
        labels: &Labels,
    ) -> Result<(), Rejection> {
        let by_name = self.preview_of(name).map(|preview| &preview.stack);
        let values = STACK_LABELS.iter().filter_map(|key| labels.get(*key));

        for stack in values.filter(|stack| by_name != Some(stack)) {
            if let Some(preview) = self.preview_named(stack).map(|it| &it.stack).or(by_name) {
                return Err(Rejection::Invalid(format!(
                    "{noun} '{name:.100}' has the label of stack '{stack:.100}', but the names {preview}_* and that stack belong together, because it is a preview; use another name"
                )));
            }
        }
        Ok(())
    }

    /// A clone that the leader has asked for too late would be left with the data of the original.
    pub(in crate::state) fn check_preview_clone(&self, fill: &Fill) -> Result<(), Rejection> {
        let Some(id) = fill
            .labels
            .get(CLONE_LABEL)
            .filter(|_| self.records_owners())
        else {
            return Ok(());
        };

        match self.preview_of(&fill.name) {
            Some(preview)
                if preview.id.to_string() == *id && preview.state == PreviewState::Cloning =>
            {
                Ok(())
            }
            _ => Err(Rejection::Conflict(format!(
                "no preview waits for the volume '{}'; remove the label {CLONE_LABEL}",
                fill.name
            ))),
        }
    }

    /// The removal of a preview would break a service that uses its objects.
    fn check_outside(&self, spec: &ServiceSpec) -> Checked {
        let networks = spec
            .networks
            .iter()
            .filter_map(|it| self.networks.get(&it.network));
        let networks = networks.map(|network| &network.spec.name);
        let files = spec.task.files().map(|(_, file)| &file.name);
        for name in networks.chain(files).chain(spec.task.volumes()) {
            if let Some(preview) = self.preview_of(fixed_start(name)) {
                return Err(format!(
                    "'{name}' belongs to the preview {}, and only its services can use it",
                    preview.stack
                ));
            }
        }

        let settings = self.preview_settings();
        let is_reserved = settings.domain.is_some() || self.previews().next().is_some();
        for route in &spec.routes {
            if is_reserved && settings.covers(&route.host) {
                return Err(format!(
                    "the domain {} is only for previews; use another host",
                    settings.domain()
                ));
            }
            if route.rules.access == Some(RouteAccess::Preview) {
                return Err("only previews have access=preview; use access=sso".to_owned());
            }
        }
        Ok(())
    }

    fn check_own_objects(
        &self,
        spec: &ServiceSpec,
        preview: &Preview,
        allowance: &Allowance,
    ) -> Checked {
        let is_own = |name: &str| is_named_after(fixed_start(name), &preview.stack);
        ensure(spec.labels.get(STACK_LABEL) == Some(&preview.stack), || {
            format!("have a service without the label {STACK_LABEL}")
        })?;

        for attachment in &spec.networks {
            let network = self.networks.get(&attachment.network);
            let name = network.map_or("", |network| &network.spec.name);
            // An alias on a shared network would take the requests for a service of the original.
            let is_shared =
                allowance.networks.iter().any(|it| it == name) && attachment.aliases.is_empty();
            ensure(network.is_none() || is_own(name) || is_shared, || {
                format!("use the network {name}")
            })?;
        }
        for (kind, file) in spec.task.files() {
            let name = self
                .files
                .get(&file.id)
                .map_or(&file.name, |row| &row.spec.name);
            ensure(is_own(name) || allowance.shares(kind, name), || {
                format!("use the {kind} {name}")
            })?;
        }
        for mount in &spec.task.mounts {
            let is_allowed = match mount.kind {
                MountKind::Volume => is_own(&mount.source),
                MountKind::Bind => allowance.binds.contains(&mount.source),
            };
            ensure(is_allowed, || format!("mount {}", mount.source))?;
        }

        if let Some(task) = spec.task.settings.beside.and_then(|id| self.tasks.get(&id)) {
            let service = self.services.get(&task.service);
            ensure(service.is_some_and(|it| is_own(&it.spec.name)), || {
                "run beside a task of another stack".to_owned()
            })?;
        }

        let settings = self.preview_settings();
        for route in &spec.routes {
            let (label, domain) = route.host.split_once('.').unwrap_or_default();
            let is_own = preview.has_label(label) && domain == settings.domain();
            ensure(is_own, || format!("have a route for {}", route.host))?;
            ensure(route.rules.access == Some(RouteAccess::Preview), || {
                "have a route without access=preview".to_owned()
            })?;
        }
        Ok(())
    }
}

fn check_size(spec: &ServiceSpec, allowance: &Allowance) -> Checked {
    let (task, replicas_max) = (&spec.task, allowance.replicas());
    let replicas = match spec.mode {
        ServiceMode::Replicated { replicas }
        | ServiceMode::ReplicatedJob {
            total: replicas, ..
        } => replicas,
        ServiceMode::Global | ServiceMode::GlobalJob => u32::MAX,
    };
    ensure(
        replicas <= replicas_max && spec.automation.autoscale.is_none(),
        || format!("have more than {replicas_max} of the tasks of a service"),
    )?;

    let (resources, memory_max, cpu_max) = (
        task.resources,
        allowance.memory_bytes(),
        allowance.cpu_millis(),
    );
    let temporary = task.settings.tmpfs.values().copied().max().unwrap_or(0);
    ensure(
        (1..=memory_max).contains(&resources.limit_memory_bytes)
            && temporary <= VOLUME_SIZE_DEFAULT_BYTES,
        || {
            format!(
                "have a task without a memory limit of at most {} MiB",
                memory_max >> 20
            )
        },
    )?;
    ensure((1..=cpu_max).contains(&resources.limit_cpu_millis), || {
        format!(
            "have a task without a CPU limit of at most {}",
            f64::from(cpu_max) / 1000.0
        )
    })?;
    ensure(
        resources.reserve_memory_bytes == 0 && resources.reserve_cpu_millis == 0,
        || "reserve memory or CPUs".to_owned(),
    )?;

    let mut mounts = task.mounts.iter();
    ensure(
        mounts.all(|it| it.size_bytes.is_none() && it.copies.unwrap_or(1) == 1),
        || "set the size or the copies of a volume".to_owned(),
    )?;
    ensure(
        spec.automation.schedule.is_none() || allowance.schedules,
        || "have a schedule".to_owned(),
    )
}

fn check_connections(spec: &ServiceSpec, allowance: &Allowance) -> Checked {
    for rule in &spec.task.egress.rules {
        ensure(allowance.allows(rule), || {
            format!("have the egress rule '{rule}'")
        })?;
    }
    for port in &spec.ports {
        ensure(allowance.ports && port.published == 0, || {
            format!("publish the port {}", port.target)
        })?;
    }
    ensure(spec.task.settings.spares_disk, || "fill a disk".to_owned())?;
    ensure(spec.task.settings.no_routes || allowance.routes, || {
        "call the routes of the cluster".to_owned()
    })
}

/// `what` completes the sentence "the preview cannot".
fn ensure(holds: bool, what: impl FnOnce() -> String) -> Checked {
    if holds { Ok(()) } else { Err(what()) }
}
