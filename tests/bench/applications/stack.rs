//! A whole stack behind HTTPS: a template as `minicloud deploy` runs it, beside nginx, the native server and PostgreSQL.
//!
//! Nine of ten requests get the page with 50 notes, and the tenth adds a note. The number of connections doubles
//! until the p99 exceeds its limit. The best rate within the limit counts.
mod native;

use std::net::SocketAddr;

use anyhow::ensure;

use super::new_project;
use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit};
use crate::https::create_certificate;
use crate::peer::program;
use crate::process::proportional_bytes;
use crate::wrk::{Target, Wrk};
use native::Native;

const HOST: &str = "shop.localhost";
const HTTPS_PORT: u16 = 7443;
const P99_MS_MAX: f64 = 100.0;
const CONNECTIONS: [u32; 7] = [2, 4, 8, 16, 32, 64, 128];
const ROUNDS: usize = 3;
const WARM_UP_SECONDS: u32 = 4;
const RATE_AIM: f64 = 0.7;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let mut figures = measure(&wrk, "django")?;
    figures.extend(measure(&wrk, "express")?);
    Ok(figures)
}

fn measure(wrk: &Wrk, template: &str) -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::with_managers(1)?;
    let (node, project) = (&cluster.nodes[0], new_project(&cluster, template)?);
    create_certificate(cluster.folder(), HOST)?;
    let keys = quote(cluster.folder())?;
    node.ok(&format!(
        "update --http-port 7080 --https-port {HTTPS_PORT}"
    ))?;
    node.ok(&format!(
        "cert add bench --cert {keys}/site.pem --key {keys}/site.pem.key"
    ))?;
    let mut deploy = node.command("deploy")?;
    deploy.current_dir(&project).env("SECRET_KEY", "benchmark");
    let deployed = deploy.output()?;
    ensure!(deployed.status.success(), "deploy: {deployed:?}");

    let native = Native::start(template, &project, cluster.folder())?;
    let servers = [SocketAddr::new(node.ip, HTTPS_PORT), native.address()];
    for server in servers {
        let target = target(&cluster, server, 8)?;
        wait_until("the stack answers", || wrk.warm_up(&target).is_ok())?;
        wrk.run_for(&target, WARM_UP_SECONDS)?;
    }

    let (mut ours, mut theirs) = (Vec::new(), Vec::new());
    for _ in 0..ROUNDS {
        ours.push(best_rate(wrk, &cluster, servers[0])?);
        theirs.push(best_rate(wrk, &cluster, servers[1])?);
    }

    let name = |what: &str| format!("stack-{template}{what}");
    let description = "the same, relative to nginx, the native server and PostgreSQL";
    let ratio = Figure::of_ratios(name("-ratio"), description.into(), &ours, &theirs);
    let description = format!("requests to {template} at a p99 of {P99_MS_MAX} ms").leak();
    let memory = |what, description, bytes: u64| {
        let megabytes = vec![bytes as f64 / 1e6];
        Figure::new(name(what).leak(), description, Unit::Megabytes, megabytes)
    };
    let of_native = memory("-memory-native", "that of its peers", native.bytes()?);
    let own = proportional_bytes(node.pid()?)?;
    Ok(vec![
        Figure::new(name("").leak(), description, Unit::PerSecond, ours),
        ratio.at_least(RATE_AIM),
        memory("-memory", "the memory of the whole node", own).at_most(of_native.measured.floor()),
        of_native,
    ])
}

fn best_rate(wrk: &Wrk, cluster: &Cluster, server: SocketAddr) -> anyhow::Result<f64> {
    let mut best: f64 = 0.0;
    for connections in CONNECTIONS {
        let run = wrk.run(&target(cluster, server, connections)?)?;
        if run.p99_ms <= P99_MS_MAX {
            best = best.max(run.per_second);
        } else if best > 0.0 {
            break;
        }
    }
    Ok(best)
}

/// No name server knows the host, so the script has its address.
fn target(cluster: &Cluster, server: SocketAddr, connections: u32) -> anyhow::Result<Target> {
    let (ip, port) = (server.ip(), server.port());
    let script = cluster.folder().join(format!("stack-{port}.lua"));
    let text = format!(
        r#"function wrk.resolve() wrk.addrs = wrk.lookup("{ip}", "{port}") end
        local count, page, note = 0
        function init()
            page = wrk.format("GET", "/")
            local headers = {{["Content-Type"] = "application/json"}}
            note = wrk.format("POST", "/api/notes", headers, '{{"text": "a note of an ordinary length"}}')
        end
        function request()
            count = count + 1
            return count % 10 == 0 and note or page
        end"#
    );
    std::fs::write(&script, text)?;

    Ok(Target {
        url: format!("https://{HOST}:{port}/"),
        connections,
        script: Some(script),
        processes: Vec::new(),
    })
}
