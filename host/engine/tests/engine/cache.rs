//! Tests of the cache of compiled components: a machine compiles each component once, and corrupt
//! files are detected.
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use minicloud_engine::{ComponentSource, Engine, EngineError, EngineOptions, EngineStats};

use crate::support::{digest_of, load, options};

/// A small command, so that compiling it often is cheap.
const TINY: &str = r#"(component
    (core module $m (func (export "run") (result i32) i32.const 0))
    (core instance $i (instantiate $m))
    (func $run (result (result)) (canon lift (core func $i "run")))
    (instance $r (export "run" (func $run)))
    (export "wasi:cli/run@0.2.0" (instance $r)))"#;

fn tiny() -> bytes::Bytes {
    wat::parse_str(TINY).unwrap().into()
}

fn engine(folder: &Path) -> Engine {
    Engine::new(EngineOptions {
        cache_dir: folder.to_owned(),
        ..options()
    })
    .unwrap()
}

/// Loads the component in a new engine that uses the folder, and returns the engine's statistics.
async fn stats_of_load(folder: &Path) -> EngineStats {
    let engine = engine(folder);
    load(&engine, tiny()).await.unwrap();
    engine.stats()
}

const COMPILED: EngineStats = EngineStats {
    compiled: 1,
    from_cache: 0,
};
const FROM_CACHE: EngineStats = EngineStats {
    compiled: 0,
    from_cache: 1,
};

#[tokio::test]
async fn compiling_an_image_ahead_fills_the_cache() {
    let folder = tempfile::tempdir().unwrap();
    let mut image = tiny().to_vec();
    minicloud_core::image_sections::append_reuse(&mut image);

    let (engine, image) = (engine(folder.path()), bytes::Bytes::from(image));
    for _ in 0..2 {
        let source = ComponentSource::Bytes(image.clone());
        engine.compile(digest_of(&image), source).await.unwrap();
        assert_eq!(engine.stats(), COMPILED);
    }

    load(&engine, image).await.unwrap();
    assert_eq!(engine.stats().from_cache, 1, "it was not kept in memory");
}

/// Returns the folder of the engine's configuration, which is the only one in the cache folder.
fn engine_folder(folder: &Path) -> PathBuf {
    fs::read_dir(folder)
        .unwrap()
        .next()
        .unwrap()
        .unwrap()
        .path()
}

fn files(folder: &Path, extension: &str) -> Vec<PathBuf> {
    let mut files = Vec::new();
    for file in fs::read_dir(engine_folder(folder)).unwrap() {
        let path = file.unwrap().path();
        if path.extension().is_some_and(|found| found == extension) {
            files.push(path);
        }
    }
    files
}

#[tokio::test(flavor = "multi_thread")]
async fn a_second_engine_loads_the_component_from_the_cache() {
    let folder = tempfile::tempdir().unwrap();
    assert_eq!(stats_of_load(folder.path()).await, COMPILED);
    assert_eq!(stats_of_load(folder.path()).await, FROM_CACHE);
    assert_eq!(files(folder.path(), "cwasm").len(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_loads_compile_a_component_once() {
    let folder = tempfile::tempdir().unwrap();
    let engine = engine(folder.path());
    let loads = (0..10).map(|_| load(&engine, tiny()));
    for loaded in futures::future::join_all(loads).await {
        loaded.unwrap();
    }
    assert_eq!(engine.stats(), COMPILED);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_nodes_of_a_machine_compile_a_component_once() {
    let folder = tempfile::tempdir().unwrap();
    let engines: Vec<Engine> = (0..4).map(|_| engine(folder.path())).collect();
    let loads = engines.iter().map(|engine| load(engine, tiny()));
    for loaded in futures::future::join_all(loads).await {
        loaded.unwrap();
    }
    let compiled: u64 = engines.iter().map(|engine| engine.stats().compiled).sum();
    assert_eq!(compiled, 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_cached_component_needs_no_source() {
    let folder = tempfile::tempdir().unwrap();
    stats_of_load(folder.path()).await;
    let missing = ComponentSource::File("/nowhere.wasm".into());
    engine(folder.path())
        .load(digest_of(&tiny()), missing)
        .await
        .unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_with_a_corrupt_file_is_compiled_again() {
    let flip: fn(&mut Vec<u8>) = |bytes| {
        let middle = bytes.len() / 2;
        bytes[middle] ^= 0xff;
    };
    let truncate: fn(&mut Vec<u8>) = |bytes| bytes.truncate(bytes.len() / 2);
    let empty: fn(&mut Vec<u8>) = Vec::clear;

    for (extension, damage) in [
        ("cwasm", flip),
        ("cwasm", truncate),
        ("cwasm", empty),
        ("sum", flip),
        ("sum", empty),
    ] {
        let folder = tempfile::tempdir().unwrap();
        stats_of_load(folder.path()).await;
        let file = files(folder.path(), extension).remove(0);
        let mut bytes = fs::read(&file).unwrap();
        damage(&mut bytes);
        fs::write(&file, bytes).unwrap();

        let stats = stats_of_load(folder.path()).await;
        assert_eq!(stats, COMPILED, "corrupt {extension} file");
        let stats = stats_of_load(folder.path()).await;
        assert_eq!(stats, FROM_CACHE, "replaced {extension} file");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_oldest_files_are_removed_if_the_cache_is_too_large() {
    let folder = tempfile::tempdir().unwrap();
    let engine = engine(folder.path());
    let [older, newer] = [1, 2].map(|number: u64| {
        let path = engine_folder(folder.path()).join(format!("{number}.cwasm"));
        let file = fs::File::create(&path).unwrap();
        file.set_len(3 << 30).unwrap();
        file.set_modified(UNIX_EPOCH + Duration::from_secs(number))
            .unwrap();
        path
    });

    load(&engine, tiny()).await.unwrap();
    assert!(!older.exists() && newer.exists());
    assert_eq!(stats_of_load(folder.path()).await, FROM_CACHE);
}

#[tokio::test(flavor = "multi_thread")]
async fn code_of_another_engine_is_not_used() {
    let folder = tempfile::tempdir().unwrap();
    stats_of_load(folder.path()).await;

    // Code as an engine with other settings or another version writes it, with a matching checksum.
    let foreign = wasmtime::Engine::default()
        .precompile_component(&tiny())
        .unwrap();
    let sum: String = digest_of(&foreign)
        .0
        .iter()
        .map(|byte| format!("{byte:02x}"))
        .collect();
    fs::write(files(folder.path(), "cwasm").remove(0), &foreign).unwrap();
    fs::write(files(folder.path(), "sum").remove(0), sum).unwrap();

    assert_eq!(stats_of_load(folder.path()).await, COMPILED);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_folder_that_other_users_can_write_to_is_rejected() {
    let folder = tempfile::tempdir().unwrap();
    stats_of_load(folder.path()).await;
    let writable = fs::Permissions::from_mode(0o777);
    fs::set_permissions(engine_folder(folder.path()), writable).unwrap();

    let engine = Engine::new(EngineOptions {
        cache_dir: folder.path().to_owned(),
        ..options()
    });
    assert!(
        matches!(engine, Err(EngineError::Cache { .. })),
        "{engine:?}"
    );
}
