//! The exports of the component, and the loop of steps.
use std::io::Write;

use guest_io::events::Events;
use guest_io::operations::{Completion, Output};
use wasip3::cli::environment;
use wasip3::http::types::{ErrorCode, Request, Response};

use crate::commands::{self, Next};
use crate::{message, requests};
use bindings::minicloud::ruby::interpreter;

/// Ruby expects a zero byte at the end of each of these.
const OPTIONS: [&str; 5] = [
    "ruby\0",
    "-EUTF-8\0",
    "--disable=gems,rubyopt\0",
    "-e\0",
    "nil\0",
];
const BOOT: &str = "load '/.image/.minicloud/ruby/runtime/minicloud/boot.rb'; Minicloud::Host\0";
const METHOD: &str = "step\0";

#[expect(unsafe_code, reason = "the generated bindings use raw pointers")]
pub mod bindings {
    wit_bindgen_rust_macro::generate!({
        path: ["../../wit", "../../adapters/ruby/interpreter.wit"],
        inline: "
            package minicloud:ruby-engine;
            world engine {
                import minicloud:task/lifecycle@0.1.0;
                import minicloud:ruby/interpreter;
                export start: async func() -> u16;
            }",
        world: "minicloud:ruby-engine/engine",
        runtime_path: "wasip3::wit_bindgen::rt",
        generate_all,
    });

    use super::Engine;
    export!(Engine);
}

struct Engine;
wasip3::http::service::export!(Engine);

#[derive(Default)]
struct Steps {
    events: Events,
    /// The messages for the next step.
    results: Vec<u8>,
}

impl bindings::Guest for Engine {
    /// Returns when the program serves an application. Otherwise, the program ends through `exit`.
    async fn start() -> u16 {
        interpreter::start(&OPTIONS.map(str::to_owned), BOOT, METHOD);

        let (mut steps, folder) = (Steps::default(), environment::get_initial_cwd());
        let mut words = vec!["0".to_owned(), String::new(), folder.unwrap_or_default()];
        words.extend(environment::get_arguments());
        let fields = Vec::from_iter(words.iter().map(String::as_bytes));
        message::encode(&fields, &mut steps.results);

        let port = steps.until_serving().await;
        wasip3::spawn_local(async move {
            steps.until_serving().await;
            fail("a program can serve only one application");
        });
        port
    }
}

impl wasip3::exports::http::handler::Guest for Engine {
    async fn handle(request: Request) -> Result<Response, ErrorCode> {
        requests::answer(request).await
    }
}

impl Steps {
    async fn until_serving(&mut self) -> u16 {
        loop {
            // Ruby would not free an empty list.
            if self.results.is_empty() {
                message::encode(&[b"-1", b""], &mut self.results);
            }
            let output = interpreter::step(&std::mem::take(&mut self.results));
            let (mut rest, mut next) = (&output[..], None);
            while let Some(fields) = message::decode(&mut rest) {
                next = commands::run(&fields).unwrap_or_else(|| fail("a command is invalid"));
            }

            match next {
                Some(Next::Serve(port)) => return port,
                Some(Next::Wait(due_ms)) => {
                    for completion in self.events.next(due_ms).await {
                        self.add(completion);
                    }
                }
                None => fail("its interpreter has failed"),
            }
        }
    }

    /// The message has the number of the operation, its error, and its values.
    fn add(&mut self, Completion { id, outcome }: Completion) {
        let (error, values) = match outcome {
            Err(error) => (error, Vec::new()),
            Ok(Output::Nothing) => (String::new(), Vec::new()),
            Ok(Output::Bytes(bytes)) => (String::new(), vec![bytes]),
            Ok(Output::Handle(handle)) => (String::new(), vec![handle.to_string().into()]),
            Ok(Output::Texts(texts)) => {
                (String::new(), texts.into_iter().map(Into::into).collect())
            }
        };

        let id = id.to_string();
        let mut fields = vec![id.as_bytes(), error.as_bytes()];
        fields.extend(values.iter().map(Vec::as_slice));
        message::encode(&fields, &mut self.results);
    }
}

pub fn exit(code: u8) -> ! {
    wasip3::cli::exit::exit_with_code(code);
    unreachable!("the host has ended the instance")
}

fn fail(reason: &str) -> ! {
    writeln!(std::io::stderr(), "minicloud: Ruby ends, because {reason}").ok();
    exit(1)
}
