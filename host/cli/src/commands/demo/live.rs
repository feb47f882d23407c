//! The live view of the demo on the terminal: mining speed, coins, workers, leader and bottleneck.
use std::collections::VecDeque;
use std::net::SocketAddr;
use std::time::Duration;

use minicloud_client::types::{Info, ServiceUsage};
use serde::Deserialize;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

use super::PAGE_PORT;
use super::bottleneck::{self, Earlier};
use super::nodes::DemoNodes;
use crate::terminal::output;
use crate::terminal::screen::Screen;

const REFRESH: Duration = Duration::from_secs(1);
/// Maximum time for a request to the web page.
const PAGE_TIMEOUT: Duration = Duration::from_secs(2);
const FIRST_SPEED_TIMEOUT: Duration = Duration::from_secs(30);
/// Time over which the speed is averaged, in seconds. Workers report about once per second.
const SPEED_WINDOW: usize = 10;
/// Width of the graph in columns.
const GRAPH_COLUMNS: usize = 60;
/// Services that can be the bottleneck.
const CANDIDATES: [&str; 3] = ["rng", "hasher", "webui"];

/// The response of webui to `/json`.
#[derive(Clone, Debug, Deserialize)]
struct Count {
    coins: u64,
    hashes: Option<String>,
    now: f64,
}

/// The state of the demo. Values are `None` if the request for them has failed.
struct State {
    count: Option<Count>,
    info: Option<Info>,
    /// Running and desired tasks of the worker service.
    workers: Option<(u32, u32)>,
    usage: Vec<ServiceUsage>,
}

/// Waits until the workers have a speed, so that neither the page nor the view begins without one.
pub(super) async fn first_speed(nodes: &DemoNodes) -> View {
    let mut view = View::default();
    let measuring = async {
        while view.speed().is_none() && nodes.exist() {
            let state = query(nodes).await;
            let has_hashes = |count: &Count| count.hashes.is_some();
            if state.count.as_ref().is_some_and(has_hashes) {
                view.add(&state);
            }
            tokio::time::sleep(REFRESH).await;
        }
    };
    // After that, the view shows what is missing.
    let _ = tokio::time::timeout(FIRST_SPEED_TIMEOUT, measuring).await;
    view
}

/// Shows the demo until another command stops it.
pub(super) async fn show(nodes: &DemoNodes, mut view: View, terminal: bool) -> anyhow::Result<()> {
    let mut area = RedrawnArea { terminal, lines: 0 };
    let mut tick = tokio::time::interval(REFRESH);
    tick.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Skip);

    loop {
        tick.tick().await;
        if !nodes.exist() {
            return Ok(());
        }

        let state = query(nodes).await;
        view.add(&state);
        area.draw(&view.render(nodes, &state, terminal))?;
    }
}

/// Queries the state of the demo.
async fn query(nodes: &DemoNodes) -> State {
    let mut state = State {
        count: count(&nodes.published(PAGE_PORT)).await,
        info: None,
        workers: None,
        usage: Vec::new(),
    };
    let Ok(client) = nodes.client().await else {
        return state;
    };

    state.info = client.info().await.ok();
    let workers = client.service("worker").await.ok();
    state.workers = workers.map(|worker| {
        (
            worker.summary.replicas_running,
            worker.summary.replicas_desired,
        )
    });
    for service in CANDIDATES {
        let usage = client.service_usage(service).await;
        state.usage.extend(usage.ok());
    }
    state
}

/// Requests the counters from the web page, on the first node that answers.
async fn count(addresses: &[SocketAddr]) -> Option<Count> {
    for address in addresses {
        if let Ok(Some(count)) = tokio::time::timeout(PAGE_TIMEOUT, count_at(*address)).await {
            return Some(count);
        }
    }
    None
}

async fn count_at(address: SocketAddr) -> Option<Count> {
    let mut stream = tokio::net::TcpStream::connect(address).await.ok()?;
    let request = format!("GET /json HTTP/1.0\r\nhost: {address}\r\nconnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.ok()?;

    let mut answer = String::new();
    stream.read_to_string(&mut answer).await.ok()?;
    let (_, body) = answer.split_once("\r\n\r\n")?;
    serde_json::from_str(body.trim()).ok()
}

/// What the view remembers between two updates.
#[derive(Default)]
pub(super) struct View {
    /// Time in seconds and number of hashes, for the current speed.
    samples: VecDeque<(f64, u64)>,
    /// Past speeds for the graph.
    speeds: VecDeque<f64>,
    earlier: Earlier,
    bottleneck: String,
}

impl View {
    fn add(&mut self, state: &State) {
        if let Some(count) = &state.count {
            let hashes = count
                .hashes
                .as_deref()
                .and_then(|hashes| hashes.parse().ok())
                .unwrap_or(0);
            // The count falls if redis has lost its last changes, or if somebody has reset it.
            if self.samples.back().is_some_and(|(_, last)| *last > hashes) {
                self.samples.clear();
            }
            self.samples.push_back((count.now, hashes));
            while self.samples.len() > SPEED_WINDOW + 1 {
                self.samples.pop_front();
            }
        }

        self.speeds.push_back(self.speed().unwrap_or(0.0));
        while self.speeds.len() > GRAPH_COLUMNS {
            self.speeds.pop_front();
        }

        if !state.usage.is_empty() {
            self.bottleneck = match bottleneck::find(&self.earlier, &state.usage) {
                Some(found) => found.sentence(),
                None => "none; add workers to increase the speed".to_owned(),
            };
            self.earlier = bottleneck::remember(&state.usage);
        }
    }

    /// Hashes per second in the last [`SPEED_WINDOW`] seconds.
    fn speed(&self) -> Option<f64> {
        let ((from, low), (to, high)) = (self.samples.front()?, self.samples.back()?);
        (to > from).then(|| (high - low) as f64 / (to - from))
    }

    fn render(&self, nodes: &DemoNodes, state: &State, terminal: bool) -> Vec<String> {
        let speed = match self.speed() {
            Some(speed) => format!("{speed:.1} hashes/second"),
            None => "measuring ...".to_owned(),
        };
        let coins = match &state.count {
            Some(count) => count.coins.to_string(),
            None => "the web page does not answer".to_owned(),
        };
        let workers = match state.workers {
            Some((running, desired)) => format!("{running} of {desired} running"),
            None => "unknown".to_owned(),
        };
        let leader = match &state.info {
            Some(info) => {
                let name = info
                    .leader
                    .as_ref()
                    .map_or("being elected", |leader| leader.hostname.as_str());
                format!(
                    "{name}; {} of {} nodes ready",
                    info.nodes_ready,
                    nodes.count()
                )
            }
            None => "unknown; no node answers".to_owned(),
        };

        if !terminal {
            return vec![format!(
                "speed {speed}; coins {coins}; workers {workers}; leader {leader}; bottleneck {}",
                self.bottleneck
            )];
        }

        Screen::fitted(&[
            format!(
                "\x1b[1mDockerCoins on {} nodes\x1b[0m   {}",
                nodes.count(),
                nodes.page()
            ),
            String::new(),
            format!("  {}", graph(&self.speeds)),
            format!("  speed       \x1b[1m{speed}\x1b[0m"),
            format!("  coins       {coins}"),
            format!("  workers     {workers}"),
            format!("  leader      {leader}"),
            format!("  bottleneck  \x1b[33m{}\x1b[0m", self.bottleneck),
            String::new(),
            "  Press Ctrl-C to stop and remove the demo.".to_owned(),
        ])
    }
}

/// A graph with one bar for each update. The height shows the speed.
fn graph(speeds: &VecDeque<f64>) -> String {
    const BARS: [char; 9] = [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let top = speeds.iter().copied().fold(1.0, f64::max);
    speeds
        .iter()
        .map(|speed| BARS[((speed / top) * 8.0).round().clamp(0.0, 8.0) as usize])
        .collect()
}

/// Lines on the terminal that are replaced by the next update.
struct RedrawnArea {
    terminal: bool,
    /// Number of lines from the last update.
    lines: usize,
}

impl RedrawnArea {
    fn draw(&mut self, lines: &[String]) -> anyhow::Result<()> {
        let mut text = String::new();
        if self.terminal && self.lines > 0 {
            text += &format!("\x1b[{}A", self.lines);
        }
        for line in lines {
            let clear = if self.terminal { "\x1b[2K" } else { "" };
            text += &format!("{clear}{line}\n");
        }

        self.lines = lines.len();
        output::raw(text.as_bytes())
    }
}
