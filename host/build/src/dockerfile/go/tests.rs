//! Evaluates Dockerfiles for Go, without compiling.
use std::fs;

use super::stubs;
use crate::dockerfile::{Context, Recipe, Source};
use crate::{Options, Start};

const FILES: [(&str, &str); 8] = [
    ("go.mod", "\u{feff}module \"example.com/shop/v2\"\r\n"),
    ("main.go", "// A comment\r\npackage main\r\n"),
    ("cmd/api/main.go", "package main"),
    ("cmd/api/routes.go", "package main"),
    ("store/store.go", "package store"),
    ("store/generate.go", "//go:build ignore\n\npackage main"),
    ("tools/go.mod", "module tools"),
    ("tools/main.go", "package main"),
];

fn evaluate(lines: &str, options: &Options) -> Recipe {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in FILES {
        fs::create_dir_all(folder.path().join(name).parent().unwrap()).unwrap();
        fs::write(folder.path().join(name), content).unwrap();
    }
    let source = Source {
        name: "Dockerfile".to_owned(),
        text: format!("FROM golang AS build\nWORKDIR /app\nCOPY . .\n{lines}"),
        context: Context::read(&folder.path().canonicalize().unwrap()).unwrap(),
    };
    source.evaluate(options, None)
}

/// Returns each program of the last stage with what Go gets, or the obstacles.
fn programs(lines: &str) -> String {
    let recipe = evaluate(lines, &Options::default());
    let described = stubs(&recipe.stage.files.tree)
        .into_iter()
        .map(|(file, index)| {
            let it = &recipe.compilations[index];
            let words = [&it.build.tags[..], &it.build.flags, &it.target.package].concat();
            format!("{file}: {}", words.join(" "))
        });
    Vec::from_iter(described.chain(recipe.findings.obstacles.clone())).join(" | ")
}

#[test]
fn a_program_gets_the_path_that_go_would_give_it() {
    for (command, expected) in [
        ("go build", "/app/shop: ."),
        ("go build main.go", "/app/main: main.go"),
        ("go build -o /x /app/cmd/api", "/x: ./cmd/api"),
        ("go build -o store ./cmd/api", "/app/store/api: ./cmd/api"),
        ("go build -C cmd/api -o ../x", "/app/cmd/x: ."),
        (
            "cd cmd/api && go build *.go",
            "/app/cmd/api/main: main.go routes.go",
        ),
        ("go build ./...", ""),
        (
            "go install ./...",
            "/go/bin/api: ./cmd/api | /go/bin/shop: ./",
        ),
        (
            "GOBIN=/b go install example.com/shop/v2",
            "/b/shop: example.com/shop/v2",
        ),
        (
            "go build && upx shop && mv shop $(go env GOPATH)/y",
            "/go/y: .",
        ),
        (
            "go test ./... && go vet && go test -c net/http",
            "/app/http.test: net/http",
        ),
    ] {
        assert_eq!(programs(&format!("RUN {command}")), expected, "{command}");
    }
}

#[test]
fn go_receives_the_source_of_the_modules_and_no_program() {
    let lines = "ENV GOPRIVATE=own.example GOAUTH=sh CC=sh\nRUN GOPROXY=direct go build";
    let recipe = evaluate(lines, &Options::default());
    let variables = recipe.compilations[0].build.variables.iter();
    assert_eq!(
        Vec::from_iter(variables.map(|(name, value)| format!("{name}={value}"))),
        ["GOPRIVATE=own.example", "GOPROXY=direct"]
    );

    let offline = evaluate(
        "RUN go mod download && GOPROXY=off go build",
        &Options::default(),
    );
    assert!(offline.compilations[0].build.variables.is_empty());
}

#[test]
fn only_harmless_flags_reach_go() {
    let usual = r#"RUN GOFLAGS=-mod=vendor go build -a -installsuffix cgo -tags 'a b' \
        -ldflags="-w -extldflags '-static' -X 'main.v=1 2' -X=main.w=it's""#;
    assert_eq!(
        programs(usual),
        r#"/app/shop: a b -mod=vendor -ldflags=-X 'main.v=1 2' -X "main.w=it's" ."#
    );

    for command in [
        "go build -toolexec sh",
        "GOFLAGS=-toolexec=sh go build",
        "go build -ldflags '-extar sh'",
        "go build -overlay a.json",
        "go build -buildmode=plugin",
        "go build . -toolexec=sh",
        "go get -toolexec=sh",
        "go generate ./...",
        "go build -o",
        "go build -ldflags \"'\"",
    ] {
        let found = programs(&format!("RUN {command}"));
        assert!(
            found.starts_with("Dockerfile:4: ") && found.contains("add 4 to"),
            "{found}"
        );
    }
}

#[test]
fn only_the_programs_of_the_last_stage_are_compiled() {
    let lines = "RUN go install ./... && go install example.com/tool/v4@latest
        FROM scratch
        COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/passwd /etc/
        COPY --from=build /go/bin/api /go/bin/tool /";
    assert_eq!(
        programs(lines),
        "/api: ./cmd/api | /tool: example.com/tool/v4@latest"
    );
    assert_eq!(evaluate(lines, &Options::default()).compiled().len(), 2);
}

#[test]
fn what_needs_a_compiler_or_a_generator_is_an_obstacle() {
    for (lines, expected) in [
        (
            "RUN go install a.com/swag@v1 && swag init",
            "run '/go/bin/swag init' on your machine",
        ),
        ("RUN go run gen.go", "run 'go run gen.go' on your machine"),
        (
            "RUN go install a.com/air@v1\nCMD air",
            "air needs a compiler",
        ),
        ("CMD go build && ./shop", "its command needs 'go build'"),
        ("CMD go run ./...", "not exactly one program"),
        ("RUN go build -o x ./...", "need a folder after -o"),
        (
            "FROM scratch\nCOPY --from=build /usr/share/zoneinfo/CET /etc/localtime",
            "set the variable TZ",
        ),
    ] {
        assert!(programs(lines).contains(expected), "{}", programs(lines));
    }
}

#[test]
fn the_command_of_the_service_chooses_what_go_run_compiles() {
    let lines = "RUN go install a.com/air@v1\nCMD air";
    let start = Start {
        args: ["go", "run", "./cmd/api", "serve"]
            .map(str::to_owned)
            .to_vec(),
        ..Start::default()
    };
    let options = Options {
        start: Some(start),
        ..Options::default()
    };

    let recipe = evaluate(lines, &options);
    let compiled = Vec::from_iter(recipe.compiled().into_values().map(|it| &it.target.name));
    assert_eq!(compiled, ["api"]);
    assert_eq!(recipe.findings.obstacles, [""; 0]);
}
