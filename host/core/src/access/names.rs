//! What the name and the labels of an object say about its stack.
use crate::spec::{Labels, Placeholder, ServiceSpec, expand};

/// `stack rm`, `compose down` and `--prune` remove the objects whose label has the name of their project.
pub(crate) const STACK_LABELS: [&str; 2] =
    ["com.docker.stack.namespace", "com.docker.compose.project"];

pub(crate) fn stack_label(labels: &Labels) -> Option<&str> {
    let mut values = STACK_LABELS.iter().filter_map(|key| labels.get(*key));
    values.find(|stack| !stack.is_empty()).map(String::as_str)
}

/// Whether the name has the form `STACK_*`.
pub(crate) fn is_named_after(name: &str, stack: &str) -> bool {
    let rest = name.strip_prefix(stack);
    rest.is_some_and(|rest| rest.starts_with('_'))
}

/// Returns the stacks after which the name could be named, the longest first.
pub(crate) fn prefixes(name: &str) -> impl Iterator<Item = &str> {
    name.rmatch_indices('_').map(|(end, _)| &name[..end])
}

/// Whether more than one stack could use the name.
pub(crate) fn is_ambiguous(name: &str) -> bool {
    prefixes(name).nth(1).is_some()
}

/// Replaces the placeholders whose values the spec fixes. Labels stay: a task of an earlier version gets those
/// that its service has when the task is assigned.
pub(crate) fn mount_source(spec: &ServiceSpec, source: &str) -> String {
    let value_of = |placeholder: &Placeholder| match placeholder {
        Placeholder::ServiceName => Some(spec.name.clone()),
        Placeholder::TaskName => Some(format!("{}.{placeholder}", spec.name)),
        Placeholder::Text(text) => Some(text.clone()),
        _ => None,
    };
    expand(source, value_of).unwrap_or_else(|_| source.to_owned())
}

/// Returns the text before the first placeholder.
pub(crate) fn fixed_start(source: &str) -> &str {
    source.split("{{").next().unwrap_or(source)
}
