//! Single cases for the store of a follower, in a real folder.
use std::fs;
use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use minicloud_core::copies::CopySet;
use minicloud_core::copies::protocol::Data;
use minicloud_core::id::{NodeId, VolumeId};
use minicloud_node_transport::{frame, memory_stream};
use tokio::io::AsyncWriteExt;

use crate::disk::{Disk, RealDisk};
use crate::follower::{Session, SharedStore};
use crate::message::{Span, ToFollower, ToLeader, hash_blocks};
use crate::record::{FileId, Kind, Place, ROOT, Record, encode};
use crate::store::Store;
use crate::tree::Tree;

const VOLUME: VolumeId = VolumeId(7);
const FILE: FileId = FileId(1);
const LIMIT_BYTES: u64 = 1 << 20;

fn volumes(top: &Path) -> PathBuf {
    top.join("volumes")
}

fn open(top: &Path) -> Store {
    Store::new(Arc::new(RealDisk::new(&volumes(top), VOLUME, |_| true)))
}

/// A follower of an empty volume.
fn follower(top: &Path) -> Store {
    let mut store = open(top);
    let repair = store.begin_repair(1, 0, Tree::default()).unwrap();
    store.finish_repair(repair).unwrap();
    store
}

fn append(store: &mut Store, record: Record) -> std::io::Result<u64> {
    let Data::Complete { position, .. } = store.state()?.data else {
        panic!("the copy is not complete");
    };
    store.attempt(|store| store.append(position, &[encode(&[record])], LIMIT_BYTES))
}

fn place(folder: FileId, name: &str) -> Place {
    let name = name.as_bytes().into();
    Place { folder, name }
}

fn create(at: Place, id: FileId, kind: Kind) -> Record {
    Record::Create {
        at,
        id,
        kind,
        mode: 0o4644,
    }
}

fn write(offset: u64, text: &str) -> Record {
    let (id, bytes) = (FILE, text.as_bytes().into());
    Record::Write { id, offset, bytes }
}

fn stored(top: &Path, name: &str) -> PathBuf {
    volumes(top).join(format!("{VOLUME}.copy")).join(name)
}

#[test]
fn no_record_can_name_a_path_outside_the_volume() {
    let link = create(
        place(ROOT, "link"),
        FileId(5),
        Kind::Link(b"../.."[..].into()),
    );
    let mut hostile = Vec::from(
        ["..", ".", "", "../x", "/x", "link/x", "a\0"]
            .map(|name| create(place(ROOT, name), FILE, Kind::File)),
    );
    hostile.push(create(place(FileId(5), "x"), FILE, Kind::File));
    hostile.push(Record::SetLength {
        id: FileId(5),
        length: 0,
    });
    hostile.push(Record::Link {
        at: place(ROOT, "top"),
        id: ROOT,
    });
    hostile.push(Record::Rename {
        from: place(ROOT, "link"),
        to: place(ROOT, "../x"),
    });

    for record in hostile {
        let top = tempfile::tempdir().unwrap();
        let mut store = follower(top.path());
        append(&mut store, link.clone()).unwrap();
        let error = append(&mut store, record.clone()).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::InvalidData, "{record:?}");
        assert_eq!(open(top.path()).state().unwrap().data, Data::Incomplete);
    }
}

#[tokio::test]
async fn each_message_gets_an_answer_although_several_share_a_sync() {
    const MESSAGES: u64 = 30;
    minicloud_node_base::env::block_this_thread();
    let top = tempfile::tempdir().unwrap();
    let file = create(place(ROOT, "file"), FILE, Kind::File);
    append(&mut follower(top.path()), file).unwrap();

    let (mut leader, stream) = memory_stream::pair();
    let entries = (1..MESSAGES).map(|after| ToFollower::Entries {
        after,
        entries: vec![encode(&[write(after, "x")])],
        committed: 0,
    });
    for message in std::iter::once(ToFollower::Resume { position: 1 }).chain(entries) {
        frame::write(&mut leader, &message).await.unwrap();
    }
    leader.shutdown().await.unwrap();

    let disk: Arc<dyn Disk> = Arc::new(RealDisk::new(&volumes(top.path()), VOLUME, |_| true));
    let session = Session {
        store: &SharedStore::new(Arc::clone(&disk)),
        disk: &disk,
        roles: Arc::new(CopySet::new(NodeId(1), 1)),
        snapshot: VolumeId(8),
        patrols: &tokio::sync::Semaphore::new(1),
        process: 1,
        limit_bytes: &LIMIT_BYTES.into(),
        interrupted: Default::default(),
    };
    session.run(stream).await;

    let mut stored = Vec::new();
    while let Some(answer) = frame::read(&mut leader).await.unwrap() {
        if let ToLeader::Stored(position) = answer {
            stored.push(position);
        }
    }
    assert_eq!(stored.len() as u64, MESSAGES);
    assert_eq!(stored.last(), Some(&MESSAGES));
    assert!(
        stored.windows(2).any(|pair| pair[0] == pair[1]),
        "{stored:?}"
    );
}

#[test]
fn a_follower_keeps_the_size_limit_and_stays_complete() {
    let top = tempfile::tempdir().unwrap();
    let mut store = follower(top.path());
    append(&mut store, create(place(ROOT, "file"), FILE, Kind::File)).unwrap();

    for offset in [LIMIT_BYTES, u64::MAX] {
        let error = append(&mut store, write(offset, "x")).unwrap_err();
        assert_eq!(error.kind(), ErrorKind::QuotaExceeded);
    }
    assert_eq!(append(&mut store, write(LIMIT_BYTES - 1, "x")).unwrap(), 2);
}

#[test]
fn a_repair_keeps_what_is_only_in_the_journal() {
    let top = tempfile::tempdir().unwrap();
    let (mut store, mut tree) = (follower(top.path()), Tree::default());
    for record in [
        create(place(ROOT, "file"), FILE, Kind::File),
        write(0, "text"),
    ] {
        tree.apply(&record).unwrap();
        append(&mut store, record).unwrap();
    }

    let mut repair = open(top.path()).begin_repair(2, 9, tree).unwrap();
    let span = Span {
        id: FILE,
        offset: 0,
        count: 4,
    };
    assert_eq!(repair.hash(&[span]).unwrap(), [hash_blocks(b"text")]);
}

#[test]
fn a_flipped_bit_is_damage_unless_it_is_in_the_last_batch() {
    let whole = Data::Complete {
        committed: 0,
        position: 2,
    };
    for (text, expected) in [("first", Data::Incomplete), ("later", whole)] {
        let top = tempfile::tempdir().unwrap();
        let mut store = follower(top.path());
        append(&mut store, create(place(ROOT, "file"), FILE, Kind::File)).unwrap();
        append(&mut store, write(0, "first")).unwrap();
        append(&mut store, write(0, "later")).unwrap();

        let journal = stored(top.path(), "1-journal-0");
        let mut bytes = fs::read(&journal).unwrap();
        let at = bytes
            .windows(5)
            .position(|window| window == text.as_bytes());
        bytes[at.unwrap()] ^= 1;
        fs::write(journal, bytes).unwrap();
        assert_eq!(open(top.path()).state().unwrap().data, expected);
    }
}

#[test]
fn a_promoted_copy_is_an_ordinary_folder_with_the_same_tree() {
    let top = tempfile::tempdir().unwrap();
    let mut store = follower(top.path());
    let (mut records, link) = (
        vec![create(place(ROOT, "file"), FILE, Kind::File)],
        FileId(2),
    );
    records.push(write(2, "text"));
    records.push(create(
        place(ROOT, "link"),
        link,
        Kind::Link(b"/etc"[..].into()),
    ));
    records.push(Record::Link {
        at: place(ROOT, "link again"),
        id: link,
    });

    // This is deeper than the longest path of the system.
    let mut folder = ROOT;
    for id in (10..110).map(FileId) {
        records.push(create(place(folder, &"n".repeat(200)), id, Kind::Folder));
        folder = id;
    }
    records.push(Record::Link {
        at: place(folder, "again"),
        id: FILE,
    });
    store.append(0, &[encode(&records)], LIMIT_BYTES).unwrap();

    let promoted = store.promote(2).unwrap();
    let file = volumes(top.path()).join(VOLUME.to_string()).join("file");
    let status = fs::metadata(&file).unwrap();
    assert_eq!(fs::read(file).unwrap(), b"\0\0text");
    assert_eq!((status.nlink(), status.mode() & 0o7777), (2, 0o644));

    let (scanned, inodes) = RealDisk::new(&volumes(top.path()), VOLUME, |_| true)
        .scan()
        .unwrap();
    assert_eq!(scanned.entry_count(), promoted.tree.entry_count());
    assert!(inodes.keys().eq(promoted.inodes.keys()));
    assert_eq!(store.state().unwrap().data, Data::Folder);
}

/// A follower whose data file has the content of `file`, and whose journal has one more entry.
fn follower_with_data(top: &Path) -> Store {
    let mut store = open(top);
    let records = [
        create(place(ROOT, "file"), FILE, Kind::File),
        write(0, "old"),
    ];

    let mut repair = store.begin_repair(1, 0, Tree::default()).unwrap();
    repair.apply(0, &[encode(&records)], LIMIT_BYTES).unwrap();
    store.finish_repair(repair).unwrap();
    append(&mut store, write(3, "new")).unwrap();
    store
}

#[test]
fn a_follower_that_has_lost_a_file_confirms_nothing_and_does_not_lead() {
    let delete = |path: &Path| fs::remove_file(path).unwrap();
    let cut = |path: &Path| fs::write(path, &fs::read(path).unwrap()[..2]).unwrap();

    for name in ["state", "1-tree-1", "1-journal-1", "1-data-1"] {
        for damage in [delete, cut] {
            let [writing, leading] = [(); 2].map(|()| tempfile::tempdir().unwrap());
            let mut store = follower_with_data(writing.path());
            damage(&stored(writing.path(), name));
            assert!(append(&mut store, write(6, "x")).is_err(), "{name}");
            let data = store.current_state().unwrap().data;
            assert!(matches!(data, Data::Missing | Data::Incomplete), "{name}");

            let mut store = follower_with_data(leading.path());
            damage(&stored(leading.path(), name));
            assert!(store.attempt(|store| store.promote(2)).is_err(), "{name}");
        }
    }
}

#[test]
fn a_data_file_that_was_lost_while_the_node_was_off_is_noticed() {
    let top = tempfile::tempdir().unwrap();
    drop(follower_with_data(top.path()));
    fs::remove_file(stored(top.path(), "1-data-1")).unwrap();
    assert_eq!(open(top.path()).state().unwrap().data, Data::Incomplete);
}

#[test]
fn a_repair_does_not_finish_after_a_file_was_lost() {
    for continues in [false, true] {
        let top = tempfile::tempdir().unwrap();
        let mut store = open(top.path());
        let mut repair = store.begin_repair(1, 0, Tree::default()).unwrap();
        let records = [
            create(place(ROOT, "file"), FILE, Kind::File),
            write(0, "old"),
        ];
        repair.apply(0, &[encode(&records)], LIMIT_BYTES).unwrap();

        fs::remove_file(stored(top.path(), "1-data-1")).unwrap();
        let result = match continues {
            true => repair.apply(1, &[encode(&[write(3, "new")])], LIMIT_BYTES),
            false => store.finish_repair(repair).map(drop),
        };
        assert_eq!(result.unwrap_err().kind(), ErrorKind::InvalidData);
    }
}

#[test]
fn a_copy_that_was_set_aside_shares_no_file_with_its_repair() {
    let (top, snapshot) = (tempfile::tempdir().unwrap(), VolumeId(8));
    follower_with_data(top.path()).set_aside(snapshot).unwrap();

    let mut store = open(top.path());
    assert_eq!(store.unlisted_snapshot().unwrap(), Some(snapshot));
    assert_eq!(store.state().unwrap().data, Data::Missing);
    let file = volumes(top.path()).join(snapshot.to_string()).join("file");
    assert_eq!(fs::metadata(&file).unwrap().nlink(), 1);
    assert_eq!(fs::read(file).unwrap(), b"oldnew");
}
