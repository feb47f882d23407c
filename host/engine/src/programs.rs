//! Runs a task whose image has programs. Its shell decides what runs, and each program is a new instance of the
//! interpreter, or of a compiled command. See `host/decisions/0051-an-image-with-programs-has-a-shell.md`.
//!
//! A service is ready when one of its programs serves or says so. Until then, an update keeps the old task.
mod restarts;
mod slots;
mod streams;

use std::net::Ipv4Addr;
use std::pin::pin;
use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use futures::stream::FuturesUnordered;
use futures::{FutureExt, StreamExt};
use minicloud_core::spec::Instances;
use minicloud_core::task::{Exit, LogStream};
use parking_lot::Mutex;
use tokio::sync::{mpsc, oneshot, watch};
use tokio::time::{Instant, sleep};

use crate::cpu::scheduler::Turn;
use crate::error::EngineError;
use crate::guest::capability::programs::{Invocation, Order, Program};
use crate::guest::capability::task::Ready;
use crate::guest::component::{Component, ComponentKind};
use crate::guest::store::TaskContext;
use crate::guest::{command, trap};
use crate::http::instance::{Ended, Serving, run_program};
use crate::http::server::Server;
use crate::limits::{INSTANCES_PER_TASK_MAX, PREPARATION_TIME_MAX, PROGRAM_READY_DELAY};
use crate::spec::RunSpec;
use crate::task::Gate;
use slots::Slots;
use streams::Streams;

/// The exit code of a program that has trapped, as for `abort`.
const TRAPPED: u8 = 134;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    Service,
    Job,
}

#[derive(Clone)]
pub(crate) struct Programs {
    context: Arc<TaskContext>,
    interpreter: Component,
    gate: Arc<OnceLock<Gate>>,
    draining: watch::Receiver<bool>,
    /// The trap of the program that has ended last, if it had one.
    trap: Arc<Mutex<Option<Exit>>>,
}

/// The last line of standard error, which usually says why a task did not start.
pub(crate) struct LastLine(Arc<Mutex<Vec<u8>>>);

impl Programs {
    pub(crate) fn new(
        context: Arc<TaskContext>,
        interpreter: Component,
        gate: Arc<OnceLock<Gate>>,
        draining: watch::Receiver<bool>,
    ) -> Programs {
        Programs {
            context,
            interpreter,
            gate,
            draining,
            trap: Arc::default(),
        }
    }

    pub(crate) async fn run(self, purpose: Purpose, last_line: LastLine, ready: Ready) -> Exit {
        let (context, lifecycle) = (&self.context, &self.context.lifecycle);
        if let Err(error) = context.unpack_root().await {
            ready.send(Err(error)).ok();
            return Exit::Stopped;
        }
        context.prepare_folders().await;

        lifecycle.await_ready(ready);
        if purpose == Purpose::Job || context.has_console() {
            lifecycle.report_ready();
        }
        let exit = match (self.supervise().await, self.trap.lock().take()) {
            (Exit::Failed { code }, Some(trap)) if code == i32::from(TRAPPED) => trap,
            (exit, _) => exit,
        };

        match (lifecycle.take_ready(), &exit) {
            (Some(ready), Exit::Failed { code }) => drop(ready.send(Err(last_line.error(*code)))),
            (Some(ready), Exit::Completed) => drop(ready.send(Ok(()))),
            _ => {}
        }
        exit
    }

    /// Returns when the shell has ended, or when the task stops and its programs have ended.
    async fn supervise(&self) -> Exit {
        let (sender, mut orders) = mpsc::unbounded_channel();
        self.context.orders.get_or_init(|| sender);
        let shell = self.interpreter.shell().expect("the image has programs");
        let turn = Turn::new();
        let shell = command::run_program(self.context.clone(), shell.clone(), turn.clone());
        // In a set, the shell is not polled whenever a server has a request.
        let mut shell = FuturesUnordered::from_iter([self.context.scheduler.run(turn, shell)]);

        let mut running = FuturesUnordered::<BoxFuture<'static, (u32, Result<u8, Exit>)>>::new();
        let mut slots = Slots::default();
        let mut output = FuturesUnordered::<BoxFuture<'static, ()>>::new();
        // A task that stops starts no further program. Its shell waits for this answer until the task ends.
        let mut _unanswered = None;
        let (mut draining, lifecycle) = (self.draining.clone(), &self.context.lifecycle);
        let (mut ready_timer, mut has_timer) = (pin!(sleep(PREPARATION_TIME_MAX)), true);
        loop {
            tokio::select! {
                biased;
                _ = draining.wait_for(|it| *it).map(drop), if running.is_empty() && slots.are_written() => return Exit::Stopped,
                Some(exit) = shell.next() => return exit,
                Some((number, ended)) = running.next() => {
                    match ended {
                        Ok(code) => slots.end(number, code),
                        Err(failure) => return failure,
                    }
                    if running.is_empty() && !lifecycle.is_stopping() {
                        lifecycle.forget_listener();
                    }
                }
                Some(()) = output.next() => slots.pass_output_on(),
                Some(order) = orders.recv() => match order {
                    Order::Start(_, answer) if lifecycle.is_stopping() => _unanswered = Some(answer),
                    Order::Start(mut program, answer) => {
                        let streams = Streams::take_from(&mut program);
                        let Some(number) = slots.add(streams.clone()) else { continue };
                        if program.is_last {
                            let due = ready_timer.deadline().min(Instant::now() + PROGRAM_READY_DELAY);
                            ready_timer.as_mut().reset(due);
                        }
                        running.push(self.clone().restarting(program, streams).map(move |it| (number, it)).boxed());
                        answer.send(number).ok();
                    }
                    Order::Wait(number, answer) => {
                        slots.wait(number, answer);
                        output.clear();
                        output.extend(slots.streaming().map(|it| async move { it.has_output().await }.boxed()));
                    }
                },
                () = &mut ready_timer, if has_timer => {
                    has_timer = false;
                    lifecycle.report_ready();
                }
            }
        }
    }

    /// Returns the exit code.
    async fn program(self, mut program: Program, streams: Streams) -> u8 {
        let name = program.args.first().map_or("", String::as_str);
        let code = self.interpreter.code_for(name);
        let is_command = matches!(code.kind(), ComponentKind::Command(_));
        // The file of a command names it in its first line, as a script names its interpreter.
        if is_command && program.args.len() > 1 {
            program.args.remove(0);
        }

        let invocation = Invocation {
            role: if program.is_last { "last" } else { "step" },
            input: streams.input,
            captured: streams.captured,
            program,
        };

        let component = code.invoked(invocation.clone());
        let exit = match is_command {
            true => self.command(component).await,
            false => self.interpret(component, &invocation).await,
        };

        let code = match &exit {
            Exit::Completed | Exit::Stopped => 0,
            Exit::Failed { code } => code.to_le_bytes()[0],
            Exit::Trapped { message, .. } => {
                let name = invocation.name();
                self.context
                    .log_error(&format!("minicloud: {name:.60} failed: {message}"));
                TRAPPED
            }
        };
        *self.trap.lock() = Some(exit).filter(|exit| matches!(exit, Exit::Trapped { .. }));
        code
    }

    async fn command(&self, command: Component) -> Exit {
        let turn = Turn::new();
        let running = command::run_program(self.context.clone(), command, turn.clone());
        self.context.scheduler.run(turn, running).await
    }

    async fn interpret(&self, interpreter: Component, invocation: &Invocation) -> Exit {
        match run_program(self.context.clone(), interpreter).await {
            Ok(Ended::Exit(code)) => Exit::Failed { code: code.into() },
            Ok(Ended::Serve(serving)) => self.serve(serving, invocation).await,
            Err(error) => trap::exit_of(Err(error), &self.context.memory),
        }
    }

    async fn serve(&self, serving: Box<Serving>, invocation: &Invocation) -> Exit {
        let spec = &self.context.spec;
        let of_program = (serving.instances_max > 0).then_some(serving.instances_max);
        let of_program =
            of_program.map(|count| Instances::AtMost(count.min(INSTANCES_PER_TASK_MAX)));
        let instances = spec.settings.instances.or(of_program);
        let interpreter = self.interpreter.code_for(invocation.name());
        let gate = self.gate.get_or_init(|| match interpreter.kind() {
            ComponentKind::Http(version) => Gate::of_server(spec, version, instances),
            ComponentKind::Command(_) => unreachable!("only an HTTP component serves"),
        });

        if let Some(timeout) = serving.limits().request_timeout() {
            self.context.timeout_of_program.get_or_init(|| timeout);
        }
        let server = Server {
            host: match serving.limits().is_local {
                true => Ipv4Addr::LOCALHOST,
                false => Ipv4Addr::UNSPECIFIED,
            },
            context: self.context.clone(),
            component: interpreter.invoked(Invocation {
                role: "further",
                ..invocation.clone()
            }),
            admission: gate.admission.clone(),
            draining: self.draining.clone(),
            port: match serving.port {
                0 => spec.http_port,
                own => own,
            },
        };
        let (listens, has_listened) = oneshot::channel();
        let reporting = async {
            if let Ok(Err(error)) = has_listened.await {
                self.context.log_error(&format!("minicloud: {error}"));
                return Some(Exit::Failed { code: 1 });
            }
            self.context.lifecycle.report_ready();
            None
        };

        let serving = server.run(Some(serving), listens);
        let (exit, failure) = tokio::join!(serving, reporting);
        failure.unwrap_or(exit)
    }
}

impl LastLine {
    pub(crate) fn watch(spec: &mut RunSpec) -> LastLine {
        let (last, log) = (Arc::<Mutex<Vec<u8>>>::default(), spec.log.clone());
        let kept = last.clone();
        spec.log = Arc::new(move |stream, line| {
            if stream == LogStream::Stderr && !line.trim_ascii().is_empty() {
                line.clone_into(&mut kept.lock());
            }
            log(stream, line);
        });
        LastLine(last)
    }

    fn error(&self, code: i32) -> EngineError {
        let line = String::from_utf8_lossy(&self.0.lock()).into_owned();
        let message = match line.trim() {
            "" => format!("exit code {code}"),
            line => format!("{line:.500} (exit code {code})"),
        };
        EngineError::StartFailed {
            message,
            backtrace: String::new(),
        }
    }
}
