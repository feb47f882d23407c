//! The content of the files of version 0.3. In addition to the content of version 0.2, they have
//! the cluster version, the version to which a failed update returns, a template that tasks share,
//! the sizes of volumes, the lost nodes of tasks, egress settings, a console,
//! a key-value bucket, a request timeout, routes and certificates.
mod https;

use std::net::IpAddr;
use std::sync::Arc;

use minicloud_backup::archive::FORMAT_VERSION;
use minicloud_client::types::{BackupNode, BackupSummary, BackupVolume};
use minicloud_core::command::{Change, Command, RestoredCluster};
use minicloud_core::id::{ClusterId, FileId, Index, ServiceId, TaskId, VolumeId};
use minicloud_core::spec::{Bucket, Digest, Egress, EgressChange, FileReference, ProvenVersion};
use minicloud_core::state::{Availability, ClusterState, Role, Row, SharedTemplate};
use minicloud_core::time::Timestamp;
use minicloud_core::version::ClusterVersion;
use minicloud_node::backup::Contents;
use minicloud_node::manager::seal::SealKey;

use crate::{v0_1, v0_2};

pub(crate) const BACKUP: &str = "backup.tar";

/// Returns the content of the backup.
pub(crate) fn backup(state: ClusterState) -> Contents {
    let names = |name: &str| vec![name.to_owned()];
    let summary = BackupSummary {
        format: FORMAT_VERSION,
        version: "0.3.0".to_owned(),
        cluster_id: ClusterId(42),
        created_at_ms: Timestamp(1_800_000_000_000),
        index: state.index,
        nodes: vec![BackupNode {
            hostname: "node1".to_owned(),
            role: Role::Manager,
            address: "127.0.0.1:2377".parse().expect("this is an address"),
        }],
        services: names("web"),
        networks: names("front"),
        secrets: names("password"),
        configs: names("settings"),
        volumes: vec![BackupVolume {
            id: VolumeId(1),
            name: "data".to_owned(),
            node: Some("node1".to_owned()),
            has_data: false,
            omission: None,
        }],
        images: vec![Digest([1; 32])],
        missing_images: vec![Digest([2; 32])],
    };
    Contents {
        summary,
        state,
        seal_key: SealKey::from_bytes(&[7; SealKey::BYTES]),
        image_names: b"{}".to_vec(),
        components: Vec::new(),
        volumes: Vec::new(),
    }
}

/// The last command of version 0.2 stays the last one, because the state must not contain it.
pub(crate) fn commands() -> Vec<Command> {
    let mut commands = v0_2::commands();
    let last = commands.pop();
    commands.push(Command::RaiseClusterVersion {
        version: ClusterVersion::V0_3,
    });
    commands.push(create_task_with_shared_template(&commands));
    commands.push(Command::ForceNewCluster {
        manager: v0_1::FIRST_NODE,
        epoch: 1 << 32,
    });
    commands.push(Command::RestoreCluster(RestoredCluster {
        hostname: "restored".to_owned(),
        availability: Availability::Active,
        address: "127.0.0.1:2377".parse().expect("this is an address"),
        epoch: 2 << 32,
        volumes: vec![VolumeId(1)],
        keep_workers: true,
    }));
    commands.push(Command::UpdateEgress(EgressChange {
        rules: egress().rules,
        authorities_clear: true,
        authorities_add: egress().authorities,
    }));
    commands.push(Command::SetPublicAddresses {
        node: v0_1::FIRST_NODE,
        addresses: public_addresses(),
    });
    commands.push(Command::ApplyPlan {
        changes: vec![Change::RemoveEgressNetwork],
    });
    commands.extend(https::commands());
    commands.extend(last);
    commands
}

/// Returns the command of an earlier version that creates a task, without the template.
fn create_task_with_shared_template(commands: &[Command]) -> Command {
    let plans = commands.iter().filter_map(|command| match command {
        Command::ApplyPlan { changes } => Some(changes),
        _ => None,
    });
    let mut created = plans.flatten().find_map(|change| match change {
        Change::CreateTask(task) => Some(task.clone()),
        _ => None,
    });

    let task = created.as_mut().expect("an earlier version creates a task");
    task.template = None;
    task.lost_nodes = 2;
    Command::ApplyPlan {
        changes: created.map(Change::CreateTask).into_iter().collect(),
    }
}

pub(crate) fn rows() -> Vec<Row> {
    let mut rows = v0_2::rows();
    for row in &mut rows {
        match row {
            Row::Cluster(cluster) => {
                Arc::make_mut(cluster).cluster_version = ClusterVersion::V0_3;
                Arc::make_mut(cluster).egress = Arc::new(egress());
            }
            Row::Node(node) => Arc::make_mut(node).public_addresses = public_addresses(),
            Row::Service(service) => {
                let service = Arc::make_mut(service);
                service.proven = service.previous_spec.clone().map(|spec| ProvenVersion {
                    spec,
                    template_version: Index(11),
                });
            }
            Row::Task(task) if task.id == TaskId(90) => {
                Arc::make_mut(task).own_template = None;
                Arc::make_mut(task).lost_nodes = 2;
            }
            Row::Volume(volume) => Arc::make_mut(volume).size_bytes = Some(3 << 30),
            _ => {}
        }
    }

    let mut template = v0_1::template();
    template.mounts[0].size_bytes = Some(3 << 30);
    template.keyvalue = vec![Bucket {
        spec: "a=rediss://me@db:1/2,password-secret=pw,prefix=a:"
            .parse()
            .unwrap(),
        password: Some(FileReference {
            id: FileId(77),
            name: "pw".to_owned(),
            target: String::new(),
            mode: 0o444,
        }),
    }];
    template.egress = egress();
    template.console = true;
    template.request_timeout_ms = Some(5_000);
    rows.push(Row::Template(Arc::new(SharedTemplate {
        service: ServiceId(42),
        version: Index(14),
        template: Arc::new(template),
    })));

    https::add_to(&mut rows);
    rows
}

fn egress() -> Egress {
    let rules = "none default public *.example.com:443 10.1.0.0/16:5432 [fd00::1]:80".split(' ');
    Egress {
        rules: rules.map(|rule| rule.parse().unwrap()).collect(),
        authorities: vec!["a certificate".to_owned()],
    }
}

fn public_addresses() -> Vec<IpAddr> {
    vec!["192.0.2.1".parse().unwrap(), "2001:db8::1".parse().unwrap()]
}
