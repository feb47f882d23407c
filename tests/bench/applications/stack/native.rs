//! Runs a template on PostgreSQL behind nginx. It keeps its connections to the database, and uses all cores.
use std::fs;
use std::net::SocketAddr;
use std::num::NonZero;
use std::path::Path;

use super::HOST;
use crate::applications::frameworks::peers::Running;
use crate::applications::shell;
use crate::cluster::quote;
use crate::https::Proxy;
use crate::peer::ReferenceServer;
use crate::postgres::Postgres;
use crate::process::proportional_bytes;

const DJANGO_SETTINGS: &str = r#"from config.settings import *
DATABASES = {"default": {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "CONN_MAX_AGE": None}}
"#;
const DJANGO_BUILD: &str =
    "python3 -m venv .venv; .venv/bin/pip install -q -r requirements.txt 'psycopg[binary]'
    .venv/bin/python manage.py collectstatic --no-input; .venv/bin/python manage.py migrate";

/// The application gets an object with the one method of the libSQL client that it calls.
const EXPRESS_SERVER: &str = r#"import cluster from "node:cluster";
import { availableParallelism } from "node:os";
import pg from "pg";
import { createApp } from "./src/app";
if (cluster.isPrimary) {
  for (let count = 0; count < availableParallelism(); count++) cluster.fork();
} else {
  const pool = new pg.Pool();
  const execute = (sql, values) => pool.query({ name: sql.slice(0, 6), text: sql.replace("?", "$1"), values });
  createApp({ execute }).listen(Number(process.argv[2]), "127.0.0.1");
}
"#;
const EXPRESS_BUILD: &str = "npm install --silent --ignore-scripts pg@8
    npx esbuild server.ts --bundle --packages=external --platform=node --format=esm --outfile=server.mjs";
const EXPRESS_TABLE: &str =
    "CREATE TABLE notes (id SERIAL PRIMARY KEY, text TEXT NOT NULL, created_at TEXT DEFAULT now())";

pub(super) struct Native {
    nginx: Proxy,
    server: Running,
    postgres: Postgres,
}

impl Native {
    /// `keys` is the folder of the certificate.
    pub(super) fn start(template: &str, project: &Path, keys: &Path) -> anyhow::Result<Native> {
        let postgres = Postgres::alone()?;
        let variables = format!(
            "export PGHOST=127.0.0.1 PGPORT={} PGUSER=postgres NODE_ENV=production \
             DJANGO_SETTINGS_MODULE=native SECRET_KEY=benchmark ALLOWED_HOSTS={HOST}",
            postgres.port()
        );

        let command = if template == "django" {
            fs::write(project.join("native.py"), DJANGO_SETTINGS)?;
            shell(project, &format!("{variables}; {DJANGO_BUILD}"))?;
            // The manual of Gunicorn recommends this number.
            let workers = 2 * std::thread::available_parallelism().map_or(1, NonZero::get) + 1;
            format!(".venv/bin/gunicorn -b 127.0.0.1:$1 -w {workers} config.wsgi")
        } else {
            fs::write(project.join("server.ts"), EXPRESS_SERVER)?;
            shell(project, EXPRESS_BUILD)?;
            postgres.query(EXPRESS_TABLE)?;
            "node server.mjs $1".to_owned()
        };

        let script = format!("cd {}; {variables}; exec {command}", quote(project)?);
        let server = Running(ReferenceServer::start(Path::new("sh"), |_, address| {
            let port = address.port().to_string();
            Ok(["-c", &script, "sh", &port].map(str::to_owned).into())
        })?);
        Ok(Native {
            nginx: Proxy::nginx(keys, server.0.address)?,
            server,
            postgres,
        })
    }

    pub(super) fn address(&self) -> SocketAddr {
        self.nginx.address()
    }

    /// The memory of all its processes.
    pub(super) fn bytes(&self) -> anyhow::Result<u64> {
        let first = [self.nginx.pid(), self.server.0.pid(), self.postgres.pid()?];
        first.into_iter().map(proportional_bytes).sum()
    }
}
