;; The template of an extension module that calls functions in C. `builder/hashers.py` fills in the capitals, and
;; `minicloud_runtime/foreign.py` uses the result. Its docstring lists the functions with their numbers of parameters.
(module
  (@dylink.0 (mem-info (memory 640 2) (table 3 0)))
  (import "env" "memory" (memory 1))
  (import "env" "__indirect_function_table" (table 3 funcref))
  (import "env" "__memory_base" (global $data i32))
  (import "env" "__table_base" (global $functions i32))
  (import "env" "PyByteArray_AsString" (func $content (param i32) (result i32)))
  (import "env" "PyBytes_FromString" (func $bytes (param i32) (result i32)))
  (import "env" "PyLong_AsVoidPtr" (func $pointer (param i32) (result i32)))
  (import "env" "PyLong_FromLong" (func $integer (param i32) (result i32)))
  (import "env" "PyModuleDef_Init" (func $define (param i32) (result i32)))
  (;IMPORTS;)
  (elem (global.get $functions) $call $address $string)
  (data (global.get $data) "call\00\00\00\00address\00string\00\00FUNCTION_NAMES\00")

  ;; The names are at 0. This adds a PyModuleDef at 512, and a list of PyMethodDef at 576.
  (func (export "PyInit_MODULE") (result i32) (local $index i32) (local $entry i32)
    (memory.fill (i32.add (global.get $data) (i32.const 512)) (i32.const 0) (i32.const 128))
    (i32.store offset=532 (global.get $data) (global.get $data))
    (i32.store offset=536 (global.get $data) (i32.add (global.get $data) (i32.const 24)))
    (i32.store offset=544 (global.get $data) (i32.add (global.get $data) (i32.const 576)))

    (loop $methods
      (local.set $entry (i32.add (global.get $data) (i32.mul (local.get $index) (i32.const 16))))
      (i32.store offset=576 (local.get $entry) (i32.add (global.get $data) (i32.mul (local.get $index) (i32.const 8))))
      (i32.store offset=580 (local.get $entry) (i32.add (global.get $functions) (local.get $index)))
      (i32.store offset=584 (local.get $entry) (i32.const 8)) ;; METH_O
      (br_if $methods (i32.lt_u (local.tee $index (i32.add (local.get $index) (i32.const 1))) (i32.const 3))))
    (call $define (i32.add (global.get $data) (i32.const 512))))

  ;; The bytearray has the position of the function and then its arguments, as 32-bit numbers.
  (func $call (param $module i32) (param $array i32) (result i32) (local $words i32) (local $index i32)
    (local.set $index (i32.load (local.tee $words (call $content (local.get $array)))))
    (;CASES;)
    unreachable)

  (func $address (param $module i32) (param $array i32) (result i32)
    (call $integer (call $content (local.get $array))))

  (func $string (param $module i32) (param $address i32) (result i32)
    (call $bytes (call $pointer (local.get $address)))))
