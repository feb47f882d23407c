//! Parses `--mount type=volume,source=data,target=/data[,readonly][,size=1g][,copies=3]`, and the
//! same with `type=bind,source=/srv/data` or `type=tmpfs`.
use minicloud_core::spec::{Mount, MountKind, ServiceChange};

use super::{boolean, number, size};

const VOLUME_EXAMPLE: &str = "type=volume,source=data,target=/data";
const BIND_EXAMPLE: &str = "type=bind,source=/srv/data,target=/data";
const TMPFS_EXAMPLE: &str = "type=tmpfs,target=/cache,tmpfs-size=64m";

/// The value of `--mount`.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum AnyMount {
    Stored(Mount),
    /// A path in the task, and a size limit.
    Tmpfs(String, Option<u64>),
}

/// Adds the temporary folders to `change`, and returns the other mounts.
pub(crate) fn split_mounts(all: Vec<AnyMount>, change: &mut ServiceChange) -> Vec<Mount> {
    let mut stored = Vec::new();
    for mount in all {
        match mount {
            AnyMount::Stored(mount) => stored.push(mount),
            AnyMount::Tmpfs(path, bytes) => _ = change.settings.tmpfs_add.insert(path, bytes),
        }
    }
    stored
}

pub(crate) fn any_mount(text: &str) -> Result<AnyMount, String> {
    let is_type = |field: &&str| field.trim_start() == "type=tmpfs";
    let (types, fields): (Vec<_>, Vec<_>) = text.split(',').partition(is_type);
    if types.is_empty() {
        return mount(text).map(AnyMount::Stored);
    }

    let (mut target, mut size_bytes) = (None, None);
    for field in fields {
        match field.trim_start().split_once('=') {
            Some(("target" | "dst" | "destination", path)) => target = Some(path.to_owned()),
            // As in Docker, 0 means that the user sets no limit.
            Some(("size" | "tmpfs-size", text)) => {
                size_bytes = Some(size(text)?).filter(|bytes| *bytes > 0)
            }
            Some(("tmpfs-mode", _)) => {}
            _ => {
                return Err(format!(
                    "invalid field '{field}' in '{text}': use for example {TMPFS_EXAMPLE}"
                ));
            }
        }
    }

    let target =
        target.ok_or_else(|| format!("no target in '{text}': use for example {TMPFS_EXAMPLE}"))?;
    Ok(AnyMount::Tmpfs(target, size_bytes))
}

/// Parses a mount: a volume or a path of the node, and its path in the task.
fn mount(text: &str) -> Result<Mount, String> {
    let mut kind = MountKind::Volume;
    let mut source = None;
    let mut target = None;
    let mut read_only = false;
    let mut size_bytes = None;
    let mut copies = None;

    for field in text.split(',') {
        let (key, value) = match field.split_once('=') {
            Some((key, value)) => (key, Some(value)),
            None => (field, None),
        };
        match (key.trim(), value) {
            ("type", Some("volume")) => kind = MountKind::Volume,
            ("type", Some("bind")) => kind = MountKind::Bind,
            ("type", other) => {
                return Err(format!(
                    "invalid mount type '{}': use for example {VOLUME_EXAMPLE}",
                    other.unwrap_or_default()
                ));
            }
            ("source" | "src", Some(text)) if !text.is_empty() => source = Some(text.to_owned()),
            ("target" | "dst" | "destination", Some(path)) => target = Some(path.to_owned()),
            ("readonly" | "ro", value) => read_only = value.map_or(Ok(true), boolean)?,
            ("size", Some(text)) => size_bytes = Some(size(text)?),
            ("copies", Some(text)) => copies = Some(number(text)?),
            _ => {
                return Err(format!(
                    "invalid field '{field}' in '{text}': use for example {VOLUME_EXAMPLE}"
                ));
            }
        }
    }

    let example = match kind {
        MountKind::Volume => VOLUME_EXAMPLE,
        MountKind::Bind => BIND_EXAMPLE,
    };

    let source =
        source.ok_or_else(|| format!("no source in '{text}': use for example {example}"))?;
    match kind {
        MountKind::Bind if !source.starts_with('/') => {
            return Err(format!(
                "source '{source}' is not an absolute path: use for example {BIND_EXAMPLE}"
            ));
        }
        MountKind::Volume if source.starts_with(['/', '.', '~']) => {
            return Err(format!(
                "source '{source}' is a path, not the name of a volume: use for example {BIND_EXAMPLE}"
            ));
        }
        MountKind::Bind | MountKind::Volume => {}
    }

    let target =
        target.ok_or_else(|| format!("no target in '{text}': use for example {example}"))?;
    if !target.starts_with('/') {
        return Err(format!(
            "target '{target}' is not an absolute path: use for example {example}"
        ));
    }

    Ok(Mount {
        kind,
        source,
        target,
        read_only,
        size_bytes,
        copies,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_syntax_is_that_of_docker() {
        let data = Mount {
            kind: MountKind::Volume,
            source: "data".into(),
            target: "/data".into(),
            read_only: false,
            size_bytes: None,
            copies: None,
        };
        assert_eq!(
            mount("type=volume,source=data,target=/data"),
            Ok(data.clone())
        );
        assert_eq!(mount("src=data,dst=/data"), Ok(data.clone()));

        let limited = mount("src=data,dst=/data,size=2g,copies=3").unwrap();
        assert_eq!(limited.copies, Some(3));
        assert_eq!(limited.size_bytes, Some(2 << 30));

        let cache = AnyMount::Tmpfs("/cache".into(), Some(64 << 20));
        assert_eq!(any_mount("dst=/cache,type=tmpfs,tmpfs-size=64m"), Ok(cache));

        let bind = Mount {
            kind: MountKind::Bind,
            source: "/srv/data".into(),
            ..data.clone()
        };
        assert_eq!(mount("type=bind,source=/srv/data,target=/data"), Ok(bind));

        let read_only = Ok(Mount {
            read_only: true,
            ..data
        });
        assert_eq!(
            mount("type=volume,source=data,destination=/data,readonly"),
            read_only
        );
        assert_eq!(
            mount("type=volume,source=data,target=/data,ro=true"),
            read_only
        );
    }

    #[test]
    fn invalid_mounts_are_explained() {
        for (text, message) in [
            (
                "type=bind,source=etc,target=/etc",
                "not an absolute path: use for example type=bind",
            ),
            (
                "type=bind,target=/etc",
                "no source in 'type=bind,target=/etc': use for example type=bind",
            ),
            (
                "source=/etc,target=/etc",
                "not the name of a volume: use for example type=bind",
            ),
            (
                "type=tmpfs,source=a,target=/tmp",
                "use for example type=tmpfs",
            ),
            ("type=tmpfs", "no target"),
            (
                "type=npipe,source=a,target=/a",
                "invalid mount type 'npipe'",
            ),
            ("type=volume,target=/data", "no source"),
            ("source=data", "no target"),
            ("source=data,target=data", "not an absolute path"),
            (
                "source=data,target=/data,readonly=maybe",
                "use true or false",
            ),
            ("source=data,target=/data,size=big", "invalid size"),
            ("data:/data", "invalid field"),
            ("", "invalid field"),
        ] {
            let error = any_mount(text).unwrap_err();
            assert!(error.contains(message), "{text}: {error}");
        }
    }
}
