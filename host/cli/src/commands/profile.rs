//! `minicloud profile`: gets the sampled stacks of a service, and writes them as a flame graph.
mod flame_graph;

use std::collections::BTreeMap;
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};
use clap::builder::NonEmptyStringValueParser;
use clap::{Args, ValueEnum};
use minicloud_client::Client;
use minicloud_client::types::ProfileQuery;
use tempfile::NamedTempFile;

use crate::flags::parse;
use crate::format::render::{shortened, table};
use crate::terminal::output::{self, say, warn};

/// The number of functions in the summary, and the length of their names in characters.
const FUNCTIONS_SHOWN: usize = 10;
const NAME_CHARS: usize = 100;

/// The number of samples of each stack, whose outermost function comes first.
type Stacks = BTreeMap<Vec<String>, u64>;

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud profile web                   write web.svg, which a browser shows
  minicloud profile --duration 30s -o web.folded web

The tasks keep running. Only CPU time is sampled, so waiting does not show.")]
pub(super) struct Profile {
    /// Time to sample, at most 60s
    #[arg(short, long, value_name = "DURATION", value_parser = parse::duration_ms, default_value = "5s")]
    duration: u64,
    /// File to write, or '-' for standard output [default: SERVICE.svg or SERVICE.folded]
    #[arg(short, long, value_name = "FILE")]
    output: Option<PathBuf>,
    /// A picture, or the folded stacks that speedscope and other viewers read [default: by the name of the file, else svg]
    #[arg(long, value_enum)]
    format: Option<FileFormat>,
    /// Name or id of the service
    #[arg(value_parser = NonEmptyStringValueParser::new())]
    service: String,
}

#[derive(Clone, Copy, ValueEnum)]
enum FileFormat {
    Svg,
    Folded,
}

impl Profile {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let name = client.service(&self.service).await?.summary.name;
        let format =
            self.format
                .unwrap_or(match self.output.as_deref().and_then(Path::extension) {
                    Some(extension) if extension == "folded" => FileFormat::Folded,
                    _ => FileFormat::Svg,
                });
        let extension = match format {
            FileFormat::Svg => "svg",
            FileFormat::Folded => "folded",
        };
        let path = self
            .output
            .unwrap_or_else(|| format!("{name}.{extension}").into());
        let cannot_write = || {
            format!(
                "cannot write {}; choose another file with --output",
                path.display()
            )
        };

        // A mistake in the path should not cost the samples.
        stage(&path).with_context(cannot_write)?;

        let query = ProfileQuery {
            duration_ms: Some(self.duration),
        };
        let profile = client.profile(&name, &query).await?;
        warn(&profile.warnings);
        let stacks = readable(profile.stacks);
        let samples: u64 = stacks.values().sum();
        if samples == 0 && !profile.warnings.is_empty() {
            bail!("no samples of {name} have arrived; try again");
        }
        if samples == 0 {
            bail!(
                "no samples, because {name} used almost no CPU; send it requests meanwhile, or raise --duration"
            );
        }

        let tasks = if profile.tasks == 1 {
            "1 task".to_owned()
        } else {
            format!("{} tasks", profile.tasks)
        };
        let summary = format!("{samples} samples from {tasks} of {name}");
        let content = match format {
            FileFormat::Svg => flame_graph::svg(&summary, &stacks),
            FileFormat::Folded => folded(&stacks),
        };
        if path == Path::new("-") {
            return output::text(&content);
        }

        write(&path, &content).with_context(cannot_write)?;
        say!(
            "{}",
            table(&["SELF", "FUNCTION"], busiest(&stacks, samples))
        );
        say!("\nWrote {}: {summary}.", path.display());
        if stacks
            .keys()
            .flatten()
            .all(|function| function.starts_with("wasm-function["))
        {
            warn(&[
                "the component has no names of functions; JavaScript never has them, and a compiler must not strip them"
                    .to_owned(),
            ]);
        }
        Ok(())
    }
}

/// Creates the file that will replace `path`, so that a full disk does not destroy an earlier profile. Standard
/// output, devices and links need none.
fn stage(path: &Path) -> anyhow::Result<Option<NamedTempFile>> {
    ensure!(
        !path.is_dir() && !path.as_os_str().as_encoded_bytes().ends_with(b"/"),
        "it is a folder"
    );
    if path == Path::new("-") || path.symlink_metadata().is_ok_and(|found| !found.is_file()) {
        return Ok(None);
    }

    let folder = path.parent().filter(|folder| *folder != Path::new(""));
    let mut builder = tempfile::Builder::new();
    builder.permissions(Permissions::from_mode(0o666));
    Ok(Some(builder.tempfile_in(folder.unwrap_or(Path::new(".")))?))
}

fn write(path: &Path, content: &str) -> anyhow::Result<()> {
    let Some(staged) = stage(path)? else {
        return Ok(std::fs::write(path, content)?);
    };
    std::fs::write(staged.path(), content)?;
    staged.persist(path)?;
    Ok(())
}

fn readable(stacks: BTreeMap<String, u64>) -> Stacks {
    let mut readable = Stacks::new();
    for (stack, samples) in stacks {
        let name = |symbol| format!("{:#}", rustc_demangle::demangle(symbol));
        let names = stack
            .split('\n')
            .map(|symbol| shortened(&name(symbol), 1_000).replace(char::is_control, " "));
        *readable.entry(names.collect()).or_default() += samples.min(u32::MAX.into());
    }
    readable
}

fn folded(stacks: &Stacks) -> String {
    let lines = stacks.iter().map(|(stack, samples)| {
        let names = Vec::from_iter(stack.iter().map(|name| name.replace(';', ",")));
        format!("{} {samples}\n", names.join(";"))
    });
    lines.collect()
}

fn busiest(stacks: &Stacks, total: u64) -> Vec<Vec<String>> {
    let mut functions: BTreeMap<&String, u64> = BTreeMap::new();
    for (name, samples) in stacks
        .iter()
        .filter_map(|(stack, samples)| Some((stack.last()?, samples)))
    {
        *functions.entry(name).or_default() += samples;
    }

    let mut functions = Vec::from_iter(functions);
    functions.sort_by_key(|(_, samples)| std::cmp::Reverse(*samples));
    let rows = functions
        .into_iter()
        .take(FUNCTIONS_SHOWN)
        .map(|(name, samples)| {
            vec![
                format!("{:.1} %", 100.0 * samples as f64 / total as f64),
                shortened(name, NAME_CHARS),
            ]
        });
    rows.collect()
}
