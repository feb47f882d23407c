//! The shop example in a real browser that trusts the authority of the node. The node may not open port 443.
//!
//! `docs/start/shop.md` covers port 443, the stack, and an outside service that cannot be reached.
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use fantoccini::{Client, Locator};

use crate::browser::{Driver, read_log, text_of};
use crate::support::programs::{Background, installed, output, run_command};
use crate::support::{Cluster, Node, quote, wait_until, words};

const COMPOSE_FILE: &str = concat!(
    env!("CARGO_MANIFEST_DIR"),
    "/../../examples/shop/compose.yml"
);
const RATES_PORT: u16 = 9443;

#[test]
#[ignore = "compiles large components for minutes; cargo xtask test --full runs it"]
fn a_visitor_fills_a_cart_over_https() {
    if !installed(&[
        "chromedriver",
        "chromium",
        "certutil",
        "curl",
        "openssl",
        "setpriv",
    ]) {
        return;
    }
    let mut cluster = Cluster::empty();
    cluster.add_node();
    let (node, home) = (&cluster.nodes[0], cluster.folder());

    let _rates = serve_rates(home, cluster.address(100));
    let url = compose_up(node, home);
    trust_authority(node, home, &url);
    check_methods(node, home, &url);

    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .unwrap();
    runtime.block_on(async {
        let driver = Driver::start(home);
        let resolver = format!("--host-resolver-rules=MAP shop.localhost {}", node.ip);
        let browser = driver.open_browser(&[&resolver]).await;

        browser.goto(&url).await.unwrap();
        fill_cart(&browser).await;
        browser.close().await.unwrap();
    });
}

async fn fill_cart(browser: &Client) {
    assert_eq!(browser.title().await.unwrap(), "Little Cloud Tea");

    for (button, cents, dollars) in [
        ("#sencha button", 850, "$17.00"),
        ("#oolong button", 1970, "$39.40"),
        ("li button", 1120, "$22.40"),
    ] {
        let button = browser.find(Locator::Css(button)).await.unwrap();
        button.click().await.unwrap();

        text_of(browser, &format!("#total[value='{cents}']")).await;
        let shown = text_of(browser, "#dollars:not(:empty)").await;
        assert!(shown.contains(dollars), "{shown}");
    }
    assert_eq!(text_of(browser, "li span").await, "1 × Oolong");

    let script = "return performance.getEntriesByType('navigation')[0].nextHopProtocol";
    assert_eq!(browser.execute(script, Vec::new()).await.unwrap(), "h2");
    for entry in read_log(browser, "browser").await {
        assert_ne!(entry["level"], "SEVERE", "{entry}");
    }
}

/// Starts a server for exchange rates, and writes the file `rates.yml` that makes the shop use it.
fn serve_rates(folder: &Path, ip: IpAddr) -> Background {
    let address = format!("{ip}:{RATES_PORT}");
    let settings = format!(
        "services:
  api:
    environment: {{RATES_URL: 'https://{address}/latest'}}
    x-minicloud: {{egress: '{address}', egress_ca: {:?}}}",
        folder.join("rates.pem")
    );
    std::fs::write(folder.join("rates.yml"), settings).unwrap();
    std::fs::write(folder.join("latest"), r#"{"rates":{"USD":2.0}}"#).unwrap();

    output(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout {0}/key.pem -out {0}/rates.pem \
         -subj /CN=rates -addext subjectAltName=IP:{ip}",
        quote(folder)
    ));
    let mut command = Command::new("openssl");
    let arguments = format!("s_server -WWW -accept {address} -key key.pem -cert rates.pem");
    command.current_dir(folder).args(words(&arguments));

    let server = Background::start(command);
    server.line_with("ACCEPT");
    server
}

/// Starts the shop without the privilege for low ports, and returns its address.
fn compose_up(node: &Node, folder: &Path) -> String {
    let up = node.command(&format!(
        "compose -f {} -f {}/rates.yml up -d --address {}",
        quote(COMPOSE_FILE),
        quote(folder),
        node.ip
    ));
    let mut command = Command::new("setpriv");
    if rustix::process::geteuid().is_root() {
        command.args([
            "--bounding-set=-net_bind_service",
            "--inh-caps=-net_bind_service",
        ]);
    }
    command.arg(up.get_program()).args(up.get_args());

    let result = command.env_remove("DOMAIN").output().unwrap();
    let report = String::from_utf8_lossy(&result.stderr);
    assert!(result.status.success(), "{report}");

    // Containers often allow all ports to everybody.
    let first_port = std::fs::read_to_string("/proc/sys/net/ipv4/ip_unprivileged_port_start");
    let url = match first_port.unwrap_or_default().trim().parse::<u16>() {
        Ok(..=80) => "https://shop.localhost",
        _ => "https://shop.localhost:8443",
    };
    assert!(report.contains(&format!("web  {url}\n")), "{report}");
    url.to_owned()
}

/// Adds the authority to the database that Chromium reads, and waits until the shop has its certificate.
fn trust_authority(node: &Node, home: &Path, url: &str) {
    std::fs::write(home.join("ca.pem"), node.ok("cert ca")).unwrap();
    std::fs::create_dir_all(home.join(".pki/nssdb")).unwrap();

    let request = format!("{} --fail {url}", curl(node, home));
    let home = quote(home);
    let certutil = format!("certutil -d sql:{home}/.pki/nssdb");
    output(&format!("{certutil} -N --empty-password"));
    output(&format!("{certutil} -A -n shop -t C,, -i {home}/ca.pem"));

    wait_until("the shop answers", || run_command(&request).code == Some(0));
}

fn check_methods(node: &Node, home: &Path, url: &str) {
    let curl = curl(node, home);
    for (option, path, status) in [
        ("--head", "shop.css", "200"),
        ("--head", "api/products/sencha", "200"),
        ("-X DELETE", "api/products/sencha", "405"),
    ] {
        let request = format!("{curl} -o /dev/null -w %{{http_code}} {option} {url}/{path}");
        assert_eq!(output(&request), status, "{request}");
    }
}

fn curl(node: &Node, home: &Path) -> String {
    let (home, ip) = (quote(home), node.ip);
    format!("curl --noproxy * --cacert {home}/ca.pem --connect-to ::{ip}:")
}
