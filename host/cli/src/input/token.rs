//! Reads a token from standard input, so that it appears in no list of processes.
use std::io::{self, IsTerminal};

use anyhow::Context;
use minicloud_core::text;

const TOKEN_BYTES_MAX: u64 = 4 << 10;

/// Returns the argument, unless it is `-`.
pub(crate) fn read_token(argument: String) -> anyhow::Result<String> {
    let token = match argument.as_str() {
        "-" if io::stdin().is_terminal() => rpassword::prompt_password("Token: "),
        "-" => text::read(io::stdin(), TOKEN_BYTES_MAX),
        _ => Ok(argument),
    };
    Ok(token.context("cannot read the token")?.trim().to_owned())
}
