;; Stands for the JavaScript host of ruby.wasm, and exports `interpreter.wit`.
;;
;; Two functions of that host carry the bytes of a step: `to_s` of an object returns the results, and `JS.eval` takes the
;; commands. The module has no memory of its own. The allocator of Ruby ends the program if it fails.
(module
  (import "env" "memory" (memory 0))
  (import "__main_module__" "cabi_realloc" (func $allocate (param i32 i32 i32 i32) (result i32)))
  (import "__main_module__" "ruby-init: func(args: list<string>) -> ()" (func $init (param i32 i32)))
  (import "__main_module__" "rb-intern: func(name: string) -> u32" (func $intern (param i32 i32) (result i32)))
  (import "__main_module__" "rb-eval-string-protect: func(str: string) -> tuple<handle<rb-abi-value>, s32>"
    (func $evaluate (param i32 i32) (result i32)))
  (import "__main_module__"
    "rb-funcallv-protect: func(recv: handle<rb-abi-value>, mid: u32, args: list<handle<rb-abi-value>>) -> tuple<handle<rb-abi-value>, s32>"
    (func $call (param i32 i32 i32 i32) (result i32)))
  (import "__main_module__" "canonical_abi_drop_rb-abi-value" (func $release (param i32)))

  (global $receiver (mut i32) (i32.const 0))
  (global $method (mut i32) (i32.const 0))
  (global $results (mut i32) (i32.const 0))
  (global $length (mut i32) (i32.const 0))
  ;; The address of the pointer and the length that `step` returns.
  (global $commands (mut i32) (i32.const 0))

  (func (export "cabi_export_realloc") (param i32 i32 i32 i32) (result i32)
    (call $allocate (local.get 0) (local.get 1) (local.get 2) (local.get 3)))

  (func (export "minicloud:ruby/interpreter#start") (param i32 i32 i32 i32 i32 i32)
    (global.set $commands (call $allocate (i32.const 0) (i32.const 0) (i32.const 4) (i32.const 8)))
    (i64.store (global.get $commands) (i64.const 0))
    (call $init (local.get 0) (local.get 1))
    (global.set $receiver (i32.load (call $evaluate (local.get 2) (local.get 3))))
    (global.set $method (call $intern (local.get 4) (local.get 5))))

  (func (export "minicloud:ruby/interpreter#step") (param $bytes i32) (param $size i32) (result i32)
    (global.set $results (local.get $bytes))
    (global.set $length (local.get $size))
    (i32.store offset=4 (global.get $commands) (i32.const 0))
    (call $release (i32.load (call $call (global.get $receiver) (global.get $method) (i32.const 0) (i32.const 0))))
    (global.get $commands))

  ;; Ruby frees the results.
  (func (export "js-value-to-string") (param i32) (param $result i32)
    (i32.store (local.get $result) (global.get $results))
    (i32.store offset=4 (local.get $result) (global.get $length)))

  ;; Ruby frees the commands too, so they get a copy, which replaces the last one.
  (func (export "eval-js") (param $bytes i32) (param $size i32) (param $result i32)
    (i32.store (global.get $commands)
      (call $allocate (i32.load (global.get $commands)) (i32.const 0) (i32.const 1) (local.get $size)))
    (memory.copy (i32.load (global.get $commands)) (local.get $bytes) (local.get $size))
    (i32.store offset=4 (global.get $commands) (local.get $size))
    (i64.store (local.get $result) (i64.const 0)))

  (func (export "global-this") (result i32) (i32.const 0))
  (func (export "resource_drop_js-abi-value") (param i32))
  ;; The handle of a value is the value itself.
  (func (export "resource_new_rb-abi-value") (export "resource_get_rb-abi-value") (param i32) (result i32) (local.get 0))

  ;; Nothing calls the others.
  (func (export "import-js-value-from-host") (result i32) unreachable)
  (func (export "export-js-value-to-host") (param i32) unreachable)
  (func (export "float-to-js-number") (param f64) (result i32) unreachable)
  (func (export "is-js") (export "int-to-js-number") (export "bool-to-js-bool") (export "proc-to-js-function")
    (export "rb-object-to-js-rb-value") (param i32) (result i32) unreachable)
  (func (export "instance-of") (export "string-to-js-string") (export "js-value-equal")
    (export "js-value-strictly-equal") (param i32 i32) (result i32) unreachable)
  (func (export "rb_wasm_throw_prohibit_rewind_exception") (export "js-value-to-integer") (export "js-value-typeof")
    (param i32 i32) unreachable)
  (func (export "reflect-get") (param i32 i32 i32 i32) unreachable)
  (func (export "reflect-apply") (export "reflect-set") (param i32 i32 i32 i32 i32) unreachable))
