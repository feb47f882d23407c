//! Recognises the code of a server among the files of a site. Published as a file, it would not run, and everybody
//! could read its passwords.
use std::path::Path;
use std::sync::LazyLock;

use regex::bytes::Regex;

/// Deeper folders have the libraries and the examples of a site.
const FOLDERS: [&str; 7] = ["", "api", "app", "backend", "bin", "server", "src"];

/// The extensions of a language, and the expressions that all match the code of a server in it.
const SIGNS: [(&str, &[&str]); 6] = [
    (
        "js mjs cjs ts mts",
        &[
            r#"(require\(|from)\s*["']((node:)?(https?|http2|net)|express|fastify|koa)["']"#,
            r"\.listen\(",
        ],
    ),
    ("js mjs cjs ts mts", &[r"\b(Bun|Deno)\.serve\("]),
    (
        "py",
        &[
            r"(?m)^\s*(from|import) (flask|django|fastapi|starlette|bottle|aiohttp|tornado|wsgiref)\b|def do_(GET|POST)\(",
        ],
    ),
    ("go", &[r"\bListenAndServe(TLS)?\("]),
    ("rb ru", &[r#"require ["'](sinatra|rack|webrick)"#]),
    ("php", &[r"<\?(php|=)"]),
];

static COMPILED: LazyLock<[Vec<Regex>; SIGNS.len()]> = LazyLock::new(|| {
    let compile =
        |text: &&str| Regex::new(&format!("(?-u){text}")).expect("the expression is valid");
    SIGNS.map(|(_, expressions)| expressions.iter().map(compile).collect())
});

/// `path` is relative to the site.
pub(super) fn is_server(path: &Path, content: &[u8]) -> bool {
    let extension = path.extension().unwrap_or_default();
    let is_near_top = FOLDERS
        .iter()
        .any(|folder| path.parent() == Some(Path::new(folder)));
    if !is_near_top && extension != "php" {
        return false;
    }

    SIGNS.iter().enumerate().any(|(index, (extensions, _))| {
        extensions.split(' ').any(|known| extension == known)
            && COMPILED[index].iter().all(|sign| sign.is_match(content))
    })
}
