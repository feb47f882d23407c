//! The programs `upper`, `fail CODE`, `trap`, `head FILE COUNT` and `serve PORT`.
#![cfg(target_family = "wasm")]
#![expect(unsafe_code, reason = "the generated bindings")]
use std::fs::File;
use std::io::{self, Read, Write};

use wasip2::http::types::{
    Fields, IncomingRequest, OutgoingBody, OutgoingResponse, ResponseOutparam,
};

wit_bindgen_rust_macro::generate!({
    inline: "
        package test:programs;
        world interpreter {
            record server { port: u16, instances: u32 }
            variant outcome { exit(u8), serve(server) }
            export start: func() -> outcome;
        }",
    runtime_path: "wasip3::wit_bindgen::rt",
});

struct Programs;
export!(Programs);
wasip2::http::proxy::export!(Programs);

impl Guest for Programs {
    fn start() -> Outcome {
        run().unwrap_or_else(|error| {
            writeln!(io::stderr(), "{error}").ok();
            Outcome::Exit(1)
        })
    }
}

fn run() -> Result<Outcome, Box<dyn std::error::Error>> {
    let args = wasip2::cli::environment::get_arguments();
    match Vec::from_iter(args.iter().map(String::as_str))[..] {
        ["upper"] => {
            io::stdout().write_all(io::read_to_string(io::stdin())?.to_uppercase().as_bytes())?
        }
        ["fail", code] => {
            writeln!(io::stderr(), "it has failed")?;
            return Ok(Outcome::Exit(code.parse()?));
        }
        ["head", path, count] => {
            let mut bytes = Vec::new();
            File::open(path)?
                .take(count.parse()?)
                .read_to_end(&mut bytes)?;
            writeln!(io::stdout(), "{bytes:?}")?;
        }
        ["serve", port] => {
            let port = port.parse()?;
            return Ok(Outcome::Serve(Server { port, instances: 2 }));
        }
        _ => std::process::abort(),
    }
    io::stdout().flush()?;
    Ok(Outcome::Exit(0))
}

/// Answers with the file that the path names.
impl wasip2::exports::http::incoming_handler::Guest for Programs {
    fn handle(request: IncomingRequest, outparam: ResponseOutparam) {
        let path = request.path_with_query().unwrap_or_default();
        let content = std::fs::read(path).unwrap_or_default();
        let length = (
            "content-length".to_owned(),
            content.len().to_string().into(),
        );
        let response = OutgoingResponse::new(Fields::from_list(&[length]).expect("it is valid"));
        let body = response.body().expect("this is the first call");
        ResponseOutparam::set(outparam, Ok(response));

        let stream = body.write().expect("this is the first call");
        stream.blocking_write_and_flush(&content).ok();
        drop(stream);
        OutgoingBody::finish(body, None).ok();
    }
}
