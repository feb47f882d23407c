//! Where the commands for backups find the settings for S3.
//!
//! A fake on loopback is the server, the proxy and the instance metadata service at once. So no
//! request leaves the machine, even if a command ignores a setting.
use std::io::{BufRead, BufReader, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};

use crate::support::{Cluster, quote};

/// Denies every request, and records its head.
struct Fake {
    url: String,
    heads: Receiver<String>,
}

impl Fake {
    fn start() -> Fake {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let (sender, heads) = channel();

        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let _ = sender.send(head.join("\n"));
                let _ = stream.write_all(
                    b"HTTP/1.1 403 Forbidden\r\ncontent-length: 0\r\nconnection: close\r\n\r\n",
                );
            }
        });
        Fake { url, heads }
    }

    /// Runs a command that fails, with only these variables. Returns its error and its requests.
    fn run(&self, cluster: &Cluster, words: &str, variables: &[(&str, &str)]) -> (String, String) {
        let output = cluster.nodes[0]
            .command(words)
            .env_clear()
            .env("HOME", cluster.folder())
            .envs(
                ["AWS_METADATA_ENDPOINT", "HTTP_PROXY", "HTTPS_PROXY"]
                    .map(|name| (name, &self.url)),
            )
            .envs(variables.iter().copied())
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(1), "{output:?}");

        let error = String::from_utf8(output.stderr).unwrap();
        (error, self.heads.try_iter().collect())
    }
}

fn inspect(cluster: &Cluster) -> String {
    let file = cluster.folder().join("passphrase");
    std::fs::write(&file, "sesame").unwrap();
    format!(
        "backup inspect --passphrase-file {} s3://bucket/cloud",
        quote(file)
    )
}

#[test]
fn a_profile_and_the_client_options_are_used() {
    let (fake, mut cluster) = (Fake::start(), Cluster::empty());
    cluster.add_node();
    let folder = cluster.folder().join(".aws");
    std::fs::create_dir(&folder).unwrap();
    let config = format!("[profile work]\nregion = moon\nendpoint_url = {}", fake.url);
    std::fs::write(folder.join("config"), config).unwrap();
    let keys = "\u{feff}[work]\r\naws_access_key_id = ID\r\naws_secret_access_key = secret\r\n";
    std::fs::write(folder.join("credentials"), keys).unwrap();

    let variables = [("AWS_PROFILE", "work"), ("AWS_USER_AGENT", "nightly")];
    let (error, requests) = fake.run(&cluster, &inspect(&cluster), &variables);

    assert!(error.contains("access denied"), "{error}");
    for expected in ["/bucket/cloud ", "=ID/", "/moon/s3/", "user-agent: nightly"] {
        assert!(requests.contains(expected), "{expected}: {requests}");
    }
}

#[test]
fn without_credentials_nobody_is_asked() {
    let (fake, cluster) = (Fake::start(), Cluster::new());

    for command in [&inspect(&cluster), "backup create s3://bucket/cloud"] {
        let (error, requests) = fake.run(&cluster, command, &[]);
        assert!(error.contains("no credentials for S3"), "{error}");
        assert_eq!(requests, "");
    }

    let turned_on = [("AWS_EC2_METADATA_DISABLED", "false")];
    let (_, requests) = fake.run(&cluster, &inspect(&cluster), &turned_on);
    assert!(requests.contains("/latest/api/token"), "{requests}");
}
