//! Tests of images with files, and of instances that are reused.
use std::collections::BTreeMap;

use bytes::Bytes;
use futures::future::join_all;
use minicloud_core::image_sections::{append_files, append_reuse};
use minicloud_engine::{Component, EngineError, GuestFile, GuestFileKind, HostMount, RunSpec};

use crate::support::{CLI2, CLI3, HTTP2, NETWORK, Node, Running, eventually, get, guest, load};

async fn with_files(node: &Node, name: &str, files: &[(&str, &str)]) -> Component {
    let file = |(path, text): &(&str, &str)| (path.to_string(), text.as_bytes().to_vec());
    let mut image = guest(name).to_vec();
    append_files(&mut image, &BTreeMap::from_iter(files.iter().map(file))).unwrap();
    load(&node.engine, image.into()).await.unwrap()
}

async fn output(
    node: &Node,
    image: &Component,
    args: &[&str],
    change: impl FnOnce(&mut RunSpec),
) -> String {
    let task = node.start("task", image, NETWORK, args, change);
    let task = task.await.unwrap();
    task.wait().await;
    task.log.text()
}

async fn reusable(node: &Node, change: impl FnOnce(&mut RunSpec)) -> Running {
    let mut image = guest(HTTP2).to_vec();
    append_reuse(&mut image);
    let image = load(&node.engine, image.into()).await.unwrap();
    let task = node.start("web", &image, NETWORK, &[], change);
    task.await.unwrap()
}

/// The number of requests that the instance has handled, with this one.
async fn count(node: &Node) -> u32 {
    let (_, body) = get(&node.client(NETWORK), "web", "/").await;
    let text = String::from_utf8_lossy(&body);
    text.split_whitespace().last().unwrap().parse().unwrap()
}

#[tokio::test(flavor = "multi_thread")]
async fn images_that_differ_in_their_files_share_their_code() {
    let node = Node::new();
    for name in [CLI2, CLI3] {
        let first = with_files(&node, name, &[("a/page", "one")]).await;
        let stats = node.engine.stats();
        let second = with_files(&node, name, &[("a/page", "two")]).await;
        assert_eq!(node.engine.stats(), stats);

        let cat = ["cat", "/app/a/page"];
        assert_eq!(output(&node, &first, &cat, |_| {}).await, "one");
        assert_eq!(output(&node, &second, &cat, |_| {}).await, "two");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn configs_and_mounts_hide_files_of_the_image() {
    let node = Node::new();
    let image = with_files(&node, CLI2, &[("a/one", "image"), ("a/two", "image")]).await;

    let config = |spec: &mut RunSpec| {
        spec.files = vec![GuestFile {
            kind: GuestFileKind::Config,
            path: "/app/a/one".into(),
            content: Bytes::from_static(b"config"),
        }];
    };
    let (one, two) = (["cat", "/app/a/one"], ["cat", "/app/a/two"]);
    assert_eq!(output(&node, &image, &one, config).await, "config");
    assert_eq!(output(&node, &image, &two, config).await, "image");
    assert_eq!(output(&node, &image, &one, |_| {}).await, "image");

    let folder = tempfile::tempdir().unwrap();
    std::fs::write(folder.path().join("mounted"), "").unwrap();
    let mount = |spec: &mut RunSpec| {
        spec.mounts = vec![HostMount {
            host: folder.path().to_owned(),
            guest: "/app".into(),
            read_only: true,
            size_bytes: None,
        }];
    };
    let listed = output(&node, &image, &["ls", "/app"], mount).await;
    assert!(listed.starts_with("mounted"), "{listed}");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_instance_is_reused_until_it_traps() {
    let node = Node::new();
    let _web = reusable(&node, |spec| spec.concurrency = Some(1)).await;
    assert_eq!([count(&node).await, count(&node).await], [1, 2]);

    assert_eq!(get(&node.client(NETWORK), "web", "/trap").await.0, 500);
    assert_eq!([count(&node).await, count(&node).await], [1, 2]);
}

#[tokio::test(flavor = "multi_thread")]
async fn slow_requests_do_not_hold_up_others() {
    let node = Node::new();
    let web = reusable(&node, |_| {}).await;
    let client = node.client(NETWORK);

    let slow = join_all([(); 4].map(|()| get(&client, "web", "/slow?ms=600000")));
    let quick = async {
        eventually("the slow requests", || web.task.usage().active == 4).await;
        get(&client, "web", "/").await.0
    };
    tokio::select! {
        _ = slow => panic!("the slow requests have ended"),
        status = quick => assert_eq!(status, 200),
    }
}

/// There is always a queue, but no single request waits for long.
#[tokio::test(flavor = "multi_thread")]
async fn a_steady_load_of_short_requests_gets_a_second_instance() {
    let node = Node::new();
    let _web = reusable(&node, |_| {}).await;
    let net = node.client(NETWORK);

    let client = || async {
        for _ in 0..30 {
            assert_eq!(get(&net, "web", "/slow?ms=3").await.0, 200);
        }
    };
    join_all([client(), client(), client()]).await;
    assert!(count(&node).await <= 90, "one instance has handled all");
}

#[tokio::test(flavor = "multi_thread")]
async fn requests_wait_for_an_instance_if_no_further_one_fits() {
    let node = Node::new();
    let _web = reusable(&node, |spec| spec.memory_bytes = 3 << 20).await;
    let client = node.client(NETWORK);

    let answers = join_all([(); 6].map(|()| get(&client, "web", "/slow?ms=40"))).await;
    assert!(answers.iter().all(|(status, _)| *status == 200));
    assert_eq!(count(&node).await, 7);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_reusable_instance_finishes_a_request_whose_client_has_left() {
    let node = Node::new();
    let folder = tempfile::tempdir().unwrap();
    let _web = reusable(&node, |spec| {
        spec.concurrency = Some(1);
        spec.mounts = vec![HostMount {
            host: folder.path().to_owned(),
            guest: "/data".into(),
            read_only: false,
            size_bytes: None,
        }];
    })
    .await;

    let (client, lock) = (node.client(NETWORK), folder.path().join("db.lock"));
    tokio::select! {
        _ = get(&client, "web", "/lock?ms=500") => {}
        () = eventually("the handler", || lock.exists()) => {}
    }
    assert_eq!(count(&node).await, 2);
    assert!(!lock.exists());
}

#[tokio::test(flavor = "multi_thread")]
async fn a_task_does_not_start_if_its_application_cannot_be_prepared() {
    let text = r#"(component
        (import "wasi:http/types@0.2.0" (instance $types
            (export "incoming-request" (type (sub resource)))
            (export "response-outparam" (type (sub resource)))))
        (alias export $types "incoming-request" (type $request))
        (alias export $types "response-outparam" (type $response))

        (core module $main
            (memory (export "memory") 1)
            (data (i32.const 0) "\01\00\00\00\0c\00\00\00\06\00\00\00no app")
            (func (export "prepare") (result i32) (i32.const 0))
            (func (export "handle") (param i32 i32)))
        (core instance $main (instantiate $main))
        (alias core export $main "memory" (core memory $memory))

        (func (export "prepare") (result (result (error string)))
            (canon lift (core func $main "prepare") (memory $memory)))
        (func $handle (param "request" (own $request)) (param "response-out" (own $response))
            (canon lift (core func $main "handle")))
        (instance $handler (export "handle" (func $handle)))
        (export "wasi:http/incoming-handler@0.2.0" (instance $handler)))"#;
    let mut image = wat::parse_str(text).unwrap();
    append_reuse(&mut image);

    let node = Node::new();
    let image = load(&node.engine, image.into()).await.unwrap();
    let started = node.start("web", &image, NETWORK, &[], |_| {}).await;
    assert!(
        matches!(started, Err(EngineError::StartFailed { message, .. }) if message == "no app")
    );
}
