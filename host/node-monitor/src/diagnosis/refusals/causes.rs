//! What to say about each cause of a refusal, and what to do about it.
use minicloud_core::spec::Mount;
use minicloud_core::state::Service;
use minicloud_core::units::format_size;
use minicloud_net::monitor::Cause;

use super::{Account, Case, Situation, advice_for_egress};
use crate::diagnosis::service::advice_without_tasks;
use crate::text::{list, node_name, printable, sentence};

impl Situation {
    pub(super) fn account_of_service(&self, service: &Service, case: &Case<'_>) -> Account {
        let (name, detail) = (&service.spec.name, printable(case.detail));
        let node = node_name(&self.state, case.node);
        let more_memory = format!("'minicloud service update --limit-memory SIZE {name}'");
        let see_logs = format!(
            "See the reason with 'minicloud service logs {name}', and further requests with 'minicloud tap {name}'."
        );

        match case.cause {
            Cause::UnknownName => self.account_of_name(service, &detail),
            Cause::Resolver => Account::new(
                format!("{name} got no answer from the name server of {node} for {detail}"),
                format!("Check the name servers of the machine {node}."),
            ),
            Cause::UnknownAddress => Account::new(
                format!("{name} connected to {detail}, which nothing on its networks has"),
                "Use the name of a service. The addresses of tasks change.".to_owned(),
            ),
            Cause::ForeignAddress => Account::new(
                format!("{name} tried to listen on {detail}, which is no address of its task"),
                "Let the program listen on 0.0.0.0.".to_owned(),
            ),
            Cause::Egress => {
                let (what, _) = detail.split_once("; ").unwrap_or((&detail, ""));
                Account::new(
                    format!("{name} reports: {what}"),
                    advice_for_egress(service, &detail),
                )
            }
            Cause::Sockets => Account::new(
                format!("A task of {name} had too many connections, and was refused another one"),
                format!(
                    "Close unused connections. A task gets more of them with more memory: {more_memory}."
                ),
            ),
            Cause::UnknownBucket => Account::new(
                format!("{name} opened the key-value bucket '{detail}', which it does not have"),
                format!(
                    "Add it with 'minicloud service update --keyvalue-add NAME=redis://HOST {name}'."
                ),
            ),
            Cause::ReadOnly => with_folders(
                service,
                format!("{name} tried to change {detail}, which is read-only"),
            ),
            Cause::MissingFile => with_folders(
                service,
                format!("{name} printed that a file or folder does not exist"),
            ),
            Cause::LostWork => Account::new(
                format!("{name} fell asleep with {detail} left, whose work was lost"),
                format!(
                    "If that work matters, keep it awake with 'minicloud service update --idle-timeout 0 {name}'."
                ),
            ),
            Cause::SizeLimit => self.account_of_size(service, &detail),
            Cause::DiskFull => Account::new(
                format!("{name} could not write, because the disk of {node} was full"),
                format!(
                    "Free some space on {node}, for example with 'minicloud image prune', or enlarge its disk."
                ),
            ),
            Cause::OpenFiles => Account::new(
                format!("{name} could not open a file, because its {detail} had too many open"),
                match case.detail {
                    "node" => format!(
                        "Raise the limit of open files on {node}, with LimitNOFILE or 'ulimit -n'."
                    ),
                    _ => "Let the program close the files that it no longer needs.".to_owned(),
                },
            ),
            Cause::Memory => Account::new(
                format!("A task of {name} was refused memory at its limit"),
                format!("Raise the limit with {more_memory}."),
            ),
            Cause::ByTask => match detail.split_once("; ") {
                Some((what, advice)) => Account::new(
                    format!("{name} refused {what}"),
                    sentence(&advice.replace("SERVICE", name)),
                ),
                None => Account::new(format!("{name} refused {detail}"), see_logs),
            },
            Cause::NotAccepted => self.account_of_port(service, &detail),
            Cause::QueueFull => Account::new(
                format!(
                    "A request to {name} got the status 503, because too many waited for its task"
                ),
                format!(
                    "Add tasks with 'minicloud service scale {name}=N', or raise its --concurrency."
                ),
            ),
            Cause::NoInstance => Account::new(
                format!(
                    "A request to {name} got the status 503, because its task had no room for another instance"
                ),
                format!(
                    "Raise the limit with {more_memory}. 'minicloud service logs {name}' has the details."
                ),
            ),
            Cause::Timeout => Account::new(
                format!(
                    "A request to {name} got the status 504, because its task did not respond in time"
                ),
                format!(
                    "If requests need longer, run 'minicloud service update --request-timeout DURATION {name}'."
                ),
            ),
            Cause::Failed | Cause::RouteFailed => Account::new(
                format!("A request to {name} failed with the status {detail}"),
                see_logs,
            ),
            _ => of_clients(&format!("A route of {name}"), case),
        }
    }

    fn account_of_size(&self, service: &Service, target: &str) -> Account {
        let name = &service.spec.name;
        let mut mounts = service.spec.task.mounts.iter();
        let Some(source) = mounts
            .find(|mount| mount.target == target)
            .and_then(Mount::volume)
        else {
            return Account::new(
                format!("{name} could not write, because its temporary folder {target} was full"),
                format!(
                    "Let the program remove its files, or run 'minicloud service update --mount-add type=tmpfs,target={target},tmpfs-size=SIZE {name}'."
                ),
            );
        };

        let size = self
            .state
            .volume_named(source)
            .and_then(|volume| volume.size_bytes);
        let size = size.map_or(String::new(), |size| format!(" of {}", format_size(size)));
        Account::new(
            format!(
                "{name} could not write, because volume {source} had reached its size limit{size}"
            ),
            format!(
                "Remove data, or raise the limit with 'minicloud service update --mount-add source={source},target={target},size=SIZE {name}'."
            ),
        )
    }

    /// If the tasks listen on the port, they were only starting or away, which other findings report while it lasts.
    fn account_of_port(&self, service: &Service, port: &str) -> Account {
        let name = &service.spec.name;
        let what = format!("No task of {name} accepted a connection to port {port}");
        if self.desired.get(&service.id) == Some(&0) {
            return Account::new(what, advice_without_tasks(service));
        }
        match port
            .parse()
            .ok()
            .and_then(|port| self.closed_port(service, port))
        {
            Some(closed) => Account::new(what, closed.advice).and(closed.reason),
            None => Account::history(what),
        }
    }
}

/// For the clients of a route or a node. `who` starts the sentence.
pub(super) fn of_clients(who: &str, case: &Case<'_>) -> Account {
    let detail = printable(case.detail);
    match case.cause {
        Cause::NotAllowed => Account::history(format!("{who} refused a client whose address its allow= does not cover")),
        Cause::Password => Account::history(format!("{who} refused a request without the right password")),
        Cause::RateLimit if detail.is_empty() => Account::history(format!("{who} refused a client that had opened too many connections")),
        Cause::RateLimit => Account::history(format!("{who} refused a client of {detail} that had sent too many requests or passwords")),
        Cause::NoRoute => Account::history(format!("{who} had no route for a request to {detail}")),
        Cause::NoCertificate if detail.is_empty() => Account::history(format!("{who} refused a client that named no host for TLS")),
        Cause::NoCertificate => Account::history(format!("{who} had no certificate for a client of {detail}")),
        Cause::BadRequest => Account::history(format!("{who} refused a request ({detail})")),
        Cause::ProxyHeader => Account::new(
            format!("{who} closed a connection from {detail} without a valid PROXY header"),
            "Turn the protocol on in the balancer, or leave its address out of 'minicloud update --proxy-protocol RANGE'.".to_owned(),
        ),
        Cause::NodeConnections => Account::new(
            format!("{who} closed a connection, because its ports had too many"),
            "Raise its limit of open files, with LimitNOFILE or 'ulimit -n', or spread the clients over more nodes.".to_owned(),
        ),
        Cause::NodeMemory => Account::new(
            format!("{who} closed a connection, because the clients of routes used too much memory"),
            "Limit each client with 'minicloud update --route-rate-limit RATE', or spread the clients over more nodes.".to_owned(),
        ),
        _ => Account::new(
            format!("{who} refused something that the version of this manager does not know"),
            "Upgrade this manager.".to_owned(),
        ),
    }
}

/// Adds the folders in which the tasks can write.
fn with_folders(service: &Service, what: String) -> Account {
    let (name, task) = (&service.spec.name, &service.spec.task);
    let mounts = task.mounts.iter().filter(|mount| !mount.read_only);
    let mut folders = Vec::from_iter(mounts.map(|mount| mount.target.clone()));
    folders.extend(task.settings.tmpfs.keys().cloned());

    let is_mounted = task.mounts.iter().any(|mount| mount.target == "/tmp");
    if !is_mounted && !task.settings.tmpfs.contains_key("/tmp") {
        folders.push("/tmp".to_owned());
    }

    let advice = format!(
        "To write elsewhere, mount a volume there: 'minicloud service update --mount-add source=NAME,target=PATH {name}'."
    );
    Account::new(what, advice).and(match folders.is_empty() {
        true => "Its tasks can write nowhere.".to_owned(),
        false => format!("Its tasks can write only in {}.", list(folders)),
    })
}
