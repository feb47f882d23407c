//! Finds the workers of job queues whose broker is the bundled Redis, which lacks the scripts that they need.
use minicloud_build::Findings;
use minicloud_compose::{Project, Service, Source};
use minicloud_keys::Table;

const REDIS: Table = Table::new("redis", "");
const WORKERS: [&str; 5] = ["celery", "dramatiq", "rq", "rqworker", "rundramatiq"];
/// The addresses of other brokers begin like this.
const OTHER_BROKERS: [&str; 3] = ["amqp", "pyamqp", "sqs:"];

/// Call this after the bundled server has replaced the images of Redis.
pub(super) fn examine(
    project: &Project,
    service: &Service,
    skip: &[String],
    findings: &mut Findings,
) {
    let is_redis = |it: &&Service| matches!(&it.source, Source::Image(image) if image == "redis");
    let Some(redis) = project.services.iter().find(is_redis) else {
        return;
    };
    let is_broker = |value: &String| OTHER_BROKERS.iter().any(|it| value.starts_with(it));
    if service.env.values().any(is_broker) {
        return;
    }

    let mut words = service.args.iter().flat_map(|it| it.split_whitespace());
    if let Some(worker) = words.find(|word| WORKERS.contains(word)) {
        let remedy = format!(
            "{worker} needs it in its broker, so run that server outside the cluster, and give the service {} \
             'x-minicloud: {{external: \"HOST:6379\"}}'",
            redis.key
        );
        findings.refuse("its command", &REDIS.refuse("lua", "Lua", &remedy), skip);
    }
}
