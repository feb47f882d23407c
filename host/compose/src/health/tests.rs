//! Tests of the commands that have a translation, and of those that have none.
use super::*;

fn place() -> Place {
    Place {
        file: "f.yml".into(),
        line: 7,
        column: 13,
    }
}

fn read(test: Test) -> Result<Option<Probe>> {
    let test = At {
        value: test,
        at: place(),
    };
    let model = At {
        value: HealthModel {
            test: Some(test),
            ..HealthModel::default()
        },
        at: place(),
    };
    let env = BTreeMap::from([("PORT".to_owned(), "81".to_owned())]);
    Ok(
        health(&model, &env, &["curl:http2".to_owned()], &Budget::default())?
            .map(|health| health.probe),
    )
}

fn shell(text: &str) -> Result<Option<Probe>> {
    read(Test::Shell(text.to_owned()))
}

fn http(port: u16, path: &str) -> Option<Probe> {
    Some(Probe::Http {
        port: Some(port),
        path: path.to_owned(),
        headers: BTreeMap::new(),
    })
}

#[test]
fn common_commands_are_translated() {
    for (text, expected) in [
        ("curl -f http://localhost/", http(80, "/")),
        (
            "curl --fail http://localhost:8080/health || exit 1",
            http(8080, "/health"),
        ),
        (
            "curl -sS -o /dev/null -f http://127.0.0.1:9000/a/b?c=d",
            http(9000, "/a/b?c=d"),
        ),
        ("curl -f localhost:3000", http(3000, "/")),
        (
            "wget --no-verbose --tries=1 --spider http://localhost:8080/ || exit 1",
            http(8080, "/"),
        ),
        (
            "wget -q -O - http://localhost/ok >/dev/null 2>&1",
            http(80, "/ok"),
        ),
        ("nc -z localhost 6379", Some(Probe::Tcp { port: 6379 })),
        (
            "nc -zv -w 2 127.0.0.1 53 || exit 1",
            Some(Probe::Tcp { port: 53 }),
        ),
        ("redis-cli ping", Some(Probe::Tcp { port: 6379 })),
        (
            "redis-cli -p 6380 --raw PING | grep PONG",
            Some(Probe::Tcp { port: 6380 }),
        ),
        ("pg_isready -U postgres", Some(Probe::Tcp { port: 5432 })),
    ] {
        assert_eq!(shell(text).unwrap(), expected, "{text}");
    }

    let words = |words: &[&str]| {
        read(Test::List(
            words.iter().map(|word| (*word).to_owned()).collect(),
        ))
    };
    assert_eq!(
        words(&["CMD", "curl", "-f", "http://localhost/"]).unwrap(),
        http(80, "/")
    );
    assert_eq!(
        words(&["CMD-SHELL", "redis-cli ping"]).unwrap(),
        Some(Probe::Tcp { port: 6379 })
    );
    assert_eq!(words(&["NONE"]).unwrap(), None);
    assert_eq!(words(&["CMD", "/bin/true"]).unwrap(), None);
    assert_eq!(shell("exit 0").unwrap(), None);
    assert!(
        words(&["curl", "-f", "http://localhost/"])
            .unwrap_err()
            .to_string()
            .contains("must start with CMD")
    );
}

#[test]
fn the_usual_spellings_of_curl_and_wget_are_translated() {
    for text in [
        "curl -fso /dev/null http://localhost:81/a",
        "curl -fso/dev/null -m5 http://localhost:81/a",
        "curl -f -X GET http://localhost:81/a",
        "curl -fsSLXHEAD --retry 3 --retry-delay 1 --noproxy '*' LOCALHOST:81/a",
        "curl --request GET --url http://localhost:81/a#top",
        "curl -f --http2 -w '%{http_code}' 'http://localhost:81/a'",
        "curl -f http://localhost:81/a>/dev/null 2>&1||exit 1;",
        "curl -f http://localhost:81/a && exit 0 || exit 1 # a comment",
        "curl -f \\\n  http://$(hostname):$PORT/a\n",
        "timeout 5 /usr/bin/curl -f http://${HOSTNAME}:${OTHER:-81}/a",
        "sh -c 'curl -f http://localhost:81/a || exit 1'",
        "wget -qO /dev/null http://localhost:81/a",
        "wget -qO- -T5 -t 1 http://localhost:81/a",
        "wget -nv -Y off --spider http://localhost:81/a",
        "wget --output-document /dev/null --method=HEAD http://[::1]:81/a",
    ] {
        assert_eq!(shell(text), Ok(http(81, "/a")), "{text}");
    }
    assert_eq!(shell("curl 'localhost?a=1&b'"), Ok(http(80, "/?a=1&b")));
}

#[test]
fn other_commands_are_errors_with_a_position() {
    for text in [
        "false",
        "cat /tmp/ready",
        "curl http://localhost/ && true",
        "curl http://other/",
        "nc -z db 5432",
        "curl https://localhost/",
        "curl -XPOST http://localhost/",
        "nc -zu localhost 53",
        "curl -b cookies.txt http://localhost/",
        "curl http://localhost/ | grep ok",
        "curl http://localhost/ > /tmp/page",
        "curl http://localhost/\nfalse",
        "curl http://localhost:$UNKNOWN/",
        "test $(date)",
        "'",
    ] {
        let error = shell(text).unwrap_err().to_string();
        assert!(
            error.starts_with("f.yml:7:13: unsupported health check '")
                && error.contains("the node checks a task from outside"),
            "{text}: {error}"
        );
    }
}

#[test]
fn headers_are_sent() {
    for text in [
        "curl -f -H 'Host: shop.example' -A probe -b a=1 http://localhost/",
        "wget --header='HOST:shop.example' -Uprobe --header 'Cookie: a=1' localhost",
    ] {
        let Ok(Some(Probe::Http { headers, .. })) = shell(text) else {
            panic!("{text}");
        };
        let expected = r#"{"cookie": "a=1", "host": "shop.example", "user-agent": "probe"}"#;
        assert_eq!(format!("{headers:?}"), expected);
    }
}

#[test]
fn an_option_that_is_not_listed_is_an_obstacle() {
    for (text, name) in [
        ("curl -fsd a=1 localhost", "curl:data"),
        ("curl -u me:secret localhost", "curl:user"),
        ("curl --resolve a:80:192.0.2.1 localhost", "curl:resolve"),
        ("curl -fZ localhost", "curl:Z"),
        ("wget --post-data=a localhost", "wget:post-data"),
    ] {
        let error = shell(text).unwrap_err().to_string();
        assert!(
            error.contains(&format!("add '{name}' to 'skip'")),
            "{error}"
        );
    }
}
