//! Secrets and configs on real nodes: tasks read them, updates replace them, and no disk contains a
//! secret in plain text.
use std::io::Write;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::support::{Cluster, Node, guest, quote, wait_until};

const PASSWORD: &str = "correct horse battery staple";
const SECOND_PASSWORD: &str = "an even better passphrase";

/// Creates a secret or a config, as `kind` says, from standard input.
fn create(node: &Node, kind: &str, name: &str, content: &str) {
    let mut child = node
        .command(&format!("{kind} create --label stage=test {name} -"))
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = child.stdin.take().unwrap();
    stdin.write_all(content.as_bytes()).unwrap();
    drop(stdin);

    let output = child.wait_with_output().unwrap();
    assert!(
        output.status.success() && output.stdout.len() > 12,
        "{output:?}"
    );
}

/// The files in this folder that contain the text.
fn grep(folder: &Path, text: &str) -> String {
    let output = Command::new("grep")
        .args(["-r", "-l", "-a", "-F", text])
        .arg(folder)
        .output()
        .unwrap();
    String::from_utf8_lossy(&output.stdout).into_owned()
}

/// Checks that no file of a node contains the text. The tasks of these tests print what they read,
/// so this removes their logs first.
#[track_caller]
fn check_no_file_contains(node: &Node, text: &str) {
    let logs = node.data_dir.join("logs");
    if logs.exists() {
        std::fs::remove_dir_all(logs).unwrap();
    }
    assert_eq!(grep(&node.data_dir, text), "", "on {}", node.ip);
}

/// The lines that the tasks of a service have printed.
fn log(node: &Node, service: &str) -> Vec<String> {
    node.ok(&format!("service logs --raw {service}"))
        .lines()
        .map(str::to_owned)
        .collect()
}

#[test]
fn tasks_on_every_node_read_secrets_and_no_disk_has_them_in_plain_text() {
    let mut cluster = Cluster::with_workers(1);
    create(&cluster.nodes[0], "secret", "password", PASSWORD);
    create(&cluster.nodes[0], "config", "settings", "colour = blue\n");
    // A manager that joins later gets the key together with its certificate.
    cluster.join("manager");
    let node = &cluster.nodes[2];
    let image = quote(guest("test-cli2"));

    node.ok(&format!(
        "service create -d --name secret --mode global --restart-condition none \
         --secret password {image} cat /run/secrets/password"
    ));
    wait_until("the secret is read on every node", || {
        log(node, "secret") == [PASSWORD; 3]
    });
    node.ok(&format!(
        "service create -d --name config --mode global --restart-condition none \
         --config source=settings,target=/etc/app/settings.toml,mode=0400 \
         {image} cat /etc/app/settings.toml"
    ));
    wait_until("the config is read on every node", || {
        log(node, "config") == ["colour = blue"; 3]
    });

    node.ok("service rm secret config");
    for node in &cluster.nodes {
        check_no_file_contains(node, PASSWORD);
    }

    let has_key = |node: &Node| {
        std::fs::read_dir(node.data_dir.join("identity"))
            .unwrap()
            .any(|file| {
                let name = file.unwrap().file_name();
                name.to_string_lossy().starts_with("seal-")
            })
    };
    let [manager, worker, second_manager] = &cluster.nodes[..] else {
        panic!("the cluster has three nodes")
    };
    assert!(has_key(manager) && has_key(second_manager));
    assert!(!has_key(worker));
}

#[test]
fn a_secret_is_never_shown_and_cannot_be_removed_while_it_is_used() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(node, "secret", "password", PASSWORD);
    create(node, "config", "settings", "colour = blue\n");
    node.ok("service create --name web --secret password --config settings --replicas 2 rng");

    for command in [
        "secret inspect password",
        "secret inspect --pretty password",
        "secret ls",
        "secret ls --format json",
        "service inspect web",
        "service inspect --pretty web",
    ] {
        let text = node.ok(command);
        assert!(
            text.contains("password") && !text.contains(PASSWORD) && !text.contains("\"data\""),
            "{command}: {text}"
        );
    }
    let shown = node.ok("secret inspect --pretty password");
    assert!(shown.contains("Services:  web"), "{shown}");
    let shown = node.ok("config inspect --pretty settings");
    assert!(shown.ends_with("Data:\ncolour = blue\n"), "{shown}");

    let error = node.refused("secret rm password");
    assert!(
        error.contains("secret 'password' is used by service 'web'"),
        "{error}"
    );
    let error = node.refused("config rm settings");
    assert!(error.contains("is used by service 'web'"), "{error}");

    node.ok("service update --secret-rm password --config-rm settings web");
    node.ok("secret rm password");
    node.ok("config rm settings");
}

#[test]
fn only_the_labels_of_a_secret_can_change() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(node, "secret", "password", PASSWORD);
    create(node, "config", "settings", "colour = blue\n");

    let listed = node.ok("secret ls -q --filter label=stage");
    assert_eq!(listed.lines().count(), 1);
    node.ok("secret update --label-add stage=live --label-add x password");
    assert_eq!(node.rows("secret ls")[0]["labels"]["stage"], "live");
    let error = node.refused("config create settings /dev/null");
    assert!(
        error.contains("already exists, and its content cannot change"),
        "{error}"
    );

    let large = cluster.folder().join("large");
    std::fs::write(&large, vec![b'x'; (500 << 10) + 1]).unwrap();
    let error = node.refused(&format!("secret create large {}", quote(&large)));
    assert!(error.contains("the maximum is 512000 bytes"), "{error}");
    let error = node.refused("service create --secret absent rng");
    assert!(
        error.contains("no such secret: absent; create it with"),
        "{error}"
    );
    let error = cluster.nodes[1].refused("secret ls");
    assert!(error.contains("run this on a manager"), "{error}");
}

#[test]
fn a_task_in_the_foreground_can_read_secrets() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    let image = quote(guest("test-cli2"));
    create(node, "secret", "password", PASSWORD);
    create(node, "config", "settings", "colour = blue\n");

    for host in ["node1", "node2"] {
        let read = |path: &str| {
            node.ok(&format!(
                "run --rm --constraint node.hostname=={host} --secret password \
                 --config source=settings,target=/etc/app.conf {image} cat {path}"
            ))
        };
        let secret = read("/run/secrets/password");
        assert_eq!(secret.trim_end(), PASSWORD, "on {host}");
        assert_eq!(read("/etc/app.conf"), "colour = blue\n", "on {host}");
    }

    let error = node.refused(&format!("run --rm --secret absent {image}"));
    assert!(
        error.contains("no such secret: absent; create it with"),
        "{error}"
    );
}

#[test]
fn an_update_replaces_a_secret_and_a_restarted_node_still_has_it() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    create(node, "secret", "password", PASSWORD);
    create(node, "secret", "password-2", SECOND_PASSWORD);
    node.ok(&format!(
        "service create -d --name read --restart-condition none \
         --secret source=password,target=it {} cat /run/secrets/it",
        quote(guest("test-cli2"))
    ));
    wait_until("a task reads the first password", || {
        log(node, "read") == [PASSWORD]
    });

    let count_second = || {
        let mut lines = log(node, "read");
        lines.retain(|line| line == SECOND_PASSWORD);
        lines.len()
    };
    node.ok("service update -d --secret-rm password --secret-add source=password-2,target=it read");
    wait_until("a task reads the second password", || count_second() == 1);
    node.ok("secret rm password");

    // The node reads the key from its disk and the sealed secret from the cluster state.
    node.kill();
    node.ok("start");
    node.ok("service update -d --force read");
    wait_until("another task reads the second password", || {
        count_second() == 2
    });

    for node in &cluster.nodes {
        check_no_file_contains(node, PASSWORD);
        check_no_file_contains(node, SECOND_PASSWORD);
    }
}

/// Writes a compose file whose secret comes from the file `token.txt`. Its config contains this
/// colour. Returns the path, quoted for a command line.
fn write_project(cluster: &Cluster, colour: &str) -> String {
    let text = format!(
        "services:
  secret:
    image: {image}
    command: [cat, /run/secrets/token]
    secrets: [token]
    deploy: {{restart_policy: {{condition: none}}}}
  config:
    image: {image}
    command: [cat, /etc/app.conf]
    configs: [{{source: app, target: /etc/app.conf}}]
    deploy: {{restart_policy: {{condition: none}}}}
secrets: {{token: {{file: ./token.txt}}}}
configs: {{app: {{content: 'colour = {colour}'}}}}
",
        image = guest("test-cli2").display()
    );
    let path = cluster.folder().join("compose.yml");
    std::fs::write(&path, text).unwrap();
    quote(path)
}

fn write_token(cluster: &Cluster, token: &str) {
    std::fs::write(cluster.folder().join("token.txt"), token).unwrap();
}

/// The names of all secrets or configs.
fn names(node: &Node, kind: &str) -> Vec<String> {
    node.rows(&format!("{kind} ls"))
        .iter()
        .map(|row| row["name"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn a_stack_creates_a_new_secret_when_its_file_changes() {
    let cluster = Cluster::with_workers(1);
    let node = &cluster.nodes[0];
    write_token(&cluster, PASSWORD);
    let file = write_project(&cluster, "blue");
    let deploy = || node.ok(&format!("stack deploy -c {file} shop"));

    deploy();
    wait_until("the secret is read", || {
        log(node, "shop_secret") == [PASSWORD]
    });
    wait_until("the config is read", || {
        log(node, "shop_config") == ["colour = blue"]
    });
    assert_eq!(names(node, "secret"), ["shop_token"]);
    assert_eq!(names(node, "config"), ["shop_app"]);
    let unchanged = deploy();
    assert!(
        unchanged.contains("Unchanged: service shop_secret") && !unchanged.contains("Creating"),
        "{unchanged}"
    );

    write_token(&cluster, SECOND_PASSWORD);
    let changed = deploy();
    assert!(
        changed.contains("Creating secret shop_token_2")
            && changed.contains("Unchanged: service shop_config"),
        "{changed}"
    );
    wait_until("the new secret is read", || {
        log(node, "shop_secret").contains(&SECOND_PASSWORD.to_owned())
    });
    assert_eq!(
        names(node, "secret"),
        ["shop_token", "shop_token_2"],
        "a rollback needs the old one"
    );

    let error = node.refused("secret rm shop_token_2");
    assert!(
        error.contains("is used by service 'shop_secret'"),
        "{error}"
    );
    node.ok("stack rm shop");
    assert!(names(node, "secret").is_empty());
    assert!(names(node, "config").is_empty());
}

#[test]
fn a_stack_with_a_missing_external_secret_is_refused() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let path = cluster.folder().join("compose.yml");
    std::fs::write(
        &path,
        "services: {web: {image: rng, secrets: [absent]}}\nsecrets: {absent: {external: true}}\n",
    )
    .unwrap();

    let error = node.refused(&format!("stack deploy -c {} shop", quote(path)));
    assert!(
        error.contains("compose.yml:2")
            && error.contains("the external secret 'absent' does not exist"),
        "{error}"
    );
}

#[test]
fn a_compose_project_has_secrets_and_configs() {
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let node = &cluster.nodes[0];
    write_token(&cluster, PASSWORD);
    let file = write_project(&cluster, "green");
    node.ok(&format!(
        "compose -p shop -f {file} up -d --address {}",
        node.ip
    ));

    let logs = || node.ok("compose -p shop logs");
    wait_until("the secret and the config are read", || {
        let logs = logs();
        logs.contains(PASSWORD) && logs.contains("colour = green")
    });
    assert_eq!(names(node, "secret"), ["shop_token"]);

    write_project(&cluster, "red");
    node.ok(&format!("compose -p shop -f {file} up -d"));
    wait_until("the new config is read", || logs().contains("colour = red"));
    assert!(names(node, "config").contains(&"shop_app_2".to_owned()));
    node.ok(&format!("compose -p shop -f {file} down"));
}
