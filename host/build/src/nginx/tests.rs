//! What stops the build of a site with nginx. `tests/e2e/write/nginx.rs` compares the answers with those of nginx.
use std::fs;

use crate::{Options, Start, plan};

const DEFAULT: &str = "COPY a.conf /etc/nginx/conf.d/default.conf";
const PASSWORD: &str = "server { auth_basic staff; }";

fn obstacles_with(lines: &str, configuration: &[u8], options: &Options) -> String {
    let folder = tempfile::tempdir().unwrap();
    let dockerfile = format!("FROM nginx\nCOPY Dockerfile /usr/share/nginx/html\n{lines}");
    fs::write(folder.path().join("Dockerfile"), dockerfile).unwrap();
    fs::write(folder.path().join("a.conf"), configuration).unwrap();
    plan(folder.path(), options)
        .unwrap()
        .findings
        .obstacles
        .join("\n")
}

fn obstacles(lines: &str, configuration: &str) -> String {
    obstacles_with(lines, configuration.as_bytes(), &Options::default())
}

#[test]
fn a_password_is_found_wherever_nginx_would_find_it() {
    let whole = format!("http {{ {PASSWORD} }}");
    for (lines, configuration) in [
        (DEFAULT, PASSWORD),
        ("COPY a.conf /etc/nginx/conf.d/", PASSWORD),
        (
            "COPY a.conf /etc/nginx/templates/site.conf.template",
            PASSWORD,
        ),
        ("COPY a.conf /etc/nginx/nginx.conf", &whole),
        (
            "COPY a.conf /app/\nCMD [\"nginx\", \"-c\", \"/app/a.conf\"]",
            &whole,
        ),
        (
            "COPY a.conf /app/\nCMD nginx -g 'daemon off;' -c /app/a.conf",
            &whole,
        ),
        (
            "COPY a.conf /etc/nginx/sites-enabled/default\nRUN echo 'include sites-enabled/*;' > /etc/nginx/conf.d/default.conf",
            PASSWORD,
        ),
        (
            "RUN sed -i 's/server_name  localhost;/auth_basic staff;/' /etc/nginx/conf.d/default.conf",
            "",
        ),
        (
            DEFAULT,
            "server { add_header A '#}'; location ~ a#b { auth_basic staff; } }",
        ),
    ] {
        let found = obstacles(lines, configuration);
        assert!(found.contains("'nginx:auth_basic'"), "{lines}: {found}");
    }

    let mut saved = minicloud_node_base::text_file::as_editors_save(&format!("# a\n{PASSWORD}\n"));
    saved.push([b"# f\xfcr alle\n", PASSWORD.as_bytes()].concat());
    for bytes in saved {
        let found = obstacles_with(DEFAULT, &bytes, &Options::default());
        assert!(
            found.starts_with("/etc/nginx/conf.d/default.conf:2: 'auth_basic'"),
            "{found}"
        );
    }
}

#[test]
fn what_cannot_be_read_or_expressed_is_an_obstacle() {
    for (lines, configuration, expected) in [
        (
            DEFAULT,
            "server { include missing; }",
            "needs /etc/nginx/missing",
        ),
        (
            DEFAULT,
            "include conf.d/default.conf;",
            "more than 256 files",
        ),
        (DEFAULT, "server { root /a }", "add ';'"),
        (DEFAULT, "server { root '/a; }", "add '"),
        (DEFAULT, &"a {".repeat(100), "too deeply"),
        (DEFAULT, "", "has no server"),
        (DEFAULT, "server {} server {}", "'nginx:server'"),
        (DEFAULT, "server { listen 443 ssl; }", "'nginx:listen'"),
        (DEFAULT, "server { listen 127.0.0.1:80; }", "'nginx:listen'"),
        (
            DEFAULT,
            "server { listen 80; listen 81; }",
            "'nginx:listen'",
        ),
        (DEFAULT, "server { listen ${PORT}; }", "set its variable"),
        (
            DEFAULT,
            "server { allow 10.0.0.0/8; deny all; }",
            "'nginx:allow'",
        ),
        (
            DEFAULT,
            "server { add_header A $host; }",
            "'nginx:add_header'",
        ),
        (DEFAULT, "server { autoindex on; }", "'nginx:autoindex'"),
        (
            DEFAULT,
            "server { location / { location /a { deny all; } } }",
            "'nginx:location'",
        ),
        (
            DEFAULT,
            "server { location ~ /(?!a) { deny all; } }",
            "'nginx:location'",
        ),
        (
            DEFAULT,
            "server { root /usr/share/nginx/html; location /a { root /etc; } }",
            "'nginx:root'",
        ),
        (
            "COPY a.conf /docker-entrypoint.d/env.sh",
            "",
            "'nginx:entrypoint'",
        ),
        (
            "RUN sed -i 's/#error_page/auth_basic a; #/' /etc/nginx/conf.d/default.conf",
            "",
            "sed changes nothing",
        ),
        (
            "CMD envsubst < a > b && nginx",
            "",
            "only the plain command",
        ),
        (
            "CMD nginx -g 'daemon off;' && other",
            "",
            "only the plain command",
        ),
    ] {
        let found = obstacles(lines, configuration);
        assert!(found.contains(expected), "{lines} {configuration}: {found}");
    }

    let configuration =
        b"server { root /usr/share/nginx/html; location /media { root /var/www; } }";
    for target in [
        "/etc/nginx/conf.d/a.conf",
        "/etc/nginx",
        "/usr/share/nginx/html/uploads",
        "/var/www/media",
    ] {
        let start = Start {
            unseen: vec![target.to_owned()],
            ..Start::default()
        };
        let options = Options {
            start: Some(start),
            ..Options::default()
        };
        assert!(
            obstacles_with(DEFAULT, configuration, &options).contains("'nginx:mount'"),
            "{target}"
        );
    }
}

#[test]
fn an_obstacle_is_accepted_by_its_name() {
    let options = Options {
        skip: vec!["nginx:auth_basic".to_owned()],
        ..Options::default()
    };
    assert_eq!(obstacles_with(DEFAULT, PASSWORD.as_bytes(), &options), "");
    assert_eq!(
        obstacles(
            "RUN rm /etc/nginx/conf.d/default.conf\nCOPY a.conf /etc/nginx/conf.d",
            "server {}"
        ),
        ""
    );
}

#[test]
fn the_advice_for_a_proxy_has_each_server_and_only_valid_routes() {
    let found = obstacles(
        DEFAULT,
        "upstream both { server a; server b:81; } server { location / { proxy_pass http://both; } \
         location ~ ^/(api|feeds) { proxy_pass http://c; } }",
    );
    assert!(
        found.contains("[\"HOST,port=80\"]' on a") && found.contains("[\"HOST,port=81\"]' on b"),
        "{found}"
    );
    assert!(
        !found.contains("feeds") && found.contains("a location that is no prefix"),
        "{found}"
    );
}
