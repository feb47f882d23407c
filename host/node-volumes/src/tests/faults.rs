//! Single faults that the random ones do not include: disks that hang or fail, and leaders without a right.
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use minicloud_core::copies::DiskFault;
use minicloud_core::id::NodeId;
use minicloud_core::state::Role;
use minicloud_mount::{Change, Need, Recorder};
use minicloud_node_transport::router::StreamService;
use minicloud_node_transport::{frame, memory_stream};
use tokio::time::{sleep, timeout};

use super::replaced::settled;
use super::settle;
use super::world::{NODES, TICK, VOLUME, World};
use crate::limits::{COPY_QUEUE_BYTES_MAX, REPAIR_ANSWER_TIMEOUT_URGENT, SEGMENT_BYTES};
use crate::message::{self, Request, ToLeader};
use crate::record::{FileId, Kind, Place, ROOT, Record};
use crate::{CopiesService, Hold};

pub(super) async fn until(what: &str, limit: Duration, condition: impl Fn() -> bool) {
    let waiting = async {
        while !condition() {
            sleep(TICK).await;
        }
    };
    assert!(timeout(limit, waiting).await.is_ok(), "not in time: {what}");
}

/// Overwrites a new file until the queue is full.
fn fill_queue(world: &World, hold: &Hold) {
    const PIECE_BYTES: u64 = 64 << 10;
    for platter in world.platters.values() {
        platter.lock().segment_bytes = Some(SEGMENT_BYTES);
    }

    let mut changes = hold.lead.changes.write();
    let folder = changes.as_mut().unwrap();
    let id = FileId(folder.last_id.0 + 1);

    let at = Place {
        folder: ROOT,
        name: b"large"[..].into(),
    };
    let create = Record::Create {
        at,
        id,
        kind: Kind::File,
        mode: 0o644,
    };
    let write = Record::Write {
        id,
        offset: 0,
        bytes: vec![1; PIECE_BYTES as usize].into(),
    };
    let writes = std::iter::repeat_n(write, (COPY_QUEUE_BYTES_MAX / PIECE_BYTES) as usize);
    for record in [create].into_iter().chain(writes) {
        world.platters[&world.roles().leader].lock().apply(&record);
        folder.tree.apply(&record).unwrap();
        hold.lead.append(folder, &[record]);
    }
    let platter = world.platters[&world.roles().leader].lock();
    folder.inodes = platter.folder.as_ref().unwrap().inodes();
}

#[tokio::test(start_paused = true)]
async fn a_task_waits_while_its_queue_is_full_but_not_long_for_a_copy_that_is_behind() {
    let (world, _) = settled().await;
    let (leader, follower) = (
        world.roles().leader,
        world.roles().followers().next().unwrap(),
    );
    let hold = Arc::new(world.copies_of(leader).hold(VOLUME).await);

    *world.mute.lock() = Some(follower);
    world.is_task_idle.store(false, Ordering::Relaxed);
    let is_catching_up = || {
        let is_connected = hold
            .lead
            .read(|protocol| protocol.position_of(follower).is_some());
        is_connected && !hold.lead.read(|protocol| protocol.needs(follower))
    };
    until("the copy is behind", 100 * TICK, is_catching_up).await;
    world.is_task_idle.store(true, Ordering::Relaxed);

    fill_queue(&world, &hold);
    let task = Arc::clone(&hold);
    let (taking, taken) = std::sync::mpsc::channel();
    let change = std::thread::spawn(move || {
        let take_space = || {
            taking.send(()).unwrap();
            Ok(None)
        };
        Change::begin(Some(&**task), Need::Nothing, take_space).map(drop)
    });
    sleep(20 * TICK).await;
    std::thread::sleep(TICK);
    assert!(!change.is_finished(), "{:?}", hold.lead.followers());
    assert!(
        taken.try_recv().is_err(),
        "its grant would block the measurement of an import"
    );

    until("the queue has room", REPAIR_ANSWER_TIMEOUT_URGENT, || {
        hold.has_room()
    })
    .await;
    change.join().unwrap().unwrap();
    world.stop();
}

#[tokio::test(start_paused = true)]
async fn a_failing_disk_takes_only_its_copy_out_of_sync() {
    for is_leader in [false, true] {
        let (world, _) = settled().await;
        let roles = world.roles();
        let node = if is_leader {
            roles.leader
        } else {
            roles.followers().next().unwrap()
        };
        world.platters[&node].lock().is_broken = true;
        if is_leader {
            world
                .copies_of(node)
                .hold(VOLUME)
                .await
                .report(DiskFault::Broken);
        }

        world.is_task_idle.store(false, Ordering::Relaxed);
        until("the copy is behind", 100 * TICK, || {
            !world.roles().in_sync.contains(&node)
        })
        .await;
        let syncs = world.history.lock().syncs;
        until("the task continues", 100 * TICK, || {
            world.history.lock().syncs > syncs + 5
        })
        .await;
        assert_eq!(world.roles().in_sync.len(), 2);

        world.platters[&node].lock().is_broken = false;
        settle(&world).await;
        assert_eq!(world.failure(), None);
        world.stop();
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_receives_only_its_own_volumes_and_only_from_their_leader() {
    let (world, _) = settled().await;
    let roles = world.roles();
    let outsider = (1..=NODES)
        .map(NodeId)
        .find(|node| !roles.holds(*node))
        .unwrap();
    let follower = roles.followers().next().unwrap();

    for (from, to, is_welcome) in [
        (roles.leader, outsider, false),
        (outsider, follower, false),
        (roles.leader, follower, true),
    ] {
        let ((mut near, far), service) =
            (memory_stream::pair(), CopiesService(world.copies_of(to)));
        tokio::spawn(async move {
            service
                .serve(memory_stream::peer(from.0, Role::Worker), far)
                .await
        });

        let request = Request::Follow {
            volume: VOLUME,
            epoch: roles.epoch,
        };
        frame::write(&mut near, &request).await.unwrap();
        let answer = message::read(&mut near).await.unwrap();
        assert_eq!(
            matches!(answer, ToLeader::Welcome { .. }),
            is_welcome,
            "{answer:?}"
        );
    }
    assert!(world.platters[&outsider].lock().names.is_empty());
    world.stop();
}
