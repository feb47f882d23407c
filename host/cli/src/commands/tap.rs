//! `minicloud tap`: prints the requests to a service as they happen.
use std::time::{Duration, Instant};

use anyhow::bail;
use clap::Args;
use minicloud_client::Client;
use minicloud_client::types::{ErrorKind, TapLine, TappedRequest};
use tokio::time::timeout;

use crate::flags::parse;
use crate::format::choice::TextOrJson;
use crate::format::render::{iso_time, one_line};
use crate::terminal::output::{check_open, say, warn};

/// The interval between two warnings about requests that are left out, and between two checks of the output.
const WARNING_INTERVAL: Duration = Duration::from_secs(1);

#[derive(Args)]
#[command(after_help = "Examples:
  minicloud tap web                    show requests until Ctrl-C
  minicloud tap -n 100 --format json web

The duration lasts until the response begins. Paths have no query.")]
pub(super) struct Tap {
    /// Stop after this number of requests
    #[arg(short = 'n', long, value_name = "N", value_parser = parse::number::<u32>)]
    count: Option<u32>,
    /// Output format; json prints one object on each line
    #[arg(long, value_enum, default_value = "text")]
    format: TextOrJson,
    /// Name or id of the service
    service: String,
}

impl Tap {
    pub(super) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let mut lines = client.tap(&self.service).await?;
        if self.format == TextOrJson::Text {
            say!(
                "{}",
                row(["TIME", "CALLER", "TO", "STATUS", "DURATION", "REQUEST"])
            );
        }

        let (mut shown, mut missed, mut warned) = (0, 0_u64, Instant::now());
        while self.count.is_none_or(|count| shown < count) {
            match timeout(WARNING_INTERVAL, lines.next()).await {
                Ok(Some(Ok(TapLine::Request(request)))) => {
                    self.print(&request)?;
                    check_open()?;
                    shown = shown.saturating_add(1);
                }
                Ok(Some(Ok(TapLine::Missed(requests)))) => missed = missed.saturating_add(requests),
                Ok(Some(Ok(TapLine::Warning(text)))) => warn(&[text]),
                Err(_) => check_open()?,
                Ok(Some(Err(_)) | None) => return self.explain_end(client).await,
            }

            if missed > 0 && warned.elapsed() >= WARNING_INTERVAL {
                warn(&[format!(
                    "{missed} requests are not shown, because they came too fast"
                )]);
                (missed, warned) = (0, Instant::now());
            }
        }
        Ok(())
    }

    fn print(&self, request: &TappedRequest) -> anyhow::Result<()> {
        if self.format == TextOrJson::Json {
            say!("{}", serde_json::to_string(request)?);
            return Ok(());
        }

        let time = iso_time(request.at_ms.0);
        let route = format!("route@{}", request.node);
        let text = match request.method.as_ref().zip(request.path.as_ref()) {
            Some((method, path)) => one_line(&format!("{method} {path}")),
            None => "(TCP)".to_owned(),
        };
        say!(
            "{}",
            row([
                time.split_once('T').map_or(&time, |(_, time)| time),
                &request.caller,
                request.task.as_ref().unwrap_or(&route),
                &request
                    .status
                    .map_or("-".to_owned(), |status| status.to_string()),
                &format!("{:.2} ms", request.duration_us as f64 / 1e3),
                &text,
            ])
        );
        Ok(())
    }

    async fn explain_end(&self, client: &Client) -> anyhow::Result<()> {
        match client.service(&self.service).await {
            Err(error) if error.kind() == Some(ErrorKind::NotFound) => {
                bail!("service {} was removed", self.service)
            }
            Err(error) => Err(error.into()),
            Ok(_) => bail!("the node has ended the stream; run the command again"),
        }
    }
}

fn row([time, caller, to, status, duration, request]: [&str; 6]) -> String {
    format!("{time:13}  {caller:20}  {to:20}  {status:6}  {duration:>11}  {request}")
}
