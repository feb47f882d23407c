//! Tests of a task whose lease ends in the middle of a turn, as after a pause of its node.
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use minicloud_core::copies::DiskFault;
use minicloud_core::task::Exit;
use minicloud_engine::RunSpec;
use minicloud_mount::{Need, Recorder, Recording, Waiting};
use tokio::sync::watch;

use crate::support::{CLI2, NETWORK, Node, eventually, get};

/// A volume whose lease ends when its task logs the first line.
#[derive(Debug, Default)]
struct Volume {
    has_logged: AtomicBool,
    is_suspended: watch::Sender<bool>,
}

impl Volume {
    fn attach(self: &Arc<Self>, spec: &mut RunSpec) {
        spec.recorders.insert("volume".into(), self.clone());

        let (volume, log) = (self.clone(), spec.log.clone());
        spec.log = Arc::new(move |stream, line| {
            log(stream, line);
            if !volume.has_logged.swap(true, Ordering::Relaxed) {
                volume.is_suspended.send_replace(true);
            }
        });
    }

    fn has_waiting_task(&self) -> bool {
        self.is_suspended.receiver_count() > 0
    }
}

impl Recorder for Volume {
    fn begin(&self, _: Need) -> std::io::Result<Box<dyn Recording + '_>> {
        unreachable!("the task changes no file")
    }

    fn sync(&self) -> Option<Waiting> {
        None
    }

    fn suspension(&self) -> Option<Waiting> {
        if !*self.is_suspended.borrow() {
            return None;
        }
        let mut state = self.is_suspended.subscribe();
        Some(Box::pin(async move {
            state.wait_for(|is_suspended| !is_suspended).await.ok();
        }))
    }

    fn report(&self, _: DiskFault) {}
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_stops_at_its_next_call_and_continues_with_a_new_lease() {
    let (node, volume) = (Node::new(), Arc::new(Volume::default()));
    let task = node.run_with("task", CLI2, &["lines", "3"], |spec| volume.attach(spec));
    let task = task.await;

    eventually("the suspension", || {
        volume.has_waiting_task() || task.log.lines().len() > 1
    })
    .await;
    assert_eq!(task.log.lines().len(), 1);

    volume.is_suspended.send_replace(false);
    assert_eq!(task.wait().await, Exit::Completed);
    assert_eq!(task.log.lines().len(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_service_can_be_killed_while_it_waits_within_a_call() {
    let (node, volume) = (Node::new(), Arc::new(Volume::default()));
    let web = node.run_with("web", "hasher", &[], |spec| volume.attach(spec));
    let (web, client) = (web.await, node.client(NETWORK));

    tokio::spawn(async move { get(&client, "web", "/").await });
    eventually("the suspension", || volume.has_waiting_task()).await;

    web.task.abort();
    assert_eq!(web.wait().await, Exit::Stopped);
}
