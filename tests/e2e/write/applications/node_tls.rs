//! The clients of Node.js check a TLS server outside the cluster.
use std::process::Command;

use super::Shop;
use super::node::project;
use crate::connect::routes::site::assert_contains;
use crate::support::programs::{Background, installed};

/// Starts the `server` of a script outside the cluster, with the certificate `authority.txt`. Also returns its address and port.
fn outside_with_tls(shop: &Shop, script: &str) -> (Background, String, String) {
    let ip = shop.site.cluster.address(200).to_string();
    shop.shell(&format!(
        "openssl req -x509 -newkey rsa:2048 -nodes -keyout ../key.pem -out authority.txt -subj /CN=outside \
         -addext subjectAltName=IP:{ip} -addext basicConstraints=CA:FALSE"
    ));
    shop.write(
        "outside.js",
        format!(
            "const [key, cert] = ['../key.pem', 'authority.txt'].map((it) => require('fs').readFileSync(it));
             {script}
             server.listen(0, process.argv[2], () => console.log(`${{server.address().port}}`));"
        ),
    );

    let mut command = Command::new("node");
    command.args(["outside.js", &ip]).current_dir(&shop.folder);
    let server = Background::start(command);
    let port = server.next_line().unwrap();
    (server, ip, port)
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_client_checks_a_tls_server_and_accepts_its_abrupt_end() {
    let Some(shop) = project().filter(|_| installed(&["openssl"])) else {
        return;
    };
    let (_server, ip, port) = outside_with_tls(
        &shop,
        "const greet = (socket) => socket.on('error', () => {}).write('hello', () => socket.destroy());
         const server = require('tls').createServer({ key, cert }, greet);",
    );
    shop.write(
        "client.js",
        "const [host, port, file, more = ''] = process.argv.slice(2);
         const socket = require('tls').connect({ host, port, ca: file && require('fs').readFileSync(file), ...eval(`({${more}})`) });
         socket.on('data', (data) => console.log(`${data}`)).on('end', () => console.log('the end'));",
    );
    shop.ok("build -t app .");

    let client = format!("run --rm --egress {ip} app node client.js {ip} {port}");
    let printed = shop.ok(&format!("{client} authority.txt"));
    assert_contains(&printed, "hello\nthe end");
    assert_contains(&shop.refused(&client), "UNABLE_TO_VERIFY_LEAF_SIGNATURE");

    let with = |option: &str| format!("{client} authority.txt '{option}'");
    shop.ok(&with("checkServerIdentity: (host, it) => require(`tls`).checkServerIdentity(host, it), ciphers: `HIGH:!MD5`"));
    let suites = "`ECDSA RSA`.split(` `).flatMap((a) => [`AES128-GCM-SHA256`, `AES256-GCM-SHA384`, `CHACHA20-POLY1305`] \
        .map((b) => `ECDHE-${a}-${b}`)).join(`:`)";
    shop.ok(&with(&format!("ciphers: {suites} + `:AES128-SHA`")));
    for (option, message) in [
        ("ciphers: `ECDHE-RSA-AES256-GCM-SHA384`", "option ciphers"),
        (
            "checkServerIdentity: () => new Error(`a stranger`)",
            "a stranger",
        ),
        (
            "checkServerIdentity: (_, it) => { try { it.raw } catch {} }",
            "certificate is not available",
        ),
        ("minVersion: `TLSv1.3`", "option minVersion"),
        ("crl: `list`", "option crl"),
    ] {
        assert_contains(&shop.refused(&with(option)), message);
    }
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn fetch_checks_a_tls_server_and_keeps_its_connection() {
    let Some(shop) = project().filter(|_| installed(&["openssl"])) else {
        return;
    };
    let (_server, ip, port) = outside_with_tls(
        &shop,
        "let connections = 0;
         const server = require('https').createServer({ key, cert }, (request, response) => {
           response.setHeader('connections', connections);
           if (request.url === '/cut') response.write('half', () => response.destroy());
           else request.toArray().then((chunks) => response.end(Buffer.concat(chunks)));
         });
         server.on('secureConnection', () => connections++);",
    );
    shop.write(
        "client.mjs",
        "for (const bytes of [1, 3_000_000, 2]) {
           const response = await fetch(process.argv[2], { method: 'POST', body: 'x'.repeat(bytes) });
           console.log((await response.text()).length, 'on', response.headers.get('connections'));
         }
         const cut = await fetch(`${process.argv[2]}/cut`);
         console.log(await cut.text().catch((error) => error.message));",
    );
    shop.ok("build -t app .");

    let client = format!("--rm --egress {ip} app node client.mjs https://{ip}:{port}");
    let printed = shop.ok(&format!("run --egress-ca authority.txt {client}"));
    assert_contains(&printed, "1 on 1\n3000000 on 1\n2 on 1\nterminated");
    assert_contains(&shop.refused(&format!("run {client}")), "certificate");
}

#[test]
#[ignore = "compiles an interpreter; cargo xtask test --full runs it"]
fn a_dispatcher_or_a_zone_file_that_would_be_ignored_is_an_error() {
    let Some(shop) = project() else { return };
    shop.write("package.json", r#"{"dependencies": {"undici": "6"}}"#);
    shop.write(
        "client.js",
        "const { Agent, ProxyAgent, setGlobalDispatcher } = require('undici');
         if (process.argv[2]) setGlobalDispatcher(eval(process.argv[2]));
         const server = require('http').createServer((_, response) => response.end('direct'));
         server.listen(80, async () => (console.log(await (await fetch('http://localhost')).text()), process.exit()));",
    );
    shop.ok("build -t app .");

    let with = |dispatcher: &str| format!("run --rm app node client.js '{dispatcher}'");
    for harmless in ["", "new Agent({ connect: { timeout: 1e4 } })"] {
        assert_contains(&shop.ok(&with(harmless)), "direct");
    }
    for other in [
        "new ProxyAgent(`http://localhost:1`)",
        "new Agent({ connect: { ca: `own` } })",
    ] {
        assert_contains(&shop.refused(&with(other)), "global dispatcher");
    }

    shop.write("zone", "TZif2\nJST-9\n");
    let zone = shop.folder.join("zone");
    let mount = crate::support::quote(format!(
        "type=bind,source={},target=/etc/localtime",
        zone.display()
    ));
    let running = |flags: &str| format!("run --rm {flags} --mount {mount} app node -e 0");
    assert_contains(&shop.refused(&running("")), "set TZ");
    shop.ok(&running("-e TZ=Asia/Tokyo"));
    shop.write(
        "compose.yml",
        "services: {web: {build: ., volumes: ['./zone:/etc/localtime:ro']}}",
    );
    assert_contains(&shop.refused("compose check"), "set TZ");
}
