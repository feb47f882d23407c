//! Shows the objects of the cluster as tables, as JSON or through templates.
//!
//! `list`, `inspect` and `tasks` are the three kinds of output, each with its flags. `choice` is the
//! value of `--format`. `render` makes text for people, and `template` runs templates on `fields`.
pub mod choice;
pub mod fields;
pub mod inspect;
pub mod list;
pub mod render;
pub mod tasks;
pub mod template;
