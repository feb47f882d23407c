//! Suggests the word that the user probably meant, for error messages.

/// A longer word is not a misspelled key. The limit also bounds the cost, which grows with the square
/// of the length.
const CHARS_MAX: usize = 64;
/// A word with more differences is not suggested.
const DISTANCE_MAX: usize = 3;

/// Returns the word of `known` that is most similar to `word`, if it is similar enough to be meant.
pub fn nearest<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    if word.chars().nth(CHARS_MAX).is_some() {
        return None;
    }
    let distance_max = (word.chars().count() / 3).clamp(1, DISTANCE_MAX);

    let mut best: Option<(usize, &str)> = None;
    for other in known {
        let candidate = (distance(word, other), other);
        if candidate.0 <= distance_max && best.is_none_or(|best| candidate < best) {
            best = Some(candidate);
        }
    }
    best.map(|(_, other)| other)
}

/// Returns `; did you mean 'ports'?` if a known word is similar, else an empty string.
pub(crate) fn hint<'a>(word: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    hint_or(word, known, "")
}

/// Returns `; did you mean 'ports'?` if a known word is similar, else `otherwise`.
pub(crate) fn hint_or<'a>(
    word: &str,
    known: impl IntoIterator<Item = &'a str>,
    otherwise: &str,
) -> String {
    match nearest(word, known) {
        Some(meant) => format!("; did you mean '{meant}'?"),
        None => otherwise.to_owned(),
    }
}

/// Returns `; did you mean 'always'?` if a known word is similar, else the list of known words.
pub(crate) fn hint_or_list(word: &str, known: &[&str]) -> String {
    let list = format!(": use one of {}", known.join(", "));
    hint_or(word, known.iter().copied(), &list)
}

/// Number of characters to add, remove, change or swap to get from `a` to `b` (optimal string
/// alignment), regardless of case.
fn distance(a: &str, b: &str) -> usize {
    let a: Vec<char> = a.to_lowercase().chars().collect();
    let b: Vec<char> = b.to_lowercase().chars().collect();
    if a.len().abs_diff(b.len()) > DISTANCE_MAX {
        return usize::MAX;
    }

    let mut rows = vec![vec![0; b.len() + 1]; a.len() + 1];
    for (i, row) in rows.iter_mut().enumerate() {
        row[0] = i;
    }
    for (j, cell) in rows[0].iter_mut().enumerate() {
        *cell = j;
    }

    for i in 1..=a.len() {
        for j in 1..=b.len() {
            let change = rows[i - 1][j - 1] + usize::from(a[i - 1] != b[j - 1]);
            let mut least = change.min(rows[i - 1][j] + 1).min(rows[i][j - 1] + 1);
            if i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1] {
                least = least.min(rows[i - 2][j - 2] + 1);
            }
            rows[i][j] = least;
        }
    }
    rows[a.len()][b.len()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_similar_words_are_suggested() {
        let known = [
            "image",
            "ports",
            "networks",
            "environment",
            "env_file",
            "command",
        ];

        assert_eq!(nearest("port", known), Some("ports"));
        assert_eq!(nearest("imgae", known), Some("image"));
        assert_eq!(nearest("enviroment", known), Some("environment"));
        assert_eq!(nearest("Command", known), Some("command"));
        assert_eq!(nearest("sidecar", known), None);
    }
}
