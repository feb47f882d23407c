//! Many nodes, or many tasks of one node, need a component at the same time.
use std::time::Duration;

use futures::future::join_all;
use minicloud_core::spec::Image;
use tokio::time::{Instant, sleep};

use super::*;
use crate::limits::{
    IMAGE_BUSY_WAIT_MAX, IMAGE_FETCH_WAIT_MAX, IMAGE_SENDS_MAX, IMAGE_WORKERS_SAMPLED,
    IMAGE_WRITE_TIMEOUT,
};
use crate::worker::agent::ImageSource;

/// Serves the components of `node` to a worker.
fn serves(node: &TestNode) -> impl Fn(BoxStream) + Send + Sync + use<> {
    let images = node.images.clone();
    move |stream| {
        let service = BlobService(images.clone());
        let worker = memory_stream::peer(9, Role::Worker);
        tokio::spawn(async move { service.serve(worker, stream).await });
    }
}

impl TestNode {
    /// Adds workers that serve the components of `other`.
    fn add_workers(&self, nodes: std::ops::Range<u64>, other: &TestNode) {
        let mut workers = self.peers.workers.lock();
        for node in nodes {
            workers.insert(NodeId(node), Arc::new(serves(other)));
        }
    }

    fn opened(&self) -> usize {
        self.peers.opened.load(Ordering::Relaxed)
    }

    /// Stores a component that does not fit into the buffer of a stream.
    async fn take_large(&self) -> Digest {
        let large = component(&"x".repeat(1 << 20));
        self.images.take(&large).await.unwrap().image.digest
    }

    /// Starts as many transfers as this node allows. They read nothing of the component.
    async fn occupy(&self, digest: Digest) -> Vec<BoxStream> {
        let mut streams = Vec::new();
        for _ in 0..IMAGE_SENDS_MAX {
            let (mut near, far) = memory_stream::pair();
            serves(self)(far);
            blob::request(&mut near, digest).await.unwrap().unwrap();
            streams.push(near);
        }
        streams
    }
}

#[tokio::test(start_paused = true)]
async fn a_task_waits_for_a_manager_instead_of_asking_all_workers() {
    let (node, manager, empty) = (TestNode::new(), TestNode::new(), TestNode::new());
    let digest = manager.take_large().await;
    node.add_manager(1, drop);
    node.add_workers(100..300, &empty);

    let recover = async {
        sleep(Duration::from_secs(3)).await;
        node.add_manager(1, serves(&manager));
    };
    let (fetched, ()) = tokio::join!(ImageSource::ensure(&node.images, digest), recover);

    fetched.unwrap();
    assert!(node.opened() <= 4 * (1 + IMAGE_WORKERS_SAMPLED));
}

#[tokio::test(start_paused = true)]
async fn a_task_waits_only_while_a_manager_may_provide_the_component() {
    let (node, empty) = (TestNode::new(), TestNode::new());
    let assert_waits = async |expected: Duration| {
        let started = Instant::now();
        let fetched = ImageSource::ensure(&node.images, Digest([1; 32])).await;
        assert!(fetched.unwrap_err().starts_with("image not found"));
        let waited = started.elapsed();
        assert!((expected..=expected * 2).contains(&waited), "{waited:?}");
    };

    node.add_manager(1, serves(&empty));
    assert_waits(Duration::ZERO).await;

    node.add_manager(1, answers(b"something else", 14));
    assert_waits(Duration::ZERO).await;

    node.add_manager(1, drop);
    assert_waits(IMAGE_FETCH_WAIT_MAX).await;

    node.add_manager(1, |mut stream| {
        tokio::spawn(async move {
            frame::write(&mut stream, &BTreeMap::from([("Refused", "busy")])).await?;
            stream.shutdown().await
        });
    });
    let fall_silent = async {
        sleep(IMAGE_FETCH_WAIT_MAX * 2).await;
        node.add_manager(1, drop);
    };
    tokio::join!(assert_waits(IMAGE_BUSY_WAIT_MAX), fall_silent);
}

#[tokio::test]
async fn simultaneous_callers_share_a_failure_but_later_ones_ask_again() {
    let (node, manager) = (TestNode::new(), TestNode::new());
    node.add_manager(1, serves(&manager));
    let image = Image {
        name: "redis".into(),
        digest: digest_of(&component("late")),
    };

    let replacements = join_all((0..50).map(|_| node.images.replacement(&image))).await;
    assert_eq!(replacements, [Some(digest_of(BUNDLED)); 50]);
    assert!(node.opened() <= 2, "{} searches", node.opened());

    manager.images.take(&component("late")).await.unwrap();
    node.images.ensure(image.digest).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn workers_provide_a_component_while_the_manager_is_busy() {
    let (node, manager, worker) = (TestNode::new(), TestNode::new(), TestNode::new());
    let digest = manager.take_large().await;
    let _stalled = manager.occupy(digest).await;

    node.add_manager(1, serves(&manager));
    let error = node.images.ensure(digest).await.unwrap_err().to_string();
    assert!(error.contains("is busy"), "{error}");

    worker.take_large().await;
    node.add_workers(2..3, &worker);
    node.images.ensure(digest).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn stalled_transfers_delay_no_manager_and_end() {
    let (manager, second, worker) = (TestNode::new(), TestNode::new(), TestNode::new());
    let digest = manager.take_large().await;
    let _stalled = manager.occupy(digest).await;
    let started = Instant::now();

    second.add_working_manager(1, &manager);
    second.images.ensure(digest).await.unwrap();
    assert_eq!(started.elapsed(), Duration::ZERO);

    worker.add_manager(1, serves(&manager));
    ImageSource::ensure(&worker.images, digest).await.unwrap();
    assert!(started.elapsed() >= IMAGE_WRITE_TIMEOUT);
}

#[tokio::test]
async fn a_search_starts_at_a_random_worker() {
    let (node, empty, last) = (TestNode::new(), TestNode::new(), TestNode::new());
    let digest = last.take_large().await;
    node.add_workers(0..99, &empty);
    node.add_workers(99..100, &last);

    node.peers.random.store(198, Ordering::Relaxed);
    node.images.ensure(digest).await.unwrap();
    assert_eq!(node.opened(), 2);
}
