//! Parses the commands of a script. `word` parses their words, and `redirection` their redirections.
mod array;
mod redirection;
mod word;

use std::rc::Rc;

use crate::limits::NESTING_MAX;
use crate::syntax::{
    Chain, Command, Condition, Kind, List, Part, Piece, Pipeline, Word, is_name, plain,
};
use redirection::Document;

/// The words that end a list.
const CLOSERS: [&str; 8] = ["then", "elif", "else", "fi", "do", "done", "esac", "}"];
/// The characters that end a word.
const SEPARATORS: &str = " \t\n;&|()<>";

type Parsed<T> = Result<T, String>;

struct Parser<'a> {
    rest: &'a str,
    depth: usize,
    /// The here-documents that begin after the current line.
    documents: Vec<Document>,
}

/// The error names the line.
pub(crate) fn script(text: &str) -> Parsed<List> {
    let mut parser = Parser::new(text, 0);
    parser.whole().map_err(|problem| {
        let before = &text[..text.len() - parser.rest.len()];
        match text.trim_end().contains('\n') {
            true => format!("line {}: {problem}", before.matches('\n').count() + 1),
            false => problem,
        }
    })
}

/// Parses a text in which only `$`, backquotes and backslashes are special.
pub(crate) fn document(text: &str) -> Parsed<Word> {
    Parser::new(text, 0).document_text()
}

/// Parses a text as one word, with its quotes.
pub(crate) fn single_word(text: &str) -> Parsed<Word> {
    Parser::new(text, 0).word_until("")
}

impl<'a> Parser<'a> {
    fn new(rest: &'a str, depth: usize) -> Parser<'a> {
        Parser {
            rest,
            depth,
            documents: Vec::new(),
        }
    }

    fn whole(&mut self) -> Parsed<List> {
        let list = self.list()?;
        match self.rest.is_empty() {
            true => Ok(list),
            false => Err(self.unexpected()),
        }
    }

    fn list(&mut self) -> Parsed<List> {
        self.nested(|parser| {
            let mut list = List::new();
            loop {
                parser.skip_lines()?;
                let is_closed = CLOSERS.iter().any(|closer| parser.is_at(closer));
                if is_closed || parser.rest.is_empty() || parser.rest.starts_with([')', ';']) {
                    return Ok(list);
                }
                list.push(parser.chain()?);
            }
        })
    }

    fn chain(&mut self) -> Parsed<Chain> {
        let mut pipelines = vec![(Condition::Always, self.pipeline()?)];
        loop {
            let condition = match () {
                () if self.eat("&&") => Condition::Success,
                () if self.eat("||") => Condition::Failure,
                () => break,
            };
            self.skip_lines()?;
            pipelines.push((condition, self.pipeline()?));
        }

        let is_background = self.eat("&");
        if !is_background && !self.rest.starts_with(";;") {
            self.eat(";");
        }
        Ok(Chain {
            pipelines,
            is_background,
        })
    }

    fn pipeline(&mut self) -> Parsed<Pipeline> {
        let is_negated = self.keyword("!");
        let mut commands = vec![self.command()?];
        while !self.rest.starts_with("||") && self.eat("|") {
            self.skip_lines()?;
            commands.push(self.command()?);
        }
        Ok(Pipeline {
            is_negated,
            commands,
        })
    }

    fn command(&mut self) -> Parsed<Command> {
        let kind = match () {
            () if self.eat("((") => Kind::Arithmetic(self.arithmetic()?),
            () if self.eat("(") => Kind::Subshell(self.list_until(")")?),
            () if self.keyword("{") => Kind::Group(self.list_until("}")?),
            () if self.keyword("if") => self.branches()?,
            () if self.keyword("while") => self.repetition(Condition::Success)?,
            () if self.keyword("until") => self.repetition(Condition::Failure)?,
            () if self.keyword("for") => self.iteration()?,
            () if self.keyword("case") => self.cases()?,
            () if self.keyword("[[") => self.test()?,
            () if self.keyword("function") => {
                let name = self.plain_word()?;
                self.function(name)?
            }
            () if let Some(array) = self.array()? => Kind::Array(array),
            () => return self.simple(),
        };

        let mut redirections = Vec::new();
        while self.redirection(&mut redirections)? {}
        Ok(Command { kind, redirections })
    }

    fn simple(&mut self) -> Parsed<Command> {
        let (mut assignments, mut words, mut redirections) = (Vec::new(), Vec::new(), Vec::new());
        loop {
            if self.redirection(&mut redirections)? {
                continue;
            }
            if self.is_at_separator() {
                break;
            }

            let name = self.rest.split_once('=').map(|(name, _)| name);
            let element = name.and_then(|name| name.strip_suffix(']')?.split_once('['));
            if words.is_empty() && element.is_some_and(|(name, _)| is_name(name)) {
                return Err("an array can only be set as a whole".to_owned());
            }
            match name.filter(|name| is_name(name.trim_end_matches('+'))) {
                Some(name) if words.is_empty() => {
                    self.rest = &self.rest[name.len() + 1..];
                    assignments.push(self.assignment(name)?);
                }
                _ => words.push(self.word()?),
            }
        }

        let kind = match &words[..] {
            [name] if self.rest.starts_with('(') => {
                let name = plain(name).ok_or_else(|| self.unexpected())?;
                self.function(name.to_owned())?
            }
            _ if self.rest.starts_with('(') => return Err(self.unexpected()),
            [] if assignments.is_empty() && redirections.is_empty() => {
                return Err(self.unexpected());
            }
            _ => Kind::Simple(assignments, words),
        };
        Ok(Command { kind, redirections })
    }

    fn assignment(&mut self, name: &str) -> Parsed<(String, Word)> {
        let mut value = self.word()?;
        let Some(name) = name.strip_suffix('+') else {
            return Ok((name.to_owned(), value));
        };

        let old = Part {
            piece: Piece::Parameter(name.to_owned(), Some(("-", Word::new()))),
            is_quoted: true,
        };
        value.insert(0, old);
        Ok((name.to_owned(), value))
    }

    fn function(&mut self, name: String) -> Parsed<Kind> {
        if self.eat("(") && !self.eat(")") {
            return Err(self.unexpected());
        }
        self.skip_lines()?;
        Ok(Kind::Function(name, Rc::new(self.nested(Self::command)?)))
    }

    fn branches(&mut self) -> Parsed<Kind> {
        let mut branches = vec![(self.list_until("then")?, self.list()?)];
        while self.keyword("elif") {
            branches.push((self.list_until("then")?, self.list()?));
        }

        self.keyword("else");
        Ok(Kind::If(branches, self.list_until("fi")?))
    }

    fn repetition(&mut self, condition: Condition) -> Parsed<Kind> {
        let test = self.list_until("do")?;
        Ok(Kind::Loop(condition, test, self.list_until("done")?))
    }

    fn iteration(&mut self) -> Parsed<Kind> {
        let name = self.plain_word()?;
        let mut words = Vec::new();
        if self.keyword("in") {
            while !self.is_at_separator() {
                words.push(self.word()?);
            }
        } else {
            words.push(single_word("\"$@\"")?);
        }

        self.eat(";");
        self.skip_lines()?;
        self.expect("do")?;
        Ok(Kind::For(name, words, self.list_until("done")?))
    }

    fn cases(&mut self) -> Parsed<Kind> {
        self.skip_blanks();
        let word = self.word()?;
        self.skip_lines()?;
        self.expect("in")?;

        let mut arms = Vec::new();
        loop {
            self.skip_lines()?;
            if self.keyword("esac") {
                return Ok(Kind::Case(word, arms));
            }

            self.eat("(");
            let mut patterns = Vec::new();
            while patterns.is_empty() || self.eat("|") {
                self.skip_blanks();
                patterns.push(self.word()?);
            }
            self.expect(")")?;
            arms.push((patterns, self.list()?));
            self.eat(";;");
        }
    }

    fn test(&mut self) -> Parsed<Kind> {
        let mut words: Vec<Word> = Vec::new();
        loop {
            self.skip_lines()?;
            if self.keyword("]]") {
                return Ok(Kind::Test(words));
            }

            let is_regex = words.last().and_then(|word| plain(word)) == Some("=~");
            let mut operators = ["&&", "||", "(", ")", "<", ">"].into_iter();
            words.push(match operators.find(|it| !is_regex && self.eat(it)) {
                Some(operator) => single_word(operator)?,
                None if self.rest.is_empty() || self.rest.starts_with([';', '&', '|']) => {
                    return Err(self.unexpected());
                }
                None if is_regex => self.word_until(" \t\n")?,
                None => self.word()?,
            });
        }
    }

    fn list_until(&mut self, closer: &str) -> Parsed<List> {
        let list = self.list()?;
        self.expect(closer)?;
        Ok(list)
    }

    fn plain_word(&mut self) -> Parsed<String> {
        self.skip_blanks();
        let word = self.word()?;
        Ok(plain(&word).ok_or_else(|| self.unexpected())?.to_owned())
    }

    fn nested<T>(&mut self, parse: impl FnOnce(&mut Self) -> Parsed<T>) -> Parsed<T> {
        if self.depth >= NESTING_MAX {
            return Err(format!("more than {NESTING_MAX} commands are nested"));
        }
        self.depth += 1;
        let parsed = parse(self);
        self.depth -= 1;
        parsed
    }

    fn expect(&mut self, text: &str) -> Parsed<()> {
        match text == ")" && self.eat(text) || self.keyword(text) {
            true => Ok(()),
            false => Err(format!("{}, where '{text}' is expected", self.unexpected())),
        }
    }

    fn unexpected(&self) -> String {
        match self.rest.split_whitespace().next() {
            Some(word) => format!("unsupported syntax at '{word:.20}'"),
            None => "the script ends".to_owned(),
        }
    }

    fn eat(&mut self, text: &str) -> bool {
        self.skip_blanks();
        let rest = self.rest.strip_prefix(text);
        self.rest = rest.unwrap_or(self.rest);
        rest.is_some()
    }

    fn keyword(&mut self, word: &str) -> bool {
        self.is_at(word) && self.eat(word)
    }

    fn is_at(&mut self, word: &str) -> bool {
        self.skip_blanks();
        self.rest.strip_prefix(word).is_some_and(ends_word)
    }

    fn is_at_separator(&mut self) -> bool {
        self.skip_blanks();
        ends_word(self.rest)
    }

    /// Also skips a comment.
    fn skip_blanks(&mut self) {
        loop {
            self.rest = self.rest.trim_start_matches([' ', '\t']);
            match self.rest.strip_prefix("\\\n") {
                Some(rest) => self.rest = rest,
                None => break,
            }
        }
        if self.rest.starts_with('#') {
            self.rest = self.rest.trim_start_matches(|c| c != '\n');
        }
    }

    fn skip_lines(&mut self) -> Parsed<()> {
        while self.eat("\n") {
            self.read_documents()?;
        }
        Ok(())
    }
}

fn ends_word(rest: &str) -> bool {
    rest.chars().next().is_none_or(|c| SEPARATORS.contains(c))
}
