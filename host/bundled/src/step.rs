//! Runs a step of a Dockerfile as a task, on an engine in the calling process. It needs no node, and gets no network.
use std::path::{Path, PathBuf};
use std::sync::Arc;

use anyhow::bail;
use minicloud_core::id::{NodeId, TaskId};
use minicloud_core::spec::Digest;
use minicloud_core::task::{Exit, LogStream};
use minicloud_engine::{ComponentSource, EngineOptions, ROOT_FOLDER, RunSpec};
use minicloud_net::{NoUplink, Switch};
use sha2::{Digest as _, Sha256};

use crate::cache;

const MEMORY_BYTES_MAX: u64 = 2 << 30;

/// Returns the exit code of an image with programs, and the folder in `scratch` with the files that it has left.
pub async fn run_step(
    image: Vec<u8>,
    scratch: &Path,
    data_dir: &Path,
    log: impl Fn(LogStream, &[u8]) + Send + Sync + 'static,
) -> anyhow::Result<(u8, PathBuf)> {
    let engine = cache::engine(data_dir, EngineOptions::new)?;
    let digest = Digest(Sha256::digest(&image).into());
    let component = engine
        .load(digest, ComponentSource::Bytes(image.into()))
        .await?;

    let mut spec = RunSpec::new(TaskId(1), "build");
    spec.memory_bytes = MEMORY_BYTES_MAX;
    spec.scratch = Some(scratch.to_owned());
    spec.log = Arc::new(log);

    let net =
        Switch::new(NodeId(1), Arc::new(NoUplink)).attach(TaskId(1), None, Default::default());
    let code = match engine.start_job(spec, &component, net).await?.wait().await {
        Exit::Completed => 0,
        Exit::Failed { code } => u8::try_from(code).unwrap_or(1),
        Exit::Trapped { message, .. } => bail!("the step has trapped: {message}"),
        Exit::Stopped => bail!("the step was stopped"),
    };
    Ok((code, scratch.join(ROOT_FOLDER)))
}
