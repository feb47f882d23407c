//! `compose run`, `compose exec` and `compose check`, and external servers.
use std::io::{Read, Write};
use std::net::TcpListener;
use std::path::PathBuf;
use std::process::Command;

use super::cluster;
use crate::connect::routes::site::assert_contains;
use crate::support::programs::{Background, installed};
use crate::support::{Cluster, quote, wait_until};
use crate::watch::why::says;

fn compose(cluster: &Cluster, text: &str) -> String {
    let path: PathBuf = cluster.folder().join("compose.yml");
    std::fs::write(&path, text).unwrap();
    format!("compose -p shop -f {}", quote(path))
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
        "FROM php:8\nRUN composer install\n",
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
           site: {image: nginx, volumes: ['.:/usr/share/nginx/html']}
           cache: {image: valkey/valkey}",
    );

    let text = cluster.nodes[0].refused(&format!("{compose} check"));
    for part in [
        "6 obstacles",
        "site: {image: static, volumes: !override",
        "missing.env not found",
        "Dockerfile:1: the programs of php:8 cannot run",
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
    assert_contains(&text, "Dokerfile; correct its name");
}

#[test]
fn a_service_gets_the_image_that_another_one_builds() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let compose = compose(
        &cluster,
        "services:
           a-job: {image: 'built:latest', command: upper}
           web: {build: ., image: built}",
    );

    node.ok(&format!("{compose} check"));
    assert_eq!(
        node.ok(&format!("{compose} run a-job cat page")),
        "of the image"
    );
    assert!(
        !node
            .ok(&format!("{compose} config"))
            .split("web:")
            .next()
            .unwrap()
            .contains("build")
    );
}

#[test]
fn a_restart_keeps_the_files_of_a_task_and_a_new_version_does_not() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let compose = compose(
        &cluster,
        "services:
           web:
             image: app
             network_mode: none
             tmpfs: [/cache]
             command: sh -c 'printf x >> page; printf y >> /cache/a; serve 3000'",
    );
    let after = |commands: &[&str]| {
        for command in commands {
            node.ok(&format!("{compose} {command}"));
        }
        node.ok(&format!("{compose} exec web cat page"))
    };

    assert_eq!(after(&["up -d"]), "of the imagex");
    assert_eq!(after(&["restart"]), "of the imagexx");
    node.ok(&format!("{compose} stop"));
    node.ok("stop");
    node.ok("start");
    assert_eq!(after(&["start", "up -d"]), "of the imagexxx");

    let folders = || {
        Vec::from_iter(
            node.data_dir
                .join("task-files")
                .read_dir()
                .unwrap()
                .flatten(),
        )
    };
    let cached = std::fs::read_to_string(folders()[0].path().join("0/a")).unwrap();
    assert_eq!(cached, "y", "a tmpfs begins empty");

    assert_eq!(after(&["up -d --force-recreate"]), "of the imagex");
    wait_until("only the new files are left", || folders().len() == 1);
    node.ok(&format!("{compose} down"));
    wait_until("the files are removed", || folders().is_empty());
}

#[test]
fn a_task_and_sqlite_on_the_machine_exclude_each_other() {
    if !installed(&["python3"]) {
        return;
    }
    let cluster = cluster();
    let (node, folder) = (&cluster.nodes[0], cluster.folder().join("data"));
    std::fs::create_dir(&folder).unwrap();
    let script = "import sqlite3, sys, time
db = sqlite3.connect(sys.argv[1], timeout=0)
db.executescript('PRAGMA journal_mode=WAL; CREATE TABLE IF NOT EXISTS t(a); INSERT INTO t VALUES (1)')
print('committed', flush=True)
time.sleep(int(sys.argv[2]))";
    let python = |seconds: &str| {
        let mut command = Command::new("python3");
        command
            .args(["-c", script])
            .arg(folder.join("db"))
            .arg(seconds);
        command
    };
    let mount = |name: &str| {
        quote(format!(
            "type=bind,source={}{name},target=/db{name}",
            folder.display()
        ))
    };

    // SQLite in a task locks a database with such a folder.
    let open = Background::start(python("600"));
    open.line_with("committed");
    for name in ["", "/db"] {
        let error = node.refused(&format!(
            "run --rm --mount {} app mkdir /db/db.lock",
            mount(name)
        ));
        assert_contains(&error, "exists");
    }
    drop(open);

    let command = quote("mkdir /db/db.lock && serve 3000");
    node.ok(&format!(
        "service create --name writer --mount {} app sh -c {command}",
        mount("")
    ));
    let refused = python("0").output().unwrap();
    assert_contains(
        &String::from_utf8_lossy(&refused.stderr),
        "database is locked",
    );
    node.ok("service rm writer");
    wait_until("the lock has ended", || {
        python("0").output().unwrap().status.success()
    });
}

#[test]
fn why_names_the_task_that_keeps_others_from_a_database() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let shared = "--share-volumes --mount type=volume,source=data,target=/data app sh -c";
    let hold = quote("mkdir /data/db.lock && sleep 600");
    node.ok(&format!(
        "service create -d --name export --mode replicated-job {shared} {hold}"
    ));
    let ask =
        quote("while ! test -d /data/db.lock; do sleep 0.1; done; mkdir /data/db.lock; serve 3000");
    node.ok(&format!("service create --name web {shared} {ask}"));

    for name in ["", "web"] {
        says(
            node,
            name,
            &[
                "Task export.",
                "lock of a SQLite database",
                "service rm export",
            ],
        );
    }
    node.ok("service rm export");
    wait_until("the lock is forgotten", || {
        !node.ok("why web").contains("lock")
    });
}

#[test]
fn another_entrypoint_does_not_get_the_command_of_the_service() {
    let cluster = cluster();
    let compose = compose(
        &cluster,
        "services: {web: {image: app, command: echo purge-all}}",
    );
    let run = |rest: &str| cluster.nodes[0].ok(&format!("{compose} run {rest}"));

    assert_eq!(run("web").trim(), "purge-all");
    assert_eq!(run("--entrypoint 'echo own' web").trim(), "own");
    assert_eq!(run("--entrypoint 'echo own' web word").trim(), "own word");
}

#[test]
fn commands_reach_a_deployed_stack_and_its_preview() {
    let cluster = cluster();
    let node = &cluster.nodes[0];
    let folder = cluster.folder().join("shop");
    std::fs::create_dir(&folder).unwrap();
    let write = |name: &str, text: &str| std::fs::write(folder.join(name), text).unwrap();
    write(
        "compose.yml",
        "{services: {web: {image: app, environment: {NAME: development}, volumes: ['data:/data'], ports: ['8000:3000'],
          x-minicloud: {share_volumes: true}}, cache: {image: redis}}, volumes: {data: {}}}",
    );
    write("token.txt", "sesame");
    write(
        "compose.production.yml",
        "{services: {web: {environment: {NAME: production}, secrets: [token]}}, secrets: {token: {file: token.txt}}}",
    );
    write(
        "compose.preview.yml",
        "services: {web: {environment: {NAME: branch}}}",
    );
    let at = format!("--project-directory {}", quote(&folder));
    let compose = |rest: &str| node.ok(&format!("compose {at} {rest}"));

    node.ok(&format!("deploy {at}"));
    compose("exec web sh -c 'nc -z cache 6379 && echo $NAME $(cat /run/secrets/token) > note'");
    assert_eq!(
        node.http(8000, "/app/note").unwrap().1,
        "production sesame\n"
    );
    compose("run -e MORE=! web sh -c 'echo $NAME$MORE > /data/one'");
    assert_eq!(node.http(8000, "/data/one").unwrap().1, "production!\n");
    assert_eq!(compose("run --entrypoint 'echo own' web").trim(), "own");

    node.ok(&format!("deploy {at} --preview pr-1"));
    node.ok("service update --idle-timeout 200ms shop-pr-1_web");
    wait_until("the preview sleeps", || {
        node.ok("why shop-pr-1_web").contains("sleeps")
    });
    for verb in ["exec", "run"] {
        let printed = compose(&format!(
            "-p shop-pr-1 {verb} web sh -c 'echo $NAME; ls /data'"
        ));
        assert_eq!(printed.trim(), "branch");
    }

    for (verb, advice) in [
        ("down", "stack rm shop"),
        ("stop", "stack services shop"),
        ("run --build web", "--build"),
        ("--env-file /dev/null run web", "'-p shop'"),
    ] {
        assert_contains(&node.refused(&format!("compose {at} {verb}")), advice);
    }
    assert_eq!(node.rows("service ls").len(), 4);
}

#[test]
fn why_names_an_external_server_that_is_down() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let server = TcpListener::bind((node.ip, 0)).unwrap();
    let address = server.local_addr().unwrap();
    node.ok(&format!(
        "service create --name db --external {address} -p 8000:80"
    ));

    drop(server);
    assert_eq!(node.http(8000, "/"), None);
    says(
        node,
        "db",
        &[
            &format!("the server at {address}"),
            "no connection for",
            "Start that server",
        ],
    );
}

#[test]
fn braces_in_a_variable_reach_the_task() {
    let cluster = cluster();
    let compose = compose(
        &cluster,
        "services: {web: {image: app, environment: {PASSWORD: 'a{{b9', SUBJECT: 'Dear {{name}}'}}}",
    );
    let printed = cluster.nodes[0].ok(&format!("{compose} run --rm web printenv PASSWORD SUBJECT"));
    assert_eq!(printed.trim(), "a{{b9\nDear {{name}}");
}

#[test]
fn up_runs_a_job_again_and_restart_refuses_a_changed_secret() {
    let cluster = cluster();
    let (node, secret) = (&cluster.nodes[0], cluster.folder().join("key"));
    std::fs::write(&secret, "old").unwrap();
    let compose = compose(
        &cluster,
        "services:
           migrate: {image: app, command: sh -c 'echo ran >> /out/log', volumes: ['./out:/out']}
           web: {image: app, secrets: [key], depends_on: {migrate: {condition: service_completed_successfully}}}
         \nsecrets: {key: {file: key}}",
    );
    for _ in 0..2 {
        node.ok(&format!("{compose} up -d"));
    }
    let log = std::fs::read_to_string(cluster.folder().join("out/log"));
    assert_eq!(log.unwrap(), "ran\nran\n");

    node.ok(&format!("{compose} restart web"));
    std::fs::write(&secret, "new").unwrap();
    assert_contains(
        &node.refused(&format!("{compose} restart web")),
        "'key' has changed",
    );
}
