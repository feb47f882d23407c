//! A full-screen view that is redrawn with each sample, until the user presses `q` or Ctrl-C.
use std::io::IsTerminal;
use std::time::Duration;

use anyhow::Context;
use minicloud_client::ClientError;
use minicloud_core::state::NodeStatus;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::mpsc;

use super::sampler::{Sample, Sampler};
use crate::format::render::one_line;
use crate::terminal::output;
use crate::terminal::screen::{Screen, keys};

/// Pause after a failed request.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// The content of the screen.
pub(super) trait View {
    /// The lines for a sample.
    fn lines(&self, sample: &Sample) -> Vec<String>;

    /// Handles a key press.
    fn key(&mut self, key: u8);
}

/// Shows `view` until the user closes it. The last sample then stays on the terminal.
pub(super) async fn show(mut sampler: Sampler, mut view: impl View) -> anyhow::Result<()> {
    // If the first request fails, for example because of a wrong name, report the error directly.
    let mut sample = sampler.next().await?;

    let listen = |kind| signal(kind).context("cannot handle signals; use --no-stream");
    let mut interrupt = listen(SignalKind::interrupt())?;
    let mut terminate = listen(SignalKind::terminate())?;
    let mut hang_up = listen(SignalKind::hangup())?;
    let mut resized = listen(SignalKind::window_change())?;
    let mut keys = keys();
    let mut samples = sample_continuously(sampler);
    let mut problem = None;

    let screen = Screen::open()?;
    loop {
        screen.draw(&frame(&view, &sample, problem.as_deref()))?;
        tokio::select! {
            _ = interrupt.recv() => break,
            _ = terminate.recv() => break,
            _ = hang_up.recv() => break,
            _ = resized.recv() => {}
            Some(key) = keys.recv() => match key {
                b'q' | b'Q' => break,
                key => view.key(key),
            },
            Some(next) = samples.recv() => match next {
                Ok(next) => (sample, problem) = (next, None),
                Err(error) => problem = Some(error.to_string()),
            },
        }
    }
    drop(screen);
    output::line(format_args!(
        "{}",
        Screen::fitted(&escaped_lines(&view, &sample)).join("\n")
    ))
}

/// Takes samples in the background, so that a key press does not interrupt a request.
fn sample_continuously(mut sampler: Sampler) -> mpsc::Receiver<Result<Sample, ClientError>> {
    let (sender, samples) = mpsc::channel(1);
    tokio::spawn(async move {
        loop {
            let sample = sampler.next().await;
            let failed = sample.is_err();
            if sender.send(sample).await.is_err() {
                return;
            }
            if failed {
                tokio::time::sleep(RETRY_DELAY).await;
            }
        }
    });
    samples
}

/// The lines of the view with bold headings, below a message if the last request has failed.
fn frame(view: &impl View, sample: &Sample, problem: Option<&str>) -> Vec<String> {
    let mut lines = Vec::new();
    if let Some(problem) = problem {
        lines.push(format!("request failed, retrying: {}", one_line(problem)));
    }
    for line in escaped_lines(view, sample) {
        if is_heading(&line) && colours_wanted() {
            lines.push(format!("\x1b[1m{line}\x1b[0m"));
        } else {
            lines.push(line);
        }
    }
    lines
}

/// The screen does not escape what it draws.
fn escaped_lines(view: &impl View, sample: &Sample) -> Vec<String> {
    let lines = view.lines(sample);
    lines.iter().map(|line| one_line(line)).collect()
}

/// Whether the line contains the headings of a table, which are in capital letters.
fn is_heading(line: &str) -> bool {
    line.starts_with(|c: char| c.is_ascii_uppercase())
        && !line.contains(|c: char| c.is_ascii_lowercase())
}

fn colours_wanted() -> bool {
    std::io::stdout().is_terminal()
        && std::env::var_os("NO_COLOR").is_none_or(|value| value.is_empty())
}

/// A line for each node that has not answered.
pub(super) fn unavailable_nodes(sample: &Sample) -> Vec<String> {
    let mut lines = Vec::new();
    for node in &sample.now.nodes {
        if node.usage.is_some() {
            continue;
        }
        let state = match node.status {
            NodeStatus::Down => "is down",
            NodeStatus::Unknown | NodeStatus::Ready => "does not answer",
        };
        lines.push(format!("node {} {state}", node.hostname));
    }
    lines
}
