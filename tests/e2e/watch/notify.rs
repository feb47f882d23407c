//! The messages that a webhook gets.
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};

use serde_json::Value;

use super::create;
use crate::support::s3::S3;
use crate::support::small_disk::SmallDisk;
use crate::support::{Cluster, TIMEOUT, quote, wait_at_most, wait_until};

#[derive(Default)]
struct Webhook {
    /// For example `firing node_down node3`.
    messages: Mutex<Vec<String>>,
    is_broken: AtomicBool,
}

impl Webhook {
    fn start(cluster: &Cluster) -> Arc<Webhook> {
        let (listener, webhook) = (
            TcpListener::bind((cluster.address(201), 0)).unwrap(),
            Arc::new(Webhook::default()),
        );
        let address = listener.local_addr().unwrap();
        let serving = webhook.clone();
        std::thread::spawn(move || {
            listener
                .incoming()
                .flatten()
                .for_each(|stream| drop(serving.answer(stream)))
        });

        let printed =
            cluster.nodes[0].ok(&format!("update --notify http://{address}/hooks/sesame"));
        assert_eq!(printed, format!("Notifications: http://{address}\n"));
        webhook.expect(&["test test"]);
        webhook
    }

    fn answer(&self, stream: std::net::TcpStream) -> std::io::Result<()> {
        let (mut stream, mut head) = (BufReader::new(stream), String::new());
        while !head.ends_with("\r\n\r\n") && stream.read_line(&mut head)? > 0 {}
        let length = head
            .lines()
            .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.unwrap_or(0)];
        stream.read_exact(&mut body)?;

        let is_accepted =
            head.starts_with("POST /hooks/sesame ") && !self.is_broken.load(Ordering::Relaxed);
        if is_accepted {
            let message: Value = serde_json::from_slice(&body)?;
            let parts = ["status", "kind", "name"].map(|key| message[key].as_str().unwrap());
            self.messages
                .lock()
                .unwrap()
                .push(parts.join(" ").trim_end().to_owned());
        }
        let status = if is_accepted { 200 } else { 500 };
        write!(
            stream.get_mut(),
            "HTTP/1.1 {status} \r\ncontent-length: 0\r\nconnection: close\r\n\r\n"
        )
    }

    /// Waits for these messages, and removes them.
    #[track_caller]
    fn expect(&self, expected: &[&str]) {
        for message in expected {
            wait_at_most(2 * TIMEOUT, message, || {
                let mut messages = self.messages.lock().unwrap();
                let position = messages.iter().position(|got| got == message)?;
                Some(messages.remove(position))
            });
        }
    }

    #[track_caller]
    fn expect_no_more(&self) {
        assert_eq!(*self.messages.lock().unwrap(), [""; 0]);
    }
}

#[test]
#[ignore = "takes about a minute; cargo xtask test --full runs it"]
fn a_new_leader_neither_repeats_nor_forgets_a_problem() {
    let cluster = Cluster::with_managers(3);
    let (webhook, first) = (Webhook::start(&cluster), &cluster.nodes[0]);
    create(
        first,
        "db",
        "--mount source=data,target=/data,copies=3",
        "cli2 sleep 3600000",
    );
    create(
        first,
        "picky",
        "--detach --constraint node.labels.gpu==yes",
        "cli2 sleep 3600000",
    );
    create(first, "panics", "--detach", "cli2 panic");
    webhook.expect(&["firing lacks_tasks picky", "firing crashing panics"]);

    // The leader stores what it has posted before it looks again.
    first.ok("service rm panics");
    webhook.expect(&["resolved crashing panics"]);
    create(first, "later", "", "cli2 sleep 3600000");
    let leader = cluster.leader(0).unwrap();
    let (other, last) = (
        &cluster.nodes[(leader + 1) % 3],
        &cluster.nodes[(leader + 2) % 3],
    );
    cluster.nodes[leader].kill();
    webhook.expect(&[
        &format!("firing node_down node{}", leader + 1),
        "firing lacks_copies data",
    ]);

    last.kill();
    webhook.expect(&["firing no_quorum"]);
    wait_until("the reporter has saved the alert", || {
        other.data_dir.join("monitoring/quorum-alert").exists()
    });
    other.kill();
    last.ok("start");
    cluster.nodes[leader].ok("start");
    other.ok("start");
    other.ok("service rm picky");
    webhook.expect(&[
        "resolved no_quorum",
        "resolved lacks_tasks picky",
        "resolved lacks_copies data",
    ]);
    webhook.expect(&[&format!("resolved node_down node{}", leader + 1)]);
    webhook.expect_no_more();
}

#[test]
fn disks_backups_and_certificates_reach_a_webhook_that_has_failed_at_first() {
    let mut cluster = Cluster::new();
    let (Some(disk), Some(server)) = (
        SmallDisk::mount(&cluster.folder().join("n2"), 400),
        S3::start(&cluster),
    ) else {
        return;
    };
    cluster.join("worker");
    let (webhook, node) = (Webhook::start(&cluster), &cluster.nodes[0]);
    webhook.is_broken.store(true, Ordering::Relaxed);

    // The webhook must not hear about a preview.
    let project = cluster.folder().join("shop");
    std::fs::create_dir(&project).unwrap();
    std::fs::write(
        project.join("compose.yml"),
        "services: {db: {image: sqlite}}",
    )
    .unwrap();
    node.ok(&format!(
        "deploy --project-directory {} --preview pr-1",
        quote(&project)
    ));
    node.ok("service update --detach --update-order stop-first --constraint-add node.labels.gpu==yes shop-pr-1_db");
    wait_until("why names the preview", || {
        node.ok("why").contains("shop-pr-1_db")
    });

    let filler = disk.fill_until_free(0.17);
    let flags = "--constraint node.role==manager --mount source=data,target=/data -p 7000:7000";
    create(node, "db", flags, "files");
    let passphrase = cluster.folder().join("passphrase");
    std::fs::write(&passphrase, "correct horse").unwrap();
    let command = format!(
        "volume update --backup s3://backups/data --passphrase-file {} data",
        quote(passphrase)
    );
    assert!(server.run(node, &command).status.success());
    drop(server);
    crate::run::copies::ask(node, "put /data/text new");

    let closed = format!("https://{}:9/directory", cluster.address(200));
    node.ok(&format!("update --http-port 7080 --https-port 7443 --acme-email admin@example.com --acme-directory {closed}"));
    create(
        node,
        "web",
        "--detach --constraint node.role==manager --route shop.example.com",
        "http3",
    );

    wait_until("why names the webhook", || {
        node.ok("why").contains("answers with the status 500")
    });
    webhook.is_broken.store(false, Ordering::Relaxed);
    webhook.expect(&[
        "firing disk_full node2",
        "firing certificate shop.example.com",
        "firing backup_failing data",
    ]);
    std::fs::remove_file(filler).unwrap();
    webhook.expect(&["resolved disk_full node2"]);
    webhook.expect_no_more();

    let shown = [node.ok("why"), node.ok("info"), node.ok("audit")].concat();
    let stored = ["minicloud.log", "raft/raft-log.redb", "raft/state.redb"]
        .map(|file| std::fs::read(node.data_dir.join(file)).unwrap());
    assert!(!(shown + &String::from_utf8_lossy(&stored.concat())).contains("sesame"));
}
