//! The production guide on small servers that are far apart, and then the template `django` in daily use.
//!
//! Visitors read and write through each server, while a developer deploys edits and makes backups. Nothing is broken
//! on purpose, so every election, failover and failed request is a defect. `MINICLOUD_SOAK_MINUTES` sets the time.
mod history;
mod usage;
mod visitors;

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use serde_json::Value;

use super::{follow_page, run, start_outside_servers};
use crate::support::distance::{Distance, WIREFILTER};
use crate::support::laptop::Laptop;
use crate::support::programs::{installed, minicloud};
use crate::support::servers::Servers;
use crate::support::{Cluster, quote, wait_at_most};
use usage::Usage;
use visitors::Visits;

const DISTANCE: Distance = Distance {
    delay_ms: 30,
    jitter_ms: 10,
    loss_percent: 1,
};
const MEMORY_BYTES: u64 = 1 << 30;
const MINUTES: u64 = 6;
/// Each round has a deployment and a backup.
const ROUND: Duration = Duration::from_secs(60);
const SETTLE_TIMEOUT: Duration = Duration::from_secs(300);

#[test]
#[ignore = "boots servers; cargo xtask test --full runs it"]
fn small_servers_far_apart_stay_calm() {
    let has_programs = installed(&["pebble", "openssl", "curl", WIREFILTER]);
    let Some(world) = Servers::start(3, &minicloud()).filter(|_| has_programs) else {
        return;
    };
    for server in &world.servers {
        if !server.limit_memory(MEMORY_BYTES) {
            eprintln!("the memory of a server is measured, but not limited");
        }
    }
    let (laptop, _cables) = (&world.laptop, world.machines.move_apart(DISTANCE));
    let _outside = start_outside_servers(laptop);

    timed("the guide", || follow_page(laptop));
    timed("the first deployment", || deploy_application(laptop));
    let mut earlier_events = events(laptop);
    for _ in 0..history::PARTS {
        timed("a part of the history", || history::add(&world.servers[0]));
        earlier_events.extend(events(laptop));
    }

    let has_ended = AtomicBool::new(false);
    let (rounds, visits) = std::thread::scope(|scope| {
        let has_ended = &has_ended;
        let visitors =
            [1, 2, 3].map(|server| scope.spawn(move || Visits::until(has_ended, laptop, server)));
        let rounds = scope.spawn(|| work(&world)).join();
        has_ended.store(true, Ordering::Relaxed);
        (rounds, visitors.map(|visitor| visitor.join().unwrap()))
    });

    let mut problems = Vec::from_iter(visits.iter().flat_map(Visits::report));
    problems.extend(disturbances(&earlier_events, &events(laptop)));
    match rounds {
        Ok(rounds) => problems.extend(usage::problems(&world.servers, &rounds, MEMORY_BYTES)),
        Err(_) => problems.push("a command has failed".to_owned()),
    }
    for server in &world.servers {
        eprint!(
            "{}",
            server.ok("journalctl -u minicloud -o cat | grep -E 'WARN|ERROR|cannot' || true")
        );
    }
    eprintln!("{}", problems.join("\n"));

    let added: usize = visits.iter().map(|visits| visits.added).sum();
    let stored = ok(
        laptop,
        "minicloud sql app_db 'SELECT count(*) FROM notes_note'",
    );
    assert!(
        stored
            .split_whitespace()
            .any(|word| word == added.to_string()),
        "{added}: {stored}"
    );
    ok(
        laptop,
        "minicloud volume backup verify --passphrase-file passphrase app_data",
    );
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

fn deploy_application(laptop: &Laptop) {
    // The laptop reaches no package index, so this fills the cache that it shares with the machine.
    let (outside, project) = (Cluster::new(), quote(laptop.home().join("app")));
    outside.nodes[0].ok(&format!("new django {project}"));
    outside.nodes[0].ok(&format!("build -q -t app {project}"));
    drop(outside);

    ok(
        laptop,
        "cd app; sed -i 's/copies: 2/copies: 3/' compose.yml; echo SECRET_KEY=soak > .env; minicloud deploy",
    );
    ok(
        laptop,
        "minicloud volume update --backup s3://backups/app --passphrase-file passphrase app_data",
    );
    wait_at_most(SETTLE_TIMEOUT, "all volumes have three copies", || {
        (ok(laptop, "minicloud volume ls").matches("3/3").count() == 3).then_some(())
    });
}

/// Returns what the servers use after each round.
fn work(world: &Servers) -> Vec<Vec<Usage>> {
    let minutes =
        std::env::var("MINICLOUD_SOAK_MINUTES").map_or(MINUTES, |text| text.parse().unwrap());
    let (laptop, began, mut rounds) = (&world.laptop, Instant::now(), Vec::new());

    while began.elapsed() < Duration::from_secs(60 * minutes) {
        let (round, due) = (rounds.len(), Instant::now() + ROUND);
        timed("a deployment", || {
            ok(
                laptop,
                &format!("cd app; echo '# {round}' >> notes/views.py; minicloud deploy"),
            )
        });
        ok(
            laptop,
            &format!(
                "minicloud backup create --passphrase-file passphrase s3://backups/{round}.backup"
            ),
        );

        // The visitors need time, and nothing else is waited for.
        std::thread::sleep(due.saturating_duration_since(Instant::now()));
        let usage = Vec::from_iter(world.servers.iter().map(Usage::of));
        eprintln!("round {round}: {usage:?}");
        rounds.push(usage);
    }
    rounds
}

fn events(laptop: &Laptop) -> Vec<Value> {
    let lines = ok(
        laptop,
        "minicloud events --since 24h --until 0s --format json",
    );
    let lines = lines.lines().map(|line| line.parse::<Value>().unwrap());
    Vec::from_iter(lines.filter(|line| line["missed"].is_null()))
}

/// The first leader must stay from the start. Volumes must be calm once they have their copies.
fn disturbances(earlier: &[Value], later: &[Value]) -> Vec<String> {
    let settled = earlier.last().unwrap()["index"].as_u64();
    let is_disturbance = |event: &&Value| match event["action"].as_str().unwrap() {
        "leader_changed" => event["detail"] != "leads in term 1",
        "down" | "failed" | "rejected" | "orphaned" | "unhealthy" => true,
        _ => event["type"] == "volume" && event["index"].as_u64() > settled && !is_snapshot(event),
    };
    let all = earlier.iter().chain(later);
    Vec::from_iter(all.filter(is_disturbance).map(Value::to_string))
}

/// A deployment takes a snapshot before its migrations.
fn is_snapshot(event: &Value) -> bool {
    event["name"].as_str().unwrap().contains('@')
}

#[track_caller]
fn ok(laptop: &Laptop, line: &str) -> String {
    let result = run(laptop, line);
    let output = result.lines.join("\n");
    assert_eq!(result.code, Some(0), "{line}: {output}");
    output
}

fn timed<T>(what: &str, call: impl FnOnce() -> T) {
    let began = Instant::now();
    call();
    eprintln!("{what} took {:.1?}", began.elapsed());
}
