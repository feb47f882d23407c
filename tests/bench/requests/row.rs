//! The cases of the benchmark of requests, and their samples.
use crate::figure::{Figure, Unit};
use crate::wrk::Run;

pub(super) struct Row {
    name: &'static str,
    pub case: &'static str,
    /// The published port of the service.
    pub port: u16,
    pub path: &'static str,
    pub connections: u32,
    /// What `wasmtime serve` runs.
    pub component: &'static str,
    /// For the speed, relative to the peer. The p99 must then be no worse than that of the peer.
    pub aim: Option<f64>,
    pub cpu_aim_us: Option<f64>,
}

/// The runs of one row. Those with the same index belong to one round.
pub(super) struct Samples {
    pub row: &'static Row,
    pub minicloud: Vec<Run>,
    pub peer: Vec<Run>,
    pub hyper: Vec<Run>,
}

pub(super) const ROWS: &[Row] = &[
    Row {
        name: "p3-1",
        case: "WASI 0.3",
        port: 8001,
        path: "/",
        connections: 1,
        component: "hasher",
        aim: Some(1.6),
        cpu_aim_us: None,
    },
    Row {
        name: "p3-32",
        case: "WASI 0.3",
        port: 8001,
        path: "/",
        connections: 32,
        component: "hasher",
        aim: Some(1.6),
        cpu_aim_us: Some(45.0),
    },
    Row {
        name: "p3-128",
        case: "WASI 0.3",
        port: 8001,
        path: "/",
        connections: 128,
        component: "hasher",
        aim: Some(1.6),
        cpu_aim_us: None,
    },
    Row {
        name: "p3-256",
        case: "WASI 0.3",
        port: 8001,
        path: "/",
        connections: 256,
        component: "hasher",
        aim: None,
        cpu_aim_us: None,
    },
    Row {
        name: "p2-32",
        case: "WASI 0.2",
        port: 8002,
        path: "/",
        connections: 32,
        component: "test_http2",
        aim: Some(2.2),
        cpu_aim_us: None,
    },
    Row {
        name: "blocking-32",
        case: "blocking",
        port: 8003,
        path: "/block?ms=1",
        connections: 32,
        component: "test_http3",
        aim: None,
        cpu_aim_us: None,
    },
];

impl Samples {
    pub(super) fn figures(&self) -> Vec<Figure> {
        let own = |value: fn(&Run) -> f64| Vec::from_iter(self.minicloud.iter().map(value));
        let ratios = |others: &[Run], value: fn(&Run) -> f64| {
            let rounds = self.minicloud.iter().zip(others);
            Vec::from_iter(rounds.map(|(own, other)| value(own) / value(other)))
        };

        let speeds = ratios(&self.peer, |run| run.per_second);
        let mut speed = self.figure("", "speed", Unit::TimesOther, speeds);
        let p99s = ratios(&self.peer, |run| run.p99_ms);
        let mut p99 = self.figure("-p99", "p99", Unit::TimesOtherTime, p99s);
        if let Some(aim) = self.row.aim {
            (speed, p99) = (speed.at_least(aim), p99.at_most(1.0));
        }

        let times = own(|run| run.cpu_us);
        let mut cpu = self.figure("-cpu", "CPU per request", Unit::Micros, times);
        if let Some(aim) = self.row.cpu_aim_us {
            cpu = cpu.at_most(aim);
        }

        let rate = self.figure(
            "-rate",
            "own rate",
            Unit::PerSecond,
            own(|run| run.per_second),
        );
        let of_hyper = ratios(&self.hyper, |run| run.per_second);
        let hyper = self.figure(
            "-hyper",
            "speed beside bare hyper instead",
            Unit::TimesOther,
            of_hyper,
        );
        vec![rate, speed, p99, cpu, hyper]
    }

    fn figure(&self, suffix: &str, what: &str, unit: Unit, samples: Vec<f64>) -> Figure {
        let row = self.row;
        let name = format!("requests-{}{suffix}", row.name);
        let description = format!(
            "{}, {} at a time, beside wasmtime serve: {what}",
            row.case, row.connections
        );
        Figure::new(name.leak(), description.leak(), unit, samples)
    }
}
