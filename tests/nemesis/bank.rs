//! A bank on SQLite and a counter in Redis, each on a volume with three copies, while nodes fail.
//!
//! After each fault, both must have every acknowledged commit, and the database must be intact.
use std::net::SocketAddr;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

use redis::Commands;
use rustix::process::{Signal, kill_process};

use super::testbed::join;
use crate::run::copies::client::{LineClient, PORT};
use crate::run::copies::lost_disks::{empty_volumes, put_back, take_image};
use crate::support::machines::Machines;
use crate::support::{Cluster, Node, guest, quote, wait_for, wait_until};

const NODES: usize = 3;
const ANSWER_TIMEOUT: Duration = Duration::from_millis(700);
/// Each client waits this long between two commits, so that the nodes get CPU time too.
const PAUSE: Duration = Duration::from_millis(5);
const SCHEMA: &str = "'pragma locking_mode=exclusive' 'pragma journal_mode=wal' 'pragma synchronous=full' \
    'pragma wal_autocheckpoint=100' \
    'create table if not exists accounts(id integer primary key, balance)' \
    'create table if not exists transfers(id integer primary key, note)' \
    'insert or ignore into accounts values (0, 100), (1, 100), (2, 100), (3, 100), (4, 100)'";

/// What the client of one service has seen.
#[derive(Default)]
struct Progress {
    /// The number of the last acknowledged commit.
    acknowledged: AtomicU64,
    /// How many answers have contradicted an earlier one.
    losses: AtomicU64,
    /// How often the client has checked the data on a new connection.
    checks: AtomicU64,
    must_check: AtomicBool,
}

#[test]
#[ignore = "needs 'cargo xtask sqlite'; cargo xtask test --full runs it"]
fn a_bank_survives_each_kind_of_fault() {
    run(12);
}

#[test]
#[ignore = "needs 'cargo xtask sqlite'; cargo xtask test --full runs it"]
fn a_bank_survives_disks_that_are_emptied_or_put_back() {
    run_with(8, lose_disk);
}

pub(super) fn run(faults: usize) {
    run_with(faults, cause_fault);
}

/// Causes the fault of a round, and waits for the next commit.
type Fault = fn(&Cluster, &Machines, usize, &Progress);

fn run_with(faults: usize, fault: Fault) {
    let Some(machines) = Machines::new(NODES) else {
        return;
    };
    let cluster = machines.prepare_nodes();
    deploy(&cluster);

    let (is_over, progress) = (
        AtomicBool::new(false),
        [(); 2].map(|()| Progress::default()),
    );
    let ips = Vec::from_iter(cluster.nodes.iter().map(|node| node.ip));
    std::thread::scope(|scope| {
        for ((session, port), progress) in [(transfer as Session, PORT), (count, 6379)]
            .into_iter()
            .zip(&progress)
        {
            let (ips, is_over, hub) = (&ips, &is_over, &machines.hub);
            let client = move || {
                for ip in ips
                    .iter()
                    .cycle()
                    .take_while(|_| !is_over.load(Ordering::Relaxed))
                {
                    session((*ip, port).into(), progress, is_over);
                    std::thread::sleep(PAUSE * 4);
                }
            };
            scope.spawn(move || hub.enter(client));
        }

        let _end = SetOnDrop(&is_over);
        for round in 0..faults {
            fault(&cluster, &machines, round, &progress[round % 2]);
            check(round, &progress);
        }
    });

    let commits = progress.map(|progress| progress.acknowledged.into_inner());
    eprintln!("{faults} faults; no commit of {commits:?} is lost");
}

fn deploy(cluster: &Cluster) {
    let first = &cluster.nodes[0];
    first.ok("init --hostname node1");
    for number in 2..=NODES {
        join(first, &cluster.nodes[number - 1], number, "manager");
    }

    first.ok(&format!(
        "service create -q --name bank -p {PORT}:{PORT} --mount source=bank,target=/data,copies=3 {} /data/db {SCHEMA}",
        quote(guest("test-sqlite"))
    ));
    first.ok(
        "service create -q --name redis -p 6379:6379 --mount source=redis,target=/data,copies=3 \
         redis --appendonly yes --appendfsync always",
    );
}

/// Waits until all copies are in sync. Returns the number of the node that leads the volume of this round.
fn leader_of(cluster: &Cluster, round: usize) -> usize {
    let volumes = wait_for("all copies are in sync", || {
        let volumes = cluster.nodes[0].json("volume ls")?.as_array()?.clone();
        volumes
            .iter()
            .all(|volume| volume["copies_in_sync"] == 3)
            .then_some(volumes)
    });
    let hostname = volumes[round % 2]["node"].as_str().unwrap();
    hostname["node".len()..].parse().unwrap()
}

/// The node keeps the rest of its data directory, because a manager must not forget its log.
fn lose_disk(cluster: &Cluster, _: &Machines, round: usize, progress: &Progress) {
    let leader = leader_of(cluster, round);
    let victim = &cluster.nodes[(leader - 1 + round / 2 % 2) % NODES];
    let (volumes, image) = (
        victim.data_dir.join("volumes"),
        cluster.folder().join("image"),
    );

    let killed = if (round / 4).is_multiple_of(2) {
        empty_volumes(victim);
        vec![&cluster.nodes[leader - 1]]
    } else {
        take_image(victim, &volumes, &image);
        leader_of(cluster, round);
        commit_again(progress);
        Vec::from_iter(&cluster.nodes)
    };

    killed.iter().for_each(|node| node.kill_without_waiting());
    killed.iter().for_each(|node| node.kill());
    if image.exists() {
        put_back(&volumes, &image);
    }
    std::thread::scope(|scope| {
        for node in &killed {
            scope.spawn(|| node.ok("start"));
        }
    });
    commit_again(progress);

    // The other volume on that disk can look whole until its next check.
    for volume in ["bank", "redis"] {
        wait_until("the copies are equal", || {
            let verified = cluster.nodes[0]
                .cli(&format!("volume verify {volume}"))
                .stdout;
            let verified = String::from_utf8(verified).unwrap();
            verified.matches("node").count() == NODES
                && verified.ends_with("the copies are equal\n")
        });
    }
}

fn cause_fault(cluster: &Cluster, machines: &Machines, round: usize, progress: &Progress) {
    let leader = leader_of(cluster, round);
    let (follower, third) = (leader % NODES + 1, (leader + 1) % NODES + 1);
    let node = |number: usize| -> &Node { &cluster.nodes[number - 1] };
    let signal = |number, signal| kill_process(node(number).pid().unwrap(), signal).unwrap();

    let began = Instant::now();
    let wait_for_commits = |fault: &str| {
        commit_again(progress);
        eprintln!("{round}: {fault}: next commit after {:?}", began.elapsed());
    };
    match round / 2 % 6 {
        kind @ (0 | 1) => {
            let (victim, name) = [(leader, "leader killed"), (follower, "follower killed")][kind];
            node(victim).kill_without_waiting();
            wait_for_commits(name);
            node(victim).ok("start");
        }
        2 => {
            signal(leader, Signal::STOP);
            wait_for_commits("leader paused");
            signal(leader, Signal::CONT);
        }
        3 => {
            machines.cut(&[follower, third], leader);
            machines.cut(&[leader], follower);
            machines.cut(&[leader], third);
            wait_for_commits("leader cut off");
            machines.heal();
        }
        kind => {
            let victims = if kind == 4 {
                vec![leader, follower, third]
            } else {
                vec![leader, follower]
            };
            victims
                .iter()
                .for_each(|victim| node(*victim).kill_without_waiting());
            std::thread::scope(|scope| {
                for victim in victims.iter().map(|victim| node(*victim)) {
                    victim.kill();
                    scope.spawn(|| victim.ok("start"));
                }
            });
            wait_for_commits(&format!("{} nodes killed", victims.len()));
        }
    }
}

fn check(round: usize, progress: &[Progress; 2]) {
    for progress in progress {
        let checks = progress.checks.load(Ordering::Relaxed);
        progress.must_check.store(true, Ordering::Relaxed);
        wait_until("the client checks the data", || {
            progress.checks.load(Ordering::Relaxed) > checks
        });
        assert_eq!(progress.losses.load(Ordering::Relaxed), 0, "round {round}");
    }
}

/// The first answers can be those of commits from before the fault.
fn commit_again(progress: &Progress) {
    std::thread::sleep(PAUSE * 10);
    let before = progress.acknowledged.load(Ordering::Relaxed);
    wait_until("a commit is acknowledged", || {
        progress.acknowledged.load(Ordering::Relaxed) > before + 1
    });
}

/// Checks the data, and commits until the connection fails or another check is wanted.
type Session = fn(SocketAddr, &Progress, &AtomicBool) -> Option<()>;

fn transfer(address: SocketAddr, progress: &Progress, is_over: &AtomicBool) -> Option<()> {
    let mut client = LineClient::connect_to(address, ANSWER_TIMEOUT).ok()?;
    let mut last: u64 = client
        .ask("select count(*) from transfers")
        .ok()?
        .strip_prefix("ok ")?
        .parse()
        .ok()?;
    let check = "select sum(balance) from accounts; select coalesce(max(id), 0) from transfers; pragma integrity_check";
    let found = client.with_timeout(ANSWER_TIMEOUT * 10).ask(check).ok()?;
    client.with_timeout(ANSWER_TIMEOUT);
    progress.checked(
        last,
        if found == format!("ok 500;{last};ok") {
            Ok(())
        } else {
            Err(found)
        },
    );

    while progress.continues(is_over) {
        last += 1;
        let (from, to) = (last % 5, last * 7 % 5);
        let answer = client.ask(&format!(
            "begin; update accounts set balance = balance - 7 where id = {from}; \
             update accounts set balance = balance + 7 where id = {to}; \
             insert into transfers values ({last}, randomblob(50)); commit"
        ));
        (answer.ok()? == "ok").then_some(())?;
        progress.acknowledged.store(last, Ordering::Relaxed);
    }
    Some(())
}

fn count(address: SocketAddr, progress: &Progress, is_over: &AtomicBool) -> Option<()> {
    let client = redis::Client::open(format!("redis://{address}")).ok()?;
    let mut redis = client.get_connection_with_timeout(ANSWER_TIMEOUT).ok()?;
    redis.set_read_timeout(Some(ANSWER_TIMEOUT)).ok()?;
    let found: Option<u64> = redis.get("count").ok()?;
    progress.checked(found.unwrap_or(0), Ok(()));

    while progress.continues(is_over) {
        let count = redis.incr("count", 1).ok()?;
        if progress.acknowledged.swap(count, Ordering::Relaxed) >= count {
            progress.lose(format!("the count is {count} again"));
        }
    }
    Some(())
}

impl Progress {
    fn checked(&self, last: u64, integrity: Result<(), String>) {
        let acknowledged = self.acknowledged.load(Ordering::Relaxed);
        if last < acknowledged || integrity.is_err() {
            self.lose(format!(
                "found {last} of {acknowledged} commits: {integrity:?}"
            ));
        }
        self.must_check.store(false, Ordering::Relaxed);
        self.checks.fetch_add(1, Ordering::Relaxed);
    }

    fn lose(&self, what: String) {
        eprintln!("{what}");
        self.losses.fetch_add(1, Ordering::Relaxed);
    }

    fn continues(&self, is_over: &AtomicBool) -> bool {
        std::thread::sleep(PAUSE);
        !is_over.load(Ordering::Relaxed) && !self.must_check.load(Ordering::Relaxed)
    }
}

struct SetOnDrop<'a>(&'a AtomicBool);

impl Drop for SetOnDrop<'_> {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}
