"""Converting libraries for Emscripten, and consent to other versions."""

import os
import unittest
import zipfile
from unittest import mock

import wasmtime
from builder import emscripten, ports, wasm
from builder.errors import Obstacles

from . import test_dependencies

HANDLERS = """(module
  (@dylink.0 (mem-info))
  (import "env" "__cpp_exception" (tag $panic (param i32)))
  (func (export "pick") (param i32) (result i32)
    block $out (result i32)
      try (result i32)
        try
          (if (i32.eq (local.get 0) (i32.const 6)) (then (throw $panic (i32.const 7))))
          (drop (f64.const 0x1.9191919191919p+1))
          (drop (br_if $out (i32.const 25) (local.get 0)))
        delegate 0
        i32.const 2
      catch $panic
        try nop catch_all rethrow 0 end
      catch_all
        i32.const 3
      end
    end))"""


def assembled(text):
    return bytes(wasmtime.wat2wasm(text))


class ConversionTest(unittest.TestCase):
    def test_handlers_are_dropped_and_a_throw_traps(self):
        store = wasmtime.Store()
        module = wasmtime.Module(store.engine, emscripten.convert(assembled(HANDLERS), "own"))
        pick = wasmtime.Instance(store, module, []).exports(store)["own.pick"]

        self.assertEqual([pick(store, 0), pick(store, 1)], [2, 25])
        self.assertRaisesRegex(wasmtime.Trap, "unreachable", pick, store, 6)

    def test_only_reviewed_functions_can_be_imported(self):
        def imported(name):
            converted = emscripten.convert(assembled(f'(module (import "env" "{name}" (func)))'), "own")
            return wasm.imports(dict(wasm.sections(converted))[wasm.IMPORTS])[0].name

        self.assertEqual(imported("malloc"), "malloc")
        self.assertEqual(imported("clock_gettime"), "emscripten.clock_gettime")
        for name in ("stat", "__cxa_throw", "setjmp"):
            self.assertRaisesRegex(ValueError, f"imports {name}", imported, name)

    def test_a_damaged_library_is_refused(self):
        for data in (b"\x7fELF", assembled(HANDLERS)[:-3]):
            self.assertRaises(ValueError, emscripten.convert, data, "own")


class VersionsTest(test_dependencies.IndexTest):
    def setUp(self):
        super().setUp()
        self.offer = ports.OFFERS["pydantic-core"]
        self.wheel("mail", ["mail.py"])
        for outer, core in (("2.0", "2.1"), self.offer.values()):
            requires = [f"pydantic-core=={core}", "mail; extra == 'email'"]
            self.wheel("pydantic", ["pydantic.py"], version=outer, requires=requires)
            self.wheel("pydantic_core", ["core/_c.abi3.so"], "cp314-cp314-manylinux2014_x86_64", version=core)

        self.wheel("pydantic_core", [], "cp314-cp314-pyemscripten_2026_0_wasm32", version=core)
        with zipfile.ZipFile(next(self.index.glob("*wasm32.whl")), "a") as archive:
            archive.writestr("core/_c.cpython-314-wasm32-emscripten.so", assembled(HANDLERS))

    def test_another_version_needs_consent(self):
        lines, constraints = ["Pydantic[email] == 2.0 ; python_version > '3'"], ["pydantic_core==2.1"]
        message = f"pydantic {self.offer['pydantic']} instead of pydantic 2.0, .* MINICLOUD_OTHER_VERSIONS=pydantic$"
        with self.assertRaisesRegex(Obstacles, message):
            self.install(*lines, constraints=constraints)

        with mock.patch.dict(os.environ, MINICLOUD_OTHER_VERSIONS="pydantic"):
            found = self.install(*lines, constraints=constraints)
        self.assertEqual({package.name: package.version for package in found}, {"mail": "1.0", **self.offer})
        names = sorted(path.name for path in self.target.rglob("*.so"))
        self.assertEqual(names, ["core._c.abi3.so", "lib-emscripten.abi3.so"])
