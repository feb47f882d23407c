//! A test program for the host that uses only the standard library. The first argument selects the
//! command to run.
//!
//! Results go to standard output. Errors go to standard error, and the exit code is then 1. WASI
//! 0.2 can report only success or failure, so the host sees each exit code other than 0 as 1.

#![expect(
    clippy::print_stdout,
    clippy::print_stderr,
    reason = "the tests read the output of this program"
)]

mod net;

use std::error::Error;
use std::process::ExitCode;
use std::time::Duration;

type Outcome = Result<(), Box<dyn Error>>;

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();

    match run(&words) {
        Ok(code) => code,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

fn run(words: &[&str]) -> Result<ExitCode, Box<dyn Error>> {
    match words {
        [] | ["hello"] => println!("hello"),
        ["args", rest @ ..] => println!("{rest:?}"),
        ["exit", code] => return Ok(ExitCode::from(code.parse::<u8>()?)),
        ["trap"] => std::process::abort(),
        ["panic"] => panic!("requested by the test"),
        ["spin"] => spin(),
        ["eat", mib] => eat(mib.parse()?)?,
        ["hold", kib] => {
            let _held = std::hint::black_box(vec![1_u8; kib.parse::<usize>()? << 10]);
            std::thread::sleep(Duration::from_secs(3600));
        }
        ["env"] => env(),
        ["cat", path] => print!("{}", std::fs::read_to_string(path)?),
        ["sleep-cat", ms, path] => {
            std::thread::sleep(Duration::from_millis(ms.parse()?));
            print!("{}", std::fs::read_to_string(path)?);
        }
        ["await", path] => {
            while !std::fs::exists(path)? {
                std::thread::sleep(Duration::from_millis(10));
            }
        }
        ["size", path] => println!("{} bytes", std::fs::metadata(path)?.len()),
        ["rename", from, to] => std::fs::rename(from, to)?,
        ["write", path, text] => std::fs::write(path, format!("{text}\n"))?,
        ["ls", path] => list(path)?,
        ["sleep", ms] => std::thread::sleep(Duration::from_millis(ms.parse()?)),
        ["stderr"] => eprintln!("to stderr"),
        ["tee"] => tee()?,
        ["lines", count] => {
            for number in 1..=count.parse::<u32>()? {
                println!("line {number}");
            }
        }
        ["time"] => println!("{}", std::time::SystemTime::UNIX_EPOCH.elapsed()?.as_secs()),
        words => net::run(words)?,
    }
    Ok(ExitCode::SUCCESS)
}

/// Copies standard input to standard output, and prints the number of bytes on standard error.
fn tee() -> Outcome {
    let count = std::io::copy(&mut std::io::stdin(), &mut std::io::stdout())?;
    eprint!("{count} bytes");
    Ok(std::io::Write::flush(&mut std::io::stdout())?)
}

fn spin() {
    println!("spinning");

    let mut turns = 0_u64;
    loop {
        turns = std::hint::black_box(turns.wrapping_add(1));
    }
}

/// Allocates `mib` MiB in steps of 1 MiB and writes to all of it. The error of a failed allocation
/// says how much memory was allocated before.
fn eat(mib: usize) -> Outcome {
    const MIB: usize = 1024 * 1024;
    let mut allocated: Vec<Vec<u8>> = Vec::new();

    for number in 0..mib {
        let mut block = Vec::new();
        if block.try_reserve_exact(MIB).is_err() {
            return Err(format!("no memory after {number} MiB").into());
        }
        block.resize(MIB, 1);
        allocated.push(std::hint::black_box(block));
    }

    println!("allocated {} MiB", allocated.len());
    Ok(())
}

fn env() {
    let mut variables: Vec<(String, String)> = std::env::vars().collect();
    variables.sort();
    for (name, value) in variables {
        println!("{name}={value}");
    }
}

fn list(path: &str) -> Outcome {
    let mut names: Vec<String> = Vec::new();
    for entry in std::fs::read_dir(path)? {
        names.push(entry?.file_name().to_string_lossy().into_owned());
    }

    names.sort();

    for name in names {
        println!("{name}");
    }
    Ok(())
}
