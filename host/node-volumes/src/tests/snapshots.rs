//! Snapshots of a folder that changes all the time.
use std::fs;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use tokio_util::sync::CancellationToken;

use super::real_task::{LARGE, Listing, RealTask, list};
use crate::Staged;
use crate::host::blocking;

async fn snapshot(task: &RealTask, path: &'static str) -> io::Result<Staged> {
    let access = task.access.clone();
    blocking(move || access.snapshot(Path::new(path), &CancellationToken::new())).await
}

#[tokio::test]
async fn a_snapshot_is_the_volume_at_one_instant() {
    let (task, mut overlaps) = (RealTask::start(1, 12 << 20).await, 0);
    let large = fs::read(task.top.join(LARGE)).unwrap();
    while overlaps < 20 {
        task.change(50);
        let first = task.now().0 as usize;
        let taken = task.during(snapshot(&task, "")).await.unwrap();

        let (found, instants) = (list(&taken.folder()), task.instants.lock());
        assert!(instants[first..].contains(&found), "{found:#?}");
        assert!(fs::read(taken.folder().join(LARGE)).unwrap() == large);
        overlaps += usize::from(instants[first] != found);
    }
}

#[tokio::test]
async fn a_snapshot_of_a_path_has_the_files_that_were_moved_there_and_no_others() {
    let below = |listing: &Listing| {
        let inside = listing.iter().filter(|(path, _)| path.starts_with("z"));
        // A file can have further names outside.
        Vec::from_iter(inside.map(|(path, facts)| format!("{path:?} {facts:.64}")))
    };
    let task = RealTask::start(2, 0).await;
    for _ in 0..200 {
        task.change(10);
        let first = task.now().0 as usize;
        let taken = task.during(snapshot(&task, "z")).await.unwrap();

        let found = list(&taken.folder());
        assert!(found.keys().all(|path| path.starts_with("z")));
        let instants = task.instants.lock();
        assert!(
            instants[first..]
                .iter()
                .any(|instant| below(instant) == below(&found))
        );
    }
}

#[tokio::test]
async fn holes_stay_holes_and_nothing_remains_of_a_snapshot() {
    let task = RealTask::start(3, 1).await;
    let file = fs::File::options().write(true).open(task.top.join(LARGE));
    file.unwrap().set_len(1 << 30).unwrap();

    let taken = snapshot(&task, "").await.unwrap();
    let status = taken.folder().join(LARGE).metadata().unwrap();
    assert!(status.len() == 1 << 30 && status.blocks() < 1_000);

    drop(taken);
    assert_eq!(fs::read_dir(task.top.parent().unwrap()).unwrap().count(), 1);
    while task.access.lead.is_recording() {
        tokio::task::yield_now().await;
    }
}
