//! Generates the reference of the API from its OpenAPI description. The target `api` of the node
//! runs it.
mod page;

use std::collections::BTreeMap;

use page::Page;
use serde_json::Value;

const EXAMPLE: &str = "```bash
curl --unix-socket ~/.local/share/minicloud/minicloud.sock http://node/v1/services
```";

const CONVENTIONS: &str = "\
    `GET /openapi.json` returns the OpenAPI description, which has the fields of each type that this \
    page names. Bodies are JSON unless the page names another format. A request that fails is answered \
    with an `ErrorBody`. A worker answers only questions about itself, and otherwise names a manager. \
    The socket may use every endpoint, and a [user](../operate/users.md) those of its role and of lower ones. A \
    refusal has the status 403. \
    Ignore fields and lines of a stream that you do not know, because later versions add some.";

pub(super) fn check(document: &Value) {
    let mut page = Page::new("API", "api reference");
    page.paragraph(text(&document["info"]["description"]));
    page.block(EXAMPLE);
    page.paragraph(CONVENTIONS);

    let mut topics: BTreeMap<&str, BTreeMap<(&str, &str), &Value>> = BTreeMap::new();
    for (path, operations) in entries(&document["paths"]) {
        for (method, operation) in entries(operations) {
            let routes = topics.entry(text(&operation["tags"][0])).or_default();
            routes.insert((path, method), operation);
        }
    }

    for (topic, routes) in topics {
        let (first, rest) = topic.split_at_checked(1).expect("every route has a tag");
        page.block(&format!("## {}{rest}", first.to_uppercase()));

        for ((path, method), operation) in routes {
            page.block(&format!("### `{} {path}`", method.to_uppercase()));
            describe(&mut page, operation);
        }
    }
    page.check("api.md");
}

fn describe(page: &mut Page, operation: &Value) {
    let role = operation["security"][0]["user"][0].as_str();
    let role = role.unwrap_or("none");
    page.paragraph(&format!("{}. Role: {role}.", text(&operation["summary"])));
    page.paragraph(text(&operation["description"]));

    let mut rows = Vec::new();
    for parameter in operation["parameters"].as_array().into_iter().flatten() {
        let name = text(&parameter["name"]);
        let part = match text(&parameter["in"]) {
            "path" => format!("`{{{name}}}`"),
            "query" if parameter["required"] == true => format!("`?{name}=`, required"),
            "query" => format!("`?{name}=`"),
            place => format!("{place} `{name}`"),
        };
        let meaning = text(&parameter["description"]).to_owned();
        rows.push([part, type_of(&parameter["schema"]), meaning]);
    }

    let mut bodies = Vec::new();
    if let Some(request) = operation.get("requestBody") {
        bodies.push(("request".to_owned(), request));
    }
    for (status, response) in entries(&operation["responses"]) {
        // The introduction describes the response to a failure.
        if status != "default" {
            bodies.push((format!("response {status}"), response));
        }
    }
    for (part, body) in bodies {
        rows.push([
            part,
            content_of(body),
            text(&body["description"]).to_owned(),
        ]);
    }

    page.table(["part", "type", "meaning"], &rows);
}

fn content_of(body: &Value) -> String {
    let mut formats = Vec::new();
    for (format, content) in entries(&body["content"]) {
        formats.push(match format {
            "application/json" | "application/x-ndjson" => type_of(&content["schema"]),
            _ => format!("`{format}`"),
        });
    }
    formats.join(" or ")
}

fn type_of(schema: &Value) -> String {
    if let Some((_, name)) = text(&schema["$ref"]).rsplit_once('/') {
        return format!("`{name}`");
    }

    if let Some(forms) = schema["oneOf"].as_array() {
        return Vec::from_iter(forms.iter().map(type_of)).join(" or ");
    }

    // An optional value has a list of types, which ends with `null`.
    match text(schema["type"].get(0).unwrap_or(&schema["type"])) {
        "array" => format!("list of {}", type_of(&schema["items"])),
        "" if schema.get("default") == Some(&Value::Null) => "`null`".to_owned(),
        "" => panic!("unknown form of a schema: add it to {}: {schema}", file!()),
        name => name.to_owned(),
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&str, &Value)> {
    let entries = object.as_object().into_iter().flatten();
    entries.map(|(key, value)| (key.as_str(), value))
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}
