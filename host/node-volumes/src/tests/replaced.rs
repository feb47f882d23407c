//! Work of a leading copy that must not take effect after the roles have changed.
use std::sync::Arc;
use std::sync::atomic::Ordering;

use object_store::memory::InMemory;
use tokio::time::{sleep, timeout};

use super::backups::upload;
use super::settle;
use super::world::{TICK, VOLUME, World};
use crate::Access;
use crate::backup::Bucket;

/// Three copies that have all changes of an idle task. Two of them must be reachable.
pub(crate) async fn settled() -> (Arc<World>, Access) {
    minicloud_node_base::env::block_this_thread();
    let world = World::start(0);
    settle(&world).await;
    world.is_task_idle.store(true, Ordering::Relaxed);
    sleep(10 * TICK).await;

    let roles = world.roles();
    let copies = world.copies_of(roles.leader);
    let access = copies.access(VOLUME, Some(roles.epoch)).await.unwrap();
    (world, access)
}

/// Its run would be newer than that of its successor, and a restore would choose it.
#[tokio::test(start_paused = true)]
async fn a_leader_that_is_cut_off_completes_no_base_of_a_backup() {
    for is_cut_off in [false, true] {
        let (world, access) = settled().await;
        if is_cut_off {
            world.isolate(world.roles().leader);
            sleep(50 * TICK).await;
        }

        let upload = upload(&access, 1 << 40);
        let bucket = Bucket::new(Arc::new(InMemory::new()), &[7; 32]).unwrap();
        timeout(100 * TICK, upload.one_run(bucket)).await.ok();
        assert_eq!(upload.progress().oldest_ms.is_none(), is_cut_off);
        world.stop();
    }
}
