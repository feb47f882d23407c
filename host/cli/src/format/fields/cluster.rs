//! The fields of nodes, `info`, events and backups.
use minicloud_client::types::{BackupSummary, Info, ManagerStatus, NodeDetail, NodeSummary};
use minicloud_core::event::Event;
use minicloud_core::spec::{Labels, NodeDescription, Role};

use super::With;
use super::values::{joined, or_empty, time, variant};
use crate::format::render::capitalised;
use crate::format::template::{Column, Field, Object, Record, Row, record};

/// A node with its details, unless it was removed in the meantime.
impl Row for With<NodeSummary, Option<NodeDetail>> {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.object.id)),
        ("Self", "", |row| row.object.is_self.into()),
        ("Hostname", "HOSTNAME", |row| {
            Field::text(&row.object.hostname)
        }),
        ("Status", "STATUS", |row| {
            capitalised(&row.object.status.to_string()).into()
        }),
        ("Availability", "AVAILABILITY", |row| {
            capitalised(&row.object.availability.to_string()).into()
        }),
        ("ManagerStatus", "MANAGER STATUS", |row| {
            or_empty(row.object.manager_status)
        }),
        // Nodes renew their certificates by themselves, and the authority never changes.
        ("TLSStatus", "TLS STATUS", |_| "Ready".into()),
        ("EngineVersion", "ENGINE VERSION", |row| {
            or_empty(row.extra.as_ref().map(|node| &node.description.version))
        }),
        ("Address", "ADDRESS", |row| Field::text(row.object.address)),
        ("Labels", "LABELS", |row| {
            joined(row.labels().unwrap_or(NO_LABELS))
        }),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(self.extra.as_ref().map_or(NO_LABELS, |node| &node.labels))
    }
}

const NO_LABELS: &Labels = &Labels::new();

impl Object for NodeDetail {
    fn record(&self) -> Record {
        let (node, machine) = (&self.summary, &self.description);
        let manager = node.manager_status.map(|status| {
            let reachability = match status {
                ManagerStatus::Leader | ManagerStatus::Reachable => "reachable",
                ManagerStatus::Unreachable => "unreachable",
            };
            record! {
                "Leader" => status == ManagerStatus::Leader,
                "Reachability" => reachability,
                "Addr" => Field::text(node.address),
            }
        });

        record! {
            "ID" => Field::text(node.id),
            "Version" => record! { "Index" => self.version.0 },
            "CreatedAt" => time(self.created_at_ms),
            "UpdatedAt" => time(self.status_at_ms),
            "Spec" => record! {
                "Labels" => &self.labels,
                "Role" => Field::text(node.role),
                "Availability" => Field::text(node.availability),
            },
            "Description" => record! {
                "Hostname" => &node.hostname,
                "Platform" => record! { "Architecture" => &machine.arch, "OS" => &machine.os },
                "Resources" => record! {
                    "NanoCPUs" => u64::from(machine.cpu_millis) * 1_000_000,
                    "MemoryBytes" => machine.memory_bytes,
                },
                "Engine" => record! { "EngineVersion" => &machine.version, "Labels" => NO_LABELS },
            },
            "Status" => record! {
                "State" => Field::text(node.status),
                "Addr" => Field::text(node.address.ip()),
            },
            "ManagerStatus" => manager,
        }
    }
}

/// The information of a node with its description, which a worker does not report.
impl Object for With<Info, Option<NodeDescription>> {
    fn record(&self) -> Record {
        info(Some(&self.object), self.extra.as_ref())
    }
}

/// `info` on a machine without a node. Scripts check this before they create a cluster.
pub(crate) fn inactive_info() -> Record {
    info(None, None)
}

fn info(info: Option<&Info>, machine: Option<&NodeDescription>) -> Record {
    let known = |value: Option<Field>| value.unwrap_or(Field::Unknown("ask a running manager"));
    let data_dir = info.map(|info| Field::text(info.data_dir.display()));

    record! {
        "ID" => or_empty(info.map(|info| info.node_id)),
        "Name" => or_empty(info.map(|info| &info.hostname)),
        "ServerVersion" => info.map_or(env!("CARGO_PKG_VERSION"), |info| &info.version),
        "OSType" => std::env::consts::OS,
        "Architecture" => std::env::consts::ARCH,
        "NCPU" => known(machine.map(|machine| machine.cpu_millis.div_ceil(1_000).into())),
        "MemTotal" => known(machine.map(|machine| machine.memory_bytes.into())),
        "DockerRootDir" => data_dir.unwrap_or(Field::Unknown("this machine has no node")),
        "Swarm" => swarm(info),
    }
}

fn swarm(info: Option<&Info>) -> Record {
    let (state, error) = match info {
        None => ("inactive", ""),
        Some(info) if info.removed => ("error", Info::REMOVED_WARNING),
        Some(_) => ("active", ""),
    };
    let managers = info.map_or(&[][..], |info| &info.managers);
    let peers = managers.iter().map(|manager| {
        record! { "NodeID" => Field::text(manager.id), "Addr" => Field::text(manager.address) }
    });

    record! {
        "NodeID" => or_empty(info.map(|info| info.node_id)),
        "NodeAddr" => or_empty(info.map(|info| info.address.ip())),
        "LocalNodeState" => state,
        "ControlAvailable" => info.is_some_and(|info| info.role == Role::Manager && !info.removed),
        "Error" => error,
        "RemoteManagers" => Field::list(peers),
        "Nodes" => info.map_or(0, |info| info.nodes),
        "Managers" => managers.len(),
        "Cluster" => info.map(|info| record! { "ID" => Field::text(info.cluster_id) }),
    }
}

impl Object for Event {
    fn record(&self) -> Record {
        let mut attributes = Labels::from([("name".to_owned(), self.name.clone())]);
        let detail = Some(&self.detail).filter(|detail| !detail.is_empty());
        for (key, value) in [
            ("service", self.service.as_ref()),
            ("node", self.node.as_ref()),
            ("detail", detail),
        ] {
            attributes.extend(value.map(|value| (key.to_owned(), value.clone())));
        }

        record! {
            "Type" => Field::text(self.subject),
            "Action" => Field::text(&self.action),
            "Actor" => record! { "ID" => &self.id, "Attributes" => &attributes },
            "Scope" as "scope" => "swarm",
            "Time" as "time" => self.at_ms.0 / 1_000,
            "TimeNano" as "timeNano" => self.at_ms.0.saturating_mul(1_000_000),
            "Status" as "status" => Field::text(&self.action),
            "ID" as "id" => &self.id,
        }
    }
}

impl Object for BackupSummary {
    fn record(&self) -> Record {
        let nodes = self.nodes.iter().map(|node| {
            record! {
                "Hostname" => &node.hostname,
                "Role" => variant(node.role),
                "Addr" => Field::text(node.address),
            }
        });
        let volumes = self.volumes.iter().map(|volume| {
            record! {
                "Name" => &volume.name,
                "Node" => or_empty(volume.node.as_ref()),
                "HasData" => volume.has_data,
            }
        });

        record! {
            "ClusterID" => Field::text(self.cluster_id),
            "CreatedAt" => time(self.created_at_ms),
            "Version" => &self.version,
            "Nodes" => Field::list(nodes),
            "Services" => Field::list(&self.services),
            "Networks" => Field::list(&self.networks),
            "Secrets" => Field::list(&self.secrets),
            "Configs" => Field::list(&self.configs),
            "Volumes" => Field::list(volumes),
            "Images" => Field::list(self.images.iter().map(Field::text)),
            "MissingImages" => Field::list(self.missing_images.iter().map(Field::text)),
        }
    }
}
