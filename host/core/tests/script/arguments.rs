//! The arguments of a command: words, and options of the form `key=value`.
use std::time::Duration;

pub(super) struct Arguments<'a> {
    pub words: Vec<&'a str>,
    pub options: Vec<(&'a str, &'a str)>,
}

impl<'a> Arguments<'a> {
    pub(super) fn parse(arguments: &[&'a str]) -> Self {
        let mut words = Vec::new();
        let mut options = Vec::new();
        for argument in arguments {
            match argument.split_once('=') {
                Some(option) => options.push(option),
                None => words.push(*argument),
            }
        }
        Arguments { words, options }
    }

    pub(super) fn word(&self, index: usize) -> &'a str {
        self.words
            .get(index)
            .copied()
            .unwrap_or_else(|| panic!("word {index} is missing"))
    }

    pub(super) fn has(&self, word: &str) -> bool {
        self.words.contains(&word)
    }

    /// Returns the value of an option. If it is given several times, returns the first value.
    pub(super) fn option(&self, key: &str) -> Option<&'a str> {
        self.all(key).next()
    }

    pub(super) fn all(&self, key: &str) -> impl Iterator<Item = &'a str> {
        self.options
            .iter()
            .filter(move |(name, _)| *name == key)
            .map(|(_, value)| *value)
    }

    pub(super) fn number(&self, key: &str) -> Option<u64> {
        let value = self.option(key)?;
        let number = value.parse();
        Some(number.unwrap_or_else(|_| panic!("{key}={value} is not a number")))
    }
}

/// Parses a duration such as `500ms` or `10s`.
pub(super) fn duration(text: &str) -> Duration {
    let number = |text: &str| text.parse().ok();
    if let Some(ms) = text.strip_suffix("ms").and_then(number) {
        return Duration::from_millis(ms);
    }
    if let Some(s) = text.strip_suffix('s').and_then(number) {
        return Duration::from_secs(s);
    }
    panic!("'{text}' is not a duration");
}

pub(super) fn duration_ms(text: &str) -> u64 {
    duration(text).as_millis() as u64
}

/// Splits values such as `disk:ssd` into keys and values.
pub(super) fn pairs<'a, C>(values: impl IntoIterator<Item = &'a str>) -> C
where
    C: FromIterator<(String, String)>,
{
    values
        .into_iter()
        .filter_map(|value| value.split_once(':'))
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .collect()
}
