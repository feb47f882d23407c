//! Arrays with numbers as their indexes.
//!
//! The variable `NAME` has the first element, as in Bash. `NAME[]` has the others, each after a zero character, so `local`
//! and subshells treat an array as two variables.
use crate::run::{Ran, Shell};
use crate::syntax::Array;

impl Shell<'_> {
    pub(crate) fn assign_array(&mut self, array: &Array) -> Ran {
        let name = &array.name;
        let mut elements = if array.appends {
            self.elements(name)
        } else {
            Vec::new()
        };
        elements.extend(self.fields(&array.words)?);
        if array.is_local && !self.frames.is_empty() {
            self.make_local(name);
        }

        self.set_array(name, &elements);
        Ok(0)
    }

    pub(crate) fn set_array(&mut self, name: &str, elements: &[String]) {
        self.unset(name);
        if let Some((first, others)) = elements.split_first() {
            let others = String::from_iter(
                others
                    .iter()
                    .map(|it| format!("\0{}", it.replace('\0', ""))),
            );
            self.state.variables.insert(name.to_owned(), first.clone());
            self.state.variables.insert(tail(name), others);
        }
    }

    /// Returns `None` outside of a function.
    pub(crate) fn make_local(&mut self, name: &str) -> Option<()> {
        let frame = self.frames.last_mut()?;
        for name in [name.to_owned(), tail(name)] {
            let old = self.state.variables.remove(&name);
            frame.push((name, old));
        }
        Some(())
    }

    pub(crate) fn unset(&mut self, name: &str) {
        self.state.variables.remove(name);
        self.state.variables.remove(&tail(name));
    }

    /// Returns the words of a parameter that has several, such as `@` or `NAME[@]`.
    pub(crate) fn words_of(&self, parameter: &str) -> Option<Vec<String>> {
        match parameter.strip_suffix("[@]") {
            Some(name) => Some(self.elements(name)),
            None => (parameter == "@").then(|| self.state.arguments.clone()),
        }
    }

    pub(crate) fn element(&self, name: &str, index: &str) -> Option<String> {
        let mut elements = self.elements(name);
        if matches!(index, "@" | "*") {
            return (!elements.is_empty()).then(|| self.joined(&elements));
        }

        let number = index
            .parse()
            .ok()
            .or_else(|| self.variable(index)?.parse().ok());
        let position = match number.unwrap_or(0) {
            from_end @ ..0 => elements.len().checked_add_signed(from_end)?,
            number => number.unsigned_abs(),
        };
        (position < elements.len()).then(|| elements.swap_remove(position))
    }

    fn elements(&self, name: &str) -> Vec<String> {
        let others = self
            .variable(&tail(name))
            .unwrap_or_default()
            .split('\0')
            .skip(1);
        self.variable(name)
            .into_iter()
            .chain(others)
            .map(str::to_owned)
            .collect()
    }
}

fn tail(name: &str) -> String {
    format!("{name}[]")
}
