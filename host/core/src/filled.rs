//! The macro that builds a `#[non_exhaustive]` struct of another package.

/// Builds a struct from its default and the given fields. The syntax is that of a struct expression, which
/// other packages cannot use for a `#[non_exhaustive]` type.
#[doc(hidden)]
#[macro_export]
macro_rules! filled {
    ($name:ident { $($field:ident $(: $value:expr)?),+ $(,)? }) => {{
        let mut filled = $name::default();
        $(filled.$field = $crate::filled!(@value $field $(, $value)?);)+
        filled
    }};
    (@value $field:ident) => { $field };
    (@value $field:ident, $value:expr) => { $value };
}
