//! Replays curves of load against the autoscaler, with a model of a service whose tasks handle one request at a time.
use std::time::Duration;

use minicloud_core::automation::Decision;
use minicloud_core::plan::{Autoscaler, Sample};
use minicloud_core::spec::{ServiceMode, ServiceSpec};
use serde_json::json;

const STEP: f64 = 0.25;

struct Replay {
    spec: ServiceSpec,
    autoscaler: Autoscaler,
    now: f64,
    noise: u64,
    /// The second of each change, with the new number of replicas.
    changes: Vec<(f64, u32)>,
    /// The seconds in which more than a tenth of the demand had to wait.
    overloaded: f64,
}

impl Replay {
    fn new(autoscale: serde_json::Value, concurrency: u32) -> Replay {
        let image = json!({"name": "web", "digest": format!("sha256:{}", "0".repeat(64))});
        let spec = json!({
            "name": "web",
            "mode": {"replicated": {"replicas": 1}},
            "task": {"image": image, "concurrency": concurrency},
            "automation": {"autoscale": autoscale},
        });
        Replay {
            spec: serde_json::from_value(spec).unwrap(),
            autoscaler: Autoscaler::default(),
            now: 0.0,
            noise: 1,
            changes: Vec::new(),
            overloaded: 0.0,
        }
    }

    fn of_requests() -> Replay {
        Replay::new(json!({"min": 1, "max": 50}), 1)
    }

    fn replicas(&self) -> u32 {
        let ServiceMode::Replicated { replicas } = self.spec.mode else {
            unreachable!()
        };
        replicas
    }

    fn step(&mut self, mut sample: Sample) -> Option<Decision> {
        self.now += STEP;
        sample.running = self.replicas();
        let decision =
            self.autoscaler
                .decide(Duration::from_secs_f64(self.now), &self.spec, &sample);
        if let Some(Decision::Resize { replicas, .. }) = decision {
            self.spec.mode = ServiceMode::Replicated { replicas };
            self.changes.push((self.now, replicas));
        }
        decision
    }

    /// `demand` gives the open requests at a second of this period. Each sample differs from it by up to a fifth.
    fn play(&mut self, seconds: u32, demand: impl Fn(f64) -> f64) -> &mut Replay {
        for step in 0..4 * seconds {
            self.noise = self
                .noise
                .wrapping_mul(6_364_136_223_846_793_005)
                .wrapping_add(1);
            let open = demand(f64::from(step) * STEP)
                * (0.8 + 0.4 * (self.noise >> 40) as f64 / f64::from(1 << 24));

            // Requests also wait by chance, the more so the busier the tasks are.
            let tasks = f64::from(self.replicas());
            let active = open.min(tasks);
            let waiting = open - active + 0.5 * (active / tasks).powi(3);
            self.overloaded += if open > 1.1 * tasks { STEP } else { 0.0 };
            self.step(Sample {
                active,
                waiting,
                room: 100,
                ..Sample::default()
            });
        }
        self
    }

    /// How often growth has followed shrinking, or the reverse.
    fn turns(&self) -> usize {
        let sizes = Vec::from_iter(
            [1].into_iter()
                .chain(self.changes.iter().map(|change| change.1)),
        );
        sizes
            .windows(3)
            .filter(|three| (three[0] < three[1]) != (three[1] < three[2]))
            .count()
    }
}

#[test]
fn a_step_up_is_met_at_once_and_a_step_down_slowly() {
    let mut replay = Replay::of_requests();
    replay.play(10, |_| 0.1).play(600, |_| 8.0);
    assert!(
        replay.changes[0].0 <= 10.5 && replay.overloaded <= 2.0,
        "{:?}",
        replay.changes
    );
    assert!(
        (8..=16).contains(&replay.replicas()) && replay.turns() == 0,
        "{:?}",
        replay.changes
    );

    let before = replay.replicas();
    assert_eq!(replay.play(59, |_| 0.0).replicas(), before);
    assert_eq!(replay.play(2, |_| 0.0).replicas(), before.div_ceil(2));
    assert_eq!(replay.play(240, |_| 0.0).replicas(), 1);
}

#[test]
fn no_steady_load_oscillates() {
    for tenths in 1..200 {
        let mut replay = Replay::of_requests();
        replay
            .play(5, |_| 45.0)
            .play(1_200, |_| f64::from(tenths) / 10.0);
        assert!(replay.turns() <= 1, "{tenths}: {:?}", replay.changes);
    }
}

#[test]
fn a_ramp_is_followed() {
    let mut replay = Replay::of_requests();
    replay.play(600, |second| second / 20.0);
    assert!(
        replay.overloaded <= 3.0 && replay.turns() == 0,
        "{:?}",
        replay.changes
    );
}

#[test]
fn repeated_spikes_keep_their_tasks() {
    let mut replay = Replay::of_requests();
    replay.play(1_800, |second| if second % 45.0 < 3.0 { 12.0 } else { 0.2 });
    assert!(
        replay.overloaded <= 4.0 && replay.turns() == 0,
        "{:?}",
        replay.changes
    );
}

#[test]
fn a_day_has_one_rise_and_one_fall() {
    let mut replay = Replay::of_requests();
    replay.play(86_400, |second| {
        15.0 * (second / 86_400.0 * std::f64::consts::PI).sin().powi(4)
    });
    assert_eq!(
        (replay.turns(), replay.replicas(), replay.overloaded),
        (1, 1, 0.0),
        "{:?}",
        replay.changes
    );
}

#[test]
fn a_new_leader_or_a_user_only_delays_shrinking() {
    let mut replay = Replay::of_requests();
    let before = replay.play(30, |_| 8.0).replicas();
    replay.play(50, |_| 0.0).autoscaler = Autoscaler::default();
    assert_eq!(replay.play(59, |_| 0.0).replicas(), before);

    replay.spec.mode = ServiceMode::Replicated { replicas: 40 };
    assert_eq!(replay.play(59, |_| 0.0).replicas(), 40);
    assert_eq!(replay.play(4, |_| 0.0).replicas(), 20);
}

#[test]
fn a_service_does_not_grow_if_that_cannot_help() {
    let overloaded = || Sample {
        active: 1.0,
        waiting: 5.0,
        room: 2,
        ..Sample::default()
    };
    let after = |max: u32, change: fn(&mut Sample)| {
        let (mut replay, mut sample) =
            (Replay::new(json!({"min": 1, "max": max}), 1), overloaded());
        change(&mut sample);
        (0..8).find_map(|_| replay.step(sample.clone()))
    };
    let blocked = |reason: &str| Some(Decision::Blocked(reason.to_owned()));

    assert_eq!(
        after(9, |sample| sample.waits_for = Some("db".into())),
        blocked("it waits for db, which is overloaded")
    );
    assert_eq!(
        after(9, |sample| sample.are_nodes_busy = true),
        blocked("its nodes have no CPU left")
    );
    assert_eq!(
        after(9, |sample| sample.room = 0),
        blocked("no node has room for another task")
    );

    // One sample without the overloaded target does not end the wait for it. Several seconds do.
    let (mut replay, mut waiting) = (Replay::new(json!({"min": 1, "max": 9}), 1), overloaded());
    waiting.waits_for = Some("db".into());
    let first = (0..8).find_map(|_| replay.step(waiting.clone()));
    assert_eq!(replay.step(overloaded()), first);
    assert!((0..16).any(|_| matches!(replay.step(overloaded()), Some(Decision::Resize { .. }))));

    assert_eq!(after(1, |_| {}), blocked("its upper bound is 1"));
    assert_eq!(after(9, |sample| sample.is_starting = true), None);
    assert!(matches!(
        after(9, |_| {}),
        Some(Decision::Resize { replicas: 3, .. })
    ));
}

#[test]
fn clients_that_stay_with_one_task_do_not_make_a_service_oscillate() {
    let mut replay = Replay::of_requests();
    for _ in 0..4_000 {
        replay.step(Sample {
            active: 1.0,
            waiting: 9.0,
            room: 100,
            ..Sample::default()
        });
    }
    assert!(replay.turns() <= 1, "{:?}", replay.changes);
}

#[test]
fn a_program_without_requests_needs_a_cpu_target() {
    for (autoscale, replicas) in [
        (json!({"min": 1, "max": 20, "cpu_percent": 70}), 7..=9),
        (json!({"min": 1, "max": 20}), 1..=1),
    ] {
        let mut replay = Replay::new(autoscale, 0);
        for _ in 0..2_000 {
            replay.step(Sample {
                cores: f64::from(replay.replicas()).min(4.5),
                room: 100,
                ..Sample::default()
            });
        }
        assert!(
            replicas.contains(&replay.replicas()) && replay.turns() == 0,
            "{:?}",
            replay.changes
        );
    }
}

#[test]
fn the_beginning_of_a_load_does_not_hide_an_overloaded_target() {
    let caller = Sample {
        active: 1.0,
        waiting: 2.6,
        room: 8,
        may_wait_for_others: true,
        ..Sample::default()
    };
    let mut waiting = caller.clone();
    waiting.waits_for = Some("db".into());

    let mut replay = Replay::of_requests();
    for _ in 0..2 {
        replay.play(31, |_| 0.0);
        for _ in 0..4 {
            assert_eq!(replay.step(caller.clone()), None);
        }
        assert!(matches!(
            replay.step(waiting.clone()),
            Some(Decision::Blocked(_))
        ));
    }

    // If the target is not overloaded, the service grows a second later.
    replay.play(31, |_| 0.0);
    let steps = (0..8).position(|_| replay.step(caller.clone()).is_some());
    assert_eq!((steps, replay.replicas()), (Some(4), 4));
}
