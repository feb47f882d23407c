//! Parses a template, and prepares its tree for execution.
//!
//! `.A.B` becomes `(FIELD . "A" "B")`, `.Label "x"` becomes `LABEL . "x"`, and the result of an action
//! is passed to `SHOW`. Plain variables and `.` also pass through `FIELD`, which counts their size.
use gotmpl::parse::{CommandNode, Expr, ListNode, Node, Parser, PipeNode, Pos, SmolStr};
use gotmpl::{Result, TemplateError};

use super::Backslashes;
use super::functions::{FIELD, LABEL, NAMES, SHOW};
use super::scope::failure;

/// A text that no argument of a program can contain.
const MARKER: &str = "\0";

pub(super) fn parse(source: &str, backslashes: Backslashes) -> Result<ListNode> {
    let (mut tree, definitions) = Parser::new(source, "{{", "}}")?.parse()?;
    if !definitions.is_empty() {
        return Err(no_named_templates());
    }
    check_ends(source)?;

    rewrite_list(&mut tree, backslashes)?;
    Ok(tree)
}

fn no_named_templates() -> TemplateError {
    failure("'define', 'template' and 'block' are not supported")
}

/// The library accepts a missing `{{end}}`, and ignores everything after a superfluous one. In both
/// cases, a text after the template is not the last node at the top of the tree.
fn check_ends(source: &str) -> Result<()> {
    let marked = format!("{source}{MARKER}");
    let (tree, _) = Parser::new(&marked, "{{", "}}")?.parse()?;
    match tree.nodes.last() {
        Some(Node::Text(last)) if last.text.ends_with(MARKER) => Ok(()),
        _ => Err(failure(
            "invalid template: each 'if', 'range' and 'with' needs exactly one {{end}}",
        )),
    }
}

fn rewrite_list(list: &mut ListNode, backslashes: Backslashes) -> Result<()> {
    for node in &mut list.nodes {
        match node {
            Node::Text(node) if backslashes == Backslashes::Replaced => {
                node.text = node.text.replace(r"\t", "\t").replace(r"\n", "\n").into();
            }
            Node::Action(action) => {
                rewrite_pipe(&mut action.pipe)?;
                if action.pipe.decl.is_empty() {
                    let show = call(action.pos, SHOW, Vec::new());
                    action.pipe.commands.push(show);
                }
            }
            Node::If(branch) | Node::Range(branch) | Node::With(branch) => {
                rewrite_pipe(&mut branch.pipe)?;
                rewrite_list(&mut branch.body, backslashes)?;
                if let Some(body) = &mut branch.else_body {
                    rewrite_list(body, backslashes)?;
                }
            }
            Node::List(list) => rewrite_list(list, backslashes)?,
            Node::Template(_) | Node::Define(_) => return Err(no_named_templates()),
            Node::Text(_) | Node::Break(_) | Node::Continue(_) => {}
        }
    }
    Ok(())
}

fn rewrite_pipe(pipe: &mut PipeNode) -> Result<()> {
    for (position, command) in pipe.commands.iter_mut().enumerate() {
        let has_arguments = position > 0 || command.args.len() > 1;
        let is_label = has_arguments && command.args.first_mut().is_some_and(remove_label);

        for arg in &mut command.args {
            rewrite_expression(arg)?;
        }
        if is_label {
            *command = call(command.pos, LABEL, std::mem::take(&mut command.args));
        }
    }
    Ok(())
}

/// Removes `.Label` from the end of an expression. Returns whether it was there.
fn remove_label(expression: &mut Expr) -> bool {
    match expression {
        Expr::Field(_, path) | Expr::Variable(_, _, path) | Expr::Chain(_, _, path) => {
            path.pop_if(|name| name.as_str() == "Label").is_some()
        }
        _ => false,
    }
}

fn rewrite_expression(expression: &mut Expr) -> Result<()> {
    let pos = expression.pos();
    let (base, path) = match expression {
        Expr::Dot(_) => (Expr::Dot(pos), Vec::new()),
        Expr::Field(_, path) => (Expr::Dot(pos), std::mem::take(path)),
        Expr::Variable(_, name, path) => {
            let variable = Expr::Variable(pos, name.clone(), Vec::new());
            (variable, std::mem::take(path))
        }
        Expr::Chain(_, base, path) => {
            rewrite_expression(base)?;
            let base = std::mem::replace(&mut **base, Expr::Nil(pos));
            (base, std::mem::take(path))
        }
        Expr::Pipe(_, pipe) => return rewrite_pipe(pipe),
        Expr::Identifier(_, name) if !NAMES.contains(&name.as_str()) => {
            return Err(TemplateError::UndefinedFunction(name.to_string()));
        }
        _ => return Ok(()),
    };

    let names = path
        .iter()
        .map(|name| Expr::String(pos, name.as_str().into()));
    let args = std::iter::once(base).chain(names).collect();
    let pipe = PipeNode {
        pos,
        decl: Vec::new(),
        commands: vec![call(pos, FIELD, args)],
        is_assign: false,
    };
    *expression = Expr::Pipe(pos, pipe);
    Ok(())
}

fn call(pos: Pos, function: &'static str, mut args: Vec<Expr>) -> CommandNode {
    args.insert(0, Expr::Identifier(pos, SmolStr::new_static(function)));
    CommandNode { pos, args }
}
