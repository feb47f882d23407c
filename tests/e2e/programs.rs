//! Images with programs: their shell, their files, shared volumes, `compose run` and `compose exec`, and external servers.
//!
//! The interpreter is `guests/test/programs`. `applications` has the same with Python.
use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::PathBuf;

use minicloud_core::image_sections::{SHELL_FILE, append_root};
use minicloud_shell::Process;

use crate::copies::wait_for_copies;
use crate::routes::site::assert_contains;
use crate::support::{Cluster, Node, guest, quote, wait_until};

const ENTRY: &str = "#!/bin/sh\nset -e\necho prepared > /app/state\nexec \"$@\"\n";

/// A cluster with the image `app`.
fn cluster() -> Cluster {
    with_image(Cluster::new())
}

fn with_image(cluster: Cluster) -> Cluster {
    let mut process = Process::default();
    process.programs = ["upper", "fail", "trap-now", "head", "serve"]
        .map(str::to_owned)
        .into();
    process.entrypoint = vec!["/entry.sh".to_owned()];
    process.command = Process::shell_form("serve $PORT");
    process.env.insert("PORT".to_owned(), "3000".to_owned());
    process.folder = "/app".to_owned();

    let files = BTreeMap::from([
        (
            SHELL_FILE.to_owned(),
            std::fs::read(guest("shell")).unwrap(),
        ),
        (Process::FILE.to_owned(), process.encode()),
        ("entry.sh".to_owned(), ENTRY.into()),
        ("app/page".to_owned(), "of the image".into()),
        ("app/empty/".to_owned(), Vec::new()),
        ("app/data/seed/one".to_owned(), "1\n".into()),
    ]);
    let mut image = std::fs::read(guest("test_programs")).unwrap();
    append_root(&mut image, &files).unwrap();

    let path = cluster.folder().join("app.wasm");
    std::fs::write(&path, image).unwrap();
    cluster.nodes[0].ok(&format!("build -t app {}", quote(path)));
    cluster
}

fn sh(node: &Node, flags: &str, script: &str) -> String {
    node.ok(&format!("run --rm {flags} app sh -c {}", quote(script)))
        .trim_end()
        .to_owned()
}

fn compose(cluster: &Cluster, text: &str) -> String {
    let path: PathBuf = cluster.folder().join("compose.yml");
    std::fs::write(&path, text).unwrap();
    format!("compose -p shop -f {}", quote(path))
}

#[test]
fn commands_run_with_their_exit_codes() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    assert_eq!(
        sh(
            node,
            "",
            "cat state | upper; fail 3 2>/dev/null; echo $? $PWD"
        ),
        "PREPARED\n3 /app"
    );
    assert_eq!(
        sh(node, "--entrypoint '' --workdir /new", "pwd; ls /app"),
        "/new\ndata\nempty\npage"
    );

    for (command, code, message) in [
        ("fail 7", 7, "it has failed"),
        ("trap-now", 134, "trap-now failed"),
        ("psql", 127, "minicloud proxy"),
        ("sh", 127, "no interactive shell"),
    ] {
        let output = node.cli(&format!("run --rm app {command}"));
        assert_eq!(output.status.code(), Some(code), "{command}");
        assert_contains(&String::from_utf8_lossy(&output.stderr), message);
    }
}

#[test]
fn files_are_private_and_mounts_lie_over_them() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    assert_eq!(
        sh(node, "", "echo changed > page; cat page; rm -r data"),
        "changed"
    );
    assert_eq!(sh(node, "", "cat page; ls data"), "of the imageseed");
    assert_eq!(
        sh(
            node,
            "",
            "head /dev/null 1; head /dev/zero 2; cp page /dev/null"
        ),
        "[]\n[0, 0]"
    );
    assert_ne!(
        sh(node, "", "head /dev/urandom 16"),
        sh(node, "", "head /dev/urandom 16")
    );

    let file = cluster.folder().join("setting");
    std::fs::write(&file, "mounted\n").unwrap();
    node.ok(&format!("secret create token {}", quote(&file)));
    let flags = format!(
        "--secret token --mount {}",
        quote(format!(
            "type=bind,source={},target=/app/own",
            file.display()
        ))
    );
    assert_eq!(
        sh(node, &flags, "cat own /run/secrets/* page"),
        "mounted\nmounted\nof the image"
    );

    // A new volume starts with the files of the image, and only a new one.
    let volume = "--mount source=data,target=/app/data";
    assert_eq!(
        sh(
            node,
            volume,
            "ls -a data; cat data/seed/one; rm -r data/seed; echo 2 > data/two"
        ),
        "seed\n1"
    );
    assert_eq!(
        sh(
            node,
            volume,
            "ls data; head /app/empty/../data/two 1; head /app/data/../page 1"
        ),
        "two\n[50]\n[111]"
    );

    node.ok("service create --name lossy app sh -c 'mkdir media && touch media/a.png shop.sqlite3 && serve 3000'");
    wait_until("why names both", || {
        let why = node.ok("why lossy");
        why.contains("data in /app/shop.sqlite3") && why.contains("mount a volume at /app/media")
    });
    let loss = "/app/shop.sqlite3 is on no volume";
    assert_contains(&node.ok("service logs lossy"), loss);
    assert_contains(
        &String::from_utf8_lossy(&node.cli("service update --detach --force lossy").stderr),
        loss,
    );
}

#[test]
fn a_server_answers_on_its_own_port_and_on_port_80_and_a_broken_update_leaves_it() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    node.ok("service create --name web -p 8000:3000 -p 8001:80 --update-order start-first app");
    for port in [8000, 8001] {
        assert_eq!(
            node.http(port, "/app/state"),
            Some((200, "prepared\n".to_owned()))
        );
    }

    let old = node.running("web");
    let error = node.refused("service update --args \"sh -c 'fail 2 && serve 3000'\" web");
    assert_contains(&error, "it has failed (exit code 2)");
    assert_eq!(node.running("web")[0]["id"], old[0]["id"]);
    assert_eq!(node.http(8000, "/app/page").unwrap().1, "of the image");
}

#[test]
fn tasks_share_a_volume_and_keep_each_others_locks() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let flags = "--share-volumes --mount source=data,target=/data";
    let hold = quote("touch /data/db; mkdir /data/db.lock; serve 1");
    node.ok(&format!(
        "service create --name holder {flags} app sh -c {hold}"
    ));

    node.ok(&format!(
        "service create --name others --replicas 2 {flags} app"
    ));
    node.ok("service update --force others");
    node.ok("service rm others");
    assert_eq!(sh(node, flags, "ls /data"), "db\ndb.lock");

    node.ok("service create --name alone --detach --mount source=data,target=/data app");
    wait_until("the reason", || {
        node.ok("service ps --no-trunc alone")
            .contains("in use by task")
    });
    node.ok("service rm alone holder");
    wait_until("the lock to end with its task", || {
        sh(node, flags, "ls /data") == "db"
    });

    assert_contains(
        &node.refused(&format!("service create {flags} redis")),
        "cannot share its volumes",
    );
}

#[test]
fn services_that_share_a_volume_fail_over_together() {
    let cluster = with_image(Cluster::with_workers(2));
    let manager = &cluster.nodes[0];
    let flags =
        "--share-volumes --constraint node.role==worker --mount source=data,target=/data,copies=2";
    manager.ok(&format!(
        "service create --name web --replicas 2 -p 8000:80 {flags} app"
    ));
    manager.ok(&format!("service create --name worker {flags} app"));
    let nodes = || {
        let tasks = [manager.running("web"), manager.running("worker")].concat();
        Vec::from_iter(tasks.iter().map(|task| task["node"].to_string()))
    };

    sh(manager, flags, "echo kept > /data/note");
    manager.ok("volume verify data");
    let leader = wait_for_copies(manager, 2);
    let name = |index: usize| format!("\"node{}\"", index + 1);
    assert_eq!(nodes(), vec![name(leader); 3]);

    cluster.nodes[leader].kill();
    wait_until("all tasks run on the other worker", || {
        nodes() == vec![name(3 - leader); 3]
    });
    wait_until("the note is served", || {
        manager.http(8000, "/data/note") == Some((200, "kept\n".to_owned()))
    });
}

#[test]
fn compose_runs_commands_in_new_tasks_and_beside_old_ones() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let compose = compose(
        &cluster,
        "services:
           web:
             image: app
             environment: {NAME: shop}
             volumes: ['data:/data']
             ports: ['8000:3000']
             depends_on: [cache]
             x-minicloud: {share_volumes: true}
           cache:
             image: redis:7-alpine
             command: redis-server --appendonly no
         \nvolumes: {data: {}}",
    );

    let first = node.ok(&format!(
        "{compose} run --rm web sh -c 'nc -z cache 6379 && echo $NAME > /data/one'"
    ));
    assert_eq!(first.trim(), "");
    node.ok(&format!("{compose} up -d"));
    node.ok(&format!(
        "{compose} exec -e MORE=! web sh -c 'echo $NAME$MORE > note; cp /data/one /data/two'"
    ));
    assert_eq!(node.http(8000, "/app/note").unwrap().1, "shop!\n");
    assert_eq!(node.http(8000, "/data/two").unwrap().1, "shop\n");

    assert_eq!(
        node.cli(&format!("{compose} exec web fail 9"))
            .status
            .code(),
        Some(9)
    );
    assert_contains(
        &node.refused(&format!("{compose} exec cache redis-cli")),
        "minicloud proxy",
    );
    assert_eq!(node.rows("service ls").len(), 2);

    let lost = node.cli(&format!("{compose} run web touch new.sqlite3"));
    assert_contains(
        &String::from_utf8_lossy(&lost.stderr),
        "/app/new.sqlite3 is on no volume",
    );

    let mut killed = node
        .command(&format!("{compose} run web serve 1"))
        .spawn()
        .unwrap();
    wait_until("the command runs", || {
        let services = node.rows("service ls");
        services.len() == 3 && services.iter().all(|it| it["replicas_running"] == 1)
    });
    killed.kill().and_then(|()| killed.wait()).unwrap();
    node.ok(&format!("{compose} down"));
    assert_eq!(node.rows("service ls").len(), 1);
    node.ok(&format!("{compose} down --remove-orphans"));
    assert_eq!(node.rows("service ls").len(), 0);
}

#[test]
fn an_external_server_is_reached_by_the_name_and_the_usual_port_of_its_service() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let server = TcpListener::bind((node.ip, 0)).unwrap();
    let address = server.local_addr().unwrap();
    std::thread::spawn(move || {
        for mut client in server.incoming().flatten() {
            if client.read(&mut [0; 4096]).is_ok_and(|count| count > 0) {
                client
                    .write_all(b"HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\noutside")
                    .ok();
            }
        }
    });

    let file = "services:
       db: {image: 'postgres:17', healthcheck: {test: psql}, EXTERNAL}
       web: {image: app, depends_on: {db: {condition: service_healthy}}}";
    let without = compose(
        &cluster,
        &file.replace("healthcheck: {test: psql}, EXTERNAL", ""),
    );
    assert_contains(
        &node.refused(&format!("{without} up -d")),
        "{db: {x-minicloud: {external: \"HOST:5432\"}}}",
    );

    let with = compose(
        &cluster,
        &file.replace(
            "EXTERNAL",
            &format!("x-minicloud: {{external: '{address}'}}"),
        ),
    );
    node.ok(&format!("{with} up -d"));
    node.ok(&format!("{with} exec web pg_isready -h db"));

    node.ok(&format!(
        "service create --name direct --external {address} -p 8000:80"
    ));
    assert_eq!(node.http(8000, "/"), Some((200, "outside".to_owned())));
}

#[test]
fn check_lists_the_obstacles_of_all_services_without_a_node() {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let folder = cluster.folder();
    std::fs::write(
        folder.join("Dockerfile"),
        "FROM ruby:3\nRUN gem install rails\n",
    )
    .unwrap();
    std::fs::write(
        folder.join("site.conf"),
        "server { location /api/ { proxy_pass http://web:3000/; } }",
    )
    .unwrap();
    let compose = compose(
        &cluster,
        "services:
           web: {build: ., env_file: missing.env}
           db: {image: 'mysql:9', healthcheck: {test: mysqlcheck}}
           proxy: {image: nginx, volumes: ['./site.conf:/etc/nginx/conf.d/default.conf']}
           cache: {image: valkey/valkey}",
    );

    let text = cluster.nodes[0].refused(&format!("{compose} check"));
    for part in [
        "5 obstacles",
        "missing.env not found",
        "Dockerfile:1: the programs of ruby:3 cannot run",
        "unsupported health check",
        "external: \"HOST:3306\"",
        "'x-routes: [\"HOST/api,port=3000,strip=/api\"]' on web",
        "{proxy: !reset null}",
        "the bundled Redis server replaces valkey/valkey",
    ] {
        assert_contains(&text, part);
    }

    let disabled = self::compose(&cluster, "services: {web: {build: ., profiles: [web]}}");
    let text = cluster.nodes[0].refused(&format!("{disabled} check"));
    assert_contains(&text, "no service was checked");

    let misspelt = self::compose(
        &cluster,
        "services: {web: {build: {dockerfile: Dokerfile}}}",
    );
    let text = cluster.nodes[0].refused(&format!("{misspelt} check"));
    assert_contains(&text, "Dokerfile does not exist");
}
