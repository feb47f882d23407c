//! The bytes that `deploy` sends from a laptop after an edit to one file, as a share of the image.
//!
//! A relay counts the packets of the whole command, with the handshake and the polling.
use std::net::{SocketAddr, UdpSocket};
use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::Duration;

use anyhow::{Context, ensure};

use super::new_project;
use crate::cluster::Cluster;
use crate::figure::{Figure, Unit};

/// The template, the file that is edited, and a text in it that reaches the image.
const EDITS: [(&str, &str, &str); 4] = [
    ("django", "notes/views.py", "Send JSON"),
    ("express", "src/notes.ts", "A note needs"),
    ("go", "notes.go", "A note needs"),
    ("axum", "src/page.rs", "No notes yet"),
];
/// Ethernet carries no larger packet. On loopback, QUIC would send probes of several times this size.
const PACKET_BYTES_MAX: usize = 1_472;
const PERCENT_AIM: f64 = 2.0;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for (template, file, text) in EDITS {
        let cluster = Cluster::with_managers(1)?;
        let (sent_bytes, image_bytes) = measure(&cluster, template, (file, text))?;
        let description = format!(
            "what deploy sends after an edit to the template {template}, of {:.1} MB",
            image_bytes / 1e6
        );
        let name = format!("upload-{template}").leak();
        let percent = vec![100.0 * sent_bytes / image_bytes];
        figures.push(
            Figure::new(name, description.leak(), Unit::Percent, percent).at_most(PERCENT_AIM),
        );
    }
    Ok(figures)
}

fn measure(
    cluster: &Cluster,
    template: &str,
    (file, text): (&str, &str),
) -> anyhow::Result<(f64, f64)> {
    let (node, project) = (&cluster.nodes[0], new_project(cluster, template)?);
    node.ok("update --http-port 7080 --https-port 7443")?;
    let token = node.ok("user create -q --role administrator laptop")?;
    let program = node.command("version")?.get_program().to_owned();
    let laptop = |words: &[&str]| {
        let output = Command::new(&program)
            .envs([("SECRET_KEY", "benchmark")])
            .env("XDG_CONFIG_HOME", cluster.folder())
            .current_dir(&project)
            .args(words)
            .output()?;
        ensure!(output.status.success(), "{words:?}: {output:?}");
        Ok(())
    };

    let relay = UdpSocket::bind((node.ip, 0))?;
    relay.set_read_timeout(Some(Duration::from_millis(100)))?;
    let (address, sent) = (relay.local_addr()?.to_string(), AtomicU64::new(0));
    let deploy_twice = || {
        laptop(&["login", token.trim(), &address])?;
        laptop(&["deploy"])?;
        edit(&project.join(file), text)?;
        sent.store(0, Ordering::Relaxed);
        laptop(&["deploy"])
    };
    let ended = AtomicBool::new(false);
    std::thread::scope(|scope| {
        scope.spawn(|| count(&relay, (node.ip, 2377).into(), &sent, &ended));
        let deployed = deploy_twice();
        ended.store(true, Ordering::Relaxed);
        deployed
    })?;

    let images = node.json("images")?;
    let own = images.as_array().into_iter().flatten();
    let own = own.filter(|image| image["bundled"] == false && image["named_at_ms"].is_u64());
    let largest = own.filter_map(|image| image["size"].as_u64()).max();
    let image_bytes = largest.context("the node has no image")?;
    Ok((sent.into_inner() as f64, image_bytes as f64))
}

fn edit(file: &Path, text: &str) -> anyhow::Result<()> {
    let source = std::fs::read_to_string(file)?;
    ensure!(source.contains(text), "{} lacks '{text}'", file.display());
    Ok(std::fs::write(
        file,
        source.replace(text, &format!("Sorry. {text}")),
    )?)
}

/// Passes packets between the node and the latest client, and counts the bytes of the client.
fn count(relay: &UdpSocket, node: SocketAddr, sent: &AtomicU64, ended: &AtomicBool) {
    let (mut client, mut packet) = (node, [0; 1 << 16]);
    while !ended.load(Ordering::Relaxed) {
        let Ok((length, from)) = relay.recv_from(&mut packet) else {
            continue;
        };
        if from == node {
            relay.send_to(&packet[..length], client).ok();
        } else if length <= PACKET_BYTES_MAX {
            client = from;
            sent.fetch_add(length as u64, Ordering::Relaxed);
            relay.send_to(&packet[..length], node).ok();
        }
    }
}
