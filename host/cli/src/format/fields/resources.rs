//! The fields of networks, volumes, secrets, configs and certificates.
use std::path::PathBuf;

use minicloud_client::types::{
    CertificateDetail, FileDetail, FileSummary, NetworkDetail, NetworkSummary, VolumeDetail,
    VolumeSummary,
};
use minicloud_core::spec::Labels;
use minicloud_core::state::INGRESS;
use minicloud_core::time::Timestamp;
use serde::Serialize;

use super::With;
use super::values::{binary_size, joined, or_empty, time, time_in_seconds};
use crate::format::render::{ago, iso_time, milliseconds_now};
use crate::format::template::{Column, Field, Object, Record, Row, record};

/// Docker's word for the scope `cluster`.
const NETWORK_SCOPE: &str = "swarm";
/// Docker's text for a value that a list does not have.
const NOT_AVAILABLE: &str = "N/A";

/// A network with the time of its creation, unless it was removed in the meantime.
impl Row for With<NetworkSummary, Option<Timestamp>> {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "NETWORK ID", |row| Field::text(row.object.id)),
        ("Name", "NAME", |row| Field::text(&row.object.name)),
        ("Driver", "DRIVER", |row| Field::text(&row.object.driver)),
        ("Scope", "SCOPE", |_| NETWORK_SCOPE.into()),
        ("IPv4", "IPV4", |_| "true".into()),
        ("IPv6", "IPV6", |_| "false".into()),
        ("Internal", "INTERNAL", |row| {
            Field::text(row.object.internal)
        }),
        ("Subnet", "SUBNET", |row| or_empty(row.object.subnet)),
        ("CreatedAt", "CREATED AT", |row| {
            row.extra
                .map_or_else(|| NOT_AVAILABLE.into(), time_in_seconds)
        }),
        ("Labels", "LABELS", |row| joined(&row.object.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.object.labels)
    }
}

impl Object for NetworkDetail {
    fn record(&self) -> Record {
        let network = &self.summary;
        let subnet = network.subnet.map(Field::text);
        let subnets = subnet.map(|subnet| record! { "Subnet" => subnet });

        record! {
            "Name" => &network.name,
            "ID" as "Id" => Field::text(network.id),
            "Created" => time(self.created_at_ms),
            "Scope" => NETWORK_SCOPE,
            "Driver" => &network.driver,
            "EnableIPv4" => true,
            "EnableIPv6" => false,
            "IPAM" => record! { "Driver" => "default", "Config" => Field::list(subnets) },
            "Internal" => network.internal,
            "Attachable" => network.attachable,
            "Ingress" => network.name == INGRESS,
            "Options" => &Labels::new(),
            "Labels" => &network.labels,
            "Services" => Field::list(&self.services),
        }
    }
}

/// A row of `volume ls`.
#[derive(Serialize)]
pub(crate) struct ListedVolume {
    #[serde(flatten)]
    pub summary: VolumeSummary,
    /// `None` if its node has not reported it.
    pub used_bytes: Option<u64>,
}

/// A volume with the folder of its data, if this node has it.
impl Row for With<ListedVolume, Option<PathBuf>> {
    const FIELDS: &'static [Column<Self>] = &[
        ("Name", "VOLUME NAME", |row| {
            Field::text(&row.object.summary.name)
        }),
        ("Driver", "DRIVER", |row| {
            Field::text(&row.object.summary.driver)
        }),
        ("Scope", "SCOPE", |_| "local".into()),
        ("Mountpoint", "MOUNTPOINT", |row| match &row.extra {
            Some(folder) => Field::text(folder.display()),
            None => NOT_AVAILABLE.into(),
        }),
        ("Size", "SIZE", |row| match row.object.used_bytes {
            Some(used) => Field::text(binary_size(used)),
            None => NOT_AVAILABLE.into(),
        }),
        ("SizeLimit", "SIZE LIMIT", |row| {
            or_empty(row.object.summary.size_bytes.map(binary_size))
        }),
        ("Node", "NODE", |row| {
            or_empty(row.object.summary.node.as_ref())
        }),
        ("Copies", "COPIES", |row| {
            Field::text(format!(
                "{}/{}",
                row.object.summary.copies_in_sync, row.object.summary.copies
            ))
        }),
        ("Labels", "LABELS", |row| joined(&row.object.summary.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.object.summary.labels)
    }
}

impl Object for With<VolumeDetail, Option<PathBuf>> {
    fn record(&self) -> Record {
        let volume = &self.object.summary;
        let mountpoint = match (&self.extra, &volume.node) {
            (Some(folder), _) => Field::text(folder.display()),
            (None, Some(_)) => Field::Unknown("this node has no data of the volume; see .Node"),
            (None, None) => Field::Unknown("no task has mounted the volume yet"),
        };

        record! {
            "Name" => &volume.name,
            "CreatedAt" => iso_time(self.object.created_at_ms.0),
            "Driver" => &volume.driver,
            "Scope" => "local",
            "Mountpoint" => mountpoint,
            "Options" => &Labels::new(),
            "Labels" => &volume.labels,
            "Node" => or_empty(volume.node.as_ref()),
            "SizeLimit" => volume.size_bytes,
            "Copies" => u64::from(volume.copies),
            "CopiesInSync" => u64::from(volume.copies_in_sync),
            "Services" => Field::list(&self.object.services),
        }
    }
}

impl Row for FileSummary {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.id)),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Driver", "DRIVER", |_| "".into()),
        ("Size", "SIZE", |row| binary_size(row.size_bytes).into()),
        ("CreatedAt", "CREATED", |row| {
            ago(row.created_at_ms, milliseconds_now()).into()
        }),
        ("UpdatedAt", "UPDATED", |row| {
            ago(row.updated_at_ms, milliseconds_now()).into()
        }),
        ("Labels", "LABELS", |row| joined(&row.labels)),
    ];

    fn labels(&self) -> Option<&Labels> {
        Some(&self.labels)
    }
}

impl Object for FileDetail {
    fn record(&self) -> Record {
        let file = &self.summary;
        let data = match &self.data {
            Some(data) => Field::Typed {
                text: String::from_utf8_lossy(&data.0).into_owned(),
                json: serde_json::to_value(data).unwrap_or_default(),
            },
            None => Field::Unknown("only tasks can read a secret"),
        };

        record! {
            "ID" => Field::text(file.id),
            "CreatedAt" => time(file.created_at_ms),
            "UpdatedAt" => time(file.updated_at_ms),
            "Spec" => record! { "Name" => &file.name, "Labels" => &file.labels, "Data" => data },
            "Services" => Field::list(&self.services),
        }
    }
}

impl Row for CertificateDetail {
    const FIELDS: &'static [Column<Self>] = &[
        ("ID", "ID", |row| Field::text(row.id)),
        ("Name", "NAME", |row| Field::text(&row.name)),
        ("Source", "SOURCE", |row| Field::text(row.source)),
        ("Hosts", "HOSTS", |row| row.hosts.join(",").into()),
        ("Status", "STATUS", |row| Field::text(&row.status)),
        ("NotAfter", "EXPIRES", |row| {
            row.not_after_ms.map_or_else(|| "".into(), time_in_seconds)
        }),
        ("Problem", "PROBLEM", |row| or_empty(row.problem.as_ref())),
    ];
}

impl Object for CertificateDetail {
    fn record(&self) -> Record {
        record! {
            "ID" => Field::text(self.id),
            "Name" => &self.name,
            "Source" => Field::text(self.source),
            "Hosts" => Field::list(&self.hosts),
            "Status" => &self.status,
            "Problem" => or_empty(self.problem.as_ref()),
            "NotBefore" => self.not_before_ms.map(time),
            "NotAfter" => self.not_after_ms.map(time),
            "RenewAt" => self.renew_at_ms.map(time),
            "Chain" => or_empty(self.chain.as_ref()),
        }
    }
}
