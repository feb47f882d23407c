//! Shows the objects of the cluster as tables, as JSON or through templates.
//!
//! `list`, `inspect` and `tasks` are the three kinds of output, each with its flags. `choice` is the
//! value of `--format`. `render` makes text for people, and `template` runs templates on `fields`.
pub(crate) mod choice;
pub(crate) mod fields;
pub(crate) mod inspect;
pub(crate) mod list;
pub(crate) mod render;
pub(crate) mod tasks;
pub(crate) mod template;
