//! Runs a template natively, as its manual recommends for production.
use std::fs;
use std::num::NonZero;
use std::path::Path;

use crate::applications::{DATABASE_PORT, node_js, shell};
use crate::cluster::{Node, quote};
use crate::paths;
use crate::peer::ReferenceServer;

const NODE_JS_SERVER: &str = r#"import cluster from "node:cluster";
const [processes, port] = process.argv.slice(2).map(Number);
if (cluster.isPrimary && processes > 1) {
  for (let count = 0; count < processes; count++) cluster.fork();
} else {
  const { serve } = await import("@hono/node-server");
  const { default: app } = await import("./src/index");
  serve({ fetch: app.fetch, hostname: "127.0.0.1", port });
}
"#;
const NODE_JS_BUILD: &str = "npm install --silent --ignore-scripts @hono/node-server@1
    npx esbuild server.ts --bundle --packages=external --platform=node --format=esm --outfile=server.mjs";
const EXPRESS_BUILD: &str = "npm ci --silent --ignore-scripts
    npx esbuild src/index.ts --bundle --packages=external --platform=node --format=esm --outfile=server.mjs";
/// Uvicorn gets the accelerators that its manual recommends.
const PYTHON_BUILD: &str = "python3 -m venv .venv; .venv/bin/pip install -q -r requirements.txt
    .venv/bin/pip install -q gunicorn uvloop httptools";
const NODE_JS: &str = "env NODE_ENV=production node server.mjs";
const ON_PORT: &str = "env NODE_ENV=production HOST=127.0.0.1 PORT=$1 node";
const UVICORN: &str = ".venv/bin/uvicorn app:app --port $1 --no-access-log";

pub(crate) struct Peer {
    pub name: &'static str,
    /// A script of the shell, which gets its port as an argument.
    script: String,
}

/// Stops gracefully, because the workers of Gunicorn would survive a kill.
pub(crate) struct Running(pub ReferenceServer);

impl Peer {
    /// The usual ways to use all cores. The threads of Gunicorn keep the connections of clients, and its
    /// synchronous workers do not.
    pub(crate) fn native(node: &Node, template: &str, project: &Path) -> anyhow::Result<Vec<Peer>> {
        let cores = std::thread::available_parallelism().map_or(1, NonZero::get);
        let mut commands = Vec::new();
        match template {
            _ if template == "go" || node_js::TEMPLATES.contains(&template) => {
                return Ok(vec![Peer::single(node, template, project)?]);
            }
            "hono" => {
                commands.push(("node-single", format!("{NODE_JS} 1 $1")));
                commands.push(("node-cluster", format!("{NODE_JS} {cores} $1")));
            }
            "fastapi" => {
                commands.push(("uvicorn-single", UVICORN.to_owned()));
                commands.push(("uvicorn-workers", format!("{UVICORN} --workers {cores}")));
            }
            _ => {
                let gunicorn = gunicorn(template);
                commands.push(("gunicorn-sync", format!("{gunicorn} -w {}", 2 * cores + 1)));
                commands.push((
                    "gunicorn-threads",
                    format!("{gunicorn} -w {cores} --threads 4"),
                ));
            }
        }

        install(template, project)?;
        let peer = |(name, command): (_, String)| Peer::new(name, node, project, &command);
        commands.into_iter().map(peer).collect()
    }

    /// One process, which starts fastest.
    pub(crate) fn single(node: &Node, template: &str, project: &Path) -> anyhow::Result<Peer> {
        install(template, project)?;
        match template {
            "hono" => Peer::new("node", node, project, &format!("{NODE_JS} 1 $1")),
            "express" => Peer::new("node", node, project, &format!("{ON_PORT} server.mjs")),
            "sveltekit" => Peer::new("node", node, project, &format!("{ON_PORT} build")),
            "go" => Peer::new("native", node, project, "env GOMAXPROCS=1 PORT=$1 ./server"),
            "fastapi" => Peer::new("uvicorn", node, project, UVICORN),
            _ => Peer::new("gunicorn", node, project, &gunicorn(template)),
        }
    }

    fn new(name: &'static str, node: &Node, project: &Path, command: &str) -> anyhow::Result<Peer> {
        let (folder, address) = (quote(project)?, format!("{}:{DATABASE_PORT}", node.ip));
        let variables =
            format!("DATABASE_URL=http://{address} SECRET_KEY=benchmark 'ALLOWED_HOSTS=*'");
        let script = format!("cd {folder}; export {variables}; exec {command}");
        Ok(Peer { name, script })
    }

    pub(crate) fn start(&self) -> anyhow::Result<Running> {
        let server = ReferenceServer::start(Path::new("sh"), |_, address| {
            let port = address.port().to_string();
            Ok(["-c", &self.script, "sh", &port].map(str::to_owned).into())
        });
        server.map(Running)
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        self.0.stop();
    }
}

fn gunicorn(template: &str) -> String {
    let application = if template == "django" {
        "config.wsgi"
    } else {
        "app:app"
    };
    format!(".venv/bin/gunicorn -b 127.0.0.1:$1 {application}")
}

fn install(template: &str, project: &Path) -> anyhow::Result<()> {
    match template {
        "hono" => {
            fs::write(project.join("server.ts"), NODE_JS_SERVER)?;
            shell(project, NODE_JS_BUILD)
        }
        "go" => shell(project, "go build -o server ."),
        "express" => shell(project, EXPRESS_BUILD),
        "sveltekit" => shell(project, "npm ci --silent --ignore-scripts; npm run build"),
        _ => {
            let driver = quote(&paths::root().join("adapters/python/guest/hrana"))?;
            shell(project, &format!("{PYTHON_BUILD}; cp -R {driver} ."))
        }
    }
}
