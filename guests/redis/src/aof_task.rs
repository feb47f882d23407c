//! The task that writes the journal to the append-only file, syncs the file and rewrites it.

use crate::aof_file::AofFile;
use crate::aof_rewrite::{rewrite, write};
use crate::config::AppendFsync;
use crate::dump::Dump;
use crate::engine::AofRequest;
use crate::limits::{REWRITE_BYTES_MIN, SYNC_INTERVAL, WRITE_RETRY};
use crate::run::now_ms;
use crate::server::Server;
use guest_common::{clock, log};
use std::cell::RefCell;
use std::rc::Rc;
use wasip3::cli::exit::exit_with_code;
use wasip3::filesystem::types::ErrorCode;
use wasip3::spawn_local;

/// Starts the task. With `appendfsync everysec`, the file is synced every second.
pub fn spawn(server: &Rc<Server>, file: AofFile) {
    let task = AofTask {
        server: Rc::clone(server),
        base_bytes: file.length(),
        file,
        rewrite_result: Rc::default(),
    };
    spawn_local(task.run());
    spawn_local(request_syncs(Rc::clone(server)));
}

/// Requests a sync every second, if there is unsynced data and `appendfsync` is `everysec`.
async fn request_syncs(server: Rc<Server>) {
    loop {
        clock::sleep(SYNC_INTERVAL).await;

        let mut engine = server.engine();
        let has_unsynced_data = server.synced.get() < server.written.get();
        if engine.config.append_fsync == AppendFsync::Everysec && has_unsynced_data {
            engine.aof_requests.push(AofRequest::Sync);
            drop(engine);
            server.aof_work.notify();
        }
    }
}

struct AofTask {
    server: Rc<Server>,
    file: AofFile,
    /// The length of the file when it was opened or last rewritten.
    base_bytes: u64,
    /// The result of a rewrite in the background, as soon as it has finished.
    rewrite_result: Rc<RefCell<Option<Result<AofFile, ErrorCode>>>>,
}

/// The next work of the task.
enum Work {
    Append(Append),
    /// Start to rewrite the file.
    StartRewrite,
    /// Replace the file with the rewritten one.
    FinishRewrite(Result<AofFile, ErrorCode>),
}

struct Append {
    bytes: Vec<u8>,
    /// The position of the journal after these bytes.
    position: u64,
    sync: Option<Sync>,
}

/// How the file is synced after an append.
enum Sync {
    /// The next append waits for the sync.
    Blocking,
    /// The sync runs in the background.
    Background,
}

impl AofTask {
    async fn run(mut self) {
        self.file.remove_temporary().await;
        loop {
            match self.server.aof_work.until(|| self.next_work()).await {
                Work::Append(append) => self.append(append).await,
                Work::StartRewrite => self.start_rewrite().await,
                Work::FinishRewrite(Ok(file)) => self.switch_to(file).await,
                Work::FinishRewrite(Err(code)) => self.rewrite_failed(code).await,
            }
        }
    }

    fn next_work(&self) -> Option<Work> {
        if let Some(result) = self.rewrite_result.borrow_mut().take() {
            return Some(Work::FinishRewrite(result));
        }

        let mut engine = self.server.engine();
        let mut requests = engine.aof_requests.iter();
        if let Some(at) = requests.position(|request| *request == AofRequest::Rewrite) {
            engine.aof_requests.remove(at);
            return Some(Work::StartRewrite);
        }

        // All remaining requests are for a sync.
        let sync_requested = !std::mem::take(&mut engine.aof_requests).is_empty();
        let bytes = engine.journal.take_pending();
        let position = engine.journal.end();
        let always = engine.config.append_fsync == AppendFsync::Always;
        let sync = if always && position > self.server.synced.get() {
            Some(Sync::Blocking)
        } else if sync_requested {
            Some(Sync::Background)
        } else {
            None
        };

        if bytes.is_empty() && sync.is_none() {
            return None;
        }
        Some(Work::Append(Append {
            bytes,
            position,
            sync,
        }))
    }

    async fn append(&mut self, append: Append) {
        self.append_bytes(append.bytes).await;
        self.server.written_to(append.position);

        match append.sync {
            Some(Sync::Blocking) => self.sync(append.position).await,
            Some(Sync::Background) => self.sync_in_background(append.position),
            None => {}
        }

        let length = self.file.length();
        let mut engine = self.server.engine();
        engine.stats.file_bytes = length;
        if length >= REWRITE_BYTES_MIN.max(2 * self.base_bytes) && !engine.stats.rewriting {
            engine.aof_requests.push(AofRequest::Rewrite);
        }
    }

    /// Appends bytes and retries until this succeeds. Until then, the commands in these bytes get
    /// no reply other than an error, and further write commands are rejected.
    async fn append_bytes(&mut self, mut bytes: Vec<u8>) {
        while !bytes.is_empty() {
            if let Err(code) = self.file.append(&mut bytes).await {
                self.report_failure("write", code).await;
                if let Err(code) = self.file.repair().await {
                    self.report_failure("truncate", code).await;
                }
            }
        }

        if self.server.engine().write_error.take().is_some() {
            log::line("The append-only file can be written again");
        }
    }

    /// Records an error and waits before the next attempt.
    async fn report_failure(&self, action: &str, code: ErrorCode) {
        let reason = match code {
            ErrorCode::InsufficientSpace | ErrorCode::Quota => {
                "No space left on device; raise the size of the volume, or free its disk".to_owned()
            }
            code => format!("{code:?}"),
        };
        let earlier = self.server.engine().write_error.replace(reason.clone());
        if earlier.as_ref() != Some(&reason) {
            log::line(format_args!(
                "Cannot {action} the append-only file: {reason}"
            ));
        }

        self.server.progress.notify();
        clock::sleep(WRITE_RETRY).await;
    }

    /// Syncs the file to disk and waits for it.
    ///
    /// If this fails, the server exits. The operating system may have dropped the data that it
    /// could not write, so a second sync could succeed without writing it. All acknowledged writes
    /// are on disk.
    async fn sync(&self, position: u64) {
        if let Err(code) = self.file.handle().sync_data().await {
            log::line(format_args!(
                "fatal: cannot sync the append-only file: {code:?}"
            ));
            exit_with_code(1);
        }
        self.server.synced_to(position, now_ms());
    }

    /// Syncs the file to disk while clients continue.
    fn sync_in_background(&self, position: u64) {
        let server = Rc::clone(&self.server);
        let file = self.file.handle();
        spawn_local(async move {
            match file.sync_data().await {
                Ok(()) => server.synced_to(position, now_ms()),
                Err(code) => log::line(format_args!("Cannot sync the append-only file: {code:?}")),
            }
        });
    }

    async fn start_rewrite(&mut self) {
        self.server.engine().stats.rewriting = true;
        let file = match self.file.create_temporary().await {
            Ok(file) => file,
            Err(code) => return self.rewrite_failed(code).await,
        };
        log::line("Rewriting the append-only file");

        let server = Rc::clone(&self.server);
        let result = Rc::clone(&self.rewrite_result);
        spawn_local(async move {
            let outcome = rewrite(&server, file).await;
            *result.borrow_mut() = Some(outcome);
            server.aof_work.notify();
        });
    }

    /// Writes the last changes to the new file and replaces the old file with it. Clients are
    /// paused meanwhile.
    ///
    /// The pending bytes of the journal are in these changes, so they are appended to the old file
    /// only if the switch fails.
    async fn switch_to(&mut self, mut file: AofFile) {
        self.server.pause();
        let (pending, position) = {
            let mut engine = self.server.engine();
            (engine.journal.take_pending(), engine.journal.end())
        };

        match self.complete(&mut file).await {
            Ok(()) => {
                self.server.engine().journal.switch_file();
                self.file = file;
                self.server.written_to(position);
                self.server.synced_to(position, now_ms());
                log::line(format_args!(
                    "Rewrote the append-only file: {} bytes",
                    self.file.length()
                ));
                self.end_rewrite();
                self.server.resume();
            }
            Err(code) => {
                // The append can take until the volume has room again.
                drop(file);
                self.rewrite_failed(code).await;
                self.server.resume();
                self.append(Append {
                    bytes: pending,
                    position,
                    sync: Some(Sync::Blocking),
                })
                .await;
            }
        }
    }

    /// Writes the last changes to the new file and renames it.
    async fn complete(&self, file: &mut AofFile) -> Result<(), ErrorCode> {
        let changes = Dump::of_changes(&mut self.server.engine());
        write(&self.server, file, changes).await?;
        self.file.replace_with(file).await
    }

    async fn rewrite_failed(&mut self, code: ErrorCode) {
        log::line(format_args!(
            "Cannot rewrite the append-only file: {code:?}"
        ));
        self.file.remove_temporary().await;
        self.end_rewrite();
    }

    fn end_rewrite(&mut self) {
        // Without this, a failed rewrite would start again immediately.
        self.base_bytes = self.file.length();

        let mut engine = self.server.engine();
        engine.stats.rewriting = false;
        engine.stats.file_bytes = self.file.length();
        for keys in &mut engine.databases {
            keys.stop_tracking();
        }
    }
}
