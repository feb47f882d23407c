//! The state that all clients share: the engine and the progress of the append-only file.

use crate::engine::{Engine, Output};
use crate::limits::UNSAVED_REPLY_WAIT;
use crate::notify::Notify;
use crate::session::ClientId;
use guest_common::clock;
use std::cell::{Cell, RefCell, RefMut};
use std::collections::HashMap;
use std::rc::Rc;

/// The state that all clients share.
#[derive(Debug)]
pub struct Server {
    engine: RefCell<Engine>,
    clients: RefCell<HashMap<ClientId, Rc<Notify>>>,
    paused: Cell<bool>,
    /// The position up to which the journal is written to the file.
    pub written: Cell<u64>,
    /// The position up to which the file is synced to disk.
    pub synced: Cell<u64>,
    /// Notified when `written` or `synced` increases, and when a write of the file fails.
    pub progress: Notify,
    /// Notified when the append-only file must be written, synced or rewritten.
    pub aof_work: Notify,
}

impl Server {
    pub fn new(engine: Engine) -> Self {
        Self {
            engine: RefCell::new(engine),
            clients: RefCell::default(),
            paused: Cell::new(false),
            written: Cell::new(0),
            synced: Cell::new(0),
            progress: Notify::default(),
            aof_work: Notify::default(),
        }
    }

    /// Borrows the engine. The borrow must end before the next `await`.
    pub fn engine(&self) -> RefMut<'_, Engine> {
        self.engine.borrow_mut()
    }

    pub fn add_client(&self, client: ClientId) -> Rc<Notify> {
        let notify = Rc::new(Notify::default());
        self.clients.borrow_mut().insert(client, Rc::clone(&notify));
        notify
    }

    pub fn remove_client(&self, client: ClientId) {
        self.clients.borrow_mut().remove(&client);
        self.engine().disconnect(client);
    }

    /// Stops all changes of keys until [`Self::resume`].
    pub fn pause(&self) {
        self.paused.set(true);
    }

    pub fn resume(&self) {
        self.paused.set(false);
        for notify in self.clients.borrow().values() {
            notify.notify();
        }
    }

    pub fn is_paused(&self) -> bool {
        self.paused.get()
    }

    /// Wakes the tasks that have new work after commands have run.
    pub fn after_commands(&self) {
        let mut engine = self.engine();
        engine
            .refusals
            .take_lines()
            .into_iter()
            .for_each(guest_common::log::line);
        let woken = engine.take_woken();
        let has_aof_work = engine.journal.has_pending() || !engine.aof_requests.is_empty();
        drop(engine);

        if has_aof_work {
            self.aof_work.notify();
        }

        let clients = self.clients.borrow();
        for notify in woken.iter().filter_map(|client| clients.get(client)) {
            notify.notify();
        }
    }

    /// Records that the journal is written to the file up to `position`.
    pub fn written_to(&self, position: u64) {
        self.written.set(position);
        self.progress.notify();
    }

    /// Records that the file is synced to disk up to `position`.
    pub fn synced_to(&self, position: u64, now_ms: u64) {
        self.synced.set(self.synced.get().max(position));
        self.engine().stats.saved_at_ms = now_ms;
        self.progress.notify();
    }

    /// Waits until the writes that the output depends on are as durable as `appendfsync` requires.
    ///
    /// If the file cannot take the writes of this client, the output becomes errors.
    pub async fn until_durable(&self, client: ClientId, output: &mut Output) {
        let reached = if output.sync {
            &self.synced
        } else {
            &self.written
        };
        loop {
            let may_send = || self.engine().may_send(client, output, reached.get());
            let has_failed = || self.engine().write_error.is_some();
            self.progress
                .until(|| (may_send() || has_failed()).then_some(()))
                .await;
            if may_send() {
                return;
            }

            let waiting = self.progress.until(|| may_send().then_some(()));
            let is_saved = clock::timeout(UNSAVED_REPLY_WAIT, waiting).await.is_ok();
            if is_saved || self.engine().refuse_output(client, output) {
                return;
            }
        }
    }
}
