//! `init --ssh` and `node add` with other shells, login scripts, a strict `sudo` and a private network.
use crate::support::laptop::Laptop;
use crate::support::namespace::Namespace;
use crate::support::programs::{installed, minicloud};
use crate::support::servers::Servers;
use crate::support::{quote, wait_until};

/// Takes the place of `ssh`, and gives the command to a login shell as `sshd` does. The folders into which a command
/// could install are small and temporary.
const SSH: &str = r#"for line; do :; done
case " $* " in *" -T "*) ;; *) exit 0 ;; esac
printf '{ welcome'; printf 'error: no motd' >&2
unshare --mount sh -ec '
    mount -t tmpfs none /run; mkdir -p /run/systemd/system
    mount -t tmpfs -o "$VAR" none /var/lib; mount -t tmpfs -o "$BIN" none /usr/local/bin
    exec "$LOGIN_SHELL" -c "$0"' "$line"
code=$?; printf bye; echo bye >&2; exit $code
"#;

#[test]
fn any_login_shell_runs_the_scripts_and_its_own_output_is_ignored() {
    let shells = ["tcsh", "fish", "zsh", "bash"];
    let Some(namespace) = Namespace::create("laptop").filter(|_| installed(&shells)) else {
        return;
    };
    let laptop = Laptop::new(Some(&namespace));
    std::fs::write(laptop.home().join("ssh"), SSH).unwrap();

    for shell in shells {
        for (var, bin, reason) in [
            ("size=16k", "size=16k", "is full: only 16 KiB are free"),
            ("size=8m", "size=16k", "bin: No space left on device"),
            ("size=8m", "noexec", "bin is mounted with noexec"),
            ("size=8m", "size=8m", "no binary of minicloud"),
        ] {
            laptop.refused(
                &format!(
                    "LOGIN_SHELL={shell} VAR={var} BIN={bin} MINICLOUD_SSH='sh ssh' \
                     minicloud init --ssh root@server --binary /bin/cat"
                ),
                reason,
            );
        }
    }
}

#[test]
#[ignore = "boots servers; cargo xtask test --full runs it"]
fn strict_servers_on_a_private_network_join_or_say_why_not() {
    let Some(mut world) = Servers::start(3, &minicloud()) else {
        return;
    };
    let (laptop, machines, servers) = (&world.laptop, &world.machines, &world.servers);
    let names = || laptop.ok("minicloud node ls --format '{{.Hostname}}' | sort | xargs");
    let has_node = |index: usize| {
        servers[index]
            .root
            .join("var/lib/minicloud/node.json")
            .exists()
    };
    // The nodes use IPv6, which the laptop does not have.
    machines.hub.ip("addr del fd77::100/64 dev switch");
    let block_laptop = |number: usize| {
        for protocol in ["udp", "tcp"] {
            let rule = format!("-A INPUT -s 10.77.0.100 -p {protocol} --dport 2377 -j DROP");
            machines.filter(number, &rule);
        }
    };
    for server in servers {
        server.ok(
            "echo 'printf {; umask 077' | tee /root/.bashrc ~admin/.bashrc; rmdir /usr/local/bin",
        );
    }

    let init = "minicloud init --ssh root@server1 --advertise-addr fd77::1";
    block_laptop(1);
    laptop.refused(init, "no manager answers");
    assert!(!has_node(0));
    machines.heal();
    laptop.ok(init);
    laptop.ok("minicloud context rm -f server1");
    assert!(laptop.ok(init).contains("is already initialized"));

    let sudoers =
        |text: &str| servers[1].ok(&format!("echo {} > /etc/sudoers.d/admin", quote(text)));
    let add = "minicloud node add admin@server2";
    sudoers("admin ALL=ALL");
    laptop.refused(add, "a password is required; log in as root, or add");
    sudoers("Defaults requiretty\nadmin ALL=NOPASSWD: ALL");
    laptop.refused(add, "'Defaults:admin !requiretty'");

    sudoers("Defaults secure_path=/usr/bin, umask=0077\nadmin ALL=NOPASSWD: ALL");
    block_laptop(2);
    laptop.refused(add, "this machine cannot reach the manager");
    assert!(!has_node(1) && names() == "server1\n");
    machines.heal();

    // A failure must not remove another node of root.
    let other = "minicloud --data-dir /root/other";
    servers[1].ok(&format!("{other} init --listen-addr 127.0.0.9:2400"));
    laptop.refused(
        &format!("{add} --advertise-addr 10.77.0.66"),
        "cannot reach this node",
    );
    servers[1].ok(&format!("{other} leave --force"));

    sudoers("admin ALL=NOPASSWD: /usr/local/bin/minicloud");
    assert!(laptop.ok(add).contains("joined the cluster as a manager"));
    assert!(laptop.ok(add).contains("has already joined"));
    laptop.refused(init, "already has a node of the cluster");

    // The third server is installed again.
    let add = "minicloud node add root@server3";
    laptop.ok(add);
    servers[2].ok("systemctl stop minicloud; rm -r /var/lib/minicloud");
    wait_until("the node is down", || {
        laptop.ok("minicloud node ls").contains("Down")
    });
    let old = laptop.ok("minicloud node ls -q --filter name=server3");
    let commands = ["demote", "rm"].map(|verb| format!("minicloud node {verb} {}", old.trim()));
    laptop.refused(add, &format!("'{}'", commands.join("' and '")));
    laptop.ok(&commands.join("; "));
    assert!(laptop.ok(add).contains("joined the cluster as a manager"));
    assert_eq!(names(), "server1 server2 server3\n");

    laptop.ok("minicloud user create -q ci | minicloud login --name ci - server1");
    world.servers[0].pull_plug();
    laptop.ok("minicloud --context server1 network create one; minicloud --context ci network inspect one");
}
