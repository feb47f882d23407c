"""Converting libraries for Emscripten, the checks for `longjmp`, and consent to other versions."""

import itertools
import os
import struct
import unittest
import zipfile
from unittest import mock

import wasmtime
from builder import emscripten, jumps, packages, pillow, ports, requirements, wasm, wheels
from builder.errors import Obstacles
from builder.extensions import GUEST

from . import TOOLS, test_dependencies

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

JUMPING = """(module
  (import "env" "__memory_base" (global i32))
  (memory 1)
  (global (export "minicloud_is_jumping") i32 (i32.const 8))
  (func $jump (param i32) (i32.store (i32.const 24) (local.get 0)))
  (func $inner (param i32) (result f64) (call $jump (local.get 0)) (f64.const 1))
  (func (export "outer") (param i32) (result i32) (i32.add (i32.const 4) (i32.trunc_f64_s (call $inner (local.get 0))))))
"""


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

    def test_arithmetic_with_128_bits(self):
        store = wasmtime.Store()
        i32 = wasmtime.ValType.i32()
        memory = wasmtime.Memory(store, wasmtime.MemoryType(wasmtime.Limits(1, None)))
        clock = wasmtime.Func(store, wasmtime.FuncType([i32, i32], [i32]), max)
        address = wasmtime.Global(store, wasmtime.GlobalType(i32, True), 0)
        module = wasmtime.Module(store.engine, (GUEST / "emscripten.wat").read_text())
        exports = wasmtime.Instance(store, module, [memory, clock, address, address]).exports(store)

        def call(name, numbers, *others):
            halves = [half for number in numbers for half in struct.unpack("<qq", number.to_bytes(16, "little"))]
            exports[f"emscripten.{name}"](store, 0, *halves, *others)
            return int.from_bytes(memory.read(store, 0, 16), "little")

        numbers = [0, 1, 2**32 - 1, 2**64 - 1, 2**64, 2**128 - 1, 3**40, 3**80, 7**45]
        for a, b in itertools.product(numbers, numbers):
            self.assertEqual(call("__multi3", [a, b]), a * b % 2**128)
        for a, count in itertools.product(numbers, range(128)):
            self.assertEqual(call("__lshrti3", [a], count), a >> count)

    def test_a_jump_leaves_all_functions(self):
        store = wasmtime.Store()
        base = wasmtime.Global(store, wasmtime.GlobalType(wasmtime.ValType.i32(), False), 16)
        module = wasmtime.Module(store.engine, jumps.add_checks(assembled(JUMPING)))
        outer = wasmtime.Instance(store, module, [base]).exports(store)["outer"]
        self.assertEqual([outer(store, 0), outer(store, 1)], [5, 0])

    def test_methods_get_their_second_parameter(self):
        code = b"_split(Image *self) {\n_other(Image *self) {\n(PyCFunction)_split"
        self.assertEqual(pillow.with_all_parameters(code), code.replace(b"self", b"self, void *unused", 1))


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

    def test_the_consent_covers_only_the_pins_that_pydantic_needs_raised(self):
        requires = [f"pydantic-core=={self.offer['pydantic-core']}", "typing-inspection>=2", "annotated-types"]
        self.wheel("pydantic", ["pydantic.py"], version=self.offer["pydantic"], requires=requires)
        for version in ("1.0", "2.0"):
            self.wheel("typing_inspection", ["inspection.py"], version=version)
            self.wheel("annotated_types", ["annotated.py"], version=version)

        with mock.patch.dict(os.environ, MINICLOUD_OTHER_VERSIONS="pydantic"):
            found = self.install("pydantic==2.0", "typing-inspection==1.0; os_name != 'x'", "annotated-types==1.0")
        versions = {package.name: package.version for package in found}
        self.assertEqual((versions["typing-inspection"], versions["annotated-types"]), ("2.0", "1.0"))


class RecipesTest(test_dependencies.IndexTest):
    def check(self, line):
        stage = self.folder({})
        wanted = requirements.Requirements(self.index, ["--no-index", "--find-links .", line], [])
        target = wheels.install(wanted, TOOLS, stage, stage / "cache", "check")
        self.assertFalse((stage / "cache/compiled").exists())
        return [(package.version, package.is_ported) for package in packages.prepare(target)]

    def test_a_version_without_a_build_needs_consent(self):
        for version in ("8.4.0", "9.5.0", "13.1.0", "13.9.0", "14.0.0"):
            self.wheel("pillow", ["PIL/_imaging.abi3.so"], "cp314-cp314-manylinux2014_x86_64", version=version)
        self.assertEqual(self.check("pillow==13.9.0"), [("13.9.0", True)])

        for own, offered in (("8.4.0", "9.5.0"), ("14.0.0", "13.1.0")):
            with self.assertRaisesRegex(Obstacles, f"pillow {offered} instead of pillow {own}, .*_VERSIONS=pillow$"):
                self.check(f"Pillow=={own}")
            with mock.patch.dict(os.environ, MINICLOUD_OTHER_VERSIONS="Pillow"):
                self.assertEqual(self.check(f"Pillow=={own}"), [(offered, True)])
