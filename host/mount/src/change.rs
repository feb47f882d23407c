//! The steps before a change to a mounted folder, in the one order in which no writer blocks another for long.
use std::fs::File;
use std::io;

use crate::{Effect, Entry, Grant, Need, Recorder, Recording};

/// Permits one change. Keep it until the change is done, and drop it if the change has no effect.
#[must_use]
pub struct Change<'a> {
    recording: Option<Box<dyn Recording + 'a>>,
    _grant: Option<Grant<'a>>,
}

impl<'a> Change<'a> {
    /// Waits for the copies, takes the space, and begins the recording. Only a volume has a `recorder`.
    ///
    /// The copies can be away for hours. A grant during that time would block the next measurement, whose
    /// writer could then not be cancelled.
    pub fn begin(
        recorder: Option<&'a dyn Recorder>,
        need: Need,
        take_space: impl FnOnce() -> io::Result<Option<Grant<'a>>>,
    ) -> io::Result<Change<'a>> {
        if let Some(recorder) = recorder {
            recorder.wait_for_room()?;
        }
        let grant = take_space()?;
        let recording = recorder.map(|recorder| recorder.begin(need));

        Ok(Change {
            recording: recording.transpose()?,
            _grant: grant,
        })
    }

    /// See [`Recording::inspect`].
    pub fn inspect(&mut self, file: &File) {
        if let Some(recording) = &mut self.recording {
            recording.inspect(file);
        }
    }

    /// See [`Recording::inspect_entry`].
    pub fn inspect_entry(&mut self, at: Entry<'_>) {
        if let Some(recording) = &mut self.recording {
            recording.inspect_entry(at);
        }
    }

    pub fn done(self, effect: Effect<'_>) {
        if let Some(recording) = self.recording {
            recording.finish(effect);
        }
    }
}
