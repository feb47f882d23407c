//! Decides whether a command stays within the stacks of a deployer.
//!
//! The check sees the command as it enters the log, after names are resolved and the defaults of the image
//! are applied. A command that is not listed here is refused. A service is checked as a whole, also in an
//! update: a new image would otherwise get whatever an administrator has given to the old one.
mod deployment;
mod ownership;
mod preview;

use std::net::IpAddr;

use ipnet::Ipv4Net;

use crate::access::names::{
    STACK_LABELS, fixed_start, is_ambiguous, is_named_after, mount_source, stack_label,
};
use crate::access::{Grants, ObjectKind};
use crate::automation::AutomationCommand;
use crate::command::{AccessCommand, Command};
use crate::copies::{CopiesCommand, Fill, SNAPSHOT_SEPARATOR, Undelete};
use crate::egress::Scope;
use crate::id::{ServiceId, VolumeId};
use crate::spec::{EgressRule, HttpRoute, Labels, MountKind, ServiceSpec, has_placeholder};
use crate::state::{ClusterState, Object};
use preview::check_volume_of_preview;

type Checked = Result<(), String>;

impl Grants {
    /// Checks whether the user may propose the command. The error is the message for the user.
    ///
    /// An object that does not exist passes, because the command is then rejected.
    pub fn check(&self, state: &ClusterState, command: &Command) -> Checked {
        if self.is_administrator() {
            return Ok(());
        }

        match command {
            Command::CreateService { spec, .. } => self.check_spec(state, spec),
            Command::UpdateService { id, spec, .. } => {
                self.check_service(state, *id)?;
                self.check_spec(state, spec)
            }
            Command::RollbackService { id, version } => {
                self.check_service(state, *id)?;
                let Some(service) = state.services.get(id) else {
                    return Ok(());
                };
                if *version > service.version {
                    return Err(format!("the service has no version {version} yet"));
                }
                let mut previous = service.previous_spec.iter();
                previous.try_for_each(|spec| self.check_spec(state, spec))
            }
            Command::ScaleServices { replicas } => replicas
                .keys()
                .try_for_each(|id| self.check_service(state, *id)),
            Command::RemoveService { id } => self.check_service(state, *id),
            Command::Automate(
                AutomationCommand::Run { service } | AutomationCommand::Pause { service, .. },
            ) => self.check_service(state, *service),
            Command::Automate(AutomationCommand::Deploy(command)) => {
                self.check_deployment(state, command)
            }

            Command::Automate(AutomationCommand::Preview(command)) => {
                self.check_preview_command(state, command)
            }
            Command::CreateNetwork { spec, .. } => {
                self.check_new(state, ObjectKind::Network, &spec.name, &spec.labels)?;
                spec.subnet
                    .map_or(Ok(()), |subnet| check_subnet(state, subnet))
            }
            Command::RemoveNetwork { id } => state
                .networks
                .get(id)
                .map_or(Ok(()), |row| self.check_object(state, Object::network(row))),

            Command::CreateVolume { spec, .. } => {
                self.check_new(state, ObjectKind::Volume, &spec.name, &spec.labels)
            }
            Command::RemoveVolume { id } => self.check_volume(state, *id),
            Command::ChangeCopies(command) => self.check_copies(state, command),

            Command::CreateFile { spec, .. } => {
                self.check_new(state, spec.kind.into(), &spec.name, &spec.labels)
            }
            Command::LabelFile { id, labels } => state.files.get(id).map_or(Ok(()), |row| {
                self.check_new(state, row.spec.kind.into(), &row.spec.name, labels)
            }),
            Command::RemoveFile { id } => state
                .files
                .get(id)
                .map_or(Ok(()), |row| self.check_object(state, Object::file(row))),

            Command::ChangeAccess(command) => match &**command {
                AccessCommand::ClaimImage { name } => self.check_object(state, Object::image(name)),
                _ => Err(needs_administrator()),
            },

            _ => Err(needs_administrator()),
        }
    }

    /// Checks everything that a service can reach, except its image.
    pub fn check_spec(&self, state: &ClusterState, spec: &ServiceSpec) -> Checked {
        if self.is_administrator() {
            return Ok(());
        }
        self.check_new(state, ObjectKind::Service, &spec.name, &spec.labels)?;
        // `apply` confines such a service more strictly.
        if state.preview_of(&spec.name).is_some() {
            return Ok(());
        }

        for attachment in &spec.networks {
            if let Some(network) = state.networks.get(&attachment.network) {
                self.check_object(state, Object::network(network))?;
            }
        }
        for (kind, file) in spec.task.files() {
            match state.files.get(&file.id) {
                Some(row) => self.check_object(state, Object::file(row))?,
                None => self.check_name(state, kind.into(), &file.name, &spec.labels)?,
            }
        }
        self.check_mounts(state, spec)?;
        if let Some(id) = spec.task.settings.beside {
            let owner = state
                .tasks
                .get(&id)
                .and_then(|task| state.services.get(&task.service));
            let owner = owner.ok_or_else(|| format!("no such task: {id}"))?;
            self.check_object(state, Object::service(owner))?;
        }

        for route in &spec.routes {
            self.check_host(state, &route.host)?;
            self.check_path(state, route)?;
        }
        for port in &spec.ports {
            self.check_port(port.published)?;
        }
        let mut rules = spec.task.egress.rules.iter();
        rules.try_for_each(|rule| check_egress(state, rule))
    }

    /// Also checks new labels for an object that exists.
    fn check_new(
        &self,
        state: &ClusterState,
        kind: ObjectKind,
        name: &str,
        labels: &Labels,
    ) -> Checked {
        self.check_name(state, kind, name, labels)?;
        self.check_labels(state, kind, name, labels)
    }

    /// A new label moves the object to the stack that it names.
    fn check_labels(
        &self,
        state: &ClusterState,
        kind: ObjectKind,
        name: &str,
        labels: &Labels,
    ) -> Checked {
        let existing = state.object_named(kind, name);
        let unchanged = existing.filter(|old| old.label() == stack_label(labels));
        let old = unchanged.and_then(|old| old.labels);

        for key in STACK_LABELS {
            if let Some(stack) = labels.get(key)
                && old.is_none_or(|old| old.get(key) != Some(stack))
                && !self.may_deploy(state, stack)
            {
                return Err(format!(
                    "{kind} '{name}' has the label of stack '{stack:.100}', which is not yours; remove the label, or ask an administrator to add the stack with 'minicloud user update --stack'"
                ));
            }
        }
        Ok(())
    }

    fn check_service(&self, state: &ClusterState, id: ServiceId) -> Checked {
        let service = state.services.get(&id);
        service.map_or(Ok(()), |row| self.check_object(state, Object::service(row)))
    }

    fn check_volume(&self, state: &ClusterState, id: VolumeId) -> Checked {
        let volume = state.volumes.get(&id);
        volume.map_or(Ok(()), |row| self.check_object(state, Object::volume(row)))
    }

    fn check_copies(&self, state: &ClusterState, command: &CopiesCommand) -> Checked {
        check_volume_of_preview(state, command)?;
        match command {
            CopiesCommand::Configure { volume, .. }
            | CopiesCommand::Recover { volume, .. }
            | CopiesCommand::Delete { volume }
            | CopiesCommand::SetExternal { volume, .. }
            | CopiesCommand::Bind { volume, .. } => self.check_volume(state, *volume),
            CopiesCommand::Undelete(undelete) => self.check_undelete(state, undelete),
            CopiesCommand::BeginFill(fill) => self.check_fill(state, fill),
            CopiesCommand::FinishFill(filled) => {
                let mut volumes = filled.replaces.into_iter().chain([filled.volume]);
                volumes.try_for_each(|volume| self.check_volume(state, volume))
            }
            _ => Err(needs_administrator()),
        }
    }

    /// A snapshot belongs to the stack of its volume.
    fn check_fill(&self, state: &ClusterState, fill: &Fill) -> Checked {
        let (kind, name) = (ObjectKind::Volume, fill.name.as_str());
        let volume = name.split(SNAPSHOT_SEPARATOR).next().unwrap_or(name);
        match state.stack_of_copy(fill) {
            Some(stack) if self.has_stack(state, stack) => {}
            _ => self.check_name(state, kind, volume, &fill.labels)?,
        }

        let existing = state.object_named(kind, name);
        existing.map_or(Ok(()), |old| self.check_object(state, old))?;
        self.check_labels(state, kind, name, &fill.labels)
    }

    /// The volume stays in its stack under any name.
    fn check_undelete(&self, state: &ClusterState, undelete: &Undelete) -> Checked {
        let Some(volume) = state.volumes.get(&undelete.volume) else {
            return Ok(());
        };
        let (volume, name) = (Object::volume(volume), &undelete.name);
        self.check_object(state, volume)?;

        match state.object_named(ObjectKind::Volume, name) {
            Some(existing) => self.check_object(state, existing),
            None if name == volume.name => Ok(()),
            None => {
                let stack = state.owner_of(volume, &self.stacks).stack;
                self.check_free_name(state, ObjectKind::Volume, name, stack.as_deref())
            }
        }
    }

    fn check_mounts(&self, state: &ClusterState, spec: &ServiceSpec) -> Checked {
        for mount in &spec.task.mounts {
            if mount.kind != MountKind::Volume {
                return Err(format!(
                    "only an administrator can mount {:.100} from a machine; use a volume or a config",
                    mount.source
                ));
            }

            let source = mount_source(spec, &mount.source);
            match state.volume_named(&source) {
                Some(volume) => self.check_object(state, Object::volume(volume))?,
                None => self.check_later_volume(state, spec, &source)?,
            }
        }
        Ok(())
    }

    /// Checks a mount whose volume does not exist yet, or depends on the task.
    ///
    /// Another stack can create that volume first. If it is named after the stack of the service, the task then
    /// waits: see `ClusterState::refusal_of_mount`. Any other name must be one that no other stack can get.
    fn check_later_volume(
        &self,
        state: &ClusterState,
        spec: &ServiceSpec,
        source: &str,
    ) -> Checked {
        let (kind, start) = (ObjectKind::Volume, fixed_start(source));
        self.check_owns("volume", source)?;

        let is_taken = |stack: &String| {
            has_placeholder(source)
                && format!("{stack}_").starts_with(start)
                && !self.has_stack(state, stack)
        };
        if !state.records_owners() {
            self.check_free_name(state, kind, source, None)?;
            let mut granted = state.users.values().flat_map(|user| &user.grants.stacks);
            return match granted.find(|stack| is_taken(stack)) {
                Some(other) => Err(format!(
                    "volume '{source:.100}' is not in your stacks: it can be one of stack '{other}'; put more of the name before the placeholder"
                )),
                None => Ok(()),
            };
        }

        let by_name = |name| state.stack_by_name(name, &self.stacks);
        let own = state.stack_of_spec(spec).or_else(|| by_name(&spec.name));
        if own.is_some_and(|own| is_named_after(start, own)) {
            let is_claimed =
                stack_label(&spec.labels).is_some() || by_name(start) == by_name(&spec.name);
            return self.check_free_name(state, kind, source, own.filter(|_| is_claimed));
        }
        if has_placeholder(source) || is_ambiguous(source) {
            return Err(format!(
                "volume '{source:.100}' does not exist, and is not named after the stack of the service; create it first, or use another name"
            ));
        }
        Ok(())
    }

    /// A wildcard does not grant what another stack uses. A host that the user already has stays.
    fn check_host(&self, state: &ClusterState, host: &str) -> Checked {
        let is_granted = |name: &str| self.hosts.iter().any(|granted| granted == name);
        let wildcard = wildcard_of(host);
        if host != wildcard && is_granted(host) {
            return Ok(());
        }
        if !is_granted(&wildcard) {
            return Err(format!(
                "the host {host} is not granted to you; ask an administrator to add it with 'minicloud user update --hosts'"
            ));
        }

        let (mut own, mut foreign) = (Vec::new(), Vec::new());
        let services = state.services.values();
        for service in services.filter(|row| !row.spec.routes.is_empty()) {
            let routes = if self.owns_object(state, Object::service(service)) {
                &mut own
            } else {
                &mut foreign
            };
            routes.extend(&service.spec.routes);
        }
        let has_already = own.iter().any(|route| route.host == host)
            && !foreign.iter().any(|route| route.host == host);
        match overlapping(host, &foreign).filter(|_| !has_already) {
            Some(other) => Err(format!(
                "the host {host} would take requests from {other}, which another stack uses; use another host, or ask an administrator to grant this name"
            )),
            None => Ok(()),
        }
    }

    /// Stacks can share a host. A route takes no path from another stack, except from a route for all paths.
    fn check_path(&self, state: &ClusterState, route: &HttpRoute) -> Checked {
        let (mut has_already, mut taken) = (false, None);
        let services = state.services.values();
        for service in services.filter(|row| !row.spec.routes.is_empty()) {
            let is_own = self.owns_object(state, Object::service(service));
            for other in service
                .spec
                .routes
                .iter()
                .filter(|other| other.host == route.host)
            {
                let rest = route.path.strip_prefix(&other.path);
                let is_below =
                    !other.path.is_empty() && rest.is_some_and(|rest| rest.starts_with('/'));
                match (is_own, other.path == route.path) {
                    (true, is_equal) => has_already |= is_equal,
                    (false, true) => return Err(takes_requests(route, other)),
                    (false, false) if is_below => taken = Some(other),
                    (false, false) => {}
                }
            }
        }
        taken
            .filter(|_| !has_already)
            .map_or(Ok(()), |other| Err(takes_requests(route, other)))
    }

    fn check_port(&self, port: u16) -> Checked {
        if port == 0 {
            return Err(
                "only an administrator can let the cluster choose a published port; name one that is granted to you"
                    .to_owned(),
            );
        }
        if !self.ports.iter().any(|range| range.contains(port)) {
            return Err(format!(
                "the port {port} is not granted to you; ask an administrator to add it with 'minicloud user update --ports'"
            ));
        }
        Ok(())
    }
}

fn takes_requests(route: &HttpRoute, other: &HttpRoute) -> String {
    format!(
        "the route {} would take requests from {}, which another stack uses; use another path",
        route.name(),
        other.name()
    )
}

/// Returns the host of a route that would lose requests to a route of `host`.
///
/// A name is preferred to its wildcard, and the wildcard gets the paths for which the name has no route.
fn overlapping<'a>(host: &str, routes: &[&'a HttpRoute]) -> Option<&'a str> {
    let has_all_paths = |name: &str| {
        let mut routes = routes.iter();
        routes.any(|route| route.host == name && route.path.is_empty())
    };

    let wildcard = wildcard_of(host);
    let mut hosts = routes.iter().map(|route| route.host.as_str());
    hosts.find(|other| {
        *other == host
            || *other == wildcard
            || (wildcard_of(other) == host && !has_all_paths(other))
    })
}

fn wildcard_of(host: &str) -> String {
    let (_, domain) = host.split_once('.').unwrap_or_default();
    format!("*.{domain}")
}

/// A range opens addresses that are closed otherwise, unless it is one public address.
fn check_egress(state: &ClusterState, rule: &EgressRule) -> Checked {
    let EgressRule::Range { range, port } = rule else {
        return Ok(());
    };

    let is_one_address = range.prefix_len() == range.max_prefix_len();
    let includes_rule = |open: &EgressRule| match open {
        EgressRule::Range {
            range: wide,
            port: only,
        } => wide.contains(range) && (only.is_none() || only == port),
        _ => false,
    };
    if (is_one_address && state.is_public(range.addr()))
        || state.egress().rules.iter().any(includes_rule)
    {
        return Ok(());
    }
    Err(format!(
        "only an administrator can open the addresses {rule}; use 'public' or a name, or ask for 'minicloud update --egress'"
    ))
}

/// A subnet outside the pool would hide these addresses from all other tasks.
fn check_subnet(state: &ClusterState, subnet: Ipv4Net) -> Checked {
    let pool = state.cluster.as_ref().map(|row| row.settings.address_pool);
    match pool {
        Some(pool) if !pool.contains(&subnet) => Err(format!(
            "only an administrator can use a subnet outside {pool}; leave out the subnet"
        )),
        _ => Ok(()),
    }
}

fn needs_administrator() -> String {
    "only an administrator can make this change".to_owned()
}

impl ClusterState {
    /// Whether the address is public, and no node has it.
    pub fn is_public(&self, ip: IpAddr) -> bool {
        let ip = crate::egress::translated(ip);
        let mut nodes = self.nodes.values();
        Scope::of(ip) == Scope::Public
            && !nodes.any(|node| node.address.ip() == ip || node.public_addresses.contains(&ip))
    }
}
