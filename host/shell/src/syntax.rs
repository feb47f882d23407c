//! A parsed script.
use std::cell::OnceCell;
use std::rc::Rc;

pub(crate) type List = Vec<Chain>;

/// Pipelines that `&&` and `||` connect.
pub(crate) struct Chain {
    pub pipelines: Vec<(Condition, Pipeline)>,
    pub is_background: bool,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Condition {
    Always,
    Success,
    Failure,
}

pub(crate) struct Pipeline {
    pub is_negated: bool,
    pub commands: Vec<Command>,
}

pub(crate) struct Command {
    pub kind: Kind,
    pub redirections: Vec<Redirection>,
}

pub(crate) enum Kind {
    Simple(Vec<(String, Word)>, Vec<Word>),
    Array(Array),
    /// Conditions with their bodies, and the body of `else`.
    If(Vec<(List, List)>, List),
    /// The body runs while the result of the first list meets the condition.
    Loop(Condition, List, List),
    For(String, Vec<Word>, List),
    Case(Word, Vec<(Vec<Word>, List)>),
    Group(List),
    Subshell(List),
    Function(String, Rc<Command>),
    /// `[[ … ]]`
    Test(Vec<Word>),
    /// `(( … ))`
    Arithmetic(Word),
}

/// `NAME=(WORD …)`
pub(crate) struct Array {
    pub name: String,
    pub words: Vec<Word>,
    pub appends: bool,
    pub is_local: bool,
}

pub(crate) enum Redirection {
    Input(Word),
    /// A here-document. Its text follows the line of its command, so it is parsed later.
    Text(Rc<OnceCell<Word>>),
    Output(Descriptor, Word, crate::Write),
    /// The first one becomes a copy of the second.
    Copy(Descriptor, Descriptor),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Descriptor {
    Output,
    Errors,
}

pub(crate) type Word = Vec<Part>;

pub(crate) struct Part {
    pub piece: Piece,
    pub is_quoted: bool,
}

pub(crate) enum Piece {
    Text(String),
    /// A name, and an operator such as `:-` with its operand.
    Parameter(String, Option<(&'static str, Word)>),
    Length(String),
    Substitution(List),
    Arithmetic(Word),
}

/// Returns the text of a word that has neither quotes nor expansions.
pub(crate) fn plain(word: &[Part]) -> Option<&str> {
    match word {
        [
            Part {
                piece: Piece::Text(text),
                is_quoted: false,
            },
        ] => Some(text),
        _ => None,
    }
}

pub(crate) fn is_name(text: &str) -> bool {
    let is_valid = |c: char| c.is_ascii_alphanumeric() || c == '_';
    text.starts_with(|c: char| !c.is_ascii_digit()) && text.chars().all(is_valid)
}
