//! "Saved" means that the bucket and the passphrase are enough to restore. `volume_data::bucket_faults` has the
//! slower cases.
mod disaster;
mod released;

use std::fs;
use std::path::Path;
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;

use crate::run::copies::inspect;
use crate::support::programs::output;
use crate::support::s3::S3;
use crate::support::{Cluster, Node, quote, wait_until};
use crate::watch::why::says;

pub(crate) const URL: &str = "s3://backups/data";
/// With this retention, the node checks the bucket every five seconds.
pub(crate) const START: &str =
    "volume update --backup s3://backups/data --backup-retention 10s data";

/// Runs a command with the credentials and the passphrase. Returns all its output.
pub(crate) fn run(endpoint: &str, node: &Node, command: &str) -> Result<String, String> {
    let file = node.data_dir.with_extension("passphrase");
    fs::write(&file, "sesame\n").unwrap();
    let command = format!("{command} --passphrase-file {}", quote(file));
    let output = S3::run_at(endpoint, node, &command);

    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    match output.status.success() {
        true => Ok(text),
        false => Err(text),
    }
}

#[track_caller]
pub(crate) fn fails(result: Result<String, String>, part: &str) {
    let error = result.unwrap_err();
    assert!(error.contains(part), "{error}");
}

/// Writes the file `text` of the volume `data`.
pub(crate) fn write(node: &Node, text: &str) {
    let file = node.data_dir.with_extension("text");
    fs::write(&file, text).unwrap();
    node.ok(&format!("volume cp {} data:text", quote(file)));
}

pub(crate) fn read(node: &Node, volume: &str) -> String {
    let file = node.data_dir.with_extension("read");
    node.ok(&format!("volume cp {volume}:text {}", quote(&file)));
    fs::read_to_string(file).unwrap()
}

/// A cluster whose volume `data` has this text.
pub(crate) fn cluster_with(text: &str) -> Cluster {
    let cluster = Cluster::new();
    cluster.nodes[0].ok("volume create data");
    write(&cluster.nodes[0], text);
    cluster
}

pub(crate) fn backup(node: &Node) -> Value {
    inspect(node)["backup"].clone()
}

pub(crate) fn wait_until_saved(node: &Node) {
    let now = SystemTime::now().duration_since(UNIX_EPOCH).unwrap();
    wait_until("the bucket has all changes", || {
        backup(node)["saved_at_ms"].as_u64() > Some(now.as_millis() as u64)
    });
}

/// Sends a request for an object of the bucket.
pub(crate) fn curl(s3: &S3, options: &str, name: &str) -> String {
    output(&format!(
        "curl -sf --aws-sigv4 aws:amz:us-east-1:s3 -u key:secret {options} {}/backups/{name}",
        s3.endpoint
    ))
}

pub(crate) fn upload(s3: &S3, file: &Path, name: &str) {
    let unsigned = "-H x-amz-content-sha256:UNSIGNED-PAYLOAD -H Expect:";
    curl(s3, &format!("{unsigned} -T {}", quote(file)), name);
}

/// The objects whose names contain this text, in the order of their names.
pub(crate) fn objects(s3: &S3, part: &str) -> Vec<String> {
    let listing = curl(s3, "", "");
    let keys = listing.split("<Key>").skip(1);
    let names = keys.map(|rest| rest.split('<').next().unwrap().to_owned());
    names.filter(|name| name.contains(part)).collect()
}

#[test]
fn a_path_belongs_to_one_volume_until_a_flag_takes_it_over() {
    let clusters = ["production", "staging"].map(cluster_with);
    let [production, staging] = clusters.each_ref().map(|cluster| &cluster.nodes[0]);
    let Some(s3) = S3::start(&clusters[0]) else {
        return;
    };
    let run = |node, command: &str| run(&s3.endpoint, node, command);
    run(production, START).unwrap();
    wait_until_saved(production);

    let error = run(staging, START).unwrap_err();
    assert!(
        error.contains("has the backup of volume 'data' of cluster")
            && error.contains("--take-over"),
        "{error}"
    );
    assert!(backup(staging).is_null());

    // Its own volume needs no flag, also after a break. A command that fails takes nothing.
    production.ok("volume update --backup none data");
    run(production, START).unwrap();
    let short = format!("volume update --backup {URL} --backup-retention 1s --take-over data");
    fails(run(staging, &short), "too short");
    production.ok("volume update --backup-interval 1s data");
    wait_until_saved(production);
    assert_eq!(backup(production)["interval_ms"], 1_000);

    run(staging, &format!("{START} --take-over")).unwrap();
    says(
        production,
        "",
        &[
            "The backup of volume data has ended.",
            "writes its backup to",
            "--take-over data",
        ],
    );
    assert!(backup(production)["saved_at_ms"].is_null());
    let error = production.refused("volume restore --from data trial");
    assert!(error.contains("has taken s3://backups/data"), "{error}");

    wait_until_saved(staging);
    fails(
        run(production, "volume backup verify data"),
        "differs: text",
    );
    production.ok("volume update --take-over data");
    wait_until_saved(production);
    production.ok("volume restore --from data trial");
    assert_eq!(read(production, "trial"), "production");
}

#[test]
fn the_node_writes_a_lost_key_again() {
    let cluster = cluster_with("kept");
    let (Some(s3), node) = (S3::start(&cluster), &cluster.nodes[0]) else {
        return;
    };
    run(&s3.endpoint, node, START).unwrap();
    wait_until_saved(node);

    node.ok("stop");
    curl(&s3, "-X DELETE", "data/key.age");
    node.ok("start");
    wait_until("the key is back", || !objects(&s3, "key.age").is_empty());
    wait_until_saved(node);
    run(
        &s3.endpoint,
        node,
        &format!("volume restore --from {URL} new"),
    )
    .unwrap();
    assert_eq!(read(node, "new"), "kept");
}
