;; The functions of Emscripten that the C library of WASI lacks, or has with other arguments.
;; `builder/emscripten.py` makes converted libraries call these.
(module
  (@dylink.0 (mem-info))
  (import "env" "memory" (memory 1))
  (import "env" "clock_gettime" (func $time (param i32 i32) (result i32)))
  (import "GOT.mem" "_CLOCK_REALTIME" (global $realtime (mut i32)))
  (import "GOT.mem" "_CLOCK_MONOTONIC" (global $monotonic (mut i32)))

  ;; A clock is a number in Emscripten, and an address in WASI.
  (func (export "emscripten.clock_gettime") (param $clock i32) (param $result i32) (result i32)
    (if (i32.gt_u (local.get $clock) (i32.const 1)) (then unreachable))
    (call $time (select (global.get $monotonic) (global.get $realtime) (local.get $clock)) (local.get $result)))

  ;; Without threads, nobody waits for a condition.
  (func (export "emscripten.pthread_condattr_setclock") (param i32 i32) (result i32)
    (i32.const 0))

  ;; Rust asks only for _SC_NPROCESSORS_ONLN.
  (func (export "emscripten.sysconf") (param $name i32) (result i32)
    (if (i32.ne (local.get $name) (i32.const 84)) (then unreachable))
    (i32.const 1))

  ;; A panic ends the instance.
  (func $rust_panic (export "emscripten._Unwind_RaiseException") (param i32) (result i32)
    unreachable)
  (func (export "emscripten._Unwind_DeleteException") (param i32)
    unreachable))
