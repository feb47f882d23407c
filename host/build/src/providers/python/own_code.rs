//! Finds the lines of a project's own modules that use what WebAssembly lacks, such as threads.
//!
//! It reads lines, and does not know which of them run. So its result is a note, and it prefers to miss a use.
use std::collections::BTreeMap;
use std::sync::LazyLock;

use regex::Regex;

use crate::programs::tree::Tree;

/// So many files are named for each feature.
const FILES_SHOWN_MAX: usize = 3;

/// Files that a service does not run, or that are not the project's own.
static IGNORED: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?x) (^|/) (\.[^/]* | tests? | testing | e2e | migrations | docs? | examples? | benchmarks? | scripts
                      | node_modules | site-packages) /
             | (^|/) (tests? | test_[^/]* | [^/]*_tests? | conftest | setup | fabfile | noxfile) \.py$",
    )
});
/// A pool of threads is no such use, because it runs its functions directly.
static THREADS: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?x) \bthreading\.(Thread|Timer) \s* [(),] | \bstart_new_thread \(
             | (^|[^\w.]) (Thread \( \s* ($ | target\b | daemon\b | name\b) | BackgroundScheduler \()
             | ^class \s+ \w+ \( (Thread \) | .* \bThreadingMixIn\b) | \bThreading(HTTP|TCP|UDP)Server \(",
    )
});
static PROCESSES: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"(?x) \b( subprocess\.(run|call|check_call|check_output|getoutput|getstatusoutput) | Popen
                 | os\.(system|popen|fork|exec[lv]p?e?) | multiprocessing\.(Process|Pool|Manager|get_context)
                 | ProcessPoolExecutor | create_subprocess_(exec|shell) ) \(
             | ^from \s+ (subprocess \s+ import \s .* \b(run|call|check_call|check_output)
                          | multiprocessing \s+ import \s .* \b(Process|Pool)) \b",
    )
});
/// The build leaves out gevent, uvloop and greenlet, which the asyncio of SQLAlchemy needs.
static MISSING: LazyLock<Regex> = LazyLock::new(|| {
    pattern(
        r"^(?:import|from)\s+(bz2|ctypes|lzma|mmap|compression\.zstd|gevent|greenlet|uvloop|sqlalchemy\.ext\.asyncio)\b",
    )
});
/// A task runs this tool inside its caller.
static IN_PLACE: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"\b(os\.system|subprocess\.(run|call|check_call))\(\s*\[?\s*f?["']pybabel[ "']"#)
});
static STRINGS: LazyLock<Regex> = LazyLock::new(|| {
    pattern(r#"(?s)""".*?"""|'''.*?'''|"(?:[^"\\\n]|\\.)*"|'(?:[^'\\\n]|\\.)*'|#[^\n]*"#)
});

pub(crate) fn note(tree: &Tree) -> Option<String> {
    let mut places = BTreeMap::<String, Vec<String>>::new();
    for (path, _) in tree.below("/") {
        if !path.ends_with(".py") || IGNORED.is_match(path) {
            continue;
        }
        let text = tree.text(&format!("/{path}")).unwrap_or_default();
        for (feature, line) in first_uses(&text) {
            let own = places.entry(feature).or_default();
            own.push(format!("{path}:{line}"));
        }
    }
    if places.is_empty() {
        return None;
    }

    let parts = places.iter().map(|(feature, places)| {
        let shown = places[..places.len().min(FILES_SHOWN_MAX)].join(", ");
        match places.len().saturating_sub(FILES_SHOWN_MAX) {
            0 => format!("{feature} ({shown})"),
            more => format!("{feature} ({shown} and {more} more)"),
        }
    });
    Some(format!(
        "these lines fail if they run, because a task lacks {}: call the function directly, or run that work as a service of its own",
        Vec::from_iter(parts).join(", ")
    ))
}

/// Returns the first line for each feature.
fn first_uses(text: &str) -> BTreeMap<String, usize> {
    let code = STRINGS.replace_all(text, |found: &regex::Captures<'_>| {
        "\n".repeat(found[0].matches('\n').count())
    });

    let mut uses = BTreeMap::new();
    // The indentation of the outermost `try` or `if`. An import inside has a fallback, or is for another system.
    let mut guard = None;
    for ((whole, original), number) in code.lines().zip(text.lines()).zip(1..) {
        let line = whole.trim();
        if line.is_empty() {
            continue;
        }
        let indentation = whole.len() - whole.trim_start().len();
        let is_guard = ["try:", "except", "if ", "elif ", "else:"]
            .iter()
            .any(|it| line.starts_with(it));
        guard = guard
            .filter(|outer| *outer < indentation)
            .or(is_guard.then_some(indentation));

        let feature = match MISSING.captures(line) {
            Some(module) if guard.is_none() => format!("the module {}", &module[1]),
            _ if THREADS.is_match(line) => "threads".to_owned(),
            _ if PROCESSES.is_match(line) && !IN_PLACE.is_match(original) => {
                "subprocesses".to_owned()
            }
            _ => continue,
        };
        uses.entry(feature).or_insert(number);
    }
    uses
}

fn pattern(text: &str) -> Regex {
    Regex::new(text).expect("the pattern is a valid constant")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::programs::tree::Entry;

    fn note_for(files: &[(&str, &str)]) -> Option<String> {
        let mut tree = Tree::default();
        for (path, text) in files {
            let entry = Entry::Memory(text.as_bytes().into());
            tree.insert(path, entry).unwrap();
        }
        note(&tree)
    }

    #[test]
    fn one_note_names_the_first_use_in_each_file() {
        let found = note_for(&[
            ("/a.py", "'''\n'''\nos.system('a')\nos.fork()\nimport mmap"),
            ("/b.py", "class Mailer(Thread):\n    pass"),
            ("/c.py", "if a:\n    threading.Thread(target=f).start()"),
        ]);
        let list = "subprocesses (a.py:3), the module mmap (a.py:5), threads (b.py:1, c.py:2):";
        assert!(found.as_ref().unwrap().contains(list), "{found:?}");
        assert!(note_for(&[("/a.py", "class S(socketserver.ThreadingMixIn, A):")]).is_some());
        assert!(
            note_for(&[("/a.py", "from sqlalchemy.ext.asyncio import AsyncSession")]).is_some()
        );
    }

    #[test]
    fn tests_comments_guarded_imports_and_namesakes_give_no_note() {
        let harmless = "# os.fork()\nx = 'os.fork()'\ntry:\n    import ctypes\nexcept ImportError:\n    pass\n\
                        class Thread(Model):\n    pass\nThread(title=1)\nos.system('pybabel init -l ' + a)\nThreadPoolExecutor(2)";
        let files = [("/a.py", harmless), ("/shop/tests/a.py", "os.fork()")];
        assert_eq!(note_for(&files), None);
    }
}
