//! The flags of a service for sleep, autoscaling and schedules. The node checks their texts.
use clap::Args;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use minicloud_core::spec::Overlap;
use minicloud_core::spec::settings::SettingsChange;

use super::parse;

#[derive(Args, Debug)]
#[command(next_help_heading = "Scaling")]
pub(crate) struct ScalingFlags {
    /// Let a task sleep after this time without a connection, until the next one; 0 keeps it awake [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    idle_timeout: Option<u64>,
    /// Keep the replicas between these bounds, so that requests do not wait for a task, or 'off'
    #[arg(long, value_name = "MIN:MAX")]
    autoscale: Option<String>,
    /// Also add tasks when they use more than this share of their CPU limit, or of one core; 0 removes the target
    #[arg(long, value_name = "PERCENT", value_parser = |text: &str| parse::number::<u32>(text.trim_end_matches('%')))]
    autoscale_cpu: Option<u32>,
}

#[derive(Args, Debug)]
#[command(next_help_heading = "Schedule")]
pub(crate) struct ScheduleFlags {
    /// Run the job at these times, such as '*/5 * * * *' or @daily, or 'off'
    #[arg(long, value_name = "CRON")]
    schedule: Option<String>,
    /// Time zone of the schedule, such as Europe/Paris [default: UTC]
    #[arg(long, value_name = "ZONE")]
    timezone: Option<String>,
    /// What happens if a run is due while the previous one continues [default: skip]
    #[arg(long, value_name = "POLICY",
          value_parser = PossibleValuesParser::new(["skip", "queue", "replace"]).try_map(|text| text.parse::<Overlap>()))]
    overlap: Option<Overlap>,
    /// Stop a run after this time; 0 is unlimited [default: 0]
    #[arg(long, value_name = "TIME", value_parser = parse::duration_ms)]
    time_limit: Option<u64>,
    /// Whether one run makes up for the due times that an outage has missed [default: on]
    #[arg(long, value_name = "on|off", hide_possible_values = true,
          value_parser = PossibleValuesParser::new(["on", "off"]).map(|text| text == "on"))]
    catch_up: Option<bool>,
}

impl ScalingFlags {
    pub(crate) fn set(self, change: &mut SettingsChange) {
        change.idle_timeout_ms = self.idle_timeout;
        change.automation.autoscale = self.autoscale;
        change.automation.autoscale_cpu_percent = self.autoscale_cpu;
    }
}

impl ScheduleFlags {
    pub(crate) fn set(self, change: &mut SettingsChange) {
        let change = &mut change.automation;
        (change.schedule, change.timezone) = (self.schedule, self.timezone);
        (change.overlap, change.time_limit_ms, change.catches_up) =
            (self.overlap, self.time_limit, self.catch_up);
    }
}
