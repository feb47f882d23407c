//! What the node of a server uses, and whether that grows.
use crate::support::servers::Server;

/// Images, logs and the journals of volumes have limits of their own, which an hour does not reach. The database grows.
const MEASURE: &str = r#"pid=$(cat /var/lib/minicloud/minicloud.pid); cd /var/lib/minicloud
    for name in RssAnon VmHWM; do sed -n "s/^$name:\s*\([0-9]*\) kB/\1/p" /proc/$pid/status; done
    ls /proc/$pid/fd | wc -l
    for paths in images volumes "--exclude=images --exclude=volumes ."; do { du -sk $paths || true; } 2>/dev/null | cut -f1; done
    echo $pid"#;

#[derive(Clone, Copy, Debug)]
pub(super) struct Usage {
    memory_mib: u64,
    peak_mib: u64,
    files: u64,
    #[expect(dead_code, reason = "it is printed")]
    images_and_volumes_mib: [u64; 2],
    other_disk_mib: u64,
    pid: u64,
}

impl Usage {
    pub(super) fn of(server: &Server) -> Usage {
        let output = server.ok(MEASURE);
        let numbers = Vec::from_iter(output.lines().map(|line| line.parse::<u64>().unwrap()));
        let [memory, peak, files, images, volumes, other, pid] = numbers[..] else {
            panic!("{output}");
        };
        Usage {
            memory_mib: memory >> 10,
            peak_mib: peak >> 10,
            files,
            images_and_volumes_mib: [images >> 10, volumes >> 10],
            other_disk_mib: other >> 10,
            pid,
        }
    }
}

/// Compares the mean of the last third of the rounds with that of the second one. Caches fill in the first.
pub(super) fn problems(
    servers: &[Server],
    rounds: &[Vec<Usage>],
    memory_bytes: u64,
) -> Vec<String> {
    type Quantity = (&'static str, fn(&Usage) -> u64, u64);
    let allowed_growth: [Quantity; 3] = [
        ("memory", |usage| usage.memory_mib, 10),
        ("open files", |usage| usage.files, 8),
        ("disk", |usage| usage.other_disk_mib, 16),
    ];

    let mut problems = Vec::new();
    for (index, server) in servers.iter().enumerate() {
        let mut report = |problem: String| problems.push(format!("server{}: {problem}", index + 1));
        let usage = Vec::from_iter(rounds.iter().map(|round| round[index]));
        let (first, last) = (usage[0], usage[usage.len() - 1]);
        if first.pid != last.pid || server.memory_kills() > 0 || last.peak_mib > memory_bytes >> 20
        {
            report(format!(
                "a process has ended, or needed too much memory: {last:?}"
            ));
        }

        let (second, third) = usage[usage.len() / 3..].split_at(usage.len().div_ceil(3));
        for (name, value, allowed) in allowed_growth {
            let sum = |part: &[Usage]| part.iter().map(value).sum::<u64>();
            let mean = |part: &[Usage]| sum(part).checked_div(part.len() as u64);
            let (before, after) = (mean(second), mean(third));
            if after > before.map(|before| before + allowed) {
                report(format!("{name} grows from {before:?} to {after:?}"));
            }
        }
    }
    problems
}
