//! Finds the calls of a function after which too many instructions can run without a check of the
//! epoch. It computes the longest such path for each instruction, from the last to the first.
use wasmparser::{Catch, FunctionBody, Operator};

use crate::limits::UNCHECKED_INSTRUCTIONS_MAX;

/// What an instruction means for the paths through its function.
enum Step {
    Plain,
    /// A call returns to this offset, or an exception arrives there. If it stays in the module, the called function has a check.
    Call {
        returns_to: usize,
        is_check: bool,
    },
    Begin(Block),
    Else,
    End(Block),
    /// A branch to one of these labels. Otherwise, a conditional one continues.
    Branch {
        labels: Vec<u32>,
        is_conditional: bool,
    },
    Return,
}

#[derive(Clone, Copy, PartialEq)]
enum Block {
    Plain,
    If,
    Loop,
}

/// The lengths of the longest paths that start at the borders of a block.
#[derive(Clone, Copy, Default)]
struct Paths {
    after_branch: u32,
    after_end: u32,
    /// The path if the condition of an `if` is false.
    otherwise: u32,
}

/// Returns the offsets at which a check is missing.
pub(super) fn unchecked_returns(
    body: &FunctionBody<'_>,
    imported_functions: u32,
) -> wasmparser::Result<Vec<usize>> {
    let mut offsets = Vec::new();
    let mut blocks: Vec<Paths> = Vec::new();
    let mut length = 0;

    for step in steps(body, imported_functions)?.into_iter().rev() {
        length = match step {
            Step::Plain => length + 1,
            Step::Call {
                returns_to,
                is_check,
            } => {
                let needs_check = length > UNCHECKED_INSTRUCTIONS_MAX;
                if needs_check {
                    offsets.push(returns_to);
                }
                if is_check || needs_check {
                    0
                } else {
                    length + 1
                }
            }
            Step::End(block) => {
                blocks.push(Paths {
                    after_branch: if block == Block::Loop { 0 } else { length },
                    after_end: length,
                    otherwise: length,
                });
                length
            }
            Step::Else => blocks.last_mut().map_or(0, |paths| {
                paths.otherwise = length;
                paths.after_end
            }),
            Step::Begin(block) => {
                let paths = blocks.pop().unwrap_or_default();
                match block {
                    Block::Plain => length,
                    Block::If => length.max(paths.otherwise) + 1,
                    Block::Loop => 0,
                }
            }
            Step::Branch {
                labels,
                is_conditional,
            } => {
                let mut longest = if is_conditional { length } else { 0 };
                for label in labels {
                    let target = blocks.iter().nth_back(label as usize);
                    longest = longest.max(target.map_or(0, |paths| paths.after_branch));
                }
                longest + 1
            }
            Step::Return => 0,
        };
    }
    Ok(offsets)
}

fn steps(body: &FunctionBody<'_>, imported_functions: u32) -> wasmparser::Result<Vec<Step>> {
    let mut steps = Vec::new();
    // Each open block, and whether exceptions can leave it for its end.
    let mut open: Vec<(Block, bool)> = Vec::new();
    let mut reader = body.get_operators_reader()?;

    while !reader.eof() {
        let operator = reader.read()?;
        let returns_to = reader.original_position();
        let mut catches_here = false;
        let step = match operator {
            Operator::Call { function_index } => Step::Call {
                returns_to,
                is_check: function_index >= imported_functions,
            },
            Operator::CallIndirect { .. } | Operator::CallRef { .. } => Step::Call {
                returns_to,
                is_check: false,
            },

            Operator::Block { .. } => Step::Begin(Block::Plain),
            Operator::TryTable { try_table } => {
                for catch in try_table.catches {
                    let (Catch::One { label, .. }
                    | Catch::OneRef { label, .. }
                    | Catch::All { label }
                    | Catch::AllRef { label }) = catch;
                    if let Some((block, is_target)) = open.iter_mut().nth_back(label as usize) {
                        *is_target = *block != Block::Loop;
                    }
                }
                Step::Begin(Block::Plain)
            }
            Operator::If { .. } => Step::Begin(Block::If),
            Operator::Loop { .. } => Step::Begin(Block::Loop),
            Operator::Else => Step::Else,
            Operator::End => {
                let block;
                (block, catches_here) = open.pop().unwrap_or((Block::Plain, false));
                Step::End(block)
            }

            Operator::Br { relative_depth } => Step::Branch {
                labels: vec![relative_depth],
                is_conditional: false,
            },
            Operator::BrIf { relative_depth }
            | Operator::BrOnNull { relative_depth }
            | Operator::BrOnNonNull { relative_depth }
            | Operator::BrOnCast { relative_depth, .. }
            | Operator::BrOnCastFail { relative_depth, .. } => Step::Branch {
                labels: vec![relative_depth],
                is_conditional: true,
            },
            Operator::BrTable { targets } => {
                let labels = targets.targets().chain([Ok(targets.default())]);
                Step::Branch {
                    labels: labels.collect::<Result<_, _>>()?,
                    is_conditional: false,
                }
            }
            Operator::Return | Operator::Unreachable => Step::Return,
            _ => Step::Plain,
        };

        if let Step::Begin(block) = step {
            open.push((block, false));
        }
        steps.push(step);
        if catches_here {
            steps.push(Step::Call {
                returns_to,
                is_check: false,
            });
        }
    }

    reader.finish()?;
    Ok(steps)
}
