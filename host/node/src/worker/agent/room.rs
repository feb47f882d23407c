//! Shares the instances of a node. If all are in use, the task that has been idle longest goes to sleep early.
//!
//! The scheduler keeps the tasks that never sleep below the limit. Without tasks that can sleep, nothing waits here.
use std::collections::BTreeMap;
use std::sync::Arc;

use minicloud_core::id::TaskId;
use minicloud_net::Sleep;
use parking_lot::Mutex;
use tokio::sync::Notify;
use tokio::time::{Instant, timeout};

use crate::limits::{EVICTION_WAIT, EVICTION_WAIT_MAX};
use crate::worker::executor::TaskError;

pub(super) struct Room {
    /// 0 means no limit.
    places: usize,
    /// Tasks that need a place of another task wait in this queue.
    turn: tokio::sync::Mutex<()>,
    taken: Mutex<Taken>,
    freed: Notify,
}

#[derive(Default)]
struct Taken {
    count: usize,
    sleepers: BTreeMap<TaskId, Occupant>,
}

struct Occupant {
    sleep: Sleep,
    evicted: Arc<Notify>,
    asked_at: Option<Instant>,
}

/// The right to an instance, until it is dropped.
pub(super) struct Place {
    room: Arc<Room>,
    task: TaskId,
    evicted: Arc<Notify>,
}

impl Room {
    pub(super) fn new(places: u32) -> Arc<Room> {
        Arc::new(Room {
            places: places as usize,
            turn: tokio::sync::Mutex::default(),
            taken: Mutex::default(),
            freed: Notify::new(),
        })
    }

    /// `sleep` is `None` for a task that never gives its place back.
    pub(super) async fn enter(
        self: &Arc<Self>,
        task: TaskId,
        sleep: Option<&Sleep>,
    ) -> Result<Place, TaskError> {
        let entered = timeout(EVICTION_WAIT_MAX, self.wait_for_place(task, sleep)).await;
        entered.map_err(|_| {
            let places = self.places;
            TaskError::new(format!(
                "all {places} instances of the node are in use, and no task can sleep; add a node"
            ))
        })
    }

    async fn wait_for_place(self: &Arc<Self>, task: TaskId, sleep: Option<&Sleep>) -> Place {
        let _turn = self.turn.lock().await;
        loop {
            if let Some(place) = self.try_enter(task, sleep) {
                return place;
            }
            // The chosen task can get a client first, or stop slowly. Then another one is asked.
            let _ = timeout(EVICTION_WAIT, self.freed.notified()).await;
        }
    }

    fn try_enter(self: &Arc<Self>, task: TaskId, sleep: Option<&Sleep>) -> Option<Place> {
        let mut taken = self.taken.lock();
        if self.places > 0 && taken.count >= self.places && !taken.sleepers.is_empty() {
            taken.evict_one();
            return None;
        }

        let evicted = Arc::new(Notify::new());
        taken.count += 1;
        if let Some(sleep) = sleep {
            let occupant = Occupant {
                sleep: sleep.clone(),
                evicted: evicted.clone(),
                asked_at: None,
            };
            taken.sleepers.insert(task, occupant);
        }
        Some(Place {
            room: self.clone(),
            task,
            evicted,
        })
    }
}

impl Taken {
    /// A task that was asked in vain goes to the end of the order.
    fn evict_one(&mut self) {
        let idle = self.sleepers.values_mut().filter_map(|occupant| {
            let since = occupant.sleep.idle_since()?;
            Some((
                occupant
                    .asked_at
                    .map_or(since, |asked_at| asked_at.max(since)),
                occupant,
            ))
        });
        if let Some((_, occupant)) = idle.min_by_key(|(since, _)| *since) {
            occupant.asked_at = Some(Instant::now());
            occupant.evicted.notify_one();
        }
    }
}

impl Place {
    /// Returns when another task needs the place.
    pub(super) async fn evicted(&self) {
        self.evicted.notified().await;
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        let mut taken = self.room.taken.lock();
        taken.count -= 1;
        taken.sleepers.remove(&self.task);
        self.room.freed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use futures::FutureExt;
    use minicloud_core::id::NodeId;
    use minicloud_net::{NoUplink, Switch};

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn the_task_that_was_idle_longest_makes_room() {
        let (room, switch) = (Room::new(3), Switch::new(NodeId(1), Arc::new(NoUplink)));
        let mut tasks = Vec::new();
        for id in [3, 2, 1].map(TaskId) {
            let sleep = switch.attach(id, None, BTreeMap::new()).sleep();
            tasks.push((room.enter(id, Some(&sleep)).await.unwrap(), sleep));
            tokio::time::sleep(Duration::from_secs(1)).await;
        }

        let _in_use = tasks[0].1.try_hold();
        let mut entering = Box::pin(room.enter(TaskId(4), None));
        assert!(entering.as_mut().now_or_never().is_none());
        let asked = tasks
            .iter()
            .map(|(place, _)| place.evicted().now_or_never().is_some());
        assert_eq!(Vec::from_iter(asked), [false, true, false]);

        tasks.remove(1);
        let _entered = entering.now_or_never().unwrap().unwrap();

        let refused = room.enter(TaskId(5), None).await.err().unwrap();
        assert!(refused.to_string().starts_with("all 3 instances"));
    }
}
