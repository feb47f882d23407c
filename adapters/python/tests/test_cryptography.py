"""What stops the compilation of cryptography. `tests/e2e/write/applications/cryptography.rs` tests its result."""

import hashlib
import json
import os
from unittest import mock

from builder import cargo, cryptography
from builder.errors import Obstacles
from builder.releases import Refusal

from . import FolderTest, test_dependencies

OLDEST, NEWEST = cryptography.VERSIONS[0], cryptography.VERSIONS[-1]


class ObstaclesTest(test_dependencies.IndexTest):
    def setUp(self):
        super().setUp()
        self.wheel("cffi", ["cffi/__init__.py"])
        for version in ("46.0.7", OLDEST, "51.0.0", "99.0.0"):
            self.wheel("cryptography", ["cryptography/__init__.py"], version=version, requires=["cffi"])
        self.wheel("pyopenssl", ["OpenSSL/__init__.py"], requires=["cryptography"])

    def obstacles(self, *lines, programs=None, goal="snapshot", **variables):
        """The machine has only these programs, which are scripts for the shell."""
        folder = self.folder({name: f"#!/bin/sh\n{script}\n" for name, script in (programs or {}).items()})
        for path in folder.iterdir():
            path.chmod(0o755)
        with mock.patch.dict(os.environ, PATH=str(folder), **variables), self.assertRaises(Obstacles) as caught:
            self.install(*lines, goal=goal)
        return dict(caught.exception.items)

    def test_another_version_needs_consent(self):
        for own, offered in (("46.0.7", OLDEST), ("51.0.0", "51.0.1"), ("99.0.0", NEWEST)):
            found = self.obstacles(f"cryptography=={own}")
            self.assertEqual([*found], ["cryptography"])
            self.assertIn(f"require cryptography {offered} instead of cryptography {own}", found["cryptography"])

        found = self.obstacles("cryptography==46.0.7", MINICLOUD_OTHER_VERSIONS="cryptography")
        self.assertIn("must be compiled", found["cryptography"])

    def test_one_message_has_all_tools_and_pyopenssl(self):
        found = self.obstacles("pyopenssl", f"cryptography=={OLDEST}")
        self.assertEqual([*found], ["cryptography", "pyopenssl"])
        self.assertRegex(found["cryptography"], "C compiler.*make.*Perl.*install Rust.*target add wasm32-wasip2")

    def test_a_check_names_the_tools_together_with_the_version(self):
        self.assertIn("install Rust", self.obstacles(f"cryptography=={OLDEST}", goal="check")["cryptography"])
        found = self.obstacles("cryptography==46.0.7", goal="check")
        self.assertRegex(found["cryptography"], "OTHER_VERSIONS=cryptography; it also must be compiled .*install Rust")

    def test_an_old_toolchain_without_the_target(self):
        programs = dict.fromkeys([*cryptography.PROGRAMS, "cargo"], "") | {"rustc": "echo rustc 1.80.1"}
        found = self.obstacles(f"cryptography=={OLDEST}", programs=programs)
        self.assertRegex(found["cryptography"], "machine: update Rust .*, and run 'rustup target add [^ ]*'$")


class CargoTest(FolderTest):
    def test_a_crate_must_have_its_hash(self):
        sha256 = hashlib.sha256(b"the archive").hexdigest()
        registry = {
            ".cargo/config.toml": 'source.crates-io.replace-with = "own"\nsource.own.directory = "registry"',
            "registry/tea/Cargo.toml": '[package]\nname = "tea"\nversion = "1.0.0"',
            "registry/tea/src/lib.rs": "// tea",
            "registry/tea/.cargo-checksum.json": json.dumps({"files": {}, "package": sha256}),
        }
        source = cargo.source_of(self.folder(registry), "tea", "1.0.0", sha256)
        self.assertEqual((source / "src/lib.rs").read_text(), "// tea")

        for version, message in (("1.0.0", "expected hash"), ("2.0.0", "failed to select a version")):
            self.assertRaisesRegex(Refusal, message, cargo.source_of, self.folder(registry), "tea", version, "0" * 64)

    def test_build_scripts_get_no_arguments_or_flags(self):
        variables = {"SECRET_KEY": "a", "RUSTFLAGS": "b", "OPENSSL_DIR": "c", "https_proxy": "d", "CARGO_HOME": "e"}
        with mock.patch.dict(os.environ, variables, clear=True):
            self.assertEqual(sorted(cargo.environment()), ["CARGO_HOME", "https_proxy"])
