//! One measured figure and its aim.
use std::fmt;
use std::time::Duration;

use serde::Serialize;

/// The serialized names are those in the stored results.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub(crate) enum Unit {
    #[serde(rename = "us")]
    Micros,
    #[serde(rename = "ms")]
    Millis,
    #[serde(rename = "s")]
    Seconds,
    #[serde(rename = "KiB")]
    Kibibytes,
    #[serde(rename = "MiB")]
    Mebibytes,
    #[serde(rename = "MB")]
    Megabytes,
    #[serde(rename = "MB/s")]
    MegabytesPerSecond,
    #[serde(rename = "1/s")]
    PerSecond,
    #[serde(rename = "% of a core")]
    PercentOfCore,
    #[serde(rename = "%")]
    Percent,
    /// Relative to the speed of another program, measured on the same machine at the same time.
    #[serde(rename = "of theirs")]
    TimesOther,
    /// Relative to a time of another program, measured in the same way.
    #[serde(rename = "of their time")]
    TimesOtherTime,
    /// Relative to the same measurement without an attack, taken just before.
    #[serde(rename = "of undisturbed")]
    TimesUndisturbed,
    /// Relative to the least that is possible.
    #[serde(rename = "of the least")]
    TimesLeast,
    #[serde(rename = "elections")]
    Elections,
}

/// Whether the aim is an upper or a lower limit.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Sense {
    AtMost,
    AtLeast,
    /// The figure has no aim. It explains another one.
    #[serde(rename = "told")]
    NoAim,
}

#[derive(Clone, Debug, Serialize)]
pub(crate) struct Figure {
    pub name: &'static str,
    #[serde(rename = "figure")]
    pub description: &'static str,
    pub sense: Sense,
    /// `None` if the figure has no aim. Then `ratio` and `pass` are `None` too.
    pub aim: Option<f64>,
    pub unit: Unit,
    /// The median of the samples.
    pub measured: f64,
    /// The measured value divided by the aim.
    pub ratio: Option<f64>,
    pub pass: Option<bool>,
    pub samples: usize,
    pub least: f64,
    pub most: f64,
}

impl Figure {
    /// The median of these samples, without an aim. Panics if there are no samples, because a
    /// benchmark that measures nothing is broken.
    pub(crate) fn new(
        name: &'static str,
        description: &'static str,
        unit: Unit,
        mut samples: Vec<f64>,
    ) -> Figure {
        samples.sort_by(f64::total_cmp);
        Figure {
            name,
            description,
            sense: Sense::NoAim,
            aim: None,
            unit,
            measured: median(&samples),
            ratio: None,
            pass: None,
            samples: samples.len(),
            least: samples[0],
            most: samples[samples.len() - 1],
        }
    }

    /// The median of these durations. `unit` must be a unit of time.
    pub(crate) fn of_durations(
        name: &'static str,
        description: &'static str,
        unit: Unit,
        durations: &[Duration],
    ) -> Figure {
        let units_per_second = match unit {
            Unit::Micros => 1e6,
            Unit::Millis => 1e3,
            _ => 1.0,
        };
        let samples = durations
            .iter()
            .map(|duration| duration.as_secs_f64() * units_per_second)
            .collect();
        Figure::new(name, description, unit, samples)
    }

    /// The ratios of the samples that were taken in the same rounds.
    pub(crate) fn of_ratios(
        name: String,
        description: String,
        ours: &[f64],
        theirs: &[f64],
    ) -> Figure {
        let ratios = ours.iter().zip(theirs).map(|(ours, theirs)| ours / theirs);
        Figure::new(
            name.leak(),
            description.leak(),
            Unit::TimesOther,
            ratios.collect(),
        )
    }

    /// Sets an upper limit as the aim.
    pub(crate) fn at_most(self, aim: f64) -> Figure {
        let pass = self.measured <= aim;
        self.with_aim(Sense::AtMost, aim, pass)
    }

    /// Sets a lower limit as the aim.
    pub(crate) fn at_least(self, aim: f64) -> Figure {
        let pass = self.measured >= aim;
        self.with_aim(Sense::AtLeast, aim, pass)
    }

    fn with_aim(self, sense: Sense, aim: f64, pass: bool) -> Figure {
        Figure {
            sense,
            aim: Some(aim),
            ratio: (aim != 0.0).then(|| self.measured / aim),
            pass: Some(pass),
            ..self
        }
    }

    /// The aim with its unit, or an empty string.
    pub(crate) fn aim_text(&self) -> String {
        let Some(aim) = self.aim else {
            return String::new();
        };
        let sign = if self.sense == Sense::AtLeast {
            ">="
        } else {
            "<="
        };
        format!("{sign} {aim} {}", self.unit.text())
    }
}

impl fmt::Display for Figure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{}: {:.3} {} ({:.3} to {:.3}, {} samples) {}",
            self.name,
            self.measured,
            self.unit.text(),
            self.least,
            self.most,
            self.samples,
            self.aim_text()
        )
    }
}

impl Unit {
    pub(crate) fn text(self) -> &'static str {
        match self {
            Unit::Micros => "us",
            Unit::Millis => "ms",
            Unit::Seconds => "s",
            Unit::Kibibytes => "KiB",
            Unit::Mebibytes => "MiB",
            Unit::Megabytes => "MB",
            Unit::MegabytesPerSecond => "MB/s",
            Unit::PerSecond => "1/s",
            Unit::PercentOfCore => "% of a core",
            Unit::Percent => "%",
            Unit::TimesOther => "times as fast",
            Unit::TimesOtherTime | Unit::TimesUndisturbed => "times as long",
            Unit::TimesLeast => "times as much",
            Unit::Elections => "elections",
        }
    }
}

pub(crate) fn median(samples: &[f64]) -> f64 {
    let mut sorted = samples.to_vec();
    sorted.sort_by(f64::total_cmp);

    let middle = sorted.len() / 2;
    if sorted.len() % 2 == 1 {
        sorted[middle]
    } else {
        f64::midpoint(sorted[middle - 1], sorted[middle])
    }
}
