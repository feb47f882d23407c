//! Runs conditions, loops and the other commands that are not simple.
use super::{Flow, Place, Ran, Shell};
use crate::commands;
use crate::syntax::{Kind, List};

impl Shell<'_> {
    pub(super) fn compound(&mut self, kind: &Kind, place: Place) -> Ran {
        match kind {
            Kind::If(branches, otherwise) => {
                for (test, body) in branches {
                    if self.testing(true, |shell| shell.list(test, Place::Inner))? == 0 {
                        return self.list(body, place);
                    }
                }
                self.list(otherwise, place)
            }
            Kind::Loop(condition, test, body) => self.repeat(body, place, |shell| {
                let code = shell.testing(true, |shell| shell.list(test, Place::Inner))?;
                Ok(condition.holds(code))
            }),
            Kind::For(name, words, body) => {
                let mut values = self.fields(words)?.into_iter();
                self.repeat(body, place, |shell| {
                    Ok(values.next().map(|value| shell.set(name, value)).is_some())
                })
            }
            Kind::Case(word, arms) => {
                let text = self.text(word)?;
                for (patterns, body) in arms {
                    for pattern in patterns {
                        if self.field(pattern)?.matches(&text) {
                            return self.list(body, place);
                        }
                    }
                }
                Ok(0)
            }
            Kind::Group(list) => self.list(list, place),
            Kind::Subshell(list) => self.subshell(self.state.clone(), |it| it.list(list, place)),
            Kind::Function(name, body) => {
                self.state.functions.insert(name.clone(), body.clone());
                Ok(0)
            }
            Kind::Array(array) => self.assign_array(array),
            Kind::Test(_) if self.is_dash() => Ok(self.lack_in_dash("[[")),
            Kind::Test(words) => commands::extended_test(self, words),
            Kind::Arithmetic(word) => Ok(u8::from(self.calculate(word)? == 0)),
            Kind::Simple(..) => unreachable!("`command` runs simple commands"),
        }
    }

    fn repeat(
        &mut self,
        body: &List,
        place: Place,
        mut goes_on: impl FnMut(&mut Self) -> Result<bool, Flow>,
    ) -> Ran {
        if place == Place::Last {
            self.system.enter_last_loop();
        }

        let mut code = 0;
        while self
            .system
            .step()
            .then_some(())
            .ok_or(Flow::Abort)
            .and(goes_on(self))?
        {
            code = match self.list(body, Place::Inner) {
                Err(Flow::Break(1)) => return Ok(0),
                Err(Flow::Continue(1)) => 0,
                Err(Flow::Break(levels)) => return Err(Flow::Break(levels - 1)),
                Err(Flow::Continue(levels)) => return Err(Flow::Continue(levels - 1)),
                other => other?,
            };
        }
        Ok(code)
    }
}
