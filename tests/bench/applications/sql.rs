//! The image `sqlite` beside PostgreSQL. Both have one copy, sync each commit, and get queries over loopback.
use std::path::Path;

use super::{DATABASE_PORT, ROUNDS, start_database};
use crate::cluster::{Cluster, Node};
use crate::figure::{Figure, Unit};
use crate::peer::program;
use crate::postgres::Postgres;
use crate::wrk::{Target, Wrk};

const ROWS: u32 = 10_000;
const TEXT: &str = "a note of an ordinary length";

/// Each has one parameter, a random key.
const QUERIES: [(&str, &str); 2] = [
    ("read", "SELECT text FROM notes WHERE id = :key"),
    ("insert", INSERT),
];
pub(crate) const INSERT: &str = "INSERT INTO events (note) VALUES (:key)";
const AIM: f64 = 0.7;

pub(crate) fn run() -> anyhow::Result<Vec<Figure>> {
    let wrk = Wrk(program("wrk", "wrk")?);
    let (cluster, postgres) = (Cluster::with_managers(1)?, Postgres::alone()?);
    start_database(&cluster, &schema("INTEGER"))?;
    postgres.query(&schema("SERIAL"))?;

    let (node, script) = (&cluster.nodes[0], cluster.folder().join("query.lua"));
    let mut figures = Vec::new();
    for (name, query) in QUERIES {
        std::fs::write(&script, wrk_script(query))?;

        for clients in [1, 8] {
            let target = target(node, &script, clients)?;
            wrk.warm_up(&target)?;

            let (mut ours, mut theirs) = (Vec::new(), Vec::new());
            for _ in 0..ROUNDS {
                ours.push(wrk.run(&target)?.per_second);
                theirs.push(postgres.rate(&pgbench_script(query), clients)?);
            }

            let name = format!("sql-{name}-{clients}");
            let description = "the same, relative to PostgreSQL".to_owned();
            let ratio = Figure::of_ratios(format!("{name}-ratio"), description, &ours, &theirs);
            let description = format!("{query}, clients: {clients}").leak();
            figures.push(Figure::new(name.leak(), description, Unit::PerSecond, ours));
            figures.push(ratio.at_least(AIM));
        }
    }
    Ok(figures)
}

pub(crate) fn target(node: &Node, script: &Path, clients: u32) -> anyhow::Result<Target> {
    Ok(Target {
        url: format!("http://{}:{DATABASE_PORT}/v3/pipeline", node.ip),
        connections: clients,
        script: Some(script.to_owned()),
        processes: vec![node.pid()?],
    })
}

pub(crate) fn pgbench_script(query: &str) -> String {
    format!("\\set key random(1, {ROWS})\n{query};")
}

pub(crate) fn schema(key_type: &str) -> String {
    format!(
        "CREATE TABLE notes (id INTEGER PRIMARY KEY, text TEXT); \
         CREATE TABLE events (id {key_type} PRIMARY KEY, note INTEGER); \
         WITH RECURSIVE n(id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n WHERE id < {ROWS}) \
         INSERT INTO notes SELECT id, '{TEXT}' FROM n"
    )
}

/// A failed statement has the status 200, so the script looks at the body.
pub(crate) fn wrk_script(query: &str) -> String {
    let argument = r#"{"type":"integer","value":"%d"}"#;
    let execute = format!(r#"{{"type":"execute","stmt":{{"sql":"{query}","args":[{argument}]}}}}"#);
    format!(
        r#"local requests = {{}}
        function init()
            for key = 1, {ROWS} do
                local body = string.format('{{"requests":[{execute},{{"type":"close"}}]}}', key)
                requests[key] = wrk.format("POST", nil, nil, body)
            end
        end
        function request() return requests[math.random({ROWS})] end
        function response(status, headers, body)
            if body:find('"error"', 1, true) then print(body) os.exit(1) end
        end"#
    )
}
