//! What a client sends to the bundled Redis server.
//!
//! The input runs twice: in one piece, and in pieces of a few bytes. The requests must be the same.
//! The journal of the server must be readable afterwards.
use redis::config::Config;
use redis::engine::Engine;
use redis::journal::Replay;
use redis::request::{Parser, Request};

const START_MS: u64 = 1_700_000_000_000;

pub fn run(input: &[u8]) {
    let requests = parse(input, input.len().max(1));
    assert_eq!(requests, parse(input, 3));

    let mut engine = Engine::new(Config::default(), START_MS);
    engine.journal.enable();
    let client = engine.connect("10.0.0.2:5000".into(), "10.0.0.1:6379".into(), START_MS);
    let client = client.unwrap();
    for (now_ms, request) in (START_MS..).step_by(100).zip(&requests) {
        engine.execute(client, request, now_ms);
        engine.take_blocked(client);
        engine.expire(now_ms);
        engine.take_output(client);
    }
    engine.disconnect(client);

    let journal = engine.journal.take_pending();
    let mut restored = Engine::new(Config::default(), START_MS);
    let mut replay = Replay::default();
    let apply = |request: Request| restored.replay(&request).unwrap();
    replay.feed(&journal, apply).unwrap();
    assert_eq!(replay.incomplete(), 0);
}

/// Returns the requests before the first error.
fn parse(input: &[u8], piece_bytes: usize) -> Vec<Request> {
    let mut parser = Parser::default();
    let mut requests = Vec::new();
    for piece in input.chunks(piece_bytes) {
        let mut buffer = parser.take_buffer(piece.len());
        buffer.extend(piece);
        parser.put_buffer(buffer);

        loop {
            match parser.next_request() {
                Ok(Some(request)) => requests.push(request),
                Ok(None) => break,
                Err(_) => return requests,
            }
        }
    }
    requests
}
