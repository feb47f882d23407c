//! The requests of Hrana, their values and errors, and what clients may not do.

use super::*;
use crate::cursor::Cursor;
use crate::limits::{RESPONSE_BYTES_MAX, STEPS_MAX, STORED_MAX};

#[test]
fn values_return_unchanged() {
    let values = json!([
        {"type": "null"},
        {"type": "integer", "value": i64::MIN.to_string()},
        {"type": "float", "value": 0.1},
        {"type": "text", "value": "\"ü\u{0}\n😀"},
        {"type": "text", "value": ""},
        {"type": "blob", "base64": "AP8"},
        {"type": "blob", "base64": ""},
    ]);
    let stmt = json!({"sql": "select ?, ?, ?, ?, ?, ?, ?", "args": values});
    let results = send(&server(), json!([{"type": "execute", "stmt": stmt}]));
    assert_eq!(results[0]["response"]["result"]["rows"][0], values);
}

#[test]
fn values_that_json_lacks_are_converted() {
    let body = r#"{"requests": [{"type": "execute", "stmt": {
        "sql": "select ?, ?, cast(x'61ff' as text)",
        "args": [{"value": -1e999, "type": "float"}, {"type": "text", "value": "a\ud83d"}]}}]}"#;
    let response = platform::run(post(&server(), body)).unwrap();

    let result = &response["results"][0];
    assert_eq!(result["response"]["result"]["rows"][0][0]["value"], -1e308);
    assert_eq!(summary(result), "? a\u{fffd} a\u{fffd}");
}

#[test]
fn arguments_must_match_the_parameters() {
    let (server, one) = (server(), json!({"type": "integer", "value": "1"}));
    for (sql, count, names, expected) in [
        ("select :a, @b, $c, :a", 0, &["a", "@b", "c"][..], "1 1 1 1"),
        ("select ?, :a", 1, &["a"], "1 1"),
        ("select ?", 0, &[], "ARGS_INVALID"),
        ("select ?", 2, &[], "ARGS_INVALID"),
        ("select :a, :b", 0, &["a"], "ARGS_INVALID"),
        ("select :a", 0, &["a", "b"], "ARGS_INVALID"),
    ] {
        let named = Vec::from_iter(names.iter().map(|name| json!({"name": name, "value": one})));
        let stmt = json!({"sql": sql, "args": vec![&one; count], "named_args": named});
        let results = send(&server, json!([{"type": "execute", "stmt": stmt}]));
        assert_eq!(summary(&results[0]), expected, "{sql}");
    }
}

#[test]
fn statements_get_their_results_and_codes() {
    let server = server_with_table();
    let endless = format!("select count(*) from {}", numbers(-1));

    for (text, expected) in [
        ("\u{feff}; /* a */ select 1; -- b", "1"),
        ("-- a", "SQL_NO_STATEMENT"),
        ("select 1; select 2", "SQL_MANY_STATEMENTS"),
        ("delete from t\0 where a", "SQL_PARSE_ERROR"),
        ("selec 1", "SQL_PARSE_ERROR"),
        ("select b from t", "SQL_INPUT_ERROR"),
        ("commit", "SQLITE_UNKNOWN"),
        ("insert into t(rowid) values (1), (1)", "SQLITE_CONSTRAINT"),
        (&endless, "SQLITE_INTERRUPT"),
        ("attach 'other.db' as other", "SQLITE_AUTH"),
        ("attach '' as other", "SQLITE_AUTH"),
        ("attach 'main' || '.db' as other", "SQLITE_AUTH"),
        ("vacuum into 'main.db'", "SQLITE_AUTH"),
        ("vacuum", ""),
        ("pragma journal_mode = off", "SQLITE_AUTH"),
        ("pragma main.Locking_Mode(exclusive)", "SQLITE_AUTH"),
        ("pragma writable_schema = on", "SQLITE_AUTH"),
        ("pragma hard_heap_limit = 1", "SQLITE_AUTH"),
        (
            "update sqlite_dbpage set data = zeroblob(4096)",
            "SQLITE_UNKNOWN",
        ),
        ("pragma journal_mode = WAL", "wal"),
        ("select name from pragma_table_info('t')", "a"),
        ("create virtual table f using fts5(a)", ""),
        ("create virtual table r using rtree(id, x, y)", ""),
        ("select '[5]' ->> 0, cast(sqrt(9) as integer)", "5 3"),
    ] {
        assert_eq!(sql(&server, text), expected, "{text}");
    }

    let client = Client::new(&server);
    assert_eq!(client.sql("pragma synchronous = off"), "");
    assert_eq!(client.sql("pragma synchronous"), "2");
}

#[test]
fn invalid_requests_are_rejected_as_a_whole() {
    let server = server_with_table();
    let insert = execute("insert into t values (1)");
    let select = json!({"sql": "select 1"});
    let argument = |value| json!({"type": "execute", "stmt": {"sql": "select ?", "args": [value]}});

    for request in [
        json!({"type": "open_stream"}),
        json!({"type": "execute"}),
        json!({"type": "sequence", "sql": "", "sql_id": 1}),
        json!({"type": "batch", "batch": {"steps": [{"condition": {"type": "ok", "step": 0}, "stmt": select}]}}),
        argument(json!({"type": "integer", "value": "9223372036854775808"})),
        argument(json!({"type": "float", "value": "NaN"})),
        argument(json!({"type": "text", "value": 1})),
        argument(json!({"type": "blob", "base64": "*"})),
    ] {
        let body = json!({"requests": [insert, request]}).to_string();
        let error = platform::run(post(&server, &body)).unwrap_err();
        assert_eq!(error.status(), 400, "{request}");
    }

    let many = r#"{"type":"close"},"#.repeat(STEPS_MAX);
    let body = format!(r#"{{"requests":[{many}{insert}]}}"#);
    assert_eq!(
        platform::run(post(&server, &body)).unwrap_err().status(),
        413
    );
    assert_eq!(sql(&server, "select count(*) from t"), "0");
}

#[test]
fn a_batch_follows_its_conditions() {
    let (ok, error) = (
        json!({"type": "ok", "step": 0}),
        json!({"type": "error", "step": 1}),
    );
    let step = |condition| json!({"condition": condition, "stmt": {"sql": "select 1"}});
    let steps = json!([
        {"stmt": {"sql": "begin"}},
        {"stmt": {"sql": "nonsense"}},
        step(json!({"type": "and", "conds": [ok, error]})),
        step(json!({"type": "is_autocommit"})),
        step(json!({"type": "or", "conds": [{"type": "ok", "step": 3}, {"type": "error", "step": 3}]})),
        step(json!({"type": "not", "cond": {"type": "ok", "step": 4}})),
    ]);
    let results = send(
        &server(),
        json!([{"type": "batch", "batch": {"steps": steps}}]),
    );

    let result = &results[0]["response"]["result"];
    let present = |name: &str| Vec::from_iter((0..6).filter(|&step| !result[name][step].is_null()));
    assert_eq!(present("step_results"), [0, 2, 5]);
    assert_eq!(present("step_errors"), [1]);
}

#[test]
fn stored_texts_sequences_and_descriptions() {
    let server = server_with_table();
    let results = send(
        &server,
        json!([
            {"type": "store_sql", "sql_id": 7, "sql": "select a from t where a = :b"},
            {"type": "store_sql", "sql_id": 7, "sql": ""},
            {"type": "describe", "sql_id": 7},
            {"type": "close_sql", "sql_id": 7},
            {"type": "describe", "sql_id": 7},
            {"type": "sequence", "sql": "begin; insert into t values (1); x; insert into t values (2)"},
            {"type": "get_autocommit"},
            execute("select a from t"),
            {"type": "close"},
            execute("select 1"),
        ]),
    );

    let description = json!({
        "params": [{"name": ":b"}],
        "cols": [{"name": "a", "decltype": null}],
        "is_explain": false,
        "is_readonly": true,
    });
    assert_eq!(results[2]["response"]["result"], description);
    assert_eq!(results[6]["response"]["is_autocommit"], false);
    assert_eq!(
        [1, 4, 5, 7, 9].map(|index| summary(&results[index])),
        [
            "PROTOCOL_ERROR",
            "PROTOCOL_ERROR",
            "SQL_PARSE_ERROR",
            "1",
            "STREAM_CLOSED"
        ]
    );

    let stores = (0..=STORED_MAX).map(|id| json!({"type": "store_sql", "sql_id": id, "sql": ""}));
    let results = send(&server, stores.collect());
    assert_eq!(summary(&results[STORED_MAX]), "SQL_STORE_TOO_MANY");
}

#[test]
fn a_change_whose_response_is_too_large_is_undone() {
    let server = server_with_table();
    let insert = format!("insert into t values (1) returning zeroblob({RESPONSE_BYTES_MAX})");
    assert_eq!(sql(&server, &insert), "RESPONSE_TOO_LARGE");
    assert_eq!(sql(&server, "select count(*) from t"), "0");
}

#[test]
fn a_cursor_sends_its_rows_in_parts() {
    let server = server_with_table();
    let open = |texts: &[&str], parts| {
        let steps = Vec::from_iter(texts.iter().map(|sql| json!({"stmt": {"sql": sql}})));
        let body = json!({"batch": {"steps": steps}}).to_string();
        let mut receiver = Receiver::new(parts);
        let cursor = platform::run(Cursor::open(&server, body.into())).unwrap();
        platform::run(cursor.run(&mut receiver));

        let text = String::from_utf8(receiver.bytes).unwrap();
        let lines = text
            .lines()
            .map(|line| serde_json::from_str::<Value>(line).unwrap());
        (Vec::from_iter(lines), parts - receiver.parts_left)
    };
    let select = format!("select zeroblob(1000) from {}", numbers(200));

    let (lines, parts) = open(&["x", &select], 100);
    let kinds = Vec::from_iter(lines[1..].iter().map(|line| &line["type"]));
    assert_eq!((kinds.len(), parts), (203, 5));
    assert_eq!(
        [kinds[0], kinds[1], kinds[2], kinds[202]],
        ["step_error", "step_begin", "row", "step_end"]
    );

    let client = Client::new(&server);
    client.baton.replace(lines[0]["baton"].clone());
    assert_eq!(client.sql("select 1"), "1");

    // If the client leaves, half a transaction is not kept.
    let (lines, _) = open(&["begin", "insert into t values (1)", &select, "commit"], 1);
    client.baton.replace(lines[0]["baton"].clone());
    assert_eq!(client.sql("commit"), "STREAM_EXPIRED");
    assert_eq!(sql(&server, "select count(*) from t"), "0");
}

#[test]
fn settings_are_checked() {
    let read = |key: &str, value: &str| Settings::read(|name| (name == key).then(|| value.into()));
    let settings = read("SQLITE_TOKEN", "\u{feff}abc\r\n").unwrap();
    for (header, is_right) in [
        ("bearer abc", true),
        ("Bearer ab", false),
        ("abc", false),
        ("", false),
    ] {
        assert_eq!(settings.admits(header.as_bytes()), is_right, "{header}");
    }

    for (name, value) in [
        ("SQLITE_TOKEN", " "),
        ("SQLITE_TOKEN_FILE", "no such file"),
        ("SQLITE_BUSY_TIMEOUT", "nan"),
        ("SQLITE_QUERY_TIMEOUT", "1e30"),
        ("SQLITE_MEMORY_MIB", "0"),
    ] {
        assert!(read(name, value).err().unwrap().contains(name));
    }
}

#[test]
fn regexp_searches_a_text() {
    let server = server();
    let rows = "(select 'Grüße 12' as a union all select 'tea' union all select null)";
    let matches = |pattern| sql(&server, &format!("select a regexp '{pattern}' from {rows}"));
    assert_eq!(matches(r"^\w+ \d"), "1 0 ?");
    assert_eq!(matches("(?i)Ü|A$"), "1 1 ?");

    for pattern in [
        "(",
        "(?=a)",
        &"(".repeat(1000),
        &"a".repeat(2001),
        r"(\w{999}){999}",
    ] {
        let result = send(
            &server,
            json!([execute(&format!("select 'a' regexp '{pattern}'"))]),
        );
        let message = result[0]["error"]["message"].as_str().unwrap();
        assert!(
            message.starts_with("invalid pattern of REGEXP: "),
            "{message}"
        );
        assert!(!message.contains('\n'), "{message}");
    }
}

#[test]
fn a_failed_constraint_has_a_general_and_an_extended_code() {
    let server = server();
    sql(&server, "create table t(a unique)");
    let error = &send(&server, json!([execute("insert into t values (1), (1)")]))[0]["error"];
    assert_eq!(error["code"], "SQLITE_CONSTRAINT");
    assert_eq!(error["extended_code"], "SQLITE_CONSTRAINT_UNIQUE");
}

#[test]
fn the_next_stream_has_foreign_keys_again() {
    let server = server();
    sql(
        &server,
        "create table t(id integer primary key, parent references t)",
    );
    let orphan = "insert into t(parent) values (99)";

    for _ in 0..2 {
        let requests =
            json!([execute("PRAGMA foreign_keys = OFF"), execute(orphan), {"type": "close"}]);
        assert_eq!(summary(&send(&server, requests)[1]), "");
        assert_eq!(sql(&server, orphan), "SQLITE_CONSTRAINT");
        assert_eq!(sql(&server, "PRAGMA foreign_keys"), "1");
    }
}
