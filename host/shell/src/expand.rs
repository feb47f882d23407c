//! Expands words: parameters, substitutions, the splitting into fields, and patterns of file names.
use regex_lite::{NoExpand, Regex};

use crate::limits::EXPANSION_BYTES_MAX;
use crate::pattern::Field;
use crate::run::{Flow, Shell};
use crate::syntax::{Part, Piece, Word, is_name, plain};
use crate::{arithmetic, path};

const BLANKS: &str = " \t\n";
/// Longer values are not searched for a prefix or a suffix.
const TRIMMED_BYTES_MAX: usize = 4096;

/// The fields of the words of a command.
#[derive(Default)]
struct Fields {
    done: Vec<Field>,
    /// `Some` from the first character or quote on.
    current: Option<Field>,
    /// The characters that split the result of an expansion.
    separators: String,
    size: usize,
}

impl Shell<'_> {
    /// Expands the words of a command or of a loop.
    pub(crate) fn fields(&mut self, words: &[Word]) -> Result<Vec<String>, Flow> {
        let separators = self.variable("IFS").unwrap_or(BLANKS).to_owned();
        let is_declaration = words.first().and_then(|word| plain(word));
        let is_declaration = matches!(is_declaration, Some("export" | "local" | "readonly"));

        let (mut fields, mut texts) = (Fields::default(), Vec::new());
        for word in words {
            let is_assignment = matches!(word.first(), Some(Part { piece: Piece::Text(text), .. }) if text.contains('='));
            if is_declaration && is_assignment {
                texts.push(self.declared(word)?);
                continue;
            }

            fields.separators.clone_from(&separators);
            self.add_word(word, &mut fields)?;
            fields.end();
            for field in std::mem::take(&mut fields.done) {
                for field in self.alternatives(field, word)? {
                    texts.extend(self.file_names(&field));
                }
            }
        }
        Ok(texts)
    }

    /// Expands a word that is not split.
    pub(crate) fn field(&mut self, word: &[Part]) -> Result<Field, Flow> {
        let mut fields = Fields::default();
        self.add_word(word, &mut fields)?;
        fields.end();
        let parts = Vec::from_iter(fields.done.into_iter().map(|field| field.0));
        Ok(Field(parts.join(&(' ', true))))
    }

    pub(crate) fn text(&mut self, word: &[Part]) -> Result<String, Flow> {
        Ok(self.field(word)?.text())
    }

    pub(crate) fn calculate(&mut self, word: &[Part]) -> Result<i64, Flow> {
        let text = self.text(word)?;
        let value = arithmetic::evaluate(self, &text);
        value.ok_or_else(|| self.give_up(format!("cannot calculate '{text:.80}'")))
    }

    fn add_word(&mut self, word: &[Part], fields: &mut Fields) -> Result<(), Flow> {
        for (index, Part { piece, is_quoted }) in word.iter().enumerate() {
            let value = match piece {
                Piece::Text(text) => {
                    let is_home = index == 0 && !is_quoted && path::below(text, "~").is_some();
                    if is_home {
                        fields.add(self.variable("HOME").unwrap_or("/root"), true);
                    }
                    fields.add(&text[usize::from(is_home)..], *is_quoted);
                    continue;
                }
                Piece::Parameter(name, _) if self.lacks_special(name) => {
                    let problem =
                        format!("the shell of a task lacks ${name} of Bash: change the script");
                    return Err(self.give_up(problem));
                }
                Piece::Parameter(name, operation) if let Some(words) = self.words_of(name) => {
                    self.add_list(name, &words, operation.as_ref(), *is_quoted, fields)?;
                    self.check_size(fields.size)?;
                    continue;
                }
                Piece::Parameter(name, None)
                    if !is_quoted && let Some(words) = self.words_of(&name.replace('*', "@")) =>
                {
                    fields.add_arguments(&words, false);
                    self.check_size(fields.size)?;
                    continue;
                }
                Piece::Length(name) if let Some(words) = self.words_of(&name.replace('*', "@")) => {
                    words.len().to_string()
                }
                Piece::Parameter(name, None) => self.required(name)?,
                Piece::Parameter(name, Some((operator, operand)))
                    if self.yields_operand(name, operator) =>
                {
                    self.add_operand(operand, *is_quoted, fields)?;
                    continue;
                }
                Piece::Parameter(name, Some((operator, operand))) => {
                    self.operation(name, operator, operand)?
                }
                Piece::Length(name) => self.required(name)?.chars().count().to_string(),
                Piece::Substitution(list) => self.substitute(list)?,
                Piece::Arithmetic(word) => self.calculate(word)?.to_string(),
            };

            fields.add_value(&value, *is_quoted);
            self.check_size(fields.size)?;
        }
        Ok(())
    }

    /// Whether `${NAME-WORD}` or `${NAME+WORD}` stands for its word.
    fn yields_operand(&self, name: &str, operator: &str) -> bool {
        let is_set = |value: String| !(operator.starts_with(':') && value.is_empty());
        let wanted = match self.parameter(name).is_some_and(is_set) {
            true => "+",
            false => "-",
        };
        operator.trim_start_matches(':') == wanted
    }

    /// Adds the word of an operator. Its own quotes count, and the rest is split like a value.
    fn add_operand(
        &mut self,
        operand: &[Part],
        is_quoted: bool,
        fields: &mut Fields,
    ) -> Result<(), Flow> {
        if is_quoted {
            fields.add("", true);
        }
        for (index, part) in operand.iter().enumerate() {
            let word = std::slice::from_ref(part);
            match &part.piece {
                _ if part.is_quoted => self.add_word(word, fields)?,
                Piece::Text(text) if is_quoted || index > 0 || !text.starts_with('~') => {
                    fields.add_value(text, is_quoted);
                }
                _ if is_quoted => fields.add(&self.text(word)?, true),
                _ => self.add_word(word, fields)?,
            }
            self.check_size(fields.size)?;
        }
        Ok(())
    }

    /// Adds a parameter that has several words.
    fn add_list(
        &mut self,
        name: &str,
        words: &[String],
        operation: Option<&(&str, Word)>,
        is_quoted: bool,
        fields: &mut Fields,
    ) -> Result<(), Flow> {
        let Some((operator, operand)) = operation else {
            fields.add_arguments(words, is_quoted);
            return Ok(());
        };

        let is_set = !words.is_empty() && (!operator.starts_with(':') || words != [""]);
        match (*operator, is_set) {
            (":", _) => {
                let first = self.calculate(operand)? - i64::from(name == "@");
                let rest = words.get(usize::try_from(first).unwrap_or(0)..);
                fields.add_arguments(rest.unwrap_or_default(), is_quoted);
            }
            ("-" | ":-" | "?" | ":?", true) => fields.add_arguments(words, is_quoted),
            ("+" | ":+", false) => {}
            ("-" | ":-" | "+" | ":+", _) => self.add_operand(operand, is_quoted, fields)?,
            ("?" | ":?", false) => drop(self.fail(name, "parameter not set or empty")?),
            _ => return Err(self.give_up(format!("cannot expand ${{{name}{operator}…}}"))),
        }
        Ok(())
    }

    pub(crate) fn check_size(&mut self, bytes: usize) -> Result<(), Flow> {
        if bytes > EXPANSION_BYTES_MAX {
            let limit = EXPANSION_BYTES_MAX >> 20;
            return Err(self.give_up(format!("a command is longer than {limit} MiB")));
        }
        Ok(())
    }

    pub(crate) fn parameter(&self, name: &str) -> Option<String> {
        let state = &self.state;
        match name {
            "@" | "*" => Some(self.joined(&state.arguments)),
            "#" => Some(state.arguments.len().to_string()),
            "?" => Some(state.status.to_string()),
            "$" => Some("1".to_owned()),
            "!" => self.jobs.last().map(u32::to_string),
            "0" => Some(state.name.clone()),
            _ if let Some(pointer) = name.strip_prefix('!') => {
                let target = self.parameter(pointer)?;
                self.parameter(Some(&target).filter(|it| !it.starts_with('!'))?)
            }
            _ if let Some(value) = self.special(name) => Some(value),
            _ if let Some((name, index)) = name.trim_end_matches(']').split_once('[') => {
                self.element(name, index)
            }
            _ => match name.parse::<usize>() {
                Ok(number) => state.arguments.get(number.checked_sub(1)?).cloned(),
                Err(_) => self.variable(name).map(str::to_owned),
            },
        }
    }

    /// The words of `"$*"` have the first separator between them.
    pub(crate) fn joined(&self, words: &[String]) -> String {
        let separators = self.variable("IFS").unwrap_or(BLANKS);
        words.join(&String::from_iter(separators.chars().next()))
    }

    fn required(&mut self, name: &str) -> Result<String, Flow> {
        match self.parameter(name) {
            None if self.state.has_option('u') => self.fail(name, "parameter not set"),
            value => Ok(value.unwrap_or_default()),
        }
    }

    fn fail(&mut self, name: &str, message: &str) -> Result<String, Flow> {
        self.complain(format_args!("{name}: {message}"));
        Err(Flow::Exit(2))
    }

    fn operation(&mut self, name: &str, operator: &str, operand: &Word) -> Result<String, Flow> {
        let is_set = |value: &String| !(operator.starts_with(':') && value.is_empty());
        let set = self.parameter(name).filter(is_set);
        match (operator.trim_start_matches(':'), set) {
            ("-" | "=" | "?", Some(value)) => Ok(value),
            ("+", None) => Ok(String::new()),
            ("=", None) if is_name(name) => {
                let value = self.text(operand)?;
                self.set(name, value.clone());
                Ok(value)
            }
            ("?", None) => match self.text(operand)?.as_str() {
                "" => self.fail(name, "parameter not set or empty"),
                message => self.fail(name, message),
            },
            ("=", None) => Err(self.give_up(format!("cannot assign to ${{{name}}}"))),
            _ => {
                let (value, operand) = (self.required(name)?, self.field(operand)?);
                let changed = Some(&value)
                    .filter(|value| value.len() <= TRIMMED_BYTES_MAX)
                    .and_then(|value| changed(value, operator, &operand));
                changed.ok_or_else(|| self.give_up(format!("cannot expand ${{{name}{operator}…}}")))
            }
        }
    }

    /// Returns the files that match, or else the pattern itself.
    pub(crate) fn file_names(&self, field: &Field) -> Vec<String> {
        if !field.has_wildcard() || self.state.has_option('f') {
            return vec![field.text()];
        }

        let mut found = vec![String::new()];
        for (index, part) in field.0.split(|(c, _)| *c == '/').enumerate() {
            let (part, slash) = (Field(part.to_vec()), if index > 0 { "/" } else { "" });
            let regex = part.whole().filter(|_| part.has_wildcard());
            let extend = |before: &String| {
                let folder = format!("{before}{slash}");
                let mut names = vec![part.text()];
                if let Some(regex) = &regex {
                    let shows_hidden = names[0].starts_with('.');
                    names = self.system.list(&self.path(&folder)).unwrap_or_default();
                    names.retain(|it| regex.is_match(it) && (shows_hidden || !it.starts_with('.')));
                    names.sort();
                }
                names.into_iter().map(move |name| format!("{folder}{name}"))
            };
            found = found.iter().flat_map(extend).collect();
        }

        found.retain(|name| {
            self.operand(name)
                .is_ok_and(|path| self.system.kind(&path).is_some())
        });
        if found.is_empty() {
            found.push(field.text());
        }
        found
    }
}

impl Fields {
    fn add(&mut self, text: &str, is_quoted: bool) {
        self.size += text.len() + 1;
        let current = self.current.get_or_insert_default();
        current.0.extend(text.chars().map(|c| (c, is_quoted)));
    }

    fn add_value(&mut self, value: &str, is_quoted: bool) {
        if is_quoted {
            return self.add(value, true);
        }

        self.size += value.len();
        // Blanks before another separator belong to it.
        let mut has_ended = false;
        for c in value.chars() {
            if !self.separators.contains(c) {
                self.current.get_or_insert_default().0.push((c, false));
                has_ended = false;
                continue;
            }
            if BLANKS.contains(c) {
                has_ended |= self.current.is_some();
            } else if !std::mem::take(&mut has_ended) {
                self.current.get_or_insert_default();
            }
            self.end();
        }
    }

    fn add_arguments(&mut self, arguments: &[String], is_quoted: bool) {
        for (index, argument) in arguments.iter().enumerate() {
            if index > 0 {
                self.end();
            }
            self.add_value(argument, is_quoted);
        }
    }

    fn end(&mut self) {
        self.done.extend(self.current.take());
    }
}

/// Applies an operator that takes a part of a value, or replaces one.
fn changed(value: &str, operator: &str, operand: &Field) -> Option<String> {
    let mut cuts = Vec::from_iter(value.char_indices().map(|(at, _)| at).chain([value.len()]));
    if matches!(operator, "##" | "%") {
        cuts.reverse();
    }

    Some(match operator {
        ",," => value.to_lowercase(),
        "^^" => value.to_uppercase(),
        "#" | "##" => {
            let regex = operand.whole()?;
            let cut = cuts.into_iter().find(|at| regex.is_match(&value[..*at]));
            value[cut.unwrap_or(0)..].to_owned()
        }
        "%" | "%%" => {
            let regex = operand.whole()?;
            let cut = cuts.into_iter().find(|at| regex.is_match(&value[*at..]));
            value[..cut.unwrap_or(value.len())].to_owned()
        }
        "/" | "//" => {
            let mut parts = operand.0.splitn(2, |c| *c == ('/', false));
            let pattern = Field(parts.next()?.to_vec());
            let new = Field(parts.next().unwrap_or_default().to_vec()).text();
            if pattern.text().starts_with(['#', '%']) || new.len() > TRIMMED_BYTES_MAX {
                return None;
            }
            let regex = Regex::new(&pattern.expression()).ok()?;
            let count = usize::from(operator == "/");
            regex.replacen(value, count, NoExpand(&new)).into_owned()
        }
        _ => {
            let operand = operand.text();
            let mut numbers = operand.splitn(2, ':').map(|text| text.trim().parse().ok());
            let (from, length) = (
                numbers.next()??,
                numbers.next().unwrap_or(Some(usize::MAX))?,
            );
            value.chars().skip(from).take(length).collect()
        }
    })
}
