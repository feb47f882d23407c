//! The Redis server that minicloud provides, as a client library uses it: both protocols,
//! pipelines, transactions, subscriptions, queues and the settings of compose files.
use std::collections::HashMap;
use std::time::{Duration, Instant};

use redis::{Commands, ErrorKind, RedisResult, ServerErrorKind, Value};

use crate::support::{Cluster, Node, quote, wait_for, wait_until};

#[test]
fn a_client_library_works_with_the_redis_image() {
    let cluster = Cluster::with_workers(1);
    cluster.nodes[0].ok("service create --name redis -p 6379:6379 redis");

    for (node, protocol) in [(&cluster.nodes[0], "resp2"), (&cluster.nodes[1], "resp3")] {
        let mut connection = wait_for("redis answers", || connect(node, protocol).ok());
        check_values(&mut connection).unwrap();
        check_transaction(&mut connection).unwrap();
        check_errors(&mut connection);
        check_subscription(node, protocol, &mut connection).unwrap();
        redis::cmd("FLUSHALL").exec(&mut connection).unwrap();
    }
}

#[test]
fn redis_runs_with_the_command_of_a_compose_file() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    let folder = tempfile::tempdir().unwrap();
    let file = folder.path().join("compose.yml");
    let text = "
services:
  redis:
    image: redis
    command: redis-server --appendonly yes --save 60 1 --loglevel warning --requirepass x --maxmemory 2mb
    deploy: {resources: {limits: {memory: 96m}}}
    ports: ['6379:6379']
    volumes: ['data:/data']
volumes:
  data:
";
    std::fs::write(&file, text).unwrap();
    node.ok(&format!("stack deploy -c {} app", quote(&file)));

    let client = redis::Client::open(format!("redis://:x@{}", node.ip)).unwrap();
    let mut connection = wait_for("redis answers", || client.get_connection().ok());
    let refused = connect(node, "resp2").and_then(|mut other| other.exists::<_, bool>("k"));
    assert_eq!(refused.unwrap_err().code(), Some("NOAUTH"));

    check_queue(&client, &mut connection).unwrap();
    check_memory_limit(&mut connection).unwrap();
}

#[test]
fn a_full_redis_rejects_a_large_pop_and_allows_a_small_one() {
    let cluster = Cluster::new();
    let node = &cluster.nodes[0];
    node.ok("service create --name redis --limit-memory 128m -p 6379:6379 redis");
    let connection = &mut wait_for("redis answers", || connect(node, "resp2").ok());

    let commands = [
        ("RPUSH", None, "LPOP"),
        ("SADD", None, "SPOP"),
        ("ZADD", Some(1), "ZPOPMIN"),
    ];
    for (add, score, pop) in commands {
        for number in 0..500 {
            let member = format!("{number:04}").repeat(100_000);
            if redis::cmd(add)
                .arg("k")
                .arg(score)
                .arg(member)
                .exec(connection)
                .is_err()
            {
                break;
            }
        }

        // The server closes the connection of a request that it has no room to read.
        *connection = connect(node, "resp2").unwrap();
        let mut take = |count: u32| redis::cmd(pop).arg("k").arg(count).exec(connection);
        assert_eq!(take(500).unwrap_err().code(), Some("OOM"), "{pop}");
        take(2).unwrap();
        redis::cmd("FLUSHALL").exec(connection).unwrap();
    }
}

fn check_queue(client: &redis::Client, producer: &mut redis::Connection) -> RedisResult<()> {
    let mut worker = client.get_connection()?;
    worker.set_read_timeout(Some(Duration::from_secs(30)))?;

    let start = Instant::now();
    assert_eq!(worker.blpop::<_, Value>("jobs", 0.1)?, Value::Nil);
    assert!(start.elapsed() >= Duration::from_millis(100));

    // Later requests wait for the blocking command, whenever they arrive.
    worker.send_packed_command(b"BRPOPLPUSH jobs active 600\r\nLLEN active\r\n")?;
    wait_for_blocked(producer, 1);
    worker.send_packed_command(b"BLPOP jobs 0\r\n")?;
    let _: () = producer.rpush("jobs", "first")?;
    assert_eq!(worker.recv_response()?, Value::BulkString("first".into()));
    assert_eq!(worker.recv_response()?, Value::Int(1));

    // A worker that has left takes no job.
    wait_for_blocked(producer, 1);
    drop(worker);
    wait_for_blocked(producer, 0);
    let _: () = producer.rpush("jobs", "second")?;
    assert_eq!(producer.llen::<_, i64>("jobs")?, 1);
    Ok(())
}

fn wait_for_blocked(connection: &mut redis::Connection, count: usize) {
    wait_until(&format!("{count} clients are blocked"), || {
        let info: redis::InfoDict = redis::cmd("INFO").query(connection).unwrap();
        info.get("blocked_clients") == Some(count)
    });
}

fn check_memory_limit(connection: &mut redis::Connection) -> RedisResult<()> {
    let fill = |connection: &mut redis::Connection| -> RedisResult<()> {
        (0..100).try_for_each(|key| connection.set(key, "x".repeat(50_000)))
    };
    assert_eq!(fill(connection).unwrap_err().code(), Some("OOM"));

    redis::cmd("CONFIG")
        .arg(&["SET", "maxmemory-policy", "allkeys-lru"])
        .exec(connection)?;
    fill(connection)?;
    let keys: usize = redis::cmd("DBSIZE").query(connection)?;
    assert!((20..45).contains(&keys), "{keys}");

    // Without `maxmemory`, the memory limit of the task causes evictions.
    redis::cmd("CONFIG")
        .arg(&["SET", "maxmemory", "0"])
        .exec(connection)?;
    for key in 0..1_500 {
        let _: () = connection.set(key, "x".repeat(50_000))?;
    }
    let keys: usize = redis::cmd("DBSIZE").query(connection)?;
    assert!((200..1_000).contains(&keys), "{keys}");
    Ok(())
}

fn connect(node: &Node, protocol: &str) -> RedisResult<redis::Connection> {
    let url = format!("redis://{}:6379/?protocol={protocol}", node.ip);
    redis::Client::open(url)?.get_connection()
}

fn check_values(connection: &mut redis::Connection) -> RedisResult<()> {
    let _: () = connection.set_ex("coin", b"\x00\r\n\xff", 100)?;
    assert_eq!(connection.get::<_, Vec<u8>>("coin")?, b"\x00\r\n\xff");
    assert!((99..=100).contains(&connection.ttl::<_, i64>("coin")?));
    assert_eq!(connection.get::<_, Option<String>>("absent")?, None);
    assert_eq!(connection.incr::<_, _, i64>("hashes", 5)?, 5);

    let _: () = connection.hset_multiple("wallet", &[("a", 1), ("b", 2)])?;
    assert_eq!(
        connection.hgetall::<_, HashMap<String, i64>>("wallet")?,
        HashMap::from([("a".to_owned(), 1), ("b".to_owned(), 2)])
    );

    assert_eq!(connection.lpush::<_, _, i64>("queue", &[1, 2, 3])?, 3);
    assert_eq!(connection.lrange::<_, Vec<i64>>("queue", 0, -1)?, [3, 2, 1]);

    assert_eq!(connection.zadd::<_, _, _, i64>("speed", "rng", 1.5)?, 1);
    assert_eq!(
        connection.zrange_withscores::<_, Vec<(String, f64)>>("speed", 0, -1)?,
        [("rng".to_owned(), 1.5)]
    );
    Ok(())
}

fn check_transaction(connection: &mut redis::Connection) -> RedisResult<()> {
    let answers: (i64, i64) = redis::pipe()
        .atomic()
        .incr("ticks", 1)
        .incr("ticks", 1)
        .query(connection)?;
    assert_eq!(answers, (1, 2));

    let mut pipeline = redis::pipe();
    for _ in 0..1_000 {
        pipeline.incr("many", 1);
    }
    let answers: Vec<i64> = pipeline.query(connection)?;
    assert_eq!(answers.last(), Some(&1_000));
    Ok(())
}

fn check_errors(connection: &mut redis::Connection) {
    let error = connection.lpush::<_, _, i64>("hashes", 1).unwrap_err();
    assert_eq!(error.code(), Some("WRONGTYPE"), "{error}");

    let error = redis::cmd("NOSUCH").arg("x").exec(connection).unwrap_err();
    assert_eq!(
        error.kind(),
        ErrorKind::Server(ServerErrorKind::ResponseError),
        "{error}"
    );
    assert!(error.to_string().contains("unknown command"), "{error}");
}

fn check_subscription(
    node: &Node,
    protocol: &str,
    publisher: &mut redis::Connection,
) -> RedisResult<()> {
    let mut connection = connect(node, protocol)?;
    let mut subscriber = connection.as_pubsub();
    subscriber.subscribe("news")?;

    assert_eq!(publisher.publish::<_, _, i64>("news", "found a coin")?, 1);
    let message = subscriber.get_message()?;
    assert_eq!(message.get_payload::<String>()?, "found a coin");
    Ok(())
}
