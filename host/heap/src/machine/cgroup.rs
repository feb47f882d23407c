//! Reads the memory limits of the control groups of Linux, in version 1 and version 2.
//!
//! The limit of each ancestor applies too: systemd often sets it on a slice, and Kubernetes on a
//! pod. See `cgroups(7)`.
use std::fs;
use std::path::{Path, PathBuf};

use super::field;

/// A control group with a memory limit.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Cgroup {
    pub limit_bytes: u64,
    /// The memory of all its processes, without cached files.
    pub used_bytes: u64,
}

#[derive(Clone, Copy)]
enum Version {
    One,
    Two,
}

impl Cgroup {
    /// Returns the groups that limit this process.
    pub(super) fn of_this_process() -> Vec<Cgroup> {
        let read = |path| {
            // The path of any mount can be invalid UTF-8.
            String::from_utf8_lossy(&fs::read(path).unwrap_or_default()).into_owned()
        };
        Cgroup::all(&read("/proc/self/cgroup"), &read("/proc/self/mountinfo"))
    }

    fn all(memberships: &str, mounts: &str) -> Vec<Cgroup> {
        let mut cgroups = Vec::new();
        for (version, group) in memberships.lines().filter_map(membership) {
            for mount in mounts.lines() {
                for folder in folders(mount, version, group).unwrap_or_default() {
                    cgroups.extend(Cgroup::read(&folder, version));
                }
            }
        }
        cgroups
    }

    fn read(folder: &Path, version: Version) -> Option<Cgroup> {
        let text = |name: &str| fs::read_to_string(folder.join(name)).unwrap_or_default();
        // Without a limit, a file of version 2 contains `max`.
        let number = |name: &str| text(name).trim().parse::<u64>().ok();
        let statistics = text("memory.stat");
        let statistic = |name: &str| field(&statistics, name);

        let (limits, usage, cached) = match version {
            Version::One => (
                // The second limit includes the ancestors that a container cannot see.
                [
                    number("memory.limit_in_bytes"),
                    statistic("hierarchical_memory_limit"),
                ],
                number("memory.usage_in_bytes"),
                ["total_active_file", "total_inactive_file"].map(statistic),
            ),
            Version::Two => (
                // Above the second limit, the kernel slows the processes down until they stall.
                [number("memory.max"), number("memory.high")],
                number("memory.current"),
                ["active_file", "inactive_file"].map(statistic),
            ),
        };

        let cached_bytes = cached.into_iter().flatten().sum();
        Some(Cgroup {
            limit_bytes: limits.into_iter().flatten().min()?,
            used_bytes: usage.unwrap_or(0).saturating_sub(cached_bytes),
        })
    }
}

/// Parses a line of `/proc/self/cgroup`. Returns `None` for hierarchies that do not control memory.
fn membership(line: &str) -> Option<(Version, &Path)> {
    let (_, rest) = line.split_once(':')?;
    let (controllers, group) = rest.split_once(':')?;
    match controllers {
        "" => Some((Version::Two, Path::new(group))),
        _ => has_memory(controllers).then_some((Version::One, Path::new(group))),
    }
}

/// Returns the folders of a group and its ancestors in the mount of a line of `/proc/self/mountinfo`.
fn folders(mount: &str, version: Version, group: &Path) -> Option<Vec<PathBuf>> {
    let (place, file_system) = mount.split_once(" - ")?;
    let mut file_system = file_system.split(' ');
    let (kind, options) = (file_system.next()?, file_system.nth(1)?);
    let is_its_hierarchy = match version {
        Version::One => kind == "cgroup" && has_memory(options),
        Version::Two => kind == "cgroup2",
    };
    if !is_its_hierarchy {
        return None;
    }

    // A container sees only a part of the hierarchy, which begins at `root`.
    let mut place = place.split(' ').skip(3).map(unescape);
    let (root, mount_point) = (place.next()?, place.next()?);
    let ancestors = group.strip_prefix(root).ok()?.ancestors();
    Some(ancestors.map(|group| mount_point.join(group)).collect())
}

fn has_memory(list: &str) -> bool {
    list.split(',').any(|name| name == "memory")
}

/// The kernel escapes spaces and backslashes. The names of systemd's units often contain the latter.
fn unescape(path: &str) -> PathBuf {
    path.replace(r"\040", " ").replace(r"\134", r"\").into()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the limit and the usage of each group. `MOUNT` stands for the folder with the files.
    fn limits(memberships: &str, mounts: &str, files: &[(&str, &str)]) -> Vec<(u64, u64)> {
        let folder = tempfile::tempdir().unwrap();
        for (name, content) in files {
            let path = folder.path().join(name);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, content).unwrap();
        }

        let mounts = mounts.replace("MOUNT", folder.path().to_str().unwrap());
        let cgroups = Cgroup::all(memberships, &mounts).into_iter();
        cgroups
            .map(|cgroup| (cgroup.limit_bytes, cgroup.used_bytes))
            .collect()
    }

    #[test]
    fn the_limits_of_a_service_and_of_its_slice_apply() {
        let mounts = "21 1 8:1 / / rw - ext4 /dev/sda1 rw\n\
                      30 21 0:26 / MOUNT rw,nosuid shared:9 - cgroup2 cgroup2 rw,nsdelegate";
        let files = [
            ("a.slice/memory.max", "1000\n"),
            ("a.slice/memory.current", "900\n"),
            ("a.slice/memory.stat", "active_file 100\ninactive_file 200"),
            ("a.slice/b.slice/memory.max", "max\n"),
            ("a.slice/b.slice/c.service/memory.max", "5000\n"),
            ("a.slice/b.slice/c.service/memory.high", "4000\n"),
            ("other.slice/memory.max", "1\n"),
        ];
        assert_eq!(
            limits("0::/a.slice/b.slice/c.service\n", mounts, &files),
            [(4000, 0), (1000, 600)]
        );
        assert_eq!(limits("0::/\n", mounts, &files), []);
    }

    #[test]
    fn a_container_sees_its_group_at_the_root_of_the_mount() {
        let files = [("memory.max", "2000\n")];
        let mount = "30 21 0:26 / MOUNT ro - cgroup2 cgroup rw";
        assert_eq!(limits("0::/\n", mount, &files), [(2000, 0)]);

        let memberships = "5:cpu,cpuacct:/other\n4:memory:/pods/a\\x2db\n0::/\n";
        let mounts = "31 21 0:27 /other MOUNT/cpu ro - cgroup cgroup rw,cpu,cpuacct\n\
                      32 21 0:28 /pods/a\\134x2db MOUNT/the\\040memory ro - cgroup cgroup rw,memory";
        let files = [
            ("cpu/memory.limit_in_bytes", "1\n"),
            ("the memory/memory.limit_in_bytes", "9223372036854771712\n"),
            ("the memory/memory.usage_in_bytes", "500\n"),
            (
                "the memory/memory.stat",
                "hierarchical_memory_limit 3000\ntotal_inactive_file 100\n",
            ),
        ];
        assert_eq!(limits(memberships, mounts, &files), [(3000, 400)]);
    }

    #[test]
    fn unknown_formats_set_no_limit() {
        assert_eq!(limits("", "", &[]), []);
        assert_eq!(limits("0::/a\nnonsense", " - \n1 - cgroup2 a b", &[]), []);
    }
}
