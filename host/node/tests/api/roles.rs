//! Walks the table of roles against all endpoints, over the network.
use std::net::SocketAddr;
use std::sync::{Arc, LazyLock};

use minicloud_client::types::{Base64, CreateFile, CreateUser, CreateVolume, RedeemToken};
use minicloud_core::access::{Grants, UserRole};
use minicloud_core::spec::FileKind;
use minicloud_node::worker::images::digest_of;
use minicloud_node_transport::users::{Carrier, Dialer, LoginToken, UserKey};
use minicloud_node_transport::{BoxStream, Link};
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpSocket;
use tokio::time::timeout;

use crate::openapi::ask;
use crate::world::{LIMIT, TestNode, component, echo};

/// What each role adds to those before it. All other endpoints are for administrators.
const VIEWER: &str = "GET version, GET info, GET user, GET upgrade, GET stats, GET events, \
    GET nodes, GET nodes/{}, GET nodes/{}/tasks, GET tasks, GET tasks/{}, \
    GET services, GET services/{}, GET services/{}/tasks, GET services/{}/watch, GET services/{}/usage, \
    GET services/{}/volumes, GET networks, GET networks/{}, GET volumes, GET volumes/{}, GET snapshots, \
    GET deleted-volumes, GET stacks/{}/deployments, GET previews, GET preview-settings, \
    GET images, GET images/inspect, GET certificates, GET certificates/{}, POST local-authority, \
    GET overview, GET overview/tasks, GET history, GET problems, GET why, GET forecast, \
    POST dashboard/logins, POST dashboard/connect";
pub(crate) const DEPLOYER: &str = "POST services, POST services/check, POST services/declare, POST services/scale, \
    DELETE services/{}, POST services/{}/update, POST services/{}/rollback, GET services/{}/logs, \
    POST services/{}/console, POST services/{}/connect, GET services/{}/tap, GET services/{}/profile, \
    POST services/{}/run, POST services/{}/pause, POST services/{}/resume, \
    POST stacks/{}/deployments, DELETE stacks/{}/deployments, POST stacks/{}/rollback, POST stacks/{}/cancel, \
    GET stacks/{}/differences, POST stacks/{}/previews, POST stacks/{}/previews/{}/update, \
    DELETE stacks/{}/previews/{}, POST services/{}/sql, GET volumes/{}/download, \
    POST networks, DELETE networks/{}, POST networks/{}/connect, \
    POST volumes, DELETE volumes/{}, POST volumes/{}/update, POST volumes/{}/recover, POST volumes/{}/verify, \
    POST volumes/{}/snapshots, POST volumes/{}/clone, POST volumes/{}/restore, GET volumes/{}/files, \
    POST volumes/{}/export, POST volumes/{}/import, POST volumes/{}/undelete, POST volumes/{}/external, \
    GET secrets, POST secrets, GET secrets/{}, DELETE secrets/{}, POST secrets/{}/update, \
    POST secrets/declare, POST secrets/declare/check, \
    GET configs, POST configs, GET configs/{}, DELETE configs/{}, POST configs/{}/update, \
    POST configs/declare, POST configs/declare/check, \
    POST images, DELETE images, POST images/tag, POST images/pull, POST images/push, \
    GET images/signature, POST images/patch";

/// The name of the objects of another stack. It also stands for the values that must stay hidden.
pub(crate) const FOREIGN: &str = "bank_x";
pub(crate) const VALUE: &str = "confidential";

/// An address that this test holds, and on which nothing listens.
pub(crate) fn closed_address() -> SocketAddr {
    static SOCKET: LazyLock<TcpSocket> = LazyLock::new(|| {
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        socket
    });
    SOCKET.local_addr().unwrap()
}

/// Returns the status. The body is empty if it is a stream.
pub(crate) async fn send(
    link: &Arc<dyn Link>,
    method: &str,
    path: &str,
    body: &Value,
) -> (u16, String) {
    let body = body.to_string();
    let head = format!(
        "{method} {path} HTTP/1.1\r\nhost: x\r\nupgrade: minicloud-stream\r\ncontent-length: {}\r\n\r\n",
        body.len()
    );
    let exchange = async {
        let mut stream = BufReader::new(link.open().await.unwrap());
        stream.write_all((head + &body).as_bytes()).await.unwrap();
        read_response(stream).await
    };
    timeout(LIMIT, exchange).await.expect(path)
}

async fn read_response(mut stream: BufReader<BoxStream>) -> (u16, String) {
    let mut head = String::new();
    while !head.ends_with("\r\n\r\n") {
        assert_ne!(stream.read_line(&mut head).await.unwrap(), 0, "{head}");
    }
    let length = head
        .lines()
        .find_map(|line| line.strip_prefix("content-length: "));
    let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
    stream.read_exact(&mut body).await.unwrap();
    (
        head[9..12].parse().unwrap(),
        String::from_utf8(body).unwrap(),
    )
}

pub(crate) async fn connect(world: &TestNode, dialer: Dialer) -> Arc<dyn Link> {
    let address = world.client.info().await.unwrap().address;
    dialer.connect(address, Carrier::Udp).await.unwrap()
}

/// Returns the dialers of the user, and of a client without a certificate.
async fn log_in(world: &TestNode, role: UserRole) -> (Dialer, Dialer) {
    let mut grants = Grants::of(role);
    grants
        .stacks
        .extend((role == UserRole::Deployer).then(|| "shop".to_owned()));
    log_in_as(world, &role.to_string(), grants).await
}

pub(crate) async fn log_in_as(world: &TestNode, name: &str, grants: Grants) -> (Dialer, Dialer) {
    let mut user = CreateUser::default();
    (user.name, user.grants) = (name.to_owned(), grants);
    let token = world
        .client
        .create_user(&user)
        .await
        .unwrap()
        .token
        .unwrap();
    let authority = token.parse::<LoginToken>().unwrap().authority();

    let (key, mut login) = (UserKey::generate().unwrap(), RedeemToken::default());
    (login.token, login.request) = (token, Base64(key.request_der().unwrap()));
    let certificate = world.client.redeem_token(&login).await.unwrap().certificate;
    let identity = format!("{}{certificate}", *key.to_pem());
    (
        Dialer::new(authority, Some(&identity)),
        Dialer::new(authority, None),
    )
}

async fn with_foreign_objects() -> TestNode {
    let world = TestNode::new().await;
    let client = &world.client;
    world.network(FOREIGN, true).await;
    for name in [FOREIGN, "shop_x"] {
        let volume = CreateVolume {
            name: name.into(),
            ..CreateVolume::default()
        };
        client.create_volume(&volume).await.unwrap();
    }
    for kind in [FileKind::Secret, FileKind::Config] {
        let file = CreateFile {
            name: FOREIGN.into(),
            data: Base64(VALUE.into()),
            ..CreateFile::default()
        };
        client.create_file(kind, &file).await.unwrap();
    }

    let defaults = serde_json::from_value(json!({"args": [VALUE], "env": {"A": VALUE}})).unwrap();
    client
        .import_named_image(FOREIGN, &defaults, component("bank"))
        .await
        .unwrap();
    let mut service = echo(FOREIGN, &[FOREIGN]);
    service.image = FOREIGN.into();
    client.create_service(&service).await.unwrap();
    world
}

/// A valid request that concerns the objects of the other stack.
pub(crate) fn request(operation: &str) -> (String, Value) {
    let (_, path) = operation.split_once(' ').unwrap();
    let query = match path {
        "images" | "images/inspect" | "images/signature" => {
            format!("?image={FOREIGN}&name={FOREIGN}")
        }
        "images/patch" => format!("?base={0}&digest={0}", digest_of(&component("bank"))),
        "networks/{}/connect" => format!("?host={FOREIGN}&port=80"),
        _ => String::new(),
    };
    let body = match path {
        "services" | "services/check" | "services/declare" => {
            json!({"name": "bank_y", "image": "echo"})
        }
        "services/scale" => json!({"services": {FOREIGN: 0}}),
        "networks" | "volumes" => json!({"name": "bank_y"}),
        "volumes/{}/update" => json!({"copies": 2}),
        "volumes/{}/external" => json!({"is_external": true}),
        "volumes/{}/clone" => json!({"name": "shop_copy"}),
        "images/tag" => json!({"source": FOREIGN, "target": "shop_copy"}),
        "images/pull" | "images/push" => {
            json!({"image": format!("{}/{FOREIGN}", closed_address())})
        }
        _ if path.starts_with("secrets") || path.starts_with("configs") => {
            json!({"name": FOREIGN, "data": "eA=="})
        }
        _ => json!({}),
    };
    (format!("/v1/{}{query}", path.replace("{}", FOREIGN)), body)
}

#[tokio::test(flavor = "multi_thread")]
async fn each_role_reaches_exactly_its_endpoints() {
    let world = with_foreign_objects().await;
    let pushed = json!({"source": FOREIGN, "target": format!("{}/{FOREIGN}", closed_address())});
    world
        .client
        .tag_image(&serde_json::from_value(pushed).unwrap())
        .await
        .unwrap();

    let (viewer, stranger) = log_in(&world, UserRole::Viewer).await;
    let viewer = connect(&world, viewer).await;
    let deployer = connect(&world, log_in(&world, UserRole::Deployer).await.0).await;

    let document: Value = serde_json::from_str(&ask(&world, "GET", "/openapi.json").await).unwrap();
    let mut operations = Vec::new();
    for (path, methods) in document["paths"].as_object().unwrap() {
        for (method, description) in methods.as_object().unwrap() {
            let operation = crate::openapi::operation_name(method, path).replace("/v1/", "");
            let role = match operation.as_str() {
                "POST login" => continue,
                own if VIEWER.split(", ").any(|listed| listed == own) => "viewer",
                own if DEPLOYER.split(", ").any(|listed| listed == own) => "deployer",
                _ => "administrator",
            };
            assert_eq!(
                description["security"][0]["user"][0], role,
                "{operation} must state its role"
            );
            operations.push((method.to_uppercase(), operation, role));
        }
    }
    assert!(operations.len() > 90);

    for (method, operation, role) in &operations {
        let (path, body) = request(operation);
        let stranger = connect(&world, stranger.clone()).await;
        assert_eq!(
            send(&stranger, method, &path, &body).await.0,
            403,
            "{operation}"
        );

        for (link, own) in [(&viewer, "viewer"), (&deployer, "deployer")] {
            let (status, answer) = send(link, method, &path, &body).await;
            let is_list = ["GET secrets", "GET configs"].contains(&operation.as_str());
            let expected = match (*role, own) {
                ("viewer", _) => None,
                ("deployer", "deployer") if is_list => None,
                ("deployer", "deployer") if operation == "GET images/signature" => {
                    assert_eq!(status, 404, "{answer}");
                    None
                }
                ("deployer", "deployer") if operation == "POST images/pull" => {
                    Some("closed address")
                }
                ("deployer", "deployer") => Some("not in your stacks"),
                _ => Some("needs the role"),
            };
            assert_eq!(
                status == 403,
                expected.is_some(),
                "{own}: {operation}: {answer}"
            );
            assert!(
                answer.contains(expected.unwrap_or_default()),
                "{own}: {operation}: {answer}"
            );
            assert!(
                !(answer.contains(VALUE) || is_list && answer.contains(FOREIGN)),
                "{operation}: {answer}"
            );
        }
    }

    // A manager closes a link that sends no request at first, so this one is opened late.
    let administrator = connect(&world, log_in(&world, UserRole::Administrator).await.0).await;
    let (_, service) = send(
        &administrator,
        "GET",
        &format!("/v1/services/{FOREIGN}"),
        &json!({}),
    )
    .await;
    assert!(service.contains(VALUE), "{service}");
    // The node ends with the last request.
    operations.sort_by_key(|(_, operation, _)| operation == "POST stop");
    for (method, operation, _) in &operations {
        let (path, body) = request(operation);
        let (status, answer) = send(&administrator, method, &path, &body).await;
        assert_ne!(status, 403, "{operation}: {answer}");
    }
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_deployer_gets_nothing_of_another_stack_through_its_own() {
    let world = with_foreign_objects().await;
    let link = connect(&world, log_in(&world, UserRole::Deployer).await.0).await;
    let post =
        async |path: &str, body: Value| send(&link, "POST", &format!("/v1/{path}"), &body).await;

    let bank = world.client.service(FOREIGN).await.unwrap();
    let snapshot = serde_json::from_value(json!({"name": "s"})).unwrap();
    world
        .client
        .create_snapshot(FOREIGN, &snapshot)
        .await
        .unwrap();
    let bucket = json!({"url": "s3://b/p", "endpoint": format!("http://{}", closed_address())});

    for (path, body) in [
        (
            "services",
            json!({"name": "shop_a", "image": bank.spec.task.image.digest}),
        ),
        (
            "services",
            json!({"name": "shop_a", "image": "echo", "networks": [FOREIGN]}),
        ),
        (
            "services",
            json!({"name": "shop_a", "image": "echo", "configs": [{"source": FOREIGN}]}),
        ),
        ("services", json!({"image": "echo"})),
        (
            &format!("services/{}/update", bank.summary.id),
            json!({"replicas": 0}),
        ),
        ("volumes/shop_x/clone", json!({"name": "bank_y"})),
        ("volumes/shop_x/restore", json!({"snapshot": "bank_x@s"})),
        ("volumes/shop_x/restore", json!({"backup_of": FOREIGN})),
        ("volumes/shop_x/restore", json!({"bucket": bucket})),
        (
            "networks",
            json!({"name": "shop_n", "subnet": "203.0.113.0/24"}),
        ),
        ("images/tag", json!({"source": "echo", "target": "redis"})),
    ] {
        let (status, answer) = post(path, body.clone()).await;
        assert_eq!(status, 403, "{path} {body}: {answer}");
    }

    assert_eq!(
        post("services", json!({"name": "shop_a", "image": "echo"}))
            .await
            .0,
        200
    );
    assert_eq!(
        post("volumes/shop_x/clone", json!({"name": "shop_y"}))
            .await
            .0,
        200
    );
    let task = &world.client.service_tasks(FOREIGN).await.unwrap()[0];
    let logs = format!("/v1/services/{}/logs", task.id);
    assert_eq!(send(&link, "GET", &logs, &json!({})).await.0, 403);
    world.end().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn the_defaults_of_an_image_stay_in_their_stack_if_another_has_the_same_component() {
    let world = with_foreign_objects().await;
    let client = &world.client;
    let link = connect(&world, log_in(&world, UserRole::Deployer).await.0).await;
    let ask =
        async |method, path: &str, body| send(&link, method, &format!("/v1/{path}"), &body).await;

    // This name comes before that of the other stack.
    let defaults = serde_json::from_value(json!({"env": {"B": "of the shop"}})).unwrap();
    let own = client.import_named_image("a/shop_x", &defaults, component("bank"));
    let digest = own.await.unwrap().digest;

    for image in [FOREIGN, &digest.to_string()] {
        let (status, answer) =
            ask("GET", &format!("images/inspect?image={image}"), json!({})).await;
        assert!(status == 200 && !answer.contains(VALUE), "{answer}");
    }
    for (path, body) in [
        ("images/tag", json!({"source": FOREIGN, "target": "shop_y"})),
        ("services", json!({"name": "shop_a", "image": FOREIGN})),
    ] {
        assert_eq!(ask("POST", path, body).await.0, 403, "{path}");
    }

    let variables = async |name| {
        let env = client.service(name).await.unwrap().spec.task.env;
        Vec::from_iter(env.into_keys())
    };
    let body = json!({"name": "shop_a", "image": digest, "image_name": FOREIGN});
    assert_eq!(ask("POST", "services", body).await.0, 200);
    assert_eq!(variables("shop_a").await, ["B"]);

    let mut from_file = echo("bank_y", &[]);
    (from_file.image, from_file.image_name) = (digest.to_string(), Some("./bank.wasm".into()));
    client.create_service(&from_file).await.unwrap();
    assert_eq!(variables("bank_y").await, ["A"]);
    world.end().await;
}
