//! HTTPS through a route, beside nginx and haproxy as TLS proxies in front of the same task.
//!
//! All three have the same certificate (ECDSA P-256), write no access log and set the same headers. nginx and
//! haproxy use all cores, and keep their connections to the published port of the task. The servers take
//! turns, and each figure is the median of the rounds.
mod h2load;
mod proxies;
pub(crate) mod site;

use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::process::Command;

use anyhow::ensure;

use crate::cluster::{Cluster, quote, wait_until};
use crate::figure::{Figure, Unit, median};
use crate::peer::program;
use h2load::{H2load, LOADS, Load, Run};
pub(crate) use proxies::Proxy;

const HOST: &str = "bench.example.com";
const HTTPS_PORT: u16 = 7443;
const PUBLISHED_PORT: u16 = 7000;
const SERVERS: [&str; 3] = ["minicloud", "nginx", "haproxy"];
/// A multiple of the number of servers, so that each is the first equally often.
const ROUNDS: usize = 6;

/// The rounds of each of the [`SERVERS`].
type Rounds<T> = [Vec<T>; 3];

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let h2load = H2load::find()?;
    let cluster = Cluster::with_managers(1)?;
    let route = deploy(&cluster, &h2load, "hasher")?[0];

    let task = SocketAddr::new(route.ip(), PUBLISHED_PORT);
    let nginx = Proxy::nginx(cluster.folder(), task)?;
    let haproxy = Proxy::haproxy(cluster.folder(), task)?;

    let mut figures = Vec::new();
    for load in LOADS {
        let runs = measure(&h2load, load, [route, nginx.address(), haproxy.address()])?;
        figures.extend(rates(load, &runs));
        if load.keeps_connections() {
            figures.extend(latencies(load, &runs));
        }
    }
    Ok(figures)
}

/// Sends each kind of load to a route on each node, and calls `also` for the node. `service` has the last arguments
/// of `service create`.
pub(crate) fn train(
    cluster: &Cluster,
    service: &str,
    also: impl Fn(IpAddr) -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    let h2load = H2load::find()?;
    // A node with the task and one without it take different paths.
    let service = format!("--constraint node.hostname==node1 {service}");
    for address in deploy(cluster, &h2load, &service)?.into_iter().take(2) {
        for load in LOADS {
            h2load.run(load, address)?;
        }
        also(address.ip())?;
    }

    cluster.nodes[0].ok("service rm site")?;
    cluster.nodes[0].ok("cert rm bench").map(drop)
}

/// Creates the route with one task, and returns its address on each node.
fn deploy(cluster: &Cluster, h2load: &H2load, image: &str) -> anyhow::Result<Vec<SocketAddr>> {
    create_certificate(cluster.folder(), HOST)?;
    let folder = quote(cluster.folder())?;
    for command in [
        format!("update --http-port 7080 --https-port {HTTPS_PORT}"),
        format!("cert add bench --cert {folder}/site.pem --key {folder}/site.pem.key"),
        format!("service create --name site --route {HOST} -p {PUBLISHED_PORT}:80 {image}"),
    ] {
        cluster.nodes[0].ok(&command)?;
    }

    let mut addresses = Vec::new();
    for node in &cluster.nodes {
        let address = SocketAddr::new(node.ip, HTTPS_PORT);
        wait_until("the route answers", || h2load.reaches(address))?;
        addresses.push(address);
    }
    Ok(addresses)
}

/// haproxy expects the key under the name of the certificate with `.key`.
pub(crate) fn create_certificate(folder: &Path, host: &str) -> anyhow::Result<()> {
    let arguments = format!(
        "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -out site.pem -keyout site.pem.key \
         -subj /CN={host} -addext subjectAltName=DNS:{host} -addext basicConstraints=CA:FALSE"
    );
    let output = Command::new(program("openssl", "openssl")?)
        .args(arguments.split(' '))
        .current_dir(folder)
        .output()?;
    ensure!(output.status.success(), "openssl failed: {output:?}");
    Ok(())
}

fn measure(h2load: &H2load, load: &Load, servers: [SocketAddr; 3]) -> anyhow::Result<Rounds<Run>> {
    let mut runs = Rounds::default();
    for round in 0..ROUNDS {
        for turn in 0..servers.len() {
            let index = (round + turn) % servers.len();
            runs[index].push(h2load.run(load, servers[index])?);
        }
    }
    Ok(runs)
}

fn rates(load: &Load, runs: &Rounds<Run>) -> Vec<Figure> {
    let series = Series::of(load.name, load.description, runs, |run| run.per_second);
    let [_, nginx, haproxy] = &series.samples;
    let better = if median(nginx) > median(haproxy) {
        nginx
    } else {
        haproxy
    };

    let mut figures = series.absolute(Unit::PerSecond);
    figures.push(series.relative_to(better, Unit::TimesOther).at_least(1.1));
    figures
}

fn latencies(load: &Load, runs: &Rounds<Run>) -> Vec<Figure> {
    let name = format!("{}-p99", load.name);
    let description = format!("p99 of {}", load.description);
    let series = Series::of(&name, &description, runs, |run| run.p99_ms);
    let [_, nginx, haproxy] = &series.samples;
    let better = if median(nginx) < median(haproxy) {
        nginx
    } else {
        haproxy
    };

    let mut figures = series.absolute(Unit::Millis);
    figures.push(
        series
            .relative_to(better, Unit::TimesOtherTime)
            .at_most(1.0),
    );
    figures
}

/// One quantity of all runs with one load.
struct Series<'a> {
    name: &'a str,
    description: &'a str,
    samples: Rounds<f64>,
}

impl<'a> Series<'a> {
    fn of(name: &'a str, description: &'a str, runs: &Rounds<Run>, value: fn(&Run) -> f64) -> Self {
        let samples = runs.each_ref().map(|runs| runs.iter().map(value).collect());
        Series {
            name,
            description,
            samples,
        }
    }

    fn absolute(&self, unit: Unit) -> Vec<Figure> {
        let mut figures = Vec::new();
        for (server, samples) in SERVERS.iter().zip(&self.samples) {
            let name = format!("https-{}-{server}", self.name);
            let description = format!("{}, {server}", self.description);
            figures.push(Figure::new(
                name.leak(),
                description.leak(),
                unit,
                samples.clone(),
            ));
        }
        figures
    }

    fn relative_to(&self, other: &[f64], unit: Unit) -> Figure {
        let pairs = self.samples[0].iter().zip(other);
        Figure::new(
            format!("https-{}", self.name).leak(),
            "minicloud, relative to the better of nginx and haproxy",
            unit,
            pairs.map(|(ours, theirs)| ours / theirs).collect(),
        )
    }
}
