//! The arguments, variables, streams and mounts of a new instance.
use std::sync::Arc;

use minicloud_core::task::LogStream;
use wasmtime_wasi::cli::StdoutStream;
use wasmtime_wasi::{WasiCtx, WasiCtxBuilder};

use super::TaskContext;
use crate::error::EngineError;
use crate::guest::capability::logs::LogWriter;
use crate::guest::capability::programs::{Invocation, Target};
use crate::guest::capability::volumes;

impl TaskContext {
    pub(super) fn wasi(&self, invocation: Option<&Invocation>) -> Result<WasiCtx, EngineError> {
        let mut builder = WasiCtx::builder();
        if let Some(console) = &self.console {
            builder.stdin(console.input());
        }
        match invocation {
            Some(invocation) => self.add_program(&mut builder, invocation),
            None => self.add_task(&mut builder),
        }

        volumes::mount(&mut builder, &self.folders, &self.spec)?;
        Ok(builder.build())
    }

    fn add_task(&self, builder: &mut WasiCtxBuilder) {
        let spec = &self.spec;
        builder.stdout(self.stream(LogStream::Stdout));
        builder.stderr(self.stream(LogStream::Stderr));
        builder.arg(&spec.service).args(&spec.args);

        if !spec.env.contains_key("HOSTNAME") {
            builder.env("HOSTNAME", &spec.hostname);
        }
        for (name, value) in &spec.env {
            builder.env(name, value);
        }
    }

    fn add_program(&self, builder: &mut WasiCtxBuilder, invocation: &Invocation) {
        let program = &invocation.program;
        builder.args(&program.args).envs(&program.env);
        builder.env("MINICLOUD_PROGRAM", invocation.role);
        if self.spec.settings.instances.is_some() {
            builder.env("MINICLOUD_INSTANCES", "1");
        }
        builder.initial_cwd(&program.folder);
        if let Some(input) = &invocation.input {
            builder.stdin(input.clone());
        }

        let stream = |target, index: usize| -> Arc<dyn StdoutStream + Sync> {
            match target {
                Target::Output => self.stream(LogStream::Stdout),
                Target::Errors => self.stream(LogStream::Stderr),
                Target::Discard => Arc::new(std::io::empty()),
                Target::Capture => Arc::new(invocation.captured[index].clone()),
            }
        };
        builder.stdout(stream(program.output, 0));
        builder.stderr(stream(program.errors, 1));
    }

    fn stream(&self, stream: LogStream) -> Arc<dyn StdoutStream + Sync> {
        let log = LogWriter::new(stream, self.output.clone());
        match &self.console {
            Some(console) => Arc::new(console.output(stream, log)),
            None => Arc::new(log),
        }
    }
}
