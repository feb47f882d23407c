//! Commands for secrets and configs.
use minicloud_core::command::Command;
use minicloud_core::id::FileId;
use minicloud_core::spec::{FileKind, FileSpec, Labels, Payload};
use minicloud_core::state::RowKey;

use super::arguments::{Arguments, pairs};
use super::{Answer, without_output};
use crate::world::World;

/// `seal-key 2 replaces=1`: sets the key that encrypts secrets. Numbers stand for keys.
pub(super) fn set_seal_key(world: &mut World, arguments: &Arguments) -> Answer {
    let fingerprint = [arguments.word(0).parse().expect("a number"); 32];
    let replaces = arguments.number("replaces").map(|key| [key as u8; 32]);
    without_output(world.apply(Command::SetSealKey {
        fingerprint,
        replaces,
    }))
}

/// `create-secret password key=1 bytes=100`
pub(super) fn create(world: &mut World, kind: FileKind, arguments: &Arguments) -> Answer {
    let size_bytes = arguments.number("bytes").unwrap_or(3);
    let spec = FileSpec {
        kind,
        name: arguments.word(0).to_owned(),
        labels: Labels::new(),
        data: Payload::new(vec![7; size_bytes as usize]),
        size_bytes,
        sealed_with: arguments.number("key").map(|key| [key as u8; 32]),
    };
    let id = FileId(world.id());
    without_output(world.apply(Command::CreateFile { id, spec }))
}

/// `label-config settings label=stage:two`
pub(super) fn set_labels(world: &mut World, kind: FileKind, arguments: &Arguments) -> Answer {
    let id = world.state.find_file(kind, arguments.word(0))?.id;
    let labels = pairs(arguments.all("label"));
    without_output(world.apply(Command::LabelFile { id, labels }))
}

pub(super) fn remove(world: &mut World, kind: FileKind, arguments: &Arguments) -> Answer {
    let id = world.state.find_file(kind, arguments.word(0))?.id;
    without_output(world.apply(Command::RemoveFile { id }))
}

/// Removes a file that is in use, which no command of the cluster can do.
pub(super) fn lose(world: &mut World, kind: FileKind, arguments: &Arguments) -> Answer {
    let id = world.state.find_file(kind, arguments.word(0))?.id;
    world.state.remove_row(RowKey::File(id));
    Ok(String::new())
}
