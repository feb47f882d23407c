//! Deployments that meet or break off, their history, and the snapshot before migrations.
use rustix::process::Signal;
use serde_json::{Value, json};

use super::Desk;
use crate::connect::routes::site::assert_contains;
use crate::support::laptop::Laptop;
use crate::support::programs::{Background, installed, output};
use crate::support::{Cluster, DNS_PORT, guest, quote, wait_for};

const NOWHERE: &str = "node.hostname==none";

impl Desk {
    /// Writes services of which each depends on the one before it. One with the name `stuck` finds no node.
    fn write_version(&self, version: &str, names: &[&str]) {
        let mut services = json!({});
        for (at, name) in names.iter().enumerate() {
            let constraints = Vec::from_iter((*name == "stuck").then_some(NOWHERE));
            let quickly = json!({"monitor": "300ms"});
            services[name] = json!({
                "image": "hasher", "environment": {"VERSION": version}, "depends_on": names[..at], "secrets": ["key"],
                "deploy": {"placement": {"constraints": constraints}, "update_config": quickly, "rollback_config": quickly},
            });
        }
        self.write("key", format!("key of {version}"));
        let file = json!({"services": services, "secrets": {"key": {"file": "key"}}});
        self.write("compose.yml", file.to_string());
    }

    fn start(&self, command: &str) -> Background {
        let mut shell = std::process::Command::new("sh");
        let minicloud = self.node().command(command);
        shell
            .args(["-c", r#"exec "$@" 2>&1"#, "sh"])
            .arg(minicloud.get_program())
            .args(minicloud.get_args());
        shell.current_dir(&self.folder);
        Background::start(shell)
    }

    fn versions(&self) -> Vec<String> {
        let version = |name: &String| {
            let service = &self.node().rows(&format!("service inspect {name}"))[0];
            format!(
                "{name}={}",
                service["spec"]["task"]["env"]["VERSION"].as_str().unwrap()
            )
        };
        self.names("service").iter().map(version).collect()
    }

    /// Waits for the end of a deployment.
    fn result(&self, number: u64) -> Value {
        wait_for("the deployment ends", || {
            let row = self.node().json(&format!("stack history shop {number}"))?;
            Some(row["state"].clone()).filter(|_| !row["ended_at_ms"].is_null())
        })
    }
}

#[test]
fn a_failing_deployment_does_not_replace_the_one_that_fixes_it() {
    let desk = Desk::new();
    desk.write_version("1", &["a", "b"]);
    desk.ok("deploy");

    desk.write_version("2", &["a", "b", "stuck"]);
    let mut failing = desk.start("deploy --timeout 10m");
    failing.line_with("Service shop_stuck  created");
    desk.write_version("3", &["a", "b"]);
    let mut fixing = desk.start("deploy");
    fixing.line_with("Waiting for deployment 2 of shop");
    assert_contains(
        &desk.refused("stack rollback shop"),
        "deployment 2 of shop has not ended",
    );

    assert_contains(
        &desk.ok("stack cancel shop"),
        "Deployment 2 of shop was taken back",
    );
    assert_contains(
        &failing.line_with("error: "),
        "was rolled back: a user on node1 has cancelled it",
    );
    assert_eq!((failing.code(), fixing.code()), (Some(1), Some(0)));
    assert_eq!(desk.versions(), ["shop_a=3", "shop_b=3"]);
    assert_contains(
        &desk.refused("stack cancel shop"),
        "has no running deployment",
    );
}

#[test]
fn a_deployment_ends_or_is_taken_back_without_its_command() {
    let desk = Desk::new();
    desk.write_version("1", &["a", "b"]);
    desk.ok("deploy");

    for (number, version, names, result) in [
        (2, "2", &["a", "b"][..], "succeeded"),
        (3, "3", &["a", "b", "stuck"], "taken_back"),
    ] {
        desk.write_version(version, names);
        let command = desk.start(if number == 2 {
            "deploy"
        } else {
            "deploy --timeout 3s"
        });
        command.line_with("Service shop_a  updated");
        command.signal(Signal::KILL);
        assert_eq!(desk.result(number), result);
        assert_eq!(desk.versions(), ["shop_a=2", "shop_b=2"]);
    }
    assert_contains(&desk.ok("stack history shop 3"), "makes no progress");

    // As in Docker, this command takes nothing back.
    desk.write_version("4", &["a", "stuck", "b"]);
    desk.refused("stack deploy -c compose.yml --timeout 3s shop");
    let problems = String::from_utf8(desk.node().cli("why").stdout).unwrap();
    assert_contains(&problems, "Deployment 4 of shop has failed halfway");
    desk.ok("stack rollback shop");
    assert_eq!(desk.versions(), ["shop_a=2", "shop_b=2"]);
    assert!(
        !String::from_utf8(desk.node().cli("why").stdout)
            .unwrap()
            .contains("halfway")
    );
}

#[test]
fn the_next_leader_completes_a_deployment() {
    let mut cluster = Cluster::with_managers(3);
    let leader = wait_for("there is a leader", || cluster.leader(0));
    cluster.nodes.swap(leader, 2);
    let folder = cluster.folder().join("shop");
    let desk = Desk { cluster, folder };
    desk.write_version("1", &["a", "stuck", "b"]);
    let file = std::fs::read_to_string(desk.folder.join("compose.yml")).unwrap();
    desk.write(
        "compose.yml",
        file.replace(NOWHERE, "node.labels.ready==yes"),
    );

    let mut command = desk.start("deploy");
    command.line_with("Service shop_stuck  created");
    desk.cluster.nodes[2].kill();
    wait_for("the label is set", || {
        let update = desk.node().cli("node update --label-add ready=yes self");
        update.status.success().then_some(())
    });
    command.line_with("Deployed shop");
    assert_eq!(command.code(), Some(0));
    assert_eq!(desk.versions(), ["shop_a=1", "shop_b=1", "shop_stuck=1"]);
}

#[test]
fn a_rollback_has_the_image_and_the_secret_of_its_time() {
    if !installed(&["git"]) {
        return;
    }
    let desk = Desk::new();
    let write = |program: &str, key: &str| {
        desk.write("app.wasm", std::fs::read(guest(program)).unwrap());
        desk.write("key", key);
        let deploy = "deploy: {update_config: {monitor: 300ms}}";
        let app =
            format!("image: ./app.wasm, secrets: [key], environment: {{TOKEN: {key}}}, {deploy}");
        desk.write(
            "compose.yml",
            format!("{{services: {{app: {{{app}}}}}, secrets: {{key: {{file: key}}}}}}"),
        );
    };
    let git = |arguments: &str| {
        let identity = "-c user.name=test -c user.email=test@localhost";
        output(&format!(
            "git -C {} {identity} {arguments}",
            quote(&desk.folder)
        ))
    };

    write("test_http3", "sesame");
    for arguments in ["init -q", "add .", "commit -q -m first"] {
        git(arguments);
    }
    desk.ok("deploy");
    let first = desk.node().rows("service inspect shop_app")[0]["spec"]["task"].clone();
    for key in ["second", "third"] {
        write("test_http2", key);
        desk.ok("deploy");
    }
    desk.ok("image prune");

    let commit = git("rev-parse HEAD");
    let history = desk.node().rows("stack history shop");
    assert_eq!(history[0]["origin"]["commit"], commit.trim());
    assert_eq!(
        history[1]["origin"]["commit"],
        format!("{}-dirty", commit.trim())
    );
    assert!(!json!(history).to_string().contains("sesame"));

    assert_contains(
        &desk.ok("stack rollback shop 1"),
        "Rolled back shop to deployment 1",
    );
    assert_eq!(
        desk.node().rows("service inspect shop_app")[0]["spec"]["task"],
        first
    );
    assert_contains(&desk.ok("stack history shop"), "rollback to 1");
    assert_contains(
        &desk.refused("stack rollback shop 9"),
        "shop has no deployment 9",
    );

    desk.ok("secret rm shop_key_2");
    assert_contains(
        &desk.refused("stack rollback shop 2"),
        "'shop_key_2' no longer exists",
    );
    desk.ok("stack rm shop");
    assert!(desk.names("secret").is_empty());
    assert_contains(&desk.refused("stack history shop"), "no such stack: shop");
}

#[test]
fn only_the_owners_of_a_stack_read_the_log_in_its_history() {
    let desk = Desk::new();
    let owner = Laptop::of_user(desk.node(), "--role deployer --stack shop ci");
    let app = json!({"image": guest("test-cli2"), "command": "panic", "environment": {"TOKEN": "sesame"}});
    let file = quote(json!({"name": "shop", "services": {"app": app}}).to_string());
    owner.refused(
        &format!("echo {file} > compose.yml; minicloud deploy"),
        "was rolled back",
    );
    assert_contains(&owner.ok("minicloud stack history shop 1"), "shop_app.1 | ");

    for user in [
        "--role viewer support",
        "--role deployer --stack bank bank-ci",
    ] {
        let other = Laptop::of_user(desk.node(), user);
        let shown = other.ok("minicloud stack history --format json shop 1");
        let row: Value = serde_json::from_str(&shown).unwrap();
        assert_eq!(
            (&row["origin"]["user"], &row["failure"]["log"]),
            (&json!("ci"), &json!([]))
        );
        assert!(!shown.contains("sesame"), "{shown}");
    }
}

#[test]
fn new_migrations_get_a_snapshot_that_outlasts_their_failures() {
    let desk = Desk::new();
    let quickly = json!({"update_config": {"monitor": "300ms"}});
    let services = json!({
        "db": {"image": "sqlite", "volumes": ["data:/data"], "deploy": quickly},
        "migrate": {
            "build": "migrations", "environment": {"DATABASE_URL": "http://db"}, "depends_on": ["db"],
            "restart": "no", "deploy": {"mode": "replicated-job"},
        },
        "web": {"image": "hasher", "deploy": quickly, "depends_on": {"migrate": {"condition": "service_completed_successfully"}}},
    });
    desk.write(
        "compose.yml",
        json!({"services": services, "volumes": {"data": {}}}).to_string(),
    );
    desk.write(
        "migrations/1.sql",
        "CREATE TABLE notes (text); INSERT INTO notes VALUES ('kept');",
    );
    desk.ok("deploy");
    assert!(
        !desk.ok("deploy").contains("Snapshot"),
        "no migration is new"
    );

    desk.write("migrations/2.sql", "DROP TABLE notes;");
    desk.write("migrations/3.sql", "SELEKT;");
    let advice = "minicloud volume restore --force shop_data@deploy-3";
    assert_contains(&desk.refused("deploy"), advice);
    for _ in 0..4 {
        desk.refused("deploy");
    }
    assert!(!desk.refused("deploy --no-snapshot").contains("napshot"));
    let kept =
        ["deploy-3", "deploy-5", "deploy-6", "deploy-7"].map(|name| format!("shop_data@{name}"));
    assert_eq!(desk.names("volume snapshot"), kept);
    assert_contains(&desk.ok("stack history shop 3"), "3.sql:1");

    desk.ok(advice.trim_start_matches("minicloud "));
    let rows = wait_for("the database answers", || {
        let answer = desk.node().cli("sql shop_db 'SELECT text FROM notes'");
        answer.status.success().then_some(answer.stdout)
    });
    assert_eq!(rows, b"text\nkept\n");
}

#[test]
fn a_database_that_a_new_job_reaches_gets_a_snapshot_or_a_warning() {
    let desk = Desk::new();
    desk.write("bound/empty", "");
    desk.ok("network create shared");
    desk.ok("service create -d --name other --replicas 0 --network shared sqlite");
    let bound = format!("{}:/data", desk.folder.join("bound").display());
    desk.ok(
        "service create -d --name shop_db --replicas 0 --network shared --label com.docker.stack.namespace=shop \
         --mount type=volume,source=shop_{{.Task.Slot}},target=/data sqlite",
    );
    let services = json!({
        "main": {"image": "sqlite"},
        "bound": {"image": "sqlite", "volumes": [bound], "deploy": {"replicas": 0}},
        "migrate": {
            "build": "migrations", "environment": {"DATABASE_URL": "http://main"}, "depends_on": ["main"],
            "restart": "no", "deploy": {"mode": "replicated-job"}, "networks": ["default", "shared"],
        },
    });
    let file = json!({"services": services, "networks": {"shared": {"external": true}}});
    desk.write("compose.yml", file.to_string());
    desk.write("migrations/1.sql", "CREATE TABLE notes (text);");

    let first = desk.ok("deploy");
    assert_contains(&first, "the database other is not part of shop");
    assert_contains(
        &first,
        "the bind mount /data of shop_bound gets no snapshot",
    );
    assert_contains(&first, "the volume of shop_db has a placeholder");
    assert!(!desk.ok("deploy").contains("napshot"), "no job is new");

    desk.ok("service scale shop_db=1");
    desk.write("migrations/2.sql", "DROP TABLE notes;");
    desk.ok("deploy");
    assert_contains(&desk.names("volume snapshot").join(" "), "shop_1@deploy-4");
}

#[test]
fn a_backup_from_the_middle_of_a_deployment_does_not_continue_it() {
    let desk = Desk::new();
    desk.write_version("1", &["a", "b"]);
    desk.ok("deploy");
    desk.write_version("2", &["a", "stuck", "b"]);
    let command = desk.start("deploy --timeout 10m");
    command.line_with("Service shop_stuck  created");

    desk.write("passphrase", "correct horse");
    desk.ok("backup create --passphrase-file passphrase cloud.backup");
    command.signal(Signal::KILL);
    desk.ok("leave --force");
    desk.ok(&format!(
        "init --from-backup cloud.backup --passphrase-file passphrase --listen-addr {ip}:2377 --dns-addr {ip}:{DNS_PORT}",
        ip = desk.node().ip
    ));

    assert_eq!(desk.result(2), "failed");
    assert_contains(&desk.ok("stack history shop 2"), "restored from a backup");
    let problems = String::from_utf8(desk.node().cli("why").stdout).unwrap();
    assert_contains(&problems, "Deployment 2 of shop has failed halfway");
    desk.ok("stack rollback shop");
    assert_eq!(desk.versions(), ["shop_a=1", "shop_b=1"]);
}
