//! Tests of the schedule of certificates over hours and months, and of the commands that it leads to.
use std::time::Duration;

use minicloud_core::certificate::*;
use minicloud_core::command::{Command, Outcome, Rejection};
use minicloud_core::plan::certificates::{
    RenewalChecks, Schedule, Step, exceeds_preview_budget, renewal_checks, schedule,
    schedule_replacing,
};
use minicloud_core::preview::{PreviewCommand, PreviewUpdate};
use minicloud_core::spec::*;
use minicloud_core::time::Timestamp;
use minicloud_core::version::ClusterVersion;

#[expect(dead_code, reason = "only the scenarios use the whole module")]
mod world;

use world::{START, World};

const HOUR: Duration = Duration::from_secs(3600);
const DAY: Duration = Duration::from_secs(24 * 3600);
const SHOP: &str = "shop.example.com";

impl World {
    fn with_acme() -> World {
        let mut world = World::new();
        world
            .add_nodes(1, None, &NodeDescription::default())
            .expect("a node is added");
        world
            .create_cluster("10.0.0.0/8")
            .expect("the cluster is created");
        world
            .apply(Command::SetSealKey {
                fingerprint: [1; 32],
                replaces: None,
            })
            .expect("the key is set");
        world.turn_acme_on();
        world
    }

    fn turn_acme_on(&mut self) {
        let change = AcmeChange {
            email: Some("admin@example.com".to_owned()),
            ..AcmeChange::default()
        };
        self.apply(CertificateChange::Configure(change).into())
            .expect("the settings are valid");
    }

    /// Creates a service with a route, and returns the command that removes it.
    fn route(&mut self, host: &str) -> Command {
        let id = self.id().into();
        let spec = Box::new(ServiceSpec {
            name: format!("s{id}"),
            labels: Labels::new(),
            mode: ServiceMode::Replicated { replicas: 0 },
            task: TaskTemplate::new(Image {
                name: "web".to_owned(),
                digest: Digest([1; 32]),
            }),
            networks: Vec::new(),
            endpoint_mode: EndpointMode::Vip,
            ports: Vec::new(),
            routes: vec![host.parse().expect("the route is valid")],
            weight: None,
            automation: Default::default(),
            update: UpdateConfig::default(),
            rollback: UpdateConfig::default(),
        });
        self.apply(Command::CreateService { id, spec })
            .expect("the service is valid");
        Command::RemoveService { id }
    }

    fn put(&mut self, row: &Certificate) -> Outcome {
        self.apply(CertificateChange::Put(Box::new(row.clone())).into())
    }

    fn key(&mut self) -> SealedKey {
        SealedKey {
            id: self.id().into(),
            data: Payload::default(),
            sealed_with: [1; 32],
        }
    }

    /// Stores a certificate that is valid for 90 days.
    fn issue(&mut self, mut row: Certificate) {
        row.succeed(Issued {
            chain: String::new(),
            key: self.key(),
            hosts: vec![row.name.clone()],
            origin: AcmeSettings::default().directory,
            not_before: self.now,
            not_after: self.now + DAY * 90,
            obtained_at: self.now,
        });
        self.put(&row).expect("the row is current");
    }

    /// Follows the schedule until an order is due. Returns `None` if the leader would sleep forever.
    fn next_order(&mut self) -> Option<Certificate> {
        loop {
            let mut schedule = schedule(&self.state, self.now);
            let change = match schedule.steps.pop() {
                Some(Step::Order(id) | Step::Sign(id)) => {
                    return Some(Certificate::clone(&self.state.certificates[&id]));
                }
                Some(Step::Create(host)) => CertificateChange::Put(Box::new(Certificate::new(
                    self.id().into(),
                    Source::of_host(&host),
                    &host,
                ))),
                Some(Step::Remove(id)) => CertificateChange::Remove(id),
                None => {
                    self.now = schedule.wake_at?;
                    continue;
                }
            };
            self.apply(change.into()).expect("the step is valid");
        }
    }
}

#[test]
fn a_certificate_is_renewed_at_two_thirds_and_outlives_its_route() {
    let mut world = World::with_acme();
    assert_eq!(schedule(&world.state, START), Schedule::default());
    let remove = world.route(SHOP);
    world.events.clear();

    for day in [0, 60] {
        let row = world.next_order().unwrap();
        assert_eq!(world.now, START + DAY * day);
        world.issue(row);
    }

    world.apply(remove).unwrap();
    assert_eq!(world.next_order(), None);
    assert_eq!(world.now, START + DAY * 150);
    let events = world.events.iter().filter(|event| event.name == SHOP);
    let actions: Vec<&str> = events.map(|event| &*event.action).collect();
    assert_eq!(actions, ["created", "issued", "renewed", "removed"]);
    world.check();
}

#[test]
fn an_outdated_certificate_is_replaced_at_once_but_waits_after_a_failure() {
    let mut world = World::with_acme();
    world.route(SHOP);
    let row = world.next_order().unwrap();
    let (id, now) = (row.id, START + DAY);
    world.issue(row);

    let steps = |world: &World| schedule_replacing(&world.state, &[id].into(), now).steps;
    assert_eq!(schedule(&world.state, now).steps, []);
    assert_eq!(steps(&world), [Step::Order(id)]);

    let mut row = Certificate::clone(&world.state.certificates[&id]);
    row.fail(Cause::RateLimit(HOUR), "too many", now);
    world.put(&row).unwrap();
    assert_eq!(steps(&world), []);
}

#[test]
fn an_order_starts_one_day_before_an_own_certificate_expires() {
    let mut world = World::with_acme();
    let own = Certificate::new(world.id().into(), Source::Own, "*.example.com");
    world.issue(own);
    world.route(SHOP);

    assert_eq!(world.next_order().unwrap().name, SHOP);
    assert_eq!(world.now, START + DAY * 89);
    world.check();
}

#[test]
fn at_most_five_validations_fail_in_an_hour() {
    let mut world = World::with_acme();
    world.route(SHOP);

    let mut attempts = Vec::new();
    for _ in 0..20 {
        let mut row = world.next_order().unwrap();
        attempts.push((world.now, row.challenge_kind));
        row.fail(Cause::Validation, "refused", world.now);
        world.put(&row).unwrap();
    }
    for six in attempts.windows(6) {
        assert!(
            six[5].0 > six[0].0 + HOUR && six[0].1 != six[1].1,
            "{six:?}"
        );
    }

    // The user has corrected the DNS records.
    world.turn_acme_on();
    assert_eq!(schedule(&world.state, world.now).steps.len(), 1);
    world.check();
}

#[test]
fn a_rate_limit_delays_its_host_fully_and_other_hosts_for_an_hour() {
    let mut world = World::with_acme();
    world.route(SHOP);
    let mut row = world.next_order().unwrap();
    row.fail(Cause::RateLimit(DAY), "too many", START);
    world.put(&row).unwrap();
    world.turn_acme_on();
    world.route("blog.example.com");

    for (host, delay) in [("blog.example.com", HOUR), (SHOP, DAY)] {
        let row = world.next_order().unwrap();
        assert_eq!((&*row.name, world.now), (host, START + delay));
        world.issue(row);
    }
    world.check();
}

#[test]
fn three_hundred_orders_take_more_than_three_hours() {
    let mut world = World::with_acme();
    for number in 0..300 {
        world.route(&format!("h{number}.example.com"));
        let mut row = world.next_order().unwrap();
        assert_eq!(world.now == START, number < 100);

        row.order = Some(Order {
            url: String::new(),
            key: world.key(),
            challenge: None,
        });
        row.version = world.put(&row).unwrap().index;
        world.issue(row);
    }
    assert!(world.now > START + HOUR * 3);
    world.check();
}

#[test]
fn neither_an_old_leader_nor_a_new_seal_key_destroys_a_certificate() {
    let mut world = World::with_acme();
    world.route(SHOP);
    let row = world.next_order().unwrap();
    world.issue(row.clone());
    assert!(matches!(world.put(&row), Err(Rejection::Stale(_))));

    let replace = Command::SetSealKey {
        fingerprint: [2; 32],
        replaces: Some([1; 32]),
    };
    assert!(matches!(
        world.apply(replace.clone()),
        Err(Rejection::Conflict(_))
    ));
    world
        .apply(CertificateChange::Remove(row.id).into())
        .unwrap();
    world.apply(replace).unwrap();
    world.check();
}

#[test]
fn a_host_that_stays_rate_limited_does_not_keep_others_waiting() {
    let mut world = World::with_acme();
    world.route(SHOP);
    for _ in 0..2 {
        let mut row = world.next_order().unwrap();
        row.fail(Cause::RateLimit(HOUR), "paused", world.now);
        world.put(&row).unwrap();
    }

    world.route("blog.example.com");
    assert_eq!(world.next_order().unwrap().name, "blog.example.com");
    assert_eq!(world.now, START + HOUR);
    world.check();
}

#[test]
fn a_failure_while_the_clock_was_ahead_does_not_delay_the_renewal() {
    let mut world = World::with_acme();
    world.route(SHOP);
    let row = world.next_order().unwrap();
    world.issue(row);

    world.now = START + DAY * 365;
    let mut row = world.next_order().unwrap();
    row.fail(Cause::RateLimit(HOUR), "too many", world.now);
    world.put(&row).unwrap();

    world.now = START + DAY;
    world.next_order().unwrap();
    assert_eq!(world.now, START + DAY * 60);
    world.check();
}

#[test]
fn the_pauses_of_many_rate_limited_hosts_do_not_add_up() {
    let mut world = World::with_acme();
    for number in 0..24 {
        world.route(&format!("h{number}.example.com"));
        let mut row = world.next_order().unwrap();
        row.fail(
            Cause::RateLimit(DAY * 7),
            "too many for this domain",
            world.now,
        );
        world.put(&row).unwrap();
    }

    world.route("example.org");
    let mut row = world.next_order().unwrap();
    assert_eq!((&*row.name, world.now), ("example.org", START + HOUR));

    // A limit on another day pauses the others again.
    world.now = START + DAY * 2;
    row.fail(Cause::RateLimit(DAY), "too many", world.now);
    world.put(&row).unwrap();
    world.route("example.net");
    world.next_order().unwrap();
    assert_eq!(world.now, START + DAY * 2 + HOUR);
    world.check();
}

fn window(start: Timestamp, end: Timestamp) -> RenewalAnswer {
    RenewalAnswer::Window {
        start,
        end,
        retry_after: Some(HOUR),
    }
}

impl World {
    fn with_certificate() -> World {
        let mut world = World::with_acme();
        world.route(SHOP);
        let row = world.next_order().expect("the route needs a certificate");
        world.issue(row);
        world
    }

    /// Waits for the next request for renewal information, and answers it. Returns how long it has waited.
    fn answer_check(&mut self, answer: RenewalAnswer, random: Duration) -> Duration {
        let start = self.now;
        self.now = renewal_checks(&self.state, start).wake_at.unwrap_or(start);

        let id = renewal_checks(&self.state, self.now).due;
        let mut row = Certificate::clone(&self.state.certificates[&id.expect("a check is due")]);
        row.record_renewal(answer, self.now, random.as_millis() as u64);
        self.put(&row).expect("the row is current");
        self.now.since(start)
    }
}

#[test]
fn the_window_of_the_server_decides_the_renewal_within_limits() {
    let day = |number| START + DAY * number;
    for (answer, expected) in [
        (window(day(10), day(12)), day(11)),
        (window(day(70), day(72)), day(71)),
        (window(day(100), day(102)), day(81)),
        (window(Timestamp(0), Timestamp(1)), START + HOUR),
        (window(day(10), day(10)), day(60)),
        (RenewalAnswer::Unavailable, day(60)),
    ] {
        let mut world = World::with_certificate();
        assert_eq!(world.answer_check(answer, DAY), Duration::ZERO);

        // Neither the same window nor a failure changes the choice.
        world.answer_check(answer, HOUR);
        let failed_at = world.now;
        world.answer_check(RenewalAnswer::Outage, HOUR);
        world.now = failed_at.min(expected);

        let row = world.next_order().unwrap();
        assert_eq!(world.now, expected, "{answer:?}");
        world.issue(row);
        assert_eq!(world.answer_check(answer, DAY), Duration::ZERO);
        world.check();
    }
}

#[test]
fn the_server_is_asked_again_when_it_wants_and_never_in_a_loop() {
    let mut world = World::with_certificate();
    let after = |retry_after| RenewalAnswer::Window {
        start: START + DAY * 60,
        end: START + DAY * 61,
        retry_after,
    };

    let mut answers = vec![
        after(Some(HOUR)),
        after(Some(Duration::ZERO)),
        after(Some(Duration::MAX)),
        after(None),
        RenewalAnswer::RateLimit(HOUR * 2),
    ];
    answers.extend([RenewalAnswer::Outage; 6]);
    let minutes: Vec<u64> = answers
        .into_iter()
        .map(|answer| world.answer_check(answer, HOUR).as_secs() / 60)
        .collect();
    assert_eq!(minutes, [0, 60, 1, 1440, 360, 120, 1, 4, 16, 64, 360]);

    let after_expiry = renewal_checks(&world.state, START + DAY * 90);
    assert_eq!(after_expiry, RenewalChecks::default());
}

#[test]
fn the_log_of_version_0_3_is_replayed_with_its_rules() {
    let mut world = World::with_certificate();
    let cluster = world.state.cluster.as_mut().unwrap();
    std::sync::Arc::make_mut(cluster).cluster_version = ClusterVersion::V0_3;

    let change = RouteClientsChange {
        rate_limit: Some("5/s".parse().unwrap()),
        ..RouteClientsChange::default()
    };
    let command = Command::UpdateRouteClients(change);
    let refused = world.apply(command.clone());
    assert!(matches!(refused, Err(Rejection::Conflict(_))));

    // Managers with version 0.3 apply each pause.
    for host in ["a.example.com", "b.example.com"] {
        world.route(host);
        let mut row = world.next_order().unwrap();
        row.fail(Cause::RateLimit(DAY), "too many", world.now);
        world.put(&row).unwrap();
    }
    assert_eq!(world.state.acme().unwrap().paused_until, START + HOUR * 2);

    world.upgrade().unwrap();
    world.apply(command).unwrap();
    assert!(renewal_checks(&world.state, START + DAY).due.is_some());
}

#[test]
fn previews_leave_the_rate_limit_of_a_week_to_other_hosts() {
    let mut world = World::with_acme();
    world
        .apply(PreviewCommand::SetDomain("pr.example.net".to_owned()).into())
        .unwrap();
    for number in 0..30 {
        let mut update = PreviewUpdate::default();
        let row = &mut update.preview;
        (row.id, row.origin, row.name) = (world.id().into(), "shop".to_owned(), number.to_string());
        (row.stack, row.life_ms) = (format!("shop-{number}"), 30 * 86_400_000);
        world
            .apply(PreviewCommand::Deploy(Box::new(update)).into())
            .unwrap();

        let Command::RemoveService { id } = world.route(SHOP) else {
            unreachable!()
        };
        let mut spec = ServiceSpec::clone(&world.state.services[&id].spec);
        world.apply(Command::RemoveService { id }).unwrap();
        spec.name = format!("shop-{number}_web");
        spec.labels.insert(
            "com.docker.stack.namespace".to_owned(),
            format!("shop-{number}"),
        );
        spec.routes = vec![
            format!("shop-{number}.pr.example.net,access=preview")
                .parse()
                .unwrap(),
        ];
        (
            spec.task.resources.limit_memory_bytes,
            spec.task.resources.limit_cpu_millis,
        ) = (64 << 20, 500);
        spec.task.settings.no_routes = true;
        spec.task.settings.spares_disk = true;
        let id = world.id().into();
        world
            .apply(Command::CreateService {
                id,
                spec: Box::new(spec),
            })
            .unwrap();
    }

    for _ in 0..20 {
        let row = world.next_order().unwrap();
        world.issue(row);
    }
    let waiting = (0..30).filter(|number| {
        exceeds_preview_budget(
            &world.state,
            &format!("shop-{number}.pr.example.net"),
            world.now,
        )
    });
    assert_eq!(waiting.count(), 10);

    let asked = world.now;
    world.route(SHOP);
    let row = world.next_order().unwrap();
    assert_eq!((row.name.as_str(), world.now), (SHOP, asked));
    world.issue(row);
    world.next_order().unwrap();
    assert!(world.now >= START + DAY * 7);
}
