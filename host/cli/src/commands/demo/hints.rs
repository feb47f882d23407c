//! The commands that the demo invites the user to try. They are short enough to type.
use super::deploy::VOLUME;
use super::nodes::DemoNodes;
use crate::local_node::data_dir::{self, Choice, process_id, program};
use crate::terminal::output::say;
use crate::terminal::shell::shell_word;

const COMMANDS: [&str; 10] = [
    "service ls",
    "service scale worker=10",
    "service logs -f worker",
    "why worker",
    "service scale rng=3",
    "dashboard",
    "top",
    "node ls",
    "volume ls",
    "service update --autoscale 1:20 rng",
];

pub(super) async fn print(nodes: &DemoNodes) -> anyhow::Result<()> {
    say!("Try these commands in another terminal:");
    let program = program();
    if program != "minicloud" {
        say!("  alias minicloud={}", shell_word(&program));
    }

    let first = nodes.first_folder();
    let is_chosen = Choice::new(None)
        .for_running()
        .is_ok_and(|chosen| chosen == first);
    let flag = if is_chosen {
        String::new()
    } else {
        data_dir::flag(&first)
    };
    for command in COMMANDS {
        say!("  minicloud{flag} {command}");
    }

    invite_to_kill(nodes).await
}

/// Shows how to kill the node of redis, if the others can continue without it.
async fn invite_to_kill(nodes: &DemoNodes) -> anyhow::Result<()> {
    let volume = nodes.client().await?.volume(VOLUME).await?.summary;
    let Some(node) = volume.node.filter(|_| nodes.count() >= 3) else {
        return Ok(());
    };

    let folder = nodes.first_folder().with_file_name(&node);
    if let Some(process) = process_id(&folder) {
        say!("\nRedis keeps the coins on three nodes. Kill its node, and start it again later:");
        say!("  kill -9 {}", process.as_raw_nonzero());
        say!("  minicloud{} start", data_dir::flag(&folder));
    }
    Ok(())
}
