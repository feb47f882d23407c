//! The templates, beside Node.js, Gunicorn, Uvicorn or a native program with the same code. All use the same database.
pub(super) mod peers;

use std::net::SocketAddr;
use std::time::Instant;

use rustix::process::Pid;

use super::{
    ROUNDS, VARIABLES, add_notes_of_django, image_and_command, new_project, start_with_notes,
};
use crate::cluster::{Cache, Cluster, http, quote, wait_for};
use crate::figure::{Figure, Unit};
use crate::peer::program;
use crate::process::proportional_bytes;
use crate::wrk::{Target, Wrk};
use peers::Peer;

const PORT: u16 = 8000;
const CLIENTS: u32 = 8;
/// The last two run a query, and return three notes.
const PAGES: [(&str, &str); 3] = [("plain", "/health"), ("page", "/"), ("json", "/api/notes")];
/// Ten times the rate of a minimal Flask application with a new instance for each request.
const FLASK_PER_SECOND_AIM: f64 = 1700.0;
/// Of the native program on one core.
const GO_SHARE_AIM: f64 = 1.0 / 3.0;

/// Shares of what the native server reaches.
struct Aims {
    /// For the page from the database.
    rate: f64,
    memory: f64,
}

struct Server {
    name: &'static str,
    address: SocketAddr,
    pid: Pid,
    /// The memory that the process had without the application.
    base_bytes: u64,
    first_answer_seconds: f64,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let mut figures = Vec::new();
    for template in ["hono", "flask", "django", "fastapi"] {
        figures.extend(measure(&wrk, template)?);
    }
    Ok(figures)
}

pub(super) fn measure(wrk: &Wrk, template: &str) -> anyhow::Result<Vec<Figure>> {
    let cluster = Cluster::start(1, Cache::Cold, "warn")?;
    let (node, project) = (&cluster.nodes[0], new_project(&cluster, template)?);
    start_with_notes(&cluster, template, &project)?;

    // The build already loads the code into the node.
    let base_bytes = proportional_bytes(node.pid()?)?;
    node.ok(&format!("build -q -t app {}", quote(&project)?))?;
    if template == "django" {
        add_notes_of_django(&cluster)?;
    }

    let instances = match template {
        "hono" | "flask" => "--instances auto",
        _ => "",
    };
    let create = format!(
        "service create -d --name app {instances} --network back {VARIABLES} -p {PORT}:80 {}",
        image_and_command(template)
    );
    let began = Instant::now();
    node.ok(&create)?;
    wait_for("the application answers", || node.http(PORT, "/"))?;

    let mut servers = vec![Server {
        name: "minicloud",
        address: SocketAddr::new(node.ip, PORT),
        pid: node.pid()?,
        base_bytes,
        first_answer_seconds: began.elapsed().as_secs_f64(),
    }];
    let mut peers = Vec::new();
    for peer in Peer::native(node, template, &project)? {
        let began = Instant::now();
        let running = peer.start()?;
        wait_for(peer.name, || http(running.0.address, "/"))?;
        servers.push(Server {
            name: peer.name,
            address: running.0.address,
            pid: running.0.pid(),
            base_bytes: 0,
            first_answer_seconds: began.elapsed().as_secs_f64(),
        });
        peers.push(running);
    }

    let mut figures = Vec::new();
    for (page, path) in PAGES {
        figures.extend(rates(wrk, &format!("{template}-{page}"), path, &servers)?);
    }
    let bytes = servers[1..].iter().map(|peer| proportional_bytes(peer.pid));
    let least_bytes = bytes.collect::<Result<Vec<_>, _>>()?.into_iter().min();
    for (index, server) in servers.iter().enumerate() {
        let [memory, start] = costs(template, server)?;
        figures.push(
            match least_bytes.zip(aims(template)).filter(|_| index == 0) {
                Some((bytes, aims)) => memory.at_most((bytes as f64 / 1e6 * aims.memory).floor()),
                None => memory,
            },
        );
        figures.push(start);
    }

    Ok(figures)
}

fn aims(template: &str) -> Option<Aims> {
    let (rate, memory) = match template {
        "django" | "fastapi" => (0.7, 1.0),
        "express" | "sveltekit" => (0.5, 1.0 / 3.0),
        _ => return None,
    };
    Some(Aims { rate, memory })
}

fn rates(wrk: &Wrk, name: &str, path: &str, servers: &[Server]) -> anyhow::Result<Vec<Figure>> {
    let target = |server: &Server| Target {
        url: format!("http://{}{path}", server.address),
        connections: CLIENTS,
        script: None,
        processes: Vec::new(),
    };

    let mut rates = vec![Vec::new(); servers.len()];
    for round in 0..ROUNDS {
        for (server, rates) in servers.iter().zip(&mut rates) {
            if round == 0 {
                wrk.warm_up(&target(server))?;
            }
            rates.push(wrk.run(&target(server))?.per_second);
        }
    }

    let description = format!("GET {path} by {CLIENTS} clients").leak();
    let own = Figure::new(
        name.to_owned().leak(),
        description,
        Unit::PerSecond,
        rates[0].clone(),
    );
    let mut figures = vec![match name {
        "flask-plain" => own.at_least(FLASK_PER_SECOND_AIM),
        _ => own,
    }];

    for (Server { name: peer, .. }, theirs) in servers.iter().zip(&rates).skip(1) {
        let description = format!("the same, relative to {peer}");
        let ratio = Figure::of_ratios(format!("{name}-{peer}"), description, &rates[0], theirs);
        figures.push(match name.strip_suffix("-page").and_then(aims) {
            Some(aims) => ratio.at_least(aims.rate),
            None if name.starts_with("go-") => ratio.at_least(GO_SHARE_AIM),
            None => ratio,
        });
    }
    Ok(figures)
}

fn costs(template: &str, server: &Server) -> anyhow::Result<[Figure; 2]> {
    let name = |what| format!("{template}-{what}-{}", server.name).leak();
    let bytes = proportional_bytes(server.pid)?.saturating_sub(server.base_bytes);
    let (megabytes, seconds) = (bytes as f64 / 1e6, server.first_answer_seconds);

    let after_start = "from the start to the first answer";
    Ok([
        Figure::new(
            name("memory"),
            "memory after the load",
            Unit::Megabytes,
            vec![megabytes],
        ),
        Figure::new(name("start"), after_start, Unit::Seconds, vec![seconds]),
    ])
}
