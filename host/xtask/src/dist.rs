//! `cargo xtask dist`: builds the Debian package and the archive, with the files in `packaging`.
mod notices;

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};

use anyhow::{Context, bail, ensure};

use crate::{release, run, test};

const USAGE: &str =
    "usage: cargo xtask dist [--program FILE] [--out DIR], or cargo xtask dist --checksums";
/// That of Debian 12.
const GLIBC_MAX: (u32, u32) = (2, 36);
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "share/bash-completion/completions/minicloud"),
    ("zsh", "share/zsh/vendor-completions/_minicloud"),
    ("fish", "share/fish/vendor_completions.d/minicloud.fish"),
];

pub(crate) fn dist(args: &[String]) -> anyhow::Result<()> {
    let (mut program, mut out) = (None, run::target_dir().join("dist"));
    if args == ["--checksums"] {
        return complete(&out);
    }
    for pair in args.chunks(2) {
        match pair {
            [flag, path] if flag == "--program" => program = Some(std::path::absolute(path)?),
            [flag, path] if flag == "--out" => out = std::path::absolute(path)?,
            _ => bail!(USAGE),
        }
    }
    for tool in ["dpkg-deb", "objdump"] {
        ensure!(
            run::exists(tool),
            "'{tool}' is missing; install the packages dpkg and binutils"
        );
    }

    let program = program.map_or_else(tested_release, Ok)?;
    check_glibc(&program)?;
    let version = output(&program, &["--version"])?;
    let version = version.trim().trim_start_matches("minicloud ");

    remove_other_versions(&out, version)?;
    let work = out.join("work");
    let _ = fs::remove_dir_all(&work);
    fill(&program, &work.join("usr"))?;
    let files = [
        archive(&work, version, &out)?,
        package(&work, version, &out)?,
    ];
    fs::remove_dir_all(&work)?;

    eprintln!("{} are in {}", files.join(" and "), out.display());
    complete(&out)
}

/// The binary of a release is optimised unlike any other, so the tests on clusters run on it.
fn tested_release() -> anyhow::Result<PathBuf> {
    let program = release::release()?;
    test::with_program(&program)?;
    Ok(program)
}

/// A folder is one release. Only files that its checksums list are removed.
fn remove_other_versions(out: &Path, version: &str) -> anyhow::Result<()> {
    let sums = fs::read_to_string(out.join("SHA256SUMS")).unwrap_or_default();
    let own = [
        format!("minicloud-{version}-linux-"),
        format!("minicloud_{}_", version.replacen('-', "~", 1)),
    ];
    for (_, name) in sums.lines().filter_map(|line| line.split_once("  ")) {
        let is_package =
            name.starts_with("minicloud") && !name.contains('/') && out.join(name).exists();
        if is_package && !own.iter().any(|start| name.starts_with(start)) {
            fs::remove_file(out.join(name))?;
        }
    }
    Ok(())
}

/// Adds `install.sh`, and the checksums of all packages of the folder, also those from other machines.
fn complete(out: &Path) -> anyhow::Result<()> {
    let script = fs::read(run::root().join("packaging/install.sh"))?;
    write(&out.join("install.sh"), &script, 0o755)?;
    let sums = "sha256sum minicloud*.tar.gz minicloud*.deb install.sh >SHA256SUMS";
    run::program(text(out)?, "sh", &["-c", sums])
}

/// A binary needs the symbols of the C library on the machine that has built it.
fn check_glibc(program: &Path) -> anyhow::Result<()> {
    let headers = output(Path::new("objdump"), &["--private-headers", text(program)?])?;
    let needed = headers.split_whitespace().filter_map(|word| {
        let mut numbers = word.strip_prefix("GLIBC_")?.split('.');
        Some((numbers.next()?.parse().ok()?, numbers.next()?.parse().ok()?))
    });

    if let Some((major, minor)) = needed.max().filter(|needed| *needed > GLIBC_MAX) {
        bail!(
            "the binary needs glibc {major}.{minor}, which Debian 12 lacks; build it on Debian 12"
        );
    }
    Ok(())
}

/// Writes the files that go below `/usr`.
fn fill(program: &Path, usr: &Path) -> anyhow::Result<()> {
    write(&usr.join("bin/minicloud"), &fs::read(program)?, 0o755)?;
    for (from, to) in [
        (
            "packaging/minicloud.service",
            "lib/systemd/system/minicloud.service",
        ),
        ("packaging/sysusers.conf", "lib/sysusers.d/minicloud.conf"),
        ("LICENSE", "share/doc/minicloud/copyright"),
        ("CHANGELOG.md", "share/doc/minicloud/changelog"),
    ] {
        let content = fs::read(run::root().join(from)).context(from)?;
        write(&usr.join(to), &content, 0o644)?;
    }
    notices::write(&usr.join("share/doc/minicloud"))?;
    for (shell, to) in COMPLETIONS {
        write(
            &usr.join(to),
            output(program, &["completion", shell])?.as_bytes(),
            0o644,
        )?;
    }

    output(
        program,
        &["system", "manual", text(&usr.join("share/man/man1"))?],
    )?;
    let compress = "gzip -9n share/man/man1/* share/doc/minicloud/changelog share/doc/minicloud/notices && chmod -R u=rwX,go=rX ..";
    run::program(text(usr)?, "sh", &["-c", compress])
}

fn archive(work: &Path, version: &str, out: &Path) -> anyhow::Result<String> {
    let name = format!("minicloud-{version}-linux-{}", std::env::consts::ARCH);
    let (file, rename) = (
        format!("{name}.tar.gz"),
        format!("--transform=s,^usr,{name},"),
    );
    let path = out.join(&file);

    let owner = ["--owner=0", "--group=0", "--numeric-owner", "--sort=name"];
    let rest = [&rename, "-czf", text(&path)?, "usr"];
    run::program(text(work)?, "tar", &[owner, rest].concat())?;
    Ok(file)
}

fn package(work: &Path, version: &str, out: &Path) -> anyhow::Result<String> {
    let architecture = output(Path::new("dpkg"), &["--print-architecture"])?;
    let architecture = architecture.trim();
    // For dpkg, only a tilde sorts before the release.
    let version = version.replacen('-', "~", 1);
    let size = output(Path::new("du"), &["-sk", text(work)?])?;

    let source = run::root().join("packaging/debian");
    let control = fs::read_to_string(source.join("control"))?
        .replace("@VERSION@", &version)
        .replace("@ARCHITECTURE@", architecture)
        .replace("@SIZE@", size.split_whitespace().next().unwrap_or_default());
    write(&work.join("DEBIAN/control"), control.as_bytes(), 0o644)?;
    for script in ["postinst", "prerm", "postrm"] {
        let content = fs::read(source.join(script))?;
        write(&work.join("DEBIAN").join(script), &content, 0o755)?;
    }
    fs::set_permissions(work.join("DEBIAN"), fs::Permissions::from_mode(0o755))?;

    let file = format!("minicloud_{version}_{architecture}.deb");
    let path = out.join(&file);
    let options = ["--root-owner-group", "-Zzstd", "--build"];
    run::program(
        ".",
        "dpkg-deb",
        &[&options[..], &[text(work)?, text(&path)?]].concat(),
    )?;
    Ok(file)
}

fn write(path: &Path, content: &[u8], mode: u32) -> anyhow::Result<()> {
    fs::create_dir_all(path.parent().unwrap_or(path))?;
    fs::write(path, content).with_context(|| format!("cannot write {}", path.display()))?;
    Ok(fs::set_permissions(path, fs::Permissions::from_mode(mode))?)
}

fn output(program: &Path, args: &[&str]) -> anyhow::Result<String> {
    let program = text(program)?;
    run::output(program, args).with_context(|| format!("'{program} {}' has failed", args.join(" ")))
}

fn text(path: &Path) -> anyhow::Result<&str> {
    path.to_str().context("a path is not UTF-8")
}
