//! The keys of the compose specification that the model has no field for. `compose.keys` says what happens to each.
use minicloud_keys::{Table, Verdict};

pub const KEYS: Table = Table::new("compose", include_str!("compose.keys"));

/// The types of the model, and how the names of their keys begin.
const PREFIXES: [(&str, &str); 19] = [
    ("Compose", ""),
    ("ServiceModel", ""),
    ("AttachmentModel", "networks."),
    ("BindModel", "mount.bind."),
    ("BuildModel", "build."),
    ("DependencyModel", "depends_on."),
    ("FileModel", "secret."),
    ("FileMountModel", "file."),
    ("HealthModel", "healthcheck."),
    ("IpamModel", "ipam."),
    ("IpamPoolModel", "ipam."),
    ("NetworkModel", "network."),
    ("PortModel", "port."),
    ("ResourceModel", "resources."),
    ("TmpfsModel", "mount.tmpfs."),
    ("VolumeModel", "volume."),
    ("VolumeMountModel", "mount."),
    ("VolumeOptionsModel", "mount.volume."),
    ("WatchModel", "watch."),
];

/// A key that the type `model` has no field for.
pub(crate) struct Key {
    /// As the file has it.
    pub written: &'static str,
    /// As the table has it.
    pub name: &'static str,
}

pub(crate) fn of(model: &str) -> impl Iterator<Item = Key> {
    let prefix = PREFIXES.iter().find(|(known, _)| *known == model);
    KEYS.entries().filter_map(move |(name, verdict)| {
        let written = name.strip_prefix(prefix?.1)?;
        let fits = match model {
            "Compose" => written == "models",
            _ => !written.contains('.') && verdict != Verdict::Honoured,
        };
        fits.then_some(Key { written, name })
    })
}
