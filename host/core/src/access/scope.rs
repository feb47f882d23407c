//! Decides whether a command stays within the stacks of a deployer.
//!
//! The check sees the command as it enters the log, after names are resolved and the defaults of the image
//! are applied. A command that is not listed here is refused. A service is checked as a whole, also in an
//! update: a new image would otherwise get whatever an administrator has given to the old one.
use std::net::IpAddr;

use ipnet::Ipv4Net;

use super::Grants;
use crate::automation::AutomationCommand;
use crate::command::Command;
use crate::copies::CopiesCommand;
use crate::egress::Scope;
use crate::id::{ServiceId, VolumeId};
use crate::spec::{EgressRule, HttpRoute, Labels, MountKind, Placeholder, ServiceSpec, expand};
use crate::state::ClusterState;

/// `stack rm`, `compose down` and `--prune` remove the objects whose label has the name of their project.
const PROJECT_LABELS: [&str; 2] = ["com.docker.stack.namespace", "com.docker.compose.project"];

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

            Command::CreateNetwork { spec, .. } => {
                self.check_new("network", &spec.name, &spec.labels)?;
                spec.subnet
                    .map_or(Ok(()), |subnet| check_subnet(state, subnet))
            }
            Command::RemoveNetwork { id } => state
                .networks
                .get(id)
                .map_or(Ok(()), |row| self.check_owns("network", &row.spec.name)),

            Command::CreateVolume { spec, .. } => {
                self.check_new("volume", &spec.name, &spec.labels)
            }
            Command::RemoveVolume { id } => self.check_volume(state, *id),
            Command::ChangeCopies(command) => self.check_copies(state, command),

            Command::CreateFile { spec, .. } => {
                self.check_new(&spec.kind.to_string(), &spec.name, &spec.labels)
            }
            Command::LabelFile { id, labels } => state.files.get(id).map_or(Ok(()), |row| {
                self.check_new(&row.spec.kind.to_string(), &row.spec.name, labels)
            }),
            Command::RemoveFile { id } => state.files.get(id).map_or(Ok(()), |row| {
                self.check_owns(&row.spec.kind.to_string(), &row.spec.name)
            }),

            _ => Err(needs_administrator()),
        }
    }

    /// Checks everything that a service can reach, except its image.
    pub fn check_spec(&self, state: &ClusterState, spec: &ServiceSpec) -> Checked {
        if self.is_administrator() {
            return Ok(());
        }
        self.check_new("service", &spec.name, &spec.labels)?;

        for attachment in &spec.networks {
            if let Some(network) = state.networks.get(&attachment.network) {
                self.check_owns("network", &network.spec.name)?;
            }
        }
        for (kind, file) in spec.task.files() {
            self.check_owns(&kind.to_string(), &file.name)?;
        }
        self.check_mounts(spec)?;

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

    fn check_new(&self, noun: &str, name: &str, labels: &Labels) -> Checked {
        self.check_owns(noun, name)?;

        for project in PROJECT_LABELS.iter().filter_map(|key| labels.get(*key)) {
            if !self.owns(&format!("{project}_")) {
                return Err(format!(
                    "{noun} '{name}' has the label of stack '{project:.100}', which is not yours; remove the label"
                ));
            }
        }
        Ok(())
    }

    fn check_service(&self, state: &ClusterState, id: ServiceId) -> Checked {
        let service = state.services.get(&id);
        service.map_or(Ok(()), |row| self.check_owns("service", &row.spec.name))
    }

    fn check_volume(&self, state: &ClusterState, id: VolumeId) -> Checked {
        let volume = state.volumes.get(&id);
        volume.map_or(Ok(()), |row| self.check_owns("volume", &row.spec.name))
    }

    fn check_copies(&self, state: &ClusterState, command: &CopiesCommand) -> Checked {
        match command {
            CopiesCommand::Configure { volume, .. }
            | CopiesCommand::Recover { volume, .. }
            | CopiesCommand::Delete { volume }
            | CopiesCommand::Bind { volume, .. } => self.check_volume(state, *volume),
            CopiesCommand::Undelete(undelete) => {
                self.check_volume(state, undelete.volume)?;
                self.check_owns("volume", &undelete.name)
            }
            CopiesCommand::BeginFill(fill) => self.check_new("volume", &fill.name, &fill.labels),
            CopiesCommand::FinishFill(filled) => {
                let mut volumes = filled.replaces.into_iter().chain([filled.volume]);
                volumes.try_for_each(|volume| self.check_volume(state, volume))
            }
            _ => Err(needs_administrator()),
        }
    }

    /// The other placeholders stay, so the name of the stack must come before them. That includes labels: a
    /// task of an earlier version gets those that its service has when the task is assigned.
    fn check_mounts(&self, spec: &ServiceSpec) -> Checked {
        let value_of = |placeholder: &Placeholder| match placeholder {
            Placeholder::ServiceName => Some(spec.name.clone()),
            Placeholder::TaskName => Some(format!("{}.{placeholder}", spec.name)),
            Placeholder::Text(text) => Some(text.clone()),
            _ => None,
        };

        for mount in &spec.task.mounts {
            if mount.kind != MountKind::Volume {
                return Err(format!(
                    "only an administrator can mount {:.100} from a machine; use a volume or a config",
                    mount.source
                ));
            }
            let source = expand(&mount.source, value_of).map_err(|error| error.to_string())?;
            self.check_owns("volume", &source)?;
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
        for service in state.services.values() {
            let routes = if self.owns(&service.spec.name) {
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
        for service in state.services.values() {
            let is_own = self.owns(&service.spec.name);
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
