//! Tests of loading components: their kinds, and the errors for components that cannot run.
use bytes::Bytes;
use minicloud_engine::{ComponentKind, ComponentSource, EngineError, WasiVersion};

use crate::support::{CLI2, CLI3, HTTP2, HTTP3, Node, digest_of, guest, load};

#[tokio::test(flavor = "multi_thread")]
async fn the_kind_of_a_component_is_detected() {
    let node = Node::new();
    let kinds = [
        (CLI2, ComponentKind::Command(WasiVersion::P2)),
        (CLI3, ComponentKind::Command(WasiVersion::P3)),
        (HTTP2, ComponentKind::Http(WasiVersion::P2)),
        (HTTP3, ComponentKind::Http(WasiVersion::P3)),
    ];
    for (name, kind) in kinds {
        assert_eq!(
            load(&node.engine, guest(name)).await.unwrap().kind(),
            kind,
            "{name}"
        );
    }
}

/// Loads something that is rejected, and returns the error.
async fn rejection(bytes: impl Into<Bytes>) -> EngineError {
    let loaded = load(&Node::new().engine, bytes.into()).await;
    let error = loaded.expect_err("the component was loaded");
    assert!(error.is_rejection(), "{error}");
    error
}

#[tokio::test(flavor = "multi_thread")]
async fn anything_but_a_component_is_rejected() {
    let mut truncated = guest(CLI2).to_vec();
    truncated.truncate(truncated.len() / 2);
    for bytes in [
        Bytes::from("#!/bin/sh\nexit 0\n"),
        Bytes::new(),
        truncated.into(),
    ] {
        let error = rejection(bytes).await;
        assert!(
            matches!(error, EngineError::NotAComponent { .. }),
            "{error:?}"
        );
    }

    let error = rejection(wat::parse_str("(module)").unwrap()).await;
    assert!(matches!(error, EngineError::CoreModule), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn earlier_names_of_logging_and_config_are_linked() {
    let mut text = r#"(component (import "wasi:logging/logging" (instance
        (type $enum (enum "trace" "debug" "info" "warn" "error" "critical"))
        (export "level" (type $level (eq $enum)))
        (export "log" (func (param "level" $level) (param "context" string) (param "message" string)))))"#
        .to_owned();
    for name in [
        "runtime@0.2.0-draft",
        "store@0.2.0-draft",
        "store@0.2.0-draft-2024-09-27",
    ] {
        text += &format!(
            r#"(import "wasi:config/{name}" (instance
            (type $variant (variant (case "upstream" string) (case "io" string)))
            (export "error" (type $error (eq $variant)))
            (export "get" (func (param "key" string) (result (result (option string) (error $error)))))))"#
        );
    }
    text += r#"(core module $module (func (export "run") (result i32) i32.const 0))
        (core instance $core (instantiate $module))
        (func $run (result (result)) (canon lift (core func $core "run")))
        (instance $cli (export "run" (func $run)))
        (export "wasi:cli/run@0.2.0" (instance $cli)))"#;

    let bytes = wat::parse_str(text).unwrap();
    load(&Node::new().engine, bytes.into()).await.unwrap();
}

#[tokio::test(flavor = "multi_thread")]
async fn the_error_lists_unsupported_imports() {
    let text = r#"(component
        (import "acme:queue/sender@1.0.0" (instance (export "send" (func))))
        (import "wasi:keyvalue/store@0.2.0" (instance (export "get" (func))))
        (import "wasi:cli/environment@0.2.0" (instance)))"#;
    match rejection(wat::parse_str(text).unwrap()).await {
        EngineError::UnknownImports { names, .. } => assert_eq!(
            names,
            ["acme:queue/sender@1.0.0", "wasi:keyvalue/store@0.2.0"]
        ),
        other => panic!("{other}"),
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_search_for_unsupported_imports_has_a_limit() {
    let imports: Vec<String> = (0..2_000)
        .map(|number| format!(r#"(import "f{number}" (func))"#))
        .collect();
    let text = format!("(component {})", imports.concat());

    let error = rejection(wat::parse_str(text).unwrap()).await.to_string();
    assert!(error.ends_with("f1022, f1023, ..."), "{error}");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_component_without_an_entry_point_is_rejected() {
    let error = rejection(wat::parse_str("(component)").unwrap()).await;
    assert!(matches!(error, EngineError::NothingToRun), "{error:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_source_must_exist_and_match_the_digest() {
    let folder = tempfile::tempdir().unwrap();
    let node = Node::with(minicloud_engine::EngineOptions {
        cache_dir: folder.path().to_owned(),
        ..crate::support::options()
    });

    let loaded = node
        .engine
        .load(digest_of(b"other"), ComponentSource::Bytes(guest(CLI2)))
        .await;
    assert!(
        matches!(loaded, Err(EngineError::WrongDigest { .. })),
        "{loaded:?}"
    );

    let missing = node
        .engine
        .load(
            digest_of(b"other"),
            ComponentSource::File("/nowhere.wasm".into()),
        )
        .await;
    assert!(
        matches!(missing, Err(EngineError::Unreadable { .. })),
        "{missing:?}"
    );
}
