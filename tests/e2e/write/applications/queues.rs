//! The workers of Celery, RQ and Huey on an external Redis, with the project in `tests/e2e/frameworks/queues`.
use std::os::unix::process::CommandExt;
use std::process::Command;

use super::Shop;
use crate::connect::routes::site::Site;
use crate::support::programs::{Background, installed};

/// Debian's redis-server is a link to this program, which acts according to its name.
const REDIS: &str = "redis-check-rdb";
const REDIS_PORT: &str = "16379";

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn workers_run_jobs_and_finish_them_before_they_stop() {
    let Some(site) = Site::start(1).filter(|_| installed(&["python3", REDIS])) else {
        return;
    };
    let shop = Shop::copy_of(site, "tests/e2e/frameworks/queues");
    let ip = shop.site.cluster.address(200).to_string();

    let mut command = Command::new(REDIS);
    command
        .arg0("redis-server")
        .current_dir(shop.site.cluster.folder());
    command.args([
        "--bind",
        &ip,
        "--port",
        REDIS_PORT,
        "--protected-mode",
        "no",
    ]);
    let redis = Background::start(command);
    redis.line_with("Ready to accept connections");

    let external =
        format!("services: {{redis: {{x-minicloud: {{external: '{ip}:{REDIS_PORT}'}}}}}}");
    shop.write("compose.override.yml", external);
    shop.ok("compose up -d");

    let check = |tests: &str| shop.ok(&format!("compose exec -T beat python -m unittest {tests}"));
    check("check.Celery check.Rq check.Huey");
    check("check.BeforeStop");
    shop.ok("compose stop celery rq huey");
    check("check.AfterStop");
}
