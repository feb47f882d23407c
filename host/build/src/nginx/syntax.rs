//! The syntax of nginx:
//!
//! ```text
//! directive = word word* (";" | "{" directive* "}")
//! word      = plain text, or text in single or double quotes; a backslash escapes the next character
//! ```
//!
//! A `#` at the start of a word begins a comment. The braces of `${name}` belong to their word.
use std::fmt;
use std::iter::Peekable;
use std::str::Chars;

use anyhow::bail;

/// The maximum number of blocks around a directive.
const NGINX_BLOCK_DEPTH_MAX: usize = 32;

#[derive(Clone, Debug)]
pub(crate) struct Directive {
    pub name: String,
    pub args: Vec<String>,
    pub block: Vec<Directive>,
    /// `FILE:LINE`
    pub at: String,
}

enum Token {
    Word(String),
    Mark(char),
    End,
}

struct Parser<'a> {
    file: &'a str,
    chars: Peekable<Chars<'a>>,
    line: usize,
}

pub(super) fn parse(file: &str, text: &str) -> anyhow::Result<Vec<Directive>> {
    let chars = text.chars().peekable();
    let mut parser = Parser {
        file,
        chars,
        line: 1,
    };
    parser.block(0)
}

impl Directive {
    pub(crate) fn args(&self) -> Vec<&str> {
        self.args.iter().map(String::as_str).collect()
    }

    /// The directives with this name in its block.
    pub(crate) fn children<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a Directive> {
        self.block.iter().filter(move |child| child.name == name)
    }
}

impl fmt::Display for Directive {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.name)?;
        self.args.iter().try_for_each(|arg| write!(f, " {arg}"))
    }
}

impl Parser<'_> {
    fn block(&mut self, depth: usize) -> anyhow::Result<Vec<Directive>> {
        let mut directives = Vec::new();
        loop {
            let name = match (self.token()?, depth) {
                (Token::Word(name), _) => name,
                (Token::End, 0) | (Token::Mark('}'), 1..) => return Ok(directives),
                (Token::End, _) => bail!("{}: a block does not end: add '}}'", self.at()),
                (Token::Mark(mark), _) => bail!("{}: unexpected '{mark}': remove it", self.at()),
            };

            let (at, mut args) = (self.at(), Vec::new());
            let block = loop {
                match self.token()? {
                    Token::Word(arg) => args.push(arg),
                    Token::Mark(';') => break Vec::new(),
                    Token::Mark('{') if depth < NGINX_BLOCK_DEPTH_MAX => {
                        break self.block(depth + 1)?;
                    }
                    Token::Mark('{') => bail!("{at}: the blocks are nested too deeply: use fewer"),
                    _ => bail!("{at}: '{name:.40}' does not end: add ';'"),
                }
            };
            directives.push(Directive {
                name,
                args,
                block,
                at,
            });
        }
    }

    fn token(&mut self) -> anyhow::Result<Token> {
        loop {
            match self.next() {
                None => return Ok(Token::End),
                Some('#') => while self.next().is_some_and(|c| c != '\n') {},
                Some(mark @ (';' | '{' | '}')) => return Ok(Token::Mark(mark)),
                Some(quote @ ('"' | '\'')) => return self.quoted(quote).map(Token::Word),
                Some(c) if c.is_ascii_whitespace() => {}
                Some(first) => return Ok(Token::Word(self.plain(first))),
            }
        }
    }

    fn quoted(&mut self, quote: char) -> anyhow::Result<String> {
        let (at, mut word) = (self.at(), String::new());
        loop {
            match self.next() {
                Some(c) if c == quote => return Ok(word),
                Some(c) => self.push(c, &mut word),
                None => bail!("{at}: a quotation does not end: add {quote}"),
            }
        }
    }

    fn plain(&mut self, first: char) -> String {
        let mut word = String::new();
        self.push(first, &mut word);
        loop {
            let ends =
                |c: char| c.is_ascii_whitespace() || c == ';' || c == '{' && !word.ends_with('$');
            match self.chars.next_if(|c| !ends(*c)) {
                Some(c) => self.push(c, &mut word),
                None => return word,
            }
        }
    }

    /// A backslash before an ordinary character stays, as regular expressions need it.
    fn push(&mut self, c: char, word: &mut String) {
        if c != '\\' {
            return word.push(c);
        }
        match self.next() {
            Some(same @ ('"' | '\'' | '\\')) => word.push(same),
            Some('n') => word.push('\n'),
            Some('r') => word.push('\r'),
            Some('t') => word.push('\t'),
            other => word.extend(['\\'].into_iter().chain(other)),
        }
    }

    fn next(&mut self) -> Option<char> {
        let next = self.chars.next();
        self.line += usize::from(next == Some('\n'));
        next
    }

    fn at(&self) -> String {
        format!("{}:{}", self.file, self.line)
    }
}
