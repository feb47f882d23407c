//! Generates the page of limits from the documented constants in each `limits.rs` and `limits/`.
//!
//! Constants without a blank line between them stay together, because their comments refer to each
//! other. [`TOPICS`] orders these paragraphs, so the page does not depend on the package of a limit.
mod expression;
mod units;

use crate::page::Page;
use crate::{TESTS, read, sources};

const INTRODUCTION: &str = "\
    The limits, timeouts and intervals of minicloud. They are built in; a flag can change only those that \
    are described as a default. Each has the name of its constant in the source code. The first sections \
    matter to most users, and the later ones describe the inside of a node. \
    [Resources](../run/resources.md) has the limits that depend on the machine.";

/// A title, and beginnings of names. The first constant of a paragraph that has such a name selects
/// the place of the paragraph. The longest beginning wins.
const TOPICS: &[(&str, &str)] = &[
    (
        "Services and tasks",
        "NAME_CHARS REPLICAS_ HEALTH_ REQUEST_TIMEOUT STOP_GRACE",
    ),
    ("Secrets and configs", "SECRET_ FILES_ SEAL_"),
    ("Compose files", "FILE_BYTES"),
    ("Networks and published ports", "ADDRESS_POOL INGRESS_ DNS_"),
    (
        "Connections and datagrams of tasks",
        "CONNECTIONS_PER_TASK BACKLOG_ BACKEND_ DATAGRAM_BYTES_MAX EXTERNAL_CLIENT PIPE_ FIRST_BYTES WAKERS_",
    ),
    ("HTTP services", "REQUESTS_"),
    (
        "Routes",
        "ROUTES_ HTTPS_ HTTPS_SWEEP HTTPS_FIRST HTTP2_ROUTE",
    ),
    (
        "Certificates of routes",
        "CERTIFICATES_ CERTIFICATE_REQUEST ACME_",
    ),
    (
        "Outgoing connections",
        "EGRESS_RULES EGRESS_ LOOK_UP PUBLIC_ADDRESSES HTTP_POOL",
    ),
    ("Key-value stores", "KEYVALUE_"),
    (
        "Volumes and backups",
        "FILE_READ BLOCKING_ VOLUME_ COPIED_ BATCH_BYTES BACKUP_",
    ),
    (
        "Images and registries",
        "IMAGE_BYTES IMAGE_ REGISTRY_ TRANSFER_INTERVAL",
    ),
    ("Logs, consoles and events", "LOG_LINE CONSOLE_ EVENT"),
    ("The API", "API_ QUERY_ PROGRESS_"),
    (
        "Memory of tasks",
        "MEMORY_HEADROOM POOL_ POOL_ADDRESS RECYCLED_ SIZE_STEP CREDIT_BYTES",
    ),
    ("CPU time of tasks", "TICK CPU_"),
    ("The compiler", "COMPONENT_BYTES COMPILER_"),
    (
        "Nodes",
        "HEARTBEAT_ CERTIFICATE_LIFE JOIN_ DATA_DIR ADDRESS_CHECK KNOWN_ADDRESS ORIGINAL_ LOOPBACK_ CLOCK_",
    ),
    ("Scheduling", "PLAN_ FETCHES_ STATUS SESSION_"),
    (
        "The replicated log",
        "RAFT_ ELECTION_ SNAPSHOT_ PLAN_BYTES DISK_ PROPOSE_ PROMOTION_",
    ),
    (
        "Connections between nodes",
        "FRAME_ PACKET_ HANDSHAKE MANAGER_ LARGE_DATAGRAM ACCEPT_",
    ),
    ("Other limits", ""),
];

struct Constant {
    name: String,
    kind: String,
    expression: String,
    doc: String,
    is_hidden: bool,
    /// The number of its file. A name in an expression means a constant of the same file first.
    file: usize,
}

#[test]
fn the_page_is_up_to_date() {
    let mut files = sources("host");
    files.retain(|file| {
        let below_src = file.iter().rev().take_while(|part| *part != "src");
        Vec::from_iter(below_src)
            .iter()
            .any(|part| *part == "limits" || *part == "limits.rs")
    });

    let mut paragraphs = Vec::new();
    for (number, file) in files.iter().enumerate() {
        let text = read(file);
        paragraphs.extend(text.split("\n\n").map(|text| constants(text, number)));
    }
    let all: Vec<&Constant> = paragraphs.iter().flatten().collect();
    assert!(all.len() > 400, "only {} limits were found", all.len());

    let mut placed = Vec::new();
    for paragraph in &paragraphs {
        placed.push((place(paragraph), rows(paragraph, &all)));
    }
    placed.sort();

    let mut page = Page::new("Limits", TESTS);
    page.paragraph(INTRODUCTION);
    for (number, (title, _)) in TOPICS.iter().enumerate() {
        let of_topic = placed.iter().filter(|((topic, _), _)| *topic == number);
        let rows: Vec<_> = of_topic.flat_map(|(_, rows)| rows.clone()).collect();
        if !rows.is_empty() {
            page.block(&format!("## {title}"));
            page.table(["name", "value", "meaning"], &rows);
        }
    }
    page.check("limits.md");
}

/// Reads the constants in a paragraph of source code.
fn constants(paragraph: &str, file: usize) -> Vec<Constant> {
    let mut constants = Vec::new();
    let (mut doc, mut code, mut is_hidden) = (String::new(), String::new(), false);

    for line in paragraph.lines() {
        if let Some(text) = line.strip_prefix("///") {
            doc.push_str(text);
        } else if line.starts_with("#[") {
            is_hidden |= line == "#[doc(hidden)]";
        } else if !line.trim_start().starts_with("//") {
            code.push_str(&format!(" {}", line.trim()));
        }
        let Some(item) = code.strip_suffix(';') else {
            continue;
        };

        if let Some((_, definition)) = item.split_once(" const ")
            && let Some((name, rest)) = definition.split_once(": ")
            && let Some((kind, expression)) = rest.split_once(" = ")
        {
            constants.push(Constant {
                name: name.to_owned(),
                kind: kind.to_owned(),
                expression: expression.to_owned(),
                doc: doc.clone(),
                is_hidden,
                file,
            });
        }
        (doc, code, is_hidden) = (String::new(), String::new(), false);
    }
    constants
}

/// The number of the topic, and the position in it.
fn place(paragraph: &[Constant]) -> (usize, usize) {
    for constant in paragraph {
        let mut matches = Vec::new();
        for (topic, (_, beginnings)) in TOPICS.iter().enumerate() {
            for (position, beginning) in beginnings.split_whitespace().enumerate() {
                if constant.name.starts_with(beginning) {
                    matches.push((beginning.len(), (topic, position)));
                }
            }
        }
        if let Some((_, place)) = matches.into_iter().max() {
            return place;
        }
    }
    (TOPICS.len() - 1, 0)
}

/// A constant without a comment shares the row of the one above it.
fn rows(paragraph: &[Constant], all: &[&Constant]) -> Vec<[String; 3]> {
    let mut rows: Vec<[String; 3]> = Vec::new();
    for constant in paragraph.iter().filter(|constant| !constant.is_hidden) {
        let Constant { name, doc, .. } = constant;
        let value = units::show(name, &constant.kind, &evaluate(constant, all));

        if doc.is_empty() {
            let [names, values, _] = rows
                .last_mut()
                .unwrap_or_else(|| panic!("{name} needs a doc comment"));
            names.push_str(&format!(", `{name}`"));
            values.push_str(&format!(", {value}"));
        } else {
            rows.push([format!("`{name}`"), value, for_users(doc)]);
        }
    }
    rows
}

fn evaluate(constant: &Constant, all: &[&Constant]) -> Vec<u128> {
    let lookup = |name: &str| {
        let named = all
            .iter()
            .filter(|other| other.name == name && !std::ptr::eq(**other, constant));
        let nearest = named.min_by_key(|other| (other.file != constant.file, other.is_hidden))?;
        evaluate(nearest, all).first().copied()
    };

    expression::evaluate(&constant.expression, &lookup).unwrap_or_else(|| {
        panic!(
            "cannot evaluate {}: simplify it, or extend the module 'expression' of {}",
            constant.name,
            file!()
        )
    })
}

/// Removes references to modules and files, and the units that the value shows.
fn for_users(doc: &str) -> String {
    let mut text = doc.trim().replace("[`", "`").replace("`]", "`");
    if let Some((before, reference)) = text.split_once(" See `")
        && reference.starts_with(char::is_lowercase)
    {
        text = before.to_owned();
    }

    for unit in [", in bytes", " in bytes", ", in seconds"] {
        text = text
            .replace(&format!("{unit},"), "")
            .replace(&format!("{unit}."), ".");
    }
    text
}

#[test]
fn constants_become_rows() {
    let source = "\
/// The size, in bytes. See `a/b.rs`.
pub const A_BYTES: usize = B_BYTES * 2;
pub(crate) const B_BYTES: usize =
    4 << 10;
/// Old.
#[doc(hidden)]
pub const C: u8 = 1;
/// Twice [`C`].
const D: u8 = 2;";
    let paragraph = constants(source, 0);
    assert_eq!(
        rows(&paragraph, &Vec::from_iter(&paragraph)),
        [
            ["`A_BYTES`, `B_BYTES`", "8 KiB, 4 KiB", "The size."],
            ["`D`", "2", "Twice `C`."]
        ]
    );
}
