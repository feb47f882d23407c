//! Tests the OpenAPI document that a node serves.
#[path = "../../../../tests/reference/api.rs"]
mod reference;

use std::collections::BTreeSet;

use minicloud_client::socket;
use serde_json::Value;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::UnixStream;
use tokio::time::timeout;

use crate::world::{LIMIT, TestNode};

/// Sends a request without a body and returns the body of the response.
pub(crate) async fn ask(world: &TestNode, method: &str, path: &str) -> String {
    let asking = async {
        let mut stream = UnixStream::connect(socket::path(world.directory.path()))
            .await
            .unwrap();
        let request =
            format!("{method} {path} HTTP/1.1\r\nhost: node\r\nconnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.unwrap();

        let mut response = String::new();
        stream.read_to_string(&mut response).await.unwrap();
        let (_, body) = response
            .split_once("\r\n\r\n")
            .expect("a response has a head and a body");
        body.to_owned()
    };
    timeout(LIMIT, asking).await.expect("a response in time")
}

/// Names an operation, for example `GET /v1/nodes/{}`. The names of parameters are left out.
pub(crate) fn operation_name(method: &str, path: &str) -> String {
    let mut segments = Vec::new();
    for segment in path.split('/') {
        segments.push(if segment.starts_with('{') {
            "{}"
        } else {
            segment
        });
    }
    format!("{} {}", method.to_uppercase(), segments.join("/"))
}

fn operations_of_document(document: &Value) -> BTreeSet<String> {
    let mut names = BTreeSet::new();
    for (path, operations) in document["paths"].as_object().unwrap() {
        for method in operations.as_object().unwrap().keys() {
            names.insert(operation_name(method, path));
        }
    }
    names
}

/// Returns the operations that the client calls, from its source.
fn operations_of_client() -> BTreeSet<String> {
    let source = concat!(
        include_str!("../../../client/src/client.rs"),
        include_str!("../../../client/src/client/automation.rs"),
        include_str!("../../../client/src/client/deployments.rs"),
        include_str!("../../../client/src/client/files.rs"),
        include_str!("../../../client/src/client/images.rs"),
        include_str!("../../../client/src/client/monitoring.rs"),
        include_str!("../../../client/src/client/operation.rs"),
        include_str!("../../../client/src/client/previews.rs"),
        include_str!("../../../client/src/client/sso.rs"),
        include_str!("../../../client/src/client/volumes.rs"),
    );
    let mut names = BTreeSet::new();
    let source = String::from_iter(source.split_whitespace());
    for (at, start) in source.match_indices("\"/v1/") {
        let (before, path) = (&source[..at], &source[at + start.len()..]);
        // The path is an argument of its call, or a variable for the next one.
        let statement = before.rsplit(';').next().unwrap_or_default();
        let (_, call) = match statement.contains("letpath=") {
            true => path.split_once("self.").unwrap(),
            false => before.rsplit_once("self.").unwrap(),
        };
        let (function, arguments) = call.split_once('(').unwrap();

        let method = match function {
            "get" | "stream" | "get_bytes" => "GET",
            "upload" | "upload_stream" | "send_for_lines" | "send_for_bytes" | "upgrade" => "POST",
            "send" => {
                let (_, method) = arguments
                    .split_once("Method::")
                    .expect("the method is named");
                method.split(',').next().unwrap_or_default()
            }
            _ => panic!("add the HTTP method of Client::{function} to this test"),
        };
        let path = path.split(['"', '?']).next().unwrap_or_default();
        // One function of the client serves secrets and configs.
        for kind in ["secret", "config"] {
            let path = format!("/v1/{}", path.replace("{kind}", kind));
            names.insert(operation_name(method, &path));
        }
    }
    names
}

/// Adds every `$ref` in a value to `found`.
fn find_references(value: &Value, found: &mut BTreeSet<String>) {
    match value {
        Value::Object(fields) => {
            for (key, value) in fields {
                match value.as_str() {
                    Some(reference) if key == "$ref" => _ = found.insert(reference.to_owned()),
                    _ => find_references(value, found),
                }
            }
        }
        Value::Array(values) => {
            for value in values {
                find_references(value, found);
            }
        }
        _ => {}
    }
}

/// Checks that an operation has a summary and responses, and describes each parameter in its path.
fn check_operation(path: &str, operation: &Value) {
    assert!(operation["summary"].is_string(), "{path} has no summary");
    assert!(
        operation["responses"].is_object(),
        "{path} has no responses"
    );

    let in_path: BTreeSet<&str> = path
        .split('/')
        .filter_map(|segment| segment.strip_prefix('{')?.strip_suffix('}'))
        .collect();
    let mut described = BTreeSet::new();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        if parameter["in"] == "path" {
            described.insert(parameter["name"].as_str().unwrap());
        }
    }
    assert_eq!(described, in_path, "parameters of {path}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_document_describes_every_route_and_type() {
    let world = TestNode::new().await;
    let document = ask(&world, "GET", "/openapi.json").await;
    let document: Value = serde_json::from_str(&document).unwrap();

    // The router and the document are built from one list. A route that is added separately would
    // be missing in the document.
    assert_eq!(
        include_str!("../../src/api.rs").matches(".route(").count(),
        1,
        "only the route of the document itself is not in the list"
    );

    let described = operations_of_document(&document);
    let mut called = operations_of_client();
    // `/v1/settings` has all of its fields, but programs of users call it.
    called.insert("POST /v1/update".to_owned());
    let not_called: Vec<_> = described.difference(&called).collect();
    assert!(
        not_called.is_empty(),
        "the client does not call {not_called:?}"
    );
    let not_described: Vec<_> = called.difference(&described).collect();
    assert!(
        not_described.is_empty(),
        "the document does not describe {not_described:?}, which the client calls"
    );

    for (path, operations) in document["paths"].as_object().unwrap() {
        // No route supports PUT. The error for an unknown path does not name the method.
        let refused = ask(&world, "PUT", &path.replace(['{', '}'], "")).await;
        assert!(
            refused.contains("does not support the method PUT"),
            "{path} is described, but the router does not know it: {refused}"
        );
        for operation in operations.as_object().unwrap().values() {
            check_operation(path, operation);
        }
    }

    let mut references = BTreeSet::new();
    find_references(&document, &mut references);
    assert!(references.len() > 30, "{references:?}");
    for reference in references {
        let target = document.pointer(reference.trim_start_matches('#'));
        assert!(target.is_some(), "{reference} does not exist");
    }

    world.end().await;
}

/// The fields of an object, with those of the schemas that it includes.
fn fields(document: &Value, schema: &Value) -> BTreeSet<String> {
    if let Some(reference) = schema["$ref"].as_str() {
        return fields(document, document.pointer(&reference[1..]).unwrap());
    }
    let own = schema["properties"].as_object().into_iter().flatten();
    let included = schema["allOf"].as_array().into_iter().flatten();
    let included = included.flat_map(|part| fields(document, part));
    own.map(|(name, _)| name.clone()).chain(included).collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn the_released_routes_and_fields_remain() {
    let world = TestNode::new().await;
    let document: Value = serde_json::from_str(&ask(&world, "GET", "/openapi.json").await).unwrap();
    world.end().await;

    let (routes, mut missing) = (operations_of_document(&document), Vec::new());
    for line in include_str!("promised.txt")
        .lines()
        .filter(|line| !line.starts_with('#'))
    {
        match line.split_once(": ") {
            Some((name, promised)) => {
                let present = fields(&document, &document["components"]["schemas"][name]);
                let gone = promised
                    .split(' ')
                    .filter(|field| !present.contains(*field));
                missing.extend(gone.map(|field| format!("{name}.{field}")));
            }
            None => missing.extend((!routes.contains(line)).then(|| line.to_owned())),
        }
    }
    assert!(missing.is_empty(), "users' programs need {missing:?}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_reference_is_up_to_date() {
    let world = TestNode::new().await;
    let document = ask(&world, "GET", "/openapi.json").await;
    world.end().await;

    reference::check(&serde_json::from_str(&document).unwrap());
}
