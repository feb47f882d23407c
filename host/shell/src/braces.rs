//! Expands braces, as in `a/{b,c}` or `{1..3}`. Only Bash does that.
use crate::pattern::Field;
use crate::run::{Flow, Shell};
use crate::syntax::{Part, Piece, Word};

/// The most words that one word can become.
const WORDS_MAX: usize = 1 << 16;

impl Shell<'_> {
    /// `field` is the expansion of `word`.
    pub(crate) fn alternatives(&mut self, field: Field, word: &Word) -> Result<Vec<Field>, Flow> {
        let has_brace =
            |part: &Part| matches!(&part.piece, Piece::Text(text) if text.contains('{'));
        if !self.state.is_bash || !word.iter().any(has_brace) {
            return Ok(vec![field]);
        }
        expand(&field.0).ok_or_else(|| {
            self.give_up(format!(
                "cannot expand the braces of '{:.80}'",
                field.text()
            ))
        })
    }
}

fn expand(mut rest: &[(char, bool)]) -> Option<Vec<Field>> {
    let position = |part: &[(char, bool)], c: char| part.iter().position(|it| *it == (c, false));
    let mut words = vec![Vec::new()];
    while let Some(open) = position(rest, '{')
        && let Some(length) = position(&rest[open..], '}')
    {
        let (before, inner) = (&rest[..open], &rest[open + 1..open + length]);
        let choices = match (
            position(inner, ','),
            Field(inner.to_vec()).text().split_once(".."),
        ) {
            (Some(_), _) if position(inner, '{').is_some() => return None,
            (Some(_), _) => {
                Vec::from_iter(inner.split(|it| *it == (',', false)).map(<[_]>::to_vec))
            }
            (None, Some((first, last))) => range(first, last)?,
            (None, None) => vec![rest[open..=open + length].to_vec()],
        };
        if words.len() * choices.len() > WORDS_MAX {
            return None;
        }

        let longer =
            |word: &Vec<_>| Vec::from_iter(choices.iter().map(|it| [word, before, it].concat()));
        words = words.iter().flat_map(longer).collect();
        rest = &rest[open + length + 1..];
    }
    Some(Vec::from_iter(
        words.iter().map(|word| Field([word, rest].concat())),
    ))
}

/// Supports neither letters, steps nor leading zeros.
fn range(first: &str, last: &str) -> Option<Vec<Vec<(char, bool)>>> {
    let number = |text: &str| text.parse::<u16>().ok().filter(|it| it.to_string() == text);
    let (first, last) = (number(first)?, number(last)?);

    let mut numbers = Vec::from_iter(first.min(last)..=first.max(last));
    if first > last {
        numbers.reverse();
    }
    Some(Vec::from_iter(
        numbers.iter().map(|it| Field::of(&it.to_string(), false).0),
    ))
}
