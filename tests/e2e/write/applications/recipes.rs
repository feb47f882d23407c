//! The recipes of the book, against PostgreSQL, an S3 server and a mail server outside the cluster.
use std::net::IpAddr;
use std::process::Command;

use super::{Shop, in_repository};
use crate::connect::routes::site::{Site, assert_contains};
use crate::support::postgres::Postgres;
use crate::support::programs::{Background, in_target, installed, skip};
use crate::support::s3::S3;
use crate::support::{quote, wait_until};

const PASSWORD: &str = "sesame";
/// The routes that call the two recipes without one of their own.
const PYTHON_APP: &str = r#"
from mail import send_mail
from tables import count_tables
from uploads import app

@app.get("/tables")
def tables():
    return f"{count_tables()} tables"

@app.post("/mail")
def mail():
    send_mail("customer@example.com", "Order", "from Python")
    return "sent"
"#;

/// The servers, with their settings in the file `outside.env` of the project.
struct Outside {
    _postgres: Postgres,
    s3: S3,
    mail: Background,
    /// The flags of a task that uses them.
    flags: String,
}

impl Outside {
    fn start(shop: &Shop, smtp_port: u16) -> Option<Outside> {
        let s3 = S3::start(&shop.site.cluster)?;
        let ip = shop.site.cluster.address(200);
        shop.shell(&format!(
            "openssl req -x509 -newkey rsa:2048 -nodes -keyout ../key.pem -out ../cert.pem -subj /CN=outside -addext subjectAltName=IP:{ip} -addext basicConstraints=CA:FALSE"
        ));
        let keys = shop.folder.join("..");

        shop.write(
            "outside.env",
            format!(
                "POSTGRES_URL=postgres://postgres:{PASSWORD}@{ip}/postgres
                 PGHOST={ip} PGUSER=postgres PGPASSWORD={PASSWORD} PGDATABASE=postgres
                 S3_ENDPOINT={0} S3_BUCKET=backups AWS_REGION=us-east-1
                 AWS_ENDPOINT_URL={0} BUCKET=backups AWS_DEFAULT_REGION=us-east-1
                 AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true
                 SMTP_HOST={ip} SMTP_PORT={smtp_port} SMTP_USER=shop SMTP_PASSWORD={PASSWORD}
                 MAIL_FROM=shop@example.com",
                s3.endpoint
            )
            .replace(' ', "\n"),
        );
        Some(Outside {
            _postgres: Postgres::start(ip, &keys, PASSWORD)?,
            mail: mail_server(shop, ip)?,
            s3,
            flags: format!("--env-file outside.env --egress {ip} --egress-ca ../cert.pem"),
        })
    }
}

#[test]
#[ignore = "compiles Rust for minutes; cargo xtask test --full runs it"]
fn rust() {
    let Some(site) = site() else { return };
    let shop = Shop::copy_of(site, "examples/rust-recipes");
    let Some(outside) = Outside::start(&shop, 4650) else {
        return;
    };
    shop.ok("build -t recipes .");
    let run = |rest: &str| format!("run --rm {} {rest}", outside.flags);

    let answer = shop.ok(&run("recipes postgres grüß"));
    assert_contains(&answer, "'grüß' over TLSv1.3");
    let untrusting = run("recipes postgres a").replace("--egress-ca ../cert.pem", "");
    assert_contains(&shop.refused(&untrusting), "certificate");

    shop.ok(&run("recipes mail customer@example.com 'from Rust'"));
    outside.mail.line_with("customer@example.com: from Rust");

    shop.write("in/photo", "a picture");
    let mount = format!(
        "type=bind,source={},target=/in",
        shop.folder.join("in").display()
    );
    shop.ok(&run(&format!(
        "--mount {} recipes s3 1.jpg /in/photo",
        quote(mount)
    )));
    let listed = shop.shell(&format!(
        "curl -s --noproxy '*' {}/backups",
        outside.s3.endpoint
    ));
    assert_contains(&listed, "<Key>1.jpg</Key>");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn python() {
    let Some(site) = site() else { return };
    let shop = Shop::empty(site);
    let Some(outside) = Outside::start(&shop, 5870) else {
        return;
    };

    shop.write("tables.py", recipe("postgresql.md", "## Connect"));
    for (heading, file) in [("### Uploads to S3", "uploads.py"), ("### Mail", "mail.py")] {
        shop.write(file, recipe("python.md", heading));
    }
    shop.write("app.py", PYTHON_APP);
    shop.write("requirements.txt", "boto3\nflask\npsycopg\n");
    shop.write("pyproject.toml", "[tool.minicloud]\napp = 'app:app'");
    shop.ok("build -t recipes .");
    shop.ok(&format!(
        "service create --name app --replicas 2 -p 8000:80 {} recipes",
        outside.flags
    ));

    let app = format!("http://{}:8000", shop.site.cluster.nodes[0].ip);
    let curl = |rest: &str| shop.shell(&format!("curl -sSL -m 120 --noproxy '*' {rest}"));
    assert_contains(&curl(&format!("{app}/tables")), " tables");

    assert_eq!(curl(&format!("-X POST {app}/mail")), "sent");
    outside.mail.line_with("customer@example.com: from Python");

    shop.write("photo", "a picture");
    let stored = curl(&format!("-F file=@photo {app}/files"));
    let stored: serde_json::Value = serde_json::from_str(&stored).expect(&stored);
    let url = format!("{app}{}", stored["url"].as_str().unwrap());
    assert_eq!([curl(&url), curl(&url)], ["a picture"; 2]);
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn javascript() {
    let Some(site) = site() else { return };
    let shop = Shop::from_template(site, "hono");
    let Some(s3) = S3::start(&shop.site.cluster) else {
        return;
    };

    shop.write(
        "src/index.ts",
        recipe("javascript.md", "## Uploads to an S3 bucket"),
    );
    shop.write("../key", "secret");
    shop.shell("npm install --silent --ignore-scripts aws4fetch");
    shop.ok("build -t uploads .");
    shop.ok("secret create s3-key ../key");
    shop.ok(&format!(
        "service create --name uploads --replicas 2 -p 8080:80 --secret s3-key --egress {} \
         -e BUCKET_URL={}/backups -e AWS_REGION=us-east-1 -e AWS_ACCESS_KEY_ID=key uploads",
        shop.site.cluster.address(200),
        s3.endpoint
    ));

    let uploads = format!("http://{}:8080/uploads", shop.site.cluster.nodes[0].ip);
    let curl = |rest: &str| shop.shell(&format!("curl -sS -m 120 --noproxy '*' {rest}"));
    shop.write("photo", "a picture");
    let stored = curl(&format!("-F file=@photo {uploads}"));
    let stored: serde_json::Value = serde_json::from_str(&stored).expect(&stored);
    let url = format!("{uploads}/{}", stored["id"].as_str().unwrap());
    assert_eq!([curl(&url), curl(&url)], ["a picture"; 2]);
}

/// Returns the first block of code below a heading.
fn recipe(page: &str, heading: &str) -> String {
    let text = std::fs::read_to_string(in_repository(&format!("docs/write/{page}"))).unwrap();
    let block = text.split_once(heading).unwrap().1.split("```").nth(1);
    block.unwrap().split_once('\n').unwrap().1.to_owned()
}

fn site() -> Option<Site> {
    Site::start(1).filter(|_| installed(&["openssl", "python3"]))
}

fn mail_server(shop: &Shop, ip: IpAddr) -> Option<Background> {
    let python = in_target("aiosmtpd/bin/python");
    if !python.exists() {
        skip(
            "the package aiosmtpd from PyPI is not installed: cargo xtask test --full installs it",
        );
        return None;
    }

    let mut command = Command::new(python);
    command.arg(in_repository("tests/e2e/write/applications/mail_server.py"));
    command.args([&ip.to_string(), PASSWORD]);
    command.current_dir(shop.folder.join(".."));
    let server = Background::start(command);
    wait_until("the mail server listens", || {
        server.pending_line().is_some()
    });
    Some(server)
}
