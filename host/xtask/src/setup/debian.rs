//! The programs of Debian that tests use. They are the only thing that is installed outside the
//! repository, so the user sees their names first.
use std::io::IsTerminal;

use crate::run;

/// The client programs that tests use, and their Debian packages.
const CLIENTS: &[(&str, &str)] = &[
    ("chromium", "chromium"),
    ("chromedriver", "chromium-driver"),
    ("certutil", "libnss3-tools"),
    ("curl", "curl"),
    ("dig", "dnsutils"),
    ("redis-cli", "redis-tools"),
    ("redis-server", "redis-server"),
    ("h2load", "nghttp2-client"),
    ("httping", "httping"),
    ("ip", "iproute2"),
    ("iptables", "iptables"),
    ("faketime", "faketime"),
    ("mkfs.ext4", "e2fsprogs"),
    ("jq", "jq"),
    ("shellcheck", "shellcheck"),
    ("skopeo", "skopeo"),
    ("docker-registry", "docker-registry"),
    ("nginx", "nginx"),
    ("openssl", "openssl"),
    ("pebble", "pebble"),
    ("prometheus", "prometheus"),
    ("puma", "puma"),
    ("rubocop", "rubocop"),
    ("bundle", "ruby-bundler"),
    ("strace", "strace"),
    ("wget", "wget"),
    ("wrk", "wrk"),
    ("zsh", "zsh"),
    ("fish", "fish"),
    ("tcsh", "tcsh"),
];

/// The gems that tests serve, and their packages.
const GEMS: [(&str, &str); 3] = [
    ("nokogiri", "ruby-nokogiri"),
    ("redis", "ruby-redis"),
    ("sinatra", "ruby-sinatra"),
];

/// The packages that are missing, and that may be installed.
pub(crate) struct MissingPackages(Vec<&'static str>);

impl MissingPackages {
    /// Names the missing packages. On a terminal, asks whether to install them.
    pub(crate) fn find() -> anyhow::Result<MissingPackages> {
        let missing = CLIENTS.iter().filter(|(program, _)| !run::exists(program));
        let installed = run::output("gem", &["list", "--no-versions"]).unwrap_or_default();
        let gems = GEMS
            .iter()
            .filter(|(gem, _)| !installed.lines().any(|it| it == *gem));
        let (programs, packages): (Vec<_>, Vec<_>) = missing.chain(gems).copied().unzip();
        if packages.is_empty() {
            return Ok(MissingPackages(packages));
        }

        let is_root = run::output("id", &["-u"]).as_deref() == Some("0");
        if is_root && run::exists("apt-get") {
            eprintln!(
                "The tests need these Debian packages: {}",
                packages.join(" ")
            );
            if may_install()? {
                return Ok(MissingPackages(packages));
            }
        }

        eprintln!(
            "Tests that need these programs will be skipped: {}\nTo install them on Debian, run: sudo apt-get install --no-install-recommends {}",
            programs.join(", "),
            packages.join(" ")
        );
        Ok(MissingPackages(Vec::new()))
    }

    /// Like [`MissingPackages::find`], for packages that only some tests need.
    pub(crate) fn ask_for(packages: &[&'static str]) -> anyhow::Result<MissingPackages> {
        eprintln!(
            "The tests need these Debian packages: {}",
            packages.join(" ")
        );
        anyhow::ensure!(may_install()?, "the packages are not installed");
        Ok(MissingPackages(packages.to_vec()))
    }

    pub(crate) fn install(self) -> anyhow::Result<()> {
        if self.0.is_empty() {
            return Ok(());
        }

        run::program(".", "apt-get", &["-qq", "update"])?;
        let install = [
            "DEBIAN_FRONTEND=noninteractive",
            "apt-get",
            "-qq",
            "install",
            "--yes",
            "--no-install-recommends",
        ];
        run::quietly("env", &[&install[..], &self.0].concat())
    }
}

fn may_install() -> anyhow::Result<bool> {
    if !std::io::stdin().is_terminal() || run::is_ci() {
        return Ok(true);
    }

    eprint!("Install them? [y/N] ");
    let mut answer = String::new();
    std::io::stdin().read_line(&mut answer)?;
    Ok(matches!(answer.trim().to_lowercase().as_str(), "y" | "yes"))
}
