//! Guests and servers that misbehave.
use std::time::{Duration, Instant};

use super::echo::ECHO;
use super::flood;
use super::nginx::ORIGINS;
use super::probe::Probe;
use super::world::{DESCRIPTORS, PUBLIC, STALLED, World};
use crate::support::{wait_for, wait_until};

/// This is less than the timeouts of look-ups, handshakes and unused connections.
const PROMPTLY: Duration = Duration::from_secs(20);
/// This is more than a connection reads in one turn.
const FLOOD_STEP_BYTES: u64 = 256 << 10;

#[test]
fn a_service_cannot_take_all_sockets_or_look_ups_and_leaves_none_behind() {
    let Some(world) = World::new(1) else { return };
    let hostile = world.probes("hostile", "--stop-grace-period 1s");
    let [other, _] = world.probes("other", "");

    a_flood_counts_against_the_cpu_limit(&world);

    let mut waiting = Vec::new();
    for probe in &hostile {
        an_upload_fails_if_its_guest_traps(&world, probe);
        for (origin, _) in ORIGINS {
            probe.check(&format!("get {origin}/"), "200 hello");
        }

        waiting.push(probe.begin(&format!("get https://{PUBLIC}:{STALLED}/")));
        waiting.push(probe.begin(&format!("put http://{PUBLIC}:{STALLED}/ 8000000")));
        waiting.push(probe.begin(&format!("tls {PUBLIC} {STALLED} 4")));
    }
    wait_until("the connections are open", || {
        world.sockets_to(&format!("{PUBLIC}:{STALLED}")) == waiting.len()
    });

    hostile[1].check_contains(&format!("hold {PUBLIC} {ECHO}"), "connections, then");
    hostile[1].check(&format!("get http://{PUBLIC}/"), "ConnectionLimitReached");
    let held = world.sockets_to(&format!("{PUBLIC}:{ECHO}"));
    assert!(
        (DESCRIPTORS / 32..=DESCRIPTORS / 16).contains(&held),
        "{held}"
    );

    waiting.push(hostile[1].begin("many 200 udp silent.example.com 7"));
    wait_until("the look-ups have begun", || {
        world.dns.queries("silent") >= 8
    });
    let began_at = Instant::now();
    other.check_allowed("api.example.com", ECHO);
    assert!(began_at.elapsed() < PROMPTLY);

    // Only a server that does not close its end keeps a socket longer, for the last data.
    let began_at = Instant::now();
    world.manager().ok("service rm hostile2 hostile3");
    wait_until("the node closes the sockets", || {
        world.sockets_to(PUBLIC) == world.sockets_to(&format!("{PUBLIC}:{STALLED}"))
    });

    // The look-ups are still running.
    world.manager().ok("stop");
    assert!(began_at.elapsed() < PROMPTLY);
}

/// A connection that kept its thread would use CPU time that nobody counts.
fn a_flood_counts_against_the_cpu_limit(world: &World) {
    let probes = world.probes("flooded", "--limit-cpu 0.1 --stop-grace-period 1ms");
    let urls = flood::start(world);
    let _requests = [0, 1].map(|index| probes[index].begin(&format!("get {}", urls[index])));

    for probe in &probes {
        let counters = || probe.stats(["egress_received_bytes", "cpu_us"]);
        let mut before = counters();
        for _ in 0..2 {
            let after = wait_for("the flood continues", || {
                Some(counters()).filter(|after| after[0] > before[0] + FLOOD_STEP_BYTES)
            });
            assert!(after[1] > before[1], "{}: {before:?} {after:?}", probe.name);
            before = after;
        }
    }
    world.manager().ok("service rm flooded2 flooded3");
}

/// The server must not take the first part for the whole file.
fn an_upload_fails_if_its_guest_traps(world: &World, probe: &Probe) {
    for (number, (origin, _)) in ORIGINS.into_iter().enumerate() {
        let file = format!("files/{}-{number}", probe.name);
        probe.ask(&format!("trap {origin}/{file} 4000000"));

        let requests = world.nginx.requests(&format!("/{file}"), 1);
        assert_ne!(requests[0].status, 201, "{file}");
        assert!(!world.nginx.file(&file).exists(), "{file}");
        probe.wait_for(&format!("get {origin}/"), "200 hello");
    }
}
