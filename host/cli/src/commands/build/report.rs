//! The report of a build: the image, the kind of component, and its imports.
use minicloud_build::World;
use minicloud_client::image::Reference;
use minicloud_client::types::ImageSummary;
use minicloud_core::units::format_size;

use crate::format::render::image::by_package;

/// The report for an imported image.
pub(super) fn text(reference: &Reference, image: &ImageSummary, world: &World) -> String {
    let mut lines = vec![format!(
        "{reference}  {}  {}",
        image.digest,
        format_size(image.size)
    )];
    lines.push(format!("  kind:     {}", kind(world)));

    let imports = by_package(&world.imports);
    if !imports.is_empty() {
        lines.push(format!("  imports:  {}", imports.join("\n            ")));
    }
    lines.join("\n")
}

/// The kind of component, as the host will run it.
fn kind(world: &World) -> String {
    let exported = |interface: &str, version: &str| {
        let prefix = format!("{interface}@{version}");
        world.exports.iter().any(|name| name.starts_with(&prefix))
    };

    let known = [
        ("wasi:http/handler", "0.3.", "an HTTP service, WASI 0.3"),
        (
            "wasi:http/incoming-handler",
            "0.2.",
            "an HTTP service, WASI 0.2",
        ),
        ("wasi:cli/run", "0.3.", "a program, WASI 0.3"),
        ("wasi:cli/run", "0.2.", "a program, WASI 0.2"),
    ];
    for (interface, version, kind) in known {
        if exported(interface, version) {
            return kind.to_owned();
        }
    }
    format!("a component that exports {}", world.exports.join(", "))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn world(imports: &[&str], exports: &[&str]) -> World {
        let names = |names: &[&str]| names.iter().map(|name| (*name).to_owned()).collect();
        World {
            imports: names(imports),
            exports: names(exports),
        }
    }

    #[test]
    fn a_report_has_the_kind_and_the_packages() {
        let world = world(
            &[
                "wasi:cli/exit@0.2.6",
                "wasi:cli/stdout@0.2.6",
                "wasi:http/types@0.3.0",
                "f",
            ],
            &["wasi:http/handler@0.3.0"],
        );

        assert_eq!(kind(&world), "an HTTP service, WASI 0.3");
        assert_eq!(
            by_package(&world.imports),
            [
                "f: ",
                "wasi:cli@0.2.6: exit, stdout",
                "wasi:http@0.3.0: types"
            ]
        );

        assert_eq!(
            kind(&self::world(&[], &["a:b/c"])),
            "a component that exports a:b/c"
        );
    }
}
