//! The development commands `cargo xtask demo | build | check | test | sim | nemesis | fuzz | release | dist | bench |
//! docs | advisories | platforms | old-versions | guests | sqlite`. All except `check` install what they need.
//!
//! This package does not depend on the other ones, so it builds within a second on a fresh machine.
mod bench;
mod cargo_message;
mod check;
mod demo;
mod dist;
mod docs;
mod fuzz;
mod lints;
mod nemesis;
mod old_version;
mod optimised_compiler;
mod platforms;
mod projects;
mod release;
mod report;
mod run;
mod setup;
mod sim;
mod test;
mod test_programs;

use anyhow::bail;

const HELP: &str = "usage: cargo xtask COMMAND

  demo [ARGS]     build what DockerCoins needs, and run 'minicloud demo ARGS'
  build           build all of minicloud, without optimisation
  check           check format and lints, and test the packages that changed
  test [--full]   check format and lints, and run the tests; --full also runs all parts
  test --part NAME [FILTER...]
                  run one part of the slow tests: python, languages, templates, upgrade, faults, install,
                  load, platforms, models or checks
  test --program FILE
                  run the tests on clusters with another binary
  test TARGET [FILTER...]
                  run one test target, such as e2e, or the unit tests for 'lib'
  sim [volumes] [--seeds N] [--from S]
                  simulate a cluster with many faults 1,000 times, or the copies of a volume 20,000 times
  nemesis [NAME]  cause faults on real nodes, in all scenarios or in those with NAME in their name;
                  this needs root
  fuzz [--seconds N] [TARGET...]
                  run all fuzz targets or the named ones, each for 10 minutes or N seconds
  release         build the fastest binary, with profile-guided optimisation
  dist [--program FILE] [--out DIR]
                  test that binary, and pack it or FILE as a .deb and a .tar.gz
  dist --checksums
                  list the packages of several machines in one SHA256SUMS
  bench [ARGS]    measure the speed and size of that binary
  docs            build the manual into a site, and check its links
  advisories      look for known vulnerabilities in the dependencies; this needs the internet
  platforms arm64 | macos | without-node
                  build the binary for arm64, check the types for macOS, or build its command line for Linux
  old-versions    build the earlier releases that the tests of upgrades use
  guests          build only the web page and the guests
  sqlite          build and lint the guests that contain SQLite";

fn main() {
    if let Err(error) = dispatch() {
        if !error.is::<report::Reported>() {
            eprintln!("error: {error:#}");
        }
        std::process::exit(1);
    }
}

fn dispatch() -> anyhow::Result<()> {
    let args: Vec<String> = std::env::args().skip(1).collect();
    let rest = args.get(1..).unwrap_or_default();
    match args.first().map(String::as_str) {
        Some("demo") => demo::demo(rest),
        Some("build") => demo::build(),
        Some("check") => check::check(rest),
        Some("test") => test::test(rest),
        Some("sim") => sim::sim(rest),
        Some("nemesis") => nemesis::nemesis(rest),
        Some("platforms") => platforms::platforms(rest),
        Some("fuzz") => fuzz::fuzz(rest),
        Some("release") => {
            eprintln!("The binary is {}", release::release()?.display());
            Ok(())
        }
        Some("dist") => dist::dist(rest),
        Some("bench") => bench::bench(rest),
        Some("docs") => docs::docs(),
        Some("advisories") => lints::advisories(),
        Some("old-versions") => old_version::old_versions(),
        Some("guests") => setup::guests(),
        Some("sqlite") => setup::sqlite(),
        Some("help" | "--help" | "-h") | None => {
            eprintln!("{HELP}");
            Ok(())
        }
        Some(other) => bail!("unknown command '{other}'\n{HELP}"),
    }
}
