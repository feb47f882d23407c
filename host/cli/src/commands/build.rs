//! `build`: builds a component from source code or from a ready file, and imports it as an image.
mod report;

use std::path::PathBuf;

use clap::Args;
use minicloud_build::{Dockerfile, Options};
use minicloud_client::image::Reference;

use crate::image::build::{build, import};
use crate::local_node::connect;
use crate::local_node::data_dir::Choice;
use crate::terminal::output::say;

const EXAMPLES: &str = "\
Examples:
  minicloud build -t web:v1 .                      build the project here
  minicloud build -t 127.0.0.1:5000/web:v1 ./web   for 'minicloud push'
  minicloud build --plan .                         show what a build would do
  minicloud build -t hello hello.wat               import a .wasm or .wat file

PATH is a file, or a directory with a Dockerfile, with a project in Rust (Cargo.toml), Python
(pyproject.toml or requirements.txt), JavaScript (package.json), Go (go.mod) or Ruby (Gemfile), with
a site (index.html) or with migrations (*.sql).
For anything else, a minicloud.toml contains the build command:
  [build]
  command = \"jco componentize app.js --wit wit -o app.wasm\"
  output = \"app.wasm\"
  [image]
  concurrency = 4

The command finds the definitions of WASI and of minicloud's interfaces in $MINICLOUD_WIT/deps.";

#[derive(Args, Debug)]
#[command(after_help = EXAMPLES)]
pub(super) struct Build {
    /// Name of the image; can be repeated
    #[arg(short, long, value_name = "NAME[:TAG]", required_unless_present = "plan", value_parser = |text: &str| text.parse::<Reference>())]
    tag: Vec<Reference>,
    /// Set an ARG of the Dockerfile, and an environment variable for the build: NAME=VALUE, or NAME to copy it from the current
    /// environment
    #[arg(long, value_name = "NAME[=VALUE]", value_parser = build_arg)]
    build_arg: Vec<(String, String)>,
    /// Path to the Dockerfile [default: Dockerfile in PATH, if it exists]
    #[arg(short, long, value_name = "FILE")]
    file: Option<PathBuf>,
    /// Stage of the Dockerfile that becomes the image [default: the last one]
    #[arg(long, value_name = "STAGE")]
    target: Option<String>,
    /// Ignore the Dockerfile, and recognise the project by its other files
    #[arg(long, conflicts_with_all = ["file", "target"])]
    no_dockerfile: bool,
    /// Leave out a program or a line number of the Dockerfile, or a package; can be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    skip: Vec<String>,
    /// Suppress the build report, and print only the digest
    #[arg(short, long)]
    quiet: bool,
    /// Show what the build would do, and build nothing; this needs no node
    #[arg(long)]
    plan: bool,
    /// Directory with source code, or a WebAssembly file
    path: PathBuf,
}

impl Build {
    pub(super) async fn run(self, choice: &Choice) -> anyhow::Result<()> {
        let options = self.options()?;
        if self.plan {
            say!("{}", minicloud_build::plan(&self.path, &options)?);
            return Ok(());
        }

        let client = &connect::client(choice).await?;
        let built = build(client, &self.path, &options).await?;

        let mut digest = String::new();
        for reference in &self.tag {
            let image = import(client, reference, &self.path, &built).await?;
            digest = image.digest.to_string();
            if !self.quiet {
                let world = built.world(client.data_dir()).await?;
                say!("{}", report::text(reference, &image, &world));
            }
        }
        if self.quiet {
            say!("{digest}");
        }
        Ok(())
    }

    fn options(&self) -> anyhow::Result<Options> {
        let mut options = Options {
            args: self.build_arg.iter().cloned().collect(),
            ..Options::default()
        };
        (options.target, options.skip) = (self.target.clone(), self.skip.clone());
        options.dockerfile = match &self.file {
            Some(file) => Dockerfile::Path(std::path::absolute(file)?),
            None if self.no_dockerfile => Dockerfile::Ignored,
            None => Dockerfile::Usual,
        };
        Ok(options)
    }
}

/// Parses `NAME=VALUE`, or `NAME` with the value from the environment.
fn build_arg(text: &str) -> Result<(String, String), String> {
    let (name, value) = match text.split_once('=') {
        Some((name, value)) => (name, value.to_owned()),
        None => {
            let value = std::env::var(text)
                .map_err(|_| format!("the variable {text} is not set: use {text}=VALUE"))?;
            (text, value)
        }
    };
    if name.is_empty() || value.contains('\0') {
        return Err(format!("invalid variable '{text}': use NAME=VALUE"));
    }
    Ok((name.to_owned(), value))
}
