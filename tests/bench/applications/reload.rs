//! The time from saving a file of a template until its route gives the new answer, with `compose watch`.
use std::fs::{self, Permissions};
use std::io::{BufRead, BufReader};
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, ensure};

use super::{ROUNDS, new_project};
use crate::cluster::{Cluster, wait_until};
use crate::figure::{Figure, Unit};
use crate::paths;

const HTTPS_PORT: u16 = 7443;
/// Lets the last update end.
const PAUSE: Duration = Duration::from_secs(2);

/// The template, the file with its heading, and the aim for the seconds outside its build tools.
const TEMPLATES: [(&str, &str, f64); 6] = [
    ("static", "public/index.html", 0.1),
    ("axum", "src/page.rs", 0.3),
    ("hono", "src/page.tsx", 1.0),
    ("flask", "templates/index.html", 1.0),
    ("django", "notes/templates/notes/index.html", 1.0),
    ("fastapi", "templates/index.html", 1.0),
];

/// Stands in for a tool, and logs the nanoseconds of each outermost call. Of Cargo, only builds count.
const STOPWATCH: &str = r#"#!/bin/sh
PATH=${PATH#*:} tool=${0##*/}
[ "$tool" = cargo ] && [ "$1" != build ] && exec cargo "$@"
began=$(date +%s%N)
"$tool" "$@"
status=$?
echo $(($(date +%s%N) - began)) >> "${0%/*}/times"
exit $status
"#;

/// `compose watch`, which is killed when this is dropped.
struct Watch {
    process: Child,
    times: PathBuf,
}

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let mut figures = Vec::new();
    for (template, file, aim) in TEMPLATES {
        let cluster = Cluster::with_managers(1)?;
        cluster.nodes[0].ok(&format!(
            "update --http-port 7080 --https-port {HTTPS_PORT}"
        ))?;
        let project = new_project(&cluster, template)?;
        let watch = Watch::start(&cluster, &project)?;

        let (file, mut whole, mut own) = (project.join(file), Vec::new(), Vec::new());
        let original = fs::read_to_string(&file)?;
        for _ in 0..ROUNDS {
            // No cache may know the text from an earlier run.
            let heading = format!("Notes{}", jiff::Timestamp::now().as_nanosecond());
            sleep(PAUSE);
            fs::write(&watch.times, "")?;

            let saved = Instant::now();
            fs::write(&file, original.replace("Notes", &heading))?;
            wait_until("the new page", || page(&cluster).contains(&heading))?;
            let seconds = saved.elapsed().as_secs_f64();
            whole.push(seconds);
            own.push(seconds - watch.tool_seconds()?);
        }

        let name = format!("reload-{template}");
        let without_tools = format!("{name}-own").leak();
        let description = "from a saved file to the new answer";
        let whole = Figure::new(name.leak(), description, Unit::Seconds, whole);
        figures.push(match template {
            "django" | "fastapi" => whole.at_most(2.0),
            _ => whole,
        });
        let description = "the same, without the time of the build tools";
        figures.push(Figure::new(without_tools, description, Unit::Seconds, own).at_most(aim));
    }
    Ok(figures)
}

fn page(cluster: &Cluster) -> String {
    let address = format!("::{}:{HTTPS_PORT}", cluster.nodes[0].ip);
    let output = Command::new("curl")
        .args([
            "--silent",
            "--insecure",
            "--noproxy",
            "*",
            "--connect-to",
            &address,
        ])
        .arg("https://shop.localhost/")
        .output();
    let body = output.map(|output| output.stdout).unwrap_or_default();
    String::from_utf8_lossy(&body).into_owned()
}

impl Watch {
    fn start(cluster: &Cluster, project: &Path) -> anyhow::Result<Watch> {
        let tools = cluster.folder().join("tools");
        fs::create_dir(&tools)?;
        for tool in ["cargo", "node", "python3"] {
            fs::write(tools.join(tool), STOPWATCH)?;
            fs::set_permissions(tools.join(tool), Permissions::from_mode(0o755))?;
        }

        let process = cluster.nodes[0]
            .command("compose watch")?
            .current_dir(project)
            .env(
                "PATH",
                format!("{}:{}", tools.display(), std::env::var("PATH")?),
            )
            .env("CARGO_TARGET_DIR", paths::release("../projects/target"))
            .stdout(Stdio::null())
            .stderr(Stdio::piped())
            .spawn()?;
        let mut watch = Watch {
            process,
            times: tools.join("times"),
        };

        let messages = watch.process.stderr.take().context("no pipe")?;
        let mut lines = BufReader::new(messages).lines().map_while(Result::ok);
        let mut last = String::new();
        let is_watching = lines.any(|line| {
            last = line;
            last.starts_with("Watching")
        });
        ensure!(is_watching, "compose watch has ended: {last}");

        std::thread::spawn(|| lines.count());
        Ok(watch)
    }

    fn tool_seconds(&self) -> anyhow::Result<f64> {
        let times = fs::read_to_string(&self.times)?;
        let nanoseconds: Result<f64, _> = times.lines().map(str::parse::<f64>).sum();
        Ok(nanoseconds? / 1e9)
    }
}

impl Drop for Watch {
    fn drop(&mut self) {
        self.process.kill().ok();
        self.process.wait().ok();
    }
}
