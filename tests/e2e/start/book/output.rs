//! Compares the output of a command with the output that the book shows.
//!
//! The line `...` matches any number of lines, and `[..]` matches any text within a line. Some
//! differences are ignored without these marks: the number of spaces, and the values of ids,
//! digests, tokens and ages.

/// Number of characters in an id.
const ID_CHARS: usize = 12;
/// A sequence of this many letters and digits is longer than any word. It is part of a digest or a
/// token.
const LONG_CHARS: usize = 20;

pub(super) fn matches(expected: &[String], actual: &[String], in_any_order: bool) -> bool {
    let expected = normalized(expected);
    let actual = normalized(actual);

    if in_any_order {
        lines_match_in_any_order(&expected, actual)
    } else {
        lines_match(&expected, &actual)
    }
}

fn lines_match(expected: &[String], actual: &[String]) -> bool {
    let Some((first, rest)) = expected.split_first() else {
        return actual.is_empty();
    };

    if first == "..." {
        return (0..=actual.len()).any(|skipped| lines_match(rest, &actual[skipped..]));
    }
    match actual.split_first() {
        Some((line, others)) => line_matches(first, line) && lines_match(rest, others),
        None => false,
    }
}

/// Whether each expected line matches a different actual line, and no actual line is left.
fn lines_match_in_any_order(expected: &[String], actual: Vec<String>) -> bool {
    let Some((first, rest)) = expected.split_first() else {
        return actual.is_empty();
    };

    for (index, line) in actual.iter().enumerate() {
        if line_matches(first, line) {
            let mut others = actual.clone();
            others.remove(index);
            if lines_match_in_any_order(rest, others) {
                return true;
            }
        }
    }
    false
}

fn line_matches(expected: &str, actual: &str) -> bool {
    let parts: Vec<&str> = expected.split("[..]").collect();
    let [first, middle @ .., last] = &parts[..] else {
        return expected == actual;
    };

    let Some(mut rest) = actual.strip_prefix(first) else {
        return false;
    };
    for part in middle {
        let Some((_, after)) = rest.split_once(part) else {
            return false;
        };
        rest = after;
    }
    rest.ends_with(last)
}

/// Returns the lines without empty lines at the start and the end, and without the parts that
/// differ in each run.
fn normalized(lines: &[String]) -> Vec<String> {
    let mut lines: Vec<String> = lines.iter().map(|line| normalized_line(line)).collect();
    while lines.pop_if(|line| line.is_empty()).is_some() {}

    let start = lines.iter().position(|line| !line.is_empty()).unwrap_or(0);
    lines.split_off(start)
}

fn normalized_line(line: &str) -> String {
    let mut words: Vec<String> = Vec::new();
    for word in line.split_whitespace() {
        if word.starts_with("ago") {
            remove_age(&mut words);
        }
        words.push(normalized_word(word));
    }
    words.join(" ")
}

/// Removes an age such as `3 seconds`, `less than a second` or `about a minute` from the end.
fn remove_age(words: &mut Vec<String>) {
    const WORDS: &[&str] = &[
        "a", "an", "about", "less", "than", "second", "seconds", "minute", "minutes", "hour",
        "hours", "day", "days", "week", "weeks",
    ];

    let is_part_of_age = |word: &mut String| {
        WORDS.contains(&word.to_lowercase().as_str()) || word.parse::<u64>().is_ok()
    };
    while words.pop_if(is_part_of_age).is_some() {}
}

/// Replaces each id, digest and token in a word with `ID`.
fn normalized_word(word: &str) -> String {
    let mut normalized = String::new();
    let mut run = String::new();

    // The zero character ends the last run of letters and digits.
    for c in word.chars().chain(['\0']) {
        if c.is_ascii_alphanumeric() {
            run.push(c);
            continue;
        }

        normalized.push_str(if is_id(&run) { "ID" } else { &run });
        run.clear();
        if c != '\0' {
            normalized.push(c);
        }
    }
    normalized
}

fn is_id(run: &str) -> bool {
    let has_id_chars = run
        .chars()
        .all(|c| c.is_ascii_digit() || c.is_ascii_lowercase());
    run.len() >= LONG_CHARS || (run.len() == ID_CHARS && has_id_chars)
}

#[cfg(test)]
fn text_matches(expected: &str, actual: &str) -> bool {
    matches(&lines(expected), &lines(actual), false)
}

#[cfg(test)]
fn lines(text: &str) -> Vec<String> {
    text.lines().map(str::to_owned).collect()
}

#[test]
fn only_equal_lines_match() {
    assert!(text_matches("a  b\nc", "a b\nc\n\n"));

    for (expected, actual) in [
        ("a", "b"),
        ("a\nb", "a"),
        ("a", "a\nb"),
        ("a b", "ab"),
        ("", "a"),
        ("a\n\nb", "a\nb"),
    ] {
        assert!(!text_matches(expected, actual), "{expected} {actual}");
    }
}

#[test]
fn three_dots_match_any_number_of_lines() {
    assert!(text_matches("...\nlast", "first\nlast"));
    assert!(text_matches("a\n...", "a"));
    assert!(text_matches("a\n...\nb\n...", "a\nx\nb\nb\n"));

    assert!(!text_matches("...\nlast", "last\nfirst"));
    assert!(!text_matches("a\n...\nb", "a\nx"));
}

#[test]
fn dots_in_brackets_match_any_text_in_a_line() {
    assert!(text_matches(
        "rng: [..] % busy, [..] waiting",
        "rng: 100 % busy, 7 waiting"
    ));
    assert!(text_matches("[..]", "x"));
    assert!(text_matches("a[..]", "a"));
    assert!(text_matches("[..]b[..]b", "abbb"));

    assert!(!text_matches("a [..] b", "a x c"));
    assert!(!text_matches("a[..]a", "a"));
}

#[test]
fn values_of_ids_digests_tokens_and_ages_are_ignored() {
    assert!(text_matches(
        "k3v9x0q1m2n4  web.1  Running 3 seconds ago",
        "000000000001 web.1 Running less than a second ago"
    ));
    assert!(text_matches(
        "About a minute ago (healthy)",
        "12 seconds ago (healthy)"
    ));
    assert!(text_matches(
        &format!("sha256:{} 3 KiB", "a1".repeat(32)),
        &format!("sha256:{} 3 KiB", "b2".repeat(32))
    ));

    assert!(!text_matches("sha256:a1 3 KiB", "sha256:b2 3 KiB"));
    assert!(!text_matches("3 tasks", "4 tasks"));
}

#[test]
fn lines_of_several_tasks_match_in_any_order() {
    let matches = |expected: &str, actual: &str| matches(&lines(expected), &lines(actual), true);
    assert!(matches("a | [..]\nb | [..]\n", "b | x\na | y\n"));
    assert!(matches("[..]\nb", "b\na"));

    for actual in ["a | x", "a | x\na | y", "a | x\nb | y\nb | z", ""] {
        assert!(!matches("a | [..]\nb | [..]\n", actual), "{actual}");
    }
}
