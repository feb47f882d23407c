//! Commands that the user can paste to add another node on this machine.
use std::net::SocketAddr;
use std::path::{Path, PathBuf};

use crate::flags::address::NODE_PORT;
use crate::local_node::is_free;
use crate::terminal::shell::shell_word;

/// Highest number of a node on one machine.
const NODES_MAX: u8 = 250;

/// The first unused data directory beside `folder`, and the number of its node.
fn unused(folder: &Path) -> (u8, PathBuf) {
    let name = |number: u8| PathBuf::from(format!("{}-{number}", folder.display()));
    let number = (2..NODES_MAX)
        .find(|number| is_free(&name(*number)))
        .unwrap_or(NODES_MAX);
    (number, name(number))
}

/// The command that creates another cluster beside the node in `folder`.
pub(super) fn init(program: &str, folder: &Path) -> String {
    let (number, folder) = unused(folder);
    format!(
        "{program} --data-dir {} init --listen-addr 127.0.0.{number}:{NODE_PORT}",
        shell_word(&folder.display().to_string())
    )
}

/// The command that adds another node to a cluster, beside the node in `folder`.
pub(super) fn join(program: &str, folder: &Path, token: &str, manager: SocketAddr) -> String {
    let (number, folder) = unused(folder);
    let folder = shell_word(&folder.display().to_string());

    let other_port = NODE_PORT.saturating_add(u16::from(number) - 1);
    let listen = match (manager.ip().is_loopback(), manager) {
        (true, SocketAddr::V4(_)) => format!("--listen-addr 127.0.0.{number}:{}", manager.port()),
        // IPv6 has only one loopback address.
        (true, SocketAddr::V6(_)) => {
            format!("--listen-addr '[::1]:{other_port}' --ingress-addr 127.0.0.{number}")
        }
        // Other machines must reach the new node, so it uses the same IP address and another port.
        (false, _) => format!("--listen-addr 0.0.0.0:{other_port} --ingress-addr 127.0.0.{number}"),
    };

    format!(
        "{program} --data-dir {folder} join {listen} --token {} {}",
        shell_word(token),
        shell_word(&manager.to_string())
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_node_gets_its_own_directory_and_address() {
        let base = tempfile::tempdir().unwrap();
        let folder = base.path().join("n");
        let shown = folder.display();
        let manager = "127.0.0.1:2400".parse().unwrap();
        assert_eq!(
            join("mc", &folder, "T", manager),
            format!(
                "mc --data-dir {shown}-2 join --listen-addr 127.0.0.2:2400 --token T 127.0.0.1:2400"
            )
        );

        std::fs::create_dir(base.path().join("n-2")).unwrap();
        std::fs::write(base.path().join("n-2/node.json"), "").unwrap();
        assert_eq!(
            init("mc", &folder),
            format!("mc --data-dir {shown}-3 init --listen-addr 127.0.0.3:2377")
        );

        assert_eq!(
            join("mc", &folder, "T", "[::1]:2377".parse().unwrap()),
            format!(
                "mc --data-dir {shown}-3 join --listen-addr '[::1]:2379' --ingress-addr 127.0.0.3 --token T '[::1]:2377'"
            )
        );

        let elsewhere = join("mc", &folder, "T", "192.0.2.7:2377".parse().unwrap());
        assert_eq!(
            elsewhere,
            format!(
                "mc --data-dir {shown}-3 join --listen-addr 0.0.0.0:2379 --ingress-addr 127.0.0.3 --token T 192.0.2.7:2377"
            )
        );
    }
}
