//! The flags of `minicloud update` for monitoring.
use clap::Args;
use clap::builder::{NonEmptyStringValueParser, PossibleValuesParser, TypedValueParser};
use minicloud_core::monitoring::{MonitoringChange, MonitoringSettings};

use super::parse;

#[derive(Args, Debug)]
#[command(next_help_heading = "Monitoring")]
pub(crate) struct MonitoringFlags {
    /// Host name at which the nodes serve the dashboard by HTTPS, or 'off'
    #[arg(long, value_name = "HOST", value_parser = text_or_off())]
    dashboard_host: Option<String>,
    /// Collector that gets traces, metrics and logs by OTLP over HTTP, such as http://192.0.2.7:4318, or 'off'
    #[arg(long, value_name = "URL", value_parser = text_or_off())]
    otlp_endpoint: Option<String>,
    /// Most traces that one node starts in a second; 0 turns traces off [default: 100]
    #[arg(long, value_name = "N", value_parser = parse::number::<u32>)]
    traces_per_second: Option<u32>,
    /// Whether nodes log each request to a route [default: off]
    #[arg(long, value_name = "on|off", hide_possible_values = true,
          value_parser = PossibleValuesParser::new(["on", "off"]).map(|text| text == "on"))]
    access_log: Option<bool>,
    /// Webhook that hears when something needs a person, and when it is over, or 'off'
    #[arg(long, value_name = "URL", value_parser = text_or_off())]
    pub notify: Option<String>,
}

impl MonitoringFlags {
    pub(crate) fn change(&self) -> MonitoringChange {
        MonitoringChange {
            otlp_endpoint: self.otlp_endpoint.clone(),
            traces_per_second: self.traces_per_second,
            access_log: self.access_log,
            dashboard_host: self.dashboard_host.clone(),
        }
    }
}

pub(crate) fn describe_otlp(settings: &MonitoringSettings) -> Option<String> {
    let endpoint = settings.otlp_endpoint.as_ref()?;
    Some(match settings.traces_per_second {
        0 => format!("{endpoint}, without traces"),
        traces => format!("{endpoint}, at most {traces} traces per second and node"),
    })
}

/// The API turns a setting off with an empty text. An empty flag is more likely an unset variable.
fn text_or_off() -> impl TypedValueParser<Value = String> {
    NonEmptyStringValueParser::new().map(|text| {
        if text.eq_ignore_ascii_case("off") {
            String::new()
        } else {
            text
        }
    })
}
