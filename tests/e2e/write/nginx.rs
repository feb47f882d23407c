//! A site whose Dockerfile ends with nginx answers as nginx does.
use std::collections::BTreeSet;
use std::net::IpAddr;
use std::path::Path;
use std::process::Command;

use crate::connect::routes::site::assert_contains;
use crate::support::programs::{Background, installed, output, run, skip};
use crate::support::{Cluster, http, quote, wait_until};

/// Debian's package of nginx lists all directives for an editor.
const DIRECTIVES: &str = "/usr/share/vim/addons/syntax/nginx.vim";

/// `ROOT` stands for the folder of the site.
const SERVERS: [&str; 2] = [
    r#"root ROOT; index app.html index.html;
    add_header X-Frame-Options DENY; add_header Content-Security-Policy "default-src 'self'; img-src *" always;
    error_page 404 /missing.html;
    location / { try_files $uri $uri/ /app.html; }
    location /private/ { internal; }
    location /members { try_files $uri /private/index.html; }
    location ^~ /assets/ { expires 30d; add_header Cache-Control immutable; try_files $uri =404; }
    location ~* \.(csv|sql)$ { deny all; }
    location = /health { default_type text/plain; return 200 'ok\n'; }
    location /old { return 301 https://example.com/new; }
    location /docs { try_files $uri $uri.html @other; }
    location @other { return 410; }
    location /strict { }
    location /known { default_type application/json; }
    location /loop { try_files $uri /loop/again; }"#,
    "location / { root ROOT; error_page 404 =200 /index.html; expires -1; }
    location /assets { expires max; }",
];
const FILES: &str = "app.html index.html missing.html private/index.html private/a.txt assets/a.js assets/b.csv \
    Report.CSV docs/guide.html folder/index.html strict/a.txt known/apps";
const PATHS: &str = "/ /app.html /any/page /a.png /private/ /private/a.txt /%70rivate/a.txt //private/a.txt \
    /x/../private/a.txt /private%2Fa.txt /members/1 /assets/a.js /assets/a.js?v=1 /assets/b.csv /assets/none.js \
    /Report.CSV /Report.CSV.gz /Report.CSV.br /Report.CS%56 \
    /health /old/1 /docs/guide /docs/none /folder /folder/ /strict /strict/ /strict/a /loop /../a /known/apps";

fn write(path: &Path, content: &str) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, content).unwrap();
}

/// The status, the headers of the configuration, and the body if it is one of ours.
fn answer(ip: IpAddr, port: u16, path: &str) -> String {
    let origin = format!("http://{ip}:{port}");
    let text = run("curl", &["-si", "--path-as-is", &format!("{origin}{path}")]).out;
    let (head, body) = text.split_once("\r\n\r\n").unwrap();
    let status = head.split(' ').nth(1).unwrap();

    let head = head.to_lowercase().replace(&origin, "");
    let is_compared = |line: &&str| {
        let names = [
            "x-frame-options",
            "content-security-policy",
            "location",
            "cache-control",
        ];
        // Without `expires`, nginx leaves caching to the guess of the browser.
        let is_default = *line == "cache-control: no-cache";
        let is_own_type = *line == "content-type: application/json";
        (is_own_type || names.iter().any(|name| line.starts_with(name)))
            && !is_default
            && status != "400"
    };
    let headers = BTreeSet::from_iter(head.lines().filter(is_compared));
    let body = Some(body.trim_end_matches(' '))
        .filter(|body| body.starts_with("file ") || *body == "ok\n");
    format!("{path}: {status} {headers:?} {body:?}")
}

#[test]
fn the_answers_are_those_of_nginx() {
    if !installed(&["nginx", "curl"]) {
        return;
    }
    let cluster = Cluster::new();
    let (node, folder) = (&cluster.nodes[0], cluster.folder().join("site"));
    for name in FILES.split_whitespace() {
        // A build stores compressed copies of files of this size.
        write(
            &folder.join("html").join(name),
            &format!("file {name:2000}"),
        );
    }
    write(
        &folder.join("Dockerfile"),
        "FROM nginx\nENV PORT=8000\nCOPY html /www\nCOPY site.conf /etc/nginx/templates/default.conf.template",
    );

    for (server, port) in SERVERS.iter().zip(8080..) {
        let own = server.replace("ROOT", "/www");
        write(
            &folder.join("site.conf"),
            &format!("server {{ listen ${{PORT}}; {own} }}"),
        );
        node.ok(&format!("build -t site{port} {}", quote(&folder)));
        node.ok(&format!(
            "service create --name site{port} -p {port}:8000 site{port}"
        ));

        let (ip, real) = (
            cluster.address(200),
            cluster.folder().join(format!("nginx{port}")),
        );
        let own = server.replace("ROOT", &folder.join("html").display().to_string());
        let folders = ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"]
            .map(|it| format!("{it}_temp_path .;"));
        write(
            &real.join("nginx.conf"),
            &format!(
                "daemon off; master_process off; pid pid; error_log errors; events {{}}
                http {{ access_log off; {} server {{ listen {ip}:{port}; {own} }} }}",
                folders.concat()
            ),
        );
        let mut command = Command::new("nginx");
        command
            .args(["-e", "stderr", "-c", "nginx.conf", "-p"])
            .arg(&real);
        let _nginx = Background::start(command);
        wait_until("nginx answers", || http((ip, port).into(), "/").is_some());

        let answers =
            |ip| Vec::from_iter(PATHS.split_whitespace().map(|path| answer(ip, port, path)));
        for (ours, theirs) in answers(node.ip).iter().zip(answers(ip)) {
            assert_eq!(*ours, theirs, "{server}");
        }
    }

    node.ok("service update --env-add PORT=1 site8080");
    assert_contains(
        &node.http(8080, "/").unwrap().1,
        "another value of the variable PORT",
    );
}

#[test]
fn each_directive_of_nginx_is_listed_or_an_obstacle() {
    let Ok(text) = std::fs::read_to_string(DIRECTIVES) else {
        return skip("Debian's package nginx is not installed");
    };
    let lines = text
        .lines()
        .filter(|line| line.starts_with("syn keyword ngxDirective"));
    let words = lines.flat_map(|line| line.split_whitespace().skip(3));
    let names = BTreeSet::from_iter(
        words.filter(|word| *word != "contained" && !word.contains('=') && *word != "skipwhite"),
    );
    assert!(names.len() > 500, "{names:?}");

    let folder = tempfile::tempdir().unwrap();
    let with_arguments = |name: &&&str| !["include", "proxy_pass", "uwsgi_pass"].contains(*name);
    let directives = String::from_iter(
        names
            .iter()
            .filter(with_arguments)
            .map(|name| format!("{name} a b c d;\n")),
    );
    write(
        &folder.path().join("a.conf"),
        &format!("server {{\n{directives}}}"),
    );
    write(
        &folder.path().join("Dockerfile"),
        "FROM nginx\nCOPY a.conf /etc/nginx/conf.d",
    );
    let program = quote(crate::support::programs::minicloud());
    let plan = output(&format!(
        "sh -c {}",
        quote(format!(
            "{program} build --plan {} || true",
            quote(folder.path())
        ))
    ));

    let table = include_str!("../../../host/build/src/nginx/nginx.keys");
    let table = minicloud_keys::Table::new("nginx", table);
    for name in names.iter().filter(with_arguments) {
        let is_obstacle = plan.contains(&format!("'nginx:{name}'"));
        assert!(is_obstacle || table.check(name).is_ok(), "{name}");

        // No pattern of the table may cover a directive that can keep a client out.
        let guards = [
            "auth",
            "allow",
            "deny",
            "limit_except",
            "satisfy",
            "secure_link",
            "verify_client",
            "valid_referers",
        ];
        // The proxy for mail needs the block `mail`, which is an obstacle.
        if !name.starts_with("proxy_")
            && guards
                .iter()
                .any(|it| name.starts_with(it) || name.ends_with(it))
        {
            assert!(is_obstacle, "{name}");
        }
    }
}
