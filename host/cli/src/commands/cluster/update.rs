//! `update`: changes the settings of the cluster.
use std::time::Duration;

use anyhow::bail;
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_client::Client;
use minicloud_client::types::{Info, UpdateSettings};
use minicloud_core::copies::VolumeDefaultsChange;

use crate::flags::acme::{self, AcmeFlags};
use crate::flags::egress::{self, EgressFlags};
use crate::flags::https::{self, HttpsFlags};
use crate::flags::monitoring::{self, MonitoringFlags};
use crate::flags::parse;
use crate::format::render::duration;
use crate::terminal::output::{say, warn};

const EXAMPLES: &str = "\
Egress rules apply at once to all services without rules of their own, also to open connections.

Examples:
  minicloud update --egress none
  minicloud update --egress public --egress-ca company-ca.pem
  minicloud update --route-nodes edge=true
  minicloud update --trusted-proxies 192.0.2.0/24 --route-rate-limit 100/s
  minicloud update --volume-copies 3
  minicloud update --acme-email admin@example.com
  minicloud update --otlp-endpoint http://192.0.2.7:4318
  minicloud update --notify https://chat.example.com/hooks/TOKEN";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Update {
    #[command(flatten)]
    egress: EgressFlags,
    #[command(flatten)]
    https: HttpsFlags,
    #[command(flatten)]
    acme: AcmeFlags,
    /// Number of copies of a new volume [default: 1]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>, help_heading = "Volumes")]
    volume_copies: Option<u32>,
    /// A copy of a volume that is away or behind for this long is created again on another node
    /// [default: 10m]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms, help_heading = "Volumes")]
    volume_replace_after: Option<u64>,
    /// The data of a removed volume is kept for this long; 0s deletes it at once [default: 24h]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms, help_heading = "Volumes")]
    volume_keep_deleted: Option<u64>,
    /// Whether the cluster moves tasks to nodes that have fewer [default: off]
    #[arg(long, value_name = "auto|off", hide_possible_values = true, help_heading = "Rebalancing",
          value_parser = PossibleValuesParser::new(["auto", "off"]).map(|text| text == "auto"))]
    rebalance: Option<bool>,
    /// It does so when no node has come or gone for this long [default: 5m]
    #[arg(long, value_name = "DURATION", value_parser = parse::duration_ms, help_heading = "Rebalancing")]
    rebalance_after: Option<u64>,
    /// Domain for the host names of previews, which nothing else may use [default: previews.localhost]
    #[arg(long, value_name = "DOMAIN", help_heading = "Previews", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    preview_domain: Option<String>,
    #[command(flatten)]
    monitoring: MonitoringFlags,
}

impl Update {
    pub(crate) async fn run(self, client: &Client) -> anyhow::Result<()> {
        let volumes = VolumeDefaultsChange {
            copies: self.volume_copies,
            replace_after_ms: self.volume_replace_after,
            keep_deleted_ms: self.volume_keep_deleted,
        };

        let settings = UpdateSettings {
            egress: self.egress.change(),
            route_clients: self.https.clients_change(),
            https: self.https.change(),
            acme: self.acme.change()?,
            volumes,
            monitoring: self.monitoring.change(),
            notify: self.monitoring.notify,
            rebalance: self.rebalance,
            rebalance_after_ms: self.rebalance_after,
            preview_domain: self.preview_domain,
        };
        if settings == UpdateSettings::default() {
            bail!("nothing to change; see 'minicloud update --help'");
        }

        warn(&client.update_settings(&settings).await?.warnings);
        let info = client.info().await?;

        if !settings.egress.is_empty() {
            say!("Default egress: {}", egress::describe(&info.egress));
        }
        if !settings.acme.is_empty() {
            say!(
                "ACME: {}",
                acme::describe(&info).as_deref().unwrap_or("off")
            );
        }
        if let Some(copies) = volumes.copies {
            say!("Copies of new volumes: {copies}");
        }
        if let Some(after_ms) = volumes.replace_after_ms {
            say!(
                "Copies are replaced after: {}",
                duration(Duration::from_millis(after_ms))
            );
        }
        match volumes.keep_deleted_ms.map(Duration::from_millis) {
            Some(Duration::ZERO) => say!("Removed volumes are not kept"),
            Some(time) => say!("Removed volumes are kept for: {}", duration(time)),
            None => {}
        }
        if self.rebalance.is_some() || self.rebalance_after.is_some() {
            say!(
                "Rebalancing: {}",
                rebalancing(&info).as_deref().unwrap_or("off")
            );
        }

        if settings.preview_domain.is_some() {
            say!(
                "Domain of previews: {}",
                client.preview_settings().await?.domain()
            );
        }
        let routes = info.https.clone().unwrap_or_default();
        if !settings.https.is_empty() {
            say!("Route ports: {}", https::describe(&routes));
        }
        if !settings.route_clients.is_empty() {
            let text = https::describe_clients(&routes.clients);
            say!(
                "Route clients: {}",
                text.as_deref().unwrap_or("no rate limit, no proxies")
            );
        }
        print_monitoring(&settings, &info)
    }
}

pub(super) fn rebalancing(info: &Info) -> Option<String> {
    let delay = duration(info.rebalancing.delay()).to_lowercase();
    info.rebalancing
        .is_automatic
        .then(|| format!("automatic, after {delay}"))
}

fn print_monitoring(changed: &UpdateSettings, info: &Info) -> anyhow::Result<()> {
    let (change, now) = (&changed.monitoring, &info.monitoring);
    let has_changed_otlp = change.otlp_endpoint.is_some() || change.traces_per_second.is_some();

    for (has_changed, name, value) in [
        (
            change.dashboard_host.is_some(),
            "Dashboard host",
            now.dashboard_host.clone(),
        ),
        (
            has_changed_otlp,
            "OTLP endpoint",
            monitoring::describe_otlp(now),
        ),
        (
            change.access_log.is_some(),
            "Access log",
            now.access_log.then(|| "on".to_owned()),
        ),
        (
            changed.notify.is_some(),
            "Notifications",
            info.notify.clone(),
        ),
    ] {
        if has_changed {
            say!("{name}: {}", value.as_deref().unwrap_or("off"));
        }
    }
    Ok(())
}
