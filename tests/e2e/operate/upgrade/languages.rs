//! The images of version 0.5 run without a new build. They contain the runtimes of other projects, so the repository
//! does not store them: the program of that release builds them.
use super::{V0_5, old_node, old_program};
use crate::support::programs::{minicloud, path_with_go};
use crate::support::{quote, wait_for};

/// Each project is a server on port 80 that answers with its name.
const PROJECTS: [(&str, &[(&str, &str)]); 6] = [
    ("site", &[("index.html", "site")]),
    (
        "go",
        &[
            ("go.mod", "module example\n\ngo 1.26\n"),
            (
                "main.go",
                r#"package main
                import "net/http"
                func main() {
                    http.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("go")) })
                    http.ListenAndServe(":80", nil)
                }"#,
            ),
        ],
    ),
    (
        "fetch",
        &[
            ("package.json", r#"{"type": "module", "main": "index.js"}"#),
            (
                "index.js",
                "export default { fetch: () => new Response('fetch') };",
            ),
        ],
    ),
    (
        "node",
        &[
            ("package.json", r#"{"scripts": {"start": "node index.js"}}"#),
            (
                "index.js",
                "require('http').createServer((_, response) => response.end('node')).listen(80);",
            ),
        ],
    ),
    (
        "python",
        &[
            ("requirements.txt", ""),
            (
                "app.py",
                "def app(environ, start):\n    start('200 OK', [])\n    return [b'python']\n",
            ),
        ],
    ),
    (
        "ruby",
        &[
            ("Gemfile", ""),
            (
                "server.rb",
                r#"require "socket"
                server = TCPServer.new("0.0.0.0", 80)
                while client = server.accept
                  client.write "HTTP/1.0 200 OK\r\n\r\nruby" if client.gets("\r\n\r\n")
                  client.close
                end"#,
            ),
        ],
    ),
];

#[test]
#[ignore = "needs version 0.5.0; cargo xtask test --part upgrade builds it and runs this"]
fn an_image_of_each_language_runs_after_the_upgrade() {
    let Some(old) = old_program(V0_5) else { return };
    let mut cluster = old_node(&old);
    for ((name, files), port) in PROJECTS.into_iter().zip(8001..) {
        let (node, folder) = (&cluster.nodes[0], cluster.folder().join(name));
        std::fs::create_dir(&folder).unwrap();
        for (file, text) in files {
            std::fs::write(folder.join(file), text).unwrap();
        }

        let mut build = node.command(&format!("build -t {name} {}", quote(&folder)));
        let built = build.env("PATH", path_with_go()).output().unwrap();
        assert!(
            built.status.success(),
            "{}",
            String::from_utf8_lossy(&built.stderr)
        );
        node.ok(&format!(
            "service create --name {name} --replicas 0 -p {port}:80 {name}"
        ));
    }

    let node = &mut cluster.nodes[0];
    node.ok("stop");
    node.program = minicloud().into();
    node.ok("start");
    for ((name, _), port) in PROJECTS.into_iter().zip(8001..) {
        node.ok(&format!("service scale {name}=1"));
        let (status, body) = wait_for("the server answers", || node.http(port, "/"));
        // The body can be in chunks.
        assert!(
            status == 200 && body.lines().any(|line| line == name),
            "{name}: {status} {body}"
        );
    }
}
