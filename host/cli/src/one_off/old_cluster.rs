//! Runs a task while the node or a manager has version 0.2, which has no consoles. The output then comes
//! from the log of the task, line by line, and the task has no input.
use anyhow::{Context, ensure};
use minicloud_client::types::{CreateService, Created, ErrorKind, LogQuery};
use minicloud_client::{Client, ClientError};
use minicloud_core::task::LogStream;
use minicloud_core::version::ClusterVersion;

use super::console::{Ending, Input};
use crate::terminal::output::{Escaping, LogWriter};

/// How the command is connected to its task.
#[derive(Clone, Copy)]
pub(super) enum Connection {
    Console(Input),
    Log,
}

/// Creates the service, without its console if the cluster cannot offer one.
pub(super) async fn create(
    client: &Client,
    mut service: CreateService,
    input: Input,
) -> anyhow::Result<(Created, Connection)> {
    // A node of version 0.2 would ignore the console, and create the service.
    let node = ClusterVersion::of_program(&client.version().await?.version);
    if !service.console || node != Some(ClusterVersion::V0_2) {
        match client.create_service(&service).await {
            Err(error) if refuses_console(&error) => {}
            created => return Ok((created?, Connection::Console(input))),
        }
    }

    ensure!(
        matches!(input, Input::Empty),
        "--interactive needs version 0.3 on all managers; upgrade them first"
    );
    service.console = false;
    Ok((client.create_service(&service).await?, Connection::Log))
}

/// Nodes of version 0.3 report this only in the text of the error.
fn refuses_console(error: &ClientError) -> bool {
    error.kind() == Some(ErrorKind::Conflict)
        && error
            .to_string()
            .starts_with("'minicloud run' without --detach needs version 0.3")
}

/// Prints the log until the task has ended.
pub(super) async fn print_log(
    client: &Client,
    service: &str,
    escaping: Escaping,
) -> anyhow::Result<Ending> {
    let query = LogQuery {
        follow: true,
        until_end: true,
        ..LogQuery::default()
    };
    let mut lines = client.service_logs(service, &query).await?;
    let mut stdout = LogWriter::new(LogStream::Stdout, escaping);
    let mut stderr = LogWriter::new(LogStream::Stderr, escaping);

    while let Some(line) = lines.next().await {
        let line =
            line.with_context(|| format!("the output of service {service} is incomplete"))?;
        let writer = match line.stream {
            LogStream::Stdout => &mut stdout,
            LogStream::Stderr => &mut stderr,
        };
        writer.print(format!("{}\n", line.text).as_bytes())?;
    }
    Ok(Ending::Complete)
}
